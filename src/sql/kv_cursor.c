/*-------------------------------------------------------------------------
 *
 * kv_cursor.c
 *	  Remembers which queries a SECURITY DEFINER function has started.
 *
 * PostgreSQL checks EXECUTE when a query starts, and kv_access.c checks when the function runs.  The
 * user is another one by then if a SECURITY DEFINER function has returned a cursor.  Such a cursor must
 * still read the owner's keys.  A call finds its query by the memory context that both belong to.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_cursor.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/executor.h"
#include "lib/ilist.h"
#include "miscadmin.h"

#include "kv_support.h"

/* Lives in the query's memory. */
typedef struct StartedQuery
{
	dlist_node	link;
	MemoryContext context;
	MemoryContextCallback at_end;
	Oid			user;
} StartedQuery;

static void start_executor(QueryDesc *query, int flags);
static void forget_query(void *arg);

static ExecutorStart_hook_type previous_hook = NULL;
static dlist_head queries = DLIST_STATIC_INIT(queries);

void
pgraft_record_query_starters(void)
{
	previous_hook = ExecutorStart_hook ? ExecutorStart_hook : standard_ExecutorStart;
	ExecutorStart_hook = start_executor;
}

static void
start_executor(QueryDesc *query, int flags)
{
	StartedQuery *started;

	previous_hook(query, flags);
	if (!InLocalUserIdChange())
		return;
	started = MemoryContextAlloc(query->estate->es_query_cxt, sizeof(StartedQuery));
	started->context = query->estate->es_query_cxt;
	started->user = GetUserId();
	started->at_end.func = forget_query;
	started->at_end.arg = started;
	MemoryContextRegisterResetCallback(started->context, &started->at_end);
	dlist_push_head(&queries, &started->link);
}

static void
forget_query(void *arg)
{
	dlist_delete(&((StartedQuery *) arg)->link);
}

Oid
pgraft_query_starter(FunctionCallInfo fcinfo)
{
	dlist_iter	iter;

	dlist_foreach(iter, &queries)
	{
		const StartedQuery *started = dlist_container(StartedQuery, link, iter.cur);

		if (started->context == fcinfo->flinfo->fn_mcxt)
			return started->user;
	}
	return GetUserId();
}
