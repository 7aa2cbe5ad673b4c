/*-------------------------------------------------------------------------
 *
 * archive_probe.c
 *	  Searches the archive for a file, for a later timeline, or for a gap at which a recovery has ended.
 *
 * restore_command cannot list files.  So the probe asks for later segments, at growing distances.  It can
 * prove a gap, but not that there is none.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/archive_probe.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "pgraft/wal_text.h"

#include "repair/repair.h"
#include "util/spawn.h"

#define NEAR_SEGMENTS 8			/* each of these is requested */
#define FAR_SEGMENTS 4096
#define MISSING_TIMELINES 3		/* a brief primary may not have archived its
								 * history file */
#define MAX_TIMELINES 1024		/* some commands "find" every file */
#define HISTORY_SECONDS 10		/* the cluster is down meanwhile */
#define PROBE_FILE "pg_wal/RECOVERYPROBE"

/* The last timeline that a forced promotion replays: the cluster's, unless the member's WAL has diverged. */
#define REPLAYED_TIMELINE \
	"SELECT greatest(h.timeline, (pg_control_checkpoint()).timeline_id, (SELECT max(timeline) FROM pgraft_history" \
	" HAVING bool_and(epoch <= h.wal_epoch OR fork_lsn >= greatest(h.lsn, pg_last_wal_replay_lsn())) IS NOT FALSE))" \
	" FROM pg_stat_pgraft_ha h WHERE phase <> 'following'"

typedef struct Archive
{
	const char *directory;
	const char *command;
	int			segment_size;
	bool		hangs;
} Archive;

static bool read_fork(const char *data_directory, uint32 timeline, uint32 *parent, uint32 *former,
					  uint64 *fork);
static char *find_segment(Archive *archive, uint32 former, uint32 newest, XLogSegNo segment);
static bool continues_after(Archive *archive, uint32 timeline, uint64 fork);
static bool open_archive(Archive *archive, const char *data_directory);
static const char *fetch_history(Archive *archive, uint32 timeline);
static bool has_file(Archive *archive, const char *name);
static bool fetch_file(Archive *archive, const char *name, int seconds);
static uint32 find_later_timeline(const char *data_directory, uint32 known);
static uint32 query_timeline(PGconn *connection, const char *sql);
static char *expand(const char *command, const char *name);

bool
ctl_archive_may_have(const char *data_directory, const char *name)
{
	Archive		archive = {.directory = data_directory, .command = ctl_read_setting(data_directory, "restore_command")};

	return archive.command != NULL && (has_file(&archive, name) || archive.hangs);
}

bool
ctl_archive_has(const char *data_directory, const char *name)
{
	Archive		archive;

	return open_archive(&archive, data_directory) && has_file(&archive, name);
}

/* A working primary may have archived more since.  So the file that was missing must still be missing. */
char *
ctl_find_archive_gap(const char *data_directory, uint32 timeline, uint64 *end, char **missing)
{
	Archive		archive = {.directory = data_directory, .command = ctl_read_setting(data_directory, "restore_command")};
	ControlFileData control;
	char	   *later = NULL;
	uint32		parent;
	uint32		former;
	XLogSegNo	last;

	*end = 0;
	if (!read_fork(data_directory, timeline, &parent, &former, end) || archive.command == NULL ||
		ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD)
		return NULL;
	archive.segment_size = (int) control.xlog_seg_size;
	last = *end / archive.segment_size;
	for (int i = 1; i <= FAR_SEGMENTS && later == NULL; i = i < NEAR_SEGMENTS ? i + 1 : 2 * i)
		later = find_segment(&archive, former, parent, last + i);

	/* the next record may continue in the next segment */
	for (int i = 0; later != NULL && i <= 1; i++)
		if (find_segment(&archive, former, parent, last + i) == NULL)
		{
			*missing = ctl_segment_name(former, last + i, archive.segment_size);
			return later;
		}
	if (archive.hangs)
		pg_log_warning("the archive did not answer, so it is unknown whether it has later WAL");
	return NULL;
}

