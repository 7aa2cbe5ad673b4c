/*-------------------------------------------------------------------------
 *
 * rejoin.c
 *	  pgraftctl rejoin: repairs a server that cannot stream from the primary.
 *
 * src/policy/supervisor_command.c decides.  This file has the actions and messages that only rejoin needs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/rejoin.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "cluster/search.h"
#include "repair/host.h"

#define FOREIGN_CLUSTER_MS 5000 /* in which a cluster with a majority has a
								 * primary */

static int	run_rejoin(CtlOptions *options);
static bool check_history(CtlOptions *options);
static bool accept_loss(CtlOptions *options, bool *was_needed);
static bool waive_copy(CtlOptions *options, bool *was_needed);
static int	rejoin_witness(const CtlOptions *options);
static PgraftActionResult act(CtlPolicyHost *host);
static void await_role(CtlPolicyHost *host);
static bool check_upstream(CtlPolicyHost *host);
static bool ask_operator(const CtlPolicyHost *host);
static PgraftActionResult find_source(CtlPolicyHost *host);
static void report(const CtlPolicyHost *host);
static void report_unknown_role(const CtlPolicyHost *host);
static bool report_foreign_primary(const CtlOptions *options);

static bool no_save = false;

static const CtlOption force_option = {
	.name = "force",
	.text = "replace the data even if this server does not need it",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, force)
};

static const CtlOption allow_data_loss_option = {
	.name = "allow-data-loss",
	.text = "discard acknowledged commits that the primary lacks, and keep a copy",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, allow_data_loss)
};

static const CtlOption no_save_option = {
	.name = "skip-save",
	.text = "keep no copy of the transactions that a failover has discarded",
	.kind = CTL_VALUE_FLAG, .variable = &no_save
};

const CtlCommand ctl_cmd_rejoin = {
	.name = "rejoin",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "repair a server that cannot stream from the primary",
	.details = "Stops the server in `DIR`, rewinds or clones it, and starts it as a standby.  Use this "
	"if the server has WAL that the cluster does not have.  That WAL is lost.  If it has acknowledged commits whose "
	"loss nobody has accepted, the command needs `--allow-data-loss`.\n"
	"The command does nothing if the server can stream from the primary.  It starts a stopped"
	" server first, because only a running server can tell.  `--from` says where to find the "
	"primary if the other members do not answer.\n"
	"With `--no-start`, a stopped server is repaired without that check.\n"
	"With `--with`, a server that cannot be rewound is restored from a backup, and cloned only if that fails.",
	.see = "[repair from a backup](../operate/backups.md#repair-from-a-backup)",
	.example = "rejoin -D /srv/pg/data",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_port, &ctl_opt_from_username, &force_option,
		&allow_data_loss_option, &no_save_option, CTL_OPTS_REPAIR, &ctl_opt_no_start, &ctl_opt_timeout,
		&ctl_opt_yes
	},
	.server = CTL_FINDS_SERVER,
	.run = run_rejoin
};

/* Rewinds or clones a server, running or not, if it cannot stream.  Returns the exit code. */
static int
run_rejoin(CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlLocalMember member;
	CtlPolicyHost host;
	bool		has_accepted = false;
	bool		has_waived = false;
	int			code;

	if (!ctl_check_repair_options(options))
		return CTL_USAGE;
	ctl_exit_unless(ctl_admit_command(directory, PGRAFT_FOR_REJOIN, &member));
	if (!check_history(options))
		return CTL_FAILED;
	if (options->allow_data_loss && !member.is_witness && !accept_loss(options, &has_accepted))
		return CTL_FAILED;
	if (no_save && !member.is_witness && !waive_copy(options, &has_waived))
		return CTL_FAILED;
	if ((has_accepted || has_waived) && ctl_supervisor_pid(directory) != 0)
	{
		printf(has_waived ? "The next repair, by the supervisor or by \"reinit\", does not save the data.\n" :
			   "The supervisor now saves the data, and repairs the server.\n");
		return CTL_OK;
	}
	if (!ctl_lock_supervisor(directory))
	{
		pg_log_error_hint("That command repairs the server.");
		return CTL_FAILED;
	}
	ctl_init_host(&host, options, PGRAFT_MODE_REJOIN);
	code = member.is_witness ? rejoin_witness(options) : ctl_run_host(&host, act);
	return options->no_start ? code : ctl_resume_supervision(directory, options->timeout_seconds, code);
}

