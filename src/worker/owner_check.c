/*-------------------------------------------------------------------------
 *
 * owner_check.c
 *	  Asks the backup repository, after a break, whether a restore has replaced this cluster.
 *
 * A member that has a leader but knows no streak runs "pgraftctl repository verify --last-service", and is
 * neither promoted nor leased until that ends.  Only the answer "replaced" stops it, and only in time.
 *
 * The command needs the dates of the last streak to recognize a rehearsal.  PGRAFT_FILE_SERVICE has them in
 * ms, as "<since> <until>".  The second is 0 while the streak runs.  After a crash, the last write to the log
 * stands in for it, so that the event loop need not write the file again and again.
 *
 * A new streak replaces those dates only after the command has judged by them, or a rehearsal in the last
 * streak would be forgotten.  So a member that serves without that answer repeats the check, and stops for
 * no result.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/owner_check.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <sys/wait.h>

#include "storage/fd.h"

#include "pgraft/archive_files.h"
#include "pgraft/backup_keys.h"
#include "pgraft/ha.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define ANSWER_MS 10000
#define REPEAT_MS 60000			/* between two checks while the cluster serves */
#define RECORD_MS 1000			/* between two looks at the streak */

typedef enum CheckState
{
	CHECK_DUE,
	CHECK_RUNNING,
	CHECK_PASSED,
	CHECK_REPLACED
} CheckState;

static bool has_repository(void);
static void start_check(const PgraftNode *node);
static void collect_answer(const PgraftNode *node);
static void note_service(const PgraftNode *node);
static void record_service(long long until);
static long long last_log_write(const char *directory);

static CheckState state = CHECK_DUE;
static pid_t child = 0;			/* 0 = none; it may outlive its check */
static raft_time started_at = 0;
static bool is_judged = false;	/* a check has answered since the last break */
static raft_time noted_at = 0;
static long long served_since = 0;
static long long served_until = 0;
static bool is_recorded = false;	/* the file has the beginning of a streak, */
static int64 recorded_streak = 0;	/* which is this by the streak's clock */

void
pgraft_owner_check_begin(const PgraftNode *node)
{
	const char *text = pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_SERVICE));

	state = CHECK_DUE;
	is_recorded = is_judged = false;
	if (text == NULL || sscanf(text, "%lld %lld", &served_since, &served_until) != 2)
	{
		/* dates that cannot be read may cover any rehearsal */
		served_since = 0;
		served_until = text == NULL ? 0 : PG_INT64_MAX;
	}
	else if (served_until == 0)
	{
		served_until = last_log_write(node->directory);
		record_service(served_until);
	}
}

bool
pgraft_owner_check_holds(const PgraftNode *node)
{
	if (node->streak.is_running)
		return false;
	if (state != CHECK_DUE)
		return state != CHECK_PASSED;
	is_judged = false;
	start_check(node);
	state = child != 0 ? CHECK_RUNNING : CHECK_PASSED;
	return state == CHECK_RUNNING;
}

bool
pgraft_owner_check_step(PgraftNode *node)
{
	if (child != 0)
		collect_answer(node);
	if (node->streak.is_running || (state == CHECK_PASSED && !pgraft_streak_has_leader(&node->streak)))
		state = CHECK_DUE;
	if (!node->streak.is_running && !pgraft_streak_has_leader(&node->streak))
		is_judged = false;

	/*
	 * a leader that gets the answer first stops before this member has caught
	 * up
	 */
	if (state == CHECK_DUE && !node->streak.is_running && pgraft_streak_has_leader(&node->streak) &&
		has_repository())
		(void) pgraft_owner_check_holds(node);
	if (node->streak.is_running && !is_judged && (started_at == 0 || node->now >= started_at + REPEAT_MS))
		start_check(node);
	if (node->streak.is_running && is_judged && node->now >= noted_at + RECORD_MS)
	{
		noted_at = node->now;
		note_service(node);
		if ((!is_recorded || recorded_streak != node->streak.since) &&
			!node->disk_stalled && has_repository())
		{
			is_recorded = true;
			recorded_streak = node->streak.since;
			record_service(0);
		}
	}
	return state == CHECK_REPLACED;
}

void
pgraft_owner_check_end(const PgraftNode *node)
{
	if (!is_recorded || node->raft == NULL || node->disk_stalled)
		return;
	if (node->streak.is_running && is_judged)
		note_service(node);
	record_service(served_until);
}

/* Returns whether this is a data member of a cluster that has set up a repository. */
static bool
has_repository(void)
{
	return pgraft_ha_mode && pgraft_kv_key_exists(PGRAFT_REPOSITORY_KEY, strlen(PGRAFT_REPOSITORY_KEY)) &&
		!pgraft_ha_file_exists(PGRAFT_FILE_WITNESS);
}

/* A member without dates that finds its cluster serving takes that cluster's word for the past. */
static void
start_check(const PgraftNode *node)
{
	long long	until = served_until == 0 && node->streak.is_running ? PG_INT64_MAX : served_until;

	if (child != 0 || node->disk_stalled || !has_repository())
		return;
	started_at = node->now;
	child = pgraft_ha_spawn_repository_verify(psprintf("--last-service=%lld,%lld", served_since, until), false);
}

static void
collect_answer(const PgraftNode *node)
{
	int			status;
	pid_t		exited = waitpid(child, &status, WNOHANG);
	int			code = exited == child && WIFEXITED(status) ? WEXITSTATUS(status) : -1;

	is_judged |= code == 0 || code == PGRAFT_EXIT_FOREIGN;
	if (state == CHECK_RUNNING && exited != 0)
		state = code == PGRAFT_EXIT_FOREIGN ? CHECK_REPLACED : CHECK_PASSED;
	else if (state == CHECK_RUNNING && node->now >= started_at + ANSWER_MS)
	{
		state = CHECK_PASSED;
		ereport(LOG,
				(errmsg("pgraft continues without knowing whether a restore has replaced this cluster"),
				 errdetail("The backup repository has not answered within %d s.", ANSWER_MS / 1000)));
	}
	if (exited != 0)
		child = 0;
}

/* Converts the times of the running streak to dates. */
static void
note_service(const PgraftNode *node)
{
	int64		boot_date = (pgraft_unix_us() - pgraft_boottime_us()) / 1000;

	served_since = Max(boot_date + node->streak.since, 0);
	served_until = boot_date + node->streak.until;
}

/* Without the file, a member takes a rehearsal for a replacement after the next break. */
static void
record_service(long long until)
{
	(void) pgraft_ha_try_create_file(pgraft_ha_path(PGRAFT_FILE_SERVICE), psprintf("%lld %lld\n", served_since, until));
}

/* Returns the date of the last write to the log in this consensus directory, or 1 if it is unknown. */
static long long
last_log_write(const char *directory)
{
	DIR		   *files = AllocateDir(directory);
	struct dirent *file;
	struct stat status;
	long long	date = 1;

	while ((file = ReadDirExtended(files, directory, LOG)) != NULL)
		if (strncmp(file->d_name, "log-", 4) == 0 && stat(psprintf("%s/%s", directory, file->d_name), &status) == 0)
			date = Max(date, status.st_mtim.tv_sec * 1000LL + status.st_mtim.tv_nsec / 1000000);
	if (files != NULL)
		FreeDir(files);
	return date;
}
