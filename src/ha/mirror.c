/*-------------------------------------------------------------------------
 *
 * mirror.c
 *	  "pgraft store mirror": copies the changes of the key-value store into WAL-logged pages, so that the
 *	  archive has them.
 *
 * The worker keeps no state.  The mirror's head says which revision it has, on whichever server and
 * timeline that was written, and the store's history has what follows.  If it does not, the worker writes a
 * full copy.  README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/mirror.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>
#include <unistd.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lock.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/mirror.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/state_machine.h"
#include "pgraft/worker_slots.h"

#define WORKER "pgraft store mirror"

#define BATCH_MS 200
#define LINGER_MS 5000			/* the worker waits so long for more changes */
#define RETRY_MS 2000			/* after a worker that made no progress */
#define MAX_RETRY_MS 256000		/* each attempt may log the whole store */
#define STALLED_MS 60000
#define PIECE_KEYS 1000

/* A full copy replaces a mirror that is twice the size of the store, and this much more. */
#define SLACK_BYTES (4 * 1024 * 1024)
#define BYTES_PER_RECORD 3

/* The scan of one piece of a full copy */
typedef struct Piece
{
	PgraftMirror *mirror;
	PgraftKey	last;			/* empty until a key is found */
} Piece;

PGDLLEXPORT void pgraft_mirror_main(Datum main_arg);

static bool is_behind(void);
static bool may_write(void);
static void write_batch(void);
static bool append_changes(PgraftMirror *mirror);
static void append_change(void *arg, const PgraftChange *change);
static void append_copy(PgraftMirror *mirror);
static void append_entry(void *arg, const PgraftKvEntry *entry);
static void restart_piece(void *arg);
static void append_shared_state(PgraftMirror *mirror);

static const PgraftText nothing = {"", 0};

/* Returns whether the store is loaded, and has another revision than the mirror is known to have. */
static bool
is_behind(void)
{
	PgraftKvStats stats;

	pgraft_kv_get_stats(&stats);
	return stats.applied_index != 0 && stats.revision != pgraft_kv_mirrored();
}

static bool
may_write(void)
{
	return !pgraft_ha_fenced() && pg_atomic_read_u64(&pgraft_ha_shared->handed_over) == 0;
}

/* Until a restored cluster has loaded its dump, the old mirror is better than one of the empty store. */
void
pgraft_watch_mirror(void)
{
	static uint64 mirrored_at_start = 0;
	static raft_time retry_at = 0;
	static raft_time pause_ms = 0;
	static bool lacks_slot = false;
	uint64		mirrored = pgraft_kv_mirrored();
	BackgroundWorker worker = {
		.bgw_name = WORKER, .bgw_type = WORKER,
		.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
		.bgw_start_time = BgWorkerStart_RecoveryFinished, .bgw_restart_time = BGW_NEVER_RESTART,
		.bgw_library_name = "pgraft", .bgw_function_name = "pgraft_mirror_main"
	};
	bool		is_started;

	if (!XLogArchivingActive() || !is_behind() || !may_write() ||
		(mirrored == mirrored_at_start && pgraft_monotonic_ms() < retry_at) ||
		pgraft_count_workers(WORKER) > 0 || access(PGRAFT_STAGED_DUMP_FILE, F_OK) == 0)
		return;
	is_started = RegisterDynamicBackgroundWorker(&worker, NULL);
	if (is_started)
	{
		pause_ms = mirrored != mirrored_at_start ? RETRY_MS : Min(Max(2 * pause_ms, RETRY_MS), MAX_RETRY_MS);
		mirrored_at_start = mirrored;
		retry_at = pgraft_monotonic_ms() + pause_ms;
	}
	else if (!lacks_slot)
		ereport(LOG,
				(errmsg("pgraft waits for a worker slot to write the changes of the key-value store to the WAL"),
				 errhint("You might need to increase \"max_worker_processes\".")));
	lacks_slot = !is_started;
}

bool
pgraft_mirror_is_stalled(void)
{
	static uint64 last = 0;
	static raft_time moved_at = 0;
	uint64		mirrored = pgraft_kv_mirrored();

	if (moved_at == 0 || mirrored != last || RecoveryInProgress() || !XLogArchivingActive() || !is_behind() ||
		!may_write())
		moved_at = pgraft_monotonic_ms();
	last = mirrored;
	return pgraft_monotonic_ms() - moved_at >= STALLED_MS;
}

/* Main function of the worker.  It needs transactions, but no database. */
void
pgraft_mirror_main(Datum main_arg)
{
	raft_time	written_at = 0;
	LOCKTAG		tag;

	(void) main_arg;
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	SetConfigOption("application_name", WORKER, PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("default_transaction_isolation", "read committed", PGC_SUSET, PGC_S_OVERRIDE);
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);

	/* a worker outlives a restart of "pgraft ha" */
	SET_LOCKTAG_RELATION(tag, InvalidOid, PGRAFT_MIRROR_FIRST_FILE);
	if (LockAcquire(&tag, ExclusiveLock, true, true) == LOCKACQUIRE_NOT_AVAIL)
		return;
	do
	{
		if (is_behind() && may_write())
		{
			write_batch();
			written_at = pgraft_monotonic_ms();
		}
		if (!pgraft_has_spare_worker_slot())
			break;
		(void) WaitLatch(MyLatch, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, BATCH_MS, pgraft_wait_event());
		CHECK_FOR_INTERRUPTS();
	} while (pgraft_monotonic_ms() < written_at + LINGER_MS);
}

