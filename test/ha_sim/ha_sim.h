/*-------------------------------------------------------------------------
 *
 * ha_sim.h
 *	  A deterministic simulator of HA mode.
 *
 * Each server runs the real Raft engine, document and policy.  PostgreSQL, the disks and the
 * network are models.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef HA_SIM_H
#define HA_SIM_H

#include "pgraft/policy.h"
#include "pgraft/sync_policy.h"
#include "pgraft/version.h"

#define MAX_SERVERS 7
#define MAX_ENTRIES 2048
#define MAX_COMMANDS 8192
#define MAX_EPOCHS 256
#define QUEUE_PACKETS 128
#define PACKET_ENTRIES 8
#define TICK_MS 20
#define WARM_MS 8000			/* before the first fault */
#define HEAL_MS 70000			/* all faults end */
#define RUN_MS 86000
#define SLOW_FLUSH_MS 1500
#define TRACE_LINES 50

typedef enum Fault
{
	FAULT_CRASH,
	FAULT_PAUSE,				/* of the machine */
	FAULT_WORKER,				/* the consensus worker is paused */
	FAULT_LINK,					/* see deaf_to and mute_to */
	FAULT_DISK,					/* hangs, with the consensus log */
	FAULT_WAL,					/* only PostgreSQL's disk hangs */
	FAULT_FULL,					/* PostgreSQL's disk has no space */
	FAULT_POSTMASTER,			/* hangs; open connections work */
	FAULT_PORT,					/* PostgreSQL's port is blocked */
	/* the rest only affects a standby */
	FAULT_RECEIVER,				/* the walreceiver hangs */
	FAULT_SLOW,					/* each flush takes SLOW_FLUSH_MS */
	FAULT_CUT,					/* its replication connections are refused */
	FAULT_DAMAGE,				/* its WAL is readable only up to `intact` */
	N_FAULTS
} Fault;

typedef enum Plan
{
	PLAN_RANDOM,				/* faults overlap */
	PLAN_AIMED,					/* and prefer changes of the sync set */
	PLAN_CALM,					/* lone disturbances that must begin no epoch */
	PLAN_LOSS					/* lone faults that must replace the primary */
} Plan;

typedef enum Statistic
{
	STAT_COMMITS,
	STAT_FAILOVERS,
	STAT_RESIGNATIONS,
	STAT_LOSSES,
	STAT_DISTURBANCES,
	STAT_CHANGES,
	STAT_REPLACED_CHANGES,
	STAT_LATE_TICKS,
	STAT_PULSES,
	STAT_DAMAGES,
	N_STATISTICS
} Statistic;

/* The payload of an entry is the number of a command (register_command). */
typedef struct Entry
{
	raft_term	term;
	int			type;
	uint32		command;
} Entry;

typedef struct Log
{
	struct raft_hard_state hard_state;
	raft_index	last;
	Entry		entries[MAX_ENTRIES];
} Log;

typedef enum PacketKind
{
	PACKET_RAFT,
	PACKET_PROPOSAL,
	PACKET_QUESTION,
	PACKET_ANSWER,
	PACKET_PULSE
} PacketKind;

typedef struct Packet
{
	PacketKind	kind;
	uint64		number;			/* command, token, or length of the pulse */
	raft_index	index;			/* of an answer; 0 = it is an error */
	struct raft_message message;
	union
	{
		Entry		entries[PACKET_ENTRIES];
		unsigned char pulse[PGRAFT_PULSE_MAX_BYTES];
	}			as;
} Packet;

typedef struct Queue
{
	unsigned int head;
	unsigned int tail;
	Packet		packets[QUEUE_PACKETS];
} Queue;

typedef struct Probe
{
	raft_time	began;
	bool		waits;
} Probe;

/* What a crash erases. */
typedef struct Memory
{
	/* of the consensus worker */
	struct raft *raft;
	PgraftHaDocument document;
	PgraftPolicy policy;
	PgraftPolicyInput input;	/* its `server` is shared with PostgreSQL */
	PgraftPolicyActions actions;
	raft_time	next_turn;
	uint64		unflushed;		/* the engine's newest batch; 0 = none */
	uint64		lease_token;
	uint64		load_token;
	raft_time	load_asked_at;
	raft_index	load_index;
	Probe		probes[MAX_SERVERS];

	/* of PostgreSQL */
	raft_time	lease_until;	/* by the world's clock, like the next three */
	raft_time	missed_at;
	raft_time	alone_at;
	raft_time	flushed_at;
	raft_time	proposed_at;
	uint32		proposal;		/* "pgraft ha" waits for it; 0 = none */
	bool		proposal_sent;
	uint64		fork_lsn;
	uint64		confirmed[MAX_SERVERS]; /* by each standby; 0 = no connection */
	PgraftSyncPolicy sync;
} Memory;

typedef struct Server
{
	uint32		id;
	raft_time	election_timeout;
	raft_time	clock;			/* monotonic */
	bool		suspends;		/* a pause stops that clock */
	raft_time	until[N_FAULTS];	/* the end of each fault */
	unsigned int deaf_to;		/* a bit for each server */
	unsigned int mute_to;
	uint64		wal_epoch;
	uint64		lsn;			/* end of its durable WAL */
	uint64		intact;			/* see FAULT_DAMAGE */
	bool		overwritten;	/* it was promoted with that damage */
	raft_time	stuck_for;		/* it confirms nothing to a working primary */
	Log			log;
	Log			durable;		/* while a batch is unflushed */
	Memory		memory;
} Server;

