/*-------------------------------------------------------------------------
 *
 * disks.c
 *	  Checks and prepares the disks that a member has for its data and WAL.
 *
 * The Debian cluster says where they are: by its data_directory, and by the link or mount point pg_wal.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/machine/disks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "datadir/datadir.h"
#include "machine/machine.h"

#define LOST_FOUND "lost+found"
#define GROUP_READS (S_IRGRP | S_IXGRP)

static bool check_parent(const char *data_directory);
static bool check_writable(const char *path, const char *purpose, bool must_own);
static bool is_dedicated_disk(const char *path, uid_t postgres);
static bool prepare_disk(const CtlApply *apply, const char *path, bool is_copied);
static bool share_lost_found(const CtlApply *apply, int disk, const char *path, gid_t group);

bool
ctl_check_disks(const char *data_directory)
{
	const char *wal = ctl_paths(data_directory)->wal;
	const char *target = ctl_read_link(wal);
	const char *foreign = ctl_find_foreign_wal(data_directory);
	bool		passed = check_parent(data_directory);

	passed &= check_writable(data_directory, "the data", true);
	passed &= check_writable(wal, "the WAL", false);
	if (!ctl_check_wal_disk(data_directory))
		return false;

	/* history and backup files show a used database, which has its own advice */
	if (foreign == NULL || (ctl_has_data(data_directory) && foreign[0] == '0'))
		return passed;
	pg_log_error("the WAL directory \"%s\" has the foreign file \"%s\", so it is left alone", target != NULL ? target : wal, foreign);
	pg_log_error_hint("Give the WAL a directory of its own, or move the other files away.");
	return false;
}

bool
ctl_check_wal_disk(const char *data_directory)
{
	const char *wal = ctl_paths(data_directory)->wal;
	const char *target = ctl_read_link(wal);

	if (target == NULL || access(wal, F_OK) == 0)
		return true;
	pg_log_error("could not open the WAL directory \"%s\": %m", target);
	pg_log_error_hint("Mount its disk, or correct the link \"%s\".", wal);
	return false;
}

/* Checks that the member can keep files beside its data.  A top-level directory must stay root's. */
static bool
check_parent(const char *data_directory)
{
	const char *parent = ctl_parent(data_directory);
	const char *word = ctl_shell_word(data_directory);

	if (strrchr(parent, '/') != parent || is_dedicated_disk(parent, geteuid()) || access(parent, W_OK) == 0 ||
		errno == ENOENT)
		return check_writable(parent, "the member's files beside the data directory", false);
	pg_log_error("user \"postgres\" cannot write the member's files beside the data directory to \"%s\": %m", parent);
	pg_log_error_hint("Put the data into a subdirectory, such as %s/" CTL_DEBIAN_CLUSTER ": see \"Disks\" in the manual's reference of the cluster file.", word);
	return false;
}

/* Checks that postgres can write to a directory, if it exists, or will be able to. */
static bool
check_writable(const char *path, const char *purpose, bool must_own)
{
	struct stat status;

	if (is_dedicated_disk(path, geteuid()))
		return true;
	if (must_own && stat(path, &status) == 0 && status.st_uid != geteuid())
		pg_log_error("user \"postgres\" does not own the directory \"%s\" for %s", path, purpose);
	else if (access(path, W_OK | X_OK) == 0 || errno == ENOENT)
		return true;
	else
		pg_log_error("user \"postgres\" cannot write %s to \"%s\": %m", purpose, path);
	pg_log_error_hint("If only PostgreSQL uses that directory, run: sudo chown postgres: %s", ctl_shell_word(path));
	return false;
}

/* Returns whether a directory is as mkfs has left it, except for entries of postgres. */
static bool
is_dedicated_disk(const char *path, uid_t postgres)
{
	bool		has_lost_found = false;
	struct stat status;

	for (char **name = ctl_list_directory(path); *name != NULL; name++)
	{
		bool		is_lost_found = strcmp(*name, LOST_FOUND) == 0;

		if (lstat(psprintf("%s/%s", path, *name), &status) != 0 || status.st_uid != (is_lost_found ? 0 : postgres))
			return false;
		has_lost_found |= is_lost_found;
	}
	return has_lost_found && stat(path, &status) == 0 && status.st_uid == 0;
}

bool
ctl_apply_disks(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;

	return prepare_disk(apply, psprintf("%s/pg_wal", directory), true) && prepare_disk(apply, directory, true) &&
		prepare_disk(apply, ctl_parent(directory), false);
}

/*
 * Gives a new member's dedicated disk to postgres, and shares the lost+found of a directory that others copy.
 * That user can redirect the path, so all checks and changes use one descriptor.
 */
static bool
prepare_disk(const CtlApply *apply, const char *path, bool is_copied)
{
	const struct passwd *user = getpwnam("postgres");
	int			disk = user != NULL ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	bool		is_new;
	bool		done = true;
	struct stat status;

	if (disk < 0)
		return true;
	is_new = apply->facts->database != CTL_DATABASE_MEMBER &&
		is_dedicated_disk(psprintf("/proc/self/fd/%d", disk), user->pw_uid);
	if (is_new)
		done = apply->options->check || fchown(disk, user->pw_uid, user->pw_gid) == 0 ?
			ctl_report_item(CTL_ITEM_CHANGED, path, "owned by postgres") :
			ctl_fail("could not change the owner of \"%s\": %m", path);
	if (done && is_copied && (is_new || (fstat(disk, &status) == 0 && status.st_uid == user->pw_uid)))
		done = share_lost_found(apply, disk, psprintf("%s/" LOST_FOUND, path), user->pw_gid);
	(void) close(disk);
	return done;
}

/* Lets a group list root's lost+found.  pg_basebackup, pg_rewind and pgBackRest fail if they cannot. */
static bool
share_lost_found(const CtlApply *apply, int disk, const char *path, gid_t group)
{
	int			fd = openat(disk, LOST_FOUND, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	bool		done = true;
	struct stat status;

	if (fd < 0)
		return true;
	if (!ctl_directory_is_empty(path))
	{
		pg_log_warning("directory \"%s\" is not empty", path);
		pg_log_warning_hint("Move its files away.  Backups and copies of this member fail at a file that \"postgres\" cannot read.");
	}
	if (fstat(fd, &status) == 0 && status.st_uid == 0 &&
		(status.st_gid != group || (status.st_mode & GROUP_READS) != GROUP_READS))
		done = apply->options->check ||
			(fchown(fd, 0, group) == 0 && fchmod(fd, S_IRWXU | GROUP_READS) == 0) ?
			ctl_report_item(CTL_ITEM_CHANGED, path, "readable by postgres") :
			ctl_fail("could not change the permissions of \"%s\": %m", path);
	(void) close(fd);
	return done;
}
