/*-------------------------------------------------------------------------
 *
 * session_check.c
 *	  Finds out for the policy whether this server can start sessions.
 *
 * Event loop only.  A client that starts a session proves it.  Without one, a probe is started several
 * times in each stall timeout (src/hooks/session_probe.c), and more often after a login that may have
 * failed.  One database may be damaged or missing, so after
 * a failure the next probe tries another one, and only several failures in a row count.
 *
 * A probe fails if it is not forked, if it gets an error, or if it hangs in the kernel.  One that is slow,
 * waits for a lock or finds no free worker slot proves nothing, and earlier failures then expire.  Health
 * warns if the lack of a slot lasts.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/session_check.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "postmaster/bgworker.h"
#include "storage/proc.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"

#include "internal.h"

#define PROBES_PER_TIMEOUT 5
#define CALM_PROBES_PER_TIMEOUT 2	/* while nothing seems wrong */
#define LONGEST_INTERVAL_MS 60000
#define URGENT_INTERVAL_MS 1000 /* while failures run up to the stall timeout */
#define HUNG_MS 2000			/* a probe that sleeps for so long hangs */
#define EXPIRY_MS 2000			/* after the next probe was due */

typedef struct Check
{
	BackgroundWorkerHandle *probe;	/* NULL = none is under way */
	raft_time	began;			/* of the last probe */
	int			database;		/* PgraftProbeDatabase, of the next one */
	raft_time	had_slot;		/* when the last probe got a worker slot */
	uint64		switches;		/* of a slow probe, at the last poll */
	raft_time	asleep_since;	/* the first poll that saw this number */
	bool		hangs;
	int			failures;		/* in a row */
	raft_time	first_failure;	/* when it began */
	raft_time	last_failure;
	bool		is_logged;
} Check;

static void start_probe(raft_time now);
static void watch_probe(raft_time now);
static void watch_sleep(pid_t pid, raft_time now);
static uint64 count_switches(pid_t pid);
static void record_failure(raft_time since, raft_time now, const char *reason);

static Check check;

void
pgraft_check_sessions(PgraftPolicyServer *server, raft_time now, bool alarmed)
{
	const PgraftHaDocument *document = pgraft_ha_state_document();
	raft_time	timeout = pgraft_ha_stall_timeout(document, (raft_time) pgraft_stall_timeout);
	bool		is_calm = !alarmed && check.failures == 0 &&
		pg_atomic_read_u64(&pgraft_ha_shared->probe.attempted_at) <=
		pg_atomic_read_u64(&pgraft_ha_shared->probe.started_at);
	raft_time	probes = is_calm ? CALM_PROBES_PER_TIMEOUT : PROBES_PER_TIMEOUT;
	raft_time	interval = Min((timeout >> document->backoff_steps) / probes, LONGEST_INTERVAL_MS);
	raft_time	started;

	if (check.began == 0)
		check.began = check.had_slot = now;
	if (check.probe != NULL)
		watch_probe(now);
	started = pg_atomic_read_u64(&pgraft_ha_shared->probe.started_at);
	if (started > check.first_failure || now > check.last_failure + interval + EXPIRY_MS)
		check.failures = 0;
	if (check.is_logged && started > check.first_failure)
	{
		check.is_logged = false;
		ereport(LOG,
				(errmsg("pgraft: this server can start sessions again")));
	}
	server->session_started_at = started;
	server->no_sessions_since = check.failures >= PGRAFT_PROBE_DATABASES ? check.first_failure : 0;

	if (check.failures > 0 && now < check.first_failure + timeout)
		interval = Min(interval, check.failures < PGRAFT_PROBE_DATABASES ? 0 : URGENT_INTERVAL_MS);
	if (check.probe == NULL && now >= Max(check.began, started) + interval)
		start_probe(now);
	pg_atomic_write_u32(&pgraft_ha_shared->probe.lacks_slot,
						check.began > Max(check.had_slot, started) + timeout);
}

