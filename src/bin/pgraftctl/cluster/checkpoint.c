/*-------------------------------------------------------------------------
 *
 * checkpoint.c
 *	  Lets a server write its checkpoint before a planned stop, while it still serves.
 *
 * The shutdown then has little to write, and the next start little to replay.  A standby's checkpoint cannot
 * be later than the primary's last one, so a standby that is far beyond that asks the primary for another.
 *
 * Nothing depends on it.  After a failure or the time limit, the shutdown does what is left.  A child process
 * does the work, so that neither a fatal error nor a file whose read hangs can prevent the stop.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/checkpoint.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <signal.h>

#include "cluster/cluster.h"
#include "server/server.h"
#include "util/spawn.h"

/* Whether a standby would replay over 1 MB again, and will reach a new checkpoint soon. */
#define NEEDS_NEW_CHECKPOINT \
	"SELECT 1 FROM pg_catalog.pg_control_checkpoint() WHERE pg_catalog.pg_last_wal_replay_lsn() - redo_lsn > 1048576" \
	" AND NOT pg_catalog.pg_is_wal_replay_paused() AND pg_catalog.current_setting('recovery_min_apply_delay') = '0'"

#define IS_BEHIND "SELECT 1 WHERE pg_catalog.pg_last_wal_replay_lsn() < $1::pg_catalog.pg_lsn"

#define INCOMPLETE "the checkpoint is not complete after %d s, continuing without it"

typedef struct Job
{
	const char *directory;
	CtlWait		limit;
	bool		is_withdrawn;	/* proxies already avoid this member */
} Job;

static void run_job(Job job, int seconds);
static int	write_checkpoint(void *argument);
static char *checkpoint_primary(const char *data_directory, const CtlState *state, const CtlWait *limit);
static void await_replay(PGconn *own, const char *lsn, const CtlWait *limit);

void
ctl_checkpoint_before_stop(const char *data_directory, int seconds)
{
	run_job((Job) {.directory = data_directory}, Min(seconds, CTL_CHECKPOINT_SECONDS));
}

void
ctl_checkpoint_for_task(const char *data_directory)
{
	run_job((Job) {.directory = data_directory, .is_withdrawn = true}, CTL_CHECKPOINT_SECONDS);
}

/* The child's own limit is later, so that only this process reports a timeout. */
static void
run_job(Job job, int seconds)
{
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(seconds), 0);
	CtlChild	child = {0};

	if (seconds == 0 || !ctl_is_ready(job.directory))
		return;
	job.limit = ctl_begin_wait(NULL, CTL_SECONDS(seconds + CTL_ANSWER_SECONDS), 0);
	ctl_spawn_function(&child, write_checkpoint, &job);
	while (!ctl_wait_is_over(&wait))
		if (ctl_await_child(&child, CTL_SLICE_MS))
			return;
	(void) ctl_end_child(&child, SIGKILL);
	if (!ctl_end_requested)
		pg_log_warning(INCOMPLETE, seconds);
}

/*
 * The argument is a Job.  The login for the primary is in the configuration.  A member beside a rival
 * cluster must stop at once, and so must a primary that keeps its successor from serving the proxies.
 */
static int
write_checkpoint(void *argument)
{
	const Job  *job = argument;
	const char *data_directory = job->directory;
	CtlWait		limit = job->limit;
	PGconn	   *own = ctl_connect_to_own(data_directory);
	CtlState	state;
	bool		is_member = PQstatus(own) == CONNECTION_OK && ctl_query_state(own, CTL_PROBE_SECONDS, &state);
	bool		is_urgent = is_member &&
		(state.foreign_cluster || (job->is_withdrawn && state.writes && ctl_count_items(state.ids) > 1));
	char	   *lsn;

	if (!is_urgent && ctl_checkpoint(own, ctl_seconds_left(&limit)) && is_member && state.follows &&
		ctl_value(ctl_try_query(own, NEEDS_NEW_CHECKPOINT, 0, NULL, CTL_PROBE_SECONDS)) != NULL &&
		ctl_why_unreadable(data_directory) == NULL &&
		(lsn = checkpoint_primary(data_directory, &state, &limit)) != NULL)
	{
		await_replay(own, lsn, &limit);
		(void) ctl_checkpoint(own, ctl_seconds_left(&limit));
	}
	PQfinish(own);
	return CTL_OK;
}

bool
ctl_checkpoint(PGconn *connection, int seconds)
{
	PGresult   *result;

	if (PQstatus(connection) != CONNECTION_OK || ctl_is_silent(connection))
		return false;
	result = ctl_try_query(connection, "CHECKPOINT", 0, NULL, seconds);
	if (result == NULL && PQstatus(connection) == CONNECTION_OK && !ctl_end_requested)
		pg_log_warning(INCOMPLETE, seconds);
	return ctl_succeeded(result);
}

/* Lets the primary write a checkpoint.  Returns a position after that, or NULL if there is none. */
static char *
checkpoint_primary(const char *data_directory, const CtlState *state, const CtlWait *limit)
{
	char	   *lsn = NULL;

	for (int i = 0; i < ctl_count_items(state->ids) && !ctl_wait_is_over(limit); i++)
		if (ctl_number_of(ctl_item_of(state->ids, i)) == state->primary)
		{
			char	   *address = ctl_endpoint(ctl_item_of(state->hosts, i), ctl_item_of(state->ports, i));
			PGconn	   *primary = ctl_connect_to_member(psprintf("%s %s", ctl_read_login(data_directory), address));

			if (ctl_checkpoint(primary, ctl_seconds_left(limit)))
				lsn = ctl_value(ctl_try_query(primary, "SELECT pg_catalog.pg_current_wal_flush_lsn()", 0, NULL, CTL_PROBE_SECONDS));
			PQfinish(primary);
		}
	return lsn;
}

/* Waits for a while, because a standby that lags may never get there. */
static void
await_replay(PGconn *own, const char *lsn, const CtlWait *limit)
{
	int			seconds = Min(ctl_seconds_left(limit), CTL_ANSWER_SECONDS);
	CtlWait		wait = ctl_begin_wait(NULL, CTL_SECONDS(seconds), CTL_TIGHT_POLL_MS);

	while (ctl_value(ctl_try_query(own, IS_BEHIND, 1, &lsn, CTL_PROBE_SECONDS)) != NULL)
		if (!ctl_keep_waiting(&wait))
			break;
}
