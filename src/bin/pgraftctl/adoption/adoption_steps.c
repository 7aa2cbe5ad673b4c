/*-------------------------------------------------------------------------
 *
 * adoption_steps.c
 *	  Makes a running Debian cluster the first member, through "pgraftctl adopt".
 *
 * "adopt" prepares the server so that its next start is that of a member.  The restart then also moves it from
 * Debian's service to the supervisor, and a second call of "adopt" finds it done.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/adoption/adoption_steps.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "adoption/adoption.h"
#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "server/server.h"

#define RESTART_UNIT "pgraft-adoption.service"

/* A server that somebody has started by hand is in no service. */
#define SWITCH_SERVICES \
	"systemctl stop " CTL_DEBIAN_UNIT "; pg_ctlcluster --skip-systemctl-redirect " PG_MAJORVERSION " main stop;" \
	" systemctl start --no-block " CTL_MEMBER_UNIT

/*
 * The clients, and the slots that have none at the moment.  The second column says whether the session may
 * belong to the pool of a proxy.
 */
#define DIRECT_CLIENTS \
	"SELECT format('%s%s from %s', usename, '@' || datname, coalesce(host(client_addr), 'this machine'))" \
	" || CASE WHEN application_name <> '' THEN format(' (%s)', application_name) ELSE '' END" \
	" || CASE WHEN backend_type = 'walsender' THEN concat(', which streams', ' from slot ' || slot_name) ELSE '' END," \
	" ssl AND backend_type <> 'walsender' AND" \
	" EXISTS (SELECT FROM pg_stat_activity p WHERE p.usename = 'pgraft_proxy' AND p.client_addr = a.client_addr)" \
	" FROM pg_stat_activity a JOIN pg_stat_ssl USING (pid) LEFT JOIN pg_replication_slots ON active_pid = pid" \
	" WHERE backend_type IN ('client backend', 'walsender') AND usename !~ '^pgraft_'" \
	" AND application_name !~* '^(pgraftctl|pgbackrest)'" \
	" UNION SELECT format('the consumer of slot %s, which is not connected now', slot_name), false" \
	" FROM pg_replication_slots WHERE NOT active AND slot_name !~ '^pgraft_' ORDER BY 2, 1"

static bool begin_adoption(const CtlApply *apply);
static bool prepare_server(const CtlApply *apply);
static bool prepare_restart(const CtlApply *apply);
static bool restart_under_supervisor(const CtlApply *apply);
static bool await_primary(const CtlApply *apply);
static bool complete_server(const CtlApply *apply);
static bool remove_own_rules(PGconn *connection);

char	  **
ctl_adopt_command(const CtlApply *apply, const char *certificates, const char *option)
{
	const CtlMachine *self = apply->bundle.self;

	return ctl_more_arguments(CTL_WORDS(ctl_find_program("pgraftctl"), "adopt", "-D", apply->facts->data_directory,
										"--cluster-id", ctl_spec_get(apply->bundle.spec, "cluster"),
										"--node-id", psprintf("%d", self->id), "--name", self->name,
										"--address", self->address, "--certificates", certificates), CTL_WORDS(option));
}

CtlAdoptionResult
ctl_adopt_database(const CtlApply *apply)
{
	const char *item = psprintf("member %s", apply->bundle.self->name);
	bool		is_dry_run = apply->options->check;

	if ((!is_dry_run && !ctl_as_postgres(begin_adoption, apply)) ||
		!ctl_write_component(apply, CTL_CREDENTIALS) || !ctl_write_component(apply, CTL_MEMBER) ||
		!ctl_apply_maps(apply))
		return CTL_ADOPTION_FAILED;
	if (!is_dry_run)
	{
		if (!ctl_as_postgres(prepare_server, apply))
			return CTL_ADOPTION_FAILED;
		if (!restart_under_supervisor(apply))
			return CTL_ADOPTION_BROKEN;

		/*
		 * a slow shutdown is no reason to undo, and the restart would
		 * continue meanwhile
		 */
		if (!ctl_await_adoption_restart(apply))
			return CTL_ADOPTION_FAILED;
		if (!ctl_as_postgres(await_primary, apply))
			return CTL_ADOPTION_BROKEN;
		if (!ctl_as_postgres(complete_server, apply))
			return CTL_ADOPTION_FAILED;
		apply->facts->database = CTL_DATABASE_MEMBER;
	}
	(void) ctl_report_item(CTL_ITEM_CHANGED, item, "adopts the database, with one restart of its server");
	return CTL_ADOPTION_WORKS;
}

/* Begins the record, unless there is one. */
static bool
begin_adoption(const CtlApply *apply)
{
	PGconn	   *connection;

	if (apply->facts->adoption != CTL_NO_ADOPTION)
		return true;
	connection = ctl_connect_to_postgres(apply->facts->data_directory);
	return connection != NULL && ctl_begin_adoption(apply, ctl_file_settings(connection));
}

