/*-------------------------------------------------------------------------
 *
 * archive.c
 *	  pgraftctl archive: resolve the WAL files that the archive has refused.
 *
 * The server keeps copies of them in its consensus directory, and warns while there is one (see
 * src/hooks/archive_refusal.c).  These commands need no running server, because the member may
 * have failed or become a standby since.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/archive.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/archive_files.h"

#include "repair/repair.h"
#include "server/server.h"
#include "util/spawn.h"

/* In the data directory, where the commands run.  They seldom quote %p, so they get no other path. */
#define WORK_DIRECTORY "pgsql_tmp.archive"
#define FETCHED_FILE WORK_DIRECTORY "/fetched"

typedef struct Archive
{
	const char *data_directory;
	const char *archive_command;	/* "" = none */
	const char *restore_command;
} Archive;

static int	run_retry(CtlOptions *options);
static int	run_discard(CtlOptions *options);
static char **list_copies(const CtlOptions *options, char **directory);
static bool retry_file(const Archive *archive, const char *copy, const char *name);
static bool run_command(const Archive *archive, const char *command, const char *name, const char *path,
						CtlOutput output);

static const CtlCommand retry_command = {
	.name = "archive retry",
	.required = "-D DIR",
	.summary = "archive the refused files, or confirm that the archive has them",
	.details = "Compares each refused file with the archive through `restore_command`, and otherwise runs "
	"`archive_command` for it.  Removes the member's copy if the archive has the same file, or accepts it.  "
	"Fails if a file is left.  Both commands run with your environment.",
	.example = "archive retry -D /srv/pg/data",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout},
	.server = CTL_FINDS_SERVER,
	.run = run_retry
};

static const CtlCommand discard_command = {
	.name = "archive discard",
	.required = "-D DIR",
	.summary = "delete the copies of the refused files",
	.details = "Deletes the member's copies of the refused files, after a confirmation.  Use it when you have "
	"checked the archive yourself, or no longer need the backups from before these files.",
	.example = "archive discard -D /srv/pg/data --yes",
	.options = {CTL_OPTS_SERVER, &ctl_opt_yes},
	.server = CTL_FINDS_SERVER,
	.run = run_discard
};

static const CtlCommand *const subcommands[] = {&retry_command, &discard_command, NULL};

const CtlCommand ctl_cmd_archive = {
	.name = "archive",
	.group = CTL_GROUP_SERVER,
	.summary = "resolve WAL files that the archive has refused",
	.details = "A member keeps a copy of each WAL file that the archive refuses, and continues with later "
	"files.  The health warning `archive_refused` remains until no copies are left.",
	.example = "archive retry -D /srv/pg/data",
	.see = "[refused files](../operate/backups.md#files-that-the-archive-refuses)",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout},
	.subcommands = subcommands
};

static int
run_retry(CtlOptions *options)
{
	Archive		archive = {.data_directory = options->data_directory};
	char	   *work = psprintf("%s/" WORK_DIRECTORY, options->data_directory);
	char	   *directory;
	char	  **names = list_copies(options, &directory);
	int			left = 0;

	if (names[0] == NULL)
		return CTL_OK;
	archive.archive_command = ctl_read_setting(options->data_directory, "archive_command");
	archive.restore_command = ctl_read_setting(options->data_directory, "restore_command");
	if (archive.archive_command == NULL || archive.restore_command == NULL)
		pg_fatal("could not read the settings of the server in \"%s\"", options->data_directory);

	/* PostgreSQL shows this while it has not read archive_mode = on */
	if (strcmp(archive.archive_command, "(disabled)") == 0)
		archive.archive_command = "";
	ctl_exit_unless(ctl_make_directory(work, 0700));
	for (char **name = names; *name != NULL; name++)
	{
		char	   *copy = psprintf("%s/%s", directory, *name);

		left += !retry_file(&archive, copy, *name) || !ctl_remove_file(copy);
	}
	(void) ctl_remove_tree(work);
	if (left == 0)
		return CTL_OK;
	pg_log_error("files that are not known to be archived: %d", left);
	pg_log_error_detail("Their copies are in \"%s\".", directory);
	pg_log_error_hint("Move incomplete or foreign files of these names out of the archive, and retry the command.  If the archive has the right files, run \"%s archive discard -D %s\".",
					  ctl_program(), ctl_shell_word(options->data_directory));
	return CTL_FAILED;
}

