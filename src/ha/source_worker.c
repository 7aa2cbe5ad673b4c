/*-------------------------------------------------------------------------
 *
 * source_worker.c
 *	  The background worker "pgraft source": polls the hosts of the source, and maintains the cluster's
 *	  replication slot on each.
 *
 * It runs on the relay of a standby cluster, and on the other members while that reaches no host.
 * After a promotion it runs on the primary, drops the slots, and watches for a host that is a primary too.
 * It has its own process because a host can block it for seconds.  It only publishes what it sees: the role
 * policy decides.
 *
 * No walreceiver uses the slot.  This worker advances it on every host in the same way, so it needs no
 * handover when the source or the relay changes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/source_worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/client_variables.h"
#include "pgraft/request.h"
#include "pgraft/settings.h"
#include "pgraft/source.h"

#include "internal.h"

#define POLL_MS 500
#define FORMER_POLL_MS 2000
#define REACHED_MS 5000			/* for which a member reaches the source,
								 * before it says so */
#define DROPPED_MS 20000		/* a slot that was dropped is reported for so
								 * long; Patroni may drop it every 10 s */

PGDLLEXPORT void pgraft_source_main(Datum main_arg);

static void at_exit(int code, Datum arg);
static void publish(void);
static bool is_in_charge(void);
static void note_contact(int n);
static void poll_host(int i, const char *source);
static void keep_slot(int i);
static XLogRecPtr oldest_needed(void);
static void change_slot(int i, const char *function, const char *arguments);
static void follow_best(int n);
static void measure_lag(XLogRecPtr before);

static PgraftHaDocument document;
static PgraftSourceState state;
static PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];
static PgraftSourceLink links[PGRAFT_SOURCE_HOSTS];

bool
pgraft_ha_watches_source(const PgraftHaDocument *of)
{
	return pgraft_source_is_watcher(of, (uint32) pgraft_node_id) &&
		of->source[0] != '\0' && strcmp(of->source, PGRAFT_HA_ARCHIVE_SOURCE) != 0;
}

/*
 * Polls until this server has another role, or the cluster another source.  Then drops the slot on the hosts
 * that were removed.  If a session did that, this process could create the slot again.
 */
void
pgraft_source_main(Datum main_arg)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext, "pgraft source", ALLOCSET_DEFAULT_SIZES);
	uint32		none = 0;
	char	   *source;
	int			n;

	(void) main_arg;
	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	pgraft_forget_client_variables();
	if (!pg_atomic_compare_exchange_u32(&pgraft_ha_shared->source_worker, &none, (uint32) MyProcPid))
		return;
	before_shmem_exit(at_exit, (Datum) 0);
	pgraft_ha_read_document(&document);
	source = pstrdup(document.source);
	n = pgraft_source_list(source, hosts);
	MemoryContextSwitchTo(context);
	while (pgraft_ha_watches_source(&document) && strcmp(document.source, source) == 0)
	{
		XLogRecPtr	before = pgraft_source_own_position(&document);

		state.lacks_slot = state.is_silent = state.is_rival = 0;
		for (int i = 0; i < n; i++)
			poll_host(i, source);
		note_contact(n);
		if (is_in_charge())
		{
			follow_best(n);
			measure_lag(before);
		}
		else
			memset(&state.split, 0, sizeof(state.split));
		publish();
		MemoryContextReset(context);
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 document.phase == PGRAFT_HA_FOLLOWING ? POLL_MS :
						 FORMER_POLL_MS, pgraft_wait_event());
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		pgraft_ha_read_document(&document);
	}
	for (int i = 0; i < n; i++)
		if (!pgraft_source_has_host(document.source, hosts[i].host, hosts[i].port) &&
			pgraft_source_poll(&links[i], source, &hosts[i]) &&
			hosts[i].system_identifier == document.system_identifier && links[i].has_slot)
			change_slot(i, "pg_drop_replication_slot", "");
}

/* Withdraws what this process has published, and closes its connections. */
static void
at_exit(int code, Datum arg)
{
	(void) code;
	(void) arg;
	memset(&state, 0, sizeof(state));
	publish();
	pg_atomic_write_u32(&pgraft_ha_shared->source_worker, 0);
	for (int i = 0; i < PGRAFT_SOURCE_HOSTS; i++)
		pgraft_source_close(&links[i]);
}

/* Copies the state to shared memory, and wakes "pgraft ha". */
static void
publish(void)
{
	pgraft_write_block(&pgraft_ha_shared->source_version, &pgraft_ha_shared->source, &state, sizeof(state));
	pgraft_ha_wake_executor();
}

/* Returns false on a member that only finds out whether it would be a better relay. */
static bool
is_in_charge(void)
{
	return pgraft_ha_root_member(&document) == (uint32) pgraft_node_id;
}

/* Records whether no host answers, or some host has answered for a while. */
static void
note_contact(int n)
{
	static raft_time reached_since = 0;

	state.is_lost = state.is_silent == (1u << n) - 1;
	if (state.is_lost || reached_since == 0)
		reached_since = pgraft_monotonic_ms();
	state.is_reached = pgraft_monotonic_ms() - reached_since >= REACHED_MS;
}

