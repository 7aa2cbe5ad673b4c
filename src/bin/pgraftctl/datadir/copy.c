/*-------------------------------------------------------------------------
 *
 * copy.c
 *	  Replaces the data in a data directory by a copy of the primary, on the disks that
 *	  the member has.
 *
 * A data directory, pg_wal and the directory of a tablespace can each be a mount point
 * or a link.  So their contents are replaced, not the directories themselves.  Each
 * directory gets its part of the copy in a subdirectory on its own file system:
 *
 *		DIR/pgsql_tmp.half				a copy that is being made
 *		DIR/pgsql_tmp.whole				the copy is complete; the old data is being removed
 *		DIR/pgsql_tmp.moving			the old data is removed; the copy is being moved up
 *		DIR/pg_wal/pgsql_tmp.pgraft		WAL of the copy
 *		LOCATION/pgsql_tmp.pgraft		a tablespace of the copy
 *		DIR/pgsql_tmp.old				the old "base", and links to the old tablespaces
 *		LOCATION/pgsql_tmp.old			the old contents of a tablespace
 *
 * PostgreSQL takes files with such names for temporary files, so base backups do not
 * contain them.  The name of the subdirectory shows the next step.  So ctl_finish_copy()
 * can continue after an interruption at any point.  From the first removal until the
 * last move the file global/pg_control is missing, and without it no server starts.
 * Until then the old data can be started and acknowledge commits, so only the process
 * that has checked it may remove that file.  Any other one discards the copy.
 *
 * The exchange only sets the old tables aside.  They are removed while the server starts.
 *
 * pg_rewind makes a directory equal to the source's.  It would overwrite or remove the
 * member's own files, and fail if it cannot read a file, such as lost+found.  So the
 * data is moved to DIR/pgsql_tmp.rewind for the rewind, and back afterwards.  Its WAL lies where
 * that of a copy would.
 *
 * A backup tool would do the same to those files.  So it restores into DIR/pgsql_tmp.half, like a copy.
 * But it writes to the tablespaces themselves, so the old data cannot always be kept meanwhile.
 *
 * If there is too little space for the old data and the copy, the old data is removed
 * first.  If the copy would not fit even then, pgraftctl reports that and changes
 * nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/copy.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "catalog/catversion.h"
#include "common/file_perm.h"
#include "common/file_utils.h"
#include "common/relpath.h"
#include "pgraft/claim.h"
#include "pgraft/copy.h"

#include "datadir/datadir.h"
#include "util/spawn.h"

#define HALF "pgsql_tmp.half"
#define WHOLE "pgsql_tmp.whole"
#define MOVING "pgsql_tmp.moving"
#define REWIND "pgsql_tmp.rewind"
#define OLD "pgsql_tmp.old"
#define PART "pgsql_tmp.pgraft"

static bool rename_copy(const char *data_directory, const char *from, const char *to);
static bool move_wal_down(const char *data_directory, const char *copy);
static bool move_wal_up(const char *data_directory, const char *copy);
static bool give_up_data(const char *data_directory);
static bool take_restored_wal(const char *data_directory, const char *copy);
static bool stage_wal(const char *data_directory, const char *copy);
static bool move_wal_across(const char *from, const char *to);
static bool uses_directory(const char *copy, const char *directory);
static bool remove_control_file(const char *data_directory);
static bool has_outdated_copy(const char *data_directory);
static void discard_copy(const char *data_directory);
static void set_tables_aside(const char *data_directory);
static void remove_data(const char *data_directory, const char *log_directory);
static int	remove_old_tables(void *data_directory);
static void remove_tablespaces(const char *directory);
static bool move_up(const char *data_directory, const char *copy, const char *log_directory);
static bool move_part(const char *link, bool keep_link);
static char *parent_of_part(const char *target);
static bool exists(const char *directory, const char *name);

char	  **
ctl_begin_copy(const char *data_directory, const CtlPlan *plan, bool remove_old)
{
	char	  **arguments = pg_malloc0(sizeof(char *) * (plan->n + 3));
	int			n = 0;

	ctl_discard_copy(data_directory, plan);
	if (remove_old)
		remove_data(data_directory, ctl_log_directory(data_directory));
	arguments[n++] = psprintf("--pgdata=%s/" HALF, data_directory);
	if (exists(data_directory, "pg_wal"))
		arguments[n++] = psprintf("--waldir=%s/pg_wal/" PART, data_directory);
	for (int i = 0; i < plan->n; i++)
		if (plan->spaces[i].location != NULL)
			arguments[n++] = psprintf("--tablespace-mapping=%s=%s",
									  ctl_escape(plan->spaces[i].location, "="),
									  ctl_escape(psprintf("%s/" PART, plan->spaces[i].directory), "="));
	return arguments;
}

const CtlDisk *
ctl_find_full_disk(const CtlPlan *plan, PgraftRoom *room)
{
	for (int i = 0; i < plan->n_disks; i++)
		if (pgraft_measure_room(plan->disks[i].directory, room) &&
			(room->free_bytes < plan->disks[i].reserve || room->free_inodes < plan->disks[i].reserved_inodes))
			return &plan->disks[i];
	return NULL;
}

char *
ctl_half_copy(const char *data_directory)
{
	return psprintf("%s/" HALF, data_directory);
}

bool
ctl_accept_copy(const char *data_directory, const char *consensus_directory)
{
	if (!stage_wal(data_directory, ctl_half_copy(data_directory)) ||
		!ctl_write_auto(psprintf("%s/" HALF, data_directory)))
		return false;

	/* by that list it would be taken for a copy if it is in a new directory */
	(void) unlink(psprintf("%s/" HALF "/" PGRAFT_DATA_ENDPOINTS_FILE, data_directory));
	return rename_copy(data_directory, HALF, WHOLE) && remove_control_file(data_directory) &&
		ctl_finish_copy(data_directory, consensus_directory);
}

