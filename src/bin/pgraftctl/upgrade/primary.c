/*-------------------------------------------------------------------------
 *
 * primary.c
 *	  Upgrades the primary, until its new server can start.
 *
 *	1. check, with a new database in a work directory	nothing has changed
 *	2. write the journal, and pause the cluster
 *	3. hold the clients, stop the server, run pg_upgrade, and add what it leaves behind
 *	4. pack the kit for the standbys
 *	5. move the settings and the consensus directory to the new database
 *
 * The new server has the consensus directory of the old one, so it is the same member.  The other members
 * keep their old server meanwhile: they vote and can be read, but can neither stream nor become the
 * primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/primary.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/restored.h"

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "cluster/note.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "upgrade/upgrade.h"

/* For the estimate of the pause */
#define FIXED_MS 6000			/* the stops and starts of the servers, and
								 * their elections */
#define COPIED_MB_PER_S 200

/* Consumers get this long even if the pause already exceeds the timeout of a proxy. */
#define LEAST_CONSUMER_MS 2000

/* The session of "upgrade --prepare" on the member m.  $1 is the new version. */
#define PREPARED_SESSION \
	"pg_catalog.pg_stat_activity a WHERE a.application_name = '" PGRAFT_UPGRADE_SESSION " ' || m.node_id || ' to ' || $1" \
	" AND a.usesysid IN (SELECT oid FROM pg_catalog.pg_roles WHERE rolreplication)"

static bool can_be_kept(const char *kept, PGconn *connection);
static bool check(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection, int64 *pause_ms);
static bool plan_standbys(const char *kept, CtlUpgrade *upgrade, PGconn *connection);
static bool confirm(const CtlOptions *options, PGconn *connection, int64 pause_ms);
static bool dismiss_kept_member(const char *kept, const CtlUpgrade *upgrade, PGconn *connection);
static bool pause_cluster(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection);
static int64 time_for_consumers(const CtlOptions *options, PGconn *connection, int64 pause_ms);
static bool convert(const CtlOptions *options, CtlUpgrade *upgrade, int64 consumer_ms, bool needs_kit);

int
ctl_upgrade_primary(const CtlOptions *options, CtlUpgrade *upgrade)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(options));
	const char *kept = connection != NULL && options->keep != NULL ? ctl_find_member(connection, options->keep) : "0";
	int64		pause_ms = 0;
	bool		possible = connection != NULL && can_be_kept(kept, connection) &&
		ctl_plan_upgrade(upgrade, connection) &&
		check(options, upgrade, connection, &pause_ms) && plan_standbys(kept, upgrade, connection);
	bool		begun = possible && confirm(options, connection, pause_ms) &&
		dismiss_kept_member(kept, upgrade, connection) && pause_cluster(options, upgrade, connection);
	bool		needs_kit = begun && strcmp(upgrade->mode, "link") == 0 &&
		ctl_value(ctl_query(connection, "SELECT 1 FROM pgraft_ha_members() WHERE role <> 'primary'", 0, NULL, NULL)) != NULL;
	int64		consumer_ms = begun ? time_for_consumers(options, connection, pause_ms) : 0;

	PQfinish(connection);
	upgrade->kept = (unsigned int) strtoul(kept, NULL, 10);
	if (begun && convert(options, upgrade, consumer_ms, needs_kit))
		return ctl_finish_upgrade(options, upgrade);
	return ctl_abort_upgrade(options, upgrade, possible && options->check);
}

/* Returns whether the member is a standby, or "0" for none.  Otherwise prints an error. */
static bool
can_be_kept(const char *kept, PGconn *connection)
{
	return strcmp(kept, "0") == 0 ||
		ctl_value(ctl_query(connection, "SELECT 1 FROM pgraft_ha_members() WHERE node_id = $1::int AND role <> 'primary'",
							1, &kept, NULL)) != NULL ||
		ctl_fail("member %s cannot stay on the old version, because it is not a standby", kept);
}

