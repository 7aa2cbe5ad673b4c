/*-------------------------------------------------------------------------
 *
 * files.c
 *	  Reads and writes whole files.
 *
 * A file is written under another name, flushed and renamed, so it is either complete or
 * unchanged.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/files.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "util/files.h"

/* An administrator may have a file of the same name with ".tmp". */
#define TEMPORARY ".pgraft-tmp"

static void report_lost_link(const char *path, const char *target);

bool
ctl_read_file(const char *path, char **contents)
{
	FILE	   *file = fopen(path, "r");
	PQExpBufferData buffer;
	char		piece[4096];
	size_t		n;

	if (file == NULL)
	{
		pg_log_error("could not open file \"%s\": %m", path);
		return false;
	}
	initPQExpBuffer(&buffer);
	while ((n = fread(piece, 1, sizeof(piece), file)) > 0)
		appendBinaryPQExpBuffer(&buffer, piece, n);
	if (ferror(file) || PQExpBufferBroken(&buffer))
	{
		pg_log_error("could not read file \"%s\": %m", path);
		fclose(file);
		termPQExpBuffer(&buffer);
		return false;
	}
	fclose(file);
	*contents = pg_strdup(buffer.data);
	termPQExpBuffer(&buffer);
	return true;
}

bool
ctl_write_file(const char *path, const char *contents, int mode)
{
	char	   *temporary = psprintf("%s" TEMPORARY, path);
	size_t		length = strlen(contents);
	char		target[MAXPGPATH];
	ssize_t		target_length = readlink(path, target, sizeof(target) - 1);
	int			fd = open(temporary, O_CREAT | O_WRONLY | O_TRUNC, mode);

	if (fd < 0 || write(fd, contents, length) != (ssize_t) length || fsync(fd) != 0 ||
		close(fd) != 0)
	{
		pg_log_error("could not write file \"%s\": %m", temporary);
		return false;
	}
	if (durable_rename(temporary, path) != 0)
		return false;
	if (target_length > 0)
		report_lost_link(path, pnstrdup(target, target_length));
	return true;
}

/* A base backup leaves links out, so each member needs the file itself. */
static void
report_lost_link(const char *path, const char *target)
{
	pg_log_warning("\"%s\" was a link to \"%s\", and is a file now", path, target);
	pg_log_warning_detail("Later changes of \"%s\" have no effect on this server.", target);
}

bool
ctl_replace_file(const char *path, const char *contents)
{
	char		real[PATH_MAX];
	char	   *temporary;
	size_t		length = strlen(contents);
	struct stat status;
	int			fd;

	if (realpath(path, real) == NULL || stat(real, &status) != 0)
	{
		pg_log_error("could not open file \"%s\": %m", path);
		return false;
	}
	temporary = psprintf("%s" TEMPORARY, real);
	fd = open(temporary, O_CREAT | O_WRONLY | O_TRUNC, 0600);
	if (fd < 0 || write(fd, contents, length) != (ssize_t) length ||
		fchmod(fd, status.st_mode & 07777) != 0 || fsync(fd) != 0 || close(fd) != 0)
	{
		pg_log_error("could not write file \"%s\": %m", temporary);
		return false;
	}
	return durable_rename(temporary, real) == 0;
}

bool
ctl_remove_file(const char *path)
{
	if (unlink(path) == 0)
		return fsync_parent_path(path) == 0;
	if (errno == ENOENT)
		return true;
	pg_log_error("could not remove file \"%s\": %m", path);
	return false;
}

int
ctl_file_mode(const char *path)
{
	struct stat status;

	return stat(path, &status) == 0 ? (int) (status.st_mode & 0777) : 0600;
}

bool
ctl_directory_is_empty(const char *path)
{
	DIR		   *directory = opendir(path);
	struct dirent *entry;
	bool		empty = true;

	if (directory == NULL)
		return errno == ENOENT;
	while ((entry = readdir(directory)) != NULL)
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			empty = false;
	closedir(directory);
	return empty;
}

char *
ctl_absolute_path(const char *path)
{
	char	   *absolute = make_absolute_path(path);

	if (absolute == NULL)
		pg_fatal("could not find out the current directory: %m");
	canonicalize_path(absolute);
	return absolute;
}

bool
ctl_is_same_file(const char *path, const char *other)
{
	struct stat first;
	struct stat second;

	return stat(path, &first) == 0 && stat(other, &second) == 0 &&
		first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}
