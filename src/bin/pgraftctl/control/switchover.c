/*-------------------------------------------------------------------------
 *
 * switchover.c
 *	  pgraftctl switchover, failover, pause and resume: change the primary, with or without the old
 *	  one, and suspend automatic failovers.
 *
 * If pgraftctl is connected to the old primary, its session ends with the primary's
 * role.  So pgraftctl reads the list of members first, and queries them afterwards for the
 * outcome.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/control/switchover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>

#include "pgraft/prewarm_policy.h"
#include "pgraft/setting_syntax.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/dial.h"
#include "cluster/note.h"
#include "control/control.h"
#include "repair/repair.h"

#define OUTCOME_MS 60000		/* the cluster aborts a switchover after 30 s */

/*
 * A row for each member: the epoch and its primary, the member's host and port, the number of switchovers,
 * the target of a running one, and the phase.
 */
#define STATE_BEFORE \
	"SELECT h.epoch, h.primary_id, m.host, m.port, " CTL_STATE_NUMBERS("switchovers") ", " \
	CTL_STATE_NUMBERS("switchover_to") ", h.phase FROM pg_stat_pgraft_ha h, pgraft_ha_member_list() m"

/* The requested change, and the member that received the request. */
typedef struct Change
{
	const CtlOptions *options;
	const char *sql;
	const char *target;			/* NULL = whoever is best */
	bool		another;		/* the old primary again means that it failed */
	PGresult   *before;			/* a result of STATE_BEFORE */
	bool		is_step;		/* of a command that continues afterwards */
	bool		accepts_loss;
	const char *old_primary;
} Change;

static int	run_switchover(CtlOptions *options);
static void switch_sites(PGconn *connection, const CtlOptions *options, const char *target);
static void warn_of_copies(PGconn *connection);
static void warn_of_damage(PGconn *connection, const char *target);
static void choose_date_order(PGconn *connection);
static void schedule(PGconn *connection, const char *target);
static int	refuse_time(PGconn *connection, const PGresult *error);
static int	run_failover(CtlOptions *options);
static void run_pause(PGconn *connection, const CtlOptions *options);
static void run_resume(PGconn *connection, const CtlOptions *options);
static void fail_over(PGconn *connection, const CtlOptions *options, const char *target);
static void change_primary(PGconn *connection, Change *change);
static bool join_switchover(PGconn *connection, Change *change);
static void find_out(PGconn *lost, const Change *change, const char *condition);
static void report_outcome(const Change *change, const char *primary);

static const char *at = NULL;
static bool cancel = false;

static const CtlOption at_option = {
	.name = "at", .argument = "TIME",
	.text = "schedule the switchover; a time without a zone is in the zone of the server, or of `PGTZ`",
	.kind = CTL_VALUE_TEXT, .variable = &at
};

static const CtlOption site_option = {
	.name = "site", .argument = "NAME",
	.text = "promote the best member of this site",
	.kind = CTL_VALUE_TEXT, .field = offsetof(CtlOptions, site)
};

static const CtlOption cancel_option = {
	.name = "cancel",
	.text = "cancel the scheduled switchover",
	.kind = CTL_VALUE_FLAG, .variable = &cancel
};

static bool allow_unfit = false;

static const CtlOption unfit_option = {
	.name = "allow-unfit",
	.text = "promote the member even if it is unfit to be the primary",
	.kind = CTL_VALUE_FLAG, .variable = &allow_unfit
};

