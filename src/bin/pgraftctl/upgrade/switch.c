/*-------------------------------------------------------------------------
 *
 * switch.c
 *	  Switches from the old database to the new one, and back.
 *
 * The consensus directory makes a server the member that it is.  It moves to the new database
 * with one rename, and keeps its inode, so the member still trusts it.  Files in it that speak
 * of the old database's WAL are set aside.
 *
 * The old database cannot be started afterwards, because its control file has another name.
 * pg_upgrade does the same with --link.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/switch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/file_utils.h"

#include "datadir/datadir.h"
#include "repair/repair.h"
#include "server/server.h"
#include "upgrade/upgrade.h"

static bool put_start_options_back(const CtlUpgrade *upgrade);
static bool move_member(const CtlUpgrade *upgrade);
static bool disable_database(const char *data_directory);
static bool set_aside(const char *directory, bool awaits_copy);
static char *aside_path(const char *directory, PgraftMemberFile file);
static bool put_back(const char *directory);
static bool starts_no_server(const char *work);
static bool end_server_of_upgrade(const char *data_directory);
static bool copy_files_beside(const CtlUpgrade *upgrade);
static bool copy_join_journal(const CtlUpgrade *upgrade);
static bool copy_record(const CtlUpgrade *upgrade);
static bool move(const char *from, const char *to);

/* ----------------------------------------------------------------
 * There, with a stopped server
 * ----------------------------------------------------------------
 */

bool
ctl_keep_start_options(const CtlUpgrade *upgrade)
{
	char	   *text;

	return ctl_read_file(ctl_paths(upgrade->directory)->start_options, &text) &&
		ctl_write_file(ctl_paths(upgrade->work)->start_options, text, 0600);
}

static bool
put_start_options_back(const CtlUpgrade *upgrade)
{
	const char *kept = ctl_paths(upgrade->work)->start_options;
	char	   *text;

	return access(kept, F_OK) != 0 ||
		(ctl_read_file(kept, &text) &&
		 ctl_write_file(ctl_paths(upgrade->directory)->start_options, text, 0600));
}

bool
ctl_switch_databases(CtlUpgrade *upgrade, uint32 timeline)
{
	char	   *data = psprintf("%s/data", upgrade->work);
	PgraftRestoreRequest request = {
		.kind = PGRAFT_RESTORE_UPGRADE, .timeline = timeline, .upgraded_lsn = upgrade->old_end,
		.has_standbys = upgrade->has_standbys, .kept = upgrade->kept
	};

	if (!ctl_install_settings(upgrade, data) || !move_member(upgrade) ||
		!set_aside(upgrade->new_consensus, upgrade->follows && !upgrade->is_converted) ||
		!ctl_write_file(pgraft_member_file_path(upgrade->new_consensus, PGRAFT_FILE_UPGRADED_FROM),
						upgrade->directory, 0600))
		return false;
	if (timeline != 0 && !ctl_write_restore_request(upgrade->new_consensus, &request))
		return false;

	/* of the server that pg_upgrade has started: a restart would repeat them */
	(void) unlink(ctl_paths(data)->start_options);
	return disable_database(upgrade->directory) && move(data, upgrade->new_directory);
}

/* Moves the consensus directory, and copies the member's other files next to the data directory. */
static bool
move_member(const CtlUpgrade *upgrade)
{
	return copy_files_beside(upgrade) && copy_join_journal(upgrade) && copy_record(upgrade) &&
		move(upgrade->consensus, upgrade->new_consensus);
}

/* Renames the control file, so that no server starts with this data. */
static bool
disable_database(const char *data_directory)
{
	const char *control = ctl_paths(data_directory)->control_file;

	return move(control, psprintf("%s.old", control));
}

char *
ctl_former_directory(const char *data_directory)
{
	return ctl_read_optional(pgraft_member_file_path(ctl_consensus_directory(data_directory),
													 PGRAFT_FILE_UPGRADED_FROM));
}

/*
 * A standby remembers the epoch that it has confirmed until it has its copy.  The primary may have
 * no lease while this member is away, and only that epoch allows a copy then (cluster/primary.c).
 */
static bool
set_aside(const char *directory, bool awaits_copy)
{
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		if ((pgraft_member_files[file].flags & PGRAFT_SET_ASIDE_BY_UPGRADE) &&
			!(awaits_copy && file == PGRAFT_FILE_WAL_STATE) &&
			!move(pgraft_member_file_path(directory, file), aside_path(directory, file)))
			return false;
	return true;
}

/* Returns the path that a state file has while it is set aside. */
static char *
aside_path(const char *directory, PgraftMemberFile file)
{
	return psprintf("%s.before-upgrade", pgraft_member_file_path(directory, file));
}

