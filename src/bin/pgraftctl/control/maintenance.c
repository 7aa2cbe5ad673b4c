/*-------------------------------------------------------------------------
 *
 * maintenance.c
 *	  pgraftctl maintenance: takes the primary's role and the virtual IP away from a member's machine.
 *
 * The primary switches over first.  The virtual IP follows by itself: the member's proxy tells keepalived of
 * the maintenance.  This command only watches that, in the proxies' sessions (proxy/virtual_ip.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/control/maintenance.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "pgraft/site_name.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "control/control.h"
#include "proxy/virtual_ip.h"

/* keepalived learns of the maintenance within 4 s, and another machine then waits for preempt_delay. */
#define MOVE_MS 30000

/*
 * The other proxies that answer, and that of member $1, each with the virtual IP that it holds.  A proxy
 * without a member may be at any site.
 */
#define PROXIES \
	"WITH p AS (SELECT substring(a.application_name, '^" CTL_HOLDER_PREFIX "(.+)') AS address," \
	" m.node_id IS NOT DISTINCT FROM $1::int AS is_own, coalesce(m.tags ~ '(^|,)maintenance(,|$)', false) AS yields," \
	" m.node_id IS NULL OR " PGRAFT_SITE_IN_TAGS("m.tags") " IS NOT DISTINCT FROM" \
	" (SELECT " PGRAFT_SITE_IN_TAGS("o.tags") " FROM pg_stat_pgraft_ha_members o WHERE o.node_id = $1::int) AS is_near" \
	" FROM pg_stat_pgraft_proxies x JOIN pg_stat_activity a USING (pid)" \
	" LEFT JOIN pg_stat_pgraft_ha_members m ON m.name IN (x.name, split_part(x.name, ':', 1)) WHERE x.state <> 'silent') "

static int	run_maintenance(CtlOptions *options);
static bool is_witness(PGconn *connection, const char *id);
static void begin_maintenance(PGconn *connection, const CtlOptions *options, const char *id);
static bool is_primary(PGconn *connection, const CtlOptions *options, const char *id);
static void require_successor(PGconn *connection, const CtlOptions *options, const char *id);
static char *find_virtual_ip(PGconn *connection, const char *id);
static void await_move(PGconn *connection, const CtlOptions *options, const char *id, const char *address);

const CtlCommand ctl_cmd_maintenance = {
	.name = "maintenance",
	.group = CTL_GROUP_REMOTE,
	.arguments = "ID on|off",
	.summary = "move the primary and the virtual IP away from one member",
	.details = "As long as another member can take its place, a member in maintenance does not become the "
	"primary, commits do not wait for it, and load balancers do not send it read-only clients.  It still "
	"streams from the primary.  Its machine keeps the virtual IP only if no other one can serve it.\n"
	"For the primary, `on` first performs a switchover, and asks for confirmation on a terminal.  It returns "
	"when the primary and the virtual IP have moved.  `off` moves neither of them back.\n"
	"`ID` is the number or the name of a member.",
	.example = "maintenance -h db1 db3 on",
	.see = "[maintenance of one member](../operate/maintenance.md#maintenance-of-one-member)",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_reason, &ctl_opt_timeout, &ctl_opt_yes},
	.run = run_maintenance
};

static int
run_maintenance(CtlOptions *options)
{
	const char *state = ctl_read_choice("maintenance state", options->arguments[1], "on|off");
	PGconn	   *connection;
	char	   *id;

	if (state == NULL)
		return CTL_USAGE;
	connection = ctl_connect_to_cluster(options);
	id = ctl_find_member(connection, options->arguments[0]);
	if (is_witness(connection, id))
		printf("Nothing to do: member %s is a witness, and has no clients.\n", id);
	else if (strcmp(state, "on") == 0)
		begin_maintenance(connection, options, id);
	else
	{
		ctl_set_maintenance(connection, options, id, false);
		printf("The maintenance of member %s has ended.\n", id);
	}
	return CTL_OK;
}

static bool
is_witness(PGconn *connection, const char *id)
{
	return ctl_value(ctl_read(connection, "SELECT 1 FROM pg_stat_pgraft_members WHERE node_id = $1::int"
							  " AND 'witness' IN (role, target_role)", 1, &id, CTL_OR_EXIT)) != NULL;
}

