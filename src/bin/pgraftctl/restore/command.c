/*-------------------------------------------------------------------------
 *
 * command.c
 *	  pgraftctl restore: lets the cluster continue with the data of a member that was
 *	  restored to a point in time.
 *
 * With a target, it first restores a backup of pgBackRest (in_place.c).  Otherwise the administrator has
 * restored one into the member's data directory, and created recovery.signal.  This command orders the
 * restore (order.c), starts the server, waits until recovery has ended, and completes the restore
 * (completion.c).  Each failure withdraws the order.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "repair/repair.h"
#include "restore/order.h"
#include "server/gate.h"
#include "util/spawn.h"

#define RECOVERY_SECONDS (7 * 24 * 3600)	/* in effect, no limit */

static int	run_restore(CtlOptions *options);
static int	restore_backup(CtlOptions *options, const CtlIdentity *identity);
static int	accept_restored(const CtlOptions *options, const CtlIdentity *identity);
static void check_target_time(const CtlOptions *options, const CtlIdentity *identity);
static bool may_miss_timeline(const char *data_directory);
static bool make_ready(const CtlOptions *options, const CtlIdentity *identity, bool has_target);
static int	take_over(const CtlOptions *options);
static int	give_up(const CtlOptions *options);
static void print_target(const char *data_directory);
static bool recover_to_target(const CtlOptions *options);
static bool find_restored(const char *data_directory, uint32 *timeline);
static bool check_end(const CtlOptions *options, uint32 timeline, uint32 *saved);

const CtlCommand ctl_cmd_restore = {
	.name = "restore",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "restore the cluster to a point in time",
	.details = "With `--target-time`, it chooses a backup of pgBackRest, checks the archive, stops the server in `DIR`, "
	"and recovers it to that time (PITR).  That server becomes the primary.  The other members get its data, and lose "
	"anything newer.  Meanwhile no client can commit.  If no majority is running, start it when the command says so.\n"
	"Without that option, it continues after you have restored a backup into `DIR` with `recovery.signal` and a "
	"recovery target.  When recovery has ended, it comments out the `recovery_target` settings.",
	.example = "restore --cluster 17/main --target-time '2030-01-31 14:30:00+00'",
	.see = "[restore to a point in time](../operate/restore.md#restore-to-a-point-in-time)",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_TARGET, &ctl_opt_allow_gap, &ctl_opt_reason, &ctl_opt_timeout,
		&ctl_opt_yes
	},
	.server = CTL_FINDS_SERVER,
	.run = run_restore
};

static int
run_restore(CtlOptions *options)
{
	bool		has_target = ctl_has_target(&ctl_given_target);
	CtlLocalMember member;

	if (!has_target && (ctl_given_target.timeline != 0 || ctl_given_target.backup != NULL))
		return ctl_wrong_usage("options --target-timeline and --backup need --target-time or another target");
	ctl_exit_unless(ctl_check_not_root());
	if (has_target)
	{
		ctl_inspect_member(options->data_directory, &member);
		return restore_backup(options, &member.identity);
	}
	ctl_exit_unless(ctl_prepare_member(options->data_directory, PGRAFT_FOR_RESTORE, &member) &&
					!ctl_refuse_witness(options->data_directory));
	return accept_restored(options, &member.identity);
}

/* Restores a backup, and makes the server the primary.  Returns the exit code. */
static int
restore_backup(CtlOptions *options, const CtlIdentity *identity)
{
	const char *directory = options->data_directory;
	CtlOptions	patient = *options;
	CtlRecovery recovery;
	bool		is_ready;

	patient.timeout_seconds = Max(options->timeout_seconds, RECOVERY_SECONDS);
	if (!ctl_restore_member(options, identity,
							"This restores {server}, and all members lose each transaction after the target.  Continue?",
							&recovery, &is_ready))
		return CTL_FAILED;
	ctl_progress("Replaying the archive ...\n");
	if (recover_to_target(&patient))
		return is_ready || make_ready(options, identity, true) ? take_over(options) : give_up(options);
	if (!ctl_end_requested && ctl_recovery_has_died(directory))
	{
		pg_log_error("recovery has failed, and the other members keep their data");
		ctl_explain_missed_target(&recovery, false);
	}
	return give_up(options);
}

