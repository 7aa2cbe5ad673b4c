/*-------------------------------------------------------------------------
 *
 * stop.c
 *	  Finds the record in the archived WAL at which a recovery ends, before anything is changed.
 *
 * Transaction ids and positions recur on each timeline after a restore, and names whenever a script runs
 * again.  PostgreSQL would take the first one that it meets.  So the search refuses what it finds twice,
 * and the recovery gets the position.  It reads a history backwards, one backup at a time, and ends with the
 * first match.  So if a backup lies between two restore points of one name, the newer point wins.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/stop.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datatype/timestamp.h"

#include "restore/restore.h"

#define NOWHERE PG_UINT64_MAX

/* DROP DATABASE is recognized by its second record, which follows its mark after one flush of the WAL. */
#define DROP_LOOKAHEAD_BYTES (4 * 1024 * 1024)

/* A record that fits the target. */
typedef struct Match
{
	CtlHistory	history;
	CtlWalRecord record;		/* without its pointers */
	uint64		read_from;
} Match;

/* The state of a search for a transaction, an LSN or a restore point. */
typedef struct Search
{
	CtlRecovery *recovery;
	const CtlBackup *const *backups;
	CtlArchivedWal wal;			/* that is being read, in this range */
	uint64		from;
	uint64		until;
	Match	   *matches;
	int			n_matches;
	const char *obstacle;		/* the first gap or damage, or NULL */
} Search;

/* The state of a reading on the way to the target. */
typedef struct Approach
{
	uint64		lsn;			/* the target, or 0 for this time */
	int64		time;
	CtlWalRecord last;			/* the last transaction that has ended before
								 * it */
	uint64		too_early;		/* a later record that must not be replayed */
	uint64		stop;
	int			last_origin;
	uint64		last_mark;		/* of what may be a DROP DATABASE */
	uint64		drop_lsn;		/* of one that is running at the stop, or 0 */
	uint32		drop_xid;
} Approach;

static bool search_timelines(Search *search);
static bool search_history(Search *search, uint64 own_from);
static bool search_range(Search *search, uint64 from, uint64 until);
static bool visit_in_search(void *arg, const CtlWalRecord *record);
static bool is_target(const CtlTarget *target, const CtlWalRecord *record);
static void report_no_match(const Search *search);
static void report_matches(const Search *search);
static CtlReadResult approach_target(const CtlRecovery *recovery, uint64 from, Approach *approach,
									 const char **segment);
static bool visit_in_approach(void *arg, const CtlWalRecord *record);
static bool visit_after_stop(Approach *approach, const CtlWalRecord *record);
static bool accept_stop(CtlRecovery *recovery, const Approach *approach);
static bool visit_until_commit(void *arg, const CtlWalRecord *record);

bool
ctl_search_target(CtlRecovery *recovery, const CtlBackup *const *backups)
{
	const CtlTarget *target = &recovery->target;
	Search		search = {.recovery = recovery, .backups = backups, .wal = recovery->wal};
	const Match *match;

	recovery->is_unreadable = !search_timelines(&search);
	if (recovery->is_unreadable)
		return false;
	if (search.n_matches != 1)
	{
		(search.n_matches == 0 ? report_no_match : report_matches) (&search);
		return false;
	}
	if (search.obstacle != NULL && target->name != NULL)
		pg_log_warning("%s, so a later restore point may have the same name", search.obstacle);
	match = &search.matches[0];
	recovery->wal.history = match->history;
	recovery->stop.lsn = match->record.lsn;
	recovery->stop.is_inclusive = target->is_inclusive || target->name != NULL;
	recovery->stop.time = match->record.time;
	recovery->stop.is_reached = true;
	recovery->stop.last_origin = match->record.last_origin;
	recovery->stop.read_from = match->read_from;
	if (match->record.drop_lsn != 0 && !target->is_inclusive)
		recovery->stop.lsn = match->record.drop_lsn;
	return true;
}

