/*-------------------------------------------------------------------------
 *
 * set_aside.c
 *	  Puts the state of an ended membership aside, so that a new one can begin in the same
 *	  directory.
 *
 * The directory is renamed if possible.  A mount point, a link to another disk and a
 * directory whose parent belongs to root stay where they are.  Then the files go into the
 * directory "removed" inside, which has the latest membership only.
 *
 * What survives a crash: the file "creating" is there before the identity goes.  So the
 * directory has its old identity or is blank, and files that were left do not matter.
 *
 * No process may have the directory open.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/storage/set_aside.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <fcntl.h>

#include "pgraft/member_files.h"

#include "internal.h"

#define INSIDE "removed"

static PgraftErrorCode move_inside(PgraftIo *io, const char *directory, const char *target, bool only_log,
								   PgraftError *error);
static PgraftErrorCode make_target(PgraftIo *io, const char *directory, const char *target,
								   PgraftError *error);
static PgraftErrorCode move_files(PgraftIo *io, const char *directory, const char *target, bool only_log,
								  PgraftError *error);
static PgraftErrorCode move_file(PgraftIo *io, const char *directory, const char *target,
								 const char *name, PgraftError *error);

PgraftErrorCode
pgraft_storage_set_aside(PgraftIo *io, const char *directory, char *aside, size_t aside_size,
						 PgraftError *error)
{
	char		whole[PGRAFT_PATH_BYTES];

	if (strlen(directory) + 2 * PGRAFT_NAME_BYTES >= PGRAFT_PATH_BYTES)
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"consensus directory path \"%s\" is too long", directory);

	/* the slash, because a link must not be renamed in place of its directory */
	snprintf(whole, sizeof(whole), "%s/", directory);
	if (io->rename(io, whole, aside) == 0)
		return pgraft_sync_parent(io, directory, error);

	snprintf(aside, aside_size, "%s/" INSIDE, directory);
	return move_inside(io, directory, aside, false, error);
}

PgraftErrorCode
pgraft_storage_set_log_aside(PgraftIo *io, const char *directory, PgraftError *error)
{
	char		target[PGRAFT_PATH_BYTES];

	if (strlen(directory) + 2 * PGRAFT_NAME_BYTES >= PGRAFT_PATH_BYTES)
		return pgraft_error(error, PGRAFT_ERR_CONFIG,
							"consensus directory path \"%s\" is too long", directory);
	pgraft_path(target, directory, pgraft_member_files[PGRAFT_FILE_BEFORE_TAKEOVER].name);
	return move_inside(io, directory, target, true, error);
}

/* Moves the identity, and then all files or only those of the log, into the subdirectory `target`. */
static PgraftErrorCode
move_inside(PgraftIo *io, const char *directory, const char *target, bool only_log, PgraftError *error)
{
	PgraftErrorCode code = make_target(io, directory, target, error);

	if (code == PGRAFT_OK)
		code = move_file(io, directory, target, "identity", error);
	if (code == PGRAFT_OK)
		code = pgraft_sync_directory(io, directory, error);
	if (code == PGRAFT_OK)
		code = move_files(io, directory, target, only_log, error);
	if (code == PGRAFT_OK)
		code = pgraft_sync_directory(io, target, error);
	if (code == PGRAFT_OK)
		code = pgraft_sync_directory(io, directory, error);
	return code;
}

/* An empty directory for the files, and the file that lets the rest be deleted. */
static PgraftErrorCode
make_target(PgraftIo *io, const char *directory, const char *target, PgraftError *error)
{
	char		path[PGRAFT_PATH_BYTES];
	PgraftFileList files;
	PgraftErrorCode code;
	size_t		i;
	int			fd;

	if (io->mkdir(io, target) < 0 && errno != EEXIST)
		return pgraft_io_error(error, "create directory", target);
	code = pgraft_list_files(io, target, &files, error);
	for (i = 0; code == PGRAFT_OK && i < files.n; i++)
		code = pgraft_remove(io, target, files.names[i].name, error);
	free(files.names);
	if (code != PGRAFT_OK)
		return code;
	pgraft_path(path, directory, "creating");
	fd = io->open(io, path, O_RDWR | O_CREAT);
	if (fd < 0)
		return pgraft_io_error(error, "create file", path);
	io->close(io, fd);
	return pgraft_sync_directory(io, directory, error);
}

/* Directories are not ours: "lost+found", and whatever people keep on the same disk. */
static PgraftErrorCode
move_files(PgraftIo *io, const char *directory, const char *target, bool only_log, PgraftError *error)
{
	PgraftFileList files;
	PgraftErrorCode code = pgraft_list_files(io, directory, &files, error);
	size_t		i;

	for (i = 0; code == PGRAFT_OK && i < files.n; i++)
	{
		const char *name = files.names[i].name;
		char		path[PGRAFT_PATH_BYTES];
		raft_index	index;
		raft_term	term;
		uint32		slot;
		int			fd;

		if (strcmp(name, "creating") == 0 ||
			(only_log && !pgraft_parse_segment_name(name, &slot) &&
			 !pgraft_parse_snapshot_name(name, &index, &term)))
			continue;
		pgraft_path(path, directory, name);
		fd = io->open(io, path, O_RDONLY | O_DIRECTORY);
		if (fd >= 0)
			io->close(io, fd);
		else if (errno == ENOTDIR)
			code = move_file(io, directory, target, name, error);
	}
	free(files.names);
	return code;
}

static PgraftErrorCode
move_file(PgraftIo *io, const char *directory, const char *target, const char *name,
		  PgraftError *error)
{
	char		from[PGRAFT_PATH_BYTES];
	char		to[PGRAFT_PATH_BYTES];

	pgraft_path(from, directory, name);
	pgraft_path(to, target, name);
	if (io->rename(io, from, to) < 0)
		return pgraft_io_error(error, "rename file", from);
	return PGRAFT_OK;
}