static bool
copy_files_beside(const CtlUpgrade *upgrade)
{
	for (size_t i = 0; i < lengthof(ctl_password_files); i++)
	{
		char	   *path = psprintf("%s.%s", upgrade->directory, ctl_password_files[i]);
		char	   *text;

		if (access(path, F_OK) == 0 &&
			(!ctl_read_file(path, &text) ||
			 !ctl_write_file(psprintf("%s.%s", upgrade->new_directory, ctl_password_files[i]),
							 ctl_with_new_paths(upgrade, text), 0600)))
			return false;
	}
	return true;
}

static bool
copy_join_journal(const CtlUpgrade *upgrade)
{
	CtlJoinJournal journal;
	const char *passfile;

	if (!ctl_read_join_journal(upgrade->directory, &journal, NULL))
		return false;
	if (!journal.exists)
		return true;
	journal.spec.data_directory = upgrade->new_directory;
	if (journal.spec.certificates != NULL)
		journal.spec.certificates = ctl_with_new_paths(upgrade, journal.spec.certificates);
	if (journal.spec.socket_directory != NULL)
		journal.spec.socket_directory = ctl_with_new_paths(upgrade, journal.spec.socket_directory);
	if ((passfile = ctl_option_of(journal.login, "passfile")) != NULL)
		journal.login = ctl_with_option(journal.login, "passfile", ctl_with_new_paths(upgrade, passfile));
	return ctl_write_join_journal(upgrade->new_directory, &journal);
}

/*
 * "pgraftctl leave" compares the files in the record of "adopt" with the server's, so both get the new
 * paths.
 */
static bool
copy_record(const CtlUpgrade *upgrade)
{
	CtlRecord	old;
	CtlRecord	copy;
	char	  **names;
	bool		done = true;

	if (!ctl_read_record(upgrade->directory, &old, NULL))
		return false;
	if (!old.exists)
		return true;
	copy = old;
	copy.directory = ctl_record_directory(upgrade->new_directory);
	copy.main_file = ctl_with_new_paths(upgrade, old.main_file);
	copy.hba_file = ctl_with_new_paths(upgrade, old.hba_file);
	copy.unit = upgrade->unit;
	if (!ctl_make_directory(copy.directory, S_IRWXU))
		return false;
	names = ctl_list_directory(old.directory);
	for (char **name = names; *name != NULL && done; name++)
	{
		char	   *text = ctl_recorded_file(&old, *name);

		done = text != NULL &&
			ctl_write_file(psprintf("%s/%s", copy.directory, *name), ctl_adapt_settings(upgrade, text), 0600);
	}
	ctl_free_list(names);
	return done && ctl_finish_record(&copy);
}

/* Nothing to do where it is not, or not any more. */
static bool
move(const char *from, const char *to)
{
	struct stat status;

	/* the marker of a promotion is a link to nothing */
	if (strcmp(from, to) == 0 || lstat(from, &status) != 0)
		return true;
	if (rename(from, to) == 0 && fsync_parent_path(to) == 0 && fsync_parent_path(from) == 0)
		return true;
	return ctl_fail("could not rename \"%s\" to \"%s\": %m", from, to);
}

/* ----------------------------------------------------------------
 * And back
 * ----------------------------------------------------------------
 */

bool
ctl_switch_back(CtlUpgrade *upgrade)
{
	const char *control = ctl_paths(upgrade->directory)->control_file;

	(void) ctl_await_server(upgrade->work, starts_no_server,
							"pg_upgrade to end", CTL_SECONDS(CTL_SLOW_SECONDS));
	if (!end_server_of_upgrade(upgrade->directory) ||
		!end_server_of_upgrade(psprintf("%s/data", upgrade->work)))
		return false;

	/* it is the new database, which has never served anybody */
	if (access(upgrade->work, F_OK) == 0 && !ctl_exists(upgrade->work, "data") &&
		!ctl_directory_is_empty(upgrade->new_directory) &&
		!move(upgrade->new_directory, psprintf("%s/data", upgrade->work)))
		return false;
	if (access(upgrade->consensus, F_OK) != 0 && !move(upgrade->new_consensus, upgrade->consensus))
		return false;
	if (!put_back(upgrade->consensus) || !move(psprintf("%s.old", control), control) ||
		!put_start_options_back(upgrade) || !ctl_remove_new_tablespaces(upgrade))
		return false;
	for (size_t i = 0; i < lengthof(ctl_password_files); i++)
		ctl_discard_file(psprintf("%s.%s", upgrade->new_directory, ctl_password_files[i]));
	ctl_discard_file(pgraft_own_path(upgrade->new_directory, "join"));
	(void) ctl_remove_tree(ctl_record_directory(upgrade->new_directory));
	if (upgrade->new_configuration[0] != '\0')
		(void) ctl_remove_tree(upgrade->new_configuration);
	if (ctl_remove_work(upgrade))
		return true;
	return ctl_fail("could not remove directory \"%s\": %m", upgrade->work);
}

