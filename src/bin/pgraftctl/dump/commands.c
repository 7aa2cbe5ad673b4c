/*-------------------------------------------------------------------------
 *
 * commands.c
 *	  pgraftctl dump: saves the replicated state for a backup, and loads it after a restore.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/dump/commands.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "cluster/release.h"
#include "datadir/datadir.h"
#include "dump/dump.h"

static int	run_save(CtlOptions *options);
static int	run_load(CtlOptions *options);

static bool archives = false;
static bool settings_only = false;
static const char *purpose = NULL;

static const CtlOption archive_option = {
	.name = "archive",
	.text = "on the primary: also copy it to the WAL archive of pgBackRest's stanza `main` or `$PGBACKREST_STANZA`",
	.kind = CTL_VALUE_FLAG, .variable = &archives
};

static const CtlOption settings_option = {
	.name = "settings-only",
	.text = "load only the settings, so that you can restart the members before the rest",
	.kind = CTL_VALUE_FLAG, .variable = &settings_only
};

static const CtlOption purpose_option = {
	.name = "as", .argument = "KIND",
	.text = "after a manual restore: this cluster is a `replacement` or a `copy` of the dumped one",
	.kind = CTL_VALUE_TEXT, .variable = &purpose, .choices = "replacement|copy"
};

static const CtlCommand save_command = {
	.name = "dump save",
	.required = "-D DIR",
	.summary = "write the dump into the data directory",
	.details = "Writes the key-value store, its grants, and the shared settings and rules to `DIR/" CTL_DUMP_FILE "`.  "
	"Without `archive_mode`, run it right before a backup.  While pgBackRest is backing up this server, it keeps the previous file.",
	.example = "dump save -D /srv/pg/data",
	.options = {CTL_OPTS_SERVER, &archive_option},
	.server = CTL_OWNS_SERVER,
	.run = run_save
};

static const CtlCommand load_command = {
	.name = "dump load",
	.required = "-D DIR",
	.summary = "load the dump into a cluster that was created from a backup",
	.details = "Loads `DIR/" CTL_DUMP_FILE "` into the cluster, and prints when it was saved.  It overwrites keys, "
	"but no shared settings.  Without `--as`, it only completes an unfinished restore, and otherwise does nothing.",
	.example = "dump load -D /srv/pg/data --as replacement",
	.options = {
		CTL_OPTS_SERVER, &purpose_option, &settings_option, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes
	},
	.server = CTL_OWNS_SERVER,
	.run = run_load
};

static const CtlCommand *const subcommands[] = {&save_command, &load_command, NULL};

const CtlCommand ctl_cmd_dump = {
	.name = "dump",
	.group = CTL_GROUP_SERVER,
	.summary = "put the store, settings and rules into backups",
	.details = "A dump is a file in the data directory, so a backup contains and protects it like the tables.  "
	"`pgraftctl apply` and the Helm chart save and load it for you.",
	.example = "dump save -D /srv/pg/data",
	.see = "[the store, settings and rules](../operate/backups.md#the-store-settings-and-rules)",
	.options = {CTL_OPTS_SERVER},
	.subcommands = subcommands
};

static int
run_save(CtlOptions *options)
{
	return ctl_save_dump(options->data_directory, archives) ? CTL_OK : CTL_FAILED;
}

static int
run_load(CtlOptions *options)
{
	static const CtlSettings none = {0};
	PGconn	   *connection;

	if (purpose == NULL && ctl_staged_dump(options->data_directory) == CTL_DUMP_NOT_STAGED)
	{
		printf("Nothing to do: no dump is waiting to be loaded.\n");
		return CTL_OK;
	}
	ctl_exit_unless(ctl_choose_local_server(options) == CTL_OK);
	connection = ctl_connect(options);
	ctl_close_at_exit(connection);
	ctl_exit_unless(connection != NULL && ctl_check_superuser(connection));
	if (purpose != NULL)
	{
		ctl_confirm_change(options, connection, NULL, "This overwrites the keys of {cluster} that are in the dump.  Continue?");
		ctl_exit_unless(ctl_stage_dump(options->data_directory, pg_strcasecmp(purpose, "copy") == 0));
	}
	ctl_update_old_objects(connection);
	ctl_exit_unless(ctl_check_objects(connection));
	if (settings_only)
		ctl_load_dumped_settings(connection, options, &none);
	else
		(void) ctl_load_dump(connection, options, &none);
	return CTL_OK;
}