/* Makes the checks that need the new PostgreSQL.  Stores the expected pause, or 0 if it is unknown. */
static bool
check(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection, int64 *pause_ms)
{
	int64		began;
	int64		schema_ms = 0;

	if (!ctl_plan_replication(ctl_running_conninfo(options), connection) ||
		!ctl_prepare_work(upgrade, connection))
		return false;
	began = ctl_now_ms();
	if (!ctl_run_pg_upgrade(upgrade, true))
		return false;
	*pause_ms = FIXED_MS + ctl_now_ms() - began;
	if (!options->no_dry_run && !ctl_try_schema(options, upgrade, connection, &schema_ms))
		return false;

	/* ANALYZE also takes longer with more tables */
	*pause_ms = options->no_dry_run ? 0 : *pause_ms + schema_ms * 5 / 4;
	if (*pause_ms != 0 && strcmp(upgrade->mode, "copy") == 0)
		*pause_ms += (int64) (ctl_data_megabytes(connection) * 1000 / COPIED_MB_PER_S);
	printf("\nAll checks passed.\n");
	return true;
}

/* Prints what becomes of each standby.  Returns false after an error message. */
static bool
plan_standbys(const char *kept, CtlUpgrade *upgrade, PGconn *connection)
{
	const char *parameters[] = {upgrade->major};
	PGresult   *rows = ctl_query(connection, "SELECT node_id, name, EXISTS (SELECT FROM " PREPARED_SESSION "),"
								 " pg_catalog.current_setting('synchronous_standby_names') <> '' AND coalesce(tags, '') !~ '(^|,)(nosync|relay=)'"
								 " FROM pgraft_ha_members() m WHERE role <> 'primary' ORDER BY node_id", 1, parameters, NULL);
	bool		is_linked = strcmp(upgrade->mode, "link") == 0;

	for (int i = 0; i < PQntuples(rows); i++)
	{
		bool		is_kept = strcmp(PQgetvalue(rows, i, 0), kept) == 0;
		bool		is_prepared = !is_kept && PQgetvalue(rows, i, 2)[0] == 't';

		printf("Member %s (%s) %s.\n", PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1),
			   is_kept ? "is kept on the old version, for readers and for a rollback" :
			   is_prepared ? (is_linked ? "runs \"upgrade --prepare\", and follows at once" : "runs \"upgrade --prepare\", and will copy the primary") :
			   "is not waiting for the upgrade: run this command there afterwards, or now with --prepare");
		upgrade->has_standbys = upgrade->has_standbys ||
			(is_prepared && is_linked && PQgetvalue(rows, i, 3)[0] == 't');
	}
	if (upgrade->has_standbys)
		printf("The first commit waits for an upgraded standby, for at most %d s.  After that \"pgraft.synchronous_mode\" decides.\n",
			   PGRAFT_UPGRADE_HOLD_SECONDS);
	else if (PQntuples(rows) > 0)
		printf("Until a standby is upgraded, each new commit has only one copy.\n");
	return rows != NULL;
}

/* Prints the expected pause.  Returns whether the upgrade is to begin. */
static bool
confirm(const CtlOptions *options, PGconn *connection, int64 pause_ms)
{
	int			seconds = (int) ((pause_ms + ctl_measure_consumers(options, connection) + 999) / 1000);
	CtlState	state;
	bool		is_too_long = ctl_query_state(connection, CTL_ANSWER_SECONDS, &state) &&
		state.proxy_timeout != 0 && seconds > state.proxy_timeout;

	if (pause_ms == 0)
		ctl_progress("The length of the pause is unknown, because --no-trial has skipped the test restore.\n");
	else
		ctl_progress("Writes are expected to pause for about %d s.\n", seconds);
	if (is_too_long)
	{
		pg_log_warning("the clients of a proxy wait for only %d s, and then get an error", state.proxy_timeout);
		pg_log_warning_hint("Restart that proxy with \"--timeout %d\".", 2 * seconds);
	}
	return !options->check && (!is_too_long || ctl_confirm(options, "Accept these errors?")) &&
		ctl_confirm_local(options, "Stop the primary, {server}, and upgrade it now?");
}

