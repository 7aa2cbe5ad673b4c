/*-------------------------------------------------------------------------
 *
 * restore_backup.c
 *	  pgraftctl restore-backup: fills a new data directory from a repository of pgBackRest.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/restore_backup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "repair/repair.h"
#include "repair/replay.h"
#include "server/server.h"

static int	run_restore_backup(CtlOptions *options);
static bool set_password(PGconn *connection, const char *password);

const CtlCommand ctl_cmd_restore_backup = {
	.name = "restore-backup",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "restore a pgBackRest backup for a new cluster",
	.details = "Restores a backup into the empty directory `DIR`, replays the archive, and leaves a stopped database "
	"for `pgraftctl init`.  The Helm chart runs this command; with a cluster file, use `pgraftctl apply --restore`.\n"
	"`PGBACKREST_STANZA` and the other variables of pgBackRest name the repository and the recovery target.  The "
	"repository is only read, and the backup must contain `postgresql.conf`.  `--password-file` replaces the superuser's "
	"password.  The exit status is 2 if recovery misses its target or ends at a gap.  After a failure, delete `DIR`.",
	.example = "restore-backup -D /srv/pg/data",
	.see = "[all members are lost](../operate/disaster-recovery.md#all-members-are-lost)",
	.options = {&ctl_opt_pgdata, &ctl_opt_password_file, &ctl_opt_allow_gap, &ctl_opt_timeout},
	.run = run_restore_backup
};

static int
run_restore_backup(CtlOptions *options)
{
	CtlReplay	replay = {.allows_loss = options->allow_data_loss};

	if (!ctl_require_directory(&options->data_directory) || !ctl_check_not_root())
		return CTL_USAGE;
	if (getenv("PGBACKREST_STANZA") == NULL)
		return ctl_wrong_usage("the environment variable PGBACKREST_STANZA is not set");
	replay.directory = options->data_directory;
	replay.spool = psprintf("%s.pgraft-spool", replay.directory);
	if (!ctl_directory_is_empty(replay.directory))
		pg_fatal("directory \"%s\" is not empty", replay.directory);
	if (!ctl_fetch_backup(&replay) || !ctl_replay_archive(&replay))
		return replay.is_refused ? CTL_USAGE : CTL_FAILED;
	ctl_exit_unless((options->password == NULL || set_password(replay.connection, options->password)) &&
					ctl_end_replay(&replay) && ctl_stage_dump(replay.directory, true));
	printf("The backup is restored in \"%s\".\n", replay.directory);
	return CTL_OK;
}

/* Sets the password of the connected user.  Returns false after an error message. */
static bool
set_password(PGconn *connection, const char *password)
{
	const char *verifier = PQencryptPasswordConn(connection, password, PQuser(connection), "scram-sha-256");

	if (verifier == NULL)
		return ctl_fail("could not encrypt the password: %s", ctl_reason(connection));
	return ctl_succeeded(ctl_query(connection, psprintf("ALTER ROLE SESSION_USER PASSWORD '%s'", verifier), 0, NULL, NULL));
}
