/*-------------------------------------------------------------------------
 *
 * problems.c
 *	  Collects the problems of this server, and reports them to the cluster.
 *
 * Called by "pgraft ha" once a second.  The report goes to shared memory for this server's
 * own views, and to the cluster document for all other members.  Each change of it
 * changes the document, so values are rounded.  Checks that need system calls run less
 * often, and after each reload.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/problems.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "replication/walreceiver.h"
#include "replication/walsender.h"
#include "storage/fd.h"
#include "storage/lwlock.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/clones.h"
#include "pgraft/compat.h"
#include "pgraft/floor.h"
#include "pgraft/ha_problems.h"
#include "pgraft/health.h"
#include "pgraft/lost_settings.h"
#include "pgraft/mirror.h"
#include "pgraft/overruled.h"
#include "pgraft/positions.h"
#include "pgraft/session_state.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/units.h"

#include "executor_internal.h"

#define DUPLICATE_MS 600000		/* a duplicate stops connecting once it has
								 * been notified */
#define POLL_MS 1000
#define FILE_POLL_MS 3000
#define PROPOSE_MS 100			/* a report of problems must hold up nothing */
#define STALLED_MS 3000
#define LEAST_REPLAY_MS 200
#define NO_CONNECTIONS_MS 2000
#define CLOSE_BYTES (16 * MEGABYTE)

static void find_problems(const PgraftHaDocument *document, bool stuck, PgraftProblems *problems);
static const PgraftProblems *find_in_files(bool has_data);
static void find_wal_senders(const PgraftHaDocument *document, PgraftProblems *problems);
static int	count_outside_senders(const PgraftHaDocument *document);
static void find_receive_lag(const PgraftHaDocument *document, PgraftProblems *problems);
static void find_replay(PgraftProblems *problems);
static void find_no_connections(PgraftProblems *problems);
static void find_archiver(const PgraftHaDocument *document, PgraftProblems *problems);
static void find_archive_setup(const PgraftHaDocument *document, PgraftProblems *problems);
static void find_settings(PgraftProblems *problems);
static void find_overruled(PgraftProblems *problems);
static void find_unreadable(PgraftProblems *problems);

void
pgraft_ha_watch_problems(const PgraftHaDocument *document)
{
	static raft_time polled_at = 0;
	static raft_time proposed_at = 0;
	static bool was_in_maintenance = false;
	static bool was_stuck = false;
	static XLogRecPtr had_lost = InvalidXLogRecPtr;
	static bool was_restoring = false;
	static bool had_checked = false;
	bool		has_checked = pgraft_ha_has_checked_fitness(document);
	bool		is_restoring = pgraft_ha_watch_catch_up();
	bool		is_restored = pgraft_ha_has_unordered_restore();
	bool		stuck = pgraft_ha_commits_are_stuck();
	const PgraftHaMember *me = pgraft_ha_find_member(unconstify(PgraftHaDocument *, document),
													 (uint32) pgraft_node_id);
	PgraftHaLocal *local = &pgraft_ha_turn.local;
	PgraftHaCommand command;

	/* report at once, or the member would be taken for a delayed standby */
	if (local->maintenance && !was_in_maintenance)
		polled_at = proposed_at = 0;
	was_in_maintenance = local->maintenance;
	if (has_checked && !had_checked)
		polled_at = proposed_at = 0;
	had_checked = has_checked;

	if (pgraft_ha_backups_have_changed() || stuck != was_stuck || local->lost_lsn != had_lost ||
		is_restoring != was_restoring || OidIsValid(pg_atomic_read_u32(&pgraft_ha_shared->damaged_database)))
		polled_at = proposed_at = 0;
	was_stuck = stuck;
	was_restoring = is_restoring;
	had_lost = local->lost_lsn;

	/* while clients wait for a primary, report only what explains the wait */
	if ((!pgraft_ha_is_settled(document) && !has_checked &&
		 is_restored == pgraft_ha_problems_of(document, (uint32) pgraft_node_id)->has[PGRAFT_CODE_RESTORED] &&
		 local->lost_lsn <=
		 pgraft_ha_problems_of(document, (uint32) pgraft_node_id)->values[PGRAFT_CODE_LOST_WAL]) ||
		pgraft_monotonic_ms() - polled_at < POLL_MS)
		return;
	polled_at = pgraft_monotonic_ms();
	if (!RecoveryInProgress())
		pgraft_ha_close_archive_gap();
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_PROBLEMS;
	find_problems(document, stuck, &command.as.problems);
	if (!pgraft_problems_equal(&local->problems, &command.as.problems))
	{
		local->problems = command.as.problems;
		pgraft_ha_publish();
	}
	if (me != NULL && !pgraft_problems_equal(&me->problems, &command.as.problems) &&
		pgraft_ha_may_propose_again(&proposed_at))
		(void) pgraft_ha_try_propose_within(&command, PROPOSE_MS);
}

