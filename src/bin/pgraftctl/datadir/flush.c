/*-------------------------------------------------------------------------
 *
 * flush.c
 *	  Flushes a database that another program has written.
 *
 * PostgreSQL flushes its whole data directory only after a crash.  It takes data that was shut down cleanly,
 * such as an unpacked cold backup, to be on disk.  After a power loss such tables would be empty.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/flush.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "datadir/datadir.h"

static bool flush_file_system(const char *directory);

/* One call for each file system is much faster than one for each file. */
bool
ctl_flush_data(const char *data_directory)
{
	const CtlPaths *paths = ctl_paths(data_directory);
	char	  **spaces = ctl_list_directory(paths->tablespaces);
	bool		done = flush_file_system(paths->directory) && flush_file_system(paths->wal);

	for (char **name = spaces; *name != NULL && done; name++)
		done = flush_file_system(psprintf("%s/%s", paths->tablespaces, *name));
	ctl_free_list(spaces);
	return done;
}

/* Flushes the file system of a directory, if there is one.  Returns false after an error message. */
static bool
flush_file_system(const char *directory)
{
	int			fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool		done = (fd >= 0 ? syncfs(fd) == 0 : errno == ENOENT || errno == ENOTDIR) ||
		ctl_fail("could not flush \"%s\": %m", directory);

	if (fd >= 0)
		close(fd);
	return done;
}