/* Queries one host, and keeps or drops the slot there.  Logs the beginning of a silence. */
static void
poll_host(int i, const char *source)
{
	static uint32 logged = 0;
	bool		answers = pgraft_source_poll(&links[i], source, &hosts[i]);

	if (hosts[i].system_identifier != document.system_identifier)
	{
		if ((logged & 1u << i) == 0 && document.phase == PGRAFT_HA_FOLLOWING)
			ereport(LOG,
					(errmsg("pgraft cannot follow host \"%s\", port %u of the source: %s", hosts[i].host, hosts[i].port,
							answers ? "it has another system identifier" : links[i].error)));
		logged |= 1u << i;
		state.is_silent |= 1u << i;
		return;
	}
	logged &= ~(1u << i);
	if (!is_in_charge())
		return;
	if (document.phase == PGRAFT_HA_FOLLOWING)
	{
		keep_slot(i);
		return;
	}
	state.is_rival |= (uint32) hosts[i].is_primary << i;
	if (links[i].has_slot)
		change_slot(i, "pg_drop_replication_slot", "");
}

/* Creates or advances the slot on a host.  Records it as missing if it cannot be created or does not stay. */
static void
keep_slot(int i)
{
	static bool was_polled[PGRAFT_SOURCE_HOSTS];
	static raft_time dropped_at[PGRAFT_SOURCE_HOSTS];
	PgraftSourceLink *link = &links[i];
	XLogRecPtr	needed = Min(oldest_needed(), hosts[i].lsn);

	if (!link->has_slot)
	{
		if (was_polled[i])
			dropped_at[i] = pgraft_monotonic_ms();
		change_slot(i, "pg_create_physical_replication_slot", ", true");
	}
	else if (link->slot_lsn == InvalidXLogRecPtr)
		change_slot(i, "pg_drop_replication_slot", "");
	else if (needed / wal_segment_size > link->slot_lsn / wal_segment_size)
		change_slot(i, "pg_replication_slot_advance", psprintf(", '%X/%X'", LSN_FORMAT_ARGS(needed)));
	was_polled[i] = true;
	if (dropped_at[i] != 0 && pgraft_monotonic_ms() - dropped_at[i] < DROPPED_MS)
		state.lacks_slot |= 1u << i;
}

/*
 * Returns the position from which the source must keep WAL.  A rewound member replays from its last
 * restartpoint, and any member that streams may be the next relay.
 */
static XLogRecPtr
oldest_needed(void)
{
	XLogRecPtr	needed = GetRedoRecPtr();

	for (int i = 0; i < document.n_members; i++)
	{
		XLogRecPtr	flushed = pgraft_ha_standby_flush(document.members[i].id);

		if (flushed != InvalidXLogRecPtr)
			needed = Min(needed, flushed);
	}
	return needed;
}

/* Calls a function for the slot on a host.  The next poll shows whether it worked. */
static void
change_slot(int i, const char *function, const char *arguments)
{
	PQclear(pgraft_source_query(&links[i], psprintf("SELECT %s('%s'%s)", function,
													pgraft_source_slot(pgraft_cluster_id), arguments)));
}

/* Puts the host to follow and its timelines into the view.  The view stays if there is none. */
static void
follow_best(int n)
{
	uint32		timeline = pgraft_ha_find_epoch(&document, document.epoch)->timeline;
	PgraftSourceHost eligible[PGRAFT_SOURCE_HOSTS] = {0};
	PgraftSourceView view = {0};
	uint32		refused;
	int			best;

	state.is_fresh = false;
	if (document.phase != PGRAFT_HA_FOLLOWING)
		return;
	refused = pgraft_source_refused_hosts(&document, hosts, n, pgraft_monotonic_ms(), &state.split);
	for (int i = 0; i < n; i++)
	{
		if ((refused & 1u << i) == 0)
			eligible[i] = hosts[i];
		else if (hosts[i].is_primary)
			state.is_rival |= 1u << i;
	}
	best = pgraft_source_choose(eligible, n, document.system_identifier, timeline, &state.view.followed);
	if (best < 0)
		return;
	state.is_rival |= pgraft_source_rivals(hosts, n, best);
	state.is_fresh = pgraft_source_read_history(&links[best], hosts[best].timeline, &view);
	if (!state.is_fresh)
		return;
	view.followed = hosts[best];
	state.view = view;
}

/*
 * Measures the lag behind the followed host.  `before` is this server's position before the poll.  A standby
 * of the source says nothing about a silent primary, so the lag is then unknown.
 *
 * A primary that has less than `before` has lost WAL, as after a restore.  Its new WAL soon passes that
 * position, so the loss counts until this server has replayed beyond it.
 */
static void
measure_lag(XLogRecPtr before)
{
	static PgraftLagSamples samples;
	static uint64 epoch = 0;
	static XLogRecPtr lost = InvalidXLogRecPtr;
	const PgraftSourceHost *host = &state.view.followed;
	bool		is_current = state.is_fresh && pgraft_source_is_current(&document, &state.view);
	PgraftPositionReport own = {
		.arrived_at = pgraft_monotonic_ms(), .wal_epoch = document.epoch,
		.flushed_lsn = pgraft_source_own_position(&document)
	};
	PgraftLagTable table = {0};

	if (epoch != document.epoch)
		samples.n = 0;
	if (is_current && host->is_primary && host->lsn < before)
		lost = before;
	else if (epoch != document.epoch || host->lsn == lost || GetXLogReplayRecPtr(NULL) > lost)
		lost = InvalidXLogRecPtr;
	epoch = document.epoch;
	state.view.followed.has_lost_wal = lost != InvalidXLogRecPtr;
	if (is_current && !state.view.followed.has_lost_wal && own.flushed_lsn != InvalidXLogRecPtr &&
		(host->is_primary || state.is_silent == 0))
	{
		pgraft_lag_add_sample(&samples, host->lsn, own.arrived_at, 0);
		pgraft_measure_lag(&table, &document, &samples, (uint32) pgraft_node_id, &own);
	}
	state.lag = table.of[0];
}
