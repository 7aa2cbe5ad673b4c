/*-------------------------------------------------------------------------
 *
 * list.c
 *	  Which poolers this server speaks to: those in "pgraft.poolers", and those that it may
 *	  have to resume.
 *
 * The next primary may know other poolers than the one that paused them, as when each member names
 * the pooler on its own machine.  It may also be a third member that knows none.  So each member
 * that sees a switchover remembers its poolers until it has said RESUME, also if the setting
 * changes meanwhile.
 *
 * The server that pauses them loses its memory when it is demoted.  So it first writes the file
 * "paused_poolers" in the consensus directory, in the format of the setting.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/poolers/list.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/string.h"
#include "lib/stringinfo.h"
#include "utils/memutils.h"

#include "pgraft/ha.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/setting_syntax.h"

#include "internal.h"

#define UNLISTED_MS 600000		/* then a pooler that does not answer is taken
								 * to be gone */

static PgraftPooler *find_or_add(const char *conninfo);
static void record_file(const char *text);

List	   *pgraft_pooler_list = NIL;

/* What the file says; NULL = there is none. */
static char *written = NULL;

void
pgraft_poolers_recall(void)
{
	char	   *rest = pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_PAUSED_POOLERS));
	char	   *conninfo;

	if (rest == NULL)
		return;
	record_file(rest);
	while ((conninfo = pgraft_next_item(&rest)) != NULL)
		find_or_add(conninfo)->may_be_paused = true;
}

/* Poolers whose connection string is the same keep their connections. */
void
pgraft_poolers_read_settings(raft_time now)
{
	char	   *conninfos[PGRAFT_MAX_POOLERS];
	int			n = pgraft_list_poolers(conninfos);
	ListCell   *cell;

	foreach(cell, pgraft_pooler_list)
	{
		PgraftPooler *pooler = lfirst(cell);

		if (pooler->unlisted_at == 0)
			pooler->unlisted_at = now;
	}
	while (n > 0)
		find_or_add(conninfos[--n])->unlisted_at = 0;
}

static PgraftPooler *
find_or_add(const char *conninfo)
{
	MemoryContext context;
	ListCell   *cell;

	foreach(cell, pgraft_pooler_list)
		if (strcmp(((PgraftPooler *) lfirst(cell))->conninfo, conninfo) == 0)
		return lfirst(cell);
	context = MemoryContextSwitchTo(TopMemoryContext);
	pgraft_pooler_list = lappend(pgraft_pooler_list, pgraft_pooler_create(conninfo));
	MemoryContextSwitchTo(context);
	return llast(pgraft_pooler_list);
}

void
pgraft_poolers_expect_pause(bool durably)
{
	StringInfoData text;
	ListCell   *cell;

	initStringInfo(&text);
	foreach(cell, pgraft_pooler_list)
	{
		PgraftPooler *pooler = lfirst(cell);

		/* the next step may find its first process, and pause it */
		if (pooler->unlisted_at == 0 &&
			(pooler->consoles != NIL || (pooler->scout != NULL && pooler->scout->identified)))
			pooler->may_be_paused = true;
		if (pooler->may_be_paused)
			appendStringInfo(&text, "%s,", pooler->conninfo);
	}
	if (durably && strcmp(text.data, written != NULL ? written : "") != 0)
	{
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_PAUSED_POOLERS), text.data);
		record_file(text.data);
	}
}

void
pgraft_poolers_settle(const PgraftPoolerGoal *goal, raft_time now)
{
	bool		any_paused = false;
	ListCell   *cell;

	foreach(cell, pgraft_pooler_list)
	{
		PgraftPooler *pooler = lfirst(cell);

		if (goal->what == PGRAFT_POOLER_RESUME && pgraft_pooler_is_known(pooler) &&
			pgraft_pooler_has(pooler, goal))
			pooler->may_be_paused = false;
		if (pooler->may_be_paused && pooler->unlisted_at != 0 && pooler->consoles == NIL &&
			now - pooler->unlisted_at >= UNLISTED_MS)
		{
			ereport(WARNING,
					(errmsg("pgraft gives up on pooler \"%s\", which may still be paused", pooler->name),
					 errhint("If that pooler still runs, run RESUME in its console.")));
			pooler->may_be_paused = false;
		}
		any_paused = any_paused || pooler->may_be_paused;
		if (pooler->may_be_paused || pooler->unlisted_at == 0)
			continue;
		pgraft_pooler_list = foreach_delete_current(pgraft_pooler_list, cell);
		pgraft_pooler_free(pooler);
	}
	if (!any_paused && written != NULL)
	{
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_PAUSED_POOLERS));
		record_file(NULL);
	}
}

static void
record_file(const char *text)
{
	if (written != NULL)
		pfree(written);
	written = text != NULL ? MemoryContextStrdup(TopMemoryContext, text) : NULL;
}
