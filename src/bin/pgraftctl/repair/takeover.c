/*-------------------------------------------------------------------------
 *
 * takeover.c
 *	  pgraftctl failover --site: makes the best member of a standby site the primary.
 *
 * The command talks to one member, which reaches the others through their consensus ports.  It keeps no
 * state, and repeats its request until the site has the primary.  So it can be killed and repeated at any
 * point.
 *
 * The chosen member decides how.  Without a majority it takes over (src/worker/takeover.c).  With one, the
 * command orders an ordinary failover with loss of data.  That is also how a takeover is undone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/takeover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/site_name.h"


#include "cluster/note.h"
#include "repair/repair.h"

#define TAKEOVER_SECONDS 120	/* includes the replay of received WAL */
#define FAILOVER_SECONDS 30		/* includes a restart of the old primary */

static PGresult *read_site(PGconn *connection, const char *site);
static char *list_held(const PGresult *members);
static bool is_done(PGconn *connection, const char *site);
static char *wait_for_site(PGconn *connection, const CtlOptions *options, const char *site,
						   const char *member);
static PGresult *request(PGconn *connection, const char *member, CtlWait *failover);
static void request_directly(PGconn *connection, const char *member);

#define SITE_OF_MEMBER PGRAFT_SITE_IN_TAGS("current_setting('pgraft.member_tags')::json ->> m.node_id::text")

/*
 * Has a row if the primary is at site $1.  A member without a leader, or one that still replays the log,
 * may have an outdated document.
 */
#define FROM_PRIMARY_AT_SITE \
	" FROM pg_stat_pgraft_ha h JOIN pgraft_ha_member_list() m ON m.node_id = h.primary_id" \
	" WHERE " SITE_OF_MEMBER " = $1 AND h.phase = 'steady' AND h.own_role <> 'starting'" \
	" AND pgraft_get_leader() IS NOT NULL AND (h.primary_id <> h.node_id OR pgraft_is_primary())"

#define IS_SETTLED \
	"SELECT 1 FROM pg_stat_pgraft_ha WHERE phase = 'steady' AND own_role <> 'starting' AND pgraft_get_leader() IS NOT NULL"

#define MEMBERS_ELSEWHERE "(SELECT m.node_id FROM pgraft_ha_member_list() m WHERE " SITE_OF_MEMBER " IS DISTINCT FROM $1)"

/*
 * Is true if site $1 got the primary by a takeover or a forced failover, and has kept it since.  Old SQL
 * objects lack the columns "kind" and "held", and cannot be updated without a primary.
 */
#define SITE_HAS_TAKEN_OVER \
	"EXISTS (SELECT FROM pgraft_history e WHERE (e.takeover OR" \
	" coalesce(row_to_json(e) ->> 'kind' = 'forced_failover', e.loss_accepted AND e.cause = 'operator')" \
	" AND e.old_primary IN " MEMBERS_ELSEWHERE ")" \
	" AND e.epoch > ALL (SELECT epoch FROM pgraft_history WHERE promoted AND new_primary IN " MEMBERS_ELSEWHERE "))"

void
ctl_take_over(PGconn *connection, const CtlOptions *options, const char *site)
{
	PGresult   *members = read_site(connection, site);
	const char *held = list_held(members);
	const char *best;
	uint32		later_timeline;

	if (held != NULL)
	{
		pg_log_warning("site \"%s\" has members that await a decision after a takeover: %s", site, held);
		pg_log_warning_detail("Only a failover to one of them undoes that takeover, so no other member is chosen.");
	}
	if (is_done(connection, site))
		return;
	best = ctl_compare_site(connection, members);
	if (best == NULL)
	{
		pg_log_error(held != NULL ? "none of these members of site \"%s\" answers with its WAL position" :
					 "no member of site \"%s\" answers with its WAL position", site);
		pg_log_error_hint(held != NULL ? "Start one of them, or name another member instead of the site." :
						  "Connect to a running member of that site.");
		exit(CTL_FAILED);
	}
	later_timeline = ctl_warn_of_later_timeline(connection, NULL);
	pg_log_warning("the old site may still accept writes until it is reached or switched off");
	pg_log_warning_detail("Its members stop at their first contact with this site, and keep a copy of what only they have.");
	ctl_confirm_change(options, connection, best,
					   "This promotes {member} of {cluster}.  Data that it lacks is lost, except in those copies.  Continue?");
	best = wait_for_site(connection, options, site, best);
	ctl_warn_of_archive(connection, later_timeline);
	printf("Done: site \"%s\" has taken over, and member %s is the primary.\n", site, best);
}

/* Returns the number, delay, priority and hold of each member of the site.  Exits if it has none. */
static PGresult *
read_site(PGconn *connection, const char *site)
{
	PGresult   *members;
	char	   *sites;

	ctl_await_worker(connection, CTL_SLOW_SECONDS);
	members = ctl_read(connection, "SELECT node_id, delayed, priority, row_to_json(m) ->> 'held' FROM pgraft_ha_member_list() m"
					   " WHERE " SITE_OF_MEMBER " = $1", 1, &site, CTL_OR_EXIT);
	if (PQntuples(members) > 0)
		return members;
	sites = ctl_value(ctl_read(connection, "SELECT string_agg(DISTINCT " SITE_OF_MEMBER ", ', ')"
							   " FROM pgraft_ha_member_list() m", 0, NULL, CTL_OR_EXIT));
	pg_log_error("no member is at site \"%s\"", site);
	if (sites != NULL)
		pg_log_error_hint("The sites are: %s.", sites);
	else
		pg_log_error_hint("No member has set \"pgraft.site\".");
	exit(CTL_FAILED);
}

