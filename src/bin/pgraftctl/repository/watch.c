/*-------------------------------------------------------------------------
 *
 * watch.c
 *	  Runs pgBackRest's long commands, and tells the health check that they make progress.
 *
 * The job renews a key in the store, so the health check also notices if the job itself hangs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/watch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <time.h>
#include <unistd.h>

#include "pgraft/backup_keys.h"

#include "cluster/cluster.h"
#include "repository/repository.h"
#include "util/spawn.h"

#define SAMPLES_PER_TIMEOUT 10

/* Less than both of these can come from keepalives. */
#define MIN_BYTES (256 * 1024)
#define MIN_CPU_MS 250

/* A spread checkpoint can take long, and pgBackRest limits that wait itself. */
#define AWAITS_CHECKPOINT \
	"SELECT FROM pg_stat_activity WHERE application_name LIKE 'pgBackRest%' AND wait_event LIKE 'Checkpoint%'"

static bool has_progressed(pid_t root, CtlWork *before, bool is_remote);

int			ctl_stall_seconds = 300;

/* The session of the job, or NULL outside of one */
static PGconn *job = NULL;
static const char *job_member;

void
ctl_begin_heartbeat(PGconn *primary, const char *member)
{
	job = primary;
	job_member = member;
	ctl_renew_heartbeat();
}

void
ctl_renew_heartbeat(void)
{
	const char *value;

	if (job == NULL)
		return;
	value = psprintf("%s %d " INT64_FORMAT " %d", job_member, (int) getpid(), (int64) time(NULL), ctl_stall_seconds);
	PQclear(ctl_read(job, "SELECT pgraft_kv_put('" PGRAFT_BACKUP_RUNNING_KEY "', $1)", 1, &value, NULL));
}

void
ctl_end_heartbeat(void)
{
	if (job != NULL)
		PQclear(ctl_read(job, "SELECT pgraft_kv_delete('" PGRAFT_BACKUP_RUNNING_KEY "')", 0, NULL, NULL));
	job = NULL;
}

pid_t
ctl_find_stalled_job(PGconn *connection, const char *member)
{
	const char *value = ctl_value_or_empty(ctl_read(connection, "SELECT pgraft_kv_get('" PGRAFT_BACKUP_RUNNING_KEY "')",
													0, NULL, NULL));
	int			id;
	int			pid;
	long long	renewed_at;
	int			seconds;

	/* a job that was killed leaves its key */
	if (sscanf(value, PGRAFT_BACKUP_RUNNING_FORMAT, &id, &pid, &renewed_at, &seconds) != 4 ||
		id != ctl_number_of(member) || !ctl_is_program(pid, "pgraftctl"))
		return 0;
	return time(NULL) - renewed_at > seconds ? pid : 0;
}

int
ctl_run_watched(CtlChild *child, char *const *argv, int timeouts)
{
	int64		timeout_ms = CTL_SECONDS(ctl_stall_seconds);
	int64		sampled_at = ctl_now_ms();
	int64		progressed_at = sampled_at;
	CtlWork		work = {0};

	/* as a query, it is abandoned if a hung mount keeps it from dying */
	child->limit = CTL_QUERY;
	fflush(stdout);
	ctl_renew_heartbeat();
	ctl_spawn(child, argv);
	while (!ctl_await_child(child, CTL_SLICE_MS))
	{
		if (ctl_now_ms() - sampled_at >= timeout_ms / SAMPLES_PER_TIMEOUT)
		{
			sampled_at = ctl_now_ms();
			if (has_progressed(child->pid, &work, timeouts == CTL_FROM_STANDBY))
			{
				ctl_renew_heartbeat();
				progressed_at = sampled_at = ctl_now_ms();
			}
		}
		child->timed_out = sampled_at - progressed_at > timeouts * timeout_ms;
		if (child->timed_out)
			pg_log_warning("ending pgBackRest, which has made no progress for %d s", (int) ((sampled_at - progressed_at) / 1000));
		if (child->timed_out || ctl_end_requested)
		{
			/* a worker that is left would keep pgBackRest's lock */
			ctl_kill_descendants(child->pid);
			return ctl_end_child(child, SIGKILL);
		}
	}
	ctl_renew_heartbeat();
	return child->code;
}

/* Returns whether a process and its workers have done more than *before, and then updates that. */
static bool
has_progressed(pid_t root, CtlWork *before, bool is_remote)
{
	CtlWork		now = ctl_work_of_tree(root);
	PGresult   *waits;
	bool		awaits_checkpoint;

	if (now.bytes >= before->bytes + MIN_BYTES || now.cpu_ms >= before->cpu_ms + MIN_CPU_MS ||
		(is_remote && now.worker_bytes != before->worker_bytes))
	{
		*before = now;
		return true;
	}
	if (job == NULL)
		return false;
	waits = ctl_read(job, AWAITS_CHECKPOINT, 0, NULL, NULL);
	awaits_checkpoint = PQntuples(waits) > 0;
	PQclear(waits);
	return awaits_checkpoint;
}
