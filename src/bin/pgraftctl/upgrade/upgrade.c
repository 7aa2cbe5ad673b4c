/*-------------------------------------------------------------------------
 *
 * upgrade.c
 *	  pgraftctl upgrade: a cluster gets a new major version of PostgreSQL.
 *
 * On the primary:
 *
 *		1. check, with a new database in a work directory	nothing has changed
 *		2. the journal (datadir/journal.c), and the cluster is paused
 *		3. hold the clients, stop the server, run pg_upgrade, and add what it leaves behind
 *		4. settings and consensus directory move to the new database
 *		5. the first start of the new server				no way back from here on
 *		6. extensions, end of the pause, statistics
 *
 * A failure before step 5 is undone.  A call that finds the journal of an interrupted one undoes
 * that one first, or finishes it after step 5.
 *
 * The new server has the consensus directory of the old one, so it is the same member.  It
 * requests that the cluster continue with its data (src/ha/restored.c).  The other members keep their
 * old server until this command comes to them: they vote, and can be read, but can neither
 * stream nor become the primary.  On such a server the command takes the member's settings and
 * consensus directory to a new data directory, and copies the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/upgrade.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/server.h"
#include "upgrade/upgrade.h"

static int	run_upgrade(CtlOptions *options);
static void check_own_files(const char *data_directory);
static void lock_upgrade(const char *data_directory);
static bool resume_upgrade(const CtlOptions *options, CtlUpgrade *upgrade, int *code);
static int	upgrade_primary(const CtlOptions *options, CtlUpgrade *upgrade);
static bool prepare(const CtlUpgrade *upgrade, PGconn *connection);
static bool pause_cluster(CtlUpgrade *upgrade, PGconn *connection);
static bool stop_old_server(const CtlOptions *options);
static bool convert(const CtlOptions *options, CtlUpgrade *upgrade);
static int	upgrade_standby(const CtlOptions *options, CtlUpgrade *upgrade);
static bool check_primary(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection);
static bool leave_old_data(const CtlOptions *options, CtlUpgrade *upgrade);
static int	finish(const CtlOptions *options, CtlUpgrade *upgrade);
static bool start_new_server(const CtlOptions *options, const CtlUpgrade *upgrade);
static bool wait_until(const CtlOptions *options, bool (*condition) (const char *data_directory),
					   const char *what);
static bool follows(const char *data_directory);
static bool resume_cluster(const CtlOptions *options);
static int	abort_upgrade(const CtlOptions *options, CtlUpgrade *upgrade, bool possible);
static int	undo(const CtlOptions *options, CtlUpgrade *upgrade);
static bool is_supervised(const char *data_directory);
static void undo_if_abandoned(CtlUpgrade *upgrade);
static void supervise_new_server(const CtlOptions *options, const CtlUpgrade *upgrade);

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

const CtlCommand ctl_cmd_upgrade = {
	.name = "upgrade",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR --to BINDIR",
	.summary = "upgrade a server to a new major version of PostgreSQL",
	.details = "Converts the data of the primary with `pg_upgrade`, and starts the new server as the "
	"primary of the same cluster.  Then repeat the command for each standby, which copies the"
	" primary.  First it prints what will happen; `--check` does nothing else.  Until the new"
	" server starts, a failure is rolled back, and after an interruption `--undo` does that.",
	.example = "upgrade --cluster 15/main --to /usr/lib/postgresql/17/bin --check",
	.see = "[upgrades](../operate/upgrade-postgresql.md#a-major-version-of-postgresql)",
	.options = {
		CTL_OPTS_SERVER, &to_option, &new_data_option, &transfer_option, &no_dry_run_option,
		&ctl_opt_username, &ctl_opt_check,
		&undo_option, &ctl_opt_timeout, &ctl_opt_yes
	},
	.server = CTL_OWNS_SERVER,
	.run = run_upgrade
};

/* Upgrades a server to a new major version, or resumes or undoes that.  Returns the exit code. */
static int
run_upgrade(CtlOptions *options)
{
	CtlUpgrade	upgrade;
	CtlOwn		own;
	int			code;

	ctl_exit_unless(ctl_require_data(options->data_directory));
	lock_upgrade(options->data_directory);
	ctl_exit_unless(ctl_read_upgrade(options->data_directory, &upgrade));
	if (upgrade.exists && resume_upgrade(options, &upgrade, &code))
		return code;
	if (options->undo)
	{
		printf("There is no unfinished upgrade.\n");
		return CTL_OK;
	}
	if (options->to == NULL)
		return ctl_wrong_usage("option --to is required");
	check_own_files(options->data_directory);
	ctl_exit_unless(ctl_require_role(options->data_directory, &own));
	ctl_plan_directories(options, &upgrade);
	upgrade.follows = !own.is_primary;
	return own.is_primary ? upgrade_primary(options, &upgrade) : upgrade_standby(options, &upgrade);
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

	ctl_exit_unless(ctl_read_join_journal(data_directory, &journal) &&
					ctl_read_record(data_directory, &record));
	if (!path_is_prefix_of_path(data_directory, pgraft_own_path(data_directory, "pgraft")))
		return;
	pg_log_error("cannot upgrade a member whose own files are inside its data directory \"%s\"", data_directory);
	pg_log_error_detail("The new data would be next to that directory, where a container loses it.");
	pg_log_error_hint("Replace each member with one whose data directory is a subdirectory of its volume, and retry the command.");
	exit(CTL_FAILED);
}