/* Returns the numbers of the held members as a list for a message, or NULL. */
static char *
list_held(const PGresult *members)
{
	char	   *list = NULL;

	for (int i = 0; i < PQntuples(members); i++)
		if (PQgetvalue(members, i, 3)[0] == 't')
			list = list == NULL ? PQgetvalue(members, i, 0) : psprintf("%s, %s", list, PQgetvalue(members, i, 0));
	return list;
}

/* Returns true after a message if the site has taken over already.  Exits if it has the primary anyway. */
static bool
is_done(PGconn *connection, const char *site)
{
	PGresult   *primary = ctl_read(connection, "SELECT h.primary_id, " SITE_HAS_TAKEN_OVER FROM_PRIMARY_AT_SITE, 1, &site, CTL_OR_EXIT);

	if (PQntuples(primary) == 0)
		return false;
	if (PQgetvalue(primary, 0, 1)[0] != 't')
	{
		pg_log_error("site \"%s\" is the site of the primary, member %s", site, PQgetvalue(primary, 0, 0));
		pg_log_error_hint("To choose another member of this site, name it instead of the site.");
		exit(CTL_FAILED);
	}
	printf("Nothing to do: site \"%s\" has taken over, and member %s is the primary.\n", site, PQgetvalue(primary, 0, 0));
	return true;
}

/*
 * Repeats the request until the site has the primary, and returns its number.  Sessions end and requests
 * fail while the members change their cluster, so only a refusal is final.
 *
 * A failover that was ordered gets time to end.  It restarts the old primary, which may be the only voter.
 * A request in that moment would find no majority, and would turn the failover into a takeover.
 */
static char *
wait_for_site(PGconn *connection, const CtlOptions *options, const char *site, const char *member)
{
	CtlWait		wait = ctl_begin_wait("a primary at this site",
									  CTL_SECONDS(TAKEOVER_SECONDS), CTL_POLL_MS);
	CtlWait		failover = ctl_begin_wait(NULL, 0, 0);
	char	   *reason = "the promotion has not ended";

	do
	{
		PGresult   *result;
		char	   *primary;

		if (PQstatus(connection) != CONNECTION_OK || ctl_is_silent(connection))
			ctl_reset(connection);
		primary = ctl_value(ctl_try_query(connection, "SELECT h.primary_id" FROM_PRIMARY_AT_SITE, 1, &site, CTL_ANSWER_SECONDS));
		if (primary != NULL)
			return primary;
		if (ctl_await_archive(connection))
			ctl_renew_wait(&wait);
		if (!ctl_wait_is_over(&failover) &&
			ctl_value(ctl_try_query(connection, IS_SETTLED, 0, NULL, CTL_ANSWER_SECONDS)) == NULL)
			continue;
		result = request(connection, member, &failover);
		if (ctl_has_state(result, "55000") || ctl_has_state(result, "42501") || ctl_has_state(result, "42883"))
			exit(ctl_report(connection, result));
		if (PQresultStatus(result) != PGRES_TUPLES_OK)
			reason = pg_strdup(ctl_reason(connection));
		if (ctl_has_state(result, "57P03"))
			request_directly(connection, member);
		PQclear(result);
	} while (ctl_keep_waiting(&wait));
	pg_log_error("member %s did not become the primary in time: %s", member, reason);
	pg_log_error_hint("See \"%s\", and retry the command while connected to member %s.", ctl_command(options, "status"), member);
	exit(CTL_UNKNOWN);
}

/*
 * Asks the member to take over.  If it has a majority, orders a failover to it instead, and begins
 * the wait for that.  Returns the last result.
 */
static PGresult *
request(PGconn *connection, const char *member, CtlWait *failover)
{
	PGresult   *result = ctl_try_query(connection, ctl_with_note(connection, "SELECT pgraft_take_over($1::int)"), 1, &member, CTL_COMMAND_SECONDS);

	if (PQntuples(result) != 1 || PQgetvalue(result, 0, 0)[0] == 't')
		return result;
	PQclear(result);

	/*
	 * the majority may have been lost just now, and a failover would wait
	 * long
	 */
	result = ctl_try_query(connection, "SELECT pgraft_kv_exists('any') FROM set_config('pgraft.request_timeout', '2s', true)",
						   0, NULL, CTL_COMMAND_SECONDS);
	if (PQresultStatus(result) != PGRES_TUPLES_OK)
		return result;
	PQclear(result);
	*failover = ctl_begin_wait(NULL, CTL_SECONDS(FAILOVER_SECONDS), 0);
	return ctl_try_query(connection, ctl_with_note(connection, "SELECT pgraft_failover($1::int, true)"), 1, &member, CTL_COMMAND_SECONDS);
}

/*
 * Sends the request to the member's PostgreSQL port.  A member whose takeover was interrupted has a new
 * cluster's number already, and refuses the others on its consensus port.
 */
static void
request_directly(PGconn *connection, const char *member)
{
	PGresult   *address = ctl_try_query(connection, "SELECT host, port FROM pgraft_ha_member_list() WHERE node_id = $1::int",
										1, &member, CTL_ANSWER_SECONDS);

	if (PQntuples(address) == 1)
		(void) ctl_query_member(ctl_login_of(connection), PQgetvalue(address, 0, 0),
								PQgetvalue(address, 0, 1),
								ctl_with_note(connection, psprintf("SELECT pgraft_take_over(%s)", member)));
	PQclear(address);
}