/* Makes a server the primary that the administrator has restored.  Returns the exit code. */
static int
accept_restored(const CtlOptions *options, const CtlIdentity *identity)
{
	const char *directory = options->data_directory;
	const char *abandoned = NULL;
	uint32		timeline;
	bool		has_target;

	if (!find_restored(directory, &timeline))
	{
		pg_log_error("the data in \"%s\" was not restored to a point in time", directory);
		pg_log_error_hint("With pgBackRest, add --target-time.  Otherwise stop the server, restore a backup into this directory with \"recovery.signal\" and a recovery target, and retry the command.");
		return CTL_FAILED;
	}
	has_target = timeline == 0 ? ctl_read_target(directory) != NULL : ctl_was_restored(directory, timeline);
	if (timeline == 0)
		print_target(directory);
	if (timeline == 0 && has_target)
		abandoned = ctl_find_abandoned_timelines(directory);
	if (abandoned != NULL && !may_miss_timeline(directory))
		ctl_warn_of_abandoned_timelines(abandoned);
	if (timeline == 0)
		check_target_time(options, identity);
	ctl_warn_of_slots_at_restore(directory);
	ctl_exit_unless(ctl_confirm_local(options, "All members will continue with the data of {server}, and lose what is newer.  Continue?") &&
					ctl_flush_data(directory) &&
					ctl_remove_file(pgraft_member_file_path(identity->directory,
															PGRAFT_FILE_CHECKSUM_FAILED)) &&
					ctl_begin_order(options, identity, timeline));
	if (recover_to_target(options))
		return make_ready(options, identity, has_target) ? take_over(options) : give_up(options);
	if (!ctl_end_requested && ctl_recovery_has_died(directory))
	{
		pg_log_error("recovery has failed, and the other members keep their data");
		pg_log_error_hint("Check the recovery target, \"restore_command\" and the files in the archive, restore the backup again, and retry the command.");
		if (abandoned != NULL)
			pg_log_error_hint("If the target lies on timeline %s, set \"recovery_target_timeline\" to that number.", abandoned);
	}
	return give_up(options);
}

/* Warns if the administrator's "recovery_target_time" is in a period with a wrong clock. */
static void
check_target_time(const CtlOptions *options, const CtlIdentity *identity)
{
	const char *time = ctl_peek_setting(options->data_directory, "recovery_target_time");
	CtlSearch	search;

	if (time == NULL || time[0] == '\0')
		return;
	search = ctl_search_for_restore(options, identity);
	search.seconds = CTL_ANSWER_SECONDS;
	(void) ctl_search_primary(&search);
	ctl_warn_of_wrong_clock(search.connection, options->data_directory, time);
	PQfinish(search.connection);
}

/* Returns whether recovery follows the latest timeline up to a time. */
static bool
may_miss_timeline(const char *data_directory)
{
	const char *time = ctl_peek_setting(data_directory, "recovery_target_time");
	const char *timeline = ctl_peek_setting(data_directory, "recovery_target_timeline");

	return time != NULL && time[0] != '\0' && timeline != NULL && strcmp(timeline, "latest") == 0;
}

/* Awaits the order, checks the recovered data, secures the newest commits, and lets the server continue. */
static bool
make_ready(const CtlOptions *options, const CtlIdentity *identity, bool has_target)
{
	const char *directory = options->data_directory;
	uint32		timeline;
	uint32		saved = 0;

	if (!ctl_await_order(options, identity, &timeline))
		return false;
	if (has_target ? may_miss_timeline(directory) &&
		!ctl_check_followed_timeline(directory, timeline, options->allow_data_loss) :
		!check_end(options, timeline, &saved))
		return false;
	if (has_target)
		saved = ctl_secure_commits(options, identity);
	return !ctl_end_requested && ctl_renew_request(PGRAFT_RESTORE_READY, timeline, saved);
}

/* Waits until the recovered server is the primary.  Returns the exit code. */
static int
take_over(const CtlOptions *options)
{
	int			code = ctl_complete_restore(options);

	if (code == CTL_FAILED)
		ctl_print_way_back(options->data_directory);
	return ctl_resume_supervision(options->data_directory, options->timeout_seconds, code);
}

