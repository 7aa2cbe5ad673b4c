/*-------------------------------------------------------------------------
 *
 * in_place.c
 *	  Replaces the data of a member by a backup, for "pgraftctl restore" with a target.
 *
 * The newest commits are secured before any file is deleted:
 *
 *	the cluster has					what happens
 *	a primary						it takes the order, and archives its commits
 *	a primary that does not archive	refused, unless --allow-data-loss gives up those commits
 *	no primary						this member saves its data; completion.c sees to the others'
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/in_place.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>
#include <unistd.h>

#include "cluster/cluster.h"
#include "cluster/note.h"
#include "repair/repair.h"
#include "restore/order.h"
#include "server/gate.h"
#include "supervise/supervise.h"

typedef struct InPlace
{
	CtlOptions *options;
	const CtlIdentity *identity;
	CtlSearch	search;			/* its connection is the primary's, or NULL */
	CtlStanza	stanza;
	const char *saved_copy;		/* where the member's data goes; NULL =
								 * nowhere */
} InPlace;

static bool prepare(InPlace *restore, CtlRecovery *recovery);
static bool find_primary(InPlace *restore);
static bool accepts_loss(const InPlace *restore, const char *hint);
static bool has_own_commits(const InPlace *restore);
static bool plan_saved_copy(InPlace *restore);
static bool order_and_archive(InPlace *restore);
static bool check_order_stands(const InPlace *restore);
static void hand_over(const InPlace *restore);
static bool await_primary(const InPlace *restore, int except, CtlState *state);
static bool stop_member(const InPlace *restore, CtlLocalMember *member);
static bool stop_server(CtlOptions *options);
static bool admit(const char *directory, CtlLocalMember *member);
static bool replace_data(const CtlOptions *options, const CtlLocalMember *member,
						 const CtlRecovery *recovery);

#define ARCHIVER_HINT "Repair archiving, take a new backup if the archive has a gap, or raise --timeout."

bool
ctl_restore_member(CtlOptions *options, const CtlIdentity *identity, const char *question,
				   CtlRecovery *recovery, bool *is_ready)
{
	const char *directory = options->data_directory;
	InPlace    *restore = pg_malloc0(sizeof(InPlace));
	CtlLocalMember member;

	restore->options = options;
	restore->identity = identity;
	if (!admit(directory, &member))
		return false;
	if (!prepare(restore, recovery))
	{
		pg_log_info("nothing was modified");
		return false;
	}
	ctl_print_recovery(recovery);
	ctl_warn_of_slots_at_restore(directory);
	if (!ctl_confirm_local(options, question) || !order_and_archive(restore))
		return ctl_end_requested && ctl_fail("the restore was cancelled");
	if (!stop_member(restore, &member))
	{
		if (ctl_end_requested)
			pg_log_error("the restore was cancelled");
		if (!ctl_server_is_running(directory))
			pg_log_error_hint("Repeat the command.  To continue with this member's data instead, run: %s start -D %s",
							  ctl_program(), ctl_shell_word(directory));
		return false;
	}
	*is_ready = restore->search.primary.address != NULL;
	if (replace_data(options, &member, recovery))
	{
		ctl_remove_old_tables(directory);
		return ctl_flush_data(directory) &&
			ctl_renew_request(*is_ready ? PGRAFT_RESTORE_READY : PGRAFT_RESTORE_PENDING, 0, 0);
	}
	if (ctl_end_requested)
		pg_log_error("the restore was cancelled, and the other members keep their data");
	pg_log_error_hint(ctl_end_requested ? "Repeat the command, with the same or another target." :
					  "Retry the command, perhaps with an older backup.");
	if (ctl_exists(directory, CTL_CONTROL_FILE) && !ctl_is_restoring(directory))
		pg_log_error_hint("To continue with this member's data instead, run: %s start -D %s", ctl_program(),
						  ctl_shell_word(directory));
	else
		ctl_print_way_back(directory);
	return false;
}

/* Chooses the backup, and checks all that can be checked before the operator is asked. */
static bool
prepare(InPlace *restore, CtlRecovery *recovery)
{
	const CtlOptions *options = restore->options;
	const char *segment = NULL;
	PGconn	   *primary;

	if (!find_primary(restore))
		return false;
	primary = restore->search.connection;
	ctl_warn_of_wrong_clock(primary, options->data_directory, ctl_given_target.time);
	if (primary != NULL)
	{
		ctl_complete_target(primary, &ctl_given_target);
		segment = ctl_archive_commits(primary, options->timeout_seconds);
		if (segment == NULL && !accepts_loss(restore, ARCHIVER_HINT))
			return false;
	}
	restore->stanza = ctl_read_stanza(NULL);
	ctl_given_target.checks_all_wal = true;
	return ctl_plan_recovery(recovery, &restore->stanza, &ctl_given_target, options->allow_data_loss) &&
		ctl_check_member_recovers(options->data_directory, recovery) &&
		(recovery->backup == NULL ||
		 ctl_check_backup_fits(&restore->stanza, recovery->backup, options->data_directory)) &&
		(segment == NULL || ctl_repository_reaches(&restore->stanza, primary, segment) ||
		 accepts_loss(restore, ARCHIVER_HINT)) &&
		((primary != NULL && !has_own_commits(restore)) || plan_saved_copy(restore));
}

