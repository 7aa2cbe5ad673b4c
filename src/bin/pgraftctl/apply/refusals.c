/*-------------------------------------------------------------------------
 *
 * refusals.c
 *	  Names the connected clients that the bundle's rules would refuse, and asks before they take effect.
 *
 * The question belongs to the checks, when nothing is changed yet and no lock is held.  The step that changes
 * the rules looks again, because a client may have connected since, or no primary may have answered.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/apply/refusals.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/hba_text.h"

#include "apply/apply.h"
#include "cluster/cluster.h"
#include "conf/conf.h"

#define UNDEFINED_FUNCTION "42883"

/* A proxy that has not answered has no address. */
#define CLIENTS \
	"SELECT DISTINCT proxy, address, database, role" \
	" FROM pgraft_refused_clients(convert_to($1, getdatabaseencoding())) ORDER BY 4, 3, 2, 1"

typedef struct Refusals
{
	char	   *clients;		/* a line for each */
	char	   *doubts;			/* a line for each reason why there may be
								 * more */
} Refusals;

static Refusals find_refusals(PGconn *primary, const char *old, const char *rules);
static void ask_standbys(Refusals *refusals, PGconn *primary, const char *rules);
static void add_rows(Refusals *refusals, const PGresult *rows, const char *server);
static char *add_line(char *lines, const char *line);
static bool has_line(const char *lines, const char *line);
static void print_refusals(Refusals refusals);

void
ctl_look_for_refusals(const CtlApply *apply, PGconn *primary, const char *old, const char *rules)
{
	Refusals	refusals;

	if (apply->options->yes || apply->options->check || apply->facts->has_named_refusals)
		return;
	refusals = find_refusals(primary, old, rules);
	apply->facts->has_named_refusals = refusals.clients[0] != '\0';
	strlcpy(apply->facts->named_refusals, refusals.clients, sizeof(apply->facts->named_refusals));
	if (apply->facts->has_named_refusals)
		print_refusals(refusals);
}

bool
ctl_confirm_refusals(const CtlApply *apply)
{
	apply->facts->may_refuse = apply->facts->has_named_refusals &&
		ctl_confirm(apply->options, "These clients will be refused at their next login.  Continue?");
	return apply->facts->may_refuse || !apply->facts->has_named_refusals;
}

CtlRulesVerdict
ctl_judge_rules(const CtlApply *apply, PGconn *primary, const char *old, const char *rules)
{
	Refusals	refusals = find_refusals(primary, old, rules);

	if (apply->facts->may_refuse)
	{
		Refusals	unnamed = {"", refusals.doubts};

		for (const char *line; refusals.clients[0] != '\0';)
			if (!has_line(apply->facts->named_refusals, line = strsep(&refusals.clients, "\n")))
				unnamed.clients = add_line(unnamed.clients, line);
		print_refusals(unnamed);
		return CTL_RULES_APPLY;
	}
	print_refusals(refusals);
	if (refusals.clients[0] == '\0')
		return refusals.doubts[0] == '\0' || apply->options->yes ? CTL_RULES_APPLY : CTL_RULES_WAIT;
	if (apply->options->yes || apply->options->check)
		return CTL_RULES_APPLY;
	pg_log_error("the rules were not changed, because they would refuse these clients");
	pg_log_error_hint("Repeat the command to be asked, or use --yes to confirm.");
	return CTL_RULES_STOP;
}

/* Asks the members, which ask the proxies.  Exits if the primary fails. */
static Refusals
find_refusals(PGconn *primary, const char *old, const char *rules)
{
	Refusals	refusals = {"", ""};
	PGresult   *rows;

	if (strcmp(old, rules) == 0)
		return refusals;
	rows = ctl_try_query(primary, CLIENTS, 1, &rules, CTL_LONG_SECONDS);
	if (ctl_has_state(rows, UNDEFINED_FUNCTION))
		refusals.doubts = strstr(rules, PGRAFT_HBA_CLIENT_NETWORK) == NULL ? "" :
			"The primary is not upgraded, or still needs \"ALTER EXTENSION pgraft UPDATE\".\n";
	else if (PQresultStatus(rows) != PGRES_TUPLES_OK)
		exit(ctl_report(primary, rows));
	else
	{
		add_rows(&refusals, rows, "the primary");
		ask_standbys(&refusals, primary, rules);
	}
	PQclear(rows);
	return refusals;
}

/* Adds the clients of the standbys.  A failure is only a warning, so that a broken one blocks nothing. */
static void
ask_standbys(Refusals *refusals, PGconn *primary, const char *rules)
{
	const char *primary_id = ctl_value_or_empty(ctl_read(primary, "SHOW pgraft.node_id", 0, NULL, CTL_OR_EXIT));
	CtlMember  *members;
	int			n = ctl_connect_members(primary, &members);

	for (int i = 0; i < n; i++)
	{
		PGconn	   *member = members[i].connection;

		if (members[i].answers && strcmp(members[i].id, primary_id) != 0)
		{
			PGresult   *rows = ctl_try_query(member, CLIENTS, 1, &rules, CTL_LONG_SECONDS);

			if (PQresultStatus(rows) == PGRES_TUPLES_OK)
				add_rows(refusals, rows, psprintf("the standby at %s", PQhost(member)));
			else
				pg_log_warning("the standby at %s cannot name the clients that the new rules refuse", PQhost(member));
			PQclear(rows);
		}
		PQfinish(member);
	}
}

/* Adds a server's answer.  All servers name the same clients of a proxy. */
static void
add_rows(Refusals *refusals, const PGresult *rows, const char *server)
{
	for (int row = 0; row < PQntuples(rows); row++)
	{
		const char *proxy = PQgetvalue(rows, row, 0);
		const char *way = proxy[0] != '\0' ? psprintf("through proxy \"%s\"", proxy) : psprintf("connected to %s", server);

		if (PQgetisnull(rows, row, 1))
			refusals->doubts = add_line(refusals->doubts,
										psprintf("Proxy \"%s\" does not list its clients.  After an upgrade, run there: sudo systemctl restart pgraft-proxy", proxy));
		else
			refusals->clients = add_line(refusals->clients,
										 psprintf("role \"%s\" in database \"%s\" from %s, %s", PQgetvalue(rows, row, 3),
												  PQgetvalue(rows, row, 2), PQgetvalue(rows, row, 1), way));
	}
}

/* Appends a line, unless it is there. */
static char *
add_line(char *lines, const char *line)
{
	return has_line(lines, line) ? lines : psprintf("%s%s\n", lines, line);
}

static bool
has_line(const char *lines, const char *line)
{
	return strstr(psprintf("\n%s", lines), psprintf("\n%s\n", line)) != NULL;
}

static void
print_refusals(Refusals refusals)
{
	fflush(stdout);
	if (refusals.clients[0] != '\0')
	{
		pg_log_warning("the new rules refuse these connected clients:");
		for (const char *line; *(line = strsep(&refusals.clients, "\n")) != '\0';)
			pg_log_warning_detail("%s", line);
		pg_log_warning_hint("To keep a client, add its address to its application's \"networks\", and create new bundles.");
	}
	if (refusals.doubts[0] != '\0')
	{
		pg_log_warning("the new rules may refuse connected clients that cannot be named");
		for (const char *line; *(line = strsep(&refusals.doubts, "\n")) != '\0';)
			pg_log_warning_detail("%s", line);
	}
}
