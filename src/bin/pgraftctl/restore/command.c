/*-------------------------------------------------------------------------
 *
 * command.c
 *	  pgraftctl restore: lets the cluster continue with the data of a member that was
 *	  restored to a point in time.
 *
 * With --target-time, it first restores a backup of pgBackRest (in_place.c).  Otherwise the administrator
 * has restored one into the member's data directory, and created recovery.signal.  This command leaves a
 * request in the consensus directory, starts the server and waits until recovery has ended.  The server
 * does the rest (src/ha/restored.c): it becomes the primary as soon as there is a majority.
 *
 * So the command can come before the other members are started, and can be repeated.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/cli.h"
#include "cluster/release.h"
#include "repair/repair.h"
#include "restore/restore.h"
#include "server/gate.h"
#include "util/spawn.h"

#define ALONE_MS 3000			/* without a leader, until the others count as
								 * absent */
#define RECOVERY_SECONDS (7 * 24 * 3600)	/* in effect, no limit */

static int	run_restore(CtlOptions *options);
static int	restore_backup(CtlOptions *options);
static int	cancel(const char *data_directory);
static int	accept_restored(const CtlOptions *options);
static bool may_miss_timeline(const char *data_directory);
static int	take_over(const CtlOptions *options);
static void withdraw_request(const char *data_directory);
static void report_failure(const char *data_directory);
static void print_way_back(const char *data_directory);
static void print_target(const char *data_directory);
static bool recover_to_target(const CtlOptions *options);
static bool find_restored(const char *data_directory, uint32 *timeline);
static uint32 unchecked_timeline(const char *data_directory);
static bool awaits_check(const char *data_directory);
static bool check_end(const CtlOptions *options);
static int	wait_for_role(const CtlOptions *options);
static bool is_alone(const char *data_directory);

const CtlCommand ctl_cmd_restore = {
	.name = "restore",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "restore the cluster to a point in time",
	.details = "With `--target-time`, it chooses a backup of pgBackRest, checks the archive, stops the server in `DIR`, "
	"and recovers it to that time (PITR).  That server becomes the primary.  The other members get its data, and lose "
	"anything newer.  They may be running, or you can start them afterwards.\n"
	"Without that option, it continues after you have restored a backup into `DIR` with `recovery.signal` and a "
	"recovery target.  When recovery has ended, it comments out the `recovery_target` settings.",
	.example = "restore --cluster 17/main --target-time '2030-01-31 14:30:00+00'",
	.see = "[restore to a point in time](../operate/restore.md#restore-to-a-point-in-time)",
	.options = {CTL_OPTS_SERVER, CTL_OPTS_TARGET, &ctl_opt_allow_gap, &ctl_opt_timeout, &ctl_opt_yes},
	.server = CTL_FINDS_SERVER,
	.run = run_restore
};

static int
run_restore(CtlOptions *options)
{
	if (ctl_has_target(&ctl_given_target))
		return restore_backup(options);
	if (ctl_given_target.timeline != 0 || ctl_given_target.backup != NULL)
		return ctl_wrong_usage("options --target-timeline and --backup need --target-time or another target");
	return accept_restored(options);
}

/* Restores a backup, and makes the server the primary.  Returns the exit code. */
static int
restore_backup(CtlOptions *options)
{
	CtlOptions	patient = *options;
	CtlRecovery recovery;
	bool		has_recovered;
	bool		was_interrupted;

	patient.timeout_seconds = Max(options->timeout_seconds, RECOVERY_SECONDS);
	ctl_exit_unless(ctl_restore_in_place(options, "This restores {server}, and all members lose each transaction after the target.  Continue?",
										 &recovery) &&
					ctl_request_restore(options->data_directory, PGRAFT_RESTORE_ALWAYS, 0, 0));
	ctl_end_on_signals();
	ctl_progress("Replaying the archive ...\n");
	has_recovered = recover_to_target(&patient);
	(void) signal(SIGINT, SIG_DFL);
	(void) signal(SIGTERM, SIG_DFL);
	was_interrupted = ctl_end_requested;
	ctl_end_requested = false;
	if (was_interrupted && ctl_exists(options->data_directory, "recovery.signal"))
		return cancel(options->data_directory);
	if (has_recovered || was_interrupted)
	{
		ctl_progress("Recovery has ended, so the restore can no longer be cancelled.\n");
		return take_over(options);
	}
	if (ctl_recovery_has_died(options->data_directory))
	{
		report_failure(options->data_directory);
		ctl_explain_missed_target(&recovery, false);
		print_way_back(options->data_directory);
	}
	return CTL_FAILED;
}

