/*-------------------------------------------------------------------------
 *
 * upgrade.c
 *	  pgraftctl upgrade: a cluster gets a new major version of PostgreSQL.
 *
 * The primary is converted by pg_upgrade (primary.c), and each standby then links its own files or copies the
 * primary (standby.c).  Both continue in new_server.c.  A failure is undone until the new server is promoted
 * (undo.c).  After that, a member that still has the old data is the way back (back.c).
 *
 * A call that finds the journal of an interrupted one (datadir/journal.c) undoes or finishes that one first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/upgrade.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "repair/repair.h"
#include "server/gate.h"
#include "upgrade/upgrade.h"

static int	run_upgrade(CtlOptions *options);
static int	do_upgrade(CtlOptions *options);
static void check_own_files(const char *data_directory);
static bool resume_upgrade(const CtlOptions *options, CtlUpgrade *upgrade, int *code);

static bool finishes = false;
static bool goes_back = false;

static const CtlOption to_option = {
	.name = "to", .argument = "BINDIR",
	.text = "bin directory of the new PostgreSQL version",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, to)
};

static const CtlOption new_data_option = {
	.name = "new-data", .argument = "DIR",
	.text = "new data directory (default: next to the old one)",
	.kind = CTL_VALUE_PATH, .field = offsetof(CtlOptions, new_data)
};

static const CtlOption transfer_option = {
	.name = "transfer", .argument = "MODE",
	.text = "`link` (default), `clone` or `copy` the data files, as `pg_upgrade` does",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, transfer), .choices = "link|clone|copy"
};

static const CtlOption no_dry_run_option = {
	.name = "no-trial",
	.text = "do not restore the schema in a scratch server first",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, no_dry_run)
};

static const CtlOption undo_option = {
	.name = "undo",
	.text = "undo an upgrade that was not finished",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, undo)
};

static const CtlOption prepare_option = {
	.name = "prepare",
	.text = "on a standby: wait for the primary's upgrade, and follow at once",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, prepare)
};

static const CtlOption keep_option = {
	.name = "keep", .argument = "MEMBER",
	.text = "on the primary: keep this standby on the old version, for readers and for a rollback",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, keep)
};

static const CtlOption finish_option = {
	.name = "finish",
	.text = "upgrade the standby on the old version; after that you cannot roll back",
	.kind = CTL_VALUE_FLAG, .variable = &finishes
};

static const CtlOption back_option = {
	.name = "back",
	.text = "roll back: first on a standby that runs the old version, then on the others",
	.kind = CTL_VALUE_FLAG, .variable = &goes_back
};

static const CtlOption loss_option = {
	.name = "allow-data-loss",
	.text = "with `--back`: accept that all commits since the upgrade are lost",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, allow_data_loss)
};

const CtlCommand ctl_cmd_upgrade = {
	.name = "upgrade",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR --to BINDIR",
	.summary = "upgrade a server to a new major version of PostgreSQL",
	.details = "Converts the data of the primary with `pg_upgrade`, and starts the new server as the "
	"primary of the same cluster.  Run the command for each standby, too: beforehand with `--prepare`, or"
	" afterwards.  A standby is converted in place if possible, and else copies the primary.\n"
	"First the command prints what will happen, and how long clients will wait; `--check` does nothing else."
	"  Until the new server is the primary, a failure or an interruption is rolled back.",
	.example = "upgrade --cluster 15/main --to /usr/lib/postgresql/17/bin --check",
	.see = "[upgrades](../operate/upgrade-postgresql.md#a-major-version-of-postgresql)",
	.options = {
		CTL_OPTS_SERVER, &to_option, &new_data_option, &transfer_option, &no_dry_run_option,
		&ctl_opt_username, &ctl_opt_check, &prepare_option, &keep_option, &finish_option,
		&undo_option, &back_option, &loss_option, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes
	},
	.server = CTL_OWNS_SERVER,
	.run = run_upgrade
};

/* Checks the options, and runs the command under the lock of the data directory.  Returns the exit code. */
static int
run_upgrade(CtlOptions *options)
{
	CtlLocalMember member;
	int			code;

	if (options->undo + goes_back + finishes + options->prepare + (options->keep != NULL) > 1)
		return ctl_wrong_usage("only one of --prepare, --keep, --finish, --undo and --back can be given");
	if (goes_back && options->to != NULL)
		return ctl_wrong_usage("option --back takes no --to");
	if (options->allow_data_loss && !goes_back)
		return ctl_wrong_usage("option --allow-data-loss needs --back");
	ctl_exit_unless(ctl_admit_command(options->data_directory, PGRAFT_FOR_UPGRADE, &member));
	ctl_lock_upgrade(options->data_directory, options->timeout_seconds);
	code = do_upgrade(options);
	ctl_dismiss_watchdog();
	return code;
}

