/*-------------------------------------------------------------------------
 *
 * kv_support.h
 *	  What the SQL functions of the key-value store share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SQL_KV_SUPPORT_H
#define PGRAFT_SQL_KV_SUPPORT_H

#include "nodes/pg_list.h"

#include "support.h"

#define ERRCODE_PGRAFT_LEASE_ENDED MAKE_SQLSTATE('R', 'F', '0', '0', '1')
#define ERRCODE_PGRAFT_HISTORY_LOST MAKE_SQLSTATE('R', 'F', '0', '0', '2')

static inline PgraftText
pgraft_text_of(PgraftBytes bytes)
{
	return pgraft_text(bytes.data, bytes.length);
}

static inline Datum
pgraft_text_datum(PgraftText utf8)
{
	return PointerGetDatum(pgraft_utf8_to_text(utf8.data, utf8.length));
}

/* ---- kv_change.c ---- */

/* A revision, lease or limit: ERROR if it is null or negative. */
extern uint64 pgraft_argument_count(FunctionCallInfo fcinfo, int n, const char *name);

/* Before a function that changes the store reads it: ERROR if this session or cluster cannot. */
extern void pgraft_prepare_change(const char *function);

/* Proposes the command.  False for PGRAFT_STORE_FAILED; other refusals are an ERROR. */
extern bool pgraft_change_store(const PgraftStoreCommand *change, uint64 *number);

/* ERROR 55P03 for a key that is a lock, or for a prefix that has one. */
extern void pgraft_raise_locked(PgraftText key, bool is_prefix);
extern void pgraft_raise_lease_ended(uint64 lease);

/* ---- kv_grants.c ---- */

typedef struct PgraftGrant
{
	const char *key;			/* of its entry in the store */
	const char *role;
	PgraftText	prefix;			/* ends with NUL */
	bool		writes;
} PgraftGrant;

typedef struct PgraftGrants
{
	uint64		revision;		/* of their last change */
	List	   *list;			/* of PgraftGrant */
} PgraftGrants;

extern PgraftGrants pgraft_read_grants(bool linearizable);

/* The revision alone, from this member's copy. */
extern uint64 pgraft_grants_revision(void);

/* Add a column, which is null if the encoding of this database cannot show the text. */
extern void pgraft_row_prefix(PgraftRow *row, PgraftText prefix);
extern void pgraft_row_role(PgraftRow *row, const char *role);

/* ---- kv_cursor.c ---- */

extern void pgraft_record_query_starters(void);

/* The owner of a SECURITY DEFINER function that has started the calling query, or else the current user. */
extern Oid	pgraft_query_starter(FunctionCallInfo fcinfo);

/* ---- kv_access.c ---- */

/* The keys that pgraft_query_starter() may use through a function.  Valid until the next one is requested. */
typedef struct PgraftAccess
{
	bool		by_grants;		/* else the ACL gives all keys */
	PgraftPrefixes readable;
	PgraftPrefixes writable;
	Oid			user;			/* whose grants these are, if by_grants */
} PgraftAccess;

/*
 * Each function that the SQL scripts open to PUBLIC must call one of these three.  They raise an ERROR for
 * a user without a grant.  Only a user who needs grants waits for the leader here.
 */
extern const PgraftAccess *pgraft_access(FunctionCallInfo fcinfo, bool linearizable);
extern const PgraftAccess *pgraft_access_to_write(FunctionCallInfo fcinfo);

/* Includes pgraft_prepare_read() for all users. */
extern const PgraftAccess *pgraft_access_to_read(FunctionCallInfo fcinfo, bool linearizable);

/* Returns false if this member has applied a change of the grants since it gave that access. */
extern bool pgraft_access_is_current(const PgraftAccess *access);

/* ERROR unless the user has this key, and so all keys that begin with it. */
extern void pgraft_require_key(const PgraftAccess *access, PgraftText key, bool to_write);

/*
 * Reports SQLSTATE 42501 at this level if the user may read no key with the prefix, and returns whether that
 * is so.  SQL version 1.2 gets no WARNING.
 */
extern bool pgraft_report_hidden_prefix(const PgraftAccess *access, PgraftText prefix, int elevel);

/* The same for one key. */
extern bool pgraft_report_hidden_key(const PgraftAccess *access, PgraftText key, int elevel);

/* False if there is no such role. */
extern bool pgraft_user_has_privileges_of(Oid user, const char *role);

/* The same for the current user. */
extern bool pgraft_has_privileges_of(const char *role);

/* ---- kv_lease.c ---- */

/* False if the lease has ended.  Queries the leader only if this member lacks it. */
extern bool pgraft_await_lease(uint64 number, PgraftLease *lease);

/* The same.  ERROR if it is another role's. */
extern bool pgraft_require_own_lease(uint64 number);

/* ---- kv_dump.c: reads a range at exactly one revision, after all earlier committed writes ---- */
extern void pgraft_scan_one_revision(const PgraftKvRange *range, PgraftKvReader *reader, int timeout_ms);

#endif							/* PGRAFT_SQL_KV_SUPPORT_H */