const CtlCommand ctl_cmd_switchover = {
	.name = "switchover",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[ID]",
	.summary = "make another server the primary, now or at a given time",
	.details = "Makes another server the primary, and the old primary a standby, without loss of data.  "
	"Sessions on the old primary are terminated.  Without `ID`, the cluster chooses among the standbys"
	" that have caught up, mainly by `pgraft.failover_priority` and then by the amount of WAL.  The target first gets up to "
	"30 seconds to load the pages that the primary uses, while clients continue to work.\n"
	"A target that is unfit to be the primary is refused, unless you give `--allow-unfit`.\n"
	"With `pgraft.standby_sites`, a switchover to another site returns once its members are the "
	"voters.  If the primary is at that site already, `--site` only waits for that change.\n"
	"Any other change of the primary cancels a scheduled switchover.  If you repeat the command after an interruption, it "
	"reports the outcome of a switchover that is still running, or that has promoted `ID`.\n"
	"`ID` is the number or the name of a member.",
	.example = "switchover -h db1 db2 --at '2030-01-31 23:00 Europe/Berlin'",
	.see = "[a second site](../deploy/second-site.md)",
	.options = {
		CTL_OPTS_CONNECTION, &site_option, &at_option, &cancel_option, &unfit_option, &ctl_opt_reason,
		&ctl_opt_yes
	},
	.run = run_switchover
};

static bool allow_data_loss = false;

static const CtlOption loss_option = {
	.name = "allow-data-loss",
	.text = "accept that acknowledged transactions are lost",
	.kind = CTL_VALUE_FLAG, .variable = &allow_data_loss
};

static const char *takeover_site = NULL;

static const CtlOption takeover_option = {
	.name = "site", .argument = "NAME",
	.text = "promote the best member of this standby site, also without a majority",
	.kind = CTL_VALUE_TEXT, .variable = &takeover_site
};

const CtlCommand ctl_cmd_failover = {
	.name = "failover",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[ID]",
	.summary = "choose a new primary without the old one",
	.details = "Chooses a new primary when the old one does not answer, also during a pause.  No "
	"acknowledged transaction is lost.  With `--allow-data-loss`, member `ID` becomes the "
	"primary even if it lacks acknowledged transactions.  The command first shows how much WAL "
	"each member has.\n"
	"With `--site` and `--allow-data-loss`, a standby site takes over: its member with the most WAL becomes "
	"the primary.  The old site may accept writes until it is reached or switched off.  If the command is "
	"interrupted, repeat it.\n"
	"`ID` is the number or the name of a member.",
	.example = "failover -h db2",
	.see = "[disaster recovery](../operate/disaster-recovery.md)",
	.options = {CTL_OPTS_CONNECTION, &takeover_option, &loss_option, &ctl_opt_reason, &ctl_opt_yes},
	.run = run_failover
};

const CtlCommand ctl_cmd_pause = {
	.name = "pause",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[CLUSTER]",
	.summary = "stop automatic failovers for maintenance",
	.details = "Stops automatic failovers and scheduled switchovers until `pgraftctl resume`.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "pause -h db1",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_reason},
	.run_connected = run_pause
};

const CtlCommand ctl_cmd_resume = {
	.name = "resume",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[CLUSTER]",
	.summary = "allow automatic failovers again",
	.details = "Ends a pause, so that automatic failovers and scheduled switchovers can happen again.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "resume -h db1",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_reason},
	.run_connected = run_resume
};

