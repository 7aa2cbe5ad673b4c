/*-------------------------------------------------------------------------
 *
 * host.c
 *	  Collects the input of the supervisor policy (src/policy/supervisor.c), and steps that policy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/host.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/host.h"

static void observe_data(CtlPolicyHost *host, const PgraftMemberFacts *facts);
static void report_refusal(CtlPolicyHost *host);
static void report_method(const CtlPolicyHost *host);
static PgraftPolledRole polled_role(const CtlOwn *own);

void
ctl_init_host(CtlPolicyHost *host, const CtlOptions *options, PgraftSupervisorMode mode)
{
	*host = (CtlPolicyHost) {.options = options, .directory = options->data_directory};
	host->copy = *ctl_copy_options(options);
	host->input.mode = mode;
	host->input.force = options->force;
	host->input.no_start = options->no_start;
}

/* A running server keeps its consensus directory, whatever happens to its settings. */
void
ctl_observe(CtlPolicyHost *host)
{
	PgraftSupervisorInput *input = &host->input;
	CtlLocalMember member = {.facts.is_running = ctl_server_is_running(host->directory)};

	if (!member.facts.is_running || host->consensus_directory[0] == '\0')
		ctl_inspect_member(host->directory, &member);
	if (member.identity.directory != NULL)
		strlcpy(host->consensus_directory, member.identity.directory, sizeof(host->consensus_directory));
	if (host->consensus_directory[0] != '\0')
		observe_data(host, &member.facts);
	input->server.runs = member.facts.is_running;
	input->has_backup = host->copy.with != NULL;
	input->end_requested = ctl_end_requested;
	input->now = (raft_time) ctl_now_ms();
}

/* Reads the state files that describe the member's data. */
static void
observe_data(CtlPolicyHost *host, const PgraftMemberFacts *facts)
{
	const char *directory = host->directory;
	PgraftRepairRequest request = ctl_read_repair_request(host->consensus_directory);
	PgraftDataFacts *data = &host->input.data;
	ControlFileData control;

	memset(data, 0, sizeof(*data));
	data->epoch = ctl_confirmed_epoch(host->consensus_directory);
	data->confirmed_lsn = ctl_confirmed_lsn(host->consensus_directory);
	data->unaccepted_loss = ctl_find_unaccepted_loss(directory, host->consensus_directory, &host->source);
	data->is_held = pgraft_member_is_held(host->consensus_directory);
	data->is_interrupted = facts->has[PGRAFT_HAS_UNFINISHED_REPAIR];
	data->is_destroyed = data->is_interrupted && ctl_repair_has_changed_data(directory);
	data->is_catching_up = ctl_is_catching_up(directory);
	data->is_in_exchange = facts->has[PGRAFT_HAS_UNFINISHED_EXCHANGE] && ctl_copy_is_complete(directory);
	data->has_request = request.status != PGRAFT_STATE_FILE_ABSENT;
	data->request_epoch = request.epoch;
	if (data->is_interrupted)
		data->is_restored = ctl_may_be_restored(directory);
	else if (facts->is_running && host->own.needs_repair)
		data->is_restored = ctl_was_restored(directory, host->own.timeline);
	else
		data->is_restored = data->has_request && ctl_was_restored(directory, request.timeline);
	if (data->has_request)
		data->free_space = ctl_total_free_space(directory);
	if (request.kind == PGRAFT_REPAIR_FILE_REWIND &&
		ctl_read_control(directory, &control) == CTL_CONTROL_GOOD)
	{
		data->rewind_epoch = request.epoch;
		data->timelines[0] = request.timeline;
		data->timelines[1] = control.checkPointCopy.ThisTimeLineID;
		data->timelines[2] = control.minRecoveryPointTLI;
	}
}

void
ctl_decide(CtlPolicyHost *host)
{
	const PgraftSupervisorAction *action = &host->action;

	pgraft_supervisor_step(&host->policy, &host->input, &host->action);
	report_method(host);
	if (action->refusal != PGRAFT_REPLACE_ALLOWED)
		report_refusal(host);
	if (!action->keeps_source)
		ctl_forget_source(&host->source);
	if (action->repairs)
		ctl_keep_turn(host->directory);
	else if (!action->keeps_turn)
		ctl_release_turn();
}

/* Prints why the data is not replaced.  An automatic repair keeps retrying, and says so once. */
static void
report_refusal(CtlPolicyHost *host)
{
	uint64		loss = host->input.data.unaccepted_loss;

	if (loss == 0 || loss != host->reported_loss || host->policy.job.cause == PGRAFT_JOB_REINIT)
		host->obstacle = ctl_refuse_replacement(host->directory, host->action.refusal);
	if (host->action.refusal == PGRAFT_REPLACE_SOURCE_LACKS_COMMITS)
		host->reported_loss = loss;
}

/* Prints why the data is not rewound, or not restored from a backup. */
static void
report_method(const CtlPolicyHost *host)
{
	const bool *notices = host->action.notices;

	if (notices[PGRAFT_NOTICE_NO_REQUEST])
		pg_log_info("this server has not recorded whether a rewind is possible");
	if (notices[PGRAFT_NOTICE_OTHER_EPOCH])
		pg_log_info("a rewind was possible in epoch %llu, but the primary is in epoch %llu: cloning instead",
					(unsigned long long) host->input.data.rewind_epoch,
					(unsigned long long) host->source.epoch);
	if (notices[PGRAFT_NOTICE_SAME_TIMELINE])
		pg_log_info("this server and the primary have different timelines with the same number, %u: cloning instead",
					host->source.timeline);
	if (notices[PGRAFT_NOTICE_CHECKSUMS])
		pg_log_info("the primary has data checksums, and this server does not: cloning instead");
	if (notices[PGRAFT_NOTICE_REWIND_FAILED])
		pg_log_info("the rewind failed, %s instead", host->input.has_backup ? "replacing the data" : "cloning");
	if (notices[PGRAFT_NOTICE_REWIND_POSTPONED])
		pg_log_error("could not rewind from the primary now; the data is unchanged");
	if (notices[PGRAFT_NOTICE_USELESS_BACKUP])
		pg_log_info("the restored backup has not caught up with the primary, cloning instead");
}

int
ctl_run_host(CtlPolicyHost *host, PgraftActionResult (*act) (CtlPolicyHost *host))
{
	do
	{
		ctl_observe(host);
		ctl_decide(host);
		host->input.result = act(host);
	} while (host->action.kind != PGRAFT_DO_EXIT);

	/* no start may have followed the repair */
	ctl_remove_old_tables(host->directory);
	return host->action.succeeded ? CTL_OK : CTL_FAILED;
}

void
ctl_poll_server(CtlPolicyHost *host)
{
	ctl_poll_own(host->directory, &host->own);
	host->input.server.role = polled_role(&host->own);
	host->input.server.answers = host->own.answers;
	host->input.server.is_removed = host->own.removed;
}

static PgraftPolledRole
polled_role(const CtlOwn *own)
{
	if (own->role == NULL)
		return own->answers || own->silent ? PGRAFT_POLLED_UNKNOWN : PGRAFT_POLLED_STARTING;
	if (own->is_primary)
		return PGRAFT_POLLED_PRIMARY;
	if (own->follows)
		return PGRAFT_POLLED_STREAMING;
	if (own->needs_repair)
		return PGRAFT_POLLED_NEEDS_REPAIR;
	return own->is_inactive ? PGRAFT_POLLED_INACTIVE : PGRAFT_POLLED_CHANGING;
}