/* Returns false after an error message if the log conflicts with the primary's, which no repair cures. */
static bool
check_history(CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlSource	primary;
	bool		differs;

	if (!ctl_has_other_history(ctl_consensus_directory(directory)))
		return true;
	if (!ctl_find_own_primary(options, options->timeout_seconds, false, &primary))
		return false;
	differs = ctl_has_conflict_with(ctl_consensus_directory(directory), ctl_number_of(primary.node));
	ctl_forget_source(&primary);
	if (!differs)
		return true;
	pg_log_error("this member cannot be repaired, because it has another history than the primary");
	pg_log_error_detail("A majority was rolled back and has continued.  Each side may have commits that the other lacks.");
	pg_log_error_hint("To keep the primary's history, stop this member, move its directories aside, and let it join again.  "
					  "To keep its own, stop all other members, and run \"pgraftctl recover -D %s\".",
					  ctl_shell_word(directory));
	return false;
}

/*
 * Records that the operator accepts the loss of the commits that the primary lacks now.  That does not cover
 * a loss in another epoch.  Returns false if there is no primary, or the operator declines.
 */
static bool
accept_loss(CtlOptions *options, bool *was_needed)
{
	const char *directory = options->data_directory;
	CtlSource	primary;
	uint64		loss;

	if (!ctl_find_own_primary(options, options->timeout_seconds, false, &primary))
		return false;
	loss = ctl_find_unaccepted_loss(directory, ctl_consensus_directory(directory), &primary);
	ctl_forget_source(&primary);
	*was_needed = loss != 0;
	if (loss == 0)
		return true;
	if (!ctl_confirm_local(options, "This discards acknowledged commits that {server} has and the primary lacks.  Continue?"))
		return false;
	options->yes = true;
	return ctl_accept_loss(directory, loss);
}

/*
 * Records that the operator needs no copy of what a failover has discarded so far.  That does not cover a
 * later loss.  Returns false if there is no primary, or the operator declines.
 */
static bool
waive_copy(CtlOptions *options, bool *was_needed)
{
	const char *directory = options->data_directory;
	CtlSource	source = {0};

	if (!ctl_find_source(options, options->timeout_seconds, !ctl_server_is_running(directory), &source))
		return false;
	ctl_record_discarded_wal(directory, &source);
	ctl_forget_source(&source);
	*was_needed = ctl_must_keep_old_data(directory);
	if (!*was_needed)
		return true;
	if (!ctl_confirm_local(options, "A failover has discarded transactions that {server} has.  Repair it without keeping a copy of them?"))
		return false;
	options->yes = true;
	return ctl_waive_old_data(directory);
}

/* Starts a witness, which has no data to repair.  Returns the exit code. */
static int
rejoin_witness(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlOwn		own;

	if ((options->force || ctl_repair_was_interrupted(directory)) && ctl_refuse_witness(directory))
		return CTL_FAILED;
	if (!ctl_server_is_running(directory))
	{
		if (!options->no_start &&
			!ctl_start_member(directory, PGRAFT_FOR_REJOIN, NULL, options->timeout_seconds))
			return CTL_FAILED;
		printf("Done.\n");
		return CTL_OK;
	}
	ctl_poll_own(directory, &own);
	if (own.removed)
	{
		ctl_report_removed(directory);
		return CTL_FAILED;
	}
	printf("Nothing to do: this server is a witness.\n");
	return CTL_OK;
}

/* Performs the policy's action. */
static PgraftActionResult
act(CtlPolicyHost *host)
{
	CtlLocalMember member;

	report(host);
	switch (host->action.kind)
	{
		case PGRAFT_DO_PREPARE:
			return ctl_result_of(ctl_prepare_member(host->directory, PGRAFT_FOR_REJOIN, &member));
		case PGRAFT_DO_START:
			return ctl_result_of(ctl_start_member(host->directory, PGRAFT_FOR_REJOIN, NULL,
												  host->options->timeout_seconds));
		case PGRAFT_DO_POLL:
			ctl_poll_server(host);
			return PGRAFT_ACTION_DONE;
		case PGRAFT_DO_AWAIT_ROLE:
			await_role(host);
			return PGRAFT_ACTION_DONE;
		case PGRAFT_DO_CHECK_UPSTREAM:
			return ctl_result_of(check_upstream(host));
		case PGRAFT_DO_ASK_OPERATOR:
			return ctl_result_of(ask_operator(host));
		case PGRAFT_DO_FIND_SOURCE:
			return find_source(host);
		default:
			return ctl_perform_action(host);
	}
}

