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

#include <limits.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_perm.h"

#include "pgraft/state_file.h"

/* An administrator may have a file of the same name with ".tmp". */
#define TEMPORARY ".pgraft-tmp"

static bool write_durably(const char *path, const char *contents, int mode, const struct stat *like);

bool
ctl_file_error(CtlFileError *error, const char *message, const char *hint)
{
	if (error != NULL)
	{
		*error = (CtlFileError) {message, hint};
		return false;
	}
	pg_log_error("%s", message);
	if (hint != NULL)
		pg_log_error_hint("%s", hint);
	return false;
}

bool
ctl_read_file(const char *path, char **contents)
{
	FILE	   *file = fopen(path, "r");
	PQExpBufferData buffer;
	char		piece[4096];
	size_t		n;

	if (file == NULL)
		return ctl_fail("could not open file \"%s\": %m", path);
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
ctl_read_if_present(const char *path, const char **contents)
{
	char	   *text = "";
	bool		is_known = (access(path, F_OK) != 0 && errno == ENOENT) || ctl_read_file(path, &text);

	*contents = text;
	return is_known;
}

char *
ctl_read_or_exit(const char *path)
{
	const char *text;

	ctl_exit_unless(ctl_read_if_present(path, &text));
	return pg_strdup(text);
}

char *
ctl_read_optional(const char *path)
{
	char	   *text;

	return access(path, F_OK) == 0 && ctl_read_file(path, &text) ? text : NULL;
}

char *
ctl_read_or_empty(const char *path)
{
	struct stat status;
	char	   *text;

	return stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, R_OK) == 0 &&
		ctl_read_file(path, &text) ? text : pg_strdup("");
}

char *
ctl_read_link(const char *path)
{
	char		target[MAXPGPATH];
	ssize_t		length = readlink(path, target, sizeof(target) - 1);

	return length > 0 ? pnstrdup(target, length) : NULL;
}

/* Writes a file with this mode, or like another file.  Returns false after an error message. */
static bool
write_durably(const char *path, const char *contents, int mode, const struct stat *like)
{
	PgraftFileStyle style = {TEMPORARY, mode, like};
	PgraftError error;

	return pgraft_write_state_file(path, contents, strlen(contents), &style, &error) ||
		ctl_fail("%s", error.message);
}

/* Returns whether this is a data directory, and its database was created with group access. */
static bool
allows_group_access(const char *directory)
{
	struct stat status;

	return stat(psprintf("%s/global", directory), &status) == 0 &&
		(status.st_mode & PG_DIR_MODE_GROUP) == PG_DIR_MODE_GROUP && (status.st_mode & S_IRWXO) == 0;
}

bool
ctl_set_data_directory_mode(const char *directory)
{
	return chmod(directory, allows_group_access(directory) ? PG_DIR_MODE_GROUP : PG_DIR_MODE_OWNER) == 0 ||
		ctl_fail("could not change permissions of directory \"%s\": %m", directory);
}

/* A base backup leaves links out, so each member needs the file itself. */
bool
ctl_write_file(const char *path, const char *contents, int mode)
{
	char	   *target = ctl_read_link(path);

	if (mode == PG_FILE_MODE_OWNER && allows_group_access(ctl_parent(path)))
		mode = PG_FILE_MODE_GROUP;
	if (!write_durably(path, contents, mode, NULL))
		return false;
	if (target != NULL)
	{
		pg_log_warning("\"%s\" was a link to \"%s\", and is a file now", path, target);
		pg_log_warning_detail("Later changes of \"%s\" have no effect on this server.", target);
	}
	return true;
}

bool
ctl_replace_file(const char *path, const char *contents)
{
	char		real[PATH_MAX];
	struct stat status;

	if (realpath(path, real) == NULL || stat(real, &status) != 0)
		return ctl_fail("could not open file \"%s\": %m", path);
	return write_durably(real, contents, 0, &status);
}

char *
ctl_temporary_template(const char *topic)
{
	const char *parent = getenv("TMPDIR");

	if (parent == NULL || parent[0] != '/' || access(parent, W_OK | X_OK) != 0)
		parent = "/tmp";
	return psprintf("%s/pgraft-%s-XXXXXX", parent, topic);
}

char *
ctl_memory_file(const char *text)
{
	int			fd = memfd_create("pgraftctl", 0);

	if (fd < 0 || write(fd, text, strlen(text)) != (ssize_t) strlen(text))
		pg_fatal("could not create a file in memory: %m");
	return psprintf("/proc/self/fd/%d", fd);
}

bool
ctl_remove_file(const char *path)
{
	PgraftError error;

	return pgraft_remove_state_file(path, &error) || ctl_fail("%s", error.message);
}

void
ctl_discard_file(const char *path)
{
	(void) unlink(psprintf("%s" TEMPORARY, path));
	(void) ctl_remove_file(path);
}

int
ctl_file_mode(const char *path)
{
	struct stat status;

	return stat(path, &status) == 0 ? (int) (status.st_mode & 0777) : 0600;
}

bool
ctl_exists(const char *directory, const char *name)
{
	char		path[MAXPGPATH * 2];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return access(path, F_OK) == 0;
}

bool
ctl_make_directory(const char *path, int mode)
{
	return mkdir(path, mode) == 0 || errno == EEXIST || ctl_fail("could not create directory \"%s\": %m", path);
}

bool
ctl_directory_is_empty(const char *path)
{
	int			state = pg_check_dir(path);

	return state == 0 || state == 1;
}

char *
ctl_parent(const char *path)
{
	char	   *parent = pg_strdup(path);

	get_parent_directory(parent);
	return parent;
}

bool
ctl_free_space(const char *path, uint64 *bytes)
{
	PgraftRoom	room;

	if (!pgraft_measure_room(path, &room))
		return false;
	*bytes = room.free_bytes;
	return true;
}

char *
ctl_absolute_path(const char *path)
{
	char	   *absolute = make_absolute_path(path);

	if (absolute == NULL)
		pg_fatal("could not determine the current directory: %m");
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
