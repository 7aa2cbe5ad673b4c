/*-------------------------------------------------------------------------
 *
 * walreceiver.h
 *	  Reads the state of PostgreSQL's walreceiver.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/walreceiver.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_WALRECEIVER_H
#define PGRAFT_WALRECEIVER_H

#include "access/xlogdefs.h"

/* The walreceiver at one moment.  The positions outlast its process. */
typedef struct PgraftReceiver
{
	pid_t		pid;			/* 0 = there is none */
	bool		is_connected;	/* pg_stat_wal_receiver shows it */
	bool		is_started;		/* it streams, or still connects to do so */
	bool		is_streaming;	/* is_connected and is_started */
	XLogRecPtr	start;			/* where the startup process told it to begin */
	TimeLineID	start_timeline;
	XLogRecPtr	flushed;
	TimeLineID	flushed_timeline;
	XLogRecPtr	upstream_end;	/* from the last message; invalid before the
								 * first */
	int64		heard_at;		/* the TimestampTz of the last message */
} PgraftReceiver;

/* Returns a consistent copy of the walreceiver's state.  Takes its spinlock. */
extern PgraftReceiver pgraft_read_receiver(void);

/* Makes the walreceiver request a keepalive message, if there is one. */
extern void pgraft_request_keepalive(void);

/* Returns whether the walreceiver has had a message.  Takes no lock, so only that process may call it. */
extern bool pgraft_receiver_has_message(void);

#endif							/* PGRAFT_WALRECEIVER_H */