static int
run_switchover(CtlOptions *options)
{
	const char *target = options->arguments[0];
	PGconn	   *connection;
	bool		changes_site = false;

	if (options->site != NULL && (cancel || target != NULL))
		return ctl_wrong_usage("option --site cannot be used together with %s", cancel ? "--cancel" : "a member");
	if (cancel && (at != NULL || target != NULL))
		return ctl_wrong_usage("option --cancel cannot be used together with %s", at != NULL ? "--at" : "a member");
	if (at != NULL && pgraft_has_posix_offset(at))
		return ctl_wrong_usage("the sign of the offset in \"%s\" is ambiguous: write it like \"+02\", or name a zone",
							   at);
	if (!cancel)
	{
		connection = ctl_connect_to_cluster(options);
		if (options->site != NULL)
			target = ctl_find_site_candidate(connection, options->site);
		if (options->site != NULL && at == NULL &&
			strcmp(target, ctl_value_or_empty(ctl_read(connection, "SELECT primary_id FROM pg_stat_pgraft_ha", 0, NULL, CTL_OR_EXIT))) == 0)
		{
			printf("Member %s is already the primary.\n", target);
			switch_sites(NULL, options, target);
			return CTL_OK;
		}
		changes_site = target != NULL && ctl_warn_of_site(connection, target);
		ctl_warn_of_slots(connection, CTL_RISK_SWITCHOVER, target);
		if (!options->yes && at == NULL)
		{
			warn_of_copies(connection);
			if (target != NULL)
				warn_of_damage(connection, target);
		}
		PQfinish(connection);
	}
	if (!cancel && at == NULL)
		ctl_confirm_change(options, NULL, target, target != NULL ?
						   "This terminates all sessions on the primary of {cluster}, {primary}, and promotes {member}.  Continue?" :
						   "This terminates all sessions on the primary of {cluster}, {primary}, and promotes a standby.  Continue?");
	connection = ctl_connect_to_cluster(options);
	if (target != NULL)
		target = ctl_find_member(connection, target);
	if (allow_unfit)
		PQclear(ctl_query(connection, "SET pgraft.allow_unfit = on", 0, NULL, CTL_OR_EXIT));
	if (cancel)
		ctl_print_outcome(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_cancel_switchover()"), 0, NULL, CTL_OR_EXIT), "Cancelled.");
	else if (at != NULL)
		schedule(connection, target);
	else if (changes_site)
		switch_sites(connection, options, target);
	else
		ctl_switch_over(connection, options, target, false);
	return CTL_OK;
}

/* Switches over to a member of another site, unless `connection` is NULL, and waits for the votes. */
static void
switch_sites(PGconn *connection, const CtlOptions *options, const char *target)
{
	CtlAnyMember any;

	/* first, because this server may be the old primary, which restarts */
	ctl_allow_poolers();
	ctl_exit_unless(ctl_connect_any_member(&any, options));
	if (connection != NULL)
		ctl_switch_over(connection, options, target, true);
	ctl_await_votes(&any, target);
	PQfinish(any.connection);
}

/* Names the running copies before the confirmation.  The server's own warning comes only after it. */
static void
warn_of_copies(PGconn *connection)
{
	PGresult   *copies = ctl_try_query(connection, "SELECT key, value FROM pg_catalog.json_each_text("
									   "pg_catalog.current_setting('pgraft.member_clones')::pg_catalog.json)",
									   0, NULL, CTL_USER_TIMEOUT);

	for (int i = 0; i < PQntuples(copies); i++)
		pg_log_warning("a switchover would interrupt the copy for member %s (%s)",
					   PQgetvalue(copies, i, 0), PQgetvalue(copies, i, 1));
	PQclear(copies);
}

/* Shows the target's failed checksums before the confirmation. */
static void
warn_of_damage(PGconn *connection, const char *target)
{
	PGresult   *findings = ctl_read_findings(connection, PGRAFT_CODE_CHECKSUM_FAILED, target);

	for (int i = 0; i < PQntuples(findings); i++)
	{
		pg_log_warning("%s", PQgetvalue(findings, i, 0));
		pg_log_warning_hint("%s", PQgetvalue(findings, i, 1));
	}
	PQclear(findings);
}

/* Lets the session read the date in an order that fits.  Exits if two orders disagree. */
static void
choose_date_order(PGconn *connection)
{
	static const char *const styles[] = {"SET DateStyle = YMD", "SET DateStyle = MDY", "SET DateStyle = DMY"};
	const char *fitting = styles[0];
	const char *date = NULL;

	for (size_t i = 0; i < lengthof(styles); i++)
	{
		PGresult   *read;

		PQclear(ctl_try_query(connection, styles[i], 0, NULL, CTL_USER_TIMEOUT));
		read = ctl_try_query(connection, "SELECT $1::timestamptz::date", 1, &at, CTL_USER_TIMEOUT);
		if (PQntuples(read) != 1)
			continue;
		if (date != NULL && strcmp(date, PQgetvalue(read, 0, 0)) != 0)
		{
			pg_log_error("the date in \"%s\" is ambiguous: it can mean %s or %s", at, date, PQgetvalue(read, 0, 0));
			pg_log_error_hint("Write the date as YYYY-MM-DD.");
			exit(CTL_USAGE);
		}
		date = PQgetvalue(read, 0, 0);
		fitting = styles[i];
	}
	PQclear(ctl_try_query(connection, fitting, 0, NULL, CTL_USER_TIMEOUT));
}

/* Says which moment the server has understood, because its time zone need not be the user's. */
static void
schedule(PGconn *connection, const char *target)
{
	PGresult   *moment;
	const char *parameters[2] = {target, NULL};
	char		local[64];
	time_t		seconds;
	struct tm	fields;

	choose_date_order(connection);
	moment = ctl_try_query(connection, "SELECT t, current_setting('TimeZone'), extract(epoch FROM t)"
						   " FROM (SELECT $1::timestamptz) AS moment (t)", 1, &at, CTL_USER_TIMEOUT);
	if (PQresultStatus(moment) != PGRES_TUPLES_OK)
		exit(refuse_time(connection, moment));
	parameters[1] = PQgetvalue(moment, 0, 0);
	seconds = (time_t) strtoll(PQgetvalue(moment, 0, 2), NULL, 10);
	tzset();
	if (localtime_r(&seconds, &fields) == NULL || strftime(local, sizeof(local), "%Y-%m-%d %H:%M:%S %Z", &fields) == 0)
		strlcpy(local, "an unknown time", sizeof(local));
	ctl_print_outcome(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_switchover($1::int, $2::timestamptz)"), 2, parameters, CTL_OR_EXIT),
					  psprintf("Scheduled for %s (time zone %s).  On this machine that is %s.",
							   parameters[1], PQgetvalue(moment, 0, 1), local));
}

/* Reports why the server could not read the time, with an example that it accepts.  Returns the exit code. */
static int
refuse_time(PGconn *connection, const PGresult *error)
{
	int			code = ctl_report(connection, error);
	const char *example;

	if (ctl_has_state(error, "22") &&
		(example = ctl_value(ctl_query(connection, "SELECT date_trunc('minute', now() + interval '1 hour')", 0, NULL, NULL))) != NULL)
		pg_log_error_hint("Give a date and a time.  For example, --at '%s' is in one hour.", example);
	return code;
}

static int
run_failover(CtlOptions *options)
{
	const char *target = options->arguments[0];
	PGconn	   *connection;

	if (takeover_site != NULL && target != NULL)
		return ctl_wrong_usage("option --site cannot be used together with a member");
	if (takeover_site != NULL && !allow_data_loss)
		return ctl_wrong_usage("option --site needs --allow-data-loss, because a standby site may lack acknowledged transactions");
	if (takeover_site != NULL)
	{
		ctl_take_over(ctl_connect_to_cluster(options), options, takeover_site);
		return CTL_OK;
	}
	if (allow_data_loss && target == NULL)
		return ctl_wrong_usage("option --allow-data-loss needs the member that will become the primary");
	if (!allow_data_loss && target != NULL)
	{
		pg_log_error("a failover without loss of data cannot choose its target");
		pg_log_error_detail("The member with the newest data becomes the primary.");
		pg_log_error_hint("Omit the member, or run \"%s\" if the primary works.  With --allow-data-loss, member %s becomes the primary even if it lacks data.",
						  ctl_command(options, psprintf("switchover %s", target)), target);
		return CTL_USAGE;
	}

	/* with --yes one connection does for both, which saves time in an outage */
	if (!options->yes)
		ctl_connect_and_warn_of_slots(options, CTL_RISK_FAILOVER, target);
	if (target == NULL)
		ctl_confirm_change(options, NULL, NULL, "The old primary of {cluster}, {primary}, may still be alive.  Choose a new one?");
	connection = ctl_connect_to_cluster(options);
	if (options->yes)
		ctl_warn_of_slots(connection, CTL_RISK_FAILOVER, target);
	fail_over(connection, options, target != NULL ? ctl_find_member(connection, target) : NULL);
	return CTL_OK;
}

static void
run_pause(PGconn *connection, const CtlOptions *options)
{
	ctl_print_outcome(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_pause()"), 0, NULL, CTL_OR_EXIT),
					  psprintf("Paused.  No automatic failover happens until \"%s\".", ctl_command(options, "resume")));
}

static void
run_resume(PGconn *connection, const CtlOptions *options)
{
	(void) options;
	ctl_print_outcome(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_resume()"), 0, NULL, CTL_OR_EXIT), "Resumed.");
}

void
ctl_switch_over(PGconn *connection, const CtlOptions *options, const char *target, bool is_step)
{
	Change		change = {options, "SELECT pgraft_switchover($1::int)", target, true, NULL, is_step, false, ""};

	/* while the target prewarms, the end of this program cancels the call */
	PQclear(ctl_try_query(connection, "SET client_connection_check_interval = 100", 0, NULL, CTL_USER_TIMEOUT));
	change_primary(connection, &change);
}

/*
 * Fails over to the member with the newest data.  With a target, it promotes that member after a
 * confirmation, even if data is lost.
 */
static void
fail_over(PGconn *connection, const CtlOptions *options, const char *target)
{
	Change		change = {options, "SELECT pgraft_failover($1::int, $1 IS NOT NULL)", target, false, NULL, false, false, ""};
	uint32		later_timeline = 0;

	if (target != NULL && ctl_has_lost_majority(connection, target))
	{
		ctl_recover(connection, options);
		printf("Done: member %s continues as a new cluster.  Stop the remaining members of the old one, and move their directories away.\n"
			   "Then add them again with \"pgraftctl join\".\n", target);
		return;
	}
	if (target != NULL)
	{
		change.accepts_loss = true;
		ctl_compare_positions(connection, target, PGRAFT_EPOCH_FORCED);
		later_timeline = ctl_warn_of_later_timeline(connection, NULL);
		ctl_confirm_change(options, connection, target,
						   "This promotes {member} of {cluster}.  Data that it lacks is permanently lost, except in the copies that other members keep.  Continue?");
	}
	change_primary(connection, &change);
	if (target != NULL)
		ctl_warn_of_archive(connection, later_timeline);
}

static void
change_primary(PGconn *connection, Change *change)
{
	PGresult   *result;

	change->before = ctl_query(connection, STATE_BEFORE, 0, NULL, CTL_OR_EXIT);
	if (PQntuples(change->before) > 0)
	{
		change->old_primary = PQgetvalue(change->before, 0, 1);
		if (change->another && join_switchover(connection, change))
			return;
	}
	result = ctl_try_query(connection, ctl_with_note(connection, change->sql), 1, &change->target,
						   CTL_COMMAND_SECONDS + (change->another ? PGRAFT_PREWARM_WAIT_MS / 1000 : 0));
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		report_outcome(change, PQgetvalue(result, 0, 0));
	else if ((result == NULL || PQstatus(connection) != CONNECTION_OK) &&
			 PQntuples(change->before) > 0)
	{
		if (change->accepts_loss)
			(void) ctl_await_archive(connection);

		/*
		 * in the old epoch the command may still take effect, unless it was
		 * aborted
		 */
		find_out(connection, change,
				 psprintf("epoch > %s OR " CTL_STATE_NUMBERS("switchovers") "::bigint > %s", PQgetvalue(change->before, 0, 0),
						  change->another && !PQgetisnull(change->before, 0, 4) ? PQgetvalue(change->before, 0, 4) : "NULL"));
	}
	else
		exit(ctl_report(connection, result));
}

/* Reports the outcome of the same switchover, and returns true, if an earlier command has begun it. */
static bool
join_switchover(PGconn *connection, Change *change)
{
	const char *epoch = PQgetvalue(change->before, 0, 0);
	const char *running_to = PQgetvalue(change->before, 0, 5);
	const char *phase = PQgetvalue(change->before, 0, 6);
	bool		is_running = running_to[0] != '\0' &&
		(change->target == NULL || strcmp(change->target, running_to) == 0);
	bool		is_done = change->target != NULL && strcmp(change->target, change->old_primary) == 0 &&
		strcmp(phase, "steady") == 0;
	const char *from = change->old_primary;

	if (!is_running && !is_done)
		return false;
	if (strcmp(phase, "draining") != 0)
		from = ctl_value(ctl_try_query(connection, "SELECT old_primary FROM pgraft_history WHERE epoch = $1::bigint"
									   " AND cause = 'switchover'", 1, &epoch, CTL_USER_TIMEOUT));
	if (from == NULL)
		return false;
	change->old_primary = from;
	if (is_done)
		report_outcome(change, change->target);
	else
		find_out(connection, change, psprintf(CTL_STATE_NUMBERS("switchovers") "::bigint >= %s", PQgetvalue(change->before, 0, 4)));
	return true;
}

/*
 * Reports the primary, once a member has a settled one and fulfills the SQL condition.  That may be the
 * server that we were connected to, which comes back as a standby.
 */
static void
find_out(PGconn *lost, const Change *change, const char *condition)
{
	CtlWait		wait = ctl_begin_wait("a member to name the new primary", OUTCOME_MS, CTL_SLOW_POLL_MS);
	char	   *login = ctl_login_of(lost);
	char	   *outcome = psprintf("SELECT primary_id FROM pg_stat_pgraft_ha WHERE phase = 'steady' AND (%s)", condition);
	CtlDial		dial = {.seconds = CTL_PROBE_SECONDS};
	char	   *primary = NULL;

	ctl_dial_next(&dial, login, ctl_endpoint(PQhost(lost), PQport(lost)));
	for (int i = 0; i < PQntuples(change->before); i++)
		ctl_dial_next(&dial, login,
					  ctl_endpoint(PQgetvalue(change->before, i, 2), PQgetvalue(change->before, i, 3)));
	do
	{
		for (int i = 0; i < dial.n_others && primary == NULL; i++)
		{
			PGconn	   *connection = ctl_connect_in_turn(dial.others[i], &dial);

			primary = ctl_value(ctl_try_query(connection, outcome, 0, NULL, CTL_ANSWER_SECONDS));
			PQfinish(connection);
		}
		if (primary != NULL)
		{
			report_outcome(change, primary);
			return;
		}
		dial.seconds = CTL_ANSWER_SECONDS;
	} while (ctl_keep_waiting(&wait));
	pg_log_error("the connection was lost, and no member knows of a new primary");
	pg_log_error_detail("The outcome of the command is unknown.");
	pg_log_error_hint("Check the cluster with \"%s\".", ctl_command(change->options, "status"));
	exit(CTL_UNKNOWN);
}

static void
report_outcome(const Change *change, const char *primary)
{
	bool		same = strcmp(primary, change->old_primary) == 0;

	if (change->target != NULL ? atol(change->target) == atol(primary) : !same || !change->another)
	{
		printf(change->is_step ? "Member %s is now the primary.\n" : "Done: member %s is the primary.\n", primary);
		return;
	}
	if (change->target != NULL)
		pg_log_error("member %s did not become the primary", change->target);
	else
		pg_log_error("the switchover was aborted");
	pg_log_error_detail("Member %s is the primary.", primary);
	exit(CTL_FAILED);
}