/* Moves the WAL that initdb has left inside a copy to the disk of the member's pg_wal, if that exists. */
static bool
stage_wal(const char *data_directory, const char *copy)
{
	const char *link = ctl_paths(copy)->wal;
	const char *part = psprintf("%s/pg_wal/" PART, data_directory);

	if (!exists(data_directory, "pg_wal") || ctl_read_link(link) != NULL)
		return true;
	if (!ctl_make_directory(part, pg_dir_create_mode) || !move_wal_across(link, part) || !ctl_sync_tree(part))
		return false;
	if (symlink(part, link) != 0)
		return ctl_fail("could not create symbolic link \"%s\": %m", link);
	return fsync_parent_path(part) == 0 && fsync_fname(copy, true) == 0;
}

/* Makes sure that the old data never starts again.  Returns false after an error message. */
static bool
remove_control_file(const char *data_directory)
{
	return !exists(data_directory, CTL_CONTROL_FILE) ||
		ctl_remove_file(ctl_paths(data_directory)->control_file);
}

/* With what its tablespaces have of it, to which it may have no links yet. */
void
ctl_discard_copy(const char *data_directory, const CtlPlan *plan)
{
	for (int i = 0; plan != NULL && i < plan->n; i++)
		if (plan->spaces[i].location != NULL)
			(void) ctl_remove_tree(psprintf("%s/" PART, plan->spaces[i].directory));
	discard_copy(data_directory);
}

