/*-------------------------------------------------------------------------
 *
 * switchover.c
 *	  pgraftctl switchover: make another server the primary, now or at a given time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/switchover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/setting_syntax.h"

#include <time.h>

#include "cli/parser.h"
#include "cluster/confirmation.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/logical_slots.h"
#include "cluster/members.h"
#include "cluster/query.h"
#include "commands/commands.h"
#include "operations/switchover.h"

static int	run(CtlOptions *options);
static bool choose_date_order(PGconn *connection);
static int	schedule(PGconn *connection, const char *target);
static int	refuse_time(PGconn *connection, const PGresult *error);

static const char *at = NULL;
static bool cancel = false;

static const CtlOption at_option = {
	.name = "at", .argument = "TIME",
	.text = "schedule the switchover; a time without a zone is in the zone of the server, or of `PGTZ`",
	.kind = CTL_VALUE_TEXT, .variable = &at
};

static const CtlOption cancel_option = {
	.name = "cancel",
	.text = "cancel the scheduled switchover",
	.kind = CTL_VALUE_FLAG, .variable = &cancel
};

const CtlCommand ctl_cmd_switchover = {
	.name = "switchover",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[ID]",
	.summary = "make another server the primary, now or at a given time",
	.details = "Makes another server the primary, and the old primary a standby, without loss of data.  "
	"Sessions on the old primary are terminated.  Without `ID`, the standby with the most WAL"
	" becomes the primary.\n"
	"`ID` is the number or the name of a member.",
	.example = "switchover -h db1 node2 --at '2030-01-31 23:00 Europe/Berlin'",
	.options = {CTL_OPTS_CONNECTION, &at_option, &cancel_option, &ctl_opt_yes},
	.run = run
};

static int
run(CtlOptions *options)
{
	const char *target = options->arguments[0];
	PGconn	   *connection;
	int			code;

	if (cancel && (at != NULL || target != NULL))
		return ctl_wrong_usage("option --cancel cannot be used together with %s", at != NULL ? "--at" : "a member");
	if (at != NULL && pgraft_has_posix_offset(at))
		return ctl_wrong_usage("the sign of the offset in \"%s\" is ambiguous: write it like \"+02\", or name a zone",
							   at);
	if (!cancel && !ctl_connect_and_warn_of_slots(options, CTL_RISK_SWITCHOVER, target))
		return CTL_FAILED;
	if (!cancel && at == NULL &&
		!ctl_confirm_change(options, NULL, target, target != NULL ?
							"This ends all sessions on the primary of {cluster}, {primary}, and promotes {member}.  Continue?" :
							"This ends all sessions on the primary of {cluster}, {primary}, and promotes a standby.  Continue?"))
		return CTL_FAILED;
	connection = ctl_connect(options);
	if (connection == NULL)
		return CTL_FAILED;
	if (target != NULL && (target = ctl_find_member(connection, target)) == NULL)
		code = CTL_FAILED;
	else if (cancel)
		code = ctl_run_function(connection, "SELECT pgraft_cancel_switchover()", 0, NULL, "Cancelled.");
	else if (at != NULL)
		code = choose_date_order(connection) ? schedule(connection, target) : CTL_USAGE;
	else
		code = ctl_switch_over(connection, options, target, false);
	PQfinish(connection);
	return code;
}

/* Lets the session read the date in an order that fits.  Returns false after an error if two disagree. */
static bool
choose_date_order(PGconn *connection)
{
	static const char *const styles[] = {"SET DateStyle = YMD", "SET DateStyle = MDY", "SET DateStyle = DMY"};
	const char *fitting = styles[0];
	const char *date = NULL;

	for (size_t i = 0; i < lengthof(styles); i++)
	{
		PGresult   *read;

		PQclear(ctl_statement(connection, styles[i], 0, NULL));
		read = ctl_statement(connection, "SELECT $1::timestamptz::date", 1, &at);
		if (PQntuples(read) != 1)
			continue;
		if (date != NULL && strcmp(date, PQgetvalue(read, 0, 0)) != 0)
		{
			pg_log_error("the date in \"%s\" is ambiguous: it can mean %s or %s", at, date, PQgetvalue(read, 0, 0));
			pg_log_error_hint("Write the date as YYYY-MM-DD.");
			return false;
		}
		date = PQgetvalue(read, 0, 0);
		fitting = styles[i];
	}
	PQclear(ctl_statement(connection, fitting, 0, NULL));
	return true;
}

/* Says which moment the server has understood, because its time zone need not be the user's. */
static int
schedule(PGconn *connection, const char *target)
{
	int			code;
	PGresult   *moment = ctl_statement(connection, "SELECT t, current_setting('TimeZone'), extract(epoch FROM t)"
									   " FROM (SELECT $1::timestamptz) AS moment (t)", 1, &at);
	const char *parameters[2] = {target, NULL};
	char		local[64];
	time_t		seconds;
	struct tm	fields;

	if (PQresultStatus(moment) != PGRES_TUPLES_OK)
		return refuse_time(connection, moment);
	parameters[1] = PQgetvalue(moment, 0, 0);
	seconds = (time_t) strtoll(PQgetvalue(moment, 0, 2), NULL, 10);
	tzset();
	if (localtime_r(&seconds, &fields) == NULL || strftime(local, sizeof(local), "%Y-%m-%d %H:%M:%S %Z", &fields) == 0)
		strlcpy(local, "an unknown time", sizeof(local));
	code = ctl_run_function(connection, "SELECT pgraft_switchover($1::int, $2::timestamptz)", 2, parameters,
							psprintf("Scheduled for %s (time zone %s).  On this machine that is %s.",
									 parameters[1], PQgetvalue(moment, 0, 1), local));
	PQclear(moment);
	return code;
}

/* Reports why the server could not read the time, with an example that it accepts.  Returns the exit code. */
static int
refuse_time(PGconn *connection, const PGresult *error)
{
	int			code;
	const char *example;

	ctl_report(connection, error, &code);
	if (ctl_has_state(error, "22") &&
		(example = ctl_query_text(connection, "SELECT date_trunc('minute', now() + interval '1 hour')", 0, NULL, &(int) {0})) != NULL)
		pg_log_error_hint("Give a date and a time.  For example, --at '%s' is in one hour.", example);
	return code;
}
