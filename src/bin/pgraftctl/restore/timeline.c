/*-------------------------------------------------------------------------
 *
 * timeline.c
 *	  Chooses the timeline that was in use at a target time.
 *
 * PostgreSQL would follow the latest timeline.  But a later restore, or a failover that has lost commits, may
 * have abandoned the one with the target.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/timeline.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/wal_text.h"

#include "restore/restore.h"

static bool find_timeline_in_use(CtlRecovery *recovery);
static uint32 last_history(const CtlWalArchive *archive);
static const char *read_history(const CtlWalArchive *archive, uint32 timeline);
static void note_restore(CtlRecovery *recovery, CtlHistory history);
static bool inspect_fork(const CtlRecovery *recovery, const char *text, bool *abandons);
static bool is_after_target(const CtlTarget *target, const CtlArchivedFile *file);
static bool has_other_origin(const CtlTarget *target, const CtlArchivedFile *file, const char *text);

bool
ctl_choose_timeline(CtlRecovery *recovery, const CtlBackup *backup)
{
	int			given = recovery->target.timeline;

	recovery->timeline = given > 0 ? (uint32) given : ctl_timeline_of(backup->last_segment);
	if ((given == 0 || given == CTL_LATEST_TIMELINE) && !find_timeline_in_use(recovery))
		return false;
	recovery->wal.history.timeline = recovery->timeline;
	recovery->wal.history.text = read_history(recovery->wal.archive, recovery->timeline);
	return recovery->wal.history.text != NULL;
}

bool
ctl_find_later_restores(CtlRecovery *recovery)
{
	for (uint32 next = recovery->timeline + 1; next <= last_history(recovery->wal.archive); next++)
	{
		CtlHistory	history = {next, read_history(recovery->wal.archive, next)};

		if (history.text == NULL)
			return false;
		if (pgraft_ends_at_target(history.text))
			note_restore(recovery, history);
	}
	return true;
}

/* Advances the timeline to the last one before a restore that came after the target. */
static bool
find_timeline_in_use(CtlRecovery *recovery)
{
	const CtlWalArchive *archive = recovery->wal.archive;

	for (uint32 next = recovery->timeline + 1; next <= last_history(archive); next++)
	{
		const CtlArchivedFile *file = ctl_find_history(archive, next);
		CtlHistory	history = {next, read_history(archive, next)};
		bool		abandons;

		if (history.text == NULL)
			return false;

		/* the file of a skipped timeline has no parent */
		if (ctl_number_of(history.text) == 0)
			continue;
		abandons = has_other_origin(&recovery->target, file, history.text);
		if (!abandons && is_after_target(&recovery->target, file) &&
			!inspect_fork(recovery, history.text, &abandons))
			return false;
		if (abandons)
			note_restore(recovery, history);
		if (recovery->next_timeline == 0)
			recovery->timeline = next;
	}
	return true;
}

/* Returns the last timeline that has a history file, or 0. */
static uint32
last_history(const CtlWalArchive *archive)
{
	uint32		last = 0;

	for (int i = 0; i < archive->n_histories; i++)
		last = Max(last, ctl_timeline_of(archive->histories[i].name));
	return last;
}

/* Returns the text of a history file, "" if there is none, or NULL after an error message. */
static const char *
read_history(const CtlWalArchive *archive, uint32 timeline)
{
	const CtlArchivedFile *file = ctl_find_history(archive, timeline);

	return file != NULL ? ctl_read_history(file) : "";
}

/* Records a timeline that has abandoned that of the recovery. */
static void
note_restore(CtlRecovery *recovery, CtlHistory history)
{
	recovery->later_restores = psprintf("%s%s", recovery->later_restores, history.text);
	if (recovery->next_timeline == 0)
		recovery->next_timeline = history.timeline;
}

/*
 * Sets *abandons if the timeline with this history leaves out WAL of the one in use.  Not only a recovery
 * target does so, but also a recovery that has ended at a gap, or a failover that has lost commits.
 */
static bool
inspect_fork(const CtlRecovery *recovery, const char *text, bool *abandons)
{
	CtlArchivedWal in_use = recovery->wal;
	uint64		fork = ctl_last_fork(text);
	CtlWalRun	run;

	*abandons = pgraft_ends_at_target(text);
	if (*abandons || in_use.segment_size == 0)
		return true;
	in_use.history = (CtlHistory) {recovery->timeline, ""};
	if (!ctl_follow_wal(in_use.archive, in_use.history, in_use.segment_size, fork / in_use.segment_size + 1,
						&run))
		return false;
	*abandons = run.last != NULL || run.later != NULL;
	return *abandons || ctl_find_commit(&in_use, fork, abandons);
}

/*
 * Returns whether a timeline began after the target time.  If its cluster has not said so, the age of the
 * history file decides, which is archived a little later.  The abandoned timeline has no commit from that
 * interval, so a wrong answer refuses the target instead of returning other data.
 */
static bool
is_after_target(const CtlTarget *target, const CtlArchivedFile *file)
{
	if (target->timeline == CTL_LATEST_TIMELINE)
		return false;
	if (target->system_id != NULL && strcmp(target->system_id, file->database->system_id) == 0)
		return ctl_timeline_of(file->name) > target->last_timeline;
	return target->time != NULL && file->time >= target->seconds;
}

/*
 * Returns whether the cluster's timeline of that number began elsewhere.  A recovery of an older release has
 * taken the number of a timeline whose history file was not archived.
 */
static bool
has_other_origin(const CtlTarget *target, const CtlArchivedFile *file, const char *text)
{
	const char *beginnings = target->beginnings;
	uint32		timeline;
	uint64		fork;

	if (beginnings == NULL || strcmp(target->system_id, file->database->system_id) != 0)
		return false;
	while (pgraft_next_switch(&beginnings, &timeline, &fork))
		if (timeline == ctl_timeline_of(file->name))
			return fork != ctl_last_fork(text);
	return false;
}