bool
ctl_finish_copy(const char *data_directory, const char *consensus_directory)
{
	char	   *copy = psprintf("%s/" MOVING, data_directory);
	char	   *log_directory;

	/* "begun" in the consensus directory says that it must be cloned */
	if (exists(data_directory, REWIND) && !ctl_end_rewind(data_directory, false))
		return false;

	/* the next delta restore continues with the files of an interrupted one */
	if (exists(data_directory, "global") && !exists(data_directory, "base") &&
		!exists(data_directory, CTL_CONTROL_FILE))
		(void) ctl_move_tree(psprintf("%s/" HALF "/base", data_directory), psprintf("%s/base", data_directory));
	if (exists(data_directory, HALF) || has_outdated_copy(data_directory))
		discard_copy(data_directory);
	if (!ctl_copy_is_complete(data_directory))
		return true;
	log_directory = ctl_log_directory(data_directory);
	if (exists(data_directory, WHOLE))
	{
		remove_data(data_directory, log_directory);
		if (!ctl_remove_file(pgraft_member_file_path(consensus_directory, PGRAFT_FILE_CHECKSUM_FAILED)) ||
			!rename_copy(data_directory, WHOLE, MOVING))
			return false;
	}
	if (!move_up(data_directory, copy, log_directory))
		return false;

	/*
	 * a backup for PITR lacks WAL that the member must remember having
	 * confirmed
	 */
	if (!(exists(data_directory, "recovery.signal") && !exists(data_directory, "standby.signal") ?
		  ctl_remove_file(pgraft_member_file_path(consensus_directory, PGRAFT_FILE_REPAIR)) :
		  ctl_forget_wal(consensus_directory)))
		return false;

	/* what is left in there is the source's and has another name here */
	if (!ctl_remove_tree(copy))
		pg_log_warning("could not remove all of \"%s\"", copy);
	return fsync_fname(data_directory, true) == 0;
}

bool
ctl_is_free(const char *data_directory)
{
	char	  **names = ctl_list_directory(data_directory);
	bool		empty = true;

	for (char **name = names; *name != NULL; name++)
		empty = empty && (strcmp(*name, "lost+found") == 0 || strncmp(*name, "pgsql_tmp.", 10) == 0 ||
						  (strcmp(*name, "pg_wal") == 0 && exists(data_directory, "pg_wal/.") &&
						   ctl_is_free(psprintf("%s/pg_wal", data_directory))));
	ctl_free_list(names);
	return empty;
}

bool
ctl_has_data(const char *data_directory)
{
	return exists(data_directory, "PG_VERSION") || exists(data_directory, "global/pg_control") ||
		ctl_exchange_is_unfinished(data_directory);
}

/* What was done before is on disk then, and so is the name. */
static bool
rename_copy(const char *data_directory, const char *from, const char *to)
{
	if (fsync_fname(data_directory, true) == 0 &&
		rename(psprintf("%s/%s", data_directory, from), psprintf("%s/%s", data_directory, to)) == 0 &&
		fsync_fname(data_directory, true) == 0)
		return true;
	return ctl_fail("could not rename \"%s\" to \"%s\" in \"%s\": %m", from, to, data_directory);
}

char *
ctl_begin_rewind(const char *data_directory)
{
	char	   *rewind_directory = psprintf("%s/" REWIND, data_directory);
	char	   *log_directory = ctl_log_directory(data_directory);
	char	  **names = ctl_list_directory(data_directory);
	bool		done = mkdir(rewind_directory, pg_dir_create_mode) == 0;

	if (!done)
		pg_log_error("could not create directory \"%s\": %m", rewind_directory);
	done = done && move_wal_down(data_directory, rewind_directory);
	for (char **name = names; *name != NULL && done; name++)
		if (ctl_is_data(*name, log_directory) && strcmp(*name, "pg_wal") != 0 &&
			strncmp(*name, "pgsql_tmp", 9) != 0)
			done = ctl_move_tree(psprintf("%s/%s", data_directory, *name),
								 psprintf("%s/%s", rewind_directory, *name));
	ctl_free_list(names);
	if (done)
		return rewind_directory;
	(void) ctl_end_rewind(data_directory, false);
	return NULL;
}

bool
ctl_end_rewind(const char *data_directory, bool rewound)
{
	char	   *rewind_directory = psprintf("%s/" REWIND, data_directory);

	if (!move_wal_up(data_directory, rewind_directory))
		return false;

	/* a full disk must not prevent the clone that follows a failed rewind */
	if (!ctl_guard_data(data_directory) && rewound)
		return false;

	/* from here on it only has to be moved, also after an interruption */
	if (rewound)
		return rename_copy(data_directory, REWIND, MOVING);
	if (!move_up(data_directory, rewind_directory, ctl_log_directory(data_directory)))
		return false;
	(void) ctl_remove_tree(rewind_directory);
	return true;
}

