/*-------------------------------------------------------------------------
 *
 * sites.c
 *	  The steps of a switchover to another site: choosing the target, and waiting for the votes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/control/sites.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/site_name.h"

#include "control/control.h"

#define VOTES_MS 20000			/* the votes move in a few round trips */

/* The data members, with their sites and their roles in the consensus. */
#define WITH_MEMBERS \
	"WITH m AS (SELECT h.*, " PGRAFT_SITE_IN_TAGS("h.tags") " AS site, n.role AS vote" \
	" FROM pg_stat_pgraft_ha_members h JOIN pgraft_get_nodes() n USING (node_id)) "

/* The site of member $1 if the primary is elsewhere: its name, its votes, those that respond, and more. */
#define TARGET_SITE \
	WITH_MEMBERS "SELECT t.site, s.members + w.members, s.up + w.up," \
	" (pgraft_primary_facts()).standby_sites, h.sync_mode = 'strict' AND s.members <=" \
	" coalesce(substring(current_setting('pgraft.synchronous_standbys'), '^[0-9]+$')::int, 1)" \
	" FROM pg_stat_pgraft_ha h, m p, m t," \
	" LATERAL (SELECT count(*), count(*) FILTER (WHERE state <> 'unreachable') FROM m WHERE site = t.site) s (members, up)," \
	" (SELECT count(*), count(*) FILTER (WHERE health IS DISTINCT FROM 'unreachable')" \
	" FROM pg_stat_pgraft_members WHERE role = 'witness') w (members, up)" \
	" WHERE p.node_id = h.primary_id AND $1 IN (t.node_id::text, t.name) AND t.site <> p.site"

/*
 * One row if member $1 is the primary: its site, whether the votes follow it, whether it is independent, and
 * health's finding.  Mode strict keeps standbys of other sites in the sync set if its own site has too few.
 */
#define INDEPENDENCE \
	WITH_MEMBERS "SELECT p.site, (pgraft_primary_facts()).standby_sites," \
	" f.code IS NULL AND h.next_sync_members IS NULL AND NOT EXISTS (SELECT FROM m WHERE site <> p.site AND (vote = 'voter' OR synchronous" \
	" AND (h.sync_mode <> 'strict' OR h.wanted_sync_standbys < (SELECT count(*) FROM m WHERE site = p.site AND state <> 'unreachable'))))," \
	" f.detail, f.hint FROM pg_stat_pgraft_ha h, m p LEFT JOIN pgraft_health_findings() f ON f.code = $2" \
	" WHERE p.node_id = $1::int AND p.role = 'primary' AND p.state = 'steady'"

static void report_dependence(enum pg_log_level level, const PGresult *row);

char *
ctl_find_site_candidate(PGconn *connection, const char *site)
{
	return ctl_value(ctl_read(connection, "SELECT pgraft_site_candidate($1)", 1, &site, CTL_OR_EXIT));
}

bool
ctl_warn_of_site(PGconn *connection, const char *member)
{
	PGresult   *row = ctl_try_query(connection, TARGET_SITE, 1, &member, CTL_USER_TIMEOUT);
	bool		is_elsewhere = PQntuples(row) > 0;

	if (is_elsewhere && PQgetvalue(row, 0, 3)[0] == 't')
	{
		const char *site = PQgetvalue(row, 0, 0);
		int			votes = (int) strtol(PQgetvalue(row, 0, 1), NULL, 10);
		int			responding = (int) strtol(PQgetvalue(row, 0, 2), NULL, 10);

		if (2 * (responding - 1) <= votes)
		{
			pg_log_warning(2 * responding > votes ? "site \"%s\" cannot tolerate the loss of a member" :
						   "the members of site \"%s\" cannot become the voters until more of them respond", site);
			pg_log_warning_detail("Its majority needs %d of %d votes, witnesses included.  Members that respond: %d.",
								  votes / 2 + 1, votes, responding);
		}
		if (PQgetvalue(row, 0, 4)[0] == 't')
			pg_log_warning("site \"%s\" has too few standbys for strict mode, so its commits will wait for another site", site);
	}
	PQclear(row);
	return is_elsewhere;
}

void
ctl_await_votes(CtlAnyMember *any, const char *primary)
{
	CtlQuery	query = {
		.sql = INDEPENDENCE, .n_params = 2, .seconds = CTL_ANSWER_SECONDS,
		.params = {primary, pgraft_code_name(PGRAFT_CODE_VOTES_ELSEWHERE)}
	};
	CtlWait		wait = ctl_begin_wait("the votes to move to the primary's site", VOTES_MS, CTL_POLL_MS);
	PGresult   *row;

	query.deadline = ctl_uptime_ms() + VOTES_MS;
	for (;;)
	{
		row = ctl_query_any_member(any, &query);
		if (PQresultStatus(row) != PGRES_TUPLES_OK)
		{
			(void) ctl_report_any_member(any, row);
			exit(CTL_UNKNOWN);
		}
		if (PQntuples(row) > 0 && (PQgetvalue(row, 0, 1)[0] != 't' || PQgetvalue(row, 0, 2)[0] == 't'))
			break;
		if (ctl_wait_is_over(&wait))
		{
			pg_log_error("member %s became the primary, but still depends on another site", primary);
			report_dependence(PG_LOG_ERROR, row);
			exit(CTL_FAILED);
		}
		PQclear(row);
		(void) ctl_keep_waiting(&wait);
	}
	if (PQgetvalue(row, 0, 1)[0] == 't')
	{
		printf("Done: the primary and the voters are at site \"%s\".\n", PQgetvalue(row, 0, 0));
		return;
	}
	if (!PQgetisnull(row, 0, 3))
	{
		pg_log_warning("the voters have not changed with the primary's site");
		report_dependence(PG_LOG_WARNING, row);
	}
	printf("Done: the primary is at site \"%s\".\n", PQgetvalue(row, 0, 0));
}

/* Adds health's finding in a result of INDEPENDENCE, if it has one, to the last message. */
static void
report_dependence(enum pg_log_level level, const PGresult *row)
{
	if (PQntuples(row) == 0 || PQgetisnull(row, 0, 3))
		return;
	pg_log_generic(level, PG_LOG_DETAIL, "%s", PQgetvalue(row, 0, 3));
	pg_log_generic(level, PG_LOG_HINT, "%s", PQgetvalue(row, 0, 4));
}
