/*-------------------------------------------------------------------------
 *
 * messages.h
 *	  pgraft's recent log messages, which a server keeps for "pgraftctl report".
 *
 * They are an array of slots, in shared memory and in the state file "messages".  Nobody locks a slot: its
 * checksum tells a reader whether it is complete.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MESSAGES_H
#define PGRAFT_MESSAGES_H

#include "pgraft/platform.h"

#include "port/pg_crc32c.h"

#define PGRAFT_MESSAGE_SLOTS 512

/* The first slots are for sessions, so that clients cannot push out the messages of pgraft's processes. */
#define PGRAFT_SESSION_SLOTS 64

/* Stands for text that may contain a secret. */
#define PGRAFT_LEFT_OUT "(left out)"

/* The domain of the messages that cannot contain one: see plain_messages.h. */
#define PGRAFT_PLAIN_DOMAIN "pgraft-plain"

/* The entry point of the worker that makes a change for an HTTP client, and so counts as a session. */
#define PGRAFT_HTTP_CHANGE_FUNCTION "pgraft_http_change_main"

typedef struct PgraftMessage
{
	pg_crc32c	checksum;		/* of all that follows */
	uint32		pid;
	uint64		number;			/* increases with each message of the server */
	int64		unix_ms;
	char		text[1000];		/* printable ASCII */
} PgraftMessage;

/* ---- src/common/message_text.c ---- */

extern pg_crc32c pgraft_message_checksum(const PgraftMessage *message);

/* Reads the state file into PGRAFT_MESSAGE_SLOTS zeroed slots.  Returns false if it cannot be read. */
extern bool pgraft_read_message_file(const char *consensus_directory, PgraftMessage *slots);

/* Returns a line for each complete slot, oldest first, with the time in UTC.  The text is palloc'd. */
extern char *pgraft_format_messages(const PgraftMessage *slots);

/* ---- src/shared/recent_messages.c ---- */

/* Defines the setting pgraft.recent_messages. */
extern void pgraft_define_recent_messages(void);

/* Loads the messages of the last run, and begins to keep new ones.  The postmaster calls this once. */
extern void pgraft_keep_messages(void);

#ifndef FRONTEND
/* Stores a message if this library has raised it.  A hook that drops one calls this first. */
extern void pgraft_keep_message(const ErrorData *error);
#endif

/* Unmaps the messages in a process that is not trusted. */
extern void pgraft_detach_messages(void);

/* Returns the slots, and stores a count that increases after each change of them. */
extern const PgraftMessage *pgraft_recent_messages(uint64 *changes);

#endif							/* PGRAFT_MESSAGES_H */
