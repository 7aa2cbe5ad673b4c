/*-------------------------------------------------------------------------
 *
 * standby.c
 *	  Upgrades a standby or a witness, until its new server can start.
 *
 * The member's settings and consensus directory move to a new data directory.  A standby fills that from the
 * primary's kit and with links to its own old files (conversion.c).  After any doubt it stays empty, and the
 * primary is copied.
 *
 * A prepared standby waits in a session on the primary, whose application_name says so.  So a command that
 * was killed is not waited for.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/standby.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <signal.h>

#include "pgraft/restored.h"

#include "cluster/search.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "upgrade/upgrade.h"

#define COPY_LOCK "1885827681, 1"	/* the keys of an advisory lock */

/* Returns a row if the primary's command keeps the member $1. */
#define IS_KEPT \
	"SELECT 1 FROM pg_catalog.pg_stat_activity WHERE application_name = '" PGRAFT_UPGRADE_SESSION " keeps ' || $1" \
	" AND usesysid IN (SELECT oid FROM pg_catalog.pg_roles WHERE rolsuper)"

static bool check_standby(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection);
static int	upgrade_witness(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection);
static bool prepare_standby(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection, int *code);
static bool await_primary(const CtlUpgrade *upgrade, PGconn *own);
static PGconn *announce(const CtlUpgrade *upgrade, const char *node_id);
static bool find_upgraded_primary(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection,
								  CtlSource *source);
static bool leave_old_data(const CtlOptions *options, CtlUpgrade *upgrade, CtlSource *source,
						   const CtlKit *kit);
static void await_turn_to_copy(const CtlSource *source);

int
ctl_upgrade_standby(const CtlOptions *options, CtlUpgrade *upgrade)
{
	PGconn	   *connection = ctl_connect_string(ctl_running_conninfo(options));
	CtlSource	source;
	CtlKit		kit;
	int			code;

	if (connection == NULL)
		return CTL_FAILED;
	upgrade->user = pg_strdup(PQuser(connection));
	upgrade->sockets = pg_strdup("");
	if (ctl_is_witness(options->data_directory))
		return upgrade_witness(options, upgrade, connection);
	if (ctl_follows_source(options->data_directory))
	{
		pg_log_error("a standby cluster must have the major version of its source");
		pg_log_error_hint("Promote the cluster first, or create it again after the source was upgraded.");
		return CTL_FAILED;
	}
	if (options->prepare && !prepare_standby(options, upgrade, connection, &code))
		return code;
	if (!find_upgraded_primary(options, upgrade, connection, &source))
		return ctl_abort_upgrade(options, upgrade, false);
	upgrade->is_converted = ctl_can_convert(upgrade, connection, &source, &kit);

	/* the settings may have changed during the wait */
	if (!(upgrade->is_converted || ctl_check_space_for_copy(upgrade)) ||
		!(options->prepare ?
		  ctl_carry_settings(upgrade, connection) : check_standby(options, upgrade, connection)))
		return ctl_abort_upgrade(options, upgrade, false);
	if (!options->prepare)
	{
		ctl_plan_standby_slots(connection);
		printf("The standby will run PostgreSQL %s, with %s in \"%s\".\nAll checks passed.\n", upgrade->major,
			   upgrade->is_converted ? "links to its own files" : "a new copy of the primary", upgrade->new_directory);
		printf("After that you cannot use it to roll back to PostgreSQL %s.\n", upgrade->old_major);
	}
	PQfinish(connection);
	if (!options->check &&
		(options->prepare || ctl_confirm_local(options, "Stop the standby, {server}, and upgrade it now?")) &&
		ctl_begin_upgrade(options, upgrade) && leave_old_data(options, upgrade, &source, &kit))
		return ctl_finish_upgrade(options, upgrade);
	return ctl_abort_upgrade(options, upgrade, options->check);
}

/* Prepares the work directory, and checks the new PostgreSQL.  Returns false after an error message. */
static bool
check_standby(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection)
{
	return ctl_prepare_work(upgrade, connection) && ctl_check_used_libraries(options, upgrade, connection);
}

