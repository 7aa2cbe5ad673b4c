/*-------------------------------------------------------------------------
 *
 * tour.c
 *	  Switches over to each member that could become the primary at this site, and back to the first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/drill/tour.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/site_name.h"

#include "cluster/cluster.h"
#include "cluster/release.h"
#include "control/control.h"
#include "drill/drill.h"

/* Each primary acknowledges so many commits before the drill goes on. */
#define COMMITS_BETWEEN 50

/* This signal kills the process of a switchover, but only until it asks for that switchover. */
#define DO_NOT_BEGIN SIGUSR1

/* The data members, with the primary last: id, name, whether it is the primary, and why it is left out. */
#define MEMBERS \
	"WITH m AS (SELECT h.*, " PGRAFT_SITE_IN_TAGS("h.tags") " AS site FROM pg_stat_pgraft_ha_members h)" \
	" SELECT m.node_id, coalesce(nullif(m.name, ''), 'member ' || m.node_id), m.node_id = p.node_id," \
	" CASE WHEN m.site IS DISTINCT FROM p.site THEN 'it is at another site'" \
	" WHEN t.tag IS NOT NULL THEN 'it has the tag ' || t.tag END, m.state," \
	" has_function_privilege((SELECT p.oid FROM pg_proc p, pg_extension e WHERE extname = 'pgraft'" \
	" AND pronamespace = extnamespace AND proname = 'pgraft_switchover'), 'EXECUTE')" \
	" FROM m p, m, " CTL_BARRING_TAG("m.tags") " t (tag)" \
	" WHERE p.role = 'primary' AND p.state = 'steady' ORDER BY 3, 1"

/* The primary, if no change is under way and member $1 is that primary or follows it. */
#define SETTLED_PRIMARY \
	"SELECT h.primary_id FROM pg_stat_pgraft_ha h, pg_stat_pgraft_ha_members m WHERE h.phase = 'steady'" \
	" AND h.next_sync_members IS NULL AND m.node_id = $1::int AND (m.state = 'streaming' OR m.role = 'primary')"

static PGresult *read_members(CtlTour *tour);
static bool choose_stops(CtlDrill *drill, const PGresult *members);
static void finish_stop(CtlDrill *drill);
static int	switch_over(void *argument);

bool
ctl_plan_tour(CtlDrill *drill, const char *admin)
{
	CtlTour    *tour = &drill->tour;
	PGresult   *members;
	const char *names = NULL;

	if (ctl_given_reason[0] == '\0')
		ctl_given_reason = "drill";
	tour->admin = *drill->options;
	if (admin != NULL)
	{
		tour->admin.conninfo = ctl_host_conninfo(admin);
		tour->admin.host = tour->admin.port = tour->admin.user = NULL;
		if (!ctl_is_conninfo(tour->admin.conninfo))
			return ctl_fail("invalid connection string in option --admin");
	}

	/* the login may be the application's, and lead into its pool */
	ctl_allow_poolers();
	members = read_members(tour);
	if (members == NULL || (PQntuples(members) > 0 && PQgetvalue(members, 0, 5)[0] != 't'))
	{
		if (members != NULL)
			pg_log_error("permission denied for a switchover");
		pg_log_error_hint("Option --switchover needs a direct login to a member, as a superuser or with the role pgraft_admin.  Give it with --admin.");
		return false;
	}
	if (!choose_stops(drill, members))
		return false;
	for (int i = 0; i < tour->n_stops - 1; i++)
		names = names == NULL ? tour->stops[i].name : psprintf("%s, %s", names, tour->stops[i].name);
	ctl_tell_progress(drill, "The drill will switch over to %s and back to %s.", names, tour->stops[tour->n_stops - 1].name);
	ctl_tell_progress(drill, "Each switchover terminates all sessions on the primary, and empties all unlogged tables.");
	ctl_tell_progress(drill, "After a failed switchover, the drill only switches back.  After Ctrl-C, the primary stays where it is.");
	return ctl_confirm(drill->options,
					   psprintf("This terminates the sessions %d times, and unlogged tables lose their rows.  Continue?",
								tour->n_stops));
}

/* Returns the rows of MEMBERS, or NULL after an error message.  Warns of logical slots that are at risk. */
static PGresult *
read_members(CtlTour *tour)
{
	PGconn	   *connection = ctl_connect(&tour->admin);
	PGresult   *members = NULL;

	if (connection != NULL && ctl_objects_version(connection)[0] == '\0')
		pg_log_error("database \"%s\" lacks the extension pgraft", PQdb(connection));
	else if (connection != NULL && ctl_check_objects(connection))
		members = ctl_read(connection, MEMBERS, 0, NULL, NULL);
	if (PQntuples(members) > 0)
	{
		tour->cluster = ctl_query_current_cluster(connection, CTL_SLOW_SECONDS);
		ctl_warn_of_slots(connection, CTL_RISK_SWITCHOVER, NULL);
	}
	PQfinish(connection);
	return members;
}