CtlUpgrade
ctl_reverse_upgrade(const CtlUpgrade *upgrade)
{
	return (CtlUpgrade) {.follows = true, .mode = upgrade->mode, .user = upgrade->user, .work = upgrade->work,
						 .directory = upgrade->new_directory, .new_directory = upgrade->directory,
						 .old_bindir = upgrade->bindir, .bindir = upgrade->old_bindir,
						 .old_major = upgrade->major, .major = upgrade->old_major,
						 .old_unit = upgrade->unit, .unit = upgrade->old_unit,
						 .configuration = upgrade->new_configuration,
						 .new_configuration = upgrade->configuration,
						 .consensus = upgrade->new_consensus, .new_consensus = upgrade->consensus};
}

/* The old data shares its files with the new one, so it is marked as unusable. */
bool
ctl_switch_to_old_directory(const CtlUpgrade *upgrade)
{
	CtlUpgrade	reverse = ctl_reverse_upgrade(upgrade);
	const char *control = ctl_paths(upgrade->directory)->control_file;

	(void) ctl_remove_work(upgrade);
	(void) unlink(ctl_paths(upgrade->directory)->start_options);
	if (!disable_database(upgrade->new_directory) || !move_member(&reverse) ||
		!set_aside(upgrade->consensus, true))
		return false;
	ctl_remove_old_state_files(&reverse);
	return ctl_remove_file(pgraft_member_file_path(upgrade->consensus, PGRAFT_FILE_UPGRADED_FROM)) &&
		(ctl_is_witness(upgrade->directory) ? move(psprintf("%s.old", control), control) :
		 ctl_mark_repair_begun(upgrade->directory));
}

/* The new server has written its own state files by now. */
void
ctl_remove_old_state_files(const CtlUpgrade *upgrade)
{
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		if (pgraft_member_files[file].flags & PGRAFT_SET_ASIDE_BY_UPGRADE)
			(void) unlink(aside_path(upgrade->new_consensus, file));
	(void) ctl_remove_tree(ctl_record_directory(upgrade->directory));
}

/* Returns false while a pg_ctl of a killed pg_upgrade, or the shell before it, may still start a server. */
static bool
starts_no_server(const char *work)
{
	pid_t	   *pids = ctl_all_processes();
	bool		found = false;

	for (int i = 0; pids[i] != 0 && !found; i++)
		found = (ctl_is_program(pids[i], "pg_ctl") || ctl_is_program(pids[i], "sh")) &&
			ctl_is_same_file(psprintf("/proc/%d/cwd", (int) pids[i]), work);
	pg_free(pids);
	return !found;
}

/* pg_upgrade that was killed leaves a server that is for itself alone. */
static bool
end_server_of_upgrade(const char *data_directory)
{
	for (char **word = ctl_read_start_options(data_directory); *word != NULL; word++)
		if (strcmp(*word, "-b") == 0)
			return !ctl_server_is_running(data_directory) || ctl_stop_server(data_directory) == CTL_OK;
	return true;
}

static bool
put_back(const char *directory)
{
	(void) unlink(pgraft_member_file_path(directory, PGRAFT_FILE_RESTORED));
	(void) unlink(pgraft_member_file_path(directory, PGRAFT_FILE_UPGRADED_FROM));
	for (int file = 0; file < PGRAFT_MEMBER_FILES; file++)
		if ((pgraft_member_files[file].flags & PGRAFT_SET_ASIDE_BY_UPGRADE) &&
			!move(aside_path(directory, file), pgraft_member_file_path(directory, file)))
			return false;
	return true;
}

bool
ctl_remove_new_tablespaces(const CtlUpgrade *upgrade)
{
	const char *links = ctl_paths(upgrade->directory)->tablespaces;
	char	   *beginning = psprintf("PG_%s_", upgrade->major);
	char	  **names = ctl_list_directory(links);
	bool		removed = true;

	if (strcmp(upgrade->major, upgrade->old_major) == 0)
		return true;
	for (char **name = names; *name != NULL; name++)
	{
		char	   *space = psprintf("%s/%s", links, *name);
		char	  **versions = ctl_list_directory(space);
		char	  **version;

		for (version = versions; *version != NULL; version++)
			if (strncmp(*version, beginning, strlen(beginning)) == 0)
				removed = ctl_remove_tree(psprintf("%s/%s", space, *version)) && removed;
		ctl_free_list(versions);
	}
	ctl_free_list(names);
	if (!removed)
		pg_log_error("could not remove the new server's directories in the tablespaces: %m");
	return removed;
}
