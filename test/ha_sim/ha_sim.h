/*-------------------------------------------------------------------------
 *
 * ha_sim.h
 *	  A deterministic simulator of the sync policy and the cluster document.
 *
 * Both run against a model of PostgreSQL servers.  Consensus is modelled, too: a command is applied
 * after a delay while its proposer has a majority.  A fixed rule replaces a lost primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef HA_SIM_H
#define HA_SIM_H

#include "pgraft/sync_policy.h"

#define MAX_SERVERS 7
#define TICK_MS 20
#define WARM_MS 3000			/* before the first fault */
#define RUN_MS 90000
#define SLOW_FLUSH_MS 1500
#define TRACE_LINES 30

typedef enum Fault
{
	FAULT_CRASH,
	FAULT_PAUSE,				/* of the machine */
	FAULT_RECEIVER,				/* the walreceiver hangs, or its packets are
								 * lost */
	FAULT_DISK,					/* hangs */
	FAULT_SLOW,					/* each flush of a standby takes SLOW_FLUSH_MS */
	FAULT_CUT,					/* replication connections are refused */
	FAULT_KEEPS,				/* a primary is about to resign */
	N_FAULTS
} Fault;

typedef enum Statistic
{
	STAT_COMMITS,
	STAT_FAILOVERS,
	STAT_CHANGES,
	STAT_REPLACED_CHANGES,
	STAT_LATE_TICKS,
	N_STATISTICS
} Statistic;

typedef struct Server
{
	uint32		id;
	raft_time	until[N_FAULTS];	/* the end of each fault */
	uint64		promoted;		/* it is the primary of that epoch */
	uint64		wal_epoch;
	uint64		lsn;			/* end of its durable WAL */
	uint64		shared;			/* how much of it the newest primary has, too */
	raft_time	flushed_at;
	uint64		confirmed;		/* as the primary sees it; 0 = no connection */
	raft_time	stuck_for;		/* it confirms nothing to a working primary */
	PgraftHaCommand proposal;	/* its worker waits for this one; kind 0 =
								 * none */
	raft_time	proposal_due;
} Server;

typedef struct World
{
	uint64		random_state;
	raft_time	now;
	int			n_data;			/* the other servers are witnesses */
	int			n_servers;
	int			mode;
	int			wanted;
	raft_time	election_timeout;
	bool		calm;			/* only disturbances that must change nothing */
	bool		aims;			/* faults prefer changes of the sync set */
	Server		servers[MAX_SERVERS];
	PgraftHaDocument document;
	raft_time	primary_seen;

	/* the primary's memory */
	PgraftSyncPolicy policy;
	PgraftHaSyncSet awaited;
	bool		standbys_late;

	/* for the checks */
	uint64		acknowledged;
	raft_time	next_fault;
	raft_time	stalled_for;	/* while commits could complete */
	raft_time	hidden_for;		/* while commits wait and nothing shows it */
	const char *violation;
	char		trace[TRACE_LINES][160];
	unsigned long trace_lines;
} World;

extern unsigned long statistics[N_STATISTICS];

/* ---- ha_sim_main.c ---- */
extern uint64 draw(World *world, uint64 low, uint64 high);
extern void trace(World *world, const char *format,...) pg_attribute_printf(2, 3);

/* ---- ha_sim_servers.c ---- */
extern bool suffers(const World *world, const Server *server, Fault fault);
extern bool can_receive(const World *world, const Server *server);

/* Returns the primary if it has a lease. */
extern Server *serving_primary(World *world);
extern void form_cluster(World *world);
extern void run_servers(World *world);

/* ---- ha_sim_faults.c ---- */
extern void inject_faults(World *world);

/* ---- ha_sim_check.c ---- */
extern void check_proposal(World *world, const PgraftSyncInput *input, const PgraftHaCommand *command);
extern void check_tick(World *world, bool committed);

#endif							/* HA_SIM_H */