/* Builds the report.  A witness never becomes the primary, so checks for that role are skipped. */
static void
find_problems(const PgraftHaDocument *document, bool stuck, PgraftProblems *problems)
{
	uint64		duplicate = pg_atomic_read_u64(&pgraft_ha_shared->duplicate_heard);
	bool		has_data = !pgraft_ha_is_witness();
	PgraftStatus status;

	pgraft_read_status(&status);
	*problems = *find_in_files(has_data);
	if (pgraft_ha_turn.local.lost_lsn != InvalidXLogRecPtr)
		pgraft_add_problem(problems, PGRAFT_CODE_LOST_WAL, pgraft_ha_turn.local.lost_lsn);
	if (pgraft_ha_turn.local.kept_commits != InvalidXLogRecPtr)
		pgraft_add_problem(problems, PGRAFT_CODE_PRIMARY_LACKS_COMMITS,
						   pgraft_ha_kept_commits_value(document, pgraft_ha_recorded_commit().epoch));
	if (!pgraft_ha_can_record_position())
		pgraft_add_problem(problems, PGRAFT_CODE_POSITION_UNWRITABLE, 1);
	if (pgraft_ha_watch_catch_up())
		pgraft_add_problem(problems, PGRAFT_CODE_RESTORING, 1);
	if (pgraft_ha_has_unordered_restore())
		pgraft_add_problem(problems, PGRAFT_CODE_RESTORED, 1);
	if (stuck)
		pgraft_add_problem(problems, PGRAFT_CODE_COMMITS_WAIT, 1);
	pgraft_ha_find_login_problems(document, problems);
	if (pgraft_ha_hears_foreign_cluster())
		pgraft_add_problem(problems, PGRAFT_CODE_RIVAL, 1);
	if (duplicate != 0 && pgraft_monotonic_ms() - (raft_time) duplicate < DUPLICATE_MS)
		pgraft_add_problem(problems, PGRAFT_CODE_TWIN, pg_atomic_read_u32(&pgraft_ha_shared->duplicate_of));
	pgraft_ha_find_source_problems(document, problems);
	find_receive_lag(document, problems);
	pgraft_ha_find_clones(problems);
	find_archiver(document, problems);
	if (has_data)
		find_archive_setup(document, problems);
	if (has_data)
		find_wal_senders(document, problems);
	pgraft_ha_find_checksum_failures(problems);
	pgraft_find_lost_slots(problems);
	pgraft_find_certificate_problems(problems);
	if (has_data)
	{
		pgraft_ha_find_unsafe_settings(document, problems);
		find_replay(problems);
		find_no_connections(problems);
		pgraft_ha_find_defects(document, problems);
		pgraft_ha_find_slot_problems(document, problems);
		pgraft_ha_find_permanent_problems(problems);
	}
	if (pgraft_ha_turn.local.hba_failure[0] != '\0')
		pgraft_add_problem(problems, PGRAFT_CODE_HBA, 1);
	find_overruled(problems);
	if (has_data && pg_atomic_read_u32(&pgraft_ha_shared->probe.lacks_slot) != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_NO_PROBE_SLOT, 1);
	if (has_data)
		pgraft_ha_find_collation_problems(document, problems);
	if (pgraft_ha_turn.local.maintenance)
		pgraft_add_problem(problems, PGRAFT_CODE_MAINTENANCE, 1);
	if (has_data)
		pgraft_ha_find_pooler_problems(document, problems);
	if (status.pending_restart)
		pgraft_add_problem(problems, PGRAFT_CODE_RESTART, 1);
	if (pgraft_http_port != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_HTTP_PORT, (uint64) pgraft_http_port);
	if (!RecoveryInProgress() && count_outside_senders(document) > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_STOP_DELAY, PGRAFT_HA_CLIENTS_STOP_MS);
	pgraft_find_session_state(problems);
}

/*
 * Returns the problems of disks and files.  They are cached for a few seconds, or until a reload.  A full
 * disk is recorded first, because it can make the later checks raise errors.
 */
