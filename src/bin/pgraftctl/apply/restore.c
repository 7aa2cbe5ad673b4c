/*-------------------------------------------------------------------------
 *
 * restore.c
 *	  Gives the founder of a cluster the data of a backup.
 *
 * The backup is recovered in a subdirectory, so the machine counts as empty until that is complete.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/restore.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/string.h"

#include "apply/apply.h"
#include "datadir/datadir.h"
#include "dump/dump.h"

static bool read_source(CtlApply *apply);
static void export_source(const CtlApply *apply);
static bool check_source(const CtlApply *apply);
static bool check_owner(const CtlApply *apply, const char *owner);
static bool recover_backup(const CtlApply *apply);
static bool check_origin(const CtlApply *apply, const char *directory);
static char *dumped_cluster(const char *directory);

bool
ctl_check_restore(CtlApply *apply)
{
	const CtlBundle *bundle = &apply->bundle;

	if (!ctl_restores(apply->intent))
		return true;
	if (!ctl_as_postgres(ctl_check_same_restore, apply))
		return false;
	if (apply->facts->database == CTL_DATABASE_FOUNDING)
		return true;
	if (apply->facts->database != CTL_DATABASE_UNUSED || apply->facts->has_primary)
	{
		apply->intent = CTL_MAY_JOIN;
		apply->restore = (CtlRestore) {0};
		return ctl_restores(apply->facts->restore) || ctl_report_item(CTL_ITEM_SKIPPED, "restore", "the cluster exists");
	}
	if (apply->intent == CTL_MAY_REPLACE && !ctl_spec_has_backups(bundle->spec))
		return ctl_fail("cannot restore the cluster, because its file names no backup repository");
	if (bundle->self == ctl_founder(bundle->spec) &&
		!(read_source(apply) && ctl_as_postgres(check_source, apply)))
		return false;
	if (apply->options->check)
		return ctl_report_item(CTL_ITEM_CHANGED, "restore", "if all machines are empty");
	return apply->intent == CTL_MAY_COPY ||
		ctl_confirm(apply->options, psprintf("The old members of cluster \"%s\" will be locked out of its backup repository.  Are they all permanently gone?",
											 ctl_spec_get(bundle->spec, "cluster")));
}

/* Collects pgBackRest's options for the repository to restore from.  Only root may be able to read them. */
static bool
read_source(CtlApply *apply)
{
	const char *path = apply->restore.from;
	struct stat status;
	char	   *text;
	int			line;

	if (path == NULL)
		text = ctl_plan_backup_options(&apply->bundle);
	else if (stat(path, &status) == 0 && S_ISDIR(status.st_mode))
	{
		char	  **stanzas = ctl_list_directory(psprintf("%s/backup", path));

		text = psprintf("repo1-path=%s\n" CTL_STANZA_COMMENT "=%s", path,
						stanzas[0] != NULL && stanzas[1] == NULL ? stanzas[0] : "main");
	}
	else if (!ctl_read_file(path, &text))
		return false;
	if ((line = ctl_plan_restore_variables(text, &apply->restore.variables)) == 0)
		return true;
	pg_log_error("line %d of \"%s\" is not an option of pgBackRest", line, path != NULL ? path : CTL_BACKUP_CONFIGURATION);
	pg_log_error_hint("Give --from the repository's directory, or a copy of the source's \"" CTL_BACKUP_CONFIGURATION "\".");
	return false;
}

/* Puts the source into the environment, in place of pgBackRest's configuration file. */
static void
export_source(const CtlApply *apply)
{
	const CtlRestore *restore = &apply->restore;

	for (int i = 0; i < restore->variables.n; i++)
		(void) setenv(restore->variables.names[i], restore->variables.values[i], 1);
	(void) setenv("PGBACKREST_CONFIG", "/dev/null", 1);
	(void) setenv("PGBACKREST_STANZA", "main", 0);
}

/* Checks that the source has a backup for this cluster, and the WAL from there to the target. */
static bool
check_source(const CtlApply *apply)
{
	CtlStanza	stanza;
	CtlRecovery recovery;

	export_source(apply);
	stanza = ctl_read_stanza(NULL);
	if ((stanza.error != NULL && apply->intent != CTL_MAY_COPY) || !stanza.has_backup)
	{
		pg_log_error("found no backup to restore: %s", stanza.error != NULL ? stanza.error : "the repository has none");
		pg_log_error_hint("Check %s, and that the repository is mounted.",
						  apply->intent == CTL_MAY_COPY ? "--from" : "the keys \"backup.*\" and the file \"backup.secrets\"");
		return false;
	}
	return (apply->intent == CTL_MAY_COPY || check_owner(apply, stanza.owner)) &&
		ctl_plan_recovery(&recovery, &stanza, &apply->restore.target, apply->options->allow_data_loss);
}

