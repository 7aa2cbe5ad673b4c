/*-------------------------------------------------------------------------
 *
 * auto_repair.c
 *	  Decides when the supervisor repairs its server, and copies the primary while that server runs.
 *
 * A running server is stopped only in its turn (src/policy/repairs.c).  If the cluster needs it, a child
 * process copies the primary beside the old data, so the supervisor can still restart the server meanwhile.
 * A server that cannot start, and a task of an operator, need no turn.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/auto_repair.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "datadir/datadir.h"
#include "repair/repair.h"
#include "server/server.h"
#include "supervise/supervise.h"
#include "util/spawn.h"

#define FIRST_BACKOFF_MS 1000
#define MAX_BACKOFF_MS 600000	/* each attempt may copy the database */
#define HOPELESS_MS 60000		/* between two checks for space */
#define DECISION_MS 2000		/* for the leader to answer a request */
#define STARTUP_MS 600000		/* for which a repaired server keeps its turn
								 * until it accepts connections */
#define SOUND_POLLS 5			/* a walreceiver streams for a moment before
								 * it is refused */
#define STALE_COPY_MS 60000		/* for which a complete copy awaits its
								 * exchange */
#define EXIT_NO_ROOM 4			/* of the child */

/* What the child needs. */
typedef struct Copy
{
	const CtlOptions *options;
	CtlSource  *source;
} Copy;

/* The repair of a running server, from the first request until the server is sound. */
typedef struct Pursuit
{
	bool		waits;			/* for its turn */
	bool		is_consistent;	/* the server has accepted connections since
								 * its start */
	bool		lacks_room;
	uint64		free_space;		/* that was not enough */
	int64		unanswered_since;	/* 0 = the leader answers */
	int			said_turn;
	int			said_awaits;
	CtlRepairer repairer;
} Pursuit;

static PgraftRepairMethod ask_for_turn(int patience_ms);
static void report_turn(const char *data_directory, PgraftRepairMethod method);
static int	copy_beside(void *argument);
static void note_lack_of_room(const char *data_directory);
static bool exchange(const CtlOptions *options);
static bool record_outcome(bool repaired);

static int64 next_attempt = 0;
static int	backoff = FIRST_BACKOFF_MS;
static int64 repaired_at = 0;
static Pursuit pursuit;
static CtlChild copier;			/* pid 0 = there is no copy */
static uint64 copy_epoch;
static int64 copied_at;			/* 0 = the copy is not complete */

bool
ctl_repair_is_due(void)
{
	return ctl_now_ms() >= next_attempt;
}

bool
ctl_may_resume_repair(const char *data_directory)
{
	if (ctl_repair_has_changed_data(data_directory) ||
		(!ctl_is_held(data_directory) && !ctl_may_be_restored(data_directory)))
		return true;
	pg_log_error("file \"%s\" is damaged or cannot be read", ctl_repair_request_file(data_directory));
	pg_log_error_detail("This server may have data that the cluster lacks, so it is not repaired automatically.");
	pg_log_error_hint("If no repair has begun, remove that file.  To replace the data, run: %s rejoin -D %s",
					  ctl_program(), ctl_shell_word(data_directory));
	return false;
}

/* What cannot work is found out while the server still serves reads. */
bool
ctl_find_repair_source(const CtlOptions *options, CtlSource *source)
{
	static bool was_busy = false;
	bool		possible;

	if (ctl_is_held(options->data_directory) || !ctl_find_source(options, 0, false, source))
		return false;
	possible = ctl_can_repair(options, source, 0);
	if (source->busy && !was_busy)
		pg_log_info("waiting for a free connection to the primary");
	was_busy = source->busy;
	if (possible)
		return true;
	next_attempt = ctl_now_ms() + (source->busy || source->refusal != NULL ||
								   !ctl_confirm_primary(source) ? FIRST_BACKOFF_MS : HOPELESS_MS);
	ctl_forget_source(source);
	return false;
}

/*
 * A repair that cannot work asks for no turn.  Those checks cost the primary a checkpoint, so a wait
 * skips them.
 */