/* Where the WAL of an epoch branches off. */
typedef struct Fork
{
	uint64		base_epoch;
	uint64		lsn;
} Fork;

/* The lone fault of PLAN_LOSS. */
typedef struct Loss
{
	Server	   *victim;			/* NULL = none */
	Fault		fault;
	uint64		epoch;
	raft_time	began;
	raft_time	timeout;		/* in force for that fault */
	raft_time	replaced;
} Loss;

typedef struct World
{
	uint64		random_state;
	raft_time	now;
	int			n_data;			/* the other servers are witnesses */
	int			n_servers;
	int			mode;
	int			wanted;
	raft_time	longest_election;
	raft_time	failover_timeout;
	raft_time	stall_timeout;
	Plan		plan;
	bool		damages;		/* members lose WAL during failovers */
	Server		servers[MAX_SERVERS];
	PgraftHaDocument first_document;
	uint32		n_commands;
	uint64		n_tokens;
	raft_time	next_fault;
	raft_time	next_aim;		/* faults at each retry would hide a stall */

	/* for the checks */
	PgraftHaDocument document;	/* the newest that any server has */
	raft_index	applied;
	Fork		forks[MAX_EPOCHS];
	uint64		newest_promotion;
	uint64		acknowledged_epoch;
	uint64		acknowledged;
	raft_time	committed_at;
	bool		keeps_set;		/* the disturbance must not change the sync
								 * set */
	Loss		loss;
	raft_time	faults_changed;
	raft_time	stalled_for;	/* while commits could complete */
	raft_time	vacant_for;		/* while some primary could work */
	raft_time	hidden_for;		/* while commits wait and nothing shows it */
	raft_time	alarmed_for;	/* without a fault */
	const char *violation;
	char		trace[TRACE_LINES][160];
	unsigned long trace_lines;
} World;

extern unsigned long statistics[N_STATISTICS];

static inline bool
suffers(const World *world, const Server *server, Fault fault)
{
	return server->until[fault] > world->now;
}

static inline bool
runs(const World *world, const Server *server)
{
	return !suffers(world, server, FAULT_CRASH) && !suffers(world, server, FAULT_PAUSE);
}

static inline bool
disk_hangs(const World *world, const Server *server)
{
	return suffers(world, server, FAULT_DISK) || suffers(world, server, FAULT_WAL);
}

static inline bool
can_write(const World *world, const Server *server)
{
	return runs(world, server) && !disk_hangs(world, server) && !suffers(world, server, FAULT_FULL);
}

static inline bool
has_lease(const World *world, const Server *server)
{
	return server->memory.lease_until > world->now;
}

static inline Entry
copy_entry(const struct raft_entry *entry)
{
	Entry		copy = {entry->term, entry->type, 0};

	if (entry->length > 0)
		memcpy(&copy.command, entry->data, sizeof(copy.command));
	return copy;
}

/* ---- ha_sim_main.c ---- */
extern uint64 draw(World *world, uint64 low, uint64 high);
extern void trace(World *world, const char *format,...) __attribute__((format(__printf__, 2, 3)));

/* ---- ha_sim_network.c ---- */
extern void reset_network(void);
extern bool link_is_open(const World *world, const Server *from, const Server *to);
extern bool port_answers(const World *world, const Server *from, const Server *to);

/* Returns the packet to fill.  It may be lost. */
extern Packet *send_packet(World *world, const Server *from, raft_id to, PacketKind kind);
extern void send_messages(World *world, const Server *from, const struct raft_message *messages, size_t n,
						  bool after_flush);
extern void release_messages(World *world, const Server *from);

/* Returns NULL if nothing has arrived. */
extern const Packet *receive_packet(World *world, const Server *from, const Server *to);
extern void close_connections(const Server *server);

/* ---- ha_sim_worker.c ---- */

/* Returns the number by which log entries and packets name the command. */
extern uint32 register_command(World *world, const PgraftHaCommand *command);
extern void stop_worker(Server *server);
extern void run_worker(World *world, Server *server);

/* ---- ha_sim_servers.c ---- */

/* Returns how much WAL of `epoch` there is in the WAL that ends at (wal_epoch, lsn). */
extern uint64 wal_of_epoch(const World *world, uint64 wal_epoch, uint64 lsn, uint64 epoch);
extern bool can_receive(const World *world, const Server *primary, const Server *standby);
extern bool follows(const Server *standby, uint64 epoch);

/* Returns the primary of the newest epoch if it runs and has a lease. */
extern Server *serving_primary(World *world);
extern void form_cluster(World *world);
extern void run_servers(World *world);

/* ---- ha_sim_faults.c ---- */
extern void begin_fault(World *world, Server *server, Fault fault, raft_time length);
extern void end_faults(World *world);
extern void aim_at_command(World *world, const PgraftHaCommand *command);
extern void inject_faults(World *world);

/* ---- ha_sim_check.c ---- */
extern void check_command(World *world, const PgraftHaCommand *command);
extern void check_decision(World *world, const Server *server);
extern void check_proposal(World *world, const PgraftSyncInput *input, const PgraftHaCommand *command);
extern void check_promotion(World *world, const Server *server);
extern void check_commit(World *world, const Server *primary, uint64 lsn);
extern void check_admission(World *world, const Server *server, PgraftAdmit admit);
extern void check_tick(World *world);

#endif							/* HA_SIM_H */
