/*-------------------------------------------------------------------------
 *
 * trees.c
 *	  Removes, moves, flushes and measures directory trees.
 *
 * A data directory can contain entries that its user cannot remove, such as a directory
 * of root or a mount point.  Such an entry stays where it is, and moved files go beside
 * it or into it.  Symbolic links are never followed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/trees.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"

static bool is_directory(const char *path);
static uint64 sum_tree(const char *path, uint64 (*number) (const struct stat *status));
static uint64 bytes_on_disk(const struct stat *status);
static uint64 fingerprint(const struct stat *status);

char	  **
ctl_list_directory(const char *path)
{
	DIR		   *directory = opendir(path);
	struct dirent *entry;
	int			n = 0;
	int			capacity = 64;
	char	  **names = pg_malloc(sizeof(char *) * capacity);

	while (directory != NULL && (entry = readdir(directory)) != NULL)
	{
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		if (n + 1 == capacity)
			names = pg_realloc(names, sizeof(char *) * (capacity *= 2));
		names[n++] = pg_strdup(entry->d_name);
	}
	if (directory != NULL)
		closedir(directory);
	names[n] = NULL;
	return names;
}

void
ctl_free_list(char **names)
{
	for (char **name = names; *name != NULL; name++)
		pg_free(*name);
	pg_free(names);
}

static bool
is_directory(const char *path)
{
	struct stat status;

	return lstat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

bool
ctl_remove_tree(const char *path)
{
	if (!is_directory(path))
		return unlink(path) == 0 || errno == ENOENT;
	ctl_empty_directory(path, NULL);
	return rmdir(path) == 0;
}

void
ctl_empty_directory(const char *path, const char *except)
{
	char	  **names = ctl_list_directory(path);

	for (char **name = names; *name != NULL; name++)
	{
		char	   *inner = psprintf("%s/%s", path, *name);

		if (except == NULL || strcmp(*name, except) != 0)
			(void) ctl_remove_tree(inner);
		pg_free(inner);
	}
	ctl_free_list(names);
}

void
ctl_empty_disk(const char *path, const char *except)
{
	char	  **names = ctl_list_directory(path);

	for (char **name = names; *name != NULL; name++)
		if (strcmp(*name, "lost+found") != 0 && (except == NULL || strcmp(*name, except) != 0))
			(void) ctl_remove_tree(psprintf("%s/%s", path, *name));
	ctl_free_list(names);
}

bool
ctl_move_tree(const char *from, const char *to)
{
	if (rename(from, to) == 0)
		return true;
	if (errno == ENOENT && !is_directory(from))
		return true;			/* moved before */
	if (!is_directory(from) || !is_directory(to))
		return ctl_fail("could not rename \"%s\" to \"%s\": %m", from, to);
	return ctl_move_contents(from, to);
}

bool
ctl_move_contents(const char *from, const char *to)
{
	char	  **names = ctl_list_directory(from);
	bool		moved = true;

	for (char **name = names; *name != NULL && moved; name++)
	{
		char	   *inner = psprintf("%s/%s", from, *name);
		char	   *target = psprintf("%s/%s", to, *name);

		moved = ctl_move_tree(inner, target);
		pg_free(inner);
		pg_free(target);
	}
	ctl_free_list(names);
	if (moved && rmdir(from) != 0 && errno != ENOENT)
		return ctl_fail("could not remove directory \"%s\": %m", from);
	return moved;
}

bool
ctl_sync_tree(const char *path)
{
	struct stat status;
	char	  **names;
	bool		done = true;

	if (lstat(path, &status) == 0 && !S_ISDIR(status.st_mode))
	{
		/* opened like a directory, because the file may be read-only */
		return !S_ISREG(status.st_mode) || fsync_fname(path, true) == 0;
	}
	names = ctl_list_directory(path);
	for (char **name = names; *name != NULL && done; name++)
		done = ctl_sync_tree(psprintf("%s/%s", path, *name));
	ctl_free_list(names);
	return done && fsync_fname(path, true) == 0;
}

/* Adds up a number of each file and directory.  Links are not followed. */
static uint64
sum_tree(const char *path, uint64 (*number) (const struct stat *status))
{
	struct stat status;
	char	  **names;
	uint64		sum;

	if (lstat(path, &status) != 0)
		return 0;
	sum = number(&status);
	if (!S_ISDIR(status.st_mode))
		return sum;
	names = ctl_list_directory(path);
	for (char **name = names; *name != NULL; name++)
	{
		char	   *inner = psprintf("%s/%s", path, *name);

		sum += sum_tree(inner, number);
		pg_free(inner);
	}
	ctl_free_list(names);
	return sum;
}

static uint64
bytes_on_disk(const struct stat *status)
{
	return (uint64) status->st_blocks * 512;
}

uint64
ctl_tree_size(const char *path)
{
	return sum_tree(path, bytes_on_disk);
}

static uint64
fingerprint(const struct stat *status)
{
	return status->st_ino + (uint64) status->st_size + (uint64) status->st_ctim.tv_sec * 1000000000 +
		status->st_ctim.tv_nsec;
}

uint64
ctl_tree_fingerprint(const char *path)
{
	return sum_tree(path, fingerprint);
}
