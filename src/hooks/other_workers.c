/*-------------------------------------------------------------------------
 *
 * other_workers.c
 *	  Starts the background workers of other extensions again after a demotion, or records their loss.
 *
 * A crash restart removes all workers with BGW_NEVER_RESTART, also those that still wait for the end of
 * recovery.  Nor does it bring back a worker that has exited, although that worker's shared memory is new.
 *
 *	worker						after a restart by pgraft		after a real crash
 *	preloaded					is registered again				is named, and stays away
 *	started by a session		is named						-
 *	started by another worker	is left to that worker			-
 *
 * A preloaded worker is one that a library has registered at the start of the server.  It is not registered
 * again after a real crash, which it may have caused.  The argument of any other worker may refer to the old
 * shared memory.  Health names a lost worker while this server is the primary.
 *
 * PostgreSQL has no function that lists the workers, so its array in shared memory is read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/other_workers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "pgraft/crash_restart.h"
#include "pgraft/hooks.h"
#include "pgraft/shmem.h"

#define MAX_RECORDED 64
#define EXIT_MS 5000			/* for a worker that was signalled to exit */
#define NAMED_MS (24 * 3600 * 1000) /* a lost worker may have been a single
									 * job */

/* BackgroundWorkerSlot of PostgreSQL's bgworker.c */
typedef struct WorkerSlot
{
	bool		in_use;
	bool		terminate;
	pid_t		pid;			/* 0 = it has exited */
	uint64		generation;
	BackgroundWorker worker;
} WorkerSlot;

/* BackgroundWorkerArray of the same file */
typedef struct WorkerSlots
{
	int			n;
	uint32		parallel_counts[2];
	WorkerSlot	slots[FLEXIBLE_ARRAY_MEMBER];
} WorkerSlots;

typedef struct RecordedWorker
{
	char		name[BGW_MAXLEN];	/* empty = a free entry */
	pid_t		pid;
	raft_time	serving_since;	/* of this server, afterwards; 0 = not yet */
} RecordedWorker;

/* Written by "pgraft ha", with BackgroundWorkerLock. */
typedef struct OtherWorkers
{
	bool		restores;		/* pgraft has restarted the server */
	RecordedWorker recorded[MAX_RECORDED];
} OtherWorkers;

static void find_preloaded(void);
static void save_workers(int code, Datum arg);
static void abandon_preloaded(void);
static void restore_preloaded(void);
static bool has_survivor(const char *library);
static void forget_present(void);
static void record(OtherWorkers *workers, const WorkerSlot *slot);
static RecordedWorker *find_recorded(OtherWorkers *workers, const char *name);
static const WorkerSlot *find_registered(const char *name);
static bool is_foreign(const WorkerSlot *slot);
static bool has_launcher(const WorkerSlot *slot);
static bool is_same(const BackgroundWorker *a, const BackgroundWorker *b);

static WorkerSlots *registry = NULL;
static OtherWorkers *shared = NULL;

/* in the postmaster's own memory, which survives a crash restart and which its children inherit */
static BackgroundWorker *preloaded = NULL;
static int	n_preloaded = 0;
static OtherWorkers saved;

/* ----------------------------------------------------------------
 * In the postmaster
 * ----------------------------------------------------------------
 */

Size
pgraft_other_workers_shmem_size(void)
{
	return MAXALIGN(sizeof(OtherWorkers));
}

void
pgraft_other_workers_create_shmem(void)
{
	bool		found;

	registry = ShmemInitStruct("Background Worker Data",
							   offsetof(WorkerSlots,
										slots) + (Size) max_worker_processes * sizeof(WorkerSlot), &found);
	if (!found || registry->n != max_worker_processes || find_registered("pgraft ha") == NULL)
		elog(FATAL, "the background workers are not in shared memory");
	shared = ShmemInitStruct("pgraft other workers", sizeof(OtherWorkers), &found);
	*shared = saved;
	if (preloaded == NULL)
		find_preloaded();
	on_shmem_exit(save_workers, (Datum) 0);
}