/* Switches over from a primary, marks the member, and waits for the virtual IP.  Exits if that fails. */
static void
begin_maintenance(PGconn *connection, const CtlOptions *options, const char *id)
{
	char	   *address = find_virtual_ip(connection, id);

	if (is_primary(connection, options, id))
	{
		require_successor(connection, options, id);
		ctl_warn_of_slots(connection, CTL_RISK_SWITCHOVER, NULL);
		if (isatty(fileno(stdin)))
			ctl_confirm_change(options, connection, NULL,
							   "This terminates all sessions on the primary of {cluster}, {primary}, and promotes a standby.  Continue?");
	}

	/* the user may have thought for long */
	if (is_primary(connection, options, id))
	{
		ctl_switch_over(connection, options, NULL, true);
		ctl_await_current_state(connection);
	}
	ctl_set_maintenance(connection, options, id, true);
	if (address == NULL)
		address = find_virtual_ip(connection, id);
	if (address != NULL)
		await_move(connection, options, id, address);
	printf("Member %s is in maintenance until \"%s\".\n", id, ctl_command(options, psprintf("maintenance %s off", id)));
}

/* Returns whether the member is the primary.  First waits for a switchover that is running, or exits. */
static bool
is_primary(PGconn *connection, const CtlOptions *options, const char *id)
{
	CtlWait		wait = ctl_begin_wait("the running switchover", CTL_SECONDS(options->timeout_seconds), CTL_POLL_MS);

	do
	{
		char	   *answer;

		ctl_await_current_state(connection);
		answer = ctl_value(ctl_read(connection, "SELECT CASE WHEN " CTL_STATE_NUMBERS("switchover_to") " IS NULL OR NOT loaded"
									" OR pgraft_majority() <> 'present' THEN pgraft_get_primary() IS NOT DISTINCT FROM $1::int END"
									" FROM (SELECT) one LEFT JOIN pg_stat_pgraft_ha ON true", 1, &id, CTL_OR_EXIT));
		if (answer != NULL)
			return answer[0] == 't';
	} while (ctl_keep_waiting(&wait));
	pg_log_error("a switchover is still running");
	pg_log_error_hint("Check the cluster with \"%s\".", ctl_command(options, "status"));
	exit(CTL_FAILED);
}

/* Exits with the reason of each standby, unless one of them can take over from the primary. */
static void
require_successor(PGconn *connection, const CtlOptions *options, const char *id)
{
	PGresult   *standbys = ctl_read(connection, "SELECT format('Member %s ', node_id) || " CTL_WHY_NO_SUCCESSOR
									" FROM pg_stat_pgraft_ha_members h WHERE node_id <> $1::int ORDER BY node_id",
									1, &id, CTL_OR_EXIT);

	for (int i = 0; i < PQntuples(standbys); i++)
		if (PQgetisnull(standbys, i, 0))
			return;
	pg_log_error("member %s is the primary, and no other member can take over", id);
	for (int i = 0; i < PQntuples(standbys); i++)
		pg_log_error_detail("%s.", PQgetvalue(standbys, i, 0));
	pg_log_error_hint("Make a standby available first: see \"%s\".", ctl_command(options, "status"));
	exit(CTL_FAILED);
}

/* Returns the virtual IP that the member's proxy holds, or NULL. */
static char *
find_virtual_ip(PGconn *connection, const char *id)
{
	return ctl_value(ctl_read(connection, PROXIES "SELECT max(address) FROM p WHERE is_own", 1, &id, CTL_OR_EXIT));
}

/* Waits until only another machine has the address.  Warns if none takes it. */
static void
await_move(PGconn *connection, const CtlOptions *options, const char *id, const char *address)
{
	const char *parameters[] = {id, address};
	CtlWait		wait = ctl_begin_wait("the virtual IP to move", Min(MOVE_MS, CTL_SECONDS(options->timeout_seconds)),
									  CTL_POLL_MS);

	do
	{
		PGresult   *row = ctl_read(connection, PROXIES "SELECT bool_and(NOT is_own) FILTER (WHERE address = $2),"
								   " count(*) FILTER (WHERE is_near AND NOT is_own AND NOT yields) = 0 FROM p",
								   lengthof(parameters), parameters, CTL_OR_EXIT);
		bool		has_moved = PQgetvalue(row, 0, 0)[0] == 't';
		bool		is_alone = PQgetvalue(row, 0, 1)[0] == 't';

		PQclear(row);
		if (has_moved)
		{
			printf("The virtual IP %s has moved to another machine.\n", address);
			return;
		}

		/* proxies need a moment to return to a server that has restarted */
		if (is_alone && ctl_waited_ms(&wait) >= CTL_SECONDS(CTL_PROBE_SECONDS))
			break;
	} while (ctl_keep_waiting(&wait));
	pg_log_warning("no other machine has taken the virtual IP %s from member %s", address, id);
	pg_log_warning_detail("It moves as soon as a machine that is not in maintenance has a working proxy.");
	pg_log_warning_hint("Check the other machines with \"systemctl status pgraft-proxy keepalived\".");
}