/* Locks the data directory against a second upgrade until this process ends, or exits. */
static void
lock_upgrade(const char *data_directory)
{
	int			fd = open(data_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int			attempts = 10;

	/* a supervisor checks whether it is locked */
	for (; fd >= 0 && attempts > 0; attempts--)
	{
		if (flock(fd, LOCK_EX | LOCK_NB) == 0)
			return;
		ctl_pause(CTL_POLL_MS);
	}
	pg_fatal("another \"pgraftctl upgrade\" is working on \"%s\"", data_directory);
}

/* What an earlier call left.  False when there is still an upgrade to do. */
static bool
resume_upgrade(const CtlOptions *options, CtlUpgrade *upgrade, int *code)
{
	if (upgrade->state == CTL_UPGRADE_DONE && options->undo)
	{
		pg_log_error("the upgrade of this server is finished, and cannot be undone");
		pg_log_error_detail("Its data is in \"%s\".  Only a backup brings the old version back.", upgrade->new_directory);
		*code = CTL_FAILED;
		return true;
	}
	if (upgrade->state == CTL_UPGRADE_DONE)
	{
		printf("This server was upgraded.  Its data is in \"%s\".\n", upgrade->new_directory);
		*code = CTL_OK;
		return true;
	}
	pg_log_info("an earlier upgrade of this server was interrupted");
	if (upgrade->state == CTL_UPGRADE_STARTED)
	{
		if (options->undo || options->check)
			pg_log_error("the new server was started, so the upgrade cannot be undone; retry the command without this option to finish");
		*code = options->undo || options->check ? CTL_FAILED : finish(options, upgrade);
		return true;
	}
	if (options->check)
	{
		pg_log_error_hint("To roll it back, run \"%s upgrade --undo -D %s\".", ctl_program(), ctl_shell_word(options->data_directory));
		*code = CTL_FAILED;
		return true;
	}
	*code = undo(options, upgrade);
	return options->undo || *code != CTL_OK;
}

/* ----------------------------------------------------------------
 * The primary
 * ----------------------------------------------------------------
 */

static int
upgrade_primary(const CtlOptions *options, CtlUpgrade *upgrade)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(options));
	bool		possible = connection != NULL && ctl_plan_upgrade(upgrade, connection) &&
		ctl_plan_replication(ctl_running_conninfo(options), connection) &&
		prepare(upgrade, connection) && ctl_run_pg_upgrade(upgrade, true) &&
		(options->no_dry_run || ctl_try_schema(options, upgrade, connection));
	bool		begun = false;

	if (possible)
		printf("\nAll checks passed.\n");
	if (possible && !options->check && ctl_confirm_local(options, "Stop the primary, {server}, and upgrade it now?"))
		begun = pause_cluster(upgrade, connection);
	PQfinish(connection);
	if (begun && convert(options, upgrade))
		return finish(options, upgrade);
	return abort_upgrade(options, upgrade, possible);
}

/* In the work directory.  What an earlier call left there goes. */
static bool
prepare(const CtlUpgrade *upgrade, PGconn *connection)
{
	ctl_progress("\nChecking the new PostgreSQL ...\n");
	return ctl_make_work(upgrade) && ctl_make_new_database(upgrade, connection) &&
		ctl_carry_settings(upgrade) && ctl_carry_origin_limit(upgrade, connection) &&
		ctl_check_new_programs(upgrade);
}