/* Gives a witness an empty database of the new version.  It need not wait for the primary. */
static int
upgrade_witness(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection)
{
	bool		possible = ctl_prepare_work(upgrade, connection);

	PQfinish(connection);
	if (possible)
		printf("The witness will run PostgreSQL %s, with an empty database in \"%s\".\nAll checks passed.\n",
			   upgrade->major, upgrade->new_directory);
	if (possible && !options->check && ctl_confirm_local(options, "Restart the witness, {server}, now?") &&
		ctl_begin_upgrade(options, upgrade) &&
		ctl_prepare_witness(ctl_program_of(upgrade->bindir, "postgres"), psprintf("%s/data", upgrade->work)) &&
		ctl_stop_old_server(options, ctl_hold_clients(options)) && ctl_switch_databases(upgrade, 0) &&
		ctl_record_upgrade(upgrade, CTL_UPGRADE_STARTED))
		return ctl_finish_upgrade(options, upgrade);
	return ctl_abort_upgrade(options, upgrade, possible && options->check);
}

/* Makes the checks, and waits until the primary is upgraded.  Returns false with the exit code otherwise. */
static bool
prepare_standby(const CtlOptions *options, CtlUpgrade *upgrade, PGconn *connection, int *code)
{
	bool		possible = check_standby(options, upgrade, connection);
	bool		is_kept = false;

	if (possible)
	{
		ctl_plan_standby_slots(connection);
		printf("The standby will run PostgreSQL %s, with its data in \"%s\".\nAll checks passed.\n", upgrade->major,
			   upgrade->new_directory);
	}
	if (possible && !options->check &&
		ctl_confirm_local(options, "Upgrade the standby, {server}, as soon as the primary is upgraded?"))
	{
		if (await_primary(upgrade, connection))
			return true;
		is_kept = !ctl_end_requested;
	}
	*code = ctl_abort_upgrade(options, upgrade, possible && options->check);
	if (is_kept && ctl_record_upgrade(upgrade, CTL_UPGRADE_KEPT))
	{
		printf("This member is kept on PostgreSQL %s.\nTo upgrade it later, run \"%s upgrade --finish -D %s\".\n",
			   upgrade->old_major, ctl_program(), ctl_shell_word(upgrade->directory));
		*code = CTL_OK;
	}
	return false;
}

/*
 * Waits until the cluster has an upgraded primary.  Returns false if this member is kept, or after a
 * signal.
 */
static bool
await_primary(const CtlUpgrade *upgrade, PGconn *own)
{
	CtlWait		wait = ctl_begin_wait("the upgrade of the primary", CTL_NO_LIMIT, 0);
	PGconn	   *primary = NULL;
	CtlState	state = {0};
	bool		is_kept = false;
	bool		has_said = false;
	bool		followed = false;

	ctl_end_on_signals();
	while (!is_kept && !state.has_other_database && ctl_keep_waiting(&wait))
	{
		const char *id;

		if (!ctl_query_state(own, CTL_ANSWER_SECONDS, &state))
			ctl_reset(own);

		/*
		 * while the primary is away, so that the shutdown here has little to
		 * write
		 */
		else if (followed && !state.follows && !state.has_other_database)
			(void) ctl_checkpoint(own, CTL_CHECKPOINT_SECONDS);
		followed = state.follows;
		if ((id = state.node) != NULL && state.follows &&
			(primary != NULL || (primary = announce(upgrade, id)) != NULL))
		{
			PGresult   *result = ctl_try_query(primary, IS_KEPT, 1, &id, CTL_ANSWER_SECONDS);

			is_kept = PQntuples(result) > 0;
			if (!has_said)
				ctl_progress("Waiting for the upgrade of the primary.  Run \"pgraftctl upgrade\" there now, or press Ctrl-C ...\n");
			has_said = true;
			if (!ctl_succeeded(result))
			{
				PQfinish(primary);
				primary = NULL;
			}
		}
		wait.poll_ms = state.follows ? CTL_SLOW_POLL_MS : CTL_FAST_POLL_MS;
	}
	PQfinish(primary);

	/* from now on the watchdog handles an interruption */
	(void) signal(SIGINT, SIG_DFL);
	(void) signal(SIGTERM, SIG_DFL);
	return !is_kept && !ctl_end_requested;
}

