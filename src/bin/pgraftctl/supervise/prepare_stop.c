/*-------------------------------------------------------------------------
 *
 * prepare_stop.c
 *	  pgraftctl prepare-stop: lets a primary switch over before its service is stopped.
 *
 * src/policy/departure.c decides.  A member that has to wait holds the lock pgraft/stopping/ID, by which the
 * others know that it is about to stop.  It lasts longer than a request for a switchover, during which it
 * cannot be renewed.  It ends by itself, so a restart needs no cleanup.
 *
 * The work is done by a child process, so that the time limit holds wherever it hangs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/prepare_stop.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <signal.h>

#include "pgraft/departure.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/note.h"
#include "control/control.h"
#include "supervise/supervise.h"

#define RENEW_MS 1000
#define RETRY_MS 1000

#define LOCK_PREFIX "'pgraft/stopping/'"
#define ANNOUNCE \
	"SELECT pgraft_lock(" LOCK_PREFIX " || current_setting('pgraft.node_id'), 'prepare-stop'," \
	" greatest('15s', 3 * current_setting('pgraft.election_timeout')::interval))"

/*
 * Has the columns below, and one row.  $1 says whether this member has requested a switchover.  That restarts
 * the server, whose store cannot be read until it is loaded.
 */
#define FACTS \
	"WITH others AS (SELECT m.role <> 'learner' AS votes," \
	" h.node_id IS NOT NULL AND " CTL_WHY_NO_SUCCESSOR " IS NULL AS may_take_over," \
	" coalesce(h.state, m.health, '') NOT IN ('unreachable', 'unknown') AS answers," \
	" CASE WHEN (SELECT loaded FROM pg_stat_pgraft_ha) THEN" \
	" EXISTS (SELECT FROM pgraft_leases l WHERE " LOCK_PREFIX " || m.node_id = ANY (l.keys)) END AS departs" \
	" FROM pg_stat_pgraft_members m LEFT JOIN pg_stat_pgraft_ha_members h USING (node_id) WHERE NOT m.is_self)" \
	" SELECT a.loaded AND pgraft_majority() = 'present' AND " CTL_STATE_NUMBERS("switchover_to") " IS NOT NULL" \
	" OR a.primary_id IS DISTINCT FROM a.node_id AND (a.own_role = 'demoting' OR $1::boolean AND NOT pg_is_in_recovery())" \
	" OR $1 AND NOT a.loaded AND pgraft_majority() IN ('awaited', 'present')," \
	" a.loaded AND a.primary_id = a.node_id, a.paused, a.primary_id, (SELECT num_voters FROM pg_stat_pgraft), o.*" \
	" FROM pg_stat_pgraft_ha a, (SELECT count(*) FILTER (WHERE votes), count(*) FILTER (WHERE may_take_over)," \
	" count(*) FILTER (WHERE departs) FROM others WHERE answers) o"

enum
{
	FACT_IS_SWITCHING,
	FACT_IS_PRIMARY,
	FACT_IS_PAUSED,
	FACT_PRIMARY,
	FACT_VOTERS,
	FACT_OTHER_VOTERS,
	FACT_SUCCESSORS,
	FACT_DEPARTING
};

static int	run_prepare_stop(CtlOptions *options);
static int	prepare(void *argument);
static void await_role(const char *data_directory, CtlOwn *own);
static bool lacks_ha_mode(const char *data_directory);
static void await_checkpoint(CtlOptions *options, PGconn *connection);
static int	write_checkpoint(void *argument);
static char *observe(PGconn *connection, PgraftDepartureFacts *facts);
static void request_switchover(PGconn *connection);
static int	report_step(PgraftDeparture step, bool has_tried, const char *primary);

const CtlCommand ctl_cmd_prepare_stop = {
	.name = "prepare-stop",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "switch over before a primary is stopped",
	.details = "Lets the server in `DIR` write a checkpoint, switches over if it is the primary, and returns when it may be stopped.  "
	"The systemd units run it as `ExecStop`.  There is no switchover while the cluster is paused, or if no "
	"successor or no majority would remain, as when all machines shut down.\n"
	"`--timeout` limits the whole command.  The exit status is 1 if the server may still be the primary of "
	"a cluster that is not paused.",
	.example = "prepare-stop --cluster 17/main --timeout 45",
	.see = "[reboot or shut down a machine](../operate/maintenance.md#reboot-or-shut-down-a-machine)",
	.options = {CTL_OPTS_SERVER, &ctl_opt_reason, &ctl_opt_timeout},
	.server = CTL_OWNS_SERVER,
	.run = run_prepare_stop
};

