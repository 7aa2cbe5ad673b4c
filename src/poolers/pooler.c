/*-------------------------------------------------------------------------
 *
 * pooler.c
 *	  One pooler: finds all processes behind its address, and keeps a connection to each.
 *
 * Several PgBouncer processes can share a port (so_reuseport), or stand behind a load balancer.
 * Each of them pauses by itself, and chance decides which one gets a connection.  So a scout
 * connects again and again.  Its connection is kept if it leads to a new process.
 *
 * The search is fast until so many scouts in a row have found nothing new that another process is
 * most unlikely: each known process requires ten more.  It continues slowly for processes that start
 * later, and begins again when a connection ends.  A process that was not found is not paused.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/poolers/pooler.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "internal.h"

#define REPEATS_EACH 10
#define SEARCH_MS 10			/* between two scouts */
#define SLOWEST_MS 30000
#define RETRY_MS 1000

static char *name_of(const char *conninfo);
static raft_time search(PgraftPooler *pooler, raft_time now);
static void take_find(PgraftPooler *pooler, PgraftConsole *scout, raft_time now);
static int	repeats_needed(const PgraftPooler *pooler);
static void give_up(PgraftPooler *pooler, PgraftConsole *console);

PgraftPooler *
pgraft_pooler_create(const char *conninfo)
{
	PgraftPooler *pooler = MemoryContextAllocZero(TopMemoryContext, sizeof(PgraftPooler));

	pooler->conninfo = MemoryContextStrdup(TopMemoryContext, conninfo);
	pooler->name = name_of(conninfo);
	return pooler;
}

/* Host and port, in TopMemoryContext. */
static char *
name_of(const char *conninfo)
{
	PQconninfoOption *options = PQconninfoParse(conninfo, NULL);
	PQconninfoOption *option;
	const char *host = "";
	const char *port = "5432";
	char	   *name;

	for (option = options; option != NULL && option->keyword != NULL; option++)
	{
		if (option->val == NULL)
			continue;
		if (strcmp(option->keyword, "host") == 0 ||
			(strcmp(option->keyword, "hostaddr") == 0 && host[0] == '\0'))
			host = option->val;
		else if (strcmp(option->keyword, "port") == 0)
			port = option->val;
	}
	name = MemoryContextStrdup(TopMemoryContext, psprintf("%s:%s", host, port));
	PQconninfoFree(options);
	return name;
}

void
pgraft_pooler_free(PgraftPooler *pooler)
{
	ListCell   *cell;

	foreach(cell, pooler->consoles)
		pgraft_console_free(lfirst(cell));
	if (pooler->scout != NULL)
		pgraft_console_free(pooler->scout);
	list_free(pooler->consoles);
	pfree(pooler->conninfo);
	pfree(pooler->name);
	pfree(pooler);
}

raft_time
pgraft_pooler_tend(PgraftPooler *pooler, const PgraftPoolerGoal *goal, raft_time now)
{
	raft_time	next = search(pooler, now);
	ListCell   *cell;

	foreach(cell, pooler->consoles)
	{
		PgraftConsole *console = lfirst(cell);
		raft_time	step = pgraft_console_tend(console, goal, now);

		next = Min(next, step);
		if (console->connection != NULL)
			continue;

		/* the process may have been restarted */
		pooler->scout_at = pooler->health == PGRAFT_POOLER_WORKS ? now : now + RETRY_MS;
		pooler->consoles = foreach_delete_current(pooler->consoles, cell);
		give_up(pooler, console);
	}
	return next;
}

bool
pgraft_pooler_has(const PgraftPooler *pooler, const PgraftPoolerGoal *goal)
{
	ListCell   *cell;

	foreach(cell, pooler->consoles)
		if (!pgraft_console_has(lfirst(cell), goal))
		return false;
	return true;
}

bool
pgraft_pooler_is_known(const PgraftPooler *pooler)
{
	return pooler->repeats >= repeats_needed(pooler);
}

/* One more process would be missed less than once in 20,000 searches. */
static int
repeats_needed(const PgraftPooler *pooler)
{
	return REPEATS_EACH * (list_length(pooler->consoles) + 1);
}

/* Returns when to call this again. */
static raft_time
search(PgraftPooler *pooler, raft_time now)
{
	static const PgraftPoolerGoal nothing = {PGRAFT_POOLER_NOTHING, 0, 0};
	PgraftConsole *scout = pooler->scout;

	if (scout == NULL && now < pooler->scout_at)
		return pooler->scout_at;
	if (scout == NULL)
		scout = pooler->scout = pgraft_console_open(pooler->conninfo, pooler->name, now);
	if (scout->connection != NULL && !scout->identified)
		return pgraft_console_tend(scout, &nothing, now);
	pooler->scout = NULL;
	if (scout->connection != NULL)
		take_find(pooler, scout, now);
	else
	{
		pooler->scout_at = now + RETRY_MS;
		give_up(pooler, scout);
	}
	return pooler->scout_at;
}

static void
take_find(PgraftPooler *pooler, PgraftConsole *scout, raft_time now)
{
	bool		is_new = true;
	ListCell   *cell;
	int			beyond;

	foreach(cell, pooler->consoles)
		is_new = is_new && !pgraft_console_is_same_process(lfirst(cell), scout);
	if (is_new)
	{
		MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);

		pooler->consoles = lappend(pooler->consoles, scout);
		MemoryContextSwitchTo(context);
	}
	else
		pgraft_console_free(scout);
	if (is_new && list_length(pooler->consoles) > 1)
		ereport(LOG,
				(errmsg("pooler \"%s\" has at least %d processes", pooler->name, list_length(pooler->consoles))));
	pooler->repeats = is_new ? 0 : pooler->repeats + 1;
	beyond = pooler->repeats - repeats_needed(pooler);
	pooler->scout_at = now +
		(beyond < 0 ? SEARCH_MS : Min((raft_time) SEARCH_MS * beyond * beyond, SLOWEST_MS));

	/* one process that answers says nothing of another that did not */
	if (pooler->health > PGRAFT_POOLER_WORKS && !pgraft_pooler_is_known(pooler))
		return;
	if (pooler->health > PGRAFT_POOLER_WORKS)
		ereport(LOG,
				(errmsg("pooler \"%s\" answers", pooler->name)));
	pooler->health = PGRAFT_POOLER_WORKS;
}

/* The connection has ended.  Says so in the log when it is news. */
static void
give_up(PgraftPooler *pooler, PgraftConsole *console)
{
	bool		refuses = console->failure == PGRAFT_POOLER_REFUSES;

	if (console->failure != PGRAFT_POOLER_UNKNOWN && console->failure != pooler->health)
	{
		ereport(LOG,
				(errmsg(refuses ? "pooler \"%s\" refuses to be paused by pgraft" :
						"pooler \"%s\" does not answer", pooler->name),
				 errdetail_internal("%s", console->reason),
				 refuses ? errhint("The user must be in \"admin_users\" of the pooler, and the password in the password file of the server's operating system user.") : 0));
		pooler->health = console->failure;
	}
	pooler->repeats = 0;
	pgraft_console_free(console);
}