/*
 * Brings the mirror up to the store's revision.  The first batch after a start or a promotion verifies it.
 *
 * Recovery to a target time stops only at the end of a transaction.  So an abort record precedes the head,
 * or an idle database would be restored with later keys.  A commit would wait for standbys, and could
 * count as lost.
 */
static void
write_batch(void)
{
	static MemoryContext context = NULL;
	uint32		resets = pgraft_kv_resets();
	PgraftMirror mirror;
	PgraftKvStats stats;
	PgraftStatus status;
	bool		continues;

	if (context == NULL)
		context = AllocSetContextCreate(TopMemoryContext, WORKER, ALLOCSET_DEFAULT_SIZES);
	MemoryContextReset(context);
	StartTransactionCommand();
	MemoryContextSwitchTo(context);

	pgraft_kv_get_stats(&stats);
	pgraft_read_status(&status);
	continues = pgraft_mirror_open(&mirror) && mirror.head.cluster_uid == status.cluster_uid &&
		(pgraft_kv_mirrored() != PG_UINT64_MAX || pgraft_mirror_verify(&mirror));
	if (!continues || mirror.head.revision != stats.revision)
	{
		if (!continues ||
			mirror.head.length > 2 * (stats.bytes + stats.keys * BYTES_PER_RECORD) + SLACK_BYTES ||
			!append_changes(&mirror))
			append_copy(&mirror);
		append_shared_state(&mirror);
		if (resets != pgraft_kv_resets() || !may_write())
			proc_exit(0);
		mirror.head.cluster_uid = status.cluster_uid;
		mirror.head.time = (int64) time(NULL);
		strlcpy(mirror.head.cluster, pgraft_cluster_id, sizeof(mirror.head.cluster));
		(void) GetTopTransactionId();
		AbortCurrentTransaction();
		StartTransactionCommand();
		pgraft_mirror_publish(&mirror);
	}
	AbortCurrentTransaction();
	pgraft_kv_set_mirrored(mirror.head.revision);
}

/* Appends the changes after the head's revision, and advances that.  Returns false if some are lost. */
static bool
append_changes(PgraftMirror *mirror)
{
	const PgraftPrefixes all = {&nothing, 1};
	uint64		found;

	return pgraft_kv_read_history(&all, &mirror->head.revision, PG_UINT64_MAX, append_change, mirror,
								  &found) == PGRAFT_HISTORY_READ;
}

/* A key that gets a lease leaves the mirror, because no restore could bring the lease back. */
static void
append_change(void *arg, const PgraftChange *change)
{
	if (change->kind == PGRAFT_CHANGE_PUT && !change->is_leased)
		pgraft_mirror_append(arg, PGRAFT_MIRROR_PUT, change->key, change->value);
	else if (change->kind == PGRAFT_CHANGE_DELETE_PREFIX)
		pgraft_mirror_append(arg, PGRAFT_MIRROR_DELETE_PREFIX, change->key, nothing);
	else
		pgraft_mirror_append(arg, PGRAFT_MIRROR_DELETE, change->key, nothing);
}

/*
 * Writes all keys into the other file.  Each piece is followed by the changes since the piece before.  So
 * the result has one revision, and the history has to cover only the time of one piece.
 */
static void
append_copy(PgraftMirror *mirror)
{
	Piece		piece = {.mirror = mirror};
	PgraftKey	after = {0};
	PgraftKvRange range = {.prefix = "", .limit = PIECE_KEYS, .without_leases = true};
	PgraftKvReader reader = {
		.want_values = true, .entry = append_entry, .restart = restart_piece, .arg = &piece
	};
	PgraftCall	barrier = {.kind = PGRAFT_REQUEST_READ_BARRIER};
	PgraftKvStats stats;

	/* a store that is being rebuilt must not take the mirror back */
	pgraft_call(&barrier);
	pgraft_kv_get_stats(&stats);
	if (stats.applied_index == 0)
		proc_exit(0);
	pgraft_mirror_begin_copy(mirror);
	mirror->head.revision = stats.revision;
	do
	{
		if (!may_write())
			proc_exit(0);
		restart_piece(&piece);
		(void) pgraft_kv_scan(&range, &reader);
		if (!append_changes(mirror))
			ereport(ERROR,
					(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
					 errmsg("the key-value store changes too fast to be copied to the WAL"),
					 errdetail("The copy will be tried again."),
					 errhint("If this repeats, increase \"pgraft.kv_history_size\".")));
		after = piece.last;
		range.after = after.data;
		range.after_length = after.length;
	} while (after.length > 0);
}

static void
append_entry(void *arg, const PgraftKvEntry *entry)
{
	Piece	   *piece = arg;

	pgraft_mirror_append(piece->mirror, PGRAFT_MIRROR_PUT, pgraft_text(entry->key, entry->key_length),
						 pgraft_text(entry->value, entry->value_length));
	piece->last.length = entry->key_length;
	memcpy(piece->last.data, entry->key, entry->key_length);
}

/* The records of a disturbed scan stay, because the changes that follow correct them. */
static void
restart_piece(void *arg)
{
	((Piece *) arg)->last.length = 0;
}

/* Appends the settings, rules and grants if the mirror has others.  The history does not cover them. */
static void
append_shared_state(PgraftMirror *mirror)
{
	const char *fields = pgraft_describe_shared_state();
	pg_crc32c	checksum;

	INIT_CRC32C(checksum);
	COMP_CRC32C(checksum, fields, strlen(fields));
	if (checksum != mirror->head.shared_checksum)
		pgraft_mirror_append(mirror, PGRAFT_MIRROR_SHARED, nothing, pgraft_text(fields, strlen(fields)));
	mirror->head.shared_checksum = checksum;
}