/* Fills in the stops.  Returns false after an error message if there is nowhere to go. */
static bool
choose_stops(CtlDrill *drill, const PGresult *members)
{
	CtlTour    *tour = &drill->tour;

	if (PQntuples(members) == 0 || tour->cluster == NULL)
		return ctl_fail("the cluster has no working primary");
	for (int i = 0; i < PQntuples(members); i++)
	{
		CtlTourStop stop = {PQgetvalue(members, i, 0), PQgetvalue(members, i, 1), "skipped"};
		const char *state = PQgetvalue(members, i, 4);
		bool		is_primary = PQgetvalue(members, i, 2)[0] == 't';

		if (!is_primary && !PQgetisnull(members, i, 3))
			ctl_add_remark(&drill->not_checked, psprintf("A switchover to %s: %s.", stop.name, PQgetvalue(members, i, 3)));
		else if (is_primary || strcmp(state, "streaming") == 0 || strcmp(state, "lagging") == 0)
			ctl_append(tour->stops, tour->n_stops, stop);
		else
		{
			pg_log_error("member %s cannot become the primary now, because its state is \"%s\"", stop.name, state);
			pg_log_error_hint("Check the cluster with \"%s\".", ctl_command(&tour->admin, "status"));
			return false;
		}
	}
	return tour->n_stops > 1 || ctl_fail("no other member at this site could become the primary");
}

bool
ctl_continue_tour(CtlDrill *drill, bool is_ending)
{
	CtlTour    *tour = &drill->tour;

	if (tour->child.pid != 0 && !ctl_await_child(&tour->child, 0))
	{
		if (is_ending)
			(void) kill(tour->child.pid, DO_NOT_BEGIN);
		return true;
	}
	if (is_ending && tour->child.code < 0)
		tour->child.pid = 0;
	if (tour->child.pid != 0)
		finish_stop(drill);
	if (is_ending)
		return false;
	if (drill->acknowledged < tour->acknowledged + COMMITS_BETWEEN)
	{
		int64		since = Max(drill->ledger.acknowledged_at, tour->resting_since);

		if (ctl_now_ms() - since < CTL_SECONDS(drill->options->timeout_seconds))
			return true;

		/* the application may work again on the first primary */
		drill->doubt = "the connection string did not lead to a working primary after each switchover";
		tour->current = tour->current == 0 ? tour->n_stops : Max(tour->current, tour->n_stops - 1);
	}
	if (tour->current == tour->n_stops)
		return false;
	ctl_tell_progress(drill, "switching over to %s", tour->stops[tour->current].name);
	tour->child = (CtlChild) {.lifetime = CTL_LEADS_GROUP};
	ctl_spawn_function(&tour->child, switch_over, tour);
	return true;
}

/* Records the outcome of a switchover.  After a failure, only the way back remains. */
static void
finish_stop(CtlDrill *drill)
{
	CtlTour    *tour = &drill->tour;
	CtlTourStop *stop = &tour->stops[tour->current++];
	bool		is_done = tour->child.code == CTL_OK;

	stop->outcome = is_done ? "done" : "failed";
	ctl_tell_progress(drill, is_done ? "%s is the primary" : "the switchover to %s has failed", stop->name);
	if (!is_done)
	{
		drill->doubt = psprintf("the switchover to %s has failed", stop->name);
		tour->current = Max(tour->current, tour->n_stops - 1);
	}
	tour->child.pid = 0;
	tour->acknowledged = drill->acknowledged;
	tour->resting_since = ctl_now_ms();
}

/* Waits until the target follows the last primary, and switches over.  Runs in a process of its own. */
static int
switch_over(void *argument)
{
	const CtlTour *tour = argument;
	const CtlTourStop *stop = &tour->stops[tour->current];
	const char *id = stop->id;
	CtlWait		wait = ctl_begin_wait(psprintf("%s to follow the primary", stop->name),
									  CTL_SECONDS(tour->admin.timeout_seconds), CTL_POLL_MS);
	PGconn	   *connection;
	const char *primary;

	/* the drill's own process prints the outcome */
	if (freopen("/dev/null", "w", stdout) == NULL)
		return CTL_FAILED;
	connection = ctl_connect_to_cluster(&tour->admin);
	while ((primary = ctl_value(ctl_read(connection, SETTLED_PRIMARY, 1, &id, CTL_OR_EXIT))) == NULL)
		if (!ctl_keep_waiting(&wait))
			pg_fatal("member %s does not follow the primary", stop->name);
	(void) signal(DO_NOT_BEGIN, SIG_IGN);
	if (strcmp(primary, stop->id) != 0)
		ctl_switch_over(connection, &tour->admin, stop->id, true);
	PQfinish(connection);
	return CTL_OK;
}

void
ctl_end_tour(CtlDrill *drill)
{
	CtlTour    *tour = &drill->tour;
	const CtlTourStop *first;

	if (tour->n_stops == 0)
		return;
	first = &tour->stops[tour->n_stops - 1];
	if (tour->child.pid != 0)
	{
		(void) ctl_end_child(&tour->child, SIGKILL);
		tour->stops[tour->current].outcome = "unknown";
	}
	if (strcmp(first->outcome, "done") == 0)
		return;
	if (drill->doubt == NULL)
		drill->doubt = "the drill was ended before its last switchover";
	if (strcmp(tour->stops[0].outcome, "skipped") != 0)
		ctl_add_remark(&drill->notes,
					   psprintf("The drill has not switched back to %s.  To do that, run: %s", first->name,
								ctl_command(&tour->admin, psprintf("switchover %s", first->id))));
}