/* Moves the WAL into a subdirectory, as the copy's pg_wal.  Returns false after an error message. */
static bool
move_wal_down(const char *data_directory, const char *copy)
{
	const char *wal = ctl_paths(data_directory)->wal;
	char	   *part = psprintf("%s/" PART, wal);
	char	  **names = ctl_list_directory(wal);
	bool		moved = ctl_make_directory(part, pg_dir_create_mode);

	if (moved && symlink(part, ctl_paths(copy)->wal) != 0)
		moved = ctl_fail("could not create symbolic link \"%s\": %m", ctl_paths(copy)->wal);
	for (char **name = names; *name != NULL && moved; name++)
		if (strcmp(*name, PART) != 0 && strcmp(*name, "lost+found") != 0)
			moved = ctl_move_tree(psprintf("%s/%s", wal, *name), psprintf("%s/%s", part, *name));
	ctl_free_list(names);
	return moved && fsync_fname(part, true) == 0;
}

/* Undoes that.  rename() does nothing for two links of one file, so one of them is removed first. */
static bool
move_wal_up(const char *data_directory, const char *copy)
{
	const char *wal = ctl_paths(data_directory)->wal;
	char	   *part = psprintf("%s/" PART, wal);
	char	  **names = ctl_list_directory(part);

	for (char **name = names; *name != NULL; name++)
		if (ctl_is_same_file(psprintf("%s/%s", part, *name), psprintf("%s/%s", wal, *name)))
			(void) unlink(psprintf("%s/%s", part, *name));
	ctl_free_list(names);
	(void) unlink(ctl_paths(copy)->wal);
	return !exists(wal, PART) || (ctl_move_contents(part, wal) && fsync_fname(wal, true) == 0);
}

/* The small directories stay until the exchange, so a command that restores nothing leaves no database. */
bool
ctl_begin_restore(const char *data_directory, bool is_delta)
{
	const CtlPaths *paths = ctl_paths(data_directory);
	char	   *copy = ctl_half_copy(data_directory);
	char	   *base = psprintf("%s/base", data_directory);

	discard_copy(data_directory);
	if (ctl_can_restore_beside(data_directory, is_delta))
		return ctl_make_directory(copy, pg_dir_create_mode);
	if (!give_up_data(data_directory))
		return false;
	if (!is_delta)
	{
		remove_tablespaces(paths->tablespaces);
		(void) ctl_remove_tree(base);
	}
	if (!ctl_make_directory(paths->wal, pg_dir_create_mode) || !ctl_make_directory(copy, pg_dir_create_mode))
		return false;

	/* pgBackRest makes a delta restore only where it finds PG_VERSION */
	return !is_delta || (ctl_move_tree(base, psprintf("%s/base", copy)) &&
						 ctl_write_file(ctl_paths(copy)->version_file, PG_MAJORVERSION "\n", pg_file_create_mode));
}

bool
ctl_can_restore_beside(const char *data_directory, bool is_delta)
{
	const CtlPaths *paths = ctl_paths(data_directory);
	PgraftRoom	room;
	CtlSize		size;

	if (is_delta || !exists(data_directory, CTL_CONTROL_FILE) || !exists(data_directory, "pg_wal") ||
		!ctl_directory_is_empty(paths->tablespaces) || ctl_read_link(paths->wal) != NULL ||
		!pgraft_measure_room(data_directory, &room))
		return false;
	size = ctl_size_of_copy(CTL_WORDS(psprintf("%s/base/.", data_directory)), 0, data_directory);
	return room.free_bytes / 2 >= size.most && room.free_inodes / 2 >= size.inodes;
}

/* Makes sure that the old data never starts, and removes its WAL.  Returns false after an error message. */
static bool
give_up_data(const char *data_directory)
{
	const CtlPaths *paths = ctl_paths(data_directory);

	if (!ctl_mark_repair_begun(data_directory) || !remove_control_file(data_directory))
		return false;
	ctl_empty_disk(paths->wal, NULL);
	return true;
}

