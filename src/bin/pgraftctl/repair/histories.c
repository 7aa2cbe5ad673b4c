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
ctl_has_conflict_with(const char *consensus_directory, int id)
{
	PgraftMarks marks;

	if (!read_marks(consensus_directory, &marks))
		return false;
	for (int i = 0; i < marks.n_peers; i++)
	{
		const PgraftMarkRecord *record = &marks.peers[i].record;

		if (record->id == (raft_id) id)
			return record->finds_conflict || record->reports_conflict;
	}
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