/* Searches the timeline that was given, or else each one, from where it leaves the later ones. */
static bool
search_timelines(Search *search)
{
	const CtlWalArchive *archive = search->wal.archive;
	const CtlTarget *target = &search->recovery->target;
	uint32		first = PG_UINT32_MAX;
	uint32		last = archive->last_timeline;
	CtlHistory *searched = NULL;
	int			n_searched = 0;

	for (const CtlBackup *const *backup = search->backups; *backup != NULL; backup++)
		first = Min(first, ctl_timeline_of((*backup)->last_segment));
	for (int i = 0; i < archive->n_histories; i++)
		last = Max(last, ctl_timeline_of(archive->histories[i].name));
	if (target->timeline != 0)
		first = last = search->recovery->timeline;
	for (uint32 timeline = last; timeline >= Max(first, 1); timeline--)
	{
		const CtlArchivedFile *file = ctl_find_history(archive, timeline);
		CtlHistory	history = {timeline, file != NULL ? ctl_read_history(file) : ""};
		uint64		own_from = 0;

		if (history.text == NULL)
			return false;

		/* the file of a skipped timeline has no parent */
		if (file != NULL && ctl_number_of(history.text) == 0)
			continue;
		for (int i = 0; i < n_searched; i++)
			own_from = Max(own_from, ctl_find_fork(history, searched[i]));
		search->wal.history = history;
		if (!search_history(search, own_from))
			return false;
		if (file != NULL)
			ctl_append(searched, n_searched, history);
	}
	return true;
}

/* Searches a history from one backup to the next, newest first, until that finds something. */
static bool
search_history(Search *search, uint64 own_from)
{
	const CtlTarget *target = &search->recovery->target;
	int			n_before = search->n_matches;
	uint64		until = NOWHERE;

	while (until > own_from && search->n_matches == n_before)
	{
		uint64		from = 0;

		for (const CtlBackup *const *backup = search->backups; *backup != NULL; backup++)
			if ((*backup)->start_lsn < until && ctl_backup_is_in_history(*backup, search->wal.history))
				from = Max(from, (*backup)->start_lsn);
		if (from == 0)
			break;

		/* up to a fork, both timelines have the same data */
		if (target->lsn != 0)
			return (n_before > 0 && target->lsn + target->is_inclusive <= own_from) ||
				search_range(search, target->lsn, NOWHERE);
		if (!search_range(search, Max(from, own_from), until))
			return false;
		until = from;
	}
	return true;
}

/* Adds the matches in a range of the WAL.  Returns false if that is unreadable. */
static bool
search_range(Search *search, uint64 from, uint64 until)
{
	const CtlArchivedWal *wal = &search->wal;
	const char *segment;
	CtlReadResult result;
	CtlWalRun	run;

	search->from = from;
	search->until = until;
	result = ctl_read_wal(wal, from, visit_in_search, search, &segment);
	if (result == CTL_WAL_IS_UNREADABLE ||
		!ctl_follow_wal(wal->archive, wal->history, wal->segment_size, from / wal->segment_size, &run))
		return false;
	if (search->obstacle == NULL && result == CTL_WAL_IS_DAMAGED)
		search->obstacle = psprintf("the archived segment %s is damaged", segment);
	if (search->obstacle == NULL && result == CTL_WAL_ENDS && run.later != NULL)
		search->obstacle = psprintf("the archive lacks %s", ctl_segment_in(wal->history, run.end, wal->segment_size));
	return true;
}

/* Records a match, unless another timeline has had the same record.  Only a name can recur in a history. */
static bool
visit_in_search(void *arg, const CtlWalRecord *record)
{
	Search	   *search = arg;
	const CtlTarget *target = &search->recovery->target;
	bool		is_known = false;

	if (record->lsn >= search->until)
		return false;
	if (!is_target(target, record))
		return true;
	for (int i = 0; i < search->n_matches; i++)
		is_known |= search->matches[i].record.lsn == record->lsn &&
			search->matches[i].record.checksum == record->checksum;
	if (!is_known)
	{
		Match		match = {search->wal.history, *record, search->from};

		ctl_append(search->matches, search->n_matches, match);
	}
	return target->name != NULL;
}

/* A row's xmin or xmax can be a subtransaction, which stands for its transaction. */
static bool
is_target(const CtlTarget *target, const CtlWalRecord *record)
{
	bool		has_xid = record->xid == target->xid;

	if (target->lsn != 0)
		return true;
	if (target->name != NULL)
		return record->kind == CTL_RECORD_RESTORE_POINT && strcmp(record->name, target->name) == 0;
	for (int i = 0; i < record->n_subxids && !has_xid; i++)
		has_xid = ctl_subtransaction(record, i) == target->xid;
	return has_xid && (record->kind == CTL_RECORD_COMMIT || record->kind == CTL_RECORD_ABORT);
}

static void
report_no_match(const Search *search)
{
	const CtlTarget *target = &search->recovery->target;
	const char *where = target->timeline != 0 ? psprintf(" on timeline %u", search->recovery->timeline) : "";

	if (target->lsn != 0)
		pg_log_error("the archive has no record at LSN %s%s", ctl_format_lsn(target->lsn), where);
	else if (target->name != NULL)
		pg_log_error("the archive has no restore point \"%s\"%s", target->name, where);
	else
		pg_log_error("the archive has no end of transaction %u%s", target->xid, where);
	if (search->obstacle != NULL)
		pg_log_error_detail("The search was incomplete, because %s.", search->obstacle);
	pg_log_error_hint("A target must lie after the end of %s, and its WAL must be archived.",
					  target->backup != NULL ? "that backup" : "a backup");
	if (target->backup == NULL)
		pg_log_error_hint("For a target from before a major upgrade, name a backup of that time.");
}

