/*-------------------------------------------------------------------------
 *
 * session_state.h
 *	  The session state that clients have left in transaction pools (src/shared/session_state.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SESSION_STATE_H
#define PGRAFT_SESSION_STATE_H

#include "pgraft/problems.h"

/* The reported value has a role's OID above the bits of that role's kinds. */
#define PGRAFT_STATE_KIND_BITS 8

/* The numbers are bit positions in the reports of members, so they never change. */
typedef enum PgraftStateKind
{
	PGRAFT_STATE_SET,
	PGRAFT_STATE_ROLE,
	PGRAFT_STATE_LISTEN,
	PGRAFT_STATE_ADVISORY_LOCK,
	PGRAFT_STATE_TEMPORARY_TABLE,
	PGRAFT_STATE_CURSOR,
	PGRAFT_STATE_PREPARE,
	PGRAFT_N_STATE_KINDS
} PgraftStateKind;

typedef struct PgraftStateText
{
	const char *keyword;		/* in "pgraft.ignore_session_state" */
	const char *name;
	const char *alternative;	/* what works in transaction mode, or NULL */
} PgraftStateText;

extern const PgraftStateText pgraft_state_texts[PGRAFT_N_STATE_KINDS];

/* Defines "pgraft.ignore_session_state". */
extern void pgraft_define_session_state(void);

/* Returns the size of the list of pools with session state in shared memory. */
extern Size pgraft_session_state_shmem_size(void);

/* Creates that list, or attaches to it. */
extern void pgraft_session_state_create_shmem(void);

/* Returns whether the server's or this session's setting silences a kind. */
extern bool pgraft_ignores_state(PgraftStateKind kind);

/* Records state in this session's pool.  Returns true unless that kind was seen there in the last hour. */
extern bool pgraft_record_state(PgraftStateKind kind, const char *role_name);

/* Removes the kinds that this session ignores from the record of its pool. */
extern void pgraft_forget_ignored_state(void);

/* Adds the first role with session state to the report, and publishes the server's setting.  For "pgraft ha". */
extern void pgraft_find_session_state(PgraftProblems *problems);

/* Returns a text that names the role and the kinds in a bit mask. */
extern char *pgraft_describe_state(const char *role_name, uint32 kinds);

/* Returns such texts for all pools of this server, or NULL if none has session state. */
extern char *pgraft_describe_own_state(void);

#endif							/* PGRAFT_SESSION_STATE_H */
