/*-------------------------------------------------------------------------
 *
 * kv_dump.c
 *	  pgraft_kv_dump(): any number of keys at exactly one revision.
 *
 * Called in backends.  A dump first tries to list the keys.  That succeeds if they are few,
 * or if nobody changes them meanwhile.  Otherwise the dump reads a snapshot of this member,
 * which the worker takes in small steps (src/state/kv_image.c).
 *
 * A snapshot writes the whole store, and any reader may request a dump.  So there is a pause
 * between the snapshots that dumps request, and all waiting dumps share the next one.  The
 * function closes the file before it returns, so a slow client keeps no old snapshot on disk.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_dump.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"


#include "miscadmin.h"
#include "storage/latch.h"

#include "pgraft/compat.h"
#include "pgraft/disk_room.h"
#include "pgraft/settings.h"
#include "pgraft/storage.h"

#include "kv_support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_kv_dump);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_dump_bytes);

#define BYTES_PER_KEY 32		/* in a snapshot, besides key and value */
#define BYTES_PER_MS 20000		/* dumps make a member write no more */
#define SHORTEST_PAUSE_MS 1000
#define POLL_MS 20

typedef struct OpenSnapshot
{
	PgraftIo	io;
	struct PgraftSnapshotReader *reader;
	size_t		next_block;
	const unsigned char *data;	/* what is left of the present block */
	size_t		length;
} OpenSnapshot;

static Datum dump(FunctionCallInfo fcinfo, PgraftBytes prefix, PgraftKvReader reader);
static void scan_snapshot(raft_index index, int timeout_ms, const PgraftKvRange *range,
						  PgraftKvReader *reader);
static void await_snapshot(OpenSnapshot *snapshot, raft_index index, int timeout_ms);
static bool open_snapshot(OpenSnapshot *snapshot, const char *directory, raft_index index);
static bool request_snapshot(const char *directory, raft_index index, raft_time deadline);
static void require_space(const char *directory, uint64 bytes);
static void read_snapshot(void *arg, void *to, size_t length);
static void read_block(OpenSnapshot *snapshot);
static void raise_error(const PgraftError *error);

Datum
pgraft_sql_kv_dump(PG_FUNCTION_ARGS)
{
	return dump(fcinfo, pgraft_argument_text(fcinfo, 0, "prefix"), pgraft_row_reader(fcinfo, true));
}

Datum
pgraft_sql_kv_dump_bytes(PG_FUNCTION_ARGS)
{
	return dump(fcinfo, pgraft_argument_utf8(fcinfo, 0, "prefix"), pgraft_bytes_reader(fcinfo));
}

static Datum
dump(FunctionCallInfo fcinfo, PgraftBytes prefix, PgraftKvReader reader)
{
	int			timeout_ms = pgraft_argument_timeout(fcinfo, 1);
	PgraftKvRange range = {.prefix = prefix.data, .prefix_length = prefix.length, .limit = -1};
	const PgraftAccess *access = pgraft_access(fcinfo, true);
	PgraftRow	row;

	(void) pgraft_report_hidden_prefix(access, pgraft_text_of(prefix), WARNING);
	range.visible = &access->readable;

	/* no restore could bring their leases back */
	range.without_leases = true;
	InitMaterializedSRF(fcinfo, 0);
	pgraft_scan_one_revision(&range, &reader, timeout_ms);

	pgraft_row_begin(&row);
	pgraft_row_null(&row);
	pgraft_row_null(&row);
	pgraft_row_null(&row);
	pgraft_row_u64(&row, reader.revision);
	pgraft_row_null(&row);
	pgraft_row_store(&row, fcinfo);
	return (Datum) 0;
}

void
pgraft_scan_one_revision(const PgraftKvRange *range, PgraftKvReader *reader, int timeout_ms)
{
	raft_index	index = pgraft_await_committed();

	reader->one_revision = true;
	if (pgraft_kv_scan(range, reader) && reader->applied_index >= index)
		return;
	reader->restart(reader->arg);
	scan_snapshot(index, timeout_ms, range, reader);
}

static void
scan_snapshot(raft_index index, int timeout_ms, const PgraftKvRange *range, PgraftKvReader *reader)
{
	OpenSnapshot *snapshot = palloc0(sizeof(OpenSnapshot));

	pgraft_io_posix(&snapshot->io);
	await_snapshot(snapshot, index, timeout_ms);
	PG_TRY();
	{
		pgraft_state_scan_image(read_snapshot, snapshot, range, reader);
	}
	PG_FINALLY();
	{
		pgraft_snapshot_close(&snapshot->io, snapshot->reader);
	}
	PG_END_TRY();
}