bool
ctl_turn_into_copy(const char *data_directory)
{
	const CtlPaths *own = ctl_paths(data_directory);
	const CtlPaths *copy = ctl_paths(ctl_half_copy(data_directory));
	const char *settings = ctl_read_optional(own->cluster_conf);
	char	  **names = ctl_list_directory(own->tablespaces);
	bool		done = (!exists(data_directory, CTL_CONTROL_FILE) || give_up_data(data_directory)) &&
		take_restored_wal(data_directory, copy->directory);

	(void) unlink(psprintf("%s/recovery.signal", copy->directory));
	(void) unlink(copy->auto_conf);
	(void) unlink(copy->pid_file);
	ctl_empty_directory(copy->slots, NULL);
	done = done && (settings == NULL || ctl_write_file(copy->cluster_conf, settings, pg_file_create_mode)) &&
		ctl_flush_data(copy->directory);

	/* the exchange empties each tablespace to which the old data has a link */
	for (char **name = names; *name != NULL && done; name++)
		if (uses_directory(copy->directory, psprintf("%s/%s", own->tablespaces, *name)))
			done = ctl_remove_file(psprintf("%s/%s", own->tablespaces, *name));
	ctl_free_list(names);
	return done;
}

/* Puts the WAL of a backup where that of a copy lies, which may be on another disk. */
static bool
take_restored_wal(const char *data_directory, const char *copy)
{
	return move_wal_across(ctl_paths(copy)->wal, ctl_paths(data_directory)->wal) &&
		move_wal_down(data_directory, copy);
}

/* Copies WAL into a directory on any disk, and removes `from`.  Returns false after an error message. */
static bool
move_wal_across(const char *from, const char *to)
{
	char	   *argv[] = {"cp", "-R", "--reflink=auto", "--", psprintf("%s/.", from), unconstify(char *, to), NULL};

	if (!ctl_directory_is_empty(from) && !ctl_is_same_file(from, to) && ctl_run(argv, CTL_LONG_WORK) != 0)
		return ctl_fail("could not copy \"%s\" to \"%s\"", from, to);
	(void) ctl_remove_tree(from);
	return true;
}

bool
ctl_move_backup_up(const char *data_directory)
{
	const CtlPaths *copy = ctl_paths(ctl_half_copy(data_directory));
	char	   *settings = ctl_read_or_empty(copy->auto_conf);
	char	   *at;

	/* backup tools write their target directory into restore_command */
	while ((at = strstr(settings, "/" HALF)) != NULL)
		settings = psprintf("%.*s%s", (int) (at - settings), settings, at + strlen("/" HALF));
	(void) ctl_remove_tree(psprintf("%s/lost+found", copy->directory));
	return (settings[0] == '\0' || ctl_replace_file(copy->auto_conf, settings)) &&
		(!exists(data_directory, "pg_wal") || move_wal_across(copy->wal, ctl_paths(data_directory)->wal)) &&
		ctl_move_contents(copy->directory, data_directory);
}

/* Returns whether a restored backup has a tablespace there, by a link or by its tablespace_map. */
static bool
uses_directory(const char *copy, const char *directory)
{
	const char *spaces = ctl_paths(copy)->tablespaces;
	const char *map = ctl_read_or_empty(psprintf("%s/tablespace_map", copy));
	char	  **names = ctl_list_directory(spaces);
	bool		uses = false;

	for (char **name = names; *name != NULL && !uses; name++)
		uses = ctl_is_same_file(psprintf("%s/%s", spaces, *name), directory);
	ctl_free_list(names);
	for (; !uses && (map = strchr(map, ' ')) != NULL; map += strcspn(map, "\n"))
		uses = ctl_is_same_file(pnstrdup(map + 1, strcspn(map + 1, "\n")), directory);
	return uses;
}

bool
ctl_exchange_is_unfinished(const char *data_directory)
{
	return exists(data_directory, REWIND) || exists(data_directory, WHOLE) || exists(data_directory, MOVING);
}

