/*-------------------------------------------------------------------------
 *
 * ha_sim_batch.c
 *	  Runs many seeds in child processes, and groups their failures by message.
 *
 * Each child takes the next seed that nobody has begun.  A child exits after a failure, and a new one
 * continues.  So a run that has ended halfway leaves no state behind, and a crash counts as a failure of its
 * seed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define MESSAGE_BYTES 200
#define SEEDS_SHOWN 20			/* for each message */

typedef struct Failure
{
	unsigned long seed;
	char		message[MESSAGE_BYTES];
} Failure;

typedef struct Job
{
	pid_t		pid;
	Failure		current;		/* without a message until the seed fails */
} Job;

/* In memory that all processes share. */
typedef struct Progress
{
	unsigned long next;			/* index of the next seed */
	unsigned long passed;
	bool		has_trace;		/* a failure has printed its events */
	unsigned long statistics[N_STATISTICS];
	unsigned long applied_commands[lengthof(applied_commands)];
	unsigned long supervisor_actions[N_SUPERVISOR_ACTIONS];
	unsigned long supervisor_kills[N_SUPERVISOR_ACTIONS];
	Job			jobs[MAX_JOBS];
} Progress;

static Progress *progress;

static void
fail_with_errno(const char *call)
{
	perror(call);
	exit(2);
}

static void
add_counts(unsigned long *sums, const unsigned long *counts, size_t n)
{
	for (size_t i = 0; i < n; i++)
		__atomic_fetch_add(&sums[i], counts[i], __ATOMIC_RELAXED);
}

/* Runs seeds until one fails, none is left or the parent has ended.  Then exits. */
static void
run_child(const Batch *batch, Job *job, pid_t parent)
{
	const char *violation = NULL;

	while (violation == NULL && getppid() == parent)
	{
		unsigned long index = __atomic_fetch_add(&progress->next, 1, __ATOMIC_RELAXED);

		if (index >= batch->n_seeds)
			break;
		job->current.seed = batch->seeds[index];
		violation = run_seed(job->current.seed);
		if (violation == NULL)
			__atomic_fetch_add(&progress->passed, 1, __ATOMIC_RELAXED);
	}
	if (violation != NULL)
	{
		strlcpy(job->current.message, violation, MESSAGE_BYTES);
		if (!__atomic_exchange_n(&progress->has_trace, true, __ATOMIC_RELAXED))
			describe_failure();
	}
	add_counts(progress->statistics, statistics, lengthof(statistics));
	add_counts(progress->applied_commands, applied_commands, lengthof(applied_commands));
	add_counts(progress->supervisor_actions, supervisor_actions, N_SUPERVISOR_ACTIONS);
	add_counts(progress->supervisor_kills, supervisor_kills, N_SUPERVISOR_ACTIONS);
	exit(violation != NULL);
}

static void
start_job(const Batch *batch, Job *job)
{
	pid_t		parent = getpid();
	pid_t		pid;

	job->current.message[0] = '\0';
	fflush(stdout);
	if ((pid = fork()) < 0)
		fail_with_errno("fork");
	if (pid == 0)
		run_child(batch, job, parent);
	job->pid = pid;
}

/* Waits until a child ends.  Returns its job if it has failed, or else NULL. */
static Job *
await_job(void)
{
	Job		   *job = progress->jobs;
	int			status;
	pid_t		pid = wait(&status);

	if (pid < 0)
		fail_with_errno("wait");
	while (job->pid != pid)
		job++;
	job->pid = 0;
	if (status != 0 && job->current.message[0] == '\0')
		snprintf(job->current.message, MESSAGE_BYTES, "crash: the simulator ends with %s %d",
				 WIFSIGNALED(status) ? "signal" : "exit code",
				 WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
	return status != 0 ? job : NULL;
}

static int
compare_failures(const void *a, const void *b)
{
	const Failure *first = a;
	const Failure *second = b;
	int			order = strcmp(first->message, second->message);

	return order != 0 ? order : (first->seed > second->seed) - (first->seed < second->seed);
}

/* Prints each message once, with its count and its seeds.  Sorting keeps those of a class together. */
static void
print_groups(Failure *failures, int n)
{
	int			end;

	qsort(failures, (size_t) n, sizeof(Failure), compare_failures);
	puts("failures by message:");
	for (int first = 0; first < n; first = end)
	{
		for (end = first; end < n && strcmp(failures[end].message, failures[first].message) == 0; end++)
			;
		printf("%6d  %s\n       ", end - first, failures[first].message);
		for (int i = first; i < Min(end, first + SEEDS_SHOWN); i++)
			printf(" %lu", failures[i].seed);
		puts(end > first + SEEDS_SHOWN ? " ..." : "");
	}
}

int
run_batch(const Batch *batch, unsigned long *passed)
{
	Failure    *failures = calloc(batch->n_seeds + MAX_JOBS, sizeof(Failure));
	int			n_failures = 0;

	progress = mmap(NULL, sizeof(Progress), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (failures == NULL || progress == MAP_FAILED)
		fail_with_errno("out of memory");
	for (int i = 0; i < batch->n_jobs; i++)
		start_job(batch, &progress->jobs[i]);
	for (int running = batch->n_jobs; running > 0; running--)
	{
		Job		   *job = await_job();

		if (job == NULL)
			continue;
		failures[n_failures++] = job->current;
		printf("seed %lu: %s\n", job->current.seed, job->current.message);
		if ((unsigned long) n_failures == batch->max_failures)
			__atomic_store_n(&progress->next, batch->n_seeds, __ATOMIC_RELAXED);
		if (__atomic_load_n(&progress->next, __ATOMIC_RELAXED) < batch->n_seeds)
		{
			start_job(batch, job);
			running++;
		}
	}
	if (n_failures > 0)
		print_groups(failures, n_failures);
	add_counts(statistics, progress->statistics, lengthof(statistics));
	add_counts(applied_commands, progress->applied_commands, lengthof(applied_commands));
	add_counts(supervisor_actions, progress->supervisor_actions, N_SUPERVISOR_ACTIONS);
	add_counts(supervisor_kills, progress->supervisor_kills, N_SUPERVISOR_ACTIONS);
	*passed = progress->passed;
	free(failures);
	return n_failures;
}