/* Copies the workers of other extensions at the first start, when there are no others yet. */
static void
find_preloaded(void)
{
	preloaded = MemoryContextAlloc(TopMemoryContext, (Size) registry->n * sizeof(BackgroundWorker));
	for (int i = 0; i < registry->n; i++)
		if (registry->slots[i].in_use && is_foreign(&registry->slots[i]))
			preloaded[n_preloaded++] = registry->slots[i].worker;
}

/* Copies the recorded workers before shared memory is recreated.  A real crash may have damaged them. */
static void
save_workers(int code, Datum arg)
{
	(void) code;
	(void) arg;
	saved = *shared;
	for (int i = 0; i < MAX_RECORDED; i++)
		saved.recorded[i].name[BGW_MAXLEN - 1] = '\0';
	if (pg_atomic_read_u32(&pgraft_ha_shared->demotes) != 0)
		saved.restores = true;
	else
		abandon_preloaded();
}

/* Records the preloaded workers that a real crash has removed, and takes them off the list. */
static void
abandon_preloaded(void)
{
	int			kept = 0;

	for (int i = 0; i < n_preloaded; i++)
	{
		bool		is_lost = false;

		for (int j = 0; j < max_worker_processes && !is_lost; j++)
		{
			const WorkerSlot *slot = &registry->slots[j];

			is_lost = !slot->in_use && slot->pid != 0 && is_same(&slot->worker, &preloaded[i]);
			if (is_lost)
				record(&saved, slot);
		}
		if (!is_lost)
			preloaded[kept++] = preloaded[i];
	}
	n_preloaded = kept;
}

/* ----------------------------------------------------------------
 * In "pgraft ha"
 * ----------------------------------------------------------------
 */

void
pgraft_record_other_workers(void)
{
	LWLockAcquire(BackgroundWorkerLock, LW_EXCLUSIVE);
	for (int i = 0; i < registry->n; i++)
	{
		const WorkerSlot *slot = &registry->slots[i];

		if (slot->in_use && !slot->terminate && is_foreign(slot) && !has_launcher(slot))
			record(shared, slot);
	}
	LWLockRelease(BackgroundWorkerLock);
}

void
pgraft_watch_other_workers(void)
{
	if (shared->restores)
	{
		shared->restores = false;
		restore_preloaded();
	}
	if (!RecoveryInProgress() && !pgraft_ha_fenced())
		forget_present();
}

/* Registers the preloaded workers that are missing.  Each starts at the time that it has asked for. */
static void
restore_preloaded(void)
{
	for (int i = 0; i < n_preloaded; i++)
	{
		BackgroundWorker *worker = &preloaded[i];
		RecordedWorker *recorded;
		bool		is_missing;

		LWLockAcquire(BackgroundWorkerLock, LW_SHARED);
		is_missing = !has_survivor(worker->bgw_library_name);
		for (int j = 0; j < registry->n && is_missing; j++)
			is_missing = !registry->slots[j].in_use || !is_same(&registry->slots[j].worker, worker);
		LWLockRelease(BackgroundWorkerLock);
		if (!is_missing || !RegisterDynamicBackgroundWorker(worker, NULL))
			continue;
		ereport(LOG,
				(errmsg("pgraft registers background worker \"%s\" again", worker->bgw_name)));

		/* it may finish before this server is the primary */
		LWLockAcquire(BackgroundWorkerLock, LW_EXCLUSIVE);
		recorded = find_recorded(shared, worker->bgw_name);
		if (recorded != NULL)
			recorded->name[0] = '\0';
		LWLockRelease(BackgroundWorkerLock);
	}
}

/*
 * Returns whether a worker of the library that was not preloaded has survived the restart.  A preloaded one
 * may have started it, and would start it a second time.
 */
static bool
has_survivor(const char *library)
{
	for (int i = 0; i < registry->n; i++)
	{
		const BackgroundWorker *worker = &registry->slots[i].worker;
		bool		survives = registry->slots[i].in_use && worker->bgw_restart_time != BGW_NEVER_RESTART &&
			strcmp(worker->bgw_library_name, library) == 0;

		for (int j = 0; j < n_preloaded && survives; j++)
			survives = !is_same(worker, &preloaded[j]);
		if (survives)
			return true;
	}
	return false;
}

