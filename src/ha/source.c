/*-------------------------------------------------------------------------
 *
 * source.c
 *	  What "pgraft ha" does for a standby cluster: it starts "pgraft source", passes what is known of the
 *	  source to the role policy, and lets the relay read an archive.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/source.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlogrecovery.h"
#include "postmaster/bgworker.h"
#include "storage/fd.h"

#include "pgraft/ha_problems.h"
#include "pgraft/settings.h"
#include "pgraft/source.h"

#include "executor_internal.h"

static void start_worker(void);
static bool is_listed(const char *source, const PgraftSourceHost *host);
static void read_own_history(TimeLineID timeline, PgraftSourceView *view);

static PgraftHaTurn *const here = &pgraft_ha_turn;
static PgraftArchiveState archive_state = PGRAFT_ARCHIVE_IDLE;

/* The files come last, because a full disk must not keep the worker from starting. */
void
pgraft_ha_watch_source(const PgraftHaDocument *document)
{
	static char recorded[PGRAFT_HA_SOURCE_SIZE + 16] = "?";
	static raft_time started_at = 0;
	const char *hosts = "";
	bool		is_watcher = pgraft_source_is_watcher(document, (uint32) pgraft_node_id);

	if (document->phase == PGRAFT_HA_FOLLOWING && !pgraft_ha_follows_archive(document))
		hosts = pgraft_format_source_record(pgraft_ha_find_epoch(document, document->epoch)->timeline,
											document->source);
	if (pgraft_ha_watches_source(document) && pg_atomic_read_u32(&pgraft_ha_shared->source_worker) == 0 &&
		pgraft_ha_may_propose_again(&started_at))
		start_worker();
	archive_state =
		pgraft_ha_probe_source_archive(document, is_watcher && pgraft_ha_follows_archive(document));
	if (document->phase == PGRAFT_HA_NONE || strcmp(recorded, hosts) == 0)
		return;
	pgraft_ha_remove_file(PGRAFT_FIRST_SOURCE_FILE);
	if (hosts[0] != '\0')
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_SOURCE), hosts);
	else
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_SOURCE));
	strlcpy(recorded, hosts, sizeof(recorded));
}

/* Starts "pgraft source".  Without a free slot the source counts as silent. */
static void
start_worker(void)
{
	BackgroundWorker worker = {
		.bgw_name = "pgraft source", .bgw_type = "pgraft source", .bgw_flags = BGWORKER_SHMEM_ACCESS,
		.bgw_start_time = BgWorkerStart_PostmasterStart, .bgw_restart_time = BGW_NEVER_RESTART,
		.bgw_library_name = "pgraft", .bgw_function_name = "pgraft_source_main"
	};

	if (!RegisterDynamicBackgroundWorker(&worker, NULL))
		ereport(LOG,
				(errmsg("could not start the worker \"pgraft source\""),
				 errhint("You might need to increase \"max_worker_processes\".")));
}

/* An error ends the turn before this server announces itself, so it cannot become the first primary. */
void
pgraft_ha_read_first_source(PgraftHaSourceCommand *source)
{
	FILE	   *file = AllocateFile(PGRAFT_FIRST_SOURCE_FILE, "r");
	PgraftSourceView view = {0};
	TimeLineID	timeline;
	bool		is_read;

	if (file == NULL && errno == ENOENT)
		return;
	is_read = file != NULL && fgets(source->conninfo, sizeof(source->conninfo), file) != NULL;
	if (file != NULL)
		FreeFile(file);
	if (!is_read)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read file \"%s\"", PGRAFT_FIRST_SOURCE_FILE)));
	if (GetXLogReplayRecPtr(&timeline) == InvalidXLogRecPtr)
		return;
	read_own_history(timeline, &view);
	source->first = view.forks[view.n_forks - 1];
}

/* Recovery stores each history file that it finds in the archive, also if it cannot reach that timeline. */
void
pgraft_ha_observe_source(PgraftStandbyInput *standby)
{
	const PgraftHaDocument *document = &here->document;
	PgraftSourceState state;
	TimeLineID	timeline;

	if (document->phase != PGRAFT_HA_FOLLOWING)
		return;
	pgraft_source_read_state(&state);

	/* the worker may not have noticed yet that the source has changed */
	if (!is_listed(document->source, &state.view.followed))
		memset(&state.view, 0, sizeof(state.view));
	standby->source = state.view;
	if (pgraft_ha_follows_archive(document) && document->relay == (uint32) pgraft_node_id &&
		GetXLogReplayRecPtr(&timeline) != InvalidXLogRecPtr)
		read_own_history(pgraft_ha_newest_timeline(timeline), &standby->source);
	for (int i = 0; i < document->n_members; i++)
		standby->followers[i] = pgraft_ha_standby_flush(document->members[i].id);
}

