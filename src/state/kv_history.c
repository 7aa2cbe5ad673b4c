/*-------------------------------------------------------------------------
 *
 * kv_history.c
 *	  The newest changes of the key-value store in shared memory, and the sessions that wait for more.
 *
 * The store's lock protects the ring (src/store/feed.c).  The memory is not in the main segment,
 * where huge pages would make all of it real at once.  A page is provided when it is first used.
 *
 * Each process has a slot for the prefix that it waits for.  The worker compares each change with
 * the prefixes of waiting processes, and wakes only those that it concerns.  So a waiter also knows
 * up to which revision nothing has concerned it, even if the ring has moved on meanwhile.  A process
 * changes its slot with the lock in shared mode, so never while the worker reads it.  A slot that was
 * left after an error costs one needless wakeup.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_history.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port is not used, and the headers of Kerberos may be missing */
#undef ENABLE_GSS

#include <sys/mman.h>

#include "libpq/libpq.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "port/atomics.h"
#include "port/pg_bitutils.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"

#include "pgraft/wakeup.h"
#include "pgraft/compat.h"
#include "pgraft/feed.h"
#include "pgraft/processes.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "kv_internal.h"

/* What is read under one lock */
#define PIECE_STEPS 1000
#define PIECE_BYTES 8000

/* A signal that comes just before the sleep does not end it. */
#define SIGNAL_POLL_MS 1000

#define WORDS(processes) (((processes) + 63) / 64)

typedef struct Watch
{
	uint64		quiet_until;	/* set by the worker when it wakes the process */
	uint32		length;
	char		prefix[116];	/* a longer one is cut */
} Watch;

typedef struct History
{
	PgraftFeed	feed;
	PgraftWakeup wakeup;
	Size		mapped;
	int			n_processes;
	pg_atomic_uint64 *waiting;	/* a bit for each process */
	Watch	   *watches;
} History;

static PgraftFeedStep read_piece(PgraftFeedReader *reader, const PgraftPrefixes *keys, StringInfo piece,
								 uint64 *found);
static bool concerns(const PgraftChange *change, const PgraftPrefixes *keys);
static void hand_over(StringInfo piece, void (*take) (void *arg, const PgraftChange *change), void *arg);
static uint64 own_bit(void);

/* Inherited from the postmaster */
static History *history = NULL;

void
pgraft_kv_history_create(void)
{
	Size		ring = (Size) pgraft_kv_history_size * 1024;
	Size		bits = WORDS(MaxBackends) * sizeof(pg_atomic_uint64);
	Size		size = sizeof(History) + bits + MaxBackends * sizeof(Watch) + pgraft_feed_memory(ring);
	int			i;

	pgraft_kv_history_detach();
	history = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (history == MAP_FAILED)
		ereport(FATAL,
				(errcode(ERRCODE_OUT_OF_MEMORY),
				 errmsg("could not map memory for the history of the key-value store: %m"),
				 errhint("Reduce \"pgraft.kv_history_size\" (now %d kB).", pgraft_kv_history_size)));
	history->mapped = size;
	history->n_processes = MaxBackends;
	history->waiting = (pg_atomic_uint64 *) (history + 1);
	history->watches = (Watch *) (history->waiting + WORDS(MaxBackends));
	for (i = 0; i < WORDS(MaxBackends); i++)
		pg_atomic_init_u64(&history->waiting[i], 0);
	pgraft_feed_init(&history->feed, ring, history->watches + MaxBackends);
}

void
pgraft_kv_history_detach(void)
{
	if (history != NULL)
		(void) munmap(history, history->mapped);
	history = NULL;
}

/* ----------------------------------------------------------------
 * Worker side
 * ----------------------------------------------------------------
 */

void
pgraft_kv_history_add(const PgraftChange *change)
{
	pgraft_feed_add(&history->feed, change);
	pgraft_kv_history_notify(change);
}

