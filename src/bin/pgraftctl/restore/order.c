/*-------------------------------------------------------------------------
 *
 * order.c
 *	  Places the order of a restore, and withdraws it.  Also "pgraftctl cancel-restore".
 *
 * The member's server places the order while this process holds a lock (src/ha/restored.c).  That server may
 * be stopped, so the order is placed through the primary instead if there is one.  Likewise the server
 * cancels the order when the lock is gone, and this process cancels it through any other member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/order.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "pgraft/version.h"

#include "cli/cli.h"
#include "cluster/note.h"
#include "restore/order.h"
#include "server/server.h"

#define WITHDRAW_SECONDS 20		/* enough for an election */

static bool take_lock(void);
static void handle_hangups(void (*handler) (int));
static void withdraw_at_exit(void);
static void disarm_request(void);
static PgraftOrderState try_cancel(void);
static void run_cancel(PGconn *connection, const CtlOptions *options);

static CtlOptions given;
static CtlIdentity member;
static uint64 token = 0;
static int	lock_fd = -1;
static bool may_stand = false;
static bool may_complete = false;	/* the server may have proposed that */
static PgraftOrderState outcome = PGRAFT_ORDER_NONE;

const CtlCommand ctl_cmd_cancel_restore = {
	.name = "cancel-restore",
	.group = CTL_GROUP_PRIMARY,
	.summary = "cancel a restore, so that clients can commit again",
	.details = "Cancels the order that `restore` has given.  The cluster keeps all of its data.  "
	"Use it on any member if that command has ended without a result, or its machine is lost.",
	.example = "cancel-restore -h db2",
	.see = "[restore to a point in time](../operate/restore.md#restore-to-a-point-in-time)",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_reason},
	.run_connected = run_cancel
};

bool
ctl_check_may_order(const CtlState *state, const CtlIdentity *identity)
{
	if (state->format_version != 0 && state->format_version < PGRAFT_SINCE_RESTORE_ORDERS)
	{
		pg_log_error("a restore cannot be ordered during a rolling upgrade");
		pg_log_error_hint("First restart all members with pgraft " PGRAFT_VERSION ", reset \"pgraft.hold_level\" if it is set, and run \"ALTER EXTENSION pgraft UPDATE\" on the primary.");
		return false;
	}
	if (state->is_standby_cluster)
	{
		pg_log_error("a standby cluster cannot be restored, because it follows its source");
		pg_log_error_hint("To read an earlier time, use \"%s scratch open\".  Otherwise run \"%s promote\" first.",
						  ctl_program(), ctl_program());
		return false;
	}
	if (state->order.state != PGRAFT_ORDER_STANDS || state->order.member == (uint32) identity->node_id)
		return true;
	pg_log_error("member %u is already restoring the cluster", state->order.member);
	pg_log_error_hint("To cancel that, run on any member: %s cancel-restore", ctl_program());
	return false;
}

bool
ctl_begin_order(const CtlOptions *options, const CtlIdentity *identity, uint32 timeline)
{
	given = *options;
	member = *identity;
	if (!pg_strong_random(&token, sizeof(token)))
		pg_fatal("could not generate a random number");

	/* a positive bigint */
	token = token >> 1 | 1;
	if (!take_lock() ||
		!ctl_write_file(pgraft_member_file_path(member.directory, PGRAFT_FILE_RESTORE_NOTE),
						ctl_note(), 0600))
		return false;
	ctl_end_on_signals();
	handle_hangups(ctl_request_end);
	(void) atexit(withdraw_at_exit);
	return ctl_renew_request(PGRAFT_RESTORE_PENDING, timeline, 0);
}

/* Sets the handler for the loss of the terminal or of a pipe, unless "nohup" has that ignored. */
static void
handle_hangups(void (*handler) (int))
{
	static const int signals[] = {SIGHUP, SIGPIPE};

	for (size_t i = 0; i < lengthof(signals); i++)
		if (signal(signals[i], handler) == SIG_IGN)
			(void) signal(signals[i], SIG_IGN);
}

/* The server takes the lock for a moment, to test it. */
static bool
take_lock(void)
{
	const char *path = pgraft_member_file_path(member.directory, PGRAFT_FILE_RESTORE_LOCK);
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(CTL_PROBE_SECONDS), CTL_TIGHT_POLL_MS);
	int			fd = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0600);

	if (fd < 0)
		return ctl_fail("could not open file \"%s\": %m", path);
	while (flock(fd, LOCK_EX | LOCK_NB) != 0)
		if (!ctl_keep_waiting(&wait))
			return ctl_fail("another \"pgraftctl restore\" is working on \"%s\"", given.data_directory);
	lock_fd = fd;
	return true;
}

bool
ctl_renew_request(PgraftRestoreKind kind, uint32 timeline, uint32 saved)
{
	PgraftRestoreRequest request = {.kind = kind, .timeline = timeline, .kept = saved, .token = token};

	if (!ctl_write_restore_request(member.directory, &request))
		return false;

	/* the server needs this process no longer */
	if (kind == PGRAFT_RESTORE_READY)
		handle_hangups(SIG_DFL);
	return true;
}