static void
report_matches(const Search *search)
{
	const CtlTarget *target = &search->recovery->target;

	pg_log_error("the target is ambiguous, because the archive has it %d times", search->n_matches);
	for (int i = 0; i < search->n_matches; i++)
	{
		const Match *match = &search->matches[i];
		PQExpBuffer options = createPQExpBuffer();
		CtlTarget	exact = {.lsn = target->lsn, .xid = target->xid, .is_inclusive = target->is_inclusive};

		exact.timeline = (int) match->history.timeline;
		if (target->name != NULL)
			exact = (CtlTarget) {.lsn = match->record.lsn, .is_inclusive = true, .timeline = exact.timeline};
		ctl_append_target(options, &exact);
		pg_log_error_hint("For the one %s, use:%s", match->record.time != 0 ?
						  psprintf("of %s", ctl_format_target_time(match->record.time)) :
						  psprintf("on timeline %d", exact.timeline), ctl_finish_buffer(options));
	}
}

bool
ctl_check_stop(CtlRecovery *recovery, bool allows_loss)
{
	const CtlTarget *target = &recovery->target;
	uint64		start = recovery->backup->start_lsn;
	uint64		from = target->checks_all_wal ? start :
		ctl_position_before(&recovery->wal, start, target->seconds);
	const char *segment;
	CtlReadResult result;
	Approach	approach;

	if (target->time == NULL && (!target->checks_all_wal || recovery->stop.read_from <= start))
		return true;
	result = approach_target(recovery, from, &approach, &segment);

	/* the times of a copied repository's files can be wrong */
	if (from > start && approach.last.lsn == 0 && result != CTL_WAL_IS_UNREADABLE)
		result = approach_target(recovery, start, &approach, &segment);
	recovery->stop.last_origin = approach.last_origin;
	if (result == CTL_WAL_CONTINUES)
		return target->time == NULL || accept_stop(recovery, &approach);
	recovery->is_unreadable = result == CTL_WAL_IS_UNREADABLE;
	if (recovery->is_unreadable)
	{
		ctl_log(allows_loss ? PG_LOG_WARNING : PG_LOG_ERROR, PG_LOG_PRIMARY, "could not check that recovery reaches its target");
		if (!allows_loss)
			pg_log_error_hint("To let the recovery find that out, add --allow-data-loss.");
		return allows_loss && !ctl_end_requested;
	}
	if (result == CTL_WAL_IS_DAMAGED)
		recovery->gap = psprintf("recovery ends at a gap: the archived segment %s is damaged", segment);
	ctl_explain_missed_target(recovery, true);
	if (approach.last.lsn > recovery->backup->stop_lsn)
		pg_log_error_hint("For all transactions up to the last one, of %s, use: --target-lsn %s --target-inclusive --target-timeline %u",
						  ctl_format_target_time(approach.last.time), ctl_format_lsn(approach.last.lsn),
						  recovery->timeline);
	return false;
}

/* Reads the WAL from an LSN up to the target. */
static CtlReadResult
approach_target(const CtlRecovery *recovery, uint64 from, Approach *approach, const char **segment)
{
	const CtlTarget *target = &recovery->target;
	const char *fraction = target->time != NULL ? strchr(target->time, '.') : NULL;
	CtlReadResult result;

	memset(approach, 0, sizeof(*approach));
	approach->lsn = recovery->stop.lsn;
	approach->time = target->seconds * USECS_PER_SEC - target->excludes_time;
	if (fraction != NULL)
		approach->time += (int64) (strtod(psprintf("%.*se6", (int) strcspn(fraction, "+"), fraction), NULL) + 0.5);
	result = ctl_read_wal(&recovery->wal, from, visit_in_approach, approach, segment);
	return approach->stop != 0 && result != CTL_WAL_IS_UNREADABLE ? CTL_WAL_CONTINUES : result;
}

