/*-------------------------------------------------------------------------
 *
 * back.c
 *	  pgraftctl upgrade --back: the cluster returns to the old major version.
 *
 * First a member that still has the old data becomes the primary.  It requests that itself
 * (src/ha/restored.c), and the cluster document decides whether a commit would be lost.  Then each
 * upgraded member moves back to its old directory, which still has its configuration, and copies that
 * primary.  The new data is not removed, because it may have commits that exist nowhere else.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/back.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <unistd.h>

#include "cli/cli.h"
#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "provision/provision.h"
#include "repair/repair.h"
#include "server/server.h"
#include "upgrade/upgrade.h"

static bool await_role(PGconn *connection, int seconds, CtlState *state);
static int	promote_kept_member(const CtlOptions *options, PGconn *connection, const CtlState *state);
static bool confirm_loss(const CtlOptions *options, PGconn *connection, const CtlState *state);
static int	await_promotion(const CtlOptions *options, const char *request);
static int	follow_back(const CtlOptions *options, CtlUpgrade *upgrade);
static bool primary_has_gone_back(const CtlOptions *options, const CtlUpgrade *upgrade);

int
ctl_go_back(const CtlOptions *options, CtlUpgrade *upgrade)
{
	char	   *former;
	PGconn	   *connection;
	CtlState	state = {0};

	/* the way back leaves a journal in the opposite direction */
	if (upgrade->state == CTL_UPGRADE_DONE &&
		strtol(upgrade->major, NULL, 10) <= strtol(upgrade->old_major, NULL, 10) &&
		ctl_former_directory(upgrade->new_directory) == NULL)
	{
		printf("This member has been rolled back already.  Its data is in \"%s\".\n", upgrade->new_directory);
		return CTL_OK;
	}
	if (upgrade->exists && upgrade->state >= CTL_UPGRADE_STARTED)
		return follow_back(options, upgrade);
	former = ctl_former_directory(options->data_directory);
	connection = ctl_server_is_running(options->data_directory) ?
		ctl_connect_string(ctl_running_conninfo(options)) : NULL;
	if (connection != NULL && await_role(connection, options->timeout_seconds, &state) && state.is_kept)
		return promote_kept_member(options, connection, &state);
	PQfinish(connection);
	if (former != NULL && ctl_exists(former, "PG_VERSION"))
	{
		ctl_lock_upgrade(former, options->timeout_seconds);
		ctl_exit_unless(ctl_read_upgrade(former, upgrade, NULL));
		if (upgrade->exists && upgrade->state >= CTL_UPGRADE_STARTED)
			return follow_back(options, upgrade);
	}
	if (former != NULL || state.has_other_database)
	{
		pg_log_error("this member has no data directory of the old version to roll back to");
		pg_log_error_hint("After the rollback, remove this member, and add it again with \"pgraftctl join\".");
	}
	else if (connection != NULL)
		pg_log_error("the cluster has not been upgraded without this member, so there is nothing to roll back");
	else
		pg_log_error("the server in \"%s\" must run for the cluster to roll back to it", options->data_directory);
	return CTL_FAILED;
}

/* Queries the state, and waits while the server has not learned its role.  Returns like ctl_query_state(). */
static bool
await_role(PGconn *connection, int seconds, CtlState *state)
{
	CtlWait		wait = ctl_begin_wait("this server to report its role",
									  CTL_SECONDS(seconds), CTL_POLL_MS);

	while (ctl_query_state(connection, CTL_ANSWER_SECONDS, state))
	{
		if (strcmp(state->role, "starting") != 0 || !ctl_keep_waiting(&wait))
			return true;
	}
	return false;
}

/* ----------------------------------------------------------------
 * The kept member
 * ----------------------------------------------------------------
 */

