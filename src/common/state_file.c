/*-------------------------------------------------------------------------
 *
 * state_file.c
 *	  Writes and reads small files whose contents must survive a power loss.
 *
 * A file is written under another name, flushed and renamed.  The flush does not depend on the
 * setting "fsync", because other servers rely on these files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/state_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/disk_room.h"
#include "pgraft/state_file.h"

#include <fcntl.h>
#include <unistd.h>

#define FIRST_READ_BYTES 512

static bool write_new_file(const char *path, const char *contents, size_t length,
						   const PgraftFileStyle *style);
static bool sync_directory_of(const char *path, PgraftError *error);
static bool close_after(int fd, bool succeeded);
static bool fail(PgraftError *error, const char *action, const char *path);

bool
pgraft_write_state_file(const char *path, const char *contents, size_t length, const PgraftFileStyle *style,
						PgraftError *error)
{
	char	   *temporary = psprintf("%s%s", path, style->suffix);
	bool		written = (write_new_file(temporary, contents, length, style) || fail(error, "write file", temporary)) &&
		(rename(temporary, path) == 0 || fail(error, "replace file", path));
	int			save_errno = errno;

	if (!written)
		(void) unlink(temporary);
	pfree(temporary);
	errno = save_errno;
	return written && sync_directory_of(path, error);
}

/* Writes and flushes a file.  Returns false with errno set. */
static bool
write_new_file(const char *path, const char *contents, size_t length, const PgraftFileStyle *style)
{
	const struct stat *like = style->like;
	int			mode = like != NULL ? 0600 : style->mode;
	int			fd = open(path, O_CREAT | O_WRONLY | O_TRUNC | O_CLOEXEC, mode);

	if (fd < 0)
		return false;

	/* another group than the file's gets no access */
	if (like != NULL &&
		fchmod(fd, like->st_mode & (fchown(fd, (uid_t) -1, like->st_gid) == 0 ? 0777 : 0707)) != 0)
		return close_after(fd, false);
	errno = ENOSPC;				/* a short write sets none */
	return close_after(fd, write(fd, contents, length) == (ssize_t) length && fsync(fd) == 0);
}

bool
pgraft_remove_state_file(const char *path, PgraftError *error)
{
	if (unlink(path) == 0)
		return sync_directory_of(path, error);
	return errno == ENOENT || fail(error, "remove file", path);
}

/* Flushes the directory of a file.  Like PostgreSQL, it accepts a file system that cannot do that. */
static bool
sync_directory_of(const char *path, PgraftError *error)
{
	char		directory[MAXPGPATH];
	int			fd;

	strlcpy(directory, path, sizeof(directory));
	get_parent_directory(directory);
	if (directory[0] == '\0')
		strlcpy(directory, ".", sizeof(directory));
	fd = open(directory, O_RDONLY | O_CLOEXEC);
	return (fd >= 0 && close_after(fd, fsync(fd) == 0 || errno == EINVAL || errno == EBADF)) ||
		fail(error, "fsync directory", directory);
}

char *
pgraft_read_state_file(const char *path, PgraftError *error)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t		size = FIRST_READ_BYTES;
	size_t		length = 0;
	ssize_t		n;
	char	   *contents;

	error->code = PGRAFT_OK;
	if (fd < 0 && errno == ENOENT)
		return NULL;
	if (fd < 0)
	{
		(void) fail(error, "open file", path);
		return pstrdup("");
	}
	contents = palloc(size + 1);
	while ((n = read(fd, contents + length, size - length)) > 0)
	{
		length += (size_t) n;
		if (length == size)
			contents = repalloc(contents, (size *= 2) + 1);
	}
	contents[close_after(fd, n == 0) || fail(error, "read file", path) ? length : 0] = '\0';
	return contents;
}

/* Closes a file.  Returns false if that or the work before it has failed, and keeps that work's errno. */
static bool
close_after(int fd, bool succeeded)
{
	int			save_errno = errno;

	if (succeeded)
		return close(fd) == 0;
	close(fd);
	errno = save_errno;
	return false;
}

/* Fills in the error from errno, which stays.  Returns false. */
static bool
fail(PgraftError *error, const char *action, const char *path)
{
	int			save_errno = errno;

	pgraft_error(error, pgraft_is_no_space(errno) ? PGRAFT_ERR_NO_SPACE : PGRAFT_ERR_IO,
				 "could not %s \"%s\": %s", action, path, strerror(errno));
	errno = save_errno;
	return false;
}
