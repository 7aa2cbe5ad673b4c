/*-------------------------------------------------------------------------
 *
 * damage.c
 *	  Finds out whether damaged data keeps a server from starting, and counts the copies that were
 *	  made for that reason.
 *
 * The server reports errors of its recovery (src/hooks/damage_file.c).  This file examines what the
 * postmaster needs before that.
 *
 * The file "damage_copies" in the consensus directory has two numbers: the copies, and 1 if the
 * server has streamed from the primary since the last one.  It outlives the supervisor, which a service
 * manager may restart again and again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/damage.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "datadir/datadir.h"

#define FORGET_SECONDS (24 * 3600)

static bool has_damaged_version(const char *data_directory);
static bool is_missing(const char *data_directory, const char *name);
static bool is_unmounted(const char *directory, const char *name);

char *
ctl_find_damage(const char *data_directory, const char *consensus_directory)
{
	static const char *const needed[] = {
		"base", "pg_dynshmem", "pg_notify", "pg_replslot", "pg_tblspc", "pg_twophase", "pg_wal"
	};
	char	   *state_file = pgraft_member_file_path(consensus_directory, PGRAFT_FILE_DAMAGE);
	char	   *text;
	ControlFileData control;

	if (access(state_file, F_OK) == 0 && ctl_read_file(state_file, &text) && unlink(state_file) == 0)
		return psprintf("its recovery fails with SQLSTATE %.5s", text);
	if (has_damaged_version(data_directory))
		return pg_strdup("the file \"PG_VERSION\" is missing or damaged");

	/* the control file of another major version has its checksum elsewhere */
	if (!ctl_read_file(ctl_paths(data_directory)->version_file, &text) ||
		strtol(text, NULL, 10) != PG_MAJORVERSION_NUM)
		return NULL;
	if (ctl_read_control(data_directory, &control) == CTL_CONTROL_DAMAGED)
		return pg_strdup("the file \"global/pg_control\" is missing or damaged");
	for (size_t i = 0; i < lengthof(needed); i++)
		if (is_missing(data_directory, needed[i]))
			return psprintf("the directory \"%s\" is missing", needed[i]);
	return NULL;
}

static bool
has_damaged_version(const char *data_directory)
{
	const char *path = ctl_paths(data_directory)->version_file;
	char	   *text;

	return is_missing(data_directory, "PG_VERSION") ||
		(access(path, R_OK) == 0 && ctl_read_file(path, &text) && strtol(text, NULL, 10) <= 0);
}

static bool
is_missing(const char *data_directory, const char *name)
{
	return access(psprintf("%s/%s", data_directory, name), F_OK) != 0 && errno == ENOENT;
}

bool
ctl_lacks_disk(const char *data_directory)
{
	const char *spaces = ctl_paths(data_directory)->tablespaces;
	char	  **names = ctl_list_directory(spaces);
	bool		lacks = is_unmounted(data_directory, "base") || is_unmounted(data_directory, "global") ||
		is_unmounted(data_directory, "pg_wal");

	for (char **name = names; *name != NULL && !lacks; name++)
		lacks = is_unmounted(spaces, *name);
	ctl_free_list(names);
	return lacks;
}

/* A link to an empty mount point is what an unmounted disk looks like. */
static bool
is_unmounted(const char *directory, const char *name)
{
	char	   *link = psprintf("%s/%s", directory, name);
	struct stat status;

	return lstat(link, &status) == 0 && S_ISLNK(status.st_mode) && ctl_directory_is_empty(link);
}

CtlCopies
ctl_read_copies(const char *consensus_directory)
{
	char	   *path = pgraft_member_file_path(consensus_directory, PGRAFT_FILE_DAMAGE_COPIES);
	CtlCopies	copies = {0};
	struct stat status;
	char	   *text = ctl_read_optional(path);

	(void) pgraft_parse_damage_copies(text, &copies.n, &copies.in_vain);
	if (stat(path, &status) == 0 && time(NULL) - status.st_mtime > FORGET_SECONDS)
		copies.n = 0;
	pg_free(text);
	pg_free(path);
	return copies;
}

void
ctl_write_copies(const char *consensus_directory, CtlCopies copies)
{
	(void) ctl_write_file(pgraft_member_file_path(consensus_directory, PGRAFT_FILE_DAMAGE_COPIES),
						  pgraft_format_damage_copies(copies.n, copies.in_vain), 0600);
}
