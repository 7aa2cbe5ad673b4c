/*-------------------------------------------------------------------------
 *
 * auto_repair.c
 *	  Performs and reports the steps of a repair that only "pgraftctl run" knows.
 *
 * If the cluster needs the server, a child process copies the primary beside the old data.  So the supervisor
 * can still restart the server meanwhile.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/auto_repair.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "supervise/supervise.h"

#define EXIT_NO_ROOM 4			/* of the child */

static void find_damage(CtlSupervisor *supervisor);
static void tell_leader(CtlSupervisor *supervisor, PgraftRepairerState state);
static int	copy_beside(void *argument);
static void report_turn(CtlSupervisor *supervisor);
static void advise(const char *data_directory, PgraftDamageRemedy remedy, const char *damage);

PgraftActionResult
ctl_perform_repair_action(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;

	switch (host->action.kind)
	{
		case PGRAFT_DO_FIND_DAMAGE:
			find_damage(supervisor);
			break;
		case PGRAFT_DO_DROP_REQUEST:
			(void) unlink(pgraft_member_file_path(host->consensus_directory, PGRAFT_FILE_REPAIR));
			break;
		case PGRAFT_DO_COUNT_COPY:
			/* a clone may still help where a backup does not */
			ctl_write_copies(host->consensus_directory,
							 (CtlCopies) {host->input.damage.copies + 1, !host->input.data.is_catching_up});
			break;
		case PGRAFT_DO_ASK_TURN:
			tell_leader(supervisor,
						host->action.lacks_room ? PGRAFT_REPAIRER_LACKS_ROOM : PGRAFT_REPAIRER_ASKS);
			break;
		case PGRAFT_DO_WITHDRAW:
			tell_leader(supervisor, PGRAFT_REPAIRER_DONE);
			supervisor->reported_turn = PGRAFT_TURN_NONE;
			break;
		case PGRAFT_DO_COPY_BESIDE:
			ctl_spawn_function(&supervisor->copier, copy_beside, host);
			break;
		case PGRAFT_DO_SAVE_DATA:
			ctl_notify_systemd(supervisor, "STATUS=repairing the server with the primary's data");
			return ctl_perform_action(host);
		case PGRAFT_DO_EXCHANGE:
			printf("Replacing the data in \"%s\" by the copy ...\n", host->directory);
			(void) ctl_remove_backup_marker(host->directory);
			supervisor->copier.pid = 0;
			return ctl_result_of(ctl_exchange_data(host->directory, host->consensus_directory));
		default:
			return ctl_perform_action(host);
	}
	return PGRAFT_ACTION_DONE;
}

/* Finds out whether damaged data has made the server fail. */
static void
find_damage(CtlSupervisor *supervisor)
{
	CtlPolicyHost *host = &supervisor->host;
	PgraftDamageFacts *facts = &host->input.damage;
	CtlCopies	copies = ctl_read_copies(host->consensus_directory);

	supervisor->damage = ctl_find_damage(host->directory, host->consensus_directory);
	facts->exists = supervisor->damage != NULL;
	facts->lacks_disk = facts->exists && ctl_lacks_disk(host->directory);
	facts->copies = copies.n;
	facts->copy_was_useless = copies.in_vain;
}

/* Sends the state to the leader, and waits for its first decision as long as the action allows. */
static void
tell_leader(CtlSupervisor *supervisor, PgraftRepairerState state)
{
	CtlPolicyHost *host = &supervisor->host;
	CtlRepairer repairer;

	ctl_init_repairer(&repairer, host->directory);
	repairer.leader = supervisor->leader;
	host->input.turn = ctl_await_turn(&repairer, state, host->action.ms);
	supervisor->leader = repairer.leader;
	supervisor->awaits = pgraft_turn_waits(host->input.turn) ? repairer.awaits : 0;
}

/* Copies the source in the child process, and returns its exit code. */
static int
copy_beside(void *argument)
{
	CtlPolicyHost *host = argument;
	char	   *id = ctl_read_member_id(host->directory);

	printf("Cloning \"%s\" beside its old data ...\n", host->directory);
	if (id != NULL && ctl_copy_beside(&host->copy, id, &host->source))
		return CTL_OK;
	return host->source.lacks_room ? EXIT_NO_ROOM : CTL_FAILED;
}

PgraftBesideState
ctl_copy_state(CtlSupervisor *supervisor)
{
	CtlChild   *copier = &supervisor->copier;

	if (copier->pid == 0)
		return PGRAFT_BESIDE_FAILED;
	if (!ctl_await_child(copier, 0))
		return PGRAFT_BESIDE_RUNNING;
	if (copier->code == CTL_OK)
		return PGRAFT_BESIDE_COMPLETE;
	return copier->code == EXIT_NO_ROOM ? PGRAFT_BESIDE_NO_ROOM : PGRAFT_BESIDE_FAILED;
}