/* Stops the recovery, which would otherwise replace the cluster's data unattended.  Returns the exit code. */
static int
cancel(const char *data_directory)
{
	withdraw_request(data_directory);
	if (ctl_stop_server(data_directory) != CTL_OK || !ctl_exists(data_directory, "recovery.signal"))
	{
		pg_log_error("the restore may have been interrupted too late to cancel it");
		pg_log_error_hint("\"pgraftctl status\" on another member shows which member is the primary.");
		return CTL_UNKNOWN;
	}
	pg_log_error("the restore was cancelled, and the other members keep their data");
	pg_log_error_hint("Repeat the command, with the same or another target.");
	print_way_back(data_directory);
	return CTL_FAILED;
}

/* Makes a server the primary that the administrator has restored.  Returns the exit code. */
static int
accept_restored(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	const char *abandoned = NULL;
	CtlLocalMember member;
	uint32		timeline;
	bool		needs_check;

	ctl_exit_unless(ctl_prepare_member(directory, PGRAFT_FOR_RESTORE, &member) &&
					!ctl_refuse_witness(directory));
	if (!find_restored(directory, &timeline))
	{
		pg_log_error("the data in \"%s\" was not restored to a point in time", directory);
		pg_log_error_hint("With pgBackRest, add --target-time.  Otherwise stop the server, restore a backup into this directory with \"recovery.signal\" and a recovery target, and retry the command.");
		return CTL_FAILED;
	}
	if (timeline == 0)
		print_target(directory);
	if (timeline == 0 && ctl_read_target(directory) != NULL)
		abandoned = ctl_find_abandoned_timelines(directory);
	if (abandoned != NULL && !may_miss_timeline(directory))
		ctl_warn_of_abandoned_timelines(abandoned);
	needs_check = timeline == 0 ?
		ctl_read_target(directory) == NULL || (abandoned != NULL && may_miss_timeline(directory)) :
		timeline == unchecked_timeline(directory) || may_miss_timeline(directory);
	ctl_warn_of_slots_at_restore(directory);
	ctl_exit_unless(ctl_confirm_local(options, "All members will continue with the data of {server}, and lose what is newer.  Continue?") &&
					ctl_request_restore(directory, needs_check ?
										PGRAFT_RESTORE_CHECK : PGRAFT_RESTORE_ALWAYS, timeline, 0));
	if (recover_to_target(options))
		return !needs_check || check_end(options) ? take_over(options) : CTL_FAILED;
	if (ctl_recovery_has_died(directory))
	{
		report_failure(directory);
		pg_log_error_hint("Check the recovery target, \"restore_command\" and the files in the archive, restore the backup again, and retry the command.");
		if (abandoned != NULL)
			pg_log_error_hint("If the target lies on timeline %s, set \"recovery_target_timeline\" to that number.", abandoned);
		print_way_back(directory);
	}
	return CTL_FAILED;
}

/* Returns whether recovery follows the latest timeline up to a time. */
static bool
may_miss_timeline(const char *data_directory)
{
	const char *time = ctl_peek_setting(data_directory, "recovery_target_time");
	const char *timeline = ctl_peek_setting(data_directory, "recovery_target_timeline");

	return time != NULL && time[0] != '\0' && timeline != NULL && strcmp(timeline, "latest") == 0;
}

/* Waits until the recovered server is the primary.  Returns the exit code. */
static int
take_over(const CtlOptions *options)
{
	ctl_forget_target(options->data_directory);
	return ctl_resume_supervision(options->data_directory, options->timeout_seconds, wait_for_role(options));
}

/* Withdraws the request, because the next backup in this directory may be restored for another purpose. */
static void
withdraw_request(const char *data_directory)
{
	(void) unlink(pgraft_member_file_path(ctl_consensus_directory(data_directory), PGRAFT_FILE_RESTORED));
}

static void
report_failure(const char *data_directory)
{
	withdraw_request(data_directory);
	pg_log_error("recovery has failed, and the other members keep their data");
}

static void
print_way_back(const char *data_directory)
{
	pg_log_error_hint("To make this server a standby instead, run: %s rejoin --force -D %s", ctl_program(),
					  ctl_shell_word(data_directory));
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
	ControlFileData control = {0};

	*timeline = 0;
	if (!follows && ctl_exists(data_directory, "recovery.signal"))
		return true;
	memset(&own, 0, sizeof(own));
	if (running)
		ctl_poll_own(data_directory, &own);
	if (own.timeline == 0 && ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD)
		pg_fatal("file \"%s\" is missing, unreadable or damaged", ctl_paths(data_directory)->control_file);
	*timeline = own.timeline != 0 ? own.timeline : control.checkPointCopy.ThisTimeLineID;
	if (unchecked_timeline(data_directory) != 0)
		*timeline = unchecked_timeline(data_directory);
	return ctl_was_restored(data_directory, *timeline) || *timeline == unchecked_timeline(data_directory);
}