void
pgraft_kv_history_notify(const PgraftChange *change)
{
	int			word;

	for (word = 0; word < WORDS(history->n_processes); word++)
	{
		uint64		waiting = pg_atomic_read_u64(&history->waiting[word]);
		uint64		woken = 0;

		for (; waiting != 0; waiting &= waiting - 1)
		{
			int			bit = pg_rightmost_one_pos64(waiting);
			Watch	   *watch = &history->watches[word * 64 + bit];

			if (!pgraft_change_concerns(change, pgraft_text(watch->prefix, watch->length)))
				continue;
			watch->quiet_until = change->kind == PGRAFT_CHANGE_GAP ? 0 : change->revision - 1;
			woken |= UINT64CONST(1) << bit;
			pgraft_wakeup_mark(&history->wakeup, word * 64 + bit);
		}
		if (woken != 0)
			(void) pg_atomic_fetch_and_u64(&history->waiting[word], ~woken);
	}
}

void
pgraft_kv_wake_watchers(void)
{
	pgraft_wakeup_broadcast(&history->wakeup);
}

/* ----------------------------------------------------------------
 * Reading, in any backend
 * ----------------------------------------------------------------
 */

PgraftKvHistory
pgraft_kv_read_history(const PgraftPrefixes *keys, uint64 *position, uint64 limit,
					   void (*take) (void *arg, const PgraftChange *change), void *arg, uint64 *found)
{
	PgraftText	prefix = keys->n == 1 ? keys->prefixes[0] : pgraft_text("", 0);
	PgraftFeedStep step = PGRAFT_FEED_LOST;
	PgraftFeedReader reader;
	PgraftKvStats stats;
	StringInfoData piece;

	*found = 0;
	initStringInfo(&piece);
	if (take != NULL)
		enlargeStringInfo(&piece, PIECE_BYTES);
	pgraft_kv_read_lock();
	pgraft_kv_read_stats(&stats);
	if (pgraft_feed_open(&history->feed, stats.revision, prefix, *position, limit, &reader))
		step = read_piece(&reader, keys, take != NULL ? &piece : NULL, found);
	pgraft_kv_read_unlock();
	while (step != PGRAFT_FEED_LOST)
	{
		hand_over(&piece, take, arg);
		if (step == PGRAFT_FEED_END)
			break;
		CHECK_FOR_INTERRUPTS();
		pgraft_kv_read_lock();
		step = read_piece(&reader, keys, take != NULL ? &piece : NULL, found);
		pgraft_kv_read_unlock();
	}
	pfree(piece.data);
	if (step == PGRAFT_FEED_LOST)
		return *position > stats.revision ? PGRAFT_HISTORY_BEHIND : PGRAFT_HISTORY_LOST;
	*position = reader.position;
	return PGRAFT_HISTORY_READ;
}

/*
 * Under the lock, hence without allocation.  Appends each change with its key and value.  If one
 * does not fit, piece->cursor says how much it needs.
 */
static PgraftFeedStep
read_piece(PgraftFeedReader *reader, const PgraftPrefixes *keys, StringInfo piece, uint64 *found)
{
	PgraftFeedStep step = PGRAFT_FEED_SKIPPED;
	int			i;

	for (i = 0; i < PIECE_STEPS && step != PGRAFT_FEED_END && step != PGRAFT_FEED_LOST; i++)
	{
		PgraftFeedReader before = *reader;
		PgraftChange change;
		PgraftKey	key;

		step = pgraft_feed_step(&history->feed, reader, &change, &key);
		if (step != PGRAFT_FEED_FOUND)
			continue;
		if (!concerns(&change, keys))
		{
			reader->left = before.left;
			continue;
		}
		if (piece != NULL)
		{
			int			needed = (int) (sizeof(change) + key.length + change.value.length);

			if (needed >= piece->maxlen - piece->len)
			{
				*reader = before;
				piece->cursor = needed;
				break;
			}
			appendBinaryStringInfoNT(piece, (const char *) &change, sizeof(change));
			appendBinaryStringInfoNT(piece, key.data, (int) key.length);
			pgraft_feed_value(&history->feed, reader, &change, piece->data + piece->len);
			piece->len += (int) change.value.length;
		}
		(*found)++;
	}
	return step;
}