/*
 * Reads where the timeline begins, its parent, and which one has the WAL there.  That need not be the parent:
 * PostgreSQL names the timeline that recovery was heading for.  Exits if the history cannot be read.
 */
static bool
read_fork(const char *data_directory, uint32 timeline, uint32 *parent, uint32 *former, uint64 *fork)
{
	const char *history;
	const char *rest;
	uint64		lsn;

	ctl_exit_unless(ctl_read_own_history(data_directory, timeline, &history));
	rest = history;
	while (pgraft_next_switch(&rest, parent, &lsn))
		*fork = lsn;
	while (pgraft_next_switch(&history, former, &lsn) && lsn <= *fork)
		;
	return *fork != 0;
}

/* Returns the name under which the archive has a segment on one of two timelines, or NULL. */
static char *
find_segment(Archive *archive, uint32 former, uint32 newest, XLogSegNo segment)
{
	char	   *name = ctl_segment_name(former, segment, archive->segment_size);

	if (has_file(archive, name))
		return name;
	name = ctl_segment_name(newest, segment, archive->segment_size);
	return newest != former && has_file(archive, name) ? name : NULL;
}

/*
 * The servers poll the archive, which serves a command on another machine.  But they may have just started,
 * or poll rarely.
 */
uint32
ctl_warn_of_later_timeline(PGconn *connection, const char *data_directory)
{
	uint32		known = query_timeline(connection, REPLAYED_TIMELINE);
	uint32		later = 0;

	if (known == 0)
		return 0;
	if (data_directory != NULL)
		later = find_later_timeline(data_directory, known);
	if (later == 0)
		later = query_timeline(connection, psprintf("SELECT max(substring(detail, 'timeline ([0-9]+)')::bigint)"
													" FROM pgraft_health_findings() WHERE code = '%s'",
													pgraft_code_name(PGRAFT_CODE_ARCHIVE_TIMELINE)));
	if (later <= known)
		return 0;
	pg_log_warning("the archive has a later timeline than this member will replay: timeline %u", later);
	pg_log_warning_detail("It may have commits of a later primary.  Replay follows only timelines that the cluster knows, and that continue this member's WAL.");
	pg_log_warning_hint("To get its rows, restore a backup to another server with \"recovery_target_timeline = %u\".", later);
	return later;
}

/* Returns the number that a query gives, or 0.  A primary without a majority may have ended the session. */
static uint32
query_timeline(PGconn *connection, const char *sql)
{
	const char *value = ctl_query_connected(connection, sql);

	return value != NULL ? (uint32) strtoul(value, NULL, 10) : 0;
}

/* Returns the newest timeline after `known` whose history is in the archive and is no placeholder, or 0. */
static uint32
find_later_timeline(const char *data_directory, uint32 known)
{
	Archive		archive;
	uint32		last = known;
	uint32		later = 0;

	if (!open_archive(&archive, data_directory))
		return 0;
	for (uint32 next = known + 1; next <= Min(last + MISSING_TIMELINES, known + MAX_TIMELINES); next++)
	{
		const char *history = fetch_history(&archive, next);
		uint32		parent = 0;
		uint64		fork;

		if (pgraft_next_switch(&history, &parent, &fork))
			last = next;
		if (parent != 0)
			later = next;
	}
	if (archive.hangs)
		pg_log_warning("the archive did not answer, so it is unknown which timelines it has");
	return later;
}