/* Checks by the owner file that a replacement gets neither another cluster's repository nor its data. */
static bool
check_owner(const CtlApply *apply, const char *owner)
{
	const char *cluster = ctl_spec_get(apply->bundle.spec, "cluster");
	const char *name = ctl_repository_field(owner, "cluster");

	if (!ctl_check_single_writer(owner, &apply->restore.target))
	{
		pg_log_error_hint("Choose with --backup and --target-timeline.  \"pgbackrest info\" lists the backups and their WAL.");
		return false;
	}
	if (strcmp(name, cluster) == 0)
		return true;
	if (name[0] == '\0' || strcmp(ctl_repository_field(owner, "presumed"), "on") == 0)
	{
		pg_log_warning("the backup repository does not record that it belongs to cluster \"%s\"", cluster);
		return true;
	}
	pg_log_error("cluster \"%s\" cannot replace cluster \"%s\", which owns the backup repository", cluster, name);
	pg_log_error_hint("A replacement keeps the cluster's name.  For a copy, set another \"backup.path\", and use --restore=copy.");
	return false;
}

/* The other machines wait for as long as this one answers the roll call. */
bool
ctl_restore_database(const CtlApply *apply)
{
	CtlChild	responder = {0};
	bool		is_restored;

	ctl_start_step(&responder, ctl_answer_roll, apply, true);
	is_restored = ctl_as_postgres(recover_backup, apply);
	(void) ctl_end_child(&responder, SIGTERM);
	return is_restored;
}

static bool
recover_backup(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;
	CtlReplay	replay = {
		.directory = ctl_half_copy(directory), .spool = pgraft_own_path(directory, "pgraft-spool"),
		.allows_loss = apply->options->allow_data_loss, .replaces_source = apply->intent == CTL_MAY_REPLACE
	};

	if (!ctl_record_restore(apply))
		return false;
	export_source(apply);
	ctl_progress("Restoring the backup ...\n");
	if (!ctl_plan_replay(&replay, &apply->restore.target) || !ctl_fetch_backup(&replay) ||
		!ctl_configure_recovery(apply, replay.directory) ||
		(replay.replaces_source &&
		 !(check_origin(apply, replay.directory) && ctl_lock_out_old_members(apply))))
		return false;
	if (!ctl_replay_archive(&replay))
	{
		if (replay.replaces_source)
			pg_log_info("the restore has failed, and the old members stay locked out of the backup repository");
		return false;
	}
	ctl_adapt_catalogs(apply, replay.connection);
	return ctl_end_replay(&replay) && ctl_install_restored_data(apply, &replay) &&
		ctl_report_item(CTL_ITEM_CHANGED, "restore", psprintf("up to %s", ctl_describe_target(&apply->restore.target)));
}

/* Refuses a backup whose dump names another cluster, unless the operator has chosen it. */
static bool
check_origin(const CtlApply *apply, const char *directory)
{
	const char *cluster = ctl_spec_get(apply->bundle.spec, "cluster");
	const char *origin = dumped_cluster(directory);

	if (origin == NULL || strcmp(origin, cluster) == 0 || apply->restore.target.backup != NULL)
		return true;
	pg_log_error("the backup was taken by cluster \"%s\", not by \"%s\"", origin, cluster);
	pg_log_error_hint("Use --restore=copy, or choose this cluster's data with --backup and --target-timeline.");
	return false;
}

/* Returns the cluster's name in the first line of a backup's dump, or NULL. */
static char *
dumped_cluster(const char *directory)
{
	FILE	   *file = fopen(psprintf("%s/" CTL_DUMP_FILE, directory), "r");
	const char *header = file != NULL ? pg_get_line(file, NULL) : NULL;
	const char *field = header != NULL ? strstr(header, "\"cluster\"") : NULL;
	char		name[256];

	if (file != NULL)
		(void) fclose(file);
	return field != NULL && sscanf(field, "\"cluster\" : \"%255[^\"]", name) == 1 ? pg_strdup(name) : NULL;
}