/* Ends the wait of the kept member, if it was prepared.  It sees the name of this session (standby.c). */
static bool
dismiss_kept_member(const char *kept, const CtlUpgrade *upgrade, PGconn *connection)
{
	const char *parameters[] = {upgrade->major, kept};
	CtlWait		wait = ctl_begin_wait("a member to confirm that it stays on the old version",
									  CTL_SECONDS(CTL_SLOW_SECONDS), CTL_POLL_MS);
	int			code;

	PQclear(ctl_query(connection, "SELECT pg_catalog.set_config('application_name', '" PGRAFT_UPGRADE_SESSION " keeps ' || $1, false)", 1, &kept, &code));
	while (code == CTL_OK &&
		   ctl_value(ctl_query(connection, "SELECT 1 FROM (SELECT $2::int AS node_id) m, " PREPARED_SESSION, 2, parameters, &code)) != NULL)
	{
		if (!ctl_keep_waiting(&wait))
			return ctl_fail("member %s runs \"upgrade --prepare\", and does not confirm that it stays on the old version", kept);
	}
	return code == CTL_OK;
}

/*
 * Writes the journal and pauses the cluster.  From then on, a call that does not come to its end is
 * undone.
 */
static bool
pause_cluster(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection)
{
	char	   *paused;

	/* so that the shutdown has little to write */
	ctl_progress("Writing a checkpoint ...\n");
	PQclear(PQexec(connection, "CHECKPOINT"));
	paused = ctl_value(ctl_query(connection, "SELECT paused FROM pg_stat_pgraft_ha", 0, NULL, NULL));
	if (paused == NULL)
		return false;
	upgrade->paused = strcmp(paused, "f") == 0;
	return ctl_begin_upgrade(options, upgrade) &&
		(!upgrade->paused || ctl_succeeded(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_pause()"), 0, NULL, NULL)));
}

/*
 * Returns how long the consumers of logical slots may take.  A proxy's clients must also sit out the rest
 * of the pause.
 */
static int64
time_for_consumers(const CtlOptions *options, PGconn *connection, int64 pause_ms)
{
	int64		limit = options->timeout_seconds * 1000L;
	CtlState	state;

	if (!ctl_query_state(connection, CTL_ANSWER_SECONDS, &state) || state.proxy_timeout == 0)
		return limit;
	return Min(limit, Max(state.proxy_timeout * 1000L - Max(pause_ms, FIXED_MS), LEAST_CONSUMER_MS));
}

/* Stops the old server, and makes the new one ready to start.  Returns false after an error message. */
static bool
convert(const CtlOptions *options, CtlUpgrade *upgrade, int64 consumer_ms, bool needs_kit)
{
	CtlReplication *replication;
	ControlFileData control;
	uint32		timeline;
	PGconn	   *hold;
	CtlWait		wait = ctl_begin_wait(NULL, consumer_ms, CTL_POLL_MS);

	upgrade->stopped_at = ctl_now_ms();
	hold = ctl_hold_clients(options);
	if (hold == NULL || !ctl_await_consumers(options, hold, &wait) ||
		!ctl_keep_start_options(upgrade))
	{
		PQfinish(hold);
		return false;
	}
	ctl_progress("Stopping the server, and running pg_upgrade ...\n");
	if (!ctl_stop_old_server(options, hold))
		return false;

	/* now, because each private start writes another checkpoint */
	if (ctl_read_control(upgrade->directory, &control) != CTL_CONTROL_GOOD || control.state != DB_SHUTDOWNED)
		return ctl_fail("the server in \"%s\" was not shut down cleanly as the primary", upgrade->directory);
	upgrade->old_end = control.checkPoint;

	/* a server that has served since its last start does not have it */
	if (!ctl_remove_file(ctl_paths(upgrade->directory)->standby_signal) ||
		!ctl_read_replication(options, upgrade, &replication) ||
		!ctl_begin_new_timeline(upgrade, &timeline) || !ctl_run_pg_upgrade(upgrade, false) ||
		!ctl_write_replication(options, upgrade, replication))
		return false;
	if (needs_kit && !ctl_pack_kit(upgrade, &control))
		pg_log_warning("the standbys cannot be converted in place, and will copy the primary");
	return ctl_switch_databases(upgrade, timeline) && ctl_new_server_can_start(upgrade) &&
		ctl_record_first_checkpoint(upgrade);
}