/* The member's own server may place it first, and the call then fails although the order stands. */
bool
ctl_place_order(PGconn *primary)
{
	const char *parameters[] = {psprintf("%d", member.node_id), psprintf(UINT64_FORMAT, token)};
	PGresult   *result = ctl_try_query(primary, ctl_with_note(primary, "SELECT pgraft_order_restore($1, $2)"), 2, parameters,
									   CTL_COMMAND_SECONDS);
	CtlState	state;

	/* any other failure leaves the outcome unknown */
	may_stand = !ctl_has_state(result, "55") && !ctl_has_state(result, "42");
	if (!ctl_has_state(result, "42883") && ctl_query_state(primary, CTL_SLOW_SECONDS, &state) &&
		ctl_order_state(&state) == PGRAFT_ORDER_STANDS)
	{
		ctl_progress("The restore is ordered.  Clients cannot commit until it ends.\n");
		return true;
	}
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		return ctl_fail("the primary does not show the order of the restore");
	if (!ctl_end_requested)
		(void) ctl_report(primary, result);
	return false;
}

PgraftOrderState
ctl_order_state(const CtlState *state)
{
	if (state->order.token != token)
		return PGRAFT_ORDER_NONE;
	may_stand = true;
	if (state->order.state != PGRAFT_ORDER_STANDS)
		outcome = state->order.state;
	return state->order.state;
}

static void
withdraw_at_exit(void)
{
	(void) ctl_withdraw_order();
}

PgraftOrderState
ctl_withdraw_order(void)
{
	CtlWait		wait = ctl_begin_wait("the cluster to cancel the restore", CTL_SECONDS(WITHDRAW_SECONDS), CTL_SLOW_POLL_MS);
	PgraftOrderState state;

	if (lock_fd < 0 || outcome == PGRAFT_ORDER_CARRIED_OUT)
		return outcome;
	handle_hangups(SIG_IGN);
	ctl_end_requested = false;
	disarm_request();

	/* without the lock the server cancels too, and nobody would be on record */
	if (outcome == PGRAFT_ORDER_NONE)
		(void) try_cancel();
	state = outcome;
	close(lock_fd);
	lock_fd = -1;
	while (outcome == PGRAFT_ORDER_NONE && (state = try_cancel()) == PGRAFT_ORDER_STANDS &&
		   ctl_keep_waiting(&wait))
		disarm_request();
	if (state == PGRAFT_ORDER_CANCELLED)
		pg_log_info("the order is cancelled, and clients can commit again");
	else if (state == PGRAFT_ORDER_STANDS)
	{
		pg_log_warning("the restore may still be ordered, and no client can commit then");
		if (ctl_vote_may_be_needed() && !ctl_server_is_running(given.data_directory))
			pg_log_warning_detail("Without a witness, the other member has no majority until this one runs again.  That also ends the order.");
		pg_log_warning_hint("Run on any member that has a majority: %s cancel-restore", ctl_program());
	}
	return outcome = state;
}

bool
ctl_vote_may_be_needed(void)
{
	PgraftEndpoints list;

	return ctl_read_endpoints(member.directory, &list) == PGRAFT_STATE_FILE_GOOD && list.n == 2;
}

bool
ctl_restore_may_complete(void)
{
	return outcome == PGRAFT_ORDER_CARRIED_OUT || (outcome == PGRAFT_ORDER_STANDS && may_complete);
}

/*
 * Keeps the server from completing the restore.  The request stays, because it protects the restored data
 * from a repair.  The server removes one for data that was not replaced.
 */
static void
disarm_request(void)
{
	PgraftRestoreRequest request;

	if (ctl_read_restore_request(member.directory, &request) != PGRAFT_STATE_FILE_GOOD ||
		request.kind != PGRAFT_RESTORE_READY || request.token != token)
		return;
	may_complete |= request.timeline != 0;
	(void) ctl_renew_request(PGRAFT_RESTORE_PENDING, request.timeline, 0);
}

/* Cancels the order through the first member that allows it.  Returns like ctl_withdraw_order(). */
static PgraftOrderState
try_cancel(void)
{
	CtlSearch	search = ctl_search_for_restore(&given, &member);
	bool		is_replaced = false;

	search.need = CTL_NEEDS_SESSION;
	search.seconds = CTL_PROBE_SECONDS;
	for (int i = 0; i < search.n_candidates && outcome == PGRAFT_ORDER_NONE; i++)
	{
		PGconn	   *connection = ctl_log_in(&search, &search.candidates[i]);
		CtlState   *state = &search.candidates[i].state;

		if (connection != NULL && ctl_order_state(state) == PGRAFT_ORDER_STANDS &&
			ctl_succeeded(ctl_try_query(connection, ctl_with_note(connection, "SELECT pgraft_cancel_restore()"), 0, NULL, CTL_ANSWER_SECONDS)) &&
			ctl_query_state(connection, CTL_ANSWER_SECONDS, state))
			(void) ctl_order_state(state);
		is_replaced |= connection != NULL && state->writes && state->order.token != token;
		PQfinish(connection);
	}
	return outcome == PGRAFT_ORDER_NONE && may_stand && !is_replaced ? PGRAFT_ORDER_STANDS : outcome;
}

static void
run_cancel(PGconn *connection, const CtlOptions *options)
{
	const char *was_ordered = ctl_value_or_empty(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_cancel_restore()"), 0, NULL, CTL_OR_EXIT));

	(void) options;
	printf(was_ordered[0] == 't' ? "The restore is cancelled, and clients can commit again.\n"
		   "If its member has lost its own data, run \"pgraftctl rejoin --force\" there.\n" : "No restore is ordered.\n");
}
