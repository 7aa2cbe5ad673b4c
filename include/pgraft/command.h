/*-------------------------------------------------------------------------
 *
 * command.h
 *	  Commands: the payload of RAFT_ENTRY_NORMAL entries (src/state/command.c
 *	  describes every byte), and what applying one gives back.
 *
 * A backend builds a command with the pgraft_command_* functions; the worker
 * stamps session and sequence number into it before proposing; every member
 * decodes and applies it.  Decoding never trusts a length.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_COMMAND_H
#define PGRAFT_COMMAND_H

#include "lib/stringinfo.h"

#include "pgraft/store.h"

typedef enum PgraftCommandKind
{
	PGRAFT_COMMAND_LOG = 1,		/* value = application data, only logged */
	PGRAFT_COMMAND_KV_PUT,		/* key, value */
	PGRAFT_COMMAND_KV_DELETE,	/* key */
	PGRAFT_COMMAND_KV_DELETE_PREFIX,	/* key = prefix */
	PGRAFT_COMMAND_KV_CAS,		/* key, expected revision (0 = must not
								 * exist), value */
	PGRAFT_COMMAND_KV_RESET,	/* forget all keys; revision continues */
	PGRAFT_COMMAND_HA,			/* value = encoded PgraftHaCommand */
	PGRAFT_COMMAND_KV_RAISE,	/* expected = what the revision is at least
								 * from now on */
	PGRAFT_COMMAND_FORMAT_VERSION,	/* expected = the cluster's format version
									 * from now on (version.h) */
	PGRAFT_COMMAND_STORE,		/* value = encoded PgraftStoreCommand; needs
								 * PGRAFT_SINCE_LEASES */
	PGRAFT_COMMAND_AUDIT		/* only a record, of a change that has no
								 * command */
} PgraftCommandKind;

#define PGRAFT_COMMAND_HEADER_BYTES 40	/* encoded, before key and value */

typedef struct PgraftCommand
{
	int			kind;
	uint64		session;		/* 0 = none: no de-duplication */
	uint64		sequence;
	uint64		expected;		/* CAS: mod revision; RAISE: revision;
								 * FORMAT_VERSION: format version */
	uint32		key_length;
	const char *key;
	uint32		value_length;
	const char *value;
	uint32		record_length;	/* needs PGRAFT_SINCE_AUDIT_TRAIL */
	const unsigned char *record;	/* for the audit trail (audit.h) */
} PgraftCommand;

/* Appends the encoded command; session and sequence may still be 0. */
extern void pgraft_command_encode(StringInfo buffer, const PgraftCommand *command);

/* Overwrites session and sequence in an encoded command. */
extern void pgraft_command_stamp(unsigned char *encoded, uint64 session, uint64 sequence);

/*
 * Decodes a command, which then points into data.  Returns false for anything that
 * pgraft_command_encode() cannot have written.
 */
extern bool pgraft_command_decode(const unsigned char *data, size_t length,
								  PgraftCommand *command);

/* Makes a command of kind STORE, whose value is palloc'd. */
extern PgraftCommand pgraft_command_of_store(const PgraftStoreCommand *change);

/*
 * Translates a command into one of the key-value store.  Returns false if it does not concern the
 * store or is malformed.  The items are valid until the next call.
 */
extern bool pgraft_command_for_store(const PgraftCommand *command, PgraftStoreCommand *change);

/* Translates likewise, by the rules of the format version that the log has at this command. */
extern bool pgraft_command_to_apply(const PgraftCommand *command, int format_version,
									PgraftStoreCommand *change);

/*
 * Returns whether members skip a command that they cannot read, instead of stopping at it.  Release 1.0 has
 * skipped such commands, so a replay of its log must skip them too.
 */
extern bool pgraft_skips_unknown_commands(int format_version);

/* Returns "log", "kv_put", "lease" and so on, or NULL for a kind that this release does not know. */
extern const char *pgraft_command_name(const PgraftCommand *command);

/* What applying a command answers to the caller who proposed it. */
typedef struct PgraftApplyResult
{
	uint64		index;			/* log index at which it was applied (the
								 * first time, for a duplicate) */
	uint64		value;			/* PUT, CAS: the new revision; DELETE*: keys
								 * deleted; LOG: the index; HA:
								 * PgraftHaResult; STORE: as in
								 * PgraftStoreResult */
	int			flag;			/* CAS: succeeded; DELETE*: something was
								 * deleted; STORE, and all that a lock has
								 * refused: PgraftStoreStatus */
	bool		duplicate;		/* it had been applied before */
} PgraftApplyResult;

#endif							/* PGRAFT_COMMAND_H */
