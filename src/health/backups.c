/*-------------------------------------------------------------------------
 *
 * backups.c
 *	  Finds overdue and failed backups and problems of their repository, by the jobs' records in the store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/backups.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "datatype/timestamp.h"

#include "pgraft/backup_keys.h"
#include "pgraft/repository_policy.h"

#include "internal.h"

static void check_repository(HealthContext *context, uint32 member);
static void check_contents(HealthContext *context);
static void check_schedule(HealthContext *context);
static void check_running_job(HealthContext *context);

void
pgraft_check_backups(HealthContext *context)
{
	for (int i = 0; i < context->members.n_members; i++)
		check_repository(context, context->members.members[i].member.id);
	check_contents(context);
	check_schedule(context);
}

/* Adds the finding of a member's last repository check, if it has made one and still answers. */
static void
check_repository(HealthContext *context, uint32 member)
{
	static const PgraftCode codes[PGRAFT_N_REPOSITORY_STATES] = {
		[PGRAFT_REPOSITORY_UNAVAILABLE] = PGRAFT_CODE_REPOSITORY_UNAVAILABLE,
		[PGRAFT_REPOSITORY_MISSING] = PGRAFT_CODE_REPOSITORY_MISSING,
		[PGRAFT_REPOSITORY_FOREIGN] = PGRAFT_CODE_REPOSITORY_FOREIGN,
		[PGRAFT_REPOSITORY_DIFFERS] = PGRAFT_CODE_REPOSITORY_DIFFERS,
		[PGRAFT_REPOSITORY_UNCLAIMED] = PGRAFT_CODE_REPOSITORY_UNCLAIMED
	};
	char	   *report = pstrdup(pgraft_health_stored(psprintf(PGRAFT_REPOSITORY_REPORT_PREFIX "%u", member)));
	int64		checked_at = strtoll(strsep(&report, " "), NULL, 10);
	const char *word = strsep(&report, " ");
	int			state = 0;

	if (word == NULL || !pgraft_health_answers(context, member))
		return;
	while (state < PGRAFT_N_REPOSITORY_STATES && strcmp(word, pgraft_repository_states[state]) != 0)
		state++;
	if (state == PGRAFT_N_REPOSITORY_STATES ||
		checked_at < pgraft_health_time(context, member) - PGRAFT_REPOSITORY_REPORT_SECONDS)
		FIND(context, PGRAFT_CODE_REPOSITORY_UNCHECKED, member, NULL);
	else if (state != PGRAFT_REPOSITORY_OK)
		FIND(context, codes[state], member, NULL);
	context->fine = "No member reports a problem with the backup repository.";
}

/* Adds the findings of the primary's last look at the backups. */
static void
check_contents(HealthContext *context)
{
	int			unrecoverable;
	int			filling;
	int			damaged = 0;

	if (sscanf(pgraft_health_stored(PGRAFT_REPOSITORY_CONTENTS_KEY), "%*s %9d %9d %9d", &unrecoverable, &filling, &damaged) < 2)
		return;
	if (damaged > 0)
		FIND(context, PGRAFT_CODE_BACKUP_DAMAGED, 0, NUMBER(damaged));
	if (unrecoverable > 0)
		FIND(context, PGRAFT_CODE_BACKUP_UNRECOVERABLE, 0, NUMBER(unrecoverable));
	if (filling > 0)
		FIND(context, PGRAFT_CODE_REPOSITORY_FILLING, 0, NUMBER(filling));
}

/* Finds failed and overdue backups.  Two machines' clocks are precise enough for hours. */
static void
check_schedule(HealthContext *context)
{
	int64		max_hours = strtoll(pgraft_health_stored(PGRAFT_BACKUP_MAX_AGE_KEY), NULL, 10);
	const char *failed;
	int64		last;
	int64		hours;

	if (max_hours <= 0)
		return;
	failed = pgraft_health_stored(PGRAFT_BACKUP_FAILED_KEY);
	last = strtoll(pgraft_health_stored(PGRAFT_BACKUP_LAST_KEY), NULL, 10);
	hours = (pgraft_health_time(context, 0) - Max(last, 0)) / SECS_PER_HOUR;
	check_running_job(context);
	if (pgraft_health_stored(PGRAFT_BACKUP_FALLBACK_KEY)[0] != '\0')
		FIND(context, PGRAFT_CODE_BACKUP_FROM_PRIMARY, 0,
			 pgraft_member_name(strtoll(pgraft_health_stored(PGRAFT_BACKUP_FALLBACK_KEY), NULL, 10)));
	if (hours < 0 || strstr(failed, PGRAFT_BACKUP_BLOCKED) != NULL)
		FIND(context, PGRAFT_CODE_BACKUP_IN_FUTURE, 0, NULL);
	if (failed[0] != '\0')
	{
		int64		member = strtoll(failed, NULL, 10);

		FIND(context, PGRAFT_CODE_BACKUP_FAILED, 0, pgraft_member_name((uint32) member));
	}
	if (hours >= max_hours)
		FIND(context, PGRAFT_CODE_BACKUP_OVERDUE, 0, NUMBER(max_hours));
	context->fine = "No backup has failed or is overdue.";
}

/* Finds a job that no longer reports progress. */
static void
check_running_job(HealthContext *context)
{
	int			member;
	int			pid;
	long long	renewed_at;
	int			seconds;

	if (sscanf(pgraft_health_stored(PGRAFT_BACKUP_RUNNING_KEY), PGRAFT_BACKUP_RUNNING_FORMAT,
			   &member, &pid, &renewed_at, &seconds) == 4 &&
		pgraft_health_time(context, (uint32) member) - renewed_at > seconds &&
		pgraft_health_answers(context, (uint32) member))
		FIND(context, PGRAFT_CODE_BACKUP_STALLED, 0, pgraft_member_name((uint32) member), NUMBER(pid),
			 NUMBER(pgraft_health_time(context, (uint32) member) - renewed_at));
}