static void
start_probe(raft_time now)
{
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	BackgroundWorker worker;

	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION;
	worker.bgw_start_time = BgWorkerStart_ConsistentState;
	worker.bgw_restart_time = BGW_NEVER_RESTART;
	worker.bgw_main_arg = Int32GetDatum(check.database);
	strlcpy(worker.bgw_library_name, "pgraft", sizeof(worker.bgw_library_name));
	strlcpy(worker.bgw_function_name, PGRAFT_PROBE_FUNCTION, BGW_MAXLEN);
	strlcpy(worker.bgw_name, "pgraft session probe", BGW_MAXLEN);
	strlcpy(worker.bgw_type, worker.bgw_name, BGW_MAXLEN);
	pg_atomic_write_u32(&pgraft_ha_shared->probe.state, PGRAFT_PROBE_REQUESTED);
	check.began = now;
	check.switches = 0;
	check.hangs = false;
	if (RegisterDynamicBackgroundWorker(&worker, &check.probe))
		check.had_slot = now;
	else
		check.probe = NULL;
	MemoryContextSwitchTo(context);
}

/* Takes the result of the probe once it has ended, or hangs. */
static void
watch_probe(raft_time now)
{
	PgraftSessionProbe *shared = &pgraft_ha_shared->probe;
	pid_t		pid = 0;
	BgwHandleStatus status = GetBackgroundWorkerPid(check.probe, &pid);
	uint32		state = pg_atomic_read_u32(&shared->state);

	pg_read_barrier();
	if (status != BGWH_STOPPED)
	{
		if (status == BGWH_STARTED && state == PGRAFT_PROBE_CONNECTING)
			watch_sleep(pid, now);
		return;
	}
	pfree(check.probe);
	check.probe = NULL;

	/* a database of users comes last: a probe there could delay its DROP */
	check.database = state == PGRAFT_PROBE_SUCCEEDED ? PGRAFT_PROBE_POSTGRES :
		(check.database + 1) % PGRAFT_PROBE_DATABASES;
	if (state != PGRAFT_PROBE_SUCCEEDED && state != PGRAFT_PROBE_INCONCLUSIVE)
		record_failure(check.began, now,
					   state == PGRAFT_PROBE_FAILED ? shared->error : "its process could not be started");
}

/*
 * Counts failures while the probe stays in one sleep and no client logs in, and takes them back if it wakes
 * up: then it is only slow.  A lock is somebody's intention.
 */
static void
watch_sleep(pid_t pid, raft_time now)
{
	PgraftSessionProbe *shared = &pgraft_ha_shared->probe;
	const volatile PGPROC *process = shared->process;
	uint64		switches = (process->wait_event_info & 0xFF000000) == PG_WAIT_LOCK ? 0 :
		count_switches(pid);

	if (switches == 0 || switches != check.switches)
	{
		if (check.hangs)
			check.failures = 0;
		check.hangs = false;
		check.switches = switches;
		check.asleep_since = now;
	}
	else if (now >= check.asleep_since + HUNG_MS &&
			 pg_atomic_read_u64(&shared->started_at) < check.asleep_since)
	{
		check.hangs = true;
		record_failure(check.asleep_since, now, "it hangs while it connects to a database");
	}
}

/* Returns how often that process has gone to sleep.  0 = it is awake, or the kernel does not say. */
static uint64
count_switches(pid_t pid)
{
	static const char label[] = "\nvoluntary_ctxt_switches:";
	char		text[4096];
	const char *count;
	ssize_t		length;
	int			fd;

	snprintf(text, sizeof(text), "/proc/%d/status", (int) pid);
	fd = open(text, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	length = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[Max(length, 0)] = '\0';
	count = strstr(text, label);
	if (count == NULL || (strstr(text, "\nState:\tS") == NULL && strstr(text, "\nState:\tD") == NULL))
		return 0;
	return strtoull(count + strlen(label), NULL, 10);
}

/* Counts a failure that began at `since`, and logs the reason when there first are enough. */
static void
record_failure(raft_time since, raft_time now, const char *reason)
{
	if (check.failures == 0)
		check.first_failure = since;
	check.failures = Min(check.failures + 1, PGRAFT_PROBE_DATABASES);
	check.last_failure = now;
	if (check.failures < PGRAFT_PROBE_DATABASES || check.is_logged)
		return;
	check.is_logged = true;
	ereport(LOG,
			(errmsg("pgraft: this server cannot start sessions"),
			 errdetail("The session probe failed: %s.", reason)));
}