/* Withdraws the order after a failure or a signal, and ends a cancelled recovery.  Returns the exit code. */
static int
give_up(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	bool		is_cancelled = ctl_end_requested;

	if (ctl_withdraw_order() == PGRAFT_ORDER_CARRIED_OUT)
	{
		ctl_end_requested = false;
		ctl_progress("The cluster has already chosen the restored data, so the restore can no longer be cancelled.\n");
		return take_over(options);
	}
	if (ctl_restore_may_complete())
	{
		pg_log_error("the restore may have been interrupted too late to cancel it");
		pg_log_error_hint("To see the outcome once there is a majority, run \"%s status\".", ctl_program());
		return CTL_UNKNOWN;
	}
	if (is_cancelled)
	{
		if (ctl_has_supervisor_lock() && ctl_server_is_running(directory) && !ctl_vote_may_be_needed())
			(void) ctl_stop_server(directory);
		pg_log_error("the restore was cancelled, and the other members keep their data");
		pg_log_error_hint("Repeat the command, with the same or another target.");
	}
	ctl_print_way_back(directory);
	return CTL_FAILED;
}

/* It may be left from an earlier restore, or commented out after one. */
static void
print_target(const char *data_directory)
{
	const char *target = ctl_read_target(data_directory);

	if (ctl_peek_setting(data_directory, "recovery_target") == NULL)
		printf("The recovery target is unknown, because PostgreSQL cannot read the configuration files.\n");
	else if (target != NULL)
		printf("Recovery ends at %s", target);
	else
		printf("There is no recovery target, so recovery ends at the first WAL file that the archive lacks.\n");
	fflush(stdout);
}

/* False after a message. */
static bool
recover_to_target(const CtlOptions *options)
{
	PGconn	   *connection;
	bool		reached;

	if (!ctl_start_member(options->data_directory, PGRAFT_FOR_RESTORE, NULL, options->timeout_seconds))
		return false;
	connection = ctl_wait_for_own(options);
	reached = connection != NULL && ctl_has_reached_target(connection, options);
	PQfinish(connection);
	return reached;
}

/* Whether recovery has ended at a target, on that timeline, or will (0). */
static bool
find_restored(const char *data_directory, uint32 *timeline)
{
	bool		running = ctl_server_is_running(data_directory);
	bool		follows = running && ctl_exists(data_directory, "standby.signal");
	CtlOwn		own;
	PgraftRestoreRequest request;
	ControlFileData control = {0};

	*timeline = 0;
	if (!follows && ctl_is_restoring(data_directory))
		return true;
	memset(&own, 0, sizeof(own));
	if (running)
		ctl_poll_own(data_directory, &own);
	if (own.timeline == 0 && ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD)
		pg_fatal("file \"%s\" is missing, unreadable or damaged", ctl_paths(data_directory)->control_file);
	*timeline = own.timeline != 0 ? own.timeline : control.checkPointCopy.ThisTimeLineID;

	/*
	 * only the request of an earlier command shows a recovery without a
	 * target
	 */
	(void) ctl_read_restore_request(ctl_consensus_directory(data_directory), &request);
	if (!pgraft_is_restore_request(&request) || request.timeline == 0)
		return ctl_was_restored(data_directory, *timeline);
	*timeline = request.timeline;
	return true;
}

/*
 * Looks for later WAL in the archive and on the other members, after a recovery without a target.  Sets
 * *saved to the member that must save its data.  Returns false after an error message.
 */
static bool
check_end(const CtlOptions *options, uint32 timeline, uint32 *saved)
{
	const char *directory = options->data_directory;
	uint64		end;
	char	   *missing;
	char	   *later = ctl_find_archive_gap(directory, timeline, &end, &missing);
	PGconn	   *connection;

	if (later != NULL && !options->allow_data_loss)
	{
		pg_log_error("recovery has ended at a gap: the archive lacks %s, but has %s", missing, later);
		pg_log_error_detail("The other members keep their data.");
		pg_log_error_hint("Put the missing file into the archive, and restore the backup again.  To lose what follows the gap, run: %s restore --allow-data-loss -D %s",
						  ctl_program(), ctl_shell_word(directory));
		return false;
	}
	if (later != NULL)
		pg_log_warning("recovery has ended at a gap: the archive lacks %s, but has %s", missing, later);
	connection = ctl_connect_to_own(directory);
	*saved = ctl_find_later_wal(connection, end);
	PQfinish(connection);
	return true;
}
