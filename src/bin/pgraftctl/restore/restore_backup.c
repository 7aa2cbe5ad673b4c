/*-------------------------------------------------------------------------
 *
 * restore_backup.c
 *	  pgraftctl restore-backup: fills a new data directory from a repository of pgBackRest.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/restore_backup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "conf/conf.h"
#include "restore/restore.h"
#include "server/server.h"

static int	run_restore_backup(CtlOptions *options);
static bool lock_out_old_members(CtlReplay *replay, const char *address);
static void separate_from_source(PGconn *connection, bool is_copy);
static bool set_password(PGconn *connection, const char *password);
static bool adapt_files(const CtlReplay *replay, bool is_copy);

static const char *purpose = NULL;

static const CtlOption purpose_option = {
	.name = "as", .argument = "KIND",
	.text = "`replacement` locks the old members out of the repository, for a new cluster with a member at --address; "
	"`copy` removes all passwords, and changes the system identifier",
	.kind = CTL_VALUE_TEXT, .variable = &purpose, .choices = "replacement|copy"
};

const CtlCommand ctl_cmd_restore_backup = {
	.name = "restore-backup",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "restore a pgBackRest backup for a new cluster",
	.details = "Restores a backup into the empty directory `DIR`, replays the archive, and leaves a stopped database "
	"for `pgraftctl init`.  The Helm chart runs this command; with a cluster file, use `pgraftctl apply --restore`.\n"
	"Only a replacement reaches other servers.  Any other database loses its archive commands, and its subscriptions, "
	"foreign tables and scheduled jobs are disabled.  See `pgraftctl connect-copy`.\n"
	"`PGBACKREST_STANZA` and the other variables of pgBackRest name the repository and the recovery target.  The "
	"backup must contain `postgresql.conf`.  `--password-file` replaces the superuser's "
	"password.  The exit status is 2 if recovery misses its target or ends at a gap.  After a failure, delete `DIR`.",
	.example = "restore-backup -D /srv/pg/data",
	.see = "[all members are lost](../operate/disaster-recovery.md#all-members-are-lost)",
	.options = {
		&ctl_opt_pgdata, &purpose_option, &ctl_opt_address, &ctl_opt_password_file, &ctl_opt_allow_gap,
		&ctl_opt_timeout, &ctl_opt_yes
	},
	.run = run_restore_backup
};

static int
run_restore_backup(CtlOptions *options)
{
	bool		is_copy = purpose != NULL && pg_strcasecmp(purpose, "copy") == 0;
	CtlReplay	replay = {
		.allows_loss = options->allow_data_loss, .replaces_source = purpose != NULL && !is_copy
	};
	CtlTarget	target = ctl_take_target_variables();

	if (!ctl_require_directory(&options->data_directory) || !ctl_check_not_root())
		return CTL_USAGE;
	if (getenv("PGBACKREST_STANZA") == NULL)
		return ctl_wrong_usage("the environment variable PGBACKREST_STANZA is not set");
	replay.directory = options->data_directory;
	replay.spool = psprintf("%s.pgraft-spool", replay.directory);
	if (!ctl_directory_is_empty(replay.directory))
	{
		pg_log_error("directory \"%s\" is not empty", replay.directory);
		pg_log_error_hint("If an interrupted call of this command has left it, stop any server there, and delete it.");
		return CTL_FAILED;
	}
	ctl_exit_unless(!replay.replaces_source ||
					ctl_confirm(options, "The old members will be locked out of the backup repository.  Are they all permanently gone?"));
	if (!ctl_plan_replay(&replay, &target) || !ctl_fetch_backup(&replay) ||
		(replay.replaces_source && !lock_out_old_members(&replay, options->address)) ||
		!ctl_replay_archive(&replay))
		return replay.is_refused ? CTL_USAGE : CTL_FAILED;
	if (purpose != NULL)
		ctl_revoke_member_logins(replay.connection);
	if (!replay.replaces_source)
		separate_from_source(replay.connection, is_copy);
	ctl_exit_unless((options->password == NULL || set_password(replay.connection, options->password)) &&
					ctl_end_replay(&replay) && adapt_files(&replay, is_copy));
	printf("The backup is restored in \"%s\".\n", replay.directory);
	return CTL_OK;
}

/* Reserves the repository for the cluster at that address.  Returns false after an error message. */
static bool
lock_out_old_members(CtlReplay *replay, const char *address)
{
	CtlStanza	stanza = ctl_read_stanza(NULL);
	CtlRepositoryUser successor = {
		.name = ctl_repository_field(stanza.owner, "cluster"), .addresses = address, .origin = ""
	};

	if (!ctl_check_stanza_available(&stanza))
	{
		if (replay->recovery.repositories != NULL)
			pg_log_error_hint("A replacement archives to all of its repositories.  Remove a lost one from pgBackRest's options, and let the other be \"repo1\".");
		return false;
	}
	replay->is_refused = !ctl_check_single_writer(stanza.owner, &replay->recovery.target);
	if (replay->is_refused)
	{
		pg_log_error_hint("Choose with pgBackRest's options \"set\" and \"target-timeline\".  \"pgbackrest info\" lists the backups and their WAL.");
		return false;
	}

	/* the recovery would fail, but only after the lockout */
	replay->is_refused = !ctl_exists(replay->directory, "postgresql.conf");
	if (replay->is_refused)
		return ctl_fail("the backup has no \"postgresql.conf\"; restore its cluster with \"pgraftctl apply --restore\"");
	if (!ctl_write_owner_file(NULL, ctl_format_reservation(&successor, stanza.owner)))
		return false;
	ctl_progress("The old members are locked out of the backup repository.\n");
	return true;
}