/* From the journal on, a call that does not come to its end is undone. */
static bool
pause_cluster(CtlUpgrade *upgrade, PGconn *connection)
{
	char	   *paused = ctl_value(ctl_query(connection, "SELECT paused FROM pg_stat_pgraft_ha", 0, NULL, NULL));

	if (paused == NULL)
		return false;
	upgrade->paused = strcmp(paused, "f") == 0;
	if (!ctl_record_upgrade(upgrade, CTL_UPGRADE_BEGUN))
		return false;
	return !upgrade->paused || ctl_succeeded(ctl_query(connection, "SELECT pgraft_pause()", 0, NULL, NULL));
}

/*
 * Stops the server once its proxies and poolers hold their clients.  The hold ends with the session, also if
 * this process is killed.  An extension that was not updated lacks the function.
 */
static bool
stop_old_server(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(options));
	PGresult   *result = ctl_try_query(connection, "SELECT pgraft_hold_clients()", 0, NULL, CTL_LONG_SECONDS);
	bool		stopped;

	if (PQresultStatus(result) != PGRES_TUPLES_OK && !ctl_is_witness(options->data_directory))
		pg_log_warning("could not hold the clients of proxies and poolers: %s", ctl_reason(connection));
	PQclear(result);
	stopped = ctl_stop_server(options->data_directory) == CTL_OK;
	PQfinish(connection);
	return stopped;
}

static bool
convert(const CtlOptions *options, CtlUpgrade *upgrade)
{
	int			seconds = options->timeout_seconds;
	CtlReplication *replication;
	uint32		timeline;

	ctl_progress("Stopping the server, and running pg_upgrade ...\n");
	if (!ctl_keep_start_options(upgrade) || !stop_old_server(options))
		return false;

	/* a server that has served since its last start does not have it */
	if (unlink(ctl_paths(upgrade->directory)->standby_signal) != 0 && errno != ENOENT)
		return false;
	return ctl_read_replication(upgrade, seconds, &replication) &&
		ctl_begin_new_timeline(upgrade, &timeline) && ctl_run_pg_upgrade(upgrade, false) &&
		ctl_write_replication(upgrade, seconds, replication) &&
		ctl_switch_databases(upgrade, timeline) && ctl_new_server_can_start(upgrade) &&
		ctl_record_upgrade(upgrade, CTL_UPGRADE_STARTED);
}

/* ----------------------------------------------------------------
 * A standby
 * ----------------------------------------------------------------
 */

static int
upgrade_standby(const CtlOptions *options, CtlUpgrade *upgrade)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(options));
	bool		is_witness = ctl_is_witness(options->data_directory);
	bool		possible;

	upgrade->user = upgrade->sockets = pg_strdup("");
	if (connection != NULL)
		upgrade->user = pg_strdup(PQuser(connection));
	possible = connection != NULL &&
		(is_witness || (check_primary(options, upgrade, connection) && ctl_check_space_for_copy(upgrade))) &&
		prepare(upgrade, connection);
	if (possible)
		ctl_plan_standby_slots(connection);
	PQfinish(connection);
	if (possible)
		printf("The %s will run PostgreSQL %s, with %s in \"%s\".\nAll checks passed.\n",
			   is_witness ? "witness" : "standby", upgrade->major,
			   is_witness ? "an empty database" : "a new copy of the primary", upgrade->new_directory);
	if (possible && !options->check &&
		ctl_confirm_local(options, is_witness ? "Restart the witness, {server}, now?" :
						  "Stop the standby, {server}, and copy the primary now?") &&
		ctl_record_upgrade(upgrade, CTL_UPGRADE_BEGUN) && leave_old_data(options, upgrade))
		return finish(options, upgrade);
	return abort_upgrade(options, upgrade, possible);
}

/* pg_upgrade makes a database with another system identifier, of whatever version it is. */
static bool
check_primary(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection)
{
	static const char *const identifier = "SELECT system_identifier FROM pg_catalog.pg_control_system()";
	CtlSource	source;
	char	   *own;
	char	   *its;
	bool		upgraded;
	bool		same;

	if (ctl_follows_source(options->data_directory))
	{
		pg_log_error("a standby cluster must have the major version of its source");
		pg_log_error_hint("Promote the cluster first, or create it again after the source was upgraded.");
		return false;
	}
	if (!ctl_find_source(options, options->timeout_seconds, false, &source))
		return false;
	own = ctl_value(ctl_query(connection, identifier, 0, NULL, NULL));
	its = ctl_value(ctl_try_query(source.connection, identifier, 0, NULL, CTL_LONG_SECONDS));
	upgraded = own != NULL && its != NULL && strcmp(its, own) != 0;
	same = PQserverVersion(source.connection) / 10000 == strtol(upgrade->major, NULL, 10);
	if (!upgraded)
	{
		pg_log_error("the primary has not been upgraded yet");
		pg_log_error_hint("Run this command on member %s first (%s).", source.node, source.address);
	}
	else if (!same)
		pg_log_error("the primary runs PostgreSQL %d, and \"%s\" has PostgreSQL %s",
					 PQserverVersion(source.connection) / 10000, upgrade->bindir, upgrade->major);
	ctl_forget_source(&source);
	return upgraded && same;
}