bool
ctl_copy_is_complete(const char *data_directory)
{
	return (exists(data_directory, WHOLE) || exists(data_directory, MOVING)) &&
		!has_outdated_copy(data_directory);
}

/* Returns whether an exchange was interrupted before it touched the old data, which may have run since. */
static bool
has_outdated_copy(const char *data_directory)
{
	return exists(data_directory, WHOLE) && exists(data_directory, CTL_CONTROL_FILE);
}

/*
 * Removes a partial or outdated copy.  The latter is renamed first, so that no part of it passes for
 * whole.
 */
static void
discard_copy(const char *data_directory)
{
	char	   *copy = psprintf("%s/" HALF, data_directory);
	const char *spaces = ctl_paths(copy)->tablespaces;
	char	  **names;

	ctl_remove_old_tables(data_directory);
	if (has_outdated_copy(data_directory))
	{
		(void) ctl_remove_tree(copy);
		if (!rename_copy(data_directory, WHOLE, HALF))
			return;
	}
	names = ctl_list_directory(spaces);
	for (char **name = names; *name != NULL; name++)
	{
		char	   *target = ctl_read_link(psprintf("%s/%s", spaces, *name));

		if (target != NULL && parent_of_part(target) != NULL)
			(void) ctl_remove_tree(target);
	}
	ctl_free_list(names);
	(void) ctl_remove_tree(psprintf("%s/pg_wal/" PART, data_directory));
	if (!ctl_remove_tree(copy) && exists(data_directory, HALF))
		pg_log_warning("could not remove all of \"%s\"", copy);
}

/*
 * All that is data, the control file first.  The version stays: without it nobody
 * would take the directory for one that is to be filled.  Until there is a copy the links to
 * tablespaces stay, too: only they say where this member has them, and an interrupted copy
 * begins again.
 */
static void
remove_data(const char *data_directory, const char *log_directory)
{
	char	  **names;

	/* a killed process may have removed it without a flush */
	(void) unlink(ctl_paths(data_directory)->control_file);
	if (exists(data_directory, "global"))
		(void) fsync_fname(psprintf("%s/global", data_directory), true);
	if (exists(data_directory, WHOLE))
		set_tables_aside(data_directory);
	remove_tablespaces(ctl_paths(data_directory)->tablespaces);
	ctl_empty_disk(ctl_paths(data_directory)->wal, PART);
	names = ctl_list_directory(data_directory);
	for (char **name = names; *name != NULL; name++)
		if (ctl_is_data(*name, log_directory) && strcmp(*name, "PG_VERSION") != 0 &&
			strcmp(*name, "pg_wal") != 0 && strcmp(*name, HALF) != 0 && strcmp(*name, WHOLE) != 0 &&
			strcmp(*name, OLD) != 0 && (strcmp(*name, "pg_tblspc") != 0 || exists(data_directory, WHOLE)))
			(void) ctl_remove_tree(psprintf("%s/%s", data_directory, *name));
	ctl_free_list(names);
}

/* Renames "base" and the contents of the tablespaces.  What stays in its place is for the caller to remove. */
static void
set_tables_aside(const char *data_directory)
{
	const char *spaces = ctl_paths(data_directory)->tablespaces;
	char	   *old = psprintf("%s/" OLD, data_directory);
	char	  **names = ctl_list_directory(spaces);

	if (exists(data_directory, "base") && mkdir(old, pg_dir_create_mode) == 0)
		(void) rename(psprintf("%s/base", data_directory), psprintf("%s/base", old));
	for (char **name = names; *name != NULL; name++)
	{
		char	   *location = ctl_read_link(psprintf("%s/%s", spaces, *name));

		/* the link comes first, because only it says where to remove them */
		if (location != NULL && symlink(location, psprintf("%s/%s", old, *name)) == 0 &&
			fsync_fname(old, true) == 0 && fsync_fname(data_directory, true) == 0)
			(void) rename(psprintf("%s/" TABLESPACE_VERSION_DIRECTORY, location), psprintf("%s/" OLD, location));
	}
	ctl_free_list(names);
}