/* Opens a snapshot that includes the entry at index. */
static void
await_snapshot(OpenSnapshot *snapshot, raft_index index, int timeout_ms)
{
	raft_time	deadline = pgraft_monotonic_ms() + (raft_time) timeout_ms;
	char	   *directory = pgraft_storage_directory();
	bool		taken = false;

	while (!open_snapshot(snapshot, directory, index))
	{
		if (pgraft_monotonic_ms() >= deadline)
			ereport(ERROR,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errmsg("this member had no new snapshot for the dump within %d ms", timeout_ms),
					 errdetail("After a snapshot for a dump, the next one waits a second for each 20 MB of the store."),
					 errhint("Try again with a longer timeout.")));
		if (!taken && (taken = request_snapshot(directory, index, deadline)))
			continue;
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS,
						 pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* False if the newest snapshot is too old, or has just been replaced. */
static bool
open_snapshot(OpenSnapshot *snapshot, const char *directory, raft_index index)
{
	PgraftStatus status;
	PgraftError error;
	PgraftErrorCode code;

	pgraft_read_status(&status);
	if (status.raft.snapshot_index < index)
		return false;
	memset(&error, 0, sizeof(error));
	code = pgraft_snapshot_open(&snapshot->io, directory, status.raft.snapshot_index,
								status.raft.snapshot_term, &snapshot->reader, &error);
	if (code != PGRAFT_OK && code != PGRAFT_ERR_NOT_FOUND)
		raise_error(&error);
	return code == PGRAFT_OK;
}

/* False during the pause.  The pause begins first, so that cancelling does not avoid it. */
static bool
request_snapshot(const char *directory, raft_index index, raft_time deadline)
{
	PgraftKvStats stats;
	PgraftCall	call;
	uint64		bytes;
	int			attempt;

	pgraft_kv_get_stats(&stats);

	/* leases are counted only in the memory */
	bytes = Max(stats.bytes + stats.keys * BYTES_PER_KEY, stats.memory_bytes / 2);
	require_space(directory, bytes);
	if (!pgraft_kv_claim_snapshot(Max(bytes / BYTES_PER_MS, SHORTEST_PAUSE_MS)))
		return false;

	/* the worker first finishes a snapshot that it has begun earlier */
	for (attempt = 0; attempt < 2; attempt++)
	{
		int64		left = (int64) deadline - (int64) pgraft_monotonic_ms();

		memset(&call, 0, sizeof(call));
		call.kind = PGRAFT_REQUEST_SNAPSHOT;
		call.timeout_ms = (int) Max(left, 1);
		pgraft_call(&call);
		if (call.index >= index)
			return true;
	}
	return false;
}

/* A dump must not take the space that the log needs. */
static void
require_space(const char *directory, uint64 bytes)
{
	PgraftRoom	room;

	if (pgraft_measure_room(directory, &room) && !pgraft_room_takes(&room, 2 * bytes))
		ereport(ERROR,
				(errcode(ERRCODE_DISK_FULL),
				 errmsg("this member has too little disk space for a dump"),
				 errdetail("The consensus directory needs %llu MB of free space for a snapshot.",
						   (unsigned long long) (2 * bytes / (1024 * 1024) + 1)),
				 errhint("Dump the store on another member, or in parts with a prefix.")));
}

static void
read_snapshot(void *arg, void *to, size_t length)
{
	OpenSnapshot *snapshot = arg;

	while (length > 0)
	{
		size_t		n;

		if (snapshot->length == 0)
			read_block(snapshot);
		n = Min(length, snapshot->length);
		memcpy(to, snapshot->data, n);
		to = (char *) to + n;
		length -= n;
		snapshot->data += n;
		snapshot->length -= n;
	}
}

static void
read_block(OpenSnapshot *snapshot)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	if (pgraft_snapshot_read_block(&snapshot->io, snapshot->reader, snapshot->next_block++,
								   &snapshot->data, &snapshot->length, &error) != PGRAFT_OK)
		raise_error(&error);
	if (snapshot->length == 0)
		elog(ERROR, "snapshot ends before its last key");
}

static void
raise_error(const PgraftError *error)
{
	ereport(ERROR,
			(errcode(error->code == PGRAFT_ERR_CORRUPT ? ERRCODE_DATA_CORRUPTED : ERRCODE_IO_ERROR),
			 errmsg("could not read the snapshot of this member"),
			 errdetail_internal("%s", error->message)));
}