static bool
leave_old_data(const CtlOptions *options, CtlUpgrade *upgrade)
{
	return (ctl_is_witness(upgrade->directory) ?
			ctl_prepare_witness(ctl_program_of(upgrade->bindir, "postgres"), psprintf("%s/data", upgrade->work)) :
			ctl_empty_new_database(upgrade)) &&
		stop_old_server(options) && ctl_switch_databases(upgrade, 0) &&
		ctl_record_upgrade(upgrade, CTL_UPGRADE_STARTED);
}

/* ----------------------------------------------------------------
 * The new server
 * ----------------------------------------------------------------
 */

/* Can be repeated. */
static int
finish(const CtlOptions *options, CtlUpgrade *upgrade)
{
	CtlOptions	there = *options;
	bool		updated;

	there.data_directory = upgrade->new_directory;
	ctl_use_programs(upgrade->bindir);
	if (!start_new_server(&there, upgrade) ||
		!(upgrade->follows ? wait_until(&there, follows, "stream from the primary") : ctl_wait_until_primary(&there)))
	{
		pg_log_error_hint("See the server log, and retry the command to finish the upgrade.");
		return CTL_FAILED;
	}
	updated = upgrade->follows || ctl_update_extensions(upgrade);
	if ((upgrade->paused && !resume_cluster(&there)) || !ctl_record_upgrade(upgrade, CTL_UPGRADE_DONE))
		return CTL_FAILED;
	ctl_remove_old_state_files(upgrade);
	printf("Done.  This server runs PostgreSQL %s, with its data in \"%s\", and %s.\n", upgrade->major,
		   upgrade->new_directory, !upgrade->follows ? "is the primary" :
		   ctl_is_witness(upgrade->new_directory) ? "is a witness" : "streams from the primary");
	if (upgrade->old_unit[0] != '\0' && upgrade->unit[0] == '\0')
		printf("Change the service \"%s\": it must start PostgreSQL %s with this directory.\n", upgrade->old_unit, upgrade->major);
	ctl_progress("When you no longer need the old data, remove \"%s\".\n", upgrade->directory);
	if (!upgrade->follows)
		ctl_analyze(upgrade);
	(void) ctl_remove_work(upgrade);
	if (updated)
		return CTL_OK;

	/*
	 * an extension's old SQL may not work with its new library, so a script
	 * must not continue unaware
	 */
	pg_log_error("the server was upgraded and accepts writes, but not all extensions could be updated");
	pg_log_error_hint("Update them as the messages above say.  Then run \"pgraftctl upgrade\" on the other members.");
	return CTL_FAILED;
}

/* A supervisor of the old server starts the new one (ctl_await_upgrade). */
static bool
start_new_server(const CtlOptions *options, const CtlUpgrade *upgrade)
{
	const char *directory = options->data_directory;
	char	   *copy[] = {
		ctl_find_program("pgraftctl"), "rejoin", "--yes", "--no-start", "-t", psprintf("%d", options->timeout_seconds),
		"-D", unconstify(char *, directory), NULL
	};

	if (ctl_server_is_running(directory))
		return true;
	if (is_supervised(upgrade->directory) || is_supervised(directory))
		return wait_until(options, ctl_server_is_running, "start");
	if (upgrade->follows && ctl_repair_was_interrupted(directory) && ctl_run(copy) != 0)
		return false;
	ctl_progress("Starting PostgreSQL %s ...\n", upgrade->major);

	/* "pg_ctl restart" needs the options of a start before */
	return strncmp(ctl_manager_command(directory, upgrade->unit, "start"), "pg_ctl ", 7) == 0 ?
		ctl_start_server(directory, NULL, options->timeout_seconds) == CTL_OK :
		ctl_restart_managed(directory, upgrade->unit, options->timeout_seconds);
}

static bool
wait_until(const CtlOptions *options, bool (*condition) (const char *data_directory),
		   const char *what)
{
	return ctl_await_server(options->data_directory, condition, options->timeout_seconds * 1000L) ||
		ctl_fail("the server in \"%s\" did not %s in time", options->data_directory, what);
}

