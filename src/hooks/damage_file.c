/*-------------------------------------------------------------------------
 *
 * damage_file.c
 *	  Notifies "pgraftctl run" that recovery has failed because of this server's data.
 *
 * PostgreSQL exits with the same code whatever kept it from starting, and its log may be in any
 * language.  So the process that fails writes the error's SQLSTATE into the file "damage" of the
 * consensus directory, but only if a new copy of the data can cure the error.  The postmaster
 * removes the file at each start.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/damage_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "miscadmin.h"

#include "pgraft/hooks.h"

static void watch_for_damage(ErrorData *error);
static bool is_damage(const ErrorData *error);
static bool comes_from(const ErrorData *error, const char *file);

static emit_log_hook_type previous_log_hook = NULL;
static char damage_path[MAXPGPATH];

void
pgraft_ha_install_damage_file(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_DAMAGE);

	strlcpy(damage_path, path, sizeof(damage_path));
	pfree(path);
	(void) unlink(damage_path);
	previous_log_hook = emit_log_hook;
	emit_log_hook = watch_for_damage;
}

/*
 * Writes the SQLSTATE of an error that indicates damage into the file.  This log hook may
 * run in a critical section, so it allocates nothing and raises no error.
 */
static void
watch_for_damage(ErrorData *error)
{
	int			fd = is_damage(error) ?
		open(damage_path, O_CREAT | O_WRONLY | O_TRUNC | O_CLOEXEC, pg_file_create_mode) : -1;

	if (fd >= 0)
	{
		(void) dprintf(fd, "%s\n", unpack_sql_state(error->sqlerrcode));
		close(fd);
	}
	if (previous_log_hook != NULL)
		previous_log_hook(error);
}

/*
 * Returns whether an error is fatal for recovery and a new copy of the data can cure it.
 * The postmaster's errors count only for timeline histories, the only data that it reads
 * after this library is loaded.
 */
static bool
is_damage(const ErrorData *error)
{
	if (error->elevel < FATAL || (IsUnderPostmaster ? !AmStartupProcess() : !comes_from(error, "timeline.c")))
		return false;

	/*
	 * restore_command has failed, or the library of a resource manager is
	 * missing
	 */
	if (comes_from(error, "xlogarchive.c") || comes_from(error, "rmgr.c"))
		return false;
	switch (error->sqlerrcode)
	{
		case ERRCODE_DATA_CORRUPTED:
		case ERRCODE_INDEX_CORRUPTED:
		case ERRCODE_UNDEFINED_FILE:
		case ERRCODE_WRONG_OBJECT_TYPE:
			return true;
		case ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE:
			return error->funcname != NULL && (strcmp(error->funcname, "read_backup_label") == 0 ||
											   strcmp(error->funcname, "read_tablespace_map") == 0);
		case ERRCODE_INTERNAL_ERROR:

			/*
			 * most errors of recovery have no code of their own, including a
			 * lack of resources
			 */
			return error->saved_errno != ENOSPC && error->saved_errno != EDQUOT &&
				error->saved_errno != EFBIG && error->saved_errno != ENOMEM;
		default:
			return false;
	}
}

/* Returns whether the error was raised in this source file of PostgreSQL. */
static bool
comes_from(const ErrorData *error, const char *file)
{
	return error->filename != NULL && strcmp(error->filename, file) == 0;
}