CtlRepairStep
ctl_pursue_repair(const CtlOptions *options, bool is_consistent, CtlSource *source)
{
	const char *directory = options->data_directory;
	PgraftRepairMethod method;

	if (copier.pid != 0)
		return copied_at != 0 && !ctl_is_held(directory) ? CTL_STEP_EXCHANGE : CTL_STEP_NONE;
	ctl_release_turn();
	pursuit.is_consistent = is_consistent;
	if (!ctl_repair_is_due())
		return CTL_STEP_NONE;
	if (pursuit.lacks_room && ctl_total_free_space(directory) > pursuit.free_space + pursuit.free_space / 4)
		pursuit.lacks_room = false;
	if (pursuit.waits && !ctl_is_held(directory))
	{
		if (ask_for_turn(0) == PGRAFT_METHOD_WAIT)
		{
			report_turn(directory, PGRAFT_METHOD_WAIT);
			return CTL_STEP_NONE;
		}

		/* the checks may take longer than a silent repairer keeps its turn */
		ctl_keep_turn(directory);
	}
	pursuit.waits = false;
	if (!ctl_find_repair_source(options, source))
		return CTL_STEP_NONE;
	ctl_init_repairer(&pursuit.repairer, directory);
	method = ask_for_turn(DECISION_MS);
	report_turn(directory, method);
	pursuit.waits = method == PGRAFT_METHOD_WAIT;
	if (!pursuit.waits)
		ctl_keep_turn(directory);
	source->lacks_room = pursuit.lacks_room;
	if (method == PGRAFT_METHOD_IN_PLACE)
		return CTL_STEP_REPAIR;
	if (method == PGRAFT_METHOD_BESIDE)
	{
		copy_epoch = source->epoch;
		copied_at = 0;
		ctl_spawn_function(&copier, copy_beside, &(Copy) {options, source});
	}
	ctl_forget_source(source);
	return CTL_STEP_NONE;
}

/* Asks the leader, and waits up to patience_ms for its first decision.  Returns what to do now. */
static PgraftRepairMethod
ask_for_turn(int patience_ms)
{
	int64		end = ctl_now_ms() + patience_ms;
	int			turn;

	while ((turn = ctl_tell_leader(&pursuit.repairer, pursuit.lacks_room ? PGRAFT_REPAIRER_LACKS_ROOM :
								   PGRAFT_REPAIRER_ASKS)) == PGRAFT_TURN_NONE && ctl_now_ms() < end)
		ctl_pause(CTL_TIGHT_POLL_MS);
	pursuit.repairer.turn = turn;
	if (turn != PGRAFT_TURN_UNANSWERED)
		pursuit.unanswered_since = 0;
	else if (pursuit.unanswered_since == 0)
		pursuit.unanswered_since = ctl_now_ms();
	return pgraft_repair_method(turn, !pursuit.lacks_room, pursuit.is_consistent,
								(raft_time) (ctl_now_ms() - pursuit.unanswered_since));
}

/* Logs what the repair waits for, once, or why it does not go the usual way. */
static void
report_turn(const char *data_directory, PgraftRepairMethod method)
{
	int			turn = pursuit.repairer.turn;
	int			awaits = pgraft_turn_waits(turn) ? pursuit.repairer.awaits : 0;

	if (method == PGRAFT_METHOD_WAIT && turn == pursuit.said_turn && awaits == pursuit.said_awaits)
		return;
	pursuit.said_turn = turn;
	pursuit.said_awaits = awaits;
	if (method == PGRAFT_METHOD_BESIDE)
		pg_log_info("the cluster may need the server in \"%s\", so it runs until a new copy is complete",
					data_directory);
	else if (pgraft_turn_waits(turn))
		pg_log_info("the repair waits for member %d, because %s", awaits,
					turn == PGRAFT_TURN_KEEPS_VOTE ? "the majority needs this member's vote" :
					"this member has the last copy of its site or cluster");
	else if (turn == PGRAFT_TURN_UNANSWERED && method == PGRAFT_METHOD_WAIT)
		pg_log_info("the repair waits, because the cluster's leader does not answer");
	else if (turn == PGRAFT_TURN_NO_ROOM || turn == PGRAFT_TURN_UNANSWERED)
	{
		pg_log_warning("there is no room for a second copy in \"%s\", so the server is stopped for its repair",
					   data_directory);
		pg_log_warning_detail("The cluster needs this member's vote or its data, and lacks them until the repair is complete.");
	}
	else if (turn == PGRAFT_TURN_UNSUPPORTED)
	{
		pg_log_warning("this repair does not wait for its turn, because the cluster has the format version of an older release");
		pg_log_warning_hint("Repairs take turns when all members run release 1.4, and \"pgraft.hold_level\" is off.");
	}
}

/* Runs in the child, and returns its exit code. */
static int
copy_beside(void *argument)
{
	const Copy *copy = argument;
	const char *directory = copy->options->data_directory;
	char	   *id = ctl_read_member_id(directory);

	printf("Cloning \"%s\" beside its old data ...\n", directory);
	if (id != NULL && ctl_copy_beside(copy->options, id, copy->source))
		return CTL_OK;
	return copy->source->lacks_room ? EXIT_NO_ROOM : CTL_FAILED;
}

