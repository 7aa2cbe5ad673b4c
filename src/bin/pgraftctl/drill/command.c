/*-------------------------------------------------------------------------
 *
 * command.c
 *	  pgraftctl drill: its options, and its steps from the creation of the table to the report.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "drill/drill.h"

#define DEFAULT_DURATION_MS (10 * 60 * 1000)
#define AFTER_SIGNAL_MS 10000	/* for a switchover that is under way */
#define FIRST_ROUND_MS 5000		/* after which its jobs are started again */
#define HEAD_START_MS 2000		/* of route 0 in each round */
#define DROP_MS 10000
#define SHORT_DROP_MS 3500		/* after a success, or without a primary */
#define DROPS_AT_ONE_ADDRESS 4
#define SAME_SIGNAL_MS 500		/* timeout(1) sends its signal twice */

static bool take_duration(CtlOptions *options, const char *value);
static bool take_format(CtlOptions *options, const char *value);
static int	run_drill(CtlOptions *options);
static void catch_signals(void);
static void note_signal(int signal_number);
static CtlWait begin_wait(const char *what, int64 limit_ms);
static bool keep_waiting(CtlWait *wait, int64 after_signal_ms);
static bool prepare(CtlDrill *drill);
static void watch(CtlDrill *drill);
static void check(CtlDrill *drill);
static bool check_once(CtlDrill *drill, CtlWait *wait, int64 round_ms, CtlEvent *error);
static void clean_up(CtlDrill *drill);

static int	duration_ms = 0;
static bool switches_over = false;
static const char *admin = NULL;

static volatile int64 first_signal_at = 0;
static volatile sig_atomic_t gives_up = 0;

static const CtlOption dbname_option = {
	.name = "dbname", .letter = 'd', .argument = "CONNINFO",
	.text = "the connection string of your applications, or a database",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, conninfo)
};

static const CtlOption duration_option = {
	.name = "duration", .argument = "SECONDS",
	.text = "how long to watch, unless Ctrl-C comes first (default 10min)",
	.take = take_duration
};

static const CtlOption switchover_option = {
	.name = "switchover",
	.text = "switch over to each member that could become the primary at this site, and back to the first",
	.kind = CTL_VALUE_FLAG, .variable = &switches_over
};

static const CtlOption admin_option = {
	.name = "admin", .argument = "CONNINFO",
	.text = "host or connection string for the switchovers (default: the applications')",
	.kind = CTL_VALUE_TEXT, .variable = &admin
};

static const CtlOption format_option = {
	.name = "format", .letter = 'f', .argument = "FORMAT",
	.text = "`pretty` (default) or `json`",
	.choices = "pretty|json", .take = take_format, .is_early = true
};

const CtlCommand ctl_cmd_drill = {
	.name = "drill",
	.group = CTL_GROUP_PRIMARY,
	.summary = "test that a failover loses nothing",
	.details = "Writes and reads through the connection string of your applications while you cause a failure.  "
	"Then reports each outage, the errors, and any lost commit, stale read or second primary.  Ctrl-C ends "
	"the drill with its report.\n"
	"The server does not need pgraft.  The role needs only the right to create one table, which the drill drops again.\n"
	"With `--switchover`, the drill changes the primary itself, after a confirmation.  Each switchover "
	"terminates the sessions on the primary, and empties unlogged tables.\n"
	"The exit status is 0 if the drill has passed, 1 if it has failed, and 3 if it has no verdict.",
	.example = "drill -d 'host=db1,db2,db3 dbname=shop user=shop target_session_attrs=read-write connect_timeout=2 "
	"keepalives_idle=1 keepalives_interval=1'",
	.see = "[the failover drill](../operate/drill.md)",
	.options = {&dbname_option, &ctl_opt_host, &ctl_opt_server_port, &ctl_opt_psql_port, &ctl_opt_username,
		&duration_option, &switchover_option, &admin_option, &ctl_opt_timeout, &format_option, &ctl_opt_json,
	&ctl_opt_reason, &ctl_opt_yes},
	.run = run_drill
};

static bool
take_duration(CtlOptions *options, const char *value)
{
	(void) options;
	return ctl_read_duration("option \"--duration\"", value, &duration_ms);
}

static bool
take_format(CtlOptions *options, const char *value)
{
	return ctl_opt_format.take(options, value);
}