/* Returns whether the source has a host under exactly this name.  Resolving names could block. */
static bool
is_listed(const char *source, const PgraftSourceHost *host)
{
	PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];
	int			n = pgraft_source_list(source, hosts);

	for (int i = 0; i < n; i++)
		if (hosts[i].port == host->port && strcmp(hosts[i].host, host->host) == 0)
			return true;
	return false;
}

/* Adds the timelines of a history file in pg_wal to the view. */
static void
read_own_history(TimeLineID timeline, PgraftSourceView *view)
{
	List	   *history = readTimeLineHistory(timeline);

	for (int i = list_length(history) - 1; i >= 0; i--)
	{
		const TimeLineHistoryEntry *entry = list_nth(history, i);

		pgraft_source_add_fork(view, entry->tli, entry->begin);
	}
	list_free_deep(history);
}

/*
 * Recovery tries the archive again only when its walreceiver has exited.  No walreceiver records the epoch
 * of this WAL, so that happens here.
 */
void
pgraft_ha_read_source_archive(void)
{
	static raft_time ended_at = 0;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&here->document, here->document.epoch);
	pid_t		receiver = (pid_t) pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver);
	PgraftHaWal wal = {.epoch = entry->epoch, .tag = entry->tag};

	pgraft_ha_open_archive();
	if (receiver != 0 && pgraft_ha_may_propose_again(&ended_at))
		(void) kill(receiver, SIGTERM);
	(void) GetXLogReplayRecPtr(&wal.timeline);
	if (wal.timeline != entry->timeline || here->wal.epoch == entry->epoch)
		return;
	pgraft_ha_write_wal(&wal);
	pg_atomic_write_u64(&pgraft_ha_shared->received_epoch, wal.epoch);
}

XLogRecPtr
pgraft_ha_source_position(const PgraftHaDocument *document)
{
	XLogRecPtr	own = pgraft_source_own_position(document);
	PgraftSourceState state;

	pgraft_source_read_state(&state);
	return pgraft_source_is_current(document, &state.view) ? Max(state.view.followed.lsn, own) : own;
}

void
pgraft_ha_find_source_problems(const PgraftHaDocument *document, PgraftProblems *problems)
{
	uint64		refusal = pgraft_source_reported_refusal(document);
	PgraftSourceState state;

	pgraft_source_read_state(&state);
	if (document->relay == (uint32) pgraft_node_id && state.split.refusal != 0)
		refusal = state.split.refusal;
	if (refusal != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_REFUSAL, refusal);
	if (archive_state == PGRAFT_ARCHIVE_HAS_MORE)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_IS_REACHED, 1);
	else if (archive_state != PGRAFT_ARCHIVE_IDLE)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_IS_LOST, archive_state);
	if (!pgraft_ha_watches_source(document))
		return;
	if (pgraft_ha_root_member(document) != (uint32) pgraft_node_id)
	{
		if (state.is_reached)
			pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_IS_REACHED, 1);
		return;
	}
	if (pg_atomic_read_u32(&pgraft_ha_shared->source_worker) == 0)
		state.is_silent = (1u << PGRAFT_SOURCE_HOSTS) - 1;
	if (state.is_rival != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_IS_PRIMARY, state.is_rival);
	if (document->phase != PGRAFT_HA_FOLLOWING)
		return;
	if (state.is_silent != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_IS_SILENT, state.is_silent);
	if (state.is_lost)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_IS_LOST, 1);
	if (state.lacks_slot != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_LACKS_SLOT, state.lacks_slot);
	if (state.view.followed.has_lost_wal)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_HAS_LOST_WAL, 1);
	if (state.is_fresh && state.view.followed.timeline < pgraft_ha_find_epoch(document,
																			  document->epoch)->timeline)
		pgraft_add_problem(problems, PGRAFT_CODE_SOURCE_IS_OLDER, state.view.followed.timeline);
}