static const PgraftProblems *
find_in_files(bool has_data)
{
	static PgraftProblems found;
	static raft_time polled_at = 0;
	static TimestampTz seen_reload = -1;
	PgraftProblems fresh;

	if (seen_reload == PgReloadTime && pgraft_monotonic_ms() - polled_at < FILE_POLL_MS)
		return &found;
	polled_at = pgraft_monotonic_ms();
	seen_reload = PgReloadTime;
	memset(&fresh, 0, sizeof(fresh));
	pgraft_ha_find_full_disks(&fresh);
	pgraft_find_held_wal(&fresh);
	if (pgraft_find_config_error() != NULL)
		pgraft_add_problem(&fresh, PGRAFT_CODE_CONFIG, 1);
	if (pgraft_find_settings_loss()->loss != PGRAFT_LOST_NOTHING)
		pgraft_add_problem(&fresh, PGRAFT_CODE_INCLUDES, 1);
	found = fresh;
	if (has_data)
	{
		find_settings(&found);
		find_unreadable(&found);
	}
	return &found;
}

/*
 * Reports files that would make a copy fail.  Their names do not fit into the document, so
 * only this server's own views show them.
 */
static void
find_unreadable(PgraftProblems *problems)
{
	PgraftHaLocal *local = &pgraft_ha_turn.local;
	char		names[sizeof(local->unreadable)];

	pgraft_ha_find_unreadable(names, sizeof(names));
	if (names[0] != '\0')
		pgraft_add_problem(problems, PGRAFT_CODE_UNREADABLE, 1);
	if (strcmp(names, local->unreadable) != 0)
	{
		strlcpy(local->unreadable, names, sizeof(local->unreadable));
		pgraft_ha_publish();
	}
}

/*
 * Reports if outside clients leave too few walsenders.  As the primary, this server needs
 * one for each other member, and two for a new copy.
 */
static void
find_wal_senders(const PgraftHaDocument *document, PgraftProblems *problems)
{
	int			foreign = count_outside_senders(document);

	if (foreign > 0 && max_wal_senders - foreign < document->n_members - 1 + 2)
		pgraft_add_problem(problems, PGRAFT_CODE_WAL_SENDERS, (uint64) foreign);
}

/* Returns the number of walsenders that serve no member. */
static int
count_outside_senders(const PgraftHaDocument *document)
{
	PgraftWalsender sender;
	int			foreign = 0;
	int			i;

	for (i = 0; i < max_wal_senders; i++)
		foreign += pgraft_read_walsender(i, &sender);
	for (i = 0; i < document->n_members; i++)
		foreign -= pgraft_ha_sender_of(document->members[i].id) != 0;
	return foreign;
}

/* Reports a standby that streams and has caught up, but still accepts no connections. */
static void
find_no_connections(PgraftProblems *problems)
{
	static raft_time since = 0;

	if (!RecoveryInProgress() || HotStandbyActive())
		return;
	if (!WalRcvStreaming() || GetXLogReplayRecPtr(NULL) + CLOSE_BYTES < GetWalRcvFlushRecPtr(NULL, NULL) ||
		!pg_atomic_read_u32(&pgraft_ha_shared->awaits_snapshot))
		since = 0;
	else if (since == 0)
		since = pgraft_monotonic_ms();
	else if (pgraft_monotonic_ms() >= since + NO_CONNECTIONS_MS)
		pgraft_add_problem(problems, PGRAFT_CODE_NO_CONNECTIONS, 1);
}

/*
 * Reports the number of configuration lines that are overridden.  That needs a pass over
 * the files, so it is counted once per reload.
 */
static void
find_overruled(PgraftProblems *problems)
{
	static TimestampTz counted_for = -1;
	static int	lines = 0;

	if (counted_for != PgReloadTime)
	{
		counted_for = PgReloadTime;
		lines = list_length(pgraft_find_overruled());
	}
	if (lines > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_OVERRULED, (uint64) lines);
}

/* ----------------------------------------------------------------
 * Recovery and archive
 * ----------------------------------------------------------------
 */

/* Reports how many megabytes this standby has yet to receive, if it is far behind. */
static void
find_receive_lag(const PgraftHaDocument *document, PgraftProblems *problems)
{
	XLogRecPtr	own = pgraft_own_wal_end(&pgraft_ha_turn.local).lsn;
	XLogRecPtr	of_primary = pgraft_primary_wal_end(document);

	if (pgraft_ha_turn.local.role == PGRAFT_HA_ROLE_STANDBY && own != InvalidXLogRecPtr &&
		of_primary >= own + PGRAFT_FAR_BEHIND)
		pgraft_add_problem(problems, PGRAFT_CODE_RECEIVE_LAG,
						   pgraft_round_for_report((of_primary - own) / MEGABYTE));
}