/* Opens the session that shows the primary that this member is prepared.  Returns NULL if that fails. */
static PGconn *
announce(const CtlUpgrade *upgrade, const char *node_id)
{
	CtlSearch	search = ctl_search_as_member(upgrade->directory, CTL_NEEDS_SESSION, CTL_SLOW_SECONDS);

	search.logins[0] = ctl_with_option(search.logins[0], "application_name",
									   psprintf(PGRAFT_UPGRADE_SESSION " %s to %s", node_id, upgrade->major));
	(void) ctl_search_primary(&search);
	return search.connection;
}

/*
 * Finds the primary.  Returns false after an error message unless it has the new version, and another system
 * identifier, which pg_upgrade gives it.
 */
static bool
find_upgraded_primary(const CtlOptions *options, const CtlUpgrade *upgrade, PGconn *connection,
					  CtlSource *source)
{
	uint64		own;
	uint64		its;

	if (!ctl_find_source(options, options->timeout_seconds, false, source))
		return false;
	own = ctl_system_identifier(connection);
	its = ctl_system_identifier(source->connection);
	if (own == 0 || its == 0 || its == own)
	{
		pg_log_error("the primary has not been upgraded yet");
		pg_log_error_hint("Run \"pgraftctl upgrade\" on member %s first (%s).  With --prepare, this command waits for that.", source->node, source->address);
		return false;
	}
	return PQserverVersion(source->connection) / 10000 == strtol(upgrade->major, NULL, 10) ||
		ctl_fail("the primary runs PostgreSQL %d, and \"%s\" has PostgreSQL %s",
				 PQserverVersion(source->connection) / 10000, upgrade->bindir, upgrade->major);
}

/* Fills or empties the new database, and moves the member to it.  The old server runs as long as it can. */
static bool
leave_old_data(const CtlOptions *options, CtlUpgrade *upgrade, CtlSource *source, const CtlKit *kit)
{
	bool		was_to_convert = upgrade->is_converted;

	if (!ctl_empty_new_database(upgrade))
		return false;
	upgrade->is_converted = was_to_convert && ctl_convert_standby(upgrade, source, kit);
	if (upgrade->is_converted)
		ctl_finish_replay(options, kit);
	else if (options->prepare)
		await_turn_to_copy(source);
	ctl_forget_source(source);
	if (!ctl_stop_old_server(options, ctl_hold_clients(options)))
		return false;
	upgrade->is_converted = upgrade->is_converted && ctl_ends_with_kit(upgrade, kit);
	if (was_to_convert && !upgrade->is_converted &&
		!(ctl_remove_new_tablespaces(upgrade) && ctl_empty_new_database(upgrade) &&
		  ctl_check_space_for_copy(upgrade)))
		return false;
	return ctl_switch_databases(upgrade, 0) && ctl_record_upgrade(upgrade, CTL_UPGRADE_STARTED);
}

/*
 * Waits until no other prepared standby is being copied, because a stopped member does not vote.  The lock
 * stays until this process ends.
 */
static void
await_turn_to_copy(const CtlSource *source)
{
	PGconn	   *primary = ctl_connect_to_member(source->conninfo);
	CtlWait		wait = ctl_begin_wait("the copy of another standby", CTL_NO_LIMIT, CTL_SLOW_POLL_MS);

	while (strcmp(ctl_value_or_empty(ctl_try_query(primary, "SELECT pg_catalog.pg_try_advisory_lock(" COPY_LOCK ")", 0, NULL, CTL_LONG_SECONDS)), "f") == 0)
		if (!ctl_keep_waiting(&wait))
			break;
}