/* Only a verdict may exit with CTL_FAILED, so a drill that cannot begin exits with CTL_UNKNOWN. */
static int
run_drill(CtlOptions *options)
{
	static CtlDrill drill;
	int			code;

	drill.options = options;
	if (admin != NULL && !switches_over)
		return ctl_wrong_usage("option --admin needs --switchover");
	if (duration_ms != 0 && switches_over)
		return ctl_wrong_usage("option --duration cannot be used together with --switchover");
	if (!ctl_find_routes(&drill))
		return CTL_USAGE;
	if (switches_over && !ctl_plan_tour(&drill, admin))
		return CTL_UNKNOWN;
	ctl_name_table(&drill);
	catch_signals();
	if (!prepare(&drill))
		return CTL_UNKNOWN;
	watch(&drill);
	check(&drill);
	clean_up(&drill);
	code = ctl_report_drill(&drill);
	return ctl_finish_output() || code != CTL_OK ? code : CTL_UNKNOWN;
}

/* Lets the drill drop its table even if its terminal or the reader of its output is gone. */
static void
catch_signals(void)
{
	struct sigaction action = {.sa_handler = note_signal, .sa_flags = SA_RESTART};

	(void) sigaction(SIGINT, &action, NULL);
	(void) sigaction(SIGTERM, &action, NULL);
	if (signal(SIGHUP, SIG_IGN) != SIG_IGN)
		(void) sigaction(SIGHUP, &action, NULL);
	(void) signal(SIGPIPE, SIG_IGN);
}

/* The first signal ends the writes.  A later one ends each wait. */
static void
note_signal(int signal_number)
{
	(void) signal_number;
	if (first_signal_at == 0)
		first_signal_at = ctl_now_ms();
	else if (ctl_now_ms() - first_signal_at >= SAME_SIGNAL_MS)
		gives_up = 1;
}

static CtlWait
begin_wait(const char *what, int64 limit_ms)
{
	return ctl_begin_wait(what, limit_ms, CTL_TIGHT_POLL_MS);
}

/* Like ctl_keep_waiting().  After the first signal, the wait goes on for at most after_signal_ms. */
static bool
keep_waiting(CtlWait *wait, int64 after_signal_ms)
{
	if (first_signal_at != 0 && ctl_wait_left_ms(wait) > after_signal_ms)
	{
		ctl_renew_wait(wait);
		wait->limit_ms = after_signal_ms;
	}
	return !gives_up && ctl_keep_waiting(wait);
}

/* Creates the table.  Returns false after an error message. */
static bool
prepare(CtlDrill *drill)
{
	CtlWait		wait = begin_wait("the drill's table to be created", CTL_SECONDS(drill->options->timeout_seconds));
	CtlJob		job;
	CtlEvent	event;
	bool		may_exist = false;

	ctl_start_job(&job, drill, 0, ctl_prepare_job);
	while (!ctl_poll_job(&job) && keep_waiting(&wait, 0))
		;
	ctl_kill_job(&job);
	while (ctl_next_event(&job, &event))
	{
		may_exist |= event.kind == CTL_EVENT_CREATED;
		if (event.kind == CTL_EVENT_SCHEMA)
			drill->table = psprintf("%s.%s", event.text, drill->name);
		else if (event.kind == CTL_EVENT_NOTE)
			ctl_add_remark(&drill->notes, event.text);
		else if (event.kind == CTL_EVENT_HINT)
			pg_log_error_hint("%s", event.text);
		else if (event.kind != CTL_EVENT_CREATED && job.child.code != CTL_OK)
			pg_log_error("%s", event.text);
	}
	if (job.child.code == CTL_OK)
		return true;
	if (job.child.code < 0)
		pg_log_error(first_signal_at != 0 ? "the drill was interrupted before it began" :
					 "the server did not create the drill's table in time");
	if (may_exist)
		clean_up(drill);
	return false;
}

/* Runs the clients for the duration, or for the switchovers. */
static void
watch(CtlDrill *drill)
{
	int			ms = duration_ms != 0 ? duration_ms : DEFAULT_DURATION_MS;
	CtlWait		wait = begin_wait(NULL, switches_over ? CTL_NO_LIMIT : ms);

	if (!switches_over)
		ctl_tell_progress(drill, "Watching for %d s.  Cause a failure now.  Ctrl-C ends the drill with its report.",
						  (ms + 999) / 1000);
	ctl_start_clients(drill);
	do
		ctl_watch_clients(drill, first_signal_at != 0);
	while ((!switches_over || ctl_continue_tour(drill, first_signal_at != 0)) &&
		   keep_waiting(&wait, switches_over ? AFTER_SIGNAL_MS : 0));
	ctl_end_tour(drill);
	ctl_stop_clients(drill);
}