/* Polls the server until waiting would not change its answer. */
static void
await_role(CtlPolicyHost *host)
{
	const CtlOwn *own = &host->own;
	CtlWait		wait = ctl_begin_wait("this server to report whether it streams from the primary",
									  CTL_SECONDS(host->options->timeout_seconds), CTL_SLOW_POLL_MS);

	do
	{
		ctl_poll_server(host);
		if (own->answers && host->input.server.role != PGRAFT_POLLED_CHANGING)
			return;

		/* what is left of an abandoned cluster will never have a majority */
		if (own->foreign_cluster && ctl_waited_ms(&wait) >= FOREIGN_CLUSTER_MS)
			return;
		wait.reason = own->role != NULL ? psprintf("Its role is \"%s\".", own->role) : own->reason;
	} while (ctl_keep_waiting(&wait));
}

/*
 * Finds a primary that counts this member, and polls the server again: the one that it streamed from may
 * just have died.  Returns false after an error message.
 */
static bool
check_upstream(CtlPolicyHost *host)
{
	CtlSource	primary;

	if (!ctl_find_own_primary(host->options, host->options->timeout_seconds, false, &primary))
	{
		if (primary.foreign_cluster != NULL)
			ctl_report_foreign_cluster(host->directory, primary.foreign_cluster);
		return false;
	}
	ctl_forget_source(&primary);
	ctl_poll_server(host);
	return true;
}

/* Says what the repair loses, and returns whether the operator agrees. */
static bool
ask_operator(const CtlPolicyHost *host)
{
	if (host->input.data.is_held)
		pg_log_warning("this server may have acknowledged commits after another site had taken over");
	ctl_warn_of_slots_at_repair(host->directory);
	return ctl_confirm_local(host->options, ctl_will_keep_old_data(host->directory) ?
							 "This replaces the data of {server} with the primary's, and keeps a copy of the old data.  Continue?" :
							 "This repairs {server}.  Data that only this server has will be lost.  Continue?");
}

/* Finds the source, and adds hints for the operator. */
static PgraftActionResult
find_source(CtlPolicyHost *host)
{
	PgraftActionResult result = ctl_perform_action(host);

	if (host->source.foreign_cluster != NULL)
		ctl_report_foreign_cluster(host->directory, host->source.foreign_cluster);
	else if (result != PGRAFT_ACTION_DONE && !host->source.ended && !host->source.refuses_login)
		pg_log_error_hint("Name the primary with --from, for example --from 'host=10.0.0.2 port=5432'.");
	return result;
}

/* Prints the policy's notices. */
static void
report(const CtlPolicyHost *host)
{
	const char *directory = host->directory;
	const bool *notices = host->action.notices;

	if (notices[PGRAFT_NOTICE_TRIAL_START])
		ctl_progress("Starting the server in \"%s\", to check whether it can stream from the primary ...\n", directory);
	if (notices[PGRAFT_NOTICE_IS_PRIMARY])
	{
		pg_log_error("the server in \"%s\" is the primary", directory);
		pg_log_error_hint("To make another server the primary, run \"%s\".", ctl_own_command(directory, "switchover"));
	}
	if (notices[PGRAFT_NOTICE_STREAMS])
		ctl_progress("Nothing to do: this server streams from the primary.\n");
	if ((notices[PGRAFT_NOTICE_IS_PRIMARY] || notices[PGRAFT_NOTICE_STREAMS]) && host->own.foreign_cluster)
		(void) report_foreign_primary(host->options);
	if (notices[PGRAFT_NOTICE_IS_REMOVED])
		ctl_report_removed(directory);
	if (notices[PGRAFT_NOTICE_ROLE_UNKNOWN])
		report_unknown_role(host);
	if (notices[PGRAFT_NOTICE_REPAIRED])
		printf("Done.%s\n", host->input.server.runs && host->input.data.is_catching_up ?
			   "  The server has not caught up with the primary yet." : "");
}

static void
report_unknown_role(const CtlPolicyHost *host)
{
	const CtlOwn *own = &host->own;

	if (own->foreign_cluster && report_foreign_primary(host->options))
	{
		pg_log_error("the cluster of the server in \"%s\" has no primary", host->directory);
		return;
	}
	pg_log_error("could not determine whether the server in \"%s\" needs a repair: %s", host->directory,
				 own->role != NULL ? psprintf("its role is \"%s\"", own->role) :
				 own->reason != NULL ? own->reason : "it does not accept connections");
	pg_log_error_hint("See the server log.  If the member's password is refused, repeat the \"join\" command that created it.  Use --force to copy the primary anyway.");
}

/* Reports another cluster's primary at a member's address.  Returns false if none answers. */
static bool
report_foreign_primary(const CtlOptions *options)
{
	CtlSearch	search = ctl_search_as_member(options->data_directory, CTL_NEEDS_SOURCE, 0);

	search.asks_all = true;
	(void) ctl_search_primary(&search);
	if (search.foreign != NULL)
		ctl_report_foreign_cluster(options->data_directory, search.foreign);
	return search.foreign != NULL;
}
