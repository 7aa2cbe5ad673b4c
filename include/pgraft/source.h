/*-------------------------------------------------------------------------
 *
 * source.h
 *	  How the server of a standby cluster queries its source, and what it has learned of it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SOURCE_H
#define PGRAFT_SOURCE_H

#include "access/xlogdefs.h"
#include "libpq-fe.h"
#include "pgraft/ha.h"
#include "pgraft/source_address.h"

/* The connection to one host of the source. */
typedef struct PgraftSourceLink
{
	PGconn	   *connection;		/* NULL = none */
	bool		has_slot;
	bool		is_paused;		/* its replay */
	XLogRecPtr	slot_lsn;		/* Invalid = the slot has lost its WAL */
	char		sender_host[PGRAFT_HA_HOST_SIZE];	/* of its walreceiver */
	uint32		sender_port;	/* 0 = none, or it does not tell */
	char		error[256];		/* of the last query; "" = none */
} PgraftSourceLink;

/* ---- src/shared/source_link.c ---- */

/*
 * Queries a host as this member, and fills in its answer.  Opens the connection if necessary.  Blocks for a
 * few seconds at most.  Returns false, with link->error, if the host does not answer.
 */
extern bool pgraft_source_poll(PgraftSourceLink *link, const char *source, PgraftSourceHost *host);

/* Runs a command on an open link.  Returns its rows, or NULL with link->error. */
extern PGresult *pgraft_source_query(PgraftSourceLink *link, const char *command);

/* Fills the view with the timelines that lead to a host's.  Returns false if they cannot be read. */
extern bool pgraft_source_read_history(PgraftSourceLink *link, TimeLineID timeline, PgraftSourceView *view);

/* Closes the connection, if there is one. */
extern void pgraft_source_close(PgraftSourceLink *link);

/* Returns whether two addresses are those of one server.  Resolves both names if they differ. */
extern bool pgraft_source_is_at(const char *host, uint32 port, const char *other_host, uint32 other_port);

/* Returns whether the source has this host, under any name. */
extern bool pgraft_source_has_host(const char *source, const char *host, uint32 port);

/* Copies what the worker "pgraft source" has published. */
extern void pgraft_source_read_state(PgraftSourceState *state);

/* Returns the relay's lag behind the source.  It is unknown on any other server. */
extern PgraftMemberLag pgraft_source_lag(void);

/* Returns the end of this standby's WAL if that is on the timeline of the epoch, and otherwise Invalid. */
extern XLogRecPtr pgraft_source_own_position(const PgraftHaDocument *document);

#endif							/* PGRAFT_SOURCE_H */