/* Connects to the primary, if there is one.  Returns false if the restore must not continue. */
static bool
find_primary(InPlace *restore)
{
	CtlSearch  *search = &restore->search;
	CtlSearchResult result;

	*search = ctl_search_for_restore(restore->options, restore->identity);
	result = ctl_search_primary(search);
	if (result == CTL_SERVER_TOO_OLD)
		return false;
	if (result == CTL_PRIMARY_FOUND)
		return ctl_check_may_order(&search->primary.state, restore->identity);
	for (int i = 0; i < search->n_candidates; i++)
		if (!ctl_check_may_order(&search->candidates[i].state, restore->identity))
			return false;
	if (result == CTL_NO_PRIMARY)
	{
		pg_log_warning("no primary could be asked to archive its newest commits");
		return true;
	}
	pg_log_warning("%s", search->doubt);
	return accepts_loss(restore, "Let a superuser log in to the primary with PGUSER and ~/.pgpass, or stop the servers that cannot be asked.");
}

/* Returns whether the operator has given up the commits that are not archived.  Prints an error if not. */
static bool
accepts_loss(const InPlace *restore, const char *hint)
{
	if (ctl_end_requested || restore->options->allow_data_loss)
		return !ctl_end_requested;
	pg_log_error("a restore %s delete WAL that is not archived yet", restore->search.connection != NULL ? "would" : "might");
	pg_log_error_hint("%s", hint);
	pg_log_error_hint("To lose that WAL, add --allow-data-loss.");
	return false;
}

/* Returns whether the member may have commits that the primary lacks, as after a forced failover. */
static bool
has_own_commits(const InPlace *restore)
{
	const char *directory = restore->identity->directory;

	return ctl_must_keep_old_data(restore->options->data_directory) || pgraft_member_is_held(directory) ||
		pgraft_member_file_exists(directory, PGRAFT_FILE_DIVERGED);
}

/* Decides where the member saves its data.  A restored backup has no commits of its own. */
static bool
plan_saved_copy(InPlace *restore)
{
	const char *directory = restore->options->data_directory;
	const char *copy = pgraft_own_path(directory, psprintf("before-restore-%lld", (long long) time(NULL)));
	const char *hint = restore->search.connection != NULL ? "To do without that copy, restore another member." :
		"To do without that copy, first start a majority of the members.";
	ControlFileData control;

	if (!ctl_exists(directory, CTL_CONTROL_FILE) || ctl_is_restoring(directory) ||
		(ctl_read_control(directory, &control) == CTL_CONTROL_GOOD &&
		 ctl_was_restored(directory,
						  Max(control.checkPointCopy.ThisTimeLineID, control.minRecoveryPointTLI))))
		return true;
	if (!ctl_has_room_to_save(directory, copy))
	{
		pg_log_warning("there is no space for a copy of this member's data in \"%s\"", ctl_parent(copy));
		return accepts_loss(restore, hint);
	}
	pg_log_warning("this member may have commits that are not archived, so its data is first saved in \"%s\"", copy);
	pg_log_warning_hint("%s", hint);
	restore->saved_copy = copy;
	return true;
}

/* Orders the restore, and has the commits archived that clients have made since the plan. */
static bool
order_and_archive(InPlace *restore)
{
	PGconn	   *primary = restore->search.connection;
	const char *segment;

	if (!ctl_begin_order(restore->options, restore->identity, 0))
		return false;
	if (primary == NULL)
		return true;
	if (!ctl_place_order(primary))
		return false;
	segment = ctl_archive_commits(primary, restore->options->timeout_seconds);
	if ((segment == NULL || !ctl_repository_reaches(&restore->stanza, primary, segment)) &&
		!accepts_loss(restore, ARCHIVER_HINT))
		return false;
	hand_over(restore);
	PQfinish(primary);
	return !ctl_end_requested && check_order_stands(restore);
}

/* Checks that nobody has cancelled the order, because clients could have committed since. */
static bool
check_order_stands(const InPlace *restore)
{
	CtlState	state;

	if (!await_primary(restore, 0, &state))
		return !ctl_end_requested && ctl_fail("the cluster has lost its primary, so the restore is cancelled");
	return ctl_order_state(&state) == PGRAFT_ORDER_STANDS ||
		ctl_fail("the restore was cancelled on another member");
}