/* PostgreSQL's search for the latest timeline ends at the first missing file, too. */
char *
ctl_find_abandoned_timelines(const char *data_directory)
{
	const char *wanted = ctl_peek_setting(data_directory, "recovery_target_timeline");
	char	   *list = NULL;
	Archive		archive;
	ControlFileData control;
	const char *history;
	uint32		in_use;

	if (wanted == NULL || strcmp(wanted, "latest") != 0 || !open_archive(&archive, data_directory) ||
		ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD)
		return NULL;
	in_use = control.checkPointCopy.ThisTimeLineID;
	archive.segment_size = (int) control.xlog_seg_size;
	for (uint32 next = in_use + 1, last = in_use + MAX_TIMELINES;
		 next <= last && (history = fetch_history(&archive, next))[0] != '\0'; next++)
	{
		if (pgraft_ends_at_target(history) ||
			(ctl_number_of(history) != 0 && continues_after(&archive, in_use, ctl_last_fork(history))))
			list = list == NULL ? psprintf("%u", in_use) : psprintf("%s or %u", list, in_use);
		if (ctl_number_of(history) != 0)
			in_use = next;
	}
	return list;
}

void
ctl_warn_of_abandoned_timelines(const char *list)
{
	pg_log_warning("recovery follows the latest timeline, but the target may lie on timeline %s, which a restore has abandoned", list);
	pg_log_warning_hint("In that case, restore the backup again, and set \"recovery_target_timeline\" to that number.");
}

/*
 * Returns whether the archive has WAL of a timeline soon after a fork, as after a recovery that ended at a
 * gap.
 */
static bool
continues_after(Archive *archive, uint32 timeline, uint64 fork)
{
	XLogSegNo	segment = fork / archive->segment_size;

	return find_segment(archive, timeline, timeline, segment + 1) != NULL ||
		find_segment(archive, timeline, timeline, segment + 2) != NULL;
}

/* Returns whether the server has a restore_command, which must not run as another user than the server's. */
static bool
open_archive(Archive *archive, const char *data_directory)
{
	struct stat status;

	if (stat(data_directory, &status) != 0 || status.st_uid != geteuid())
		return false;
	*archive = (Archive) {.directory = data_directory, .command = ctl_peek_setting(data_directory, "restore_command")};
	return archive->command != NULL && archive->command[0] != '\0';
}

/* Returns the text of a timeline's history file, or "". */
static const char *
fetch_history(Archive *archive, uint32 timeline)
{
	const char *path = psprintf("%s/" PROBE_FILE, archive->directory);
	const char *text = fetch_file(archive, psprintf("%08X.history", timeline), HISTORY_SECONDS) ? ctl_read_or_empty(path) : "";

	(void) unlink(path);
	return text;
}

/* Returns whether the archive supplies a file. */
static bool
has_file(Archive *archive, const char *name)
{
	bool		is_fetched = fetch_file(archive, name, ctl_limit_seconds(CTL_STEP));

	return unlink(psprintf("%s/" PROBE_FILE, archive->directory)) == 0 && is_fetched;
}

/*
 * Runs restore_command as the server does, and returns whether it has succeeded.  The caller removes
 * PROBE_FILE.  After one timeout, it asks no more.
 */
static bool
fetch_file(Archive *archive, const char *name, int seconds)
{
	CtlChild	child = {
		.limit = CTL_STEP, .output = CTL_OUTPUT_KEPT, .lifetime = CTL_TREE_DIES_WITH_US, .seconds = seconds
	};
	char	   *argv[] = {
		"sh", "-c", "cd \"$0\" && exec sh -c \"$1\"", unconstify(char *, archive->directory), expand(archive->command, name), NULL
	};
	int			code;

	if (archive->hangs)
		return false;
	ctl_pass_server_environment(&child, archive->directory);
	code = ctl_run_child(&child, argv);
	archive->hangs = child.timed_out;
	return code == 0;
}

/* Replaces the placeholders.  With a restartpoint of zero, a command that cleans up removes nothing. */
static char *
expand(const char *command, const char *name)
{
	PQExpBuffer text = createPQExpBuffer();

	for (const char *c = command; *c != '\0'; c++)
	{
		if (c[0] == '%' && c[1] != '\0' && strchr("fpr%", c[1]) != NULL)
		{
			c++;
			appendPQExpBufferStr(text, *c == 'f' ? name : *c == 'p' ? PROBE_FILE : *c == 'r' ? "000000000000000000000000" : "%");
		}
		else
			appendPQExpBufferChar(text, *c);
	}
	return text->data;
}