void
ctl_cancel_copy(CtlSupervisor *supervisor)
{
	if (supervisor->copier.pid == 0)
		return;
	(void) ctl_end_child(&supervisor->copier, SIGTERM);
	supervisor->copier.pid = 0;
	ctl_discard_copy(supervisor->host.directory, NULL);
}

void
ctl_report_repair(CtlSupervisor *supervisor)
{
	const char *directory = supervisor->host.directory;
	const bool *notices = supervisor->host.action.notices;

	if (notices[PGRAFT_NOTICE_TURN])
		report_turn(supervisor);
	if (notices[PGRAFT_NOTICE_COPY_STALE])
		pg_log_info("the server in \"%s\" is not ready for its new copy, discarding the copy", directory);
	if (notices[PGRAFT_NOTICE_COPY_NEEDLESS])
		pg_log_info("the server in \"%s\" no longer needs a repair, discarding the copy", directory);
	if (notices[PGRAFT_NOTICE_COPY_OUTDATED])
		pg_log_info("the copy for the server in \"%s\" is outdated, discarding the copy", directory);
	if (notices[PGRAFT_NOTICE_DAMAGE])
		advise(directory, supervisor->host.action.remedy, supervisor->damage);
	if (notices[PGRAFT_NOTICE_UNREADABLE_REQUEST])
	{
		pg_log_error("file \"%s\" is damaged or cannot be read", ctl_repair_request_file(directory));
		pg_log_error_detail("This server may have data that the cluster lacks, so it is not repaired automatically.");
		pg_log_error_hint("If no repair has begun, remove that file.  To replace the data, run: %s rejoin -D %s",
						  ctl_program(), ctl_shell_word(directory));
	}
}

/* Logs what the repair waits for, once, or why it does not go the usual way. */
static void
report_turn(CtlSupervisor *supervisor)
{
	const char *data_directory = supervisor->host.directory;
	PgraftRepairMethod method = supervisor->host.action.method;
	int			turn = supervisor->host.input.turn;
	int			awaits = supervisor->awaits;

	if (method == PGRAFT_METHOD_WAIT && turn == supervisor->reported_turn &&
		awaits == supervisor->reported_awaits)
		return;
	supervisor->reported_turn = turn;
	supervisor->reported_awaits = awaits;
	if (method == PGRAFT_METHOD_BESIDE)
		pg_log_info("the cluster may need the server in \"%s\", so it runs until a new copy is complete",
					data_directory);
	else if (pgraft_turn_waits(turn))
		pg_log_info("the repair waits for member %d, because %s", awaits,
					turn == PGRAFT_TURN_KEEPS_VOTE ? "the majority needs this member's vote" :
					"the cluster needs this member's copy of the data");
	else if (turn == PGRAFT_TURN_UNANSWERED && method == PGRAFT_METHOD_WAIT)
		pg_log_info("the repair waits, because the cluster's leader does not answer");
	else if (turn == PGRAFT_TURN_NO_ROOM || turn == PGRAFT_TURN_UNANSWERED)
	{
		pg_log_warning("there is no room for a second copy in \"%s\", so the server is stopped for its repair",
					   data_directory);
		pg_log_warning_detail("The cluster needs this member's vote or its data, and lacks them until the repair is complete.");
	}
}

/* Reports the damage, and what is done about it. */
static void
advise(const char *data_directory, PgraftDamageRemedy remedy, const char *damage)
{
	static const char *const details[] = {
		[PGRAFT_DAMAGE_KEEP_RESTORED] = "Data that was restored from a backup is not replaced automatically.",
		[PGRAFT_DAMAGE_NEEDS_DISK] = "\"base\", \"global\", \"pg_wal\" or a tablespace is a link to a missing or empty directory.  Mount its disk.",
		[PGRAFT_DAMAGE_COPIES_FAIL] = "Copying the primary has not helped, so the data is not copied again.",
		[PGRAFT_DAMAGE_COPY] = "Its data is replaced as soon as another member is the primary."
	};

	pg_log_warning("the server in \"%s\" cannot start: %s", data_directory, damage);
	pg_log_warning_detail("%s", details[remedy]);
	if (remedy != PGRAFT_DAMAGE_COPY)
		pg_log_warning_hint("See the server log.  To copy the primary anyway, stop this supervisor and run: %s rejoin -D %s",
							ctl_program(), ctl_shell_word(data_directory));
}
