/*-------------------------------------------------------------------------
 *
 * clones.c
 *	  Finds the base backups that pgraftctl takes of this server for a member, and their progress.
 *
 * Called by "pgraft ha" alone, from problems.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/clones.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "commands/progress.h"
#include "replication/walsender.h"
#include "utils/backend_status.h"

#include "pgraft/clones.h"
#include "pgraft/ha_problems.h"
#include "pgraft/units.h"

#include "internal.h"

static int	count_backups(void);
static void add_clone(PgraftProblems *problems, const PgBackendStatus *session);

/*
 * Adds the progress of each copy for a member to the report.  The list of all sessions is
 * read only while a base backup runs.
 */
void
pgraft_ha_find_clones(PgraftProblems *problems)
{
	int			n;
	int			i;

	if (count_backups() == 0)
		return;
	pgstat_clear_backend_activity_snapshot();
	n = pgstat_fetch_stat_numbackends();
	for (i = 1; i <= n; i++)
		add_clone(problems, &pgraft_local_beentry(i)->backendStatus);
	pgstat_clear_backend_activity_snapshot();
}

bool
pgraft_ha_backups_have_changed(void)
{
	static int	before = 0;
	int			now = count_backups();
	bool		changed = now != before;

	before = now;
	return changed;
}

/* Returns the number of walsenders that are sending a base backup. */
static int
count_backups(void)
{
	PgraftWalsender sender;
	int			n = 0;
	int			i;

	for (i = 0; i < max_wal_senders; i++)
		n += pgraft_read_walsender(i, &sender) && strcmp(sender.state, "backup") == 0;
	return n;
}

/* Adds a session's progress to the report if it sends a copy for a member. */
static void
add_clone(PgraftProblems *problems, const PgBackendStatus *session)
{
	int64		total = session->st_progress_param[PROGRESS_BASEBACKUP_BACKUP_TOTAL];
	int64		sent = session->st_progress_param[PROGRESS_BASEBACKUP_BACKUP_STREAMED];
	unsigned int member;

	if (session->st_progress_command != PROGRESS_COMMAND_BASEBACKUP ||
		sscanf(session->st_appname, PGRAFT_COPY_SESSION "%*[0-9]_%*[0-9]" PGRAFT_COPY_FOR "%u", &member) != 1)
		return;
	if (total > 0)
		pgraft_add_clone(problems, member, (uint32) (Min(sent, total) * 100 / total),
						 (uint32) ((total + MEGABYTE - 1) / MEGABYTE));
	else
		pgraft_add_clone(problems, member, 0, 0);
}