/* Upgrades a server to a new major version, or resumes or undoes that.  Returns the exit code. */
static int
do_upgrade(CtlOptions *options)
{
	CtlUpgrade	upgrade;
	CtlOwn		own;
	CtlLocalMember member;
	int			code;

	ctl_exit_unless(ctl_admit_command(options->data_directory, PGRAFT_FOR_UPGRADE, &member));
	upgrade = member.upgrade;
	if (goes_back)
		return ctl_go_back(options, &upgrade);
	if (upgrade.exists && resume_upgrade(options, &upgrade, &code))
		return code;
	if (options->undo)
	{
		printf("There is no unfinished upgrade.\n");
		return CTL_OK;
	}
	if (options->to == NULL && finishes && upgrade.state == CTL_UPGRADE_KEPT)
	{
		options->to = upgrade.bindir;
		options->new_data = options->new_data != NULL ? options->new_data : upgrade.new_directory;
		options->transfer = options->transfer != NULL ? options->transfer : upgrade.mode;
	}
	if (options->to == NULL)
		return ctl_wrong_usage("option --to is required");
	check_own_files(options->data_directory);
	ctl_exit_unless(ctl_require_role(options->data_directory, &own));
	if (own.is_primary ? options->prepare || finishes : options->keep != NULL)
	{
		pg_log_error(own.is_primary ? "the server in \"%s\" is the primary, and --prepare and --finish are for standbys" :
					 "the server in \"%s\" is a standby, and --keep is for the primary", options->data_directory);
		return CTL_FAILED;
	}
	upgrade = (CtlUpgrade) {.directory = upgrade.directory, .follows = !own.is_primary};
	ctl_plan_directories(options, &upgrade);
	return own.is_primary ? ctl_upgrade_primary(options, &upgrade) : ctl_upgrade_standby(options, &upgrade);
}

/*
 * Exits unless the member's own files can move.  They move while the server is stopped, too late for a
 * check.
 */
static void
check_own_files(const char *data_directory)
{
	CtlJoinJournal journal;
	CtlRecord	record;

	ctl_exit_unless(ctl_read_join_journal(data_directory, &journal, NULL) &&
					ctl_read_record(data_directory, &record, NULL));
	if (!path_is_prefix_of_path(data_directory, pgraft_own_path(data_directory, "pgraft")))
		return;
	pg_log_error("cannot upgrade a member whose own files are inside its data directory \"%s\"", data_directory);
	pg_log_error_detail("The new data would be next to that directory, where a container loses it.");
	pg_log_error_hint("Replace each member with one whose data directory is a subdirectory of its volume, and retry the command.");
	exit(CTL_FAILED);
}

/* Undoes or finishes what an earlier call has left.  Returns false if there is still an upgrade to do. */
static bool
resume_upgrade(const CtlOptions *options, CtlUpgrade *upgrade, int *code)
{
	*code = CTL_FAILED;
	if (upgrade->state == CTL_UPGRADE_RETURNING)
	{
		pg_log_error("this member was interrupted during its rollback to PostgreSQL %s", upgrade->old_major);
		pg_log_error_hint("Run \"%s upgrade --back -D %s\".", ctl_program(), ctl_shell_word(upgrade->directory));
	}
	else if (upgrade->state == CTL_UPGRADE_DONE && options->undo)
	{
		pg_log_error("the upgrade of this server is finished, and cannot be undone");
		pg_log_error_detail("Its data is in \"%s\".", upgrade->new_directory);
		pg_log_error_hint("If a member still runs PostgreSQL %s, run \"pgraftctl upgrade --back\" there.  Otherwise restore a backup.",
						  upgrade->old_major);
	}
	else if (upgrade->state == CTL_UPGRADE_DONE)
	{
		printf("This server was upgraded.  Its data is in \"%s\".\n", upgrade->new_directory);
		*code = CTL_OK;
	}
	else if (options->undo && ctl_can_undo(upgrade))
		*code = ctl_undo_upgrade(options, upgrade);
	else if (options->undo || options->check)
	{
		pg_log_error("an earlier upgrade of this server was interrupted%s", ctl_can_undo(upgrade) ? "" : ", and cannot be undone");
		pg_log_error_hint(ctl_can_undo(upgrade) ? "To roll it back, run \"%s upgrade --undo -D %s\"." : "To finish it, run \"%s upgrade -D %s\".",
						  ctl_program(), ctl_shell_word(upgrade->directory));
	}
	else
	{
		pg_log_info("an earlier upgrade of this server was interrupted");
		if (upgrade->state != CTL_UPGRADE_STARTED && ctl_can_undo(upgrade))
			return (*code = ctl_undo_upgrade(options, upgrade)) != CTL_OK;
		*code = ctl_finish_upgrade(options, upgrade);
	}
	return true;
}
