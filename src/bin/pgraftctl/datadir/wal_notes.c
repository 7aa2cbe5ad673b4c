/*-------------------------------------------------------------------------
 *
 * wal_notes.c
 *	  The files of the consensus directory that describe a member's present data.
 *
 * The server writes them, and src/shared/local_state.c has their formats.  They are removed with
 * the data.  A rewind can be interrupted at any point, and then leaves data that cannot be used.
 * So the file of the server's verdict contains "begun" during a rewind.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/wal_notes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/copy.h"
#include "pgraft/restored.h"

#include "datadir/config_files.h"
#include "datadir/wal_notes.h"
#include "util/files.h"

#define BEGUN "begun\n"

/* "rejoin" is last: until it is removed, a mending counts as interrupted. */
const char *const ctl_wal_notes[] = {
	PGRAFT_PLACES, PGRAFT_RESTORED, PGRAFT_WAL_NOTE, PGRAFT_GIVEN_UP, "promotion", "position", "rejoin", NULL
};

char *
ctl_consensus_directory(const char *data_directory)
{
	char	   *set = ctl_read_setting(data_directory, "pgraft.data_dir");

	if (set != NULL && set[0] != '\0')
		return set;
	return pgraft_own_path(data_directory, "pgraft");
}

bool
ctl_forget_wal(const char *directory)
{
	size_t		i;

	for (i = 0; ctl_wal_notes[i] != NULL; i++)
	{
		char	   *path = psprintf("%s/%s", directory, ctl_wal_notes[i]);

		if (unlink(path) != 0 && errno != ENOENT)
		{
			pg_log_error("could not remove file \"%s\": %m", path);
			return false;
		}
	}
	return true;
}

uint64
ctl_confirmed_epoch(const char *consensus_directory)
{
	char	   *path = psprintf("%s/" PGRAFT_WAL_NOTE, consensus_directory);
	char	   *line;
	PgraftHaWal wal;

	return access(path, F_OK) == 0 && ctl_read_file(path, &line) &&
		pgraft_parse_wal_note(line, &wal) == PGRAFT_NOTE_GOOD ? wal.epoch : 0;
}

char *
ctl_verdict_file(const char *data_directory)
{
	return psprintf("%s/rejoin", ctl_consensus_directory(data_directory));
}

bool
ctl_note_mending(const char *data_directory)
{
	return ctl_write_file(ctl_verdict_file(data_directory), BEGUN, 0600);
}

bool
ctl_mending_was_interrupted(const char *data_directory)
{
	char	   *path = ctl_verdict_file(data_directory);
	char	   *verdict = NULL;

	/* or the old data was removed for a copy that did not come */
	return (access(psprintf("%s/global/pg_control", data_directory), F_OK) != 0 &&
			access(psprintf("%s/base", data_directory), F_OK) != 0) ||
		(access(path, F_OK) == 0 && ctl_read_file(path, &verdict) &&
		 strcmp(verdict, BEGUN) == 0);
}

CtlVerdict
ctl_read_verdict(const char *data_directory)
{
	char	   *path = ctl_verdict_file(data_directory);
	CtlVerdict	verdict = {.exists = access(path, F_OK) == 0};
	char	   *text = NULL;

	if (verdict.exists && ctl_read_file(path, &text) &&
		sscanf(text, "%7s epoch %llu timeline %u", verdict.role, &verdict.epoch, &verdict.timeline) != 3)
		verdict = (CtlVerdict) {.exists = true};
	pg_free(text);
	pg_free(path);
	return verdict;
}