/* Makes the connected member, which has the old data, the primary.  Returns the exit code. */
static int
promote_kept_member(const CtlOptions *options, PGconn *connection, const CtlState *state)
{
	const char *consensus_directory = ctl_consensus_directory(options->data_directory);
	PgraftRestoreRequest request = {
		.kind = options->allow_data_loss ? PGRAFT_RESTORE_DISCARD : PGRAFT_RESTORE_BACK,
		.timeline = state->timeline
	};
	CtlUpgrade	journal = {.directory = pg_strdup(options->data_directory)};
	int			code;

	if (!confirm_loss(options, connection, state))
		return options->check && (state->is_lossless || options->allow_data_loss) ? CTL_OK : CTL_FAILED;

	if (!ctl_write_restore_request(consensus_directory, &request))
		return CTL_FAILED;
	code = await_promotion(options, pgraft_member_file_path(consensus_directory, PGRAFT_FILE_RESTORED));
	if (code != CTL_OK)
		return code;
	(void) ctl_forget_upgrade(&journal);
	printf("Done.  This server is the primary, with PostgreSQL " PG_MAJORVERSION ".\n"
		   "Run \"pgraftctl upgrade --back\" on each upgraded member.  Until one has copied this server, each commit has only one copy.\n");
	if (ctl_value(ctl_try_query(connection, "SELECT 1 FROM pg_stat_pgraft_ha WHERE paused", 0, NULL, CTL_ANSWER_SECONDS)) != NULL)
		printf("The cluster is paused.  To end that, run \"%s\".\n", ctl_own_command(options->data_directory, "resume"));
	return CTL_OK;
}

/* Prints what the way back loses.  Returns whether the user accepts that. */
static bool
confirm_loss(const CtlOptions *options, PGconn *connection, const CtlState *state)
{
	char	   *slots = ctl_value_or_empty(ctl_query(connection, "SELECT pg_catalog.string_agg(slot_name, ', ' ORDER BY slot_name)"
													 " FROM pg_catalog.pg_replication_slots WHERE slot_type = 'logical'", 0, NULL, NULL));
	char	   *last = ctl_value_or_empty(ctl_query(connection, "SELECT pg_catalog.date_trunc('second', pg_catalog.pg_last_xact_replay_timestamp())", 0, NULL, NULL));

	if (!state->is_lossless)
	{
		PGconn	   *to_extension = ctl_connect_to_own(options->data_directory);

		ctl_compare_positions(to_extension, NULL, PGRAFT_EPOCH_FORCED_GO_BACK);
		PQfinish(to_extension);
	}
	printf("This member has the data of PostgreSQL " PG_MAJORVERSION " from before the upgrade.\n");
	if (state->is_lossless)
		printf("No commit is lost, because no client has written since.  The rollback loses:\n\n");
	else
		printf("The rollback loses:\n\n  all commits since the upgrade%s\n", last[0] != '\0' ? psprintf("; the last one that stays is from %s", last) : "");
	printf("  the rows of unlogged tables, as each failover does\n");
	if (slots[0] != '\0')
		printf("  these logical replication slots: %s\n", slots);
	ctl_progress("\nThe key-value store stays as it is.  Each upgraded member needs a new copy.\n");
	if (!state->is_lossless && !options->allow_data_loss)
	{
		pg_log_error("clients have written since the upgrade, or this member lacks commits from before it");
		pg_log_error_hint("To lose those commits, run \"%s upgrade --back --allow-data-loss -D %s\".", ctl_program(),
						  ctl_shell_word(options->data_directory));
		return false;
	}
	return !options->check && ctl_confirm_local(options, "Make {server} the primary now?");
}

/*
 * Waits until the server has acted on the request, and withdraws it at the timeout.  Returns the exit
 * code.
 */
