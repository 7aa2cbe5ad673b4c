/*-------------------------------------------------------------------------
 *
 * flush.c
 *	  Flushes a database that another program has written.
 *
 * PostgreSQL flushes its whole data directory only after a crash.  It takes data that was shut down cleanly,
 * such as an unpacked cold backup, to be on disk.  After a power loss such tables would be empty.
 *
 * initdb, pg_basebackup, pg_rewind and pg_upgrade run with --no-sync, because they would flush each file by
 * itself.  Their output is flushed here, before the rename that marks it as complete.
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
#include <sys/stat.h>
#include <unistd.h>

#include "datadir/datadir.h"

/* The file systems that one call has flushed. */
typedef struct Flushed
{
	dev_t	   *devices;
	int			n;
} Flushed;

static bool flush_file_system(Flushed *flushed, const char *directory);

/* One call for each file system is much faster than one for each file. */
bool
ctl_flush_data(const char *data_directory)
{
	const CtlPaths *paths = ctl_paths(data_directory);
	char	  **spaces = ctl_list_directory(paths->tablespaces);
	Flushed		flushed = {0};
	bool		done;

	done = flush_file_system(&flushed, paths->directory) && flush_file_system(&flushed, paths->wal);
	for (char **name = spaces; *name != NULL && done; name++)
		done = flush_file_system(&flushed, psprintf("%s/%s", paths->tablespaces, *name));
	ctl_free_list(spaces);
	pg_free(flushed.devices);
	return done;
}

/* Flushes the file system of a directory, if there is one, and once.  Returns false after an error. */
static bool
flush_file_system(Flushed *flushed, const char *directory)
{
	struct stat status;
	int			fd;
	bool		done;

	if (stat(directory, &status) != 0)
		return errno == ENOENT || errno == ENOTDIR || ctl_fail("could not flush \"%s\": %m", directory);
	if (!S_ISDIR(status.st_mode))
		return true;
	for (int i = 0; i < flushed->n; i++)
		if (flushed->devices[i] == status.st_dev)
			return true;
	flushed->devices = pg_realloc(flushed->devices, sizeof(dev_t) * (flushed->n + 1));
	flushed->devices[flushed->n++] = status.st_dev;
	fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	done = (fd >= 0 && syncfs(fd) == 0) || ctl_fail("could not flush \"%s\": %m", directory);
	if (fd >= 0)
		close(fd);
	return done;
}