/* Forgets the recorded workers that are registered, and those that were named for long enough. */
static void
forget_present(void)
{
	for (int i = 0; i < MAX_RECORDED; i++)
	{
		RecordedWorker *recorded = &shared->recorded[i];
		const WorkerSlot *slot;
		raft_time	served;

		if (recorded->name[0] == '\0')
			continue;
		LWLockAcquire(BackgroundWorkerLock, LW_EXCLUSIVE);
		if (recorded->serving_since == 0)
			recorded->serving_since = pgraft_monotonic_ms();
		served = pgraft_monotonic_ms() - recorded->serving_since;
		slot = find_registered(recorded->name);
		if (served >= NAMED_MS || (slot != NULL && (slot->pid != recorded->pid || served >= EXIT_MS)))
			recorded->name[0] = '\0';
		LWLockRelease(BackgroundWorkerLock);
	}
}

/* ----------------------------------------------------------------
 * In any process
 * ----------------------------------------------------------------
 */

char *
pgraft_name_lost_workers(void)
{
	StringInfoData names;

	initStringInfo(&names);
	LWLockAcquire(BackgroundWorkerLock, LW_SHARED);
	for (int i = 0; i < MAX_RECORDED; i++)
	{
		const char *name = shared->recorded[i].name;

		if (name[0] != '\0' && find_registered(name) == NULL)
			appendStringInfo(&names, "%s\"%s\"", names.len > 0 ? ", " : "", name);
	}
	LWLockRelease(BackgroundWorkerLock);
	return names.len > 0 ? names.data : NULL;
}

/* Adds a worker to the recorded ones, if there is room. */
static void
record(OtherWorkers *workers, const WorkerSlot *slot)
{
	RecordedWorker *recorded = find_recorded(workers, slot->worker.bgw_name);

	if (recorded == NULL && (recorded = find_recorded(workers, "")) == NULL)
		return;
	strlcpy(recorded->name, slot->worker.bgw_name, BGW_MAXLEN);
	recorded->pid = slot->pid;
	recorded->serving_since = 0;
}

/* Returns the entry with that name, or NULL.  An empty name finds a free entry. */
static RecordedWorker *
find_recorded(OtherWorkers *workers, const char *name)
{
	for (int i = 0; i < MAX_RECORDED; i++)
		if (strcmp(workers->recorded[i].name, name) == 0)
			return &workers->recorded[i];
	return NULL;
}

/* Returns the slot of a registered worker with that name, or NULL. */
static const WorkerSlot *
find_registered(const char *name)
{
	for (int i = 0; i < registry->n; i++)
		if (registry->slots[i].in_use && strncmp(registry->slots[i].worker.bgw_name, name, BGW_MAXLEN) == 0)
			return &registry->slots[i];
	return NULL;
}

/* Returns whether a worker belongs to another extension.  PostgreSQL and pgraft start theirs when needed. */
static bool
is_foreign(const WorkerSlot *slot)
{
	return strcmp(slot->worker.bgw_library_name, "postgres") != 0 &&
		strcmp(slot->worker.bgw_library_name, "pgraft") != 0;
}

/* Returns whether another worker has started this one, and watches it. */
static bool
has_launcher(const WorkerSlot *slot)
{
	for (int i = 0; i < registry->n && slot->worker.bgw_notify_pid != 0; i++)
		if (registry->slots[i].in_use && registry->slots[i].pid == slot->worker.bgw_notify_pid)
			return true;
	return false;
}

/* Returns whether two registrations describe the same worker. */
static bool
is_same(const BackgroundWorker *a, const BackgroundWorker *b)
{
	return strncmp(a->bgw_name, b->bgw_name, BGW_MAXLEN) == 0 &&
		strncmp(a->bgw_function_name, b->bgw_function_name, BGW_MAXLEN) == 0 &&
		a->bgw_main_arg == b->bgw_main_arg && memcmp(a->bgw_extra, b->bgw_extra, BGW_EXTRALEN) == 0;
}