/* Reports replay that is paused, delayed, stalled or far behind, and the time that it still needs. */
static void
find_replay(PgraftProblems *problems)
{
	static XLogRecPtr last = InvalidXLogRecPtr;
	static raft_time moved_at = 0;
	XLogRecPtr	replayed;
	XLogRecPtr	received;
	uint64		needs;

	if (!RecoveryInProgress())
		return;
	replayed = GetXLogReplayRecPtr(NULL);
	received = GetWalRcvFlushRecPtr(NULL, NULL);

	/* a lost primary may have sent half a record, which cannot be replayed */
	if (replayed != last || received <= replayed ||
		(GetCurrentReplayRecPtr(NULL) == replayed && received - replayed < (uint64) wal_segment_size))
		moved_at = pgraft_monotonic_ms();
	last = replayed;
	if (GetRecoveryPauseState() != RECOVERY_NOT_PAUSED)
		pgraft_add_problem(problems, PGRAFT_CODE_PAUSED, 1);
	else if (recovery_min_apply_delay > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_DELAYED, (uint64) Max(recovery_min_apply_delay / 1000, 1));
	else if (pgraft_monotonic_ms() - moved_at >= STALLED_MS)
		pgraft_add_problem(problems, PGRAFT_CODE_REPLAY_STALLED, 1);
	needs = pgraft_ha_estimate_replay(received, replayed);
	if (needs >= LEAST_REPLAY_MS)
		pgraft_add_problem(problems, PGRAFT_CODE_REPLAY_TIME, pgraft_round_for_report(needs));
	if (received > replayed && received - replayed >= PGRAFT_FAR_BEHIND)
		pgraft_add_problem(problems, PGRAFT_CODE_BEHIND,
						   pgraft_round_for_report((received - replayed) / MEGABYTE));
}

/* Reports the archive's problems. */
static void
find_archiver(const PgraftHaDocument *document, PgraftProblems *problems)
{
	TimeLineID	foreign = pgraft_ha_foreign_timeline(document);
	List	   *refused = pgraft_ha_list_refused();
	int			missing = pgraft_ha_archive_gap_segments();

	if (missing > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVE_GAP, (uint64) missing);

	/* pg_stat_archiver misses a command that is killed or cannot start */
	if (pg_atomic_read_u32(&pgraft_ha_shared->archive_attempts) > 1)
		pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVER, 1);
	if (foreign != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVE_TIMELINE, foreign);
	if (refused != NIL)
		pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVE_REFUSED, (uint64) list_length(refused));
	if (pgraft_mirror_is_stalled())
		pgraft_add_problem(problems, PGRAFT_CODE_STORE_UNARCHIVED, 1);
	pgraft_ha_find_archive_backlog(document, problems);
}

/*
 * Reports whether this server would archive as the primary, or would not although others do.  Others need
 * not follow it with "always", where each has its own archive, or while a restart changes archive_mode.
 */
static void
find_archive_setup(const PgraftHaDocument *document, PgraftProblems *problems)
{
	if (pgraft_ha_is_set_to_archive())
	{
		if (!XLogArchivingAlways() && !pgraft_read_setting("archive_mode").is_pending)
			pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVES, 1);
	}
	else if (pgraft_ha_greatest_reported(document, PGRAFT_CODE_ARCHIVES, (uint32) pgraft_node_id) != 0)
	{
		pgraft_add_problem(problems, PGRAFT_CODE_NO_ARCHIVE, 1);
		pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVER_UNUSABLE,
						   pgraft_archiver_defect(PGRAFT_ARCHIVER_NOT_SET));
	}
}

/* Reports the settings that size shared memory and differ between this standby and its primary. */
static void
find_settings(PgraftProblems *problems)
{
	PgraftHaSetting settings[PGRAFT_HA_SETTINGS];
	int			i;

	if (!RecoveryInProgress() || !pgraft_ha_read_settings(settings))
		return;
	for (i = 0; i < PGRAFT_HA_SETTINGS; i++)
		if (settings[i].own != settings[i].primary)
			pgraft_add_problem(problems, settings[i].code, (uint64) settings[i].own);
}