static int
run_prepare_stop(CtlOptions *options)
{
	CtlChild	child = {0};
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(options->timeout_seconds), 0);

	ctl_spawn_function(&child, prepare, options);
	while (!ctl_wait_is_over(&wait))
		if (ctl_await_child(&child, CTL_SLICE_MS))
			return child.code == CTL_OK ? CTL_OK : CTL_FAILED;
	(void) ctl_end_child(&child, SIGKILL);
	pg_log_error("gave up waiting for a switchover after %d s", options->timeout_seconds);
	pg_log_error_detail("If this server is stopped as the primary, a failover follows.");
	return CTL_FAILED;
}

/* Hosts the policy until the server may stop.  The argument is the options.  Returns the exit code. */
static int
prepare(void *argument)
{
	CtlOptions *options = argument;
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, CTL_POLL_MS);
	PgraftDepartureFacts facts = {0};
	int64		renew_at = 0;
	PGconn	   *connection;
	CtlOwn		own;

	await_role(options->data_directory, &own);
	if (own.role == NULL)
	{
		printf("Nothing to do: the server in \"%s\" does not report a role.\n", options->data_directory);
		return own.reason == NULL ? CTL_OK : CTL_FAILED;
	}
	ctl_use_local_server(options);
	if ((connection = ctl_connect(options)) == NULL)
		return CTL_FAILED;
	await_checkpoint(options, connection);
	do
	{
		char	   *primary = observe(connection, &facts);
		PgraftDeparture step;
		bool		stays;

		facts.waited_ms = (long) ctl_waited_ms(&wait);
		step = pgraft_decide_departure(&facts);
		stays = step == PGRAFT_DEPARTURE_WAIT || step == PGRAFT_DEPARTURE_HAND_OVER;

		/* after a handover, the lock must last until the server has stopped */
		if (stays ? ctl_now_ms() >= renew_at : facts.attempts > 0)
		{
			/* a full store must not prevent the switchover */
			PQclear(ctl_try_query(connection, ANNOUNCE, 0, NULL, CTL_PROBE_SECONDS));
			renew_at = ctl_now_ms() + RENEW_MS;
		}
		if (!stays)
		{
			PQfinish(connection);
			return report_step(step, facts.attempts > 0, primary);
		}
		if (step == PGRAFT_DEPARTURE_HAND_OVER)
		{
			facts.attempts++;
			request_switchover(connection);
		}
	} while (ctl_keep_waiting(&wait));
	return CTL_FAILED;
}

/*
 * Polls the server until it reports a role, is down, or turns out to have no HA mode.  One that is slow or
 * refuses the connection may be a busy primary.
 */
static void
await_role(const char *data_directory, CtlOwn *own)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_NO_LIMIT, RETRY_MS);

	for (bool is_first = true; is_first || ctl_keep_waiting(&wait); is_first = false)
	{
		ctl_poll_own(data_directory, own);
		if (own->role != NULL || !(own->answers || own->silent) ||
			(own->answers && lacks_ha_mode(data_directory)))
			return;
		if (is_first)
			pg_log_warning("waiting for the server to report its role: %s", own->reason);
	}
}

/* Returns whether the server says that it does not run in HA mode. */
static bool
lacks_ha_mode(const char *data_directory)
{
	PGconn	   *connection = ctl_connect_to_own(data_directory);
	bool		lacks = false;

	if (PQstatus(connection) == CONNECTION_OK)
	{
		PGresult   *row = ctl_try_query(connection, "SELECT pg_catalog.current_setting('pgraft.member_state', true)",
										0, NULL, CTL_PROBE_SECONDS);

		lacks = PQntuples(row) == 1 && PQgetvalue(row, 0, 0)[0] == '\0';
		PQclear(row);
	}
	PQfinish(connection);
	return lacks;
}

/*
 * Lets the server write its checkpoint.  That precedes the decision, which must be fresh at the stop.  If it
 * takes a while, the lock keeps a primary that stops too from switching over to this member.
 */