/*
 * Switches over if this member is the primary.  A cancellation then finds a primary with all commits, also in
 * mode async or during a pause.
 */
static void
hand_over(const InPlace *restore)
{
	PGconn	   *primary = restore->search.connection;
	const CtlState *state = &restore->search.primary.state;
	CtlState	successor;
	PGresult   *result;

	if (ctl_number_of(state->node) != restore->identity->node_id || ctl_count_items(state->ids) < 2)
		return;
	ctl_progress("Switching over, so that another member keeps the cluster's data ...\n");
	result = ctl_try_query(primary, ctl_with_note(primary, "SELECT pgraft_switchover()"), 0, NULL, CTL_COMMAND_SECONDS);

	/* the demotion may end this session before the answer */
	if (!ctl_has_state(result, "55") && await_primary(restore, restore->identity->node_id, &successor))
		return;
	pg_log_warning("could not switch over, so a cancellation may not bring back the newest commits");
	pg_log_warning_detail("They are archived, so another restore can.");
}

/* Waits a while for a primary other than member `except`, and sets *state.  Returns whether there is one. */
static bool
await_primary(const InPlace *restore, int except, CtlState *state)
{
	CtlWait		wait = ctl_begin_wait("a primary", CTL_SECONDS(CTL_LONG_SECONDS), CTL_SLOW_POLL_MS);

	do
	{
		CtlSearch	search = ctl_search_for_restore(restore->options, restore->identity);
		bool		is_found;

		search.need = CTL_NEEDS_SESSION;
		is_found = ctl_search_primary(&search) == CTL_PRIMARY_FOUND;
		PQfinish(search.connection);
		*state = search.primary.state;
		if (is_found && ctl_number_of(state->node) != except)
			return true;
	} while (ctl_keep_waiting(&wait));
	return false;
}

/* Stops the server, and saves its data if that was planned. */
static bool
stop_member(const InPlace *restore, CtlLocalMember *member)
{
	const char *directory = restore->options->data_directory;

	if (ctl_end_requested || !stop_server(restore->options) ||
		!(ctl_has_supervisor_lock() || ctl_lock_supervisor(directory)) || !admit(directory, member))
		return false;
	if (member->facts.is_running)
		return ctl_fail("the server in \"%s\" was started again", directory);
	if (restore->saved_copy != NULL)
		ctl_progress("Keeping this member's data in \"%s\" ...\n", restore->saved_copy);
	return (restore->saved_copy == NULL || ctl_save_data(directory, restore->saved_copy)) &&
		!ctl_end_requested &&
		ctl_remove_file(pgraft_member_file_path(member->identity.directory, PGRAFT_FILE_CHECKSUM_FAILED));
}

/* Stops the server.  A signal cannot take that back, so it takes effect afterwards. */
static bool
stop_server(CtlOptions *options)
{
	sigset_t	signals;
	sigset_t	before;
	int			code;

	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGHUP);
	(void) sigprocmask(SIG_BLOCK, &signals, &before);
	code = ctl_cmd_stop.run(options);
	(void) sigprocmask(SIG_SETMASK, &before, NULL);
	return code == CTL_OK;
}

/* Passes the gate.  What an interrupted repair or restore has left is about to be replaced. */
static bool
admit(const char *directory, CtlLocalMember *member)
{
	ctl_inspect_member(directory, member);
	member->facts.has[PGRAFT_HAS_UNFINISHED_REPAIR] = false;
	member->facts.has[PGRAFT_HAS_UNFINISHED_EXCHANGE] = false;
	if (member->is_witness)
		return ctl_fail("the server in \"%s\" is a witness, which has no data to restore", directory);
	return ctl_check_member(member, PGRAFT_FOR_RESTORE);
}

/* A sole member has no other copy, so it keeps its data until the backup is complete, if there is room. */
static bool
replace_data(const CtlOptions *options, const CtlLocalMember *member, const CtlRecovery *recovery)
{
	const char *directory = options->data_directory;
	const char *copy = ctl_half_copy(directory);

	if (!ctl_finish_copy(directory, member->identity.directory) ||
		!ctl_begin_restore(directory,
						   !(ctl_is_alone(&member->identity) && ctl_can_restore_beside(directory, false))))
		return false;
	return ctl_restore_files(recovery, copy, options->allow_data_loss, CTL_WORDS(NULL)) &&
		ctl_turn_into_copy(directory) &&
		ctl_write_recovery_settings(directory, recovery) &&
		ctl_write_file(psprintf("%s/recovery.signal", copy), "", 0600) &&
		ctl_accept_copy(directory, member->identity.directory);
}