static int
await_promotion(const CtlOptions *options, const char *request)
{
	CtlWait		wait = ctl_begin_wait("this server to become the primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_POLL_MS);
	CtlOwn		own;

	do
	{
		bool		is_pending = access(request, F_OK) == 0;

		ctl_poll_own(options->data_directory, &own);
		if (own.is_primary)
			return CTL_OK;
		if (!is_pending && own.role != NULL && strcmp(own.role, "reclone") == 0)
		{
			pg_log_error("the cluster has not been rolled back, because a client has written meanwhile");
			return CTL_FAILED;
		}
	} while (ctl_keep_waiting(&wait));
	(void) ctl_remove_file(request);
	pg_log_error("this server has not become the primary in time, but still may");
	pg_log_error_hint("A rollback needs a majority of the members.  See \"%s\".", ctl_own_command(options->data_directory, "status"));
	return CTL_UNKNOWN;
}

/* ----------------------------------------------------------------
 * The upgraded members
 * ----------------------------------------------------------------
 */

/*
 * Moves an upgraded member back to its old directory, and copies the primary.  A witness needs no primary for
 * that.  Returns the exit code.
 */
static int
follow_back(const CtlOptions *options, CtlUpgrade *upgrade)
{
	CtlUpgrade	reverse = ctl_reverse_upgrade(upgrade);

	if (upgrade->state != CTL_UPGRADE_RETURNING)
	{
		CtlOptions	there = *options;
		bool		is_witness = ctl_is_witness(upgrade->new_directory);

		there.data_directory = upgrade->new_directory;
		if (!is_witness && !primary_has_gone_back(&there, upgrade))
			return CTL_FAILED;
		printf("This member will run PostgreSQL %s again, with %s in \"%s\",\n"
			   "and with the configuration that it had there.\n", upgrade->old_major,
			   is_witness ? "its old, empty database" : "a new copy of the primary", upgrade->directory);
		if (options->check)
			return CTL_OK;
		if (!ctl_confirm_local(&there, is_witness ? "Restart the witness, {server}, now?" : "Stop {server}, and copy the primary now?"))
			return CTL_FAILED;
	}
	else if (options->check)
		return CTL_OK;
	if (!ctl_record_upgrade(upgrade, CTL_UPGRADE_RETURNING) ||
		!ctl_leave_new_server(upgrade, options->timeout_seconds) ||
		!ctl_switch_to_old_directory(upgrade) || !ctl_record_upgrade(&reverse, CTL_UPGRADE_DONE) ||
		!ctl_forget_upgrade(upgrade))
	{
		pg_log_error_hint("To try again, run \"%s upgrade --back -D %s\".", ctl_program(), ctl_shell_word(upgrade->directory));
		return CTL_FAILED;
	}
	if (!ctl_start_standby(options, &reverse))
	{
		pg_log_error_hint("Run \"%s rejoin -D %s\".", ctl_program_of(upgrade->old_bindir, "pgraftctl"), ctl_shell_word(upgrade->directory));
		return CTL_FAILED;
	}
	printf("Done.  This server runs PostgreSQL %s, with its data in \"%s\", and %s.\n"
		   "Remove \"%s\", and the directories PG_%s_* in its tablespaces, before the next upgrade.\n",
		   upgrade->old_major, upgrade->directory, ctl_is_witness(upgrade->directory) ? "is a witness" : "streams from the primary",
		   upgrade->new_directory, upgrade->major);
	return CTL_OK;
}

/*
 * Returns whether the primary has the database from which this member was upgraded.  Otherwise prints an
 * error.
 */
static bool
primary_has_gone_back(const CtlOptions *there, const CtlUpgrade *upgrade)
{
	CtlSource	source;
	bool		is_found = ctl_find_source(there, there->timeout_seconds, false, &source);
	uint64		identifier = is_found ? ctl_system_identifier(source.connection) : 0;
	uint64		old_identifier;

	ctl_forget_source(&source);
	if (!ctl_read_system_id(psprintf("%s.old", ctl_paths(upgrade->directory)->control_file), &old_identifier))
		return false;
	if (identifier != 0 && identifier == old_identifier)
		return true;
	if (is_found)
		pg_log_error("the cluster has not been rolled back to the old version");
	pg_log_error_hint("First run \"pgraftctl upgrade --back\" on a member that still runs PostgreSQL %s.  Without one, restore a backup.", upgrade->old_major);
	return false;
}