/* Compares the ledger with the rows of a server that commits. */
static void
check(CtlDrill *drill)
{
	CtlWait		wait = begin_wait("a primary for the final check", CTL_SECONDS(drill->options->timeout_seconds));
	CtlEvent	error = {.text = "no answer"};
	int64		round_ms = FIRST_ROUND_MS;

	wait.reason = "After Ctrl-C, another Ctrl-C gives up.";
	while (!check_once(drill, &wait, round_ms, &error) && keep_waiting(&wait, CTL_NO_LIMIT))
		round_ms *= 2;
	if (!drill->ledger.is_checked)
		ctl_add_remark(&drill->not_checked, psprintf("Lost commits: the final check failed with: %s", error.text));
}

/* Tries route 0, and soon all others beside it.  Stores the last error of route 0. */
static bool
check_once(CtlDrill *drill, CtlWait *wait, int64 round_ms, CtlEvent *error)
{
	CtlJob		jobs[CTL_MAX_ROUTES];
	int			n = 0;
	int			winner = -1;
	int64		began = ctl_now_ms();
	CtlEvent	event;

	do
	{
		for (; n < (ctl_now_ms() - began < HEAD_START_MS ? 1 : drill->n_routes); n++)
			ctl_start_job(&jobs[n], drill, n, ctl_check_job);
		for (int i = 0; i < n && winner < 0; i++)
			if (ctl_poll_job(&jobs[i]) && jobs[i].child.code == CTL_OK)
				winner = i;
	} while (winner < 0 && ctl_now_ms() - began < round_ms && keep_waiting(wait, CTL_NO_LIMIT));
	for (int i = 0; i < n; i++)
	{
		ctl_kill_job(&jobs[i]);
		while (ctl_next_event(&jobs[i], &event))
		{
			drill->was_recreated |= event.kind == CTL_EVENT_CREATED;
			if (event.kind == CTL_EVENT_CREATED)
				ctl_ledger_recreate(&drill->ledger, event.sight.ended);
			else if (event.kind == CTL_EVENT_FOUND && i == winner)
				ctl_ledger_find(&drill->ledger, event.sight.route,
								event.sight.newest[0], event.sight.newest[1]);
			else if (i == 0 && (event.kind == CTL_EVENT_ERROR || event.kind == CTL_EVENT_NOT_CREATED))
				*error = event;
		}
	}
	return drill->ledger.is_checked = winner >= 0;
}

/*
 * Drops the table through all routes at once, because each of two primaries has its own.  If one address has
 * led to different data, several sessions try to reach each server behind it.
 */
static void
clean_up(CtlDrill *drill)
{
	CtlWait		wait = begin_wait(NULL, drill->ledger.is_checked ? DROP_MS : SHORT_DROP_MS);
	bool		has_diverged = drill->was_recreated || drill->ledger.stale_reads > 0;
	int			n = drill->n_routes == 1 && has_diverged ? DROPS_AT_ONE_ADDRESS : drill->n_routes;
	CtlJob		jobs[CTL_MAX_ROUTES];
	bool		is_dropped = false;
	bool		may_remain = drill->n_routes == 1;
	int			n_running;
	CtlEvent	event;

	gives_up = 0;
	for (int i = 0; i < n; i++)
		ctl_start_job(&jobs[i], drill, i % drill->n_routes, ctl_drop_job);
	do
	{
		n_running = 0;
		for (int i = 0; i < n; i++)
			if (!ctl_poll_job(&jobs[i]))
				n_running++;
			else
				is_dropped |= jobs[i].child.code == CTL_OK;
		if (is_dropped)
			wait.limit_ms = SHORT_DROP_MS;
	} while (n_running > 0 && keep_waiting(&wait, DROP_MS));
	for (int i = 0; i < n; i++)
	{
		ctl_kill_job(&jobs[i]);
		while (ctl_next_event(&jobs[i], &event))
			if (event.kind == CTL_EVENT_NOTE)
				ctl_add_remark(&drill->notes, event.text);
		may_remain |= jobs[i].child.code != CTL_OK && jobs[i].child.code != CTL_MISSING;
	}
	if (!is_dropped)
	{
		pg_log_warning("could not drop table %s", drill->table);
		pg_log_warning_hint("The next drill removes it.");
	}
	else if (has_diverged && may_remain)
		ctl_add_remark(&drill->notes,
					   psprintf("A server that the drill has not reached may still have table %s.  The next drill there removes it.",
								drill->table));
}
