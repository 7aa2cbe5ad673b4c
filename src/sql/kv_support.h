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

/* Before a function that changes the store looks at it: ERROR if this session or cluster cannot. */
extern void pgraft_prepare_change(const char *function);

/* Proposes the command.  False for PGRAFT_STORE_FAILED; other refusals are an ERROR. */
extern bool pgraft_change_store(const PgraftStoreCommand *change, uint64 *number);

/* ERROR 55P03 for a key that is a lock, or for a prefix that has one. */
extern void pgraft_raise_locked(PgraftText key, bool is_prefix);
extern void pgraft_raise_lease_ended(uint64 lease);

/* ---- kv_lease.c ---- */

/* False if the lease has ended.  Asks the leader only if this member lacks it. */
extern bool pgraft_await_lease(uint64 number, PgraftLease *lease);

/* The same.  ERROR if it is another role's. */
extern bool pgraft_require_own_lease(uint64 number);

/* ---- kv_dump.c: reads a range at exactly one revision, after all earlier committed writes ---- */
extern void pgraft_scan_one_revision(const PgraftKvRange *range, PgraftKvReader *reader, int timeout_ms);

#endif							/* PGRAFT_SQL_KV_SUPPORT_H */