static bool
follows(const char *data_directory)
{
	CtlOwn		own;

	ctl_poll_own(data_directory, &own);
	return own.follows || (own.role != NULL && strcmp(own.role, "witness") == 0);
}

static bool
resume_cluster(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(options));
	bool		done = connection != NULL && ctl_succeeded(ctl_query(connection, "SELECT pgraft_resume()", 0, NULL, NULL));

	PQfinish(connection);
	return done;
}

/* ----------------------------------------------------------------
 * The way back
 * ----------------------------------------------------------------
 */

/* Ends a command that has started no new server.  Only a successful --check is not a failure. */
static int
abort_upgrade(const CtlOptions *options, CtlUpgrade *upgrade, bool possible)
{
	if (upgrade->exists)
		(void) undo(options, upgrade);
	else
		(void) ctl_remove_work(upgrade);
	return possible && options->check ? CTL_OK : CTL_FAILED;
}

/* Each step can be repeated.  Exit code. */
static int
undo(const CtlOptions *options, CtlUpgrade *upgrade)
{
	const char *directory = upgrade->directory;

	ctl_progress("Undoing all changes ...\n");

	/* a supervisor starts the server as soon as the journal allows it */
	if ((upgrade->state == CTL_UPGRADE_BEGUN && !ctl_switch_back(upgrade)) ||
		!ctl_record_upgrade(upgrade, CTL_UPGRADE_NONE) ||
		(!ctl_server_is_running(directory) && !is_supervised(directory) &&
		 !ctl_restart_managed(directory, upgrade->old_unit, options->timeout_seconds)) ||
		!wait_until(options, ctl_has_started, "start") ||
		(!upgrade->follows && !ctl_wait_until_primary(options)) ||
		(upgrade->paused && !resume_cluster(options)) || !ctl_forget_upgrade(upgrade))
	{
		pg_log_error_hint("To try again, run \"%s upgrade --undo -D %s\".", ctl_program(), ctl_shell_word(directory));
		return CTL_FAILED;
	}
	printf("The server in \"%s\" runs as before.\n", directory);
	return CTL_OK;
}

static bool
is_supervised(const char *data_directory)
{
	int			fd = open(ctl_paths(data_directory)->lock, O_RDWR | O_CLOEXEC);
	bool		used = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;

	if (fd >= 0)
		close(fd);				/* and the lock is gone */
	return used;
}

bool
ctl_await_upgrade(const CtlOptions *options)
{
	CtlUpgrade	upgrade;

	while (ctl_read_upgrade(options->data_directory, &upgrade))
	{
		if (!upgrade.exists || upgrade.state == CTL_UPGRADE_NONE)
			return true;
		if (ctl_end_requested)
			return false;
		if (upgrade.state == CTL_UPGRADE_BEGUN)
			undo_if_abandoned(&upgrade);
		else
			supervise_new_server(options, &upgrade);
		ctl_pause(CTL_POLL_MS);
	}
	return false;
}

/* The server is needed again at once.  The cluster stays paused until "upgrade" is called again. */
static void
undo_if_abandoned(CtlUpgrade *upgrade)
{
	int			fd = open(upgrade->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0)
	{
		pg_log_warning("an upgrade of the server in \"%s\" was interrupted, undoing it", upgrade->directory);
		pg_log_warning_hint("To end the pause of the cluster, run \"%s upgrade --undo -D %s\".", ctl_program(),
							ctl_shell_word(upgrade->directory));
		if (ctl_switch_back(upgrade))
			(void) ctl_record_upgrade(upgrade, CTL_UPGRADE_NONE);
	}
	if (fd >= 0)
		close(fd);				/* and the lock is gone */
}

/* As this process, so that its service continues. */
static void
supervise_new_server(const CtlOptions *options, const CtlUpgrade *upgrade)
{
	char	   *argv[] = {
		ctl_program_of(upgrade->bindir, "pgraftctl"), "run", "-D", upgrade->new_directory,
		"-t", psprintf("%d", options->timeout_seconds), NULL
	};

	pg_log_info("the server was upgraded, and its data is in \"%s\" now", upgrade->new_directory);
	pg_log_info("change the service that runs this command to \"%s run -D %s\"", argv[0], ctl_shell_word(upgrade->new_directory));
	ctl_exec(argv);
	pg_log_error("could not execute \"%s\": %m", argv[0]);
}