/* Stops where PostgreSQL does: for a time, at the first transaction that has ended after it. */
static bool
visit_in_approach(void *arg, const CtlWalRecord *record)
{
	Approach   *approach = arg;
	bool		is_end = record->kind == CTL_RECORD_COMMIT || record->kind == CTL_RECORD_ABORT;
	bool		is_later = approach->lsn != 0 ? record->lsn >= approach->lsn : record->time > approach->time;

	if (approach->stop != 0)
		return visit_after_stop(approach, record);
	if (is_later && (is_end || approach->lsn != 0))
	{
		approach->stop = record->lsn;
		approach->last_origin = record->last_origin;
		approach->drop_lsn = record->drop_lsn;
		approach->drop_xid = record->xid;
		return approach->lsn == 0 && visit_after_stop(approach, record);
	}
	if (record->kind == CTL_RECORD_DATABASE_DROP)
		approach->last_mark = record->lsn;
	if (is_end)
		approach->last = *record;
	if (is_end || (record->kind == CTL_RECORD_PREPARE && !is_later))
		approach->too_early = 0;
	else if (approach->too_early == 0 &&
			 (record->kind == CTL_RECORD_PREPARE || record->kind == CTL_RECORD_DATABASE_DROP))
		approach->too_early = record->lsn;
	return true;
}

/* Looks for a DROP DATABASE that has begun before the stop, and had not ended there. */
static bool
visit_after_stop(Approach *approach, const CtlWalRecord *record)
{
	if (record->open_drop_xid != 0 &&
		record->open_drop_lsn < (approach->drop_lsn != 0 ? approach->drop_lsn : approach->stop))
	{
		approach->drop_lsn = record->open_drop_lsn;
		approach->drop_xid = record->open_drop_xid;
	}
	return approach->last_mark != 0 && record->lsn < approach->last_mark + DROP_LOOKAHEAD_BYTES;
}

/* Checks the stop for a time.  Moves it before anything later that takes effect without a commit. */
static bool
accept_stop(CtlRecovery *recovery, const Approach *approach)
{
	bool		moves = approach->too_early >= recovery->backup->stop_lsn;

	if (approach->stop < recovery->backup->stop_lsn)
	{
		pg_log_error("backup %s ended after the target", recovery->backup->label);
		pg_log_error_hint("Choose an older one from \"pgbackrest info\".");
		return false;
	}
	if (approach->drop_lsn != 0 && approach->drop_lsn < (moves ? approach->too_early : approach->stop))
	{
		pg_log_error("the target lies within a DROP DATABASE, so that database would be invalid");
		pg_log_error_hint("To stop before the command, use: --target-xid %u --target-timeline %u",
						  approach->drop_xid, recovery->timeline);
		pg_log_error_hint("To stop after it, also add --target-inclusive.");
		return false;
	}
	recovery->stop.is_reached = true;
	if (moves)
		recovery->stop.lsn = approach->too_early;
	return true;
}

void
ctl_explain_missed_target(const CtlRecovery *recovery, bool has_read_all)
{
	const char *reason = recovery->gap != NULL ? recovery->gap :
		psprintf("the archive has no commit after the target on timeline %u", recovery->timeline);

	/* the plan has seen the target */
	if (!has_read_all && recovery->stop.is_reached)
		return;
	if (has_read_all)
		pg_log_error("%s", reason);
	else
		pg_log_error_detail("Unless the server's log names another cause, %s.", reason);
	if (recovery->gap != NULL)
	{
		pg_log_error_hint("Put the missing WAL into the repository, or choose a target before the gap, or after a later backup.");
		return;
	}
	pg_log_error_hint("A target must lie before the last archived commit.  Choose an earlier one.");
	if (recovery->next_timeline != 0 && recovery->next_timeline <= recovery->target.last_timeline)
		pg_log_error_hint("The archive's timeline %u is that of a restore, and not the one of that number which the cluster had then.",
						  recovery->next_timeline);
	else if (recovery->next_timeline != 0)
		pg_log_error_hint("A restore or a failover has abandoned timeline %u.  For the data after that, choose timeline %u or a later one.",
						  recovery->timeline, recovery->next_timeline);
}

bool
ctl_find_commit(const CtlArchivedWal *wal, uint64 from, bool *has_commit)
{
	const char *segment;
	CtlReadResult result = ctl_read_wal(wal, from, visit_until_commit, NULL, &segment);

	*has_commit = result == CTL_WAL_CONTINUES;
	return result != CTL_WAL_IS_UNREADABLE;
}

static bool
visit_until_commit(void *arg, const CtlWalRecord *record)
{
	(void) arg;
	return record->kind != CTL_RECORD_COMMIT;
}

uint64
ctl_position_before(const CtlArchivedWal *wal, uint64 from, time_t time)
{
	const CtlArchivedFile *file;
	uint64		position = from;

	for (uint64 segment = from / wal->segment_size;
		 (file = ctl_find_segment(wal->archive, wal->history, wal->segment_size, segment)) != NULL &&
		 file->time < time;
		 segment++)
		position = Max(from, segment * wal->segment_size);
	return position;
}