static int
run_discard(CtlOptions *options)
{
	char	   *directory;
	char	  **names = list_copies(options, &directory);
	bool		removed = true;

	if (names[0] == NULL)
		return CTL_OK;
	for (char **name = names; *name != NULL; name++)
		printf("%s\n", *name);
	ctl_exit_unless(ctl_confirm(options,
								psprintf("If the archive lacks one of these files, older backups cannot be recovered beyond it.  Delete the copies that member %s of cluster \"%s\" keeps in \"%s\"?",
										 ctl_read_member_id(options->data_directory),
										 ctl_read_setting(options->data_directory, "pgraft.cluster_id"), directory)));
	for (char **name = names; *name != NULL; name++)
		removed &= ctl_remove_file(psprintf("%s/%s", directory, *name));
	if (removed)
		printf("The copies were deleted.\n");
	return removed ? CTL_OK : CTL_FAILED;
}

/* Returns the names of the copies, and says so if there are none.  Exits after an error. */
static char **
list_copies(const CtlOptions *options, char **directory)
{
	char	  **names;
	size_t		n = 0;

	ctl_exit_unless(ctl_check_not_root() && ctl_check_readable(options->data_directory));
	*directory = pgraft_member_file_path(ctl_consensus_directory(options->data_directory),
										 PGRAFT_FILE_ARCHIVE_REFUSED);
	if (access(*directory, R_OK | X_OK) != 0 && errno != ENOENT)
		pg_fatal("could not open directory \"%s\": %m", *directory);
	names = ctl_list_directory(*directory);
	while (names[n] != NULL)
		n++;
	qsort(names, n, sizeof(*names), pg_qsort_strcmp);
	if (n == 0)
		printf("Nothing to do: this member has no files that the archive has refused.\n");
	return names;
}

/* Returns whether the archive has the file afterwards, and prints the outcome. */
static bool
retry_file(const Archive *archive, const char *copy, const char *name)
{
	char	   *fetched = psprintf("%s/" FETCHED_FILE, archive->data_directory);
	char	   *relative = psprintf(WORK_DIRECTORY "/%s", name);
	char	   *offered = psprintf("%s/%s", archive->data_directory, relative);
	bool		exists;
	bool		archived;

	(void) unlink(fetched);
	exists = run_command(archive, archive->restore_command, name, FETCHED_FILE, CTL_OUTPUT_ANSWER) &&
		access(fetched, F_OK) == 0;
	if (exists && pgraft_is_archived_as(copy, fetched))
	{
		printf("%s: already in the archive\n", name);
		return true;
	}
	if (!pgraft_copy_file(copy, offered, 0600))
		return ctl_fail("could not copy \"%s\" to \"%s\": %m", copy, offered);
	archived = run_command(archive, archive->archive_command, name, relative, CTL_OUTPUT_OURS);
	(void) unlink(offered);
	printf("%s: %s\n", name, archived ? "archived" : exists ? "the archive has a different file of this name" :
		   archive->archive_command[0] == '\0' ? "there is no archive_command, and restore_command does not return the file" :
		   "archive_command fails, and restore_command does not return the file");
	return archived;
}

/* Runs archive_command or restore_command in the data directory.  Returns whether it is set and succeeds. */
static bool
run_command(const Archive *archive, const char *command, const char *name, const char *path, CtlOutput output)
{
	CtlChild	child = {.output = output, .limit = CTL_STEP};
	char	   *expanded = pgraft_expand_archive_command(command, name, path);
	char	   *argv[] = {
		"/bin/sh", "-c", "cd -- \"$1\" && exec /bin/sh -c \"$2\"", "sh",
		unconstify(char *, archive->data_directory), expanded, NULL
	};
	bool		succeeded;

	ctl_pass_variable(&child, PGRAFT_ARCHIVE_ASYNC, "n");
	succeeded = command[0] != '\0' && expanded != NULL && ctl_run_child(&child, argv) == 0;
	free(expanded);
	return succeeded;
}
