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

#include "pgraft/kv_grants.h"

#include "support.h"

#define ERRCODE_PGRAFT_LEASE_ENDED MAKE_SQLSTATE('R', 'F', '0', '0', '1')
#define ERRCODE_PGRAFT_HISTORY_LOST MAKE_SQLSTATE('R', 'F', '0', '0', '2')

/* Converts PgraftBytes to PgraftText without copying. */
static inline PgraftText
pgraft_text_of(PgraftBytes bytes)
{
	return pgraft_text(bytes.data, bytes.length);
}

/* Converts UTF-8 to a text datum in the database's encoding. */
static inline Datum
pgraft_text_datum(PgraftText utf8)
{
	return PointerGetDatum(pgraft_utf8_to_text(utf8.data, utf8.length));
}

/* ---- kv_change.c ---- */

/* Returns a revision, lease or limit.  Raises an error if it is null or negative. */
extern uint64 pgraft_argument_count(FunctionCallInfo fcinfo, int n, const char *name);

/* Raises an error unless this session may change the store and the cluster's format version has leases. */
extern void pgraft_prepare_change(const char *function);

/* Proposes the command.  Returns false for PGRAFT_STORE_FAILED, and raises an error for other refusals. */
extern bool pgraft_change_store(const PgraftStoreCommand *change, uint64 *number);

/* Raises error 55P03 for a key that is a lock, or for a prefix that contains one. */
extern void pgraft_raise_locked(PgraftText key, bool is_prefix);

/* Raises the error for a lease that has ended or does not exist. */
extern void pgraft_raise_lease_ended(uint64 lease);

/* ---- kv_grants.c ---- */

/* Returns all grants by prefix, with the requested consistency. */
extern PgraftGrants pgraft_read_grants(bool linearizable);

/* Adds a prefix as a column, or null if this database's encoding cannot represent it. */
extern void pgraft_row_prefix(PgraftRow *row, PgraftText prefix);

/* Adds the name of a role as a column, or null if it is invalid in this database's encoding. */
extern void pgraft_row_role(PgraftRow *row, const char *role);

/* ---- kv_roles.c ---- */

/* Installs the hook that refuses to drop or rename a role while it has a grant by prefix. */
extern void pgraft_watch_roles_with_grants(void);

/* ---- kv_cursor.c ---- */

/* Installs the executor hook that records which user has started a query. */
extern void pgraft_record_query_starters(void);

/*
 * Returns the owner of a SECURITY DEFINER function that started the calling query, or else the current
 * user.
 */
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
 * Returns which keys the caller may use, and raises an error for a user without any grant.  Each
 * function that the SQL scripts open to PUBLIC must call this function or one of the next two.  Only a
 * user who depends on grants waits for the leader here.
 */
extern const PgraftAccess *pgraft_access(FunctionCallInfo fcinfo, bool linearizable);

/* Does the same for a function that writes.  Raises an error if the user may write no key. */
extern const PgraftAccess *pgraft_access_to_write(FunctionCallInfo fcinfo);

/* Does the same for a function that reads, and includes pgraft_prepare_read() for all users. */
extern const PgraftAccess *pgraft_access_to_read(FunctionCallInfo fcinfo, bool linearizable);

/* Returns false if this member has applied a change of the grants since it gave that access. */
extern bool pgraft_access_is_current(const PgraftAccess *access);

/* Raises an error unless the user may read or write this key, and thus all keys that begin with it. */
extern void pgraft_require_key(const PgraftAccess *access, PgraftText key, bool to_write);

/*
 * Reports SQLSTATE 42501 at this level if the user may read no key with the prefix, and returns whether that
 * is so.
 */
extern bool pgraft_report_hidden_prefix(const PgraftAccess *access, PgraftText prefix, int elevel);

/* Does the same for one key. */
extern bool pgraft_report_hidden_key(const PgraftAccess *access, PgraftText key, int elevel);

/* Returns whether the user has the privileges of the role.  Returns false if the role does not exist. */
extern bool pgraft_user_has_privileges_of(Oid user, const char *role);

/* Does the same for the current user. */
extern bool pgraft_has_privileges_of(const char *role);

/* ---- kv_list.c ---- */

/*
 * Fills *range from the arguments of pgraft_kv_list(), limited to the keys that the user may read.  Warns if
 * that hides the whole prefix.  Includes pgraft_access_to_read(), and returns its result.
 */
extern const PgraftAccess *pgraft_list_arguments(FunctionCallInfo fcinfo, PgraftKvRange *range);

/* Scans a range, and raises an error if the store is not loaded. */
extern void pgraft_read_range(const PgraftKvRange *range, PgraftKvReader *reader);

/* ---- kv_lease.c ---- */

/*
 * Finds a lease, and returns false if it has ended.  Queries the leader only if this member does not
 * have it.
 */
extern bool pgraft_await_lease(uint64 number, PgraftLease *lease);

/* Returns whether the lease exists.  Raises an error if it belongs to another role. */
extern bool pgraft_require_own_lease(uint64 number);

/* ---- push.c ---- */

/* Sends a notice to the client, and waits without a snapshot until its socket has taken all of it. */
extern void pgraft_push_notice(const char *sqlstate, const char *text);

/* ---- kv_dump.c: reads a range at exactly one revision, after all earlier committed writes ---- */

/* Scans the store, or a snapshot if concurrent writes disturb the scan. */
extern void pgraft_scan_one_revision(const PgraftKvRange *range, PgraftKvReader *reader, int timeout_ms);

#endif							/* PGRAFT_SQL_KV_SUPPORT_H */
