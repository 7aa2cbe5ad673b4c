/*-------------------------------------------------------------------------
 *
 * reliance.c
 *	  Extends the fence to operations that need neither a table nor a transaction id:
 *	  sequences, large objects, advisory locks, LOCK TABLE and notifications.
 *
 * An application relies on these as on rows: a number is given out once, a lock has one
 * holder, a notification arrives.  On a server without a lease none of that holds, since
 * another server may do the same.  Functions are checked in a hook that every call passes,
 * the "fast path" of libpq's large objects included.
 *
 * That hook runs when a call is prepared.  A cursor, a loop or a wait for a lock can make
 * the call much later.  So the transaction remembers that it has prepared one, and fence.c
 * checks the lease before and after each part of its work.
 *
 * A session that took a lock before the fence closed is refused at COMMIT: it relies on
 * being the only holder until then.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/reliance.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/parallel.h"
#include "access/transam.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "storage/lock.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "pgraft/hooks.h"

static void access_object(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);
static bool is_written_in_c(Oid function);
static bool needs_primary(Oid function);
static bool has_name_that_needs_primary(Oid function);

static object_access_hook_type previous_object_access = NULL;

/* This transaction has locked a table, will notify others, or has prepared such a call. */
static bool relies = false;

/* This transaction has prepared a call that may draw from a sequence, or one that only reads a sequence. */
static bool may_draw = false;
static bool reads_sequences = false;

void
pgraft_ha_install_reliance(void)
{
	previous_object_access = object_access_hook;
	object_access_hook = access_object;
}

/*
 * Sees each call of a function when it is prepared, and checks the lease if it is a built-in one
 * that needs the primary.  Also notices backups, sequences and large objects.
 */
static void
access_object(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (previous_object_access)
		previous_object_access(access, class_id, object_id, sub_id, arg);

	if (access != OAT_FUNCTION_EXECUTE)
		return;
	if (object_id >= FirstNormalObjectId)
	{
		may_draw = may_draw || is_written_in_c(object_id);
		return;
	}
	if (object_id == F_PG_BACKUP_START)
	{
		pgraft_ha_check_backup_start();
		pgraft_ha_record_backup();
	}
	else if (object_id == F_PG_BACKUP_STOP)
		pgraft_ha_stops_backup = true;
	else if (object_id == F_NEXTVAL || object_id == F_CURRVAL || object_id == F_LASTVAL)
		may_draw = true;
	else if (object_id == F_PG_SEQUENCE_LAST_VALUE || object_id == PGRAFT_SEQUENCE_DATA_FUNCTION)
		reads_sequences = true;

	/* workers of a parallel query are checked with their leader */
	if (!IsParallelWorker() && needs_primary(object_id))
	{
		relies = true;
		pgraft_ha_check_reliance();
		pgraft_ha_record_call(object_id);
	}
}

/*
 * Returns whether a function can draw from a sequence without passing the hook.  Other languages
 * call nextval() through the executor, and PL/pgSQL prepares even its simple expressions again in
 * each transaction.
 */
static bool
is_written_in_c(Oid function)
{
	HeapTuple	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	Oid			language;

	if (!HeapTupleIsValid(tuple))
		return true;
	language = ((Form_pg_proc) GETSTRUCT(tuple))->prolang;
	ReleaseSysCache(tuple);
	return language == ClanguageId || language == INTERNALlanguageId;
}

/*
 * Returns whether a built-in function needs the primary.  The answer is cached, because
 * each operator of each query comes here.
 */
static bool
needs_primary(Oid function)
{
	static int8 known[FirstNormalObjectId]; /* 0 = not yet */

	if (known[function] == 0)
		known[function] = has_name_that_needs_primary(function) ? 1 : -1;
	return known[function] > 0;
}

/* Returns whether the function's name begins with one of the listed prefixes. */
static bool
has_name_that_needs_primary(Oid function)
{
	static const char *const prefixes[] = {
		"nextval", "setval", "lo_", "loread", "lowrite", "pg_advisory_lock", "pg_advisory_xact_lock",
		"pg_try_advisory_", "pg_notify", "pg_logical_emit_message"
	};
	char	   *name = get_func_name(function);
	bool		needs = false;
	size_t		i;

	for (i = 0; name != NULL && i < lengthof(prefixes); i++)
		needs = needs || strncmp(name, prefixes[i], strlen(prefixes[i])) == 0;
	return needs;
}

/*
 * Counts LOCK, NOTIFY and also LISTEN, because notifications from the true primary do not
 * arrive here.
 */
bool
pgraft_ha_record_reliance(struct Node *statement)
{
	if (!IsA(statement, LockStmt) && !IsA(statement, NotifyStmt) && !IsA(statement, ListenStmt))
		return false;
	relies = true;
	return true;
}

void
pgraft_ha_check_reliance(void)
{
	if (relies && pgraft_ha_fenced())
		pgraft_ha_require_lease();
}

bool
pgraft_ha_transaction_relies(void)
{
	const LockData *locks;

	if (relies)
		return true;
	locks = GetLockStatusData();
	for (int i = 0; i < locks->nelements; i++)
		if (locks->locks[i].pid == MyProcPid && pgraft_is_held_advisory_lock(&locks->locks[i]))
			return true;
	return false;
}

bool
pgraft_ha_only_reads_sequences(void)
{
	return reads_sequences && !may_draw;
}

void
pgraft_ha_forget_reliance(void)
{
	relies = may_draw = reads_sequences = pgraft_ha_stops_backup = false;
}

bool
pgraft_is_held_advisory_lock(const LockInstanceData *lock)
{
	return lock->holdMask != 0 && lock->locktag.locktag_type == LOCKTAG_ADVISORY;
}
