/*-------------------------------------------------------------------------
 *
 * completion.c
 *	  Makes the cluster continue with a member whose recovery has ended.
 *
 * If the order was not placed before the data was replaced, the newest commits are secured here: a primary
 * archives them, or else the other members save their data before their repairs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/completion.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/epoch_kinds.h"

#include "cluster/release.h"
#include "repair/repair.h"
#include "restore/order.h"
#include "server/server.h"

#define ALONE_MS 3000			/* without an order, until the others count as
								 * absent */
#define PRIMARY_SECONDS 20		/* for members that have just started */

static bool read_own_state(const char *data_directory, CtlState *state);
static bool check_order_holds(const CtlState *state, const char *data_directory);
static void suggest_retry(const char *data_directory);
static bool archives_for_order(const CtlOptions *options, PGconn *primary);
static int	announce_success(const char *data_directory);

bool
ctl_await_order(const CtlOptions *options, const CtlIdentity *identity, uint32 *timeline)
{
	const char *directory = options->data_directory;
	CtlWait		wait = ctl_begin_wait("a majority of the members", CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	bool		has_asked = false;

	do
	{
		PgraftRestoreRequest request;
		CtlState	state;

		(void) ctl_read_restore_request(identity->directory, &request);
		*timeline = request.timeline;
		if (!read_own_state(directory, &state))
			continue;
		if (!ctl_check_may_order(&state, identity) || !check_order_holds(&state, directory))
			return false;

		/* the recovery has ended before there was a request */
		if (*timeline == 0 && ctl_exists(directory, "standby.signal") && !ctl_exists(directory, "recovery.signal") &&
			ctl_was_restored(directory, state.timeline) &&
			!ctl_renew_request(PGRAFT_RESTORE_PENDING, state.timeline, 0))
			return false;
		if (ctl_order_state(&state) == PGRAFT_ORDER_STANDS && *timeline != 0 && strcmp(state.role, "sealed") == 0)
			return true;
		if (ctl_order_state(&state) == PGRAFT_ORDER_NONE && !has_asked && ctl_waited_ms(&wait) >= ALONE_MS)
		{
			ctl_progress("The data is restored.  Start the other members now, because the order needs a majority.\n");
			has_asked = true;
		}
	} while (ctl_keep_waiting(&wait));
	if (ctl_end_requested)
		return false;
	pg_log_error("the data is restored, but no majority of the members has taken the order in time");
	suggest_retry(directory);
	return false;
}

static void
suggest_retry(const char *data_directory)
{
	pg_log_error_hint("To let all members continue with this data, run: %s restore -D %s", ctl_program(),
					  ctl_shell_word(data_directory));
}

void
ctl_print_way_back(const char *data_directory)
{
	CtlIdentity identity;

	if (ctl_read_identity(data_directory, &identity) && !ctl_is_alone(&identity))
		pg_log_error_hint("To make this server a standby instead, run: %s rejoin --force -D %s", ctl_program(),
						  ctl_shell_word(data_directory));
}

/* Reads the state of the member's own server, which restarts when its recovery has ended. */
static bool
read_own_state(const char *data_directory, CtlState *state)
{
	PGconn	   *connection = ctl_connect_to_own(data_directory);
	bool		has_answered = PQstatus(connection) == CONNECTION_OK &&
		ctl_query_state(connection, CTL_ANSWER_SECONDS, state);

	PQfinish(connection);
	return has_answered;
}

/* Checks that the order, or the one that is to come, can still be carried out. */
static bool
check_order_holds(const CtlState *state, const char *data_directory)
{
	PgraftOrderState order = ctl_order_state(state);
	PgraftRestoreRequest request;

	if (order == PGRAFT_ORDER_CANCELLED)
	{
		pg_log_error("the restore was cancelled on another member");
		suggest_retry(data_directory);
		return false;
	}
	if (order == PGRAFT_ORDER_CARRIED_OUT)
		return true;
	if (ctl_read_restore_request(ctl_consensus_directory(data_directory), &request) ==
		PGRAFT_STATE_FILE_ABSENT)
		return state->writes || ctl_fail("the server in \"%s\" no longer has the data that was restored", data_directory);
	if (request.timeline == 0 || request.timeline > state->used_timeline)
		return true;
	pg_log_error("the restored data is on timeline %u, and the cluster has used that number since", request.timeline);
	pg_log_error_hint("Restore the backup again.");
	return false;
}

uint32
ctl_secure_commits(const CtlOptions *options, const CtlIdentity *identity)
{
	CtlWait		wait = ctl_begin_wait("a primary that can archive the newest commits",
									  CTL_SECONDS(Min(PRIMARY_SECONDS, options->timeout_seconds)),
									  CTL_SLOW_POLL_MS);
	CtlSearch	search;
	bool		is_archived;

	if (ctl_is_alone(identity))
		return 0;
	do
	{
		search = ctl_search_for_restore(options, identity);
		if (ctl_search_primary(&search) == CTL_PRIMARY_FOUND &&
			ctl_order_state(&search.primary.state) == PGRAFT_ORDER_STANDS)
			break;
		PQfinish(search.connection);
		search.connection = NULL;
	} while (ctl_keep_waiting(&wait));
	is_archived = search.connection != NULL && archives_for_order(options, search.connection);
	PQfinish(search.connection);
	if (is_archived || ctl_end_requested)
		return 0;
	pg_log_warning("the cluster's newest commits may not be archived, so the other members save their data before it is replaced");
	if (search.doubt != NULL)
		pg_log_warning_detail("%s", search.doubt);
	return PGRAFT_EVERY_MEMBER;
}

/* Returns whether the primary has archived its commits to where this member has restored from. */
static bool
archives_for_order(const CtlOptions *options, PGconn *primary)
{
	const char *segment = ctl_archive_commits(primary, options->timeout_seconds);
	CtlStanza	stanza;

	if (segment == NULL)
		return false;

	/* "restore_command" cannot list files */
	if (!ctl_has_target(&ctl_given_target))
		return ctl_archive_has(options->data_directory, segment);
	stanza = ctl_read_stanza(NULL);
	return ctl_repository_reaches(&stanza, primary, segment);
}

int
ctl_complete_restore(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	CtlWait		wait = ctl_begin_wait("this server to become the primary",
									  CTL_SECONDS(options->timeout_seconds), CTL_SLOW_POLL_MS);
	CtlState	state;

	for (;;)
	{
		bool		has_answered = read_own_state(directory, &state);

		if (has_answered && !check_order_holds(&state, directory))
			return CTL_FAILED;
		if (has_answered && state.writes && ctl_renew_login(directory))
			return announce_success(directory);
		if (has_answered && ctl_order_state(&state) == PGRAFT_ORDER_CARRIED_OUT && state.primary != 0 &&
			state.primary != ctl_number_of(state.node))
		{
			pg_log_error("this server did not become the primary in time, and the cluster continues with its own data");
			suggest_retry(directory);
			return CTL_FAILED;
		}

		/* a signal comes too late once the cluster has decided */
		if (ctl_end_requested && ctl_withdraw_order() != PGRAFT_ORDER_CARRIED_OUT)
			break;
		ctl_end_requested = false;
		if (!ctl_keep_waiting(&wait) && !ctl_end_requested)
			break;
	}
	(void) ctl_withdraw_order();
	if (!ctl_restore_may_complete())
	{
		pg_log_error("the restore was cancelled before this server became the primary");
		suggest_retry(directory);
		return CTL_FAILED;
	}
	pg_log_error("the data is restored, and this server may still become the primary");
	pg_log_error_hint("To see the outcome once there is a majority, run: %s status -D %s", ctl_program(),
					  ctl_shell_word(directory));
	return CTL_UNKNOWN;
}

/* Updates old SQL objects, and says what comes next.  Returns the exit code. */
static int
announce_success(const char *data_directory)
{
	PGconn	   *connection = ctl_connect_to_own(data_directory);

	ctl_forget_target(data_directory);
	ctl_update_old_objects(connection);
	PQfinish(connection);
	printf("Done.  This server is the primary, with the restored data.\n"
		   "The other members now repair themselves, or without a supervisor need \"pgraftctl rejoin\".  Then take a backup.\n");
	return CTL_OK;
}
