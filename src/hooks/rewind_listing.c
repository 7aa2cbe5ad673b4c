/*-------------------------------------------------------------------------
 *
 * rewind_listing.c
 *	  Hides the WAL segments that a rewound member does not need from pg_rewind.
 *
 * Runs in sessions.  pg_rewind copies each file that the source lists in pg_wal.  Most are segments from
 * before the fork, which the member has itself, or recycled ones without WAL.  This file drops their rows
 * from the listing, only in a session for which pgraftctl has requested that (repair/rewind_wal.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/rewind_listing.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/member_files.h"
#include "pgraft/repair_wal.h"

#define WAL_PREFIX XLOGDIR "/"

/* Passes rows on to the client, except those of segments outside a range. */
typedef struct Filter
{
	DestReceiver receiver;
	DestReceiver *client;
	XLogSegNo	first;
	XLogSegNo	last;
} Filter;

static void run_executor(PGRAFT_EXECUTOR_RUN_PARAMETERS);
static bool is_listing(const QueryDesc *query);
static DestReceiver *create_filter(DestReceiver *client, XLogSegNo first);
static void start_rows(DestReceiver *receiver, int operation, TupleDesc columns);
static bool receive_row(TupleTableSlot *row, DestReceiver *receiver);
static void end_rows(DestReceiver *receiver);
static bool is_hidden(const Filter *filter, const char *path);

static ExecutorRun_hook_type previous_executor_run = NULL;

void
pgraft_ha_install_rewind_listing(void)
{
	previous_executor_run = ExecutorRun_hook ? ExecutorRun_hook : standard_ExecutorRun;
	ExecutorRun_hook = run_executor;
}

/* Runs a query, and filters its rows if it is the listing. */
static void
run_executor(PGRAFT_EXECUTOR_RUN_PARAMETERS)
{
	const char *first = is_listing(query) ? GetConfigOption(PGRAFT_FIRST_SEGMENT_SETTING, true, false) : NULL;
	DestReceiver *client = query->dest;

	if (first != NULL)
		query->dest = create_filter(client, strtou64(first, NULL, 10));
	previous_executor_run(PGRAFT_EXECUTOR_RUN_ARGUMENTS);
	query->dest = client;
}

/* Returns whether a session of pgraftctl lists the files, with the columns that pg_rewind asks for. */
static bool
is_listing(const QueryDesc *query)
{
	TupleDesc	columns = query->tupDesc;

	return columns != NULL && columns->natts == 4 && TupleDescAttr(columns, 0)->atttypid == TEXTOID &&
		strcmp(NameStr(TupleDescAttr(columns, 3)->attname), "link_target") == 0 &&
		strncmp(application_name, PGRAFT_COPY_SESSION, strlen(PGRAFT_COPY_SESSION)) == 0;
}

/* Returns a filter that ends with the current segment.  The member streams what is written later. */
static DestReceiver *
create_filter(DestReceiver *client, XLogSegNo first)
{
	Filter	   *filter = palloc0(sizeof(Filter));

	filter->receiver.rStartup = start_rows;
	filter->receiver.receiveSlot = receive_row;
	filter->receiver.rShutdown = end_rows;
	filter->receiver.mydest = client->mydest;
	filter->client = client;
	filter->first = first;
	filter->last = RecoveryInProgress() ? PG_UINT64_MAX : GetXLogInsertRecPtr() / wal_segment_size;
	return &filter->receiver;
}

static void
start_rows(DestReceiver *receiver, int operation, TupleDesc columns)
{
	DestReceiver *client = ((Filter *) receiver)->client;

	client->rStartup(client, operation, columns);
}

static bool
receive_row(TupleTableSlot *row, DestReceiver *receiver)
{
	const Filter *filter = (Filter *) receiver;
	char		path[MAXPGPATH] = "";
	bool		is_null;
	Datum		value = slot_getattr(row, 1, &is_null);

	if (!is_null)
		text_to_cstring_buffer(DatumGetTextPP(value), path, sizeof(path));
	return is_hidden(filter, path) || filter->client->receiveSlot(row, filter->client);
}

static void
end_rows(DestReceiver *receiver)
{
	DestReceiver *client = ((Filter *) receiver)->client;

	client->rShutdown(client);
}

/* Returns whether the path is that of a segment outside the filter's range. */
static bool
is_hidden(const Filter *filter, const char *path)
{
	const char *name = path + strlen(WAL_PREFIX);
	TimeLineID	timeline;
	XLogSegNo	segment;

	if (strncmp(path, WAL_PREFIX, strlen(WAL_PREFIX)) != 0 || !IsXLogFileName(name))
		return false;
	XLogFromFileName(name, &timeline, &segment, wal_segment_size);
	return segment < filter->first || segment > filter->last;
}