void
ctl_remove_old_tables(const char *data_directory)
{
	char	   *old = psprintf("%s/" OLD, data_directory);
	char	  **names = ctl_list_directory(old);

	for (char **name = names; *name != NULL; name++)
		(void) ctl_remove_tree(psprintf("%s/%s/" OLD, old, *name));
	ctl_free_list(names);
	(void) ctl_remove_tree(old);
}

void
ctl_begin_removing_old_tables(const char *data_directory)
{
	CtlChild	child = {0};

	if (exists(data_directory, OLD))
		ctl_spawn_function(&child, remove_old_tables, unconstify(char *, data_directory));
}

static int
remove_old_tables(void *data_directory)
{
	ctl_remove_old_tables(data_directory);
	return CTL_OK;
}

/* Their contents of this version; the directories belong to the administrator. */
static void
remove_tablespaces(const char *directory)
{
	char	  **names = ctl_list_directory(directory);

	for (char **name = names; *name != NULL; name++)
	{
		char	   *target = ctl_read_link(psprintf("%s/%s", directory, *name));

		if (target != NULL)
			(void) ctl_remove_tree(psprintf("%s/" TABLESPACE_VERSION_DIRECTORY, target));
	}
	ctl_free_list(names);
}

/*
 * Each step can be repeated; global, with the control file, comes last.  A server whose
 * configuration is elsewhere may not find another member's here: it would run as that one.
 * The file of ALTER SYSTEM is in the data directory of each server.
 */
static bool
move_up(const char *data_directory, const char *copy, const char *log_directory)
{
	const char *spaces = ctl_paths(copy)->tablespaces;
	char	  **names = ctl_list_directory(spaces);
	bool		outside = ctl_is_configured_outside(data_directory);
	bool		moved = move_part(ctl_paths(copy)->wal, false);

	/* a rewind of release 1.3 has left a link to pg_wal; a directory stays */
	if (moved)
		(void) unlink(ctl_paths(copy)->wal);
	for (char **name = names; *name != NULL && moved; name++)
		moved = move_part(psprintf("%s/%s", spaces, *name), true);
	ctl_free_list(names);
	names = ctl_list_directory(copy);
	for (char **name = names; *name != NULL && moved; name++)
		if (strcmp(*name, "global") != 0 && strcmp(*name, log_directory) != 0 &&
			(ctl_is_data(*name, log_directory) ||
			 ((!outside || strcmp(*name, "postgresql.auto.conf") == 0) && !exists(data_directory, *name))))
			moved = ctl_move_tree(psprintf("%s/%s", copy, *name),
								  psprintf("%s/%s", data_directory, *name));
	ctl_free_list(names);
	return moved && fsync_fname(data_directory, true) == 0 &&
		ctl_move_tree(psprintf("%s/global", copy), psprintf("%s/global", data_directory)) &&
		fsync_fname(data_directory, true) == 0;
}

/*
 * A link of the copy to its part in another directory: the part goes up there, the link
 * then names that directory or is removed.
 */
static bool
move_part(const char *link, bool keep_link)
{
	char	   *target = ctl_read_link(link);
	char	   *parent = target != NULL ? parent_of_part(target) : NULL;
	char	   *fresh = psprintf("%s.new", link);

	if (parent == NULL)
		return true;			/* an ordinary directory, or done before */
	if (!ctl_move_contents(target, parent) || fsync_fname(parent, true) != 0)
		return false;
	if (!keep_link)
		return unlink(link) == 0;
	(void) unlink(fresh);
	if (symlink(parent, fresh) == 0 && rename(fresh, link) == 0)
		return true;
	return ctl_fail("could not create symbolic link \"%s\": %m", link);
}

/* NULL when the target of a link is not a part of a copy. */
static char *
parent_of_part(const char *target)
{
	const char *slash = strrchr(target, '/');

	return slash != NULL && strcmp(slash + 1, PART) == 0 ?
		pnstrdup(target, slash - target) : NULL;
}

static bool
exists(const char *directory, const char *name)
{
	struct stat status;

	return lstat(psprintf("%s/%s", directory, name), &status) == 0;
}