/*
 * Disables what reaches other servers, and removes the source's passwords from a copy.  Exits
 * if that fails.
 */
static void
separate_from_source(PGconn *connection, bool is_copy)
{
	const char *subscriptions = ctl_detach_subscriptions(connection);
	const char *disabled = ctl_isolate_databases(connection);
	const char *roles = is_copy ? ctl_remove_passwords(connection, "") : NULL;

	if (subscriptions != NULL)
		ctl_progress("Disabled the subscriptions %.1000s.\n", subscriptions);
	if (disabled != NULL)
		ctl_progress("Disabled %.1000s.\n" CTL_CONNECT_COPY_HINT "\n", disabled);
	if (roles != NULL)
		ctl_progress("Removed the passwords of %.1000s.\n", roles);
}

/* Sets the password of the connected user.  Returns false after an error message. */
static bool
set_password(PGconn *connection, const char *password)
{
	const char *verifier = PQencryptPasswordConn(connection, password, PQuser(connection), "scram-sha-256");

	if (verifier == NULL)
		return ctl_fail("could not encrypt the password: %s", ctl_reason(connection));
	return ctl_set_password(connection, PQuser(connection), psprintf("ALTER ROLE SESSION_USER PASSWORD '%s'", verifier));
}

/*
 * Writes the first shared settings, stages the dump, and gives a copy its identity.  A replacement keeps its
 * WAL for the archive, so that older backups can reach the new timeline.  Returns false after an error
 * message.
 */
static bool
adapt_files(const CtlReplay *replay, bool is_copy)
{
	const CtlPaths *paths = ctl_paths(replay->directory);
	char	   *automatic;

	if (!ctl_stage_dump(replay->directory, !replay->replaces_source) ||
		!ctl_write_file(paths->cluster_conf, psprintf("%s%s", replay->required, replay->replaces_source ? "archive_mode = on\n" : ""), 0600))
		return false;
	if (is_copy &&
		!(ctl_read_file(paths->auto_conf, &automatic) &&
		  ctl_replace_file(paths->auto_conf, ctl_conf_inherit(automatic, CTL_FROM_FOREIGN, false)) &&
		  ctl_renew_system_identifier(replay->directory)))
		return false;
	return replay->replaces_source || ctl_drop_source_commands(replay->directory);
}
