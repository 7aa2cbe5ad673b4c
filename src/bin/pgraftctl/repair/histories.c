/*-------------------------------------------------------------------------
 *
 * histories.c
 *	  Finds out from a member's marks (marks.h) whether it has another history than other members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/histories.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "pgraft/marks.h"
#include "pgraft/storage.h"

#include "repair/repair.h"

static bool read_marks(const char *consensus_directory, PgraftMarks *marks);

/* A file that cannot be read may record a conflict. */
bool
ctl_has_other_history(const char *consensus_directory)
{
	PgraftMarks marks;

	return !read_marks(consensus_directory, &marks) || pgraft_marks_have_conflict(&marks) ||
		pgraft_member_file_exists(consensus_directory, PGRAFT_FILE_DIVERGED);
}

bool
ctl_check_same_history(CtlOptions *options)
{
	const char *directory = options->data_directory;
	PgraftMarks marks;
	CtlSource	primary;
	bool		differs = false;

	if (!read_marks(ctl_consensus_directory(directory), &marks) || !pgraft_marks_have_conflict(&marks))
		return true;
	if (!ctl_find_own_primary(options, options->timeout_seconds, false, &primary))
		return false;
	for (int i = 0; i < marks.n_peers; i++)
	{
		const PgraftMarkRecord *record = &marks.peers[i].record;

		if (primary.node != NULL && record->id == (raft_id) ctl_number_of(primary.node))
			differs = record->finds_conflict || record->reports_conflict;
	}
	ctl_forget_source(&primary);
	if (!differs)
		return true;
	pg_log_error("this member cannot be repaired, because it has another history than the primary");
	pg_log_error_detail("A majority was rolled back and has continued.  Each side may have commits that the other lacks.");
	pg_log_error_hint("To keep the primary's history, stop this member, move its directories aside, and let it join again.  "
					  "To keep its own, stop all other members, and run \"pgraftctl recover -D %s\".",
					  ctl_shell_word(directory));
	return false;
}

/* Reads the member's records of the others.  Returns false if the file exists but cannot be read. */
static bool
read_marks(const char *consensus_directory, PgraftMarks *marks)
{
	unsigned char data[PGRAFT_MARK_FILE_BYTES];
	const char *path = pgraft_member_file_path(consensus_directory, PGRAFT_FILE_MARKS);
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t		length = fd >= 0 ? read(fd, data, sizeof(data)) : errno == ENOENT ? 0 : -1;
	PgraftIdentity identity = {0};
	PgraftError error = {0};
	PgraftErrorCode code;
	PgraftIo	io;

	if (fd >= 0)
		close(fd);
	pgraft_io_posix(&io);
	code = pgraft_storage_read_identity(&io, consensus_directory, &identity, &error);
	if (length < 0 || (length > 0 && code == PGRAFT_ERR_IO))
		return false;
	pgraft_mark_records_decode(marks, identity.cluster_uid, data, (size_t) length);
	return true;
}