/*
 * Returns the timeline of restored data that waits for check_end(), or 0.  The server adds it to the
 * request.
 */
static uint32
unchecked_timeline(const char *data_directory)
{
	PgraftRestoreRequest request;

	(void) ctl_read_restore_request(ctl_consensus_directory(data_directory), &request);
	return request.kind == PGRAFT_RESTORE_CHECK ? request.timeline : 0;
}

/* Returns whether the server waits for check_end().  If it has a leader, it first restarts as a standby. */
static bool
awaits_check(const char *data_directory)
{
	CtlOwn		own;

	ctl_poll_own(data_directory, &own);
	return unchecked_timeline(data_directory) != 0 && own.role != NULL &&
		(strcmp(own.role, "sealed") == 0 || is_alone(data_directory));
}

/*
 * Checks the timeline of a recovery with a target time.  For one without a target, looks for later WAL in the
 * archive and on the other members.  Then lets the server continue.  Returns false after an error message.
 */
static bool
check_end(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	PGconn	   *connection;
	uint32		timeline;
	uint32		saved;
	uint64		end;
	char	   *missing;
	char	   *later;

	if (!ctl_await_server(directory, awaits_check,
						  "recovery to reach its target", CTL_SECONDS(options->timeout_seconds)))
		return ctl_fail("the server in \"%s\" has not ended its recovery yet, so retry the command later", directory);
	timeline = unchecked_timeline(directory);
	if (may_miss_timeline(directory))
		return ctl_check_followed_timeline(directory, timeline, options->allow_data_loss) &&
			ctl_request_restore(directory, PGRAFT_RESTORE_ALWAYS, timeline, 0);
	later = ctl_find_archive_gap(directory, timeline, &end, &missing);
	if (later != NULL && !options->allow_data_loss)
	{
		pg_log_error("recovery has ended at a gap: the archive lacks %s, but has %s", missing, later);
		pg_log_error_detail("The other members keep their data.");
		pg_log_error_hint("Put the missing file into the archive, and restore the backup again.  To lose what follows the gap, run: %s restore --allow-data-loss -D %s",
						  ctl_program(), ctl_shell_word(directory));
		print_way_back(directory);
		return false;
	}
	if (later != NULL)
		pg_log_warning("recovery has ended at a gap: the archive lacks %s, but has %s", missing, later);
	connection = ctl_connect_to_own(directory);
	saved = ctl_find_later_wal(connection, end);
	PQfinish(connection);
	return ctl_request_restore(directory, PGRAFT_RESTORE_ALWAYS, timeline, saved);
}

static int
wait_for_role(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlWait		wait = ctl_begin_wait("this server to become the primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	CtlOwn		own;

	do
	{
		ctl_poll_own(directory, &own);
		if (own.is_primary && ctl_renew_login(directory))
		{
			PGconn	   *connection = ctl_connect_to_own(directory);

			ctl_update_old_objects(connection);
			PQfinish(connection);
			printf("Done.  This server is the primary, with the restored data.\n"
				   "The other members now repair themselves, or without a supervisor need \"pgraftctl rejoin\".  Then take a backup.\n");
			return CTL_OK;
		}
		if (is_alone(directory))
		{
			printf("The data is restored.  Start the other members now, with \"pgraftctl run\" or \"pgraftctl rejoin\".\n"
				   "This server becomes the primary when a majority is running, and the others get its data.\n"
				   "If you stop this server before then, and clients write on the others, repeat this command.\n");
			return CTL_OK;
		}
	} while (ctl_keep_waiting(&wait));
	pg_log_error("the data is restored, but this server did not become the primary in time");
	pg_log_error_hint("See \"pgraftctl status -D %s\".  The request stays in effect while the server runs, so it keeps trying.",
					  ctl_shell_word(options->data_directory));
	return CTL_FAILED;
}

/* Returns whether all calls for ALONE_MS have found no leader.  A failed query starts the count again. */
static bool
is_alone(const char *data_directory)
{
	static int64 since = 0;
	PGconn	   *connection = ctl_connect_to_own(data_directory);
	char	   *none = ctl_value(ctl_try_query(connection, "SELECT pgraft_get_leader() IS NULL", 0, NULL, CTL_ANSWER_SECONDS));

	PQfinish(connection);
	if (none == NULL || none[0] != 't')
		since = 0;
	else if (since == 0)
		since = ctl_now_ms();
	return since != 0 && ctl_now_ms() - since >= ALONE_MS;
}
