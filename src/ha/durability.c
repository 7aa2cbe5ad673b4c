/*-------------------------------------------------------------------------
 *
 * durability.c
 *	  Reports the settings of this server with which a failover can lose acknowledged commits.
 *
 * Each member reports them, because each can become the primary.  "pgraft ha" cannot read the
 * settings of roles and databases.  It learns of them from the sessions that commit with such a
 * setting (guard.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/durability.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"

#include "pgraft/ha_problems.h"
#include "pgraft/plain_messages.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define REMEMBER_MS 60000		/* after a commit that waited for no standby */

static bool sessions_commit_locally(void);
static void report(PgraftProblems *problems, PgraftCode code, const char *setting, bool is_off,
				   bool *was_off);

void
pgraft_ha_find_unsafe_settings(const PgraftHaDocument *document, PgraftProblems *problems)
{
	static bool was_off[4];
	bool		waits = document->mode != PGRAFT_HA_ASYNC;

	report(problems, PGRAFT_CODE_LOCAL_COMMIT, "synchronous_commit",
		   waits && synchronous_commit <= SYNCHRONOUS_COMMIT_LOCAL_FLUSH, &was_off[0]);
	report(problems, PGRAFT_CODE_LOCAL_SESSIONS, "synchronous_commit", sessions_commit_locally() && waits, &was_off[1]);
	report(problems, PGRAFT_CODE_NO_FSYNC, "fsync", !enableFsync, &was_off[2]);
	report(problems, PGRAFT_CODE_TORN_PAGES, "full_page_writes", !fullPageWrites, &was_off[3]);
}

/*
 * Returns whether a setting of a role or a database has let a commit skip the standbys
 * within the last minute.
 */
static bool
sessions_commit_locally(void)
{
	static raft_time seen = 0;

	if (pg_atomic_exchange_u32(&pgraft_ha_shared->commits_locally, 0) != 0)
		seen = pgraft_monotonic_ms();
	return seen != 0 && pgraft_monotonic_ms() - seen < REMEMBER_MS;
}

/* Adds a problem to the report if a setting is off, and logs a warning when it has just become so. */
static void
report(PgraftProblems *problems, PgraftCode code, const char *setting, bool is_off, bool *was_off)
{
	if (is_off && !*was_off)
		ereport(WARNING,
				(errmsg("acknowledged commits can be lost because of the setting \"%s\"", setting),
				 errhint("\"SELECT detail, hint FROM pgraft_health WHERE status <> 'ok'\" says what to change.")));
	*was_off = is_off;
	if (is_off)
		pgraft_add_problem(problems, code, 1);
}