static void
await_checkpoint(CtlOptions *options, PGconn *connection)
{
	CtlChild	child = {0};

	ctl_spawn_function(&child, write_checkpoint, options);
	while (!ctl_end_requested && !ctl_await_child(&child, RENEW_MS))
	{
		PQclear(ctl_try_query(connection, ANNOUNCE, 0, NULL, CTL_PROBE_SECONDS));
		if (ctl_is_silent(connection))
			ctl_reset(connection);
	}
}

/* Most of the time is left for the switchover. */
static int
write_checkpoint(void *argument)
{
	const CtlOptions *options = argument;

	ctl_checkpoint_before_stop(options->data_directory, options->timeout_seconds / 3);
	return CTL_OK;
}

/* Reads the facts that the server has, and returns the primary's number.  Exits if that fails. */
static char *
observe(PGconn *connection, PgraftDepartureFacts *facts)
{
	const char *has_tried = facts->attempts > 0 ? "t" : "f";
	PGresult   *row = ctl_read(connection, FACTS, 1, &has_tried, CTL_OR_EXIT);
	char	   *primary;

	if (PQntuples(row) != 1)
		pg_fatal("the server does not run in HA mode");
	facts->is_switching = PQgetvalue(row, 0, FACT_IS_SWITCHING)[0] == 't';
	facts->is_primary = PQgetvalue(row, 0, FACT_IS_PRIMARY)[0] == 't';
	facts->is_paused = PQgetvalue(row, 0, FACT_IS_PAUSED)[0] == 't';
	facts->voters = ctl_number_of(PQgetvalue(row, 0, FACT_VOTERS));
	facts->other_voters = ctl_number_of(PQgetvalue(row, 0, FACT_OTHER_VOTERS));
	facts->successors = ctl_number_of(PQgetvalue(row, 0, FACT_SUCCESSORS));
	facts->departing = ctl_number_of(PQgetvalue(row, 0, FACT_DEPARTING));
	primary = pg_strdup(PQgetvalue(row, 0, FACT_PRIMARY));
	PQclear(row);
	return primary;
}

/*
 * Requests a switchover, and warns if it is refused or aborted.  The next facts show the outcome, so the
 * call may end early.  Its time limit leaves the target 5 s to prewarm, because a machine that is shut down
 * may soon lose its power.
 */
static void
request_switchover(PGconn *connection)
{
	PGresult   *result;

	ctl_progress("Switching over before the primary stops ...\n");
	PQclear(ctl_try_query(connection, "SET statement_timeout = '10s'", 0, NULL, CTL_ANSWER_SECONDS));
	result = ctl_try_query(connection, ctl_with_note(connection, "SELECT pgraft_switchover()"), 0, NULL,
						   CTL_LONG_SECONDS);

	/*
	 * class 57 is that time limit, or the end of the session with the
	 * demotion
	 */
	if (ctl_has_state(result, "") && !ctl_has_state(result, "57"))
	{
		const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
		CtlWait		retry = ctl_begin_wait(NULL, CTL_NO_LIMIT, RETRY_MS);

		pg_log_warning("%s", PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY));
		if (detail != NULL)
			pg_log_warning_detail("%s", detail);
		(void) ctl_keep_waiting(&retry);
	}
	PQclear(result);
}

/* Says why the server may stop now.  Returns the exit code. */
static int
report_step(PgraftDeparture step, bool has_tried, const char *primary)
{
	static const char *const reasons[] = {
		[PGRAFT_DEPARTURE_NO_SUCCESSOR] = "no other member can take over",
		[PGRAFT_DEPARTURE_NO_MAJORITY] = "the other members have no majority without it",
		[PGRAFT_DEPARTURE_GAVE_UP] = "the switchover has failed"
	};

	if (step == PGRAFT_DEPARTURE_PAUSED)
		printf("Nothing to do: the cluster is paused, so this server stays the primary.\n");
	else if (step != PGRAFT_DEPARTURE_READY)
	{
		pg_log_error("this server is still the primary: %s", reasons[step]);
		return CTL_FAILED;
	}
	else if (has_tried && primary[0] != '\0')
		printf("Done: member %s is the primary.\n", primary);
	else
		printf("Nothing to do: this server is not the primary.\n");
	return CTL_OK;
}
