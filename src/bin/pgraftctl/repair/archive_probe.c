/*-------------------------------------------------------------------------
 *
 * archive_probe.c
 *	  Finds out whether the archive has a file, and whether a recovery has ended at a gap there.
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

#include <unistd.h>

#include "repair/repair.h"
#include "util/spawn.h"

#define NEAR_SEGMENTS 8			/* each of these is requested */
#define FAR_SEGMENTS 4096
#define PROBE_FILE "pg_wal/RECOVERYPROBE"

typedef struct Archive
{
	const char *directory;
	const char *command;
	int			segment_size;
	bool		hangs;
} Archive;

static bool read_fork(const char *data_directory, uint32 timeline, uint32 *former, uint64 *fork);
static char *find_segment(Archive *archive, uint32 former, uint32 newest, XLogSegNo segment);
static bool has_file(Archive *archive, const char *name);
static char *expand(const char *command, const char *name);

bool
ctl_archive_may_have(const char *data_directory, const char *name)
{
	Archive		archive = {.directory = data_directory, .command = ctl_read_setting(data_directory, "restore_command")};

	return archive.command != NULL && (has_file(&archive, name) || archive.hangs);
}

/* A working primary may have archived more since.  So the file that was missing must still be missing. */
char *
ctl_find_archive_gap(const char *data_directory, uint32 timeline, uint64 *end, char **missing)
{
	Archive		archive = {.directory = data_directory, .command = ctl_read_setting(data_directory, "restore_command")};
	ControlFileData control;
	char	   *later = NULL;
	uint32		former;
	XLogSegNo	last;

	*end = 0;
	if (!read_fork(data_directory, timeline, &former, end) || archive.command == NULL ||
		ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD)
		return NULL;
	archive.segment_size = (int) control.xlog_seg_size;
	last = *end / archive.segment_size;
	for (int i = 1; i <= FAR_SEGMENTS && later == NULL; i = i < NEAR_SEGMENTS ? i + 1 : 2 * i)
		later = find_segment(&archive, former, timeline - 1, last + i);

	/* the next record may continue in the next segment */
	for (int i = 0; later != NULL && i <= 1; i++)
		if (find_segment(&archive, former, timeline - 1, last + i) == NULL)
		{
			*missing = ctl_segment_name(former, last + i, archive.segment_size);
			return later;
		}
	if (archive.hangs)
		pg_log_warning("the archive did not answer, so it is unknown whether it has later WAL");
	return NULL;
}

/*
 * Reads where the timeline begins, and which one has the WAL there.  That need not be its parent: PostgreSQL
 * names the timeline that recovery was heading for.
 */
static bool
read_fork(const char *data_directory, uint32 timeline, uint32 *former, uint64 *fork)
{
	const char *history = ctl_read_or_empty(psprintf("%s/pg_wal/%08X.history", data_directory, timeline));
	const char *rest = history;
	uint64		lsn;

	while (ctl_next_switch(&rest, former, &lsn))
		*fork = lsn;
	while (ctl_next_switch(&history, former, &lsn) && lsn <= *fork)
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

/* Runs restore_command as the server does.  After one timeout, it asks no more. */
static bool
has_file(Archive *archive, const char *name)
{
	CtlChild	child = {.output = CTL_OUTPUT_KEPT, .lifetime = CTL_TREE_DIES_WITH_US, .limit = CTL_STEP};
	char	   *argv[] = {
		"sh", "-c", "cd \"$0\" && exec sh -c \"$1\"", unconstify(char *, archive->directory), expand(archive->command, name), NULL
	};
	int			code;

	if (archive->hangs)
		return false;
	ctl_pass_server_environment(&child, archive->directory);
	code = ctl_run_child(&child, argv);
	archive->hangs = child.timed_out;
	return unlink(psprintf("%s/" PROBE_FILE, archive->directory)) == 0 && code == 0;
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
