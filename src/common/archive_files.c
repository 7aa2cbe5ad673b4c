/*-------------------------------------------------------------------------
 *
 * archive_files.c
 *	  What the server and pgraftctl both do with files for the WAL archive.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/archive_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/string.h"

#include "pgraft/archive_files.h"

#define BUFFER_SIZE 32768

/* The value of %r outside of recovery: the command may remove nothing. */
#define NO_RESTARTPOINT "000000000000000000000000"

static bool files_are_equal(const char *path, const char *other);
static bool copy_contents(int from, int to);

char *
pgraft_expand_archive_command(const char *command, const char *name, const char *path)
{
	size_t		longest = Max(Max(strlen(name), strlen(path)), strlen(NO_RESTARTPOINT));
	char	   *expanded = malloc(strlen(command) / 2 * longest + 2);
	char	   *end = expanded;

	if (expanded == NULL)
		return NULL;
	for (const char *at = command; *at != '\0'; at++)
	{
		const char *value = at[0] != '%' ? NULL : at[1] == 'f' ? name : at[1] == 'p' ? path :
			at[1] == 'r' ? NO_RESTARTPOINT : at[1] == '%' ? "%" : NULL;

		if (value == NULL)
			*end++ = *at;
		else
		{
			end = stpcpy(end, value);
			at++;
		}
	}
	*end = '\0';
	return expanded;
}

bool
pgraft_is_placeholder(const char *path)
{
	int			fd = pg_str_endswith(path, ".history") ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	char		first = '\0';
	bool		is_placeholder;

	if (fd < 0)
		return false;
	is_placeholder = read(fd, &first, 1) >= 0 && (first == '\0' || first == PGRAFT_PLACEHOLDER[0]);
	close(fd);
	return is_placeholder;
}

bool
pgraft_is_archived_as(const char *path, const char *fetched)
{
	return pgraft_is_placeholder(path) || files_are_equal(path, fetched);
}

/* Returns whether both files can be read, and have the same contents. */
static bool
files_are_equal(const char *path, const char *other)
{
	FILE	   *first = fopen(path, "rb");
	FILE	   *second = fopen(other, "rb");
	bool		equal = first != NULL && second != NULL;
	size_t		length = BUFFER_SIZE;

	while (equal && length == BUFFER_SIZE)
	{
		char		bytes[2][BUFFER_SIZE];

		length = fread(bytes[0], 1, BUFFER_SIZE, first);
		equal = fread(bytes[1], 1, BUFFER_SIZE, second) == length && !ferror(first) && !ferror(second) &&
			memcmp(bytes[0], bytes[1], length) == 0;
	}
	if (first != NULL)
		fclose(first);
	if (second != NULL)
		fclose(second);
	return equal;
}

bool
pgraft_copy_file(const char *from, const char *to, int mode)
{
	int			source = open(from, O_RDONLY | O_CLOEXEC);
	int			target = source < 0 ? -1 : open(to, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, mode);
	bool		copied = target >= 0 && copy_contents(source, target) && fsync(target) == 0;
	int			save_errno = errno;

	if (source >= 0)
		close(source);
	if (target >= 0)
		close(target);
	if (!copied)
		(void) unlink(to);
	errno = save_errno;
	return copied;
}

static bool
copy_contents(int from, int to)
{
	char		bytes[BUFFER_SIZE];
	ssize_t		length;

	while ((length = read(from, bytes, sizeof(bytes))) > 0)
	{
		/* a short write sets no errno */
		errno = ENOSPC;
		if (write(to, bytes, (size_t) length) != length)
			return false;
	}
	return length == 0;
}
