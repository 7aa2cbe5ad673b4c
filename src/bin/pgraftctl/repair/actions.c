/*-------------------------------------------------------------------------
 *
 * actions.c
 *	  Performs the actions of the supervisor policy that several commands need.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/actions.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/host.h"

static bool has_judged_backup(const char *data_directory);
static bool find_source(CtlPolicyHost *host, int seconds);
static PgraftActionResult check_repair(CtlPolicyHost *host, int seconds);
static bool await_comparison(CtlPolicyHost *host, int seconds);
static bool can_save_data(CtlPolicyHost *host);
static bool has_lease(const CtlSource *source);
static PgraftActionResult ask_to_stop(CtlPolicyHost *host);
static PgraftActionResult save_data(CtlPolicyHost *host);
static PgraftActionResult replace_data(CtlPolicyHost *host);

PgraftActionResult
ctl_perform_action(CtlPolicyHost *host)
{
	int			timeout = host->options->timeout_seconds;
	int			seconds = host->action.ms == PGRAFT_HOST_TIMEOUT ? timeout : host->action.ms / 1000;

	switch (host->action.kind)
	{
		case PGRAFT_DO_WAIT:
			ctl_pause(host->action.ms);
			break;
		case PGRAFT_DO_STOP:
			return ctl_result_of(!host->input.server.runs || ctl_stop_server(host->directory) == CTL_OK);
		case PGRAFT_DO_AWAIT_BACKUP:
			(void) ctl_await_server(host->directory, has_judged_backup, "the server to check the backup",
									CTL_SECONDS(timeout));
			break;
		case PGRAFT_DO_FIND_SOURCE:
			host->summary = "there is no primary to copy";
			return ctl_result_of(find_source(host, seconds));
		case PGRAFT_DO_CHECK_REWIND:
		case PGRAFT_DO_CHECK_CLONE:
			host->summary = "the primary cannot be copied now";
			return check_repair(host, seconds);
		case PGRAFT_DO_CHECK_RESTART:
			ctl_checkpoint_for_task(host->directory);
			host->obstacle = ctl_why_no_restart(host->directory);
			return ctl_result_of(host->obstacle == NULL);
		case PGRAFT_DO_CHECK_LEASE:
			return ctl_result_of(has_lease(&host->source));
		case PGRAFT_DO_ASK_TO_STOP:
			return ask_to_stop(host);
		case PGRAFT_DO_SAVE_DATA:
			host->summary = "the copy failed";
			return save_data(host);
		case PGRAFT_DO_REWIND:
		case PGRAFT_DO_RESTORE:
		case PGRAFT_DO_CLONE:
			return replace_data(host);
		case PGRAFT_DO_EXIT:
			break;
		default:
			pg_fatal("unexpected action of the supervisor policy: %d", (int) host->action.kind);
	}
	return PGRAFT_ACTION_DONE;
}

/* Returns whether a server with a restored backup has caught up, requested a repair, or exited. */
static bool
has_judged_backup(const char *data_directory)
{
	return !ctl_is_catching_up(data_directory) || !ctl_server_is_running(data_directory) ||
		ctl_read_repair_request(ctl_consensus_directory(data_directory)).status != PGRAFT_STATE_FILE_ABSENT;
}

/* Finds the source, and describes it to the policy.  Returns false after an error message. */
static bool
find_source(CtlPolicyHost *host, int seconds)
{
	const CtlSource *source = &host->source;
	PgraftSourceFacts *facts = &host->input.source;
	const char *id;

	memset(facts, 0, sizeof(*facts));
	if (!ctl_find_source(host->options, seconds, !host->action.needs_lease, &host->source))
		return false;
	id = ctl_read_member_id(host->directory);
	facts->epoch = source->epoch;
	facts->covered_epoch = source->lacks_epoch - 1;
	facts->timeline = source->timeline;
	facts->is_self = id != NULL && strcmp(id, source->node) == 0;
	facts->adds_checksums = host->input.data.has_request &&
		ctl_only_source_has_checksums(host->directory, source);
	return true;
}

/* Checks that the rewind or the clone can work.  It waits up to `seconds` for a busy source. */
static PgraftActionResult
check_repair(CtlPolicyHost *host, int seconds)
{
	const char *directory = host->directory;
	CtlSource  *source = &host->source;
	CtlPlan		plan;
	bool		remove_old = false;
	bool		is_possible;

	ctl_record_discarded_wal(directory, source);
	if (!ctl_check_major(directory, source) || !can_save_data(host))
		return PGRAFT_ACTION_FAILED;
	host->input.restore_deletes_data = host->action.kind == PGRAFT_DO_CHECK_CLONE && host->input.has_backup &&
		!ctl_can_restore_beside(directory, host->copy.delta);
	if (host->action.kind == PGRAFT_DO_CHECK_REWIND)
		is_possible = ctl_wait_while_busy(source, ctl_lacks_session, seconds);
	else
		is_possible = await_comparison(host, seconds) &&
			ctl_wait_while_busy(source, ctl_lacks_senders, seconds) &&
			ctl_plan_copy(directory, source->conninfo, ctl_read_member_id(directory), &plan, &remove_old);
	if (source->busy && !host->source_was_busy && seconds == 0)
		pg_log_info("waiting for a free connection to the primary");
	host->source_was_busy = source->busy;
	if (is_possible)
		return remove_old ? PGRAFT_ACTION_NO_ROOM : PGRAFT_ACTION_DONE;
	if (source->busy)
		return PGRAFT_ACTION_LATER;
	return ctl_confirm_primary(source) ? PGRAFT_ACTION_FAILED : PGRAFT_ACTION_SOURCE_LOST;
}

