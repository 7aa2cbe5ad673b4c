/*-------------------------------------------------------------------------
 *
 * ha_model.h
 *	  A small model of PostgreSQL's replication, for the cluster document.
 *
 * WAL is an array of writes; a promotion is a write, too.  Each server knows what a
 * real one knows, and looks at the document only now and then: a deposed primary goes
 * on for as long as the schedule likes, and commands reach the log late, in another
 * order, or twice.  A server
 *	- follows one primary at one epoch, or is sealed; it copies writes only
 *	  while it follows, and remembers the epoch of the newest WAL it has
 *	- as a primary acknowledges a write once k members of a set that it may use
 *	  have it; while two sets are in force the schedule chooses between them
 *	- crashes, comes back, is removed, comes back empty under another
 *	  incarnation, promotes itself and dies before anybody heard of it
 *
 * A primary of mode async acknowledges alone and says now and then how far it
 * is; a leader may accept a member that lags, and then what it lacks must lie
 * within the bound.
 *
 * The model knows which writes were acknowledged.  Whenever the document chooses a
 * primary, it looks whether one of them is missing there.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TEST_HA_MODEL_H
#define PGRAFT_TEST_HA_MODEL_H

#include "ha_fixture.h"

#define MAX_SERVERS 5
#define MAX_WAL 96
#define MAX_FLIGHT 12
#define MAX_WRITES 4096

typedef struct Write
{
	uint64		epoch;			/* of the primary that wrote it */
	uint64		end;			/* position behind it */
	bool		acked;
} Write;

typedef struct Server
{
	bool		up;
	bool		blank;			/* has no data: must be cloned */
	uint64		incarnation;
	int			wal[MAX_WAL];	/* numbers of writes */
	int			length;
	uint64		wal_epoch;
	uint64		wal_tag;
	uint32		timeline;
	/* as a standby */
	uint64		open_epoch;		/* 0 = sealed */
	uint32		upstream;
	/* as a primary */
	uint64		running_epoch;	/* 0 = in recovery */
	uint64		running_tag;
	int			fork;			/* length before the promotion */
	bool		leased;			/* saw PROMOTED of that epoch */
	bool		resigned;		/* acknowledges nothing of that epoch any more */
	uint64		drained;		/* switchover for which it stopped; 0 = none */
	PgraftHaSyncSet current;	/* what it acknowledges by: either, until
								 * commits */
	PgraftHaSyncSet next;		/* wait for the next alone */
	int			barrier;		/* what the next must have since then; 0 = not
								 * yet */
	uint64		generation;
} Server;

/* What happened in all schedules together. */
typedef struct Totals
{
	uint64		steps;
	uint64		acked;
	uint64		promotions;
	uint64		silent;			/* promotions that nobody followed */
	uint64		rewinds;
	uint64		cuts;			/* members that dropped the end of their WAL */
	uint64		switchovers;
	uint64		resignations;
	uint64		sync_changes;
	uint64		restarts;		/* while paused */
	uint64		lagged;
	uint64		lagged_losses;
	uint64		passed_over;	/* members with more WAL, which were not to
								 * lead */
} Totals;

extern Server servers[MAX_SERVERS + 1];
extern int	n_servers;
extern uint64 random_state;
extern int64 model_time;		/* grows with each command */
extern bool mostly_async;		/* in this schedule */
extern const char *violation;	/* the first rule that was broken; NULL = none */
extern Totals totals;

/* Forgets everything but random_state and totals. */
extern void begin_model(void);

extern uint64 next_random(void);
extern int	below(int n);
extern bool one_in(int n);
extern void violated(const char *text);

/* ---- WAL ---- */
extern uint64 position(const Server *server);
extern bool is_prefix(const Server *shorter, const Server *longer);

/* The server writes something in that epoch. */
extern void append(Server *server, uint64 epoch);

/* ---- commands ---- */
extern void prepare(PgraftHaCommand *command, int kind, uint32 member);

/* Into the log now, or later, or never; sometimes twice. */
extern void propose(const PgraftHaCommand *command);

/* A command that was proposed before comes into the log, or is lost. */
extern void deliver_one(void);
extern void deliver_all(void);

/* None of them will ever come. */
extern void lose_all(void);

/* Applies a command to the document, and checks what came of it. */
extern void commit_command(const PgraftHaCommand *command);
extern void announce_server(uint32 id);
extern void limit_server(uint32 id, bool at_all);

/* A REPORT, DEMOTED or DRAINED, which say where the server's WAL ends. */
extern void send_wal_end(int kind, uint32 id);

/* A member gets or loses an ailment; a primary resigns for it. */
extern void fall_sick(uint32 id);

/* ---- replication ---- */
extern void replicate(uint32 id);
extern void acknowledge(uint32 id);

/* The primary replaces the sync set, or tells its mode or position. */
extern void change_sync_set(uint32 id);

#endif							/* PGRAFT_TEST_HA_MODEL_H */
