/*-------------------------------------------------------------------------
 *
 * switchover.c
 *	  pgraftctl switchover and failover: changes the primary, with or without the old one.
 *
 * If pgraftctl is connected to the old primary, its session ends with the primary's
 * role.  So pgraftctl reads the list of members first, and asks them afterwards for the
 * outcome.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/switchover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/options.h"
#include "cluster/confirmation.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/members.h"
#include "cluster/query.h"
#include "operations/positions.h"
#include "operations/recover.h"
#include "operations/switchover.h"

#define COMMAND_SECONDS 60		/* the server answers after 40 s, if it can */
#define OUTCOME_MS 60000		/* the cluster gives a switchover up after 30
								 * s */
#define LOOK_MS 200

/* What was asked for, and of whom. */
typedef struct Change
{
	const CtlOptions *options;
	const char *sql;
	const char *target;			/* NULL = whoever is best */
	bool		another;		/* the old primary again means that it failed */
	PGresult   *before;			/* epoch, primary, host and port: a row for
								 * each member */
	bool		is_step;		/* of a command that continues afterwards */
} Change;

static int	change_primary(PGconn *connection, Change *change);
static int	find_out(PGconn *lost, const Change *change);
static int	judge(const Change *change, const char *primary);

int
ctl_switch_over(PGconn *connection, const CtlOptions *options, const char *target, bool is_step)
{
	Change		change = {options, "SELECT pgraft_switchover($1::int)", target, true, NULL, is_step};

	return change_primary(connection, &change);
}

int
ctl_fail_over(PGconn *connection, const CtlOptions *options, const char *target)
{
	Change		change = {options, "SELECT pgraft_failover($1::int, $1 IS NOT NULL)", target, false, NULL, false};

	if (target != NULL && ctl_has_lost_majority(connection, target))
		return ctl_recover(connection, options);
	if (target != NULL &&
		(!ctl_compare_positions(connection, target) ||
		 !ctl_confirm_change(options, connection, target,
							 "This promotes {member} of {cluster}.  Data that it lacks is permanently lost, except in the copies that other members keep.  Continue?")))
		return CTL_FAILED;
	return change_primary(connection, &change);
}

static int
change_primary(PGconn *connection, Change *change)
{
	PGresult   *result;
	int			code;

	change->before = ctl_query(connection,
							   "SELECT h.epoch, h.primary_id, m.host, m.port"
							   " FROM pg_stat_pgraft_ha h, pgraft_ha_member_list() m", 0, NULL, &code);
	if (change->before == NULL)
		return code;
	result = ctl_ask_with(connection, change->sql, 1, &change->target, COMMAND_SECONDS);
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		code = judge(change, PQgetvalue(result, 0, 0));
	else if ((result == NULL || PQstatus(connection) != CONNECTION_OK) &&
			 PQntuples(change->before) > 0)
		code = find_out(connection, change);
	else
		ctl_report(connection, result, &code);
	PQclear(result);
	PQclear(change->before);
	return code;
}

/*
 * From the server that we were connected to, which comes back as a standby, or from
 * another member: the primary, once that is settled in a newer epoch.  In the old one the
 * command may still take effect.
 */
static int
find_out(PGconn *lost, const Change *change)
{
	int64		end = ctl_now_ms() + OUTCOME_MS;
	char	   *login = ctl_login_of(lost);
	char	   *outcome = psprintf("SELECT primary_id FROM pg_stat_pgraft_ha WHERE phase = 'steady'"
								   " AND epoch > %s", PQgetvalue(change->before, 0, 0));
	char	   *primary;
	int			i;

	do
	{
		primary = ctl_ask_member(login, PQhost(lost), PQport(lost), outcome);
		for (i = 0; i < PQntuples(change->before) && primary == NULL; i++)
			primary = ctl_ask_member(login, PQgetvalue(change->before, i, 2),
									 PQgetvalue(change->before, i, 3), outcome);
		if (primary != NULL)
			return judge(change, primary);
		ctl_pause(LOOK_MS);
	} while (ctl_now_ms() < end);
	pg_log_error("the connection was lost, and no member knows of a new primary");
	pg_log_error_detail("The outcome of the command is unknown.");
	pg_log_error_hint("Check the cluster with \"%s\".", ctl_command(change->options, "status"));
	return CTL_UNKNOWN;
}

static int
judge(const Change *change, const char *primary)
{
	bool		same = PQntuples(change->before) > 0 &&
		strcmp(primary, PQgetvalue(change->before, 0, 1)) == 0;

	if (change->target != NULL ? atol(change->target) == atol(primary) : !same || !change->another)
	{
		printf(change->is_step ? "Member %s is the primary now.\n" : "Done: member %s is the primary.\n", primary);
		return CTL_OK;
	}
	if (change->target != NULL)
		pg_log_error("member %s did not become the primary", change->target);
	else
		pg_log_error("the switchover was given up");
	pg_log_error_detail("Member %s is the primary.", primary);
	return CTL_FAILED;
}