/* An old copy may be from a replaced primary, and its slot keeps WAL there. */
void
ctl_watch_copy(const char *data_directory)
{
	if (copier.pid == 0 || !ctl_await_child(&copier, 0))
		return;
	if (copied_at == 0)
		copied_at = ctl_now_ms();
	if (copier.code == CTL_OK && ctl_now_ms() < copied_at + STALE_COPY_MS)
		return;
	if (copier.code == CTL_OK)
		pg_log_info("the server in \"%s\" is not ready for its new copy, discarding the copy", data_directory);
	ctl_cancel_copy(data_directory);
	if (copier.code == EXIT_NO_ROOM)
		note_lack_of_room(data_directory);
	else
		(void) record_outcome(false);
}

/* Makes the next requests say that a second copy does not fit, until the disks have more room. */
static void
note_lack_of_room(const char *data_directory)
{
	pursuit.lacks_room = true;
	pursuit.free_space = ctl_total_free_space(data_directory);
}

bool
ctl_run_repair(const CtlOptions *options, CtlRepairStep step, CtlSource *source)
{
	if (step == CTL_STEP_EXCHANGE)
	{
		(void) ctl_remove_backup_marker(options->data_directory);
		return record_outcome(exchange(options));
	}
	ctl_cancel_copy(options->data_directory);
	return record_outcome(ctl_repair(options, source) == CTL_OK);
}

/* Replaces the data by the copy, unless the server has streamed or was promoted since its last poll. */
static bool
exchange(const CtlOptions *options)
{
	const char *directory = options->data_directory;
	char	   *consensus_directory = ctl_consensus_directory(directory);
	bool		lacks_room = false;

	(void) ctl_end_orphans(directory);
	if (ctl_end_requested)
		pg_log_info("the supervisor is ending, discarding the copy in \"%s\"", directory);
	else if (!pgraft_member_file_exists(consensus_directory, PGRAFT_FILE_REPAIR) ||
			 ctl_confirmed_epoch(consensus_directory) > copy_epoch)
		pg_log_info("the server in \"%s\" has newer data than the copy, discarding the copy", directory);
	else if (!ctl_can_keep_old_data(options))
		lacks_room = true;
	else if (ctl_keep_old_data(options) && !ctl_end_requested)
	{
		printf("Replacing the data in \"%s\" by the copy ...\n", directory);
		copier.pid = 0;
		return ctl_exchange_data(directory, consensus_directory);
	}
	ctl_cancel_copy(directory);
	if (lacks_room)
		note_lack_of_room(directory);
	return false;
}

/* Sets the time of the next attempt, and returns `repaired`. */
static bool
record_outcome(bool repaired)
{
	if (repaired)
	{
		memset(&pursuit, 0, sizeof(pursuit));
		backoff = FIRST_BACKOFF_MS;
		repaired_at = ctl_now_ms();
		return true;
	}
	ctl_release_turn();
	next_attempt = ctl_now_ms() + backoff;
	backoff = Min(backoff * 2, MAX_BACKOFF_MS);
	return false;
}

/* New data can be started without the primary only once it is consistent, so the turn lasts until then. */
void
ctl_watch_repair(const char *data_directory, const CtlOwn *own)
{
	static int	sound_polls = 0;
	bool		is_sound = own->follows || own->is_primary;

	sound_polls = is_sound ? sound_polls + 1 : 0;
	ctl_watch_copy(data_directory);
	if (is_sound && copier.pid != 0 && (sound_polls >= SOUND_POLLS || copied_at != 0))
	{
		pg_log_info("the server in \"%s\" no longer needs a repair, discarding the copy", data_directory);
		ctl_cancel_copy(data_directory);
	}
	if (sound_polls >= SOUND_POLLS)
	{
		if (pursuit.waits)
			(void) ctl_tell_leader(&pursuit.repairer, PGRAFT_REPAIRER_DONE);
		memset(&pursuit, 0, sizeof(pursuit));
	}
	if (copier.pid == 0 && (own->answers || ctl_now_ms() >= repaired_at + STARTUP_MS))
		ctl_release_turn();
}

bool
ctl_is_copying(void)
{
	return copier.pid != 0;
}

void
ctl_note_copier_exit(pid_t pid, int status)
{
	ctl_note_exit(&copier, pid, status);
}

void
ctl_cancel_copy(const char *data_directory)
{
	if (copier.pid == 0)
		return;
	(void) ctl_end_child(&copier, SIGTERM);
	copier.pid = 0;
	ctl_discard_copy(data_directory, NULL);
	ctl_release_turn();
}