/* Repeats a failed comparison of the last record, once a session is free.  No copy counts without it. */
static bool
await_comparison(CtlPolicyHost *host, int seconds)
{
	CtlSource  *source = &host->source;

	if (!source->failed_comparison || ctl_repair_has_changed_data(host->directory))
		return true;
	if (!ctl_wait_while_busy(source, ctl_lacks_session, seconds))
		return false;
	(void) ctl_find_unaccepted_loss(host->directory, host->consensus_directory, source);
	return !source->failed_comparison;
}

/* Like ctl_can_keep_old_data(), and also gives the reason to the operator of a task. */
static bool
can_save_data(CtlPolicyHost *host)
{
	if (ctl_can_keep_old_data(host->directory))
		return true;
	host->summary = "there is no space to save the transactions that a failover has discarded";
	return false;
}

/* Returns whether the source is still the primary, and has a lease. */
static bool
has_lease(const CtlSource *source)
{
	CtlSource	strict = *source;

	strict.confirmed = 0;
	return ctl_confirm_primary(&strict);
}

/* Asks the start gate and the server whether the task may stop that server now. */
static PgraftActionResult
ask_to_stop(CtlPolicyHost *host)
{
	const char *reason = NULL;
	CtlLocalMember member;
	PgraftStopAnswer answer;

	if (!ctl_admit_command(host->directory, PGRAFT_FOR_TASK, &member))
	{
		host->summary = "the server could not be started again";
		return PGRAFT_ACTION_FAILED;
	}
	answer = ctl_ask_to_stop(host->directory, &reason);
	if (answer == PGRAFT_STOP_CANCELLED)
		host->obstacle = reason;
	return answer == PGRAFT_STOP_WAIT ? PGRAFT_ACTION_LATER : ctl_result_of(answer == PGRAFT_STOP_GRANTED);
}

/* Saves the old data if a failover has discarded some of its commits.  An exchange has no source. */
static PgraftActionResult
save_data(CtlPolicyHost *host)
{
	const char *directory = host->directory;

	(void) ctl_end_orphans(directory);
	if (host->source.conninfo != NULL)
	{
		ctl_record_discarded_wal(directory, &host->source);
		if (!ctl_check_major(directory, &host->source))
			return PGRAFT_ACTION_FAILED;
	}
	return can_save_data(host) ?
		ctl_result_of(ctl_keep_old_data(directory)) : PGRAFT_ACTION_NO_ROOM;
}

/* Rewinds, restores or clones the stopped server. */
static PgraftActionResult
replace_data(CtlPolicyHost *host)
{
	const char *directory = host->directory;
	const char *id = ctl_read_member_id(directory);
	CtlSource  *source = &host->source;
	PgraftActionResult result;

	if (id == NULL)
		return ctl_result_of(ctl_fail("could not read the configuration in \"%s\"", directory));
	source->lacks_room = host->action.lacks_room;
	source->keeps_old_data = host->action.keeps_old_data;
	if (host->action.kind == PGRAFT_DO_REWIND)
	{
		CtlRewind	outcome;

		printf("Rewinding \"%s\" ...\n", directory);
		outcome = ctl_rewind(directory, host->consensus_directory, id, source, host->copy.timeout_seconds);
		result = outcome == CTL_REWIND_LATER ?
			PGRAFT_ACTION_LATER : ctl_result_of(outcome == CTL_REWIND_DONE);
	}
	else if (host->action.kind == PGRAFT_DO_RESTORE)
	{
		host->copy.node_id = ctl_number_of(id);
		host->copy.cluster_id = ctl_read_setting(directory, "pgraft.cluster_id");
		result = ctl_result_of(ctl_repair_from_backup(&host->copy, id, source));
	}
	else
	{
		printf("Cloning \"%s\" ...\n", directory);
		(void) ctl_remove_backup_marker(directory);
		result = ctl_result_of(ctl_clone(&host->copy, host->consensus_directory, id, source));
	}
	if (result != PGRAFT_ACTION_DONE && source->lacks_room && source->keeps_old_data)
	{
		pg_log_info("the repair cannot keep two copies in \"%s\", asking the leader before the old data is removed",
					directory);
		result = PGRAFT_ACTION_NO_ROOM;
	}
	host->obstacle = source->refusal;
	if (source->refusal != NULL)
		return PGRAFT_ACTION_REFUSED;
	return source->deposed ? PGRAFT_ACTION_SOURCE_LOST : result;
}