/* Runs "adopt" up to its restart. */
static bool
prepare_server(const CtlApply *apply)
{
	CtlOptions	options;

	if (!ctl_has_includes(apply->facts->data_directory) && !ctl_give_precedence(apply))
		return false;
	if (ctl_parse(&ctl_cmd_adopt, ctl_adopt_command(apply, CTL_MEMBER_CERTIFICATES, "--yes") + 2, &options) == NULL ||
		freopen("/dev/null", "w", stdout) == NULL)
		return false;
	options.no_start = true;
	options.limits = ctl_adopted_limits(apply->bundle.spec);
	return ctl_cmd_adopt.run(&options) == CTL_OK;
}

/* Keeps Debian from starting the server at boot.  The checkpoint shortens the shutdown. */
static bool
prepare_restart(const CtlApply *apply)
{
	ctl_checkpoint_before_stop(apply->facts->data_directory, apply->options->timeout_seconds);
	return ctl_keep_stopped(apply->facts->data_directory);
}

/* Lets systemd run the restart, so that an interruption cannot leave the server stopped. */
static bool
restart_under_supervisor(const CtlApply *apply)
{
	if (ctl_unit_is_started(RESTART_UNIT) || ctl_unit_is_started(CTL_MEMBER_UNIT))
		return true;
	ctl_progress("Restarting the server ...\n");
	return ctl_run_tool(CTL_WORDS("systemctl", "daemon-reload")) &&
		ctl_run_tool(CTL_WORDS("systemctl", "enable", ctl_component_unit(CTL_MEMBER))) &&
		ctl_as_postgres(prepare_restart, apply) &&
		ctl_run_tool(CTL_WORDS("systemd-run", "--collect", "--unit", RESTART_UNIT, "sh", "-c", (SWITCH_SERVICES)));
}

bool
ctl_await_adoption_restart(const CtlApply *apply)
{
	CtlWait		wait = ctl_begin_wait("the restart of the server",
									  CTL_SECONDS(apply->options->timeout_seconds), CTL_POLL_MS);

	while (ctl_unit_is_started(RESTART_UNIT))
		if (!ctl_keep_waiting(&wait))
		{
			pg_log_error("gave up waiting for the server to shut down; its restart continues");
			pg_log_error_hint("See what delays it with: sudo systemctl status " CTL_DEBIAN_UNIT);
			return false;
		}
	return true;
}

/* Waits until the server is the primary.  One that stays down has failed before the timeout. */
static bool
await_primary(const CtlApply *apply)
{
	const char *directory = apply->facts->data_directory;
	CtlWait		down = ctl_begin_wait(NULL, CTL_SECONDS(CTL_LONG_SECONDS), 0);
	CtlWait		wait = ctl_begin_wait("this server to become the primary",
									  CTL_SECONDS(apply->options->timeout_seconds), CTL_POLL_MS);
	pid_t		last = 0;

	while (!ctl_member_works(apply))
	{
		pid_t		pid = ctl_server_is_running(directory) ? ctl_server_pid(directory) : 0;

		if (pid != 0 && pid == last)
			ctl_renew_wait(&down);
		last = pid;
		if (ctl_wait_is_over(&down) || !ctl_keep_waiting(&wait))
		{
			pg_log_error("the server did not become the primary");
			pg_log_error_hint(CTL_JOURNAL_HINT);
			return false;
		}
	}
	return true;
}

static bool
complete_server(const CtlApply *apply)
{
	return ctl_run_tool(ctl_adopt_command(apply, CTL_MEMBER_CERTIFICATES, "--yes"));
}

bool
ctl_finish_adoption(const CtlApply *apply)
{
	PGconn	   *connection = ctl_connect_to_postgres(apply->facts->data_directory);
	PGresult   *clients;

	if (connection == NULL ||
		(apply->facts->adoption == CTL_ADOPTION_BEGUN &&
		 !(remove_own_rules(connection) && ctl_advance_adoption(apply, CTL_ADOPTION_DONE))))
		return false;
	clients = ctl_read(connection, DIRECT_CLIENTS, 0, NULL, CTL_OR_EXIT);
	for (int i = 0; i < PQntuples(clients); i++)
		(void) ctl_report_item(CTL_ITEM_PENDING, PQgetvalue(clients, i, 1)[0] == 't' ?
							   "a proxy, or a direct client on its machine" : "client of the old address",
							   PQgetvalue(clients, i, 0));
	if (PQntuples(clients) == 0)
		ctl_progress("No client is connected to the old address at this moment.\n");
	ctl_progress("\nThe primary stays on this machine.  Next, apply the other bundles, and move the clients to the new address.\n"
				 "Repeat this command to list those that remain.  While this is the primary, --undo takes the adoption back.\n");
	return true;
}

/* Removes the originals of the shared rules, which would outlast their removal from the cluster file. */
static bool
remove_own_rules(PGconn *connection)
{
	const char *path = CTL_DEBIAN_CONFIGURATION "/pg_hba.conf";
	char	   *text;

	return ctl_read_file(path, &text) && ctl_replace_file(path, ctl_hba_without_duplicates(text)) &&
		ctl_ask(connection, "SELECT pg_reload_conf()", NULL)[0] == 't';
}