static bool
concerns(const PgraftChange *change, const PgraftPrefixes *keys)
{
	if (change->kind == PGRAFT_CHANGE_DELETE_PREFIX)
		return pgraft_prefixes_within(keys, &change->key).n > 0;
	return pgraft_prefixes_cover(keys, change->key);
}

static void
hand_over(StringInfo piece, void (*take) (void *arg, const PgraftChange *change), void *arg)
{
	const char *at = piece->data;
	int			needed = piece->cursor;

	while (at < piece->data + piece->len)
	{
		PgraftChange change;

		memcpy(&change, at, sizeof(change));
		change.key.data = at + sizeof(change);
		change.value.data = change.key.data + change.key.length;
		at = change.value.data + change.value.length;
		take(arg, &change);
	}
	resetStringInfo(piece);
	enlargeStringInfo(piece, needed);
}

uint64
pgraft_kv_history_floor(void)
{
	uint64		revision;

	pgraft_kv_read_lock();
	revision = history->feed.floor;
	pgraft_kv_read_unlock();
	return revision;
}

/* ----------------------------------------------------------------
 * Waiting, in any backend
 * ----------------------------------------------------------------
 */

static uint64
own_bit(void)
{
	return UINT64CONST(1) << pgraft_own_process() % 64;
}

void
pgraft_kv_watch(PgraftText prefix)
{
	Watch	   *watch;

	if (pgraft_own_process() >= history->n_processes)
		elog(ERROR, "this process cannot wait for changes");
	watch = &history->watches[pgraft_own_process()];
	pgraft_kv_read_lock();
	watch->length = Min(prefix.length, (uint32) sizeof(watch->prefix));
	memcpy(watch->prefix, prefix.data, watch->length);
	(void) pg_atomic_fetch_or_u64(&history->waiting[pgraft_own_process() / 64], own_bit());
	pgraft_kv_read_unlock();
}

/* The postmaster's death comes as a signal, too. */
bool
pgraft_kv_sleep(raft_time deadline)
{
	raft_time	next_check = pgraft_monotonic_ms() + SIGNAL_POLL_MS;

	for (;;)
	{
		uint32		ticket = pgraft_wakeup_ticket(&history->wakeup, pgraft_own_process());
		raft_time	now = pgraft_monotonic_ms();

		CHECK_FOR_INTERRUPTS();
		if (!PostmasterIsAlive())
			proc_exit(1);
		if ((pg_atomic_read_u64(&history->waiting[pgraft_own_process() / 64]) & own_bit()) == 0)
			return true;
		if (now >= deadline)
			return false;
		if (now >= next_check && MyProcPort != NULL)
		{
			/*
			 * a client that has died would keep its connection until the
			 * deadline
			 */
			if (!pq_check_connection())
				ClientConnectionLost = InterruptPending = true;
			next_check = now + SIGNAL_POLL_MS;
			continue;
		}
		pgstat_report_wait_start(pgraft_wait_event());
		pgraft_wakeup_wait(&history->wakeup, pgraft_own_process(), ticket,
						   (int) Min(deadline - now, SIGNAL_POLL_MS));
		pgstat_report_wait_end();
	}
}

uint64
pgraft_kv_unwatch(void)
{
	PgraftKvStats stats;
	uint64		quiet_until;

	pgraft_kv_read_lock();
	pgraft_kv_read_stats(&stats);
	if (pg_atomic_fetch_and_u64(&history->waiting[pgraft_own_process() / 64], ~own_bit()) & own_bit())
		quiet_until = stats.revision;
	else
		quiet_until = history->watches[pgraft_own_process()].quiet_until;
	pgraft_kv_read_unlock();
	return quiet_until;
}
