/*-------------------------------------------------------------------------
 *
 * overruled.c
 *	  Finds settings of the administrator that have no effect, because a file that
 *	  pgraftctl writes is read later, or because the cluster decides.
 *
 * pgraft.conf says which member this server is, and the cluster document for whom commits
 * wait.  PostgreSQL takes the last value of each name and says nothing of the others.  So
 * the server log names them at each start and after a reload, and pgraft_health shows them
 * as long as they are there.  No value is shown, since some values are secret.
 *
 * Only what the configuration files say belongs here, not what a value does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/overruled.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "lib/stringinfo.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/ha.h"
#include "pgraft/overruled.h"

#define MEMBER_CONF "pgraft.conf"
#define AUTO_CONF "pgraft.auto.conf"
#define LIBRARIES "shared_preload_libraries"
#define PLACEHOLDER "/ssl-cert-snakeoil."	/* Debian's certificate and key */
#define STANDBY_NAMES "synchronous_standby_names"

static ConfigVariable *read_files(void);
static bool is_in(const ConfigVariable *item, const char *file_name);
static bool has_name(const List *lines, const char *name);
static const ConfigVariable *find_later(const ConfigVariable *item);
static bool is_set_again(const ConfigVariable *item);
static bool overrules(const ConfigVariable *later, const ConfigVariable *item);

/* Of PgraftOverruled, palloc'd; in any process whose working directory is the data directory. */
List *
pgraft_find_overruled(void)
{
	ConfigVariable *first = read_files();
	const ConfigVariable *item;
	List	   *found = NIL;
	List	   *own = NIL;		/* the lines of pgraft.conf */

	for (ConfigVariable *line = first; line != NULL; line = line->next)
		if (!line->ignore && is_in(line, MEMBER_CONF))
			own = lappend(own, line);
	for (item = first; item != NULL; item = item->next)
	{
		const ConfigVariable *later;
		PgraftOverruled *overruled;
		bool		names_standbys;

		/* an error has neither name nor value */
		if (item->ignore || is_in(item, MEMBER_CONF) || is_in(item, AUTO_CONF))
			continue;
		names_standbys = pgraft_ha_mode && pg_strcasecmp(item->name, STANDBY_NAMES) == 0;

		/* few lines pass this, so a long file takes linear time */
		if (!(names_standbys || has_name(own, item->name)) || is_set_again(item))
			continue;
		later = find_later(item);
		if (!names_standbys && !overrules(later, item))
			continue;
		overruled = palloc(sizeof(*overruled));
		overruled->name = pstrdup(item->name);
		overruled->file = pstrdup(item->filename);
		overruled->line = item->sourceline;
		overruled->advice = names_standbys ?
			pstrdup("Set \"pgraft.synchronous_standbys\" and \"pgraft.synchronous_mode\" instead.") :
			psprintf(pg_strcasecmp(item->name, LIBRARIES) == 0 ?
					 "Add the libraries to the list in \"%s\", line %d." :
					 "Change the value in \"%s\", line %d, instead.", later->filename, later->sourceline);
		found = lappend(found, overruled);
	}
	list_free(own);
	FreeConfigVariables(first);
	return found;
}

/* In the order in which PostgreSQL applies them.  The server itself complains of errors. */
static ConfigVariable *
read_files(void)
{
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;

	(void) ParseConfigFile(ConfigFileName, false, NULL, 0, 0, DEBUG1, &first, &last);
	if (access(PG_AUTOCONF_FILENAME, F_OK) == 0)
		(void) ParseConfigFile(PG_AUTOCONF_FILENAME, false, NULL, 0, 0, DEBUG1, &first, &last);
	return first;
}

static bool
is_in(const ConfigVariable *item, const char *file_name)
{
	const char *slash = strrchr(item->filename, '/');

	return strcmp(slash != NULL ? slash + 1 : item->filename, file_name) == 0;
}

/* Returns whether one of the lines sets this name. */
static bool
has_name(const List *lines, const char *name)
{
	for (int i = 0; i < list_length(lines); i++)
		if (pg_strcasecmp(((const ConfigVariable *) list_nth(lines, i))->name, name) == 0)
			return true;
	return false;
}

/* The last line that sets the same name; the item itself if there is none. */
static const ConfigVariable *
find_later(const ConfigVariable *item)
{
	const ConfigVariable *found = item;
	const ConfigVariable *next;

	for (next = item->next; next != NULL; next = next->next)
		if (!next->ignore && pg_strcasecmp(next->name, item->name) == 0)
			found = next;
	return found;
}

/* Such a line would have no effect without pgraft, either.  Patroni's base file has some. */
static bool
is_set_again(const ConfigVariable *item)
{
	const ConfigVariable *next;

	for (next = item->next; next != NULL; next = next->next)
		if (!next->ignore && pg_strcasecmp(next->name, item->name) == 0 &&
			!is_in(next, MEMBER_CONF) && !is_in(next, AUTO_CONF))
			return true;
	return false;
}

/*
 * "pgraftctl" adds pgraft to the libraries that a database has, and keeps those.  It replaces
 * Debian's placeholder certificate, whose lines the server needs again after "pgraftctl leave".
 *
 * An administrator who sets a name twice in other files sees that there.  The settings in
 * pgraft.auto.conf give way to the administrator's by themselves.
 */
static bool
overrules(const ConfigVariable *later, const ConfigVariable *item)
{
	if (strcmp(later->value, item->value) == 0 || strstr(item->value, PLACEHOLDER) != NULL ||
		(pg_strcasecmp(item->name, LIBRARIES) == 0 && strstr(later->value, item->value) != NULL))
		return false;
	return is_in(later, MEMBER_CONF);
}

/* Each one once, until another one comes; a new process knows what the postmaster has said. */
void
pgraft_log_overruled(void)
{
	static char *told = NULL;
	StringInfoData now;
	List	   *overruled = pgraft_find_overruled();
	ListCell   *cell;

	initStringInfo(&now);
	foreach(cell, overruled)
	{
		const PgraftOverruled *one = lfirst(cell);

		appendStringInfo(&now, "%s %s %d\n", one->name, one->file, one->line);
	}
	if (strcmp(told != NULL ? told : "", now.data) != 0)
	{
		foreach(cell, overruled)
		{
			const PgraftOverruled *one = lfirst(cell);

			ereport(LOG,
					(errcode(ERRCODE_CONFIG_FILE_ERROR),
					 errmsg("the setting \"%s\" in \"%s\", line %d, has no effect", one->name,
							one->file, one->line),
					 errdetail(pg_strcasecmp(one->name, STANDBY_NAMES) == 0 ?
							   "The cluster chooses the synchronous standbys." :
							   "A file that is read later sets another value."),
					 errhint("%s", one->advice)));
		}
		if (told != NULL)
			pfree(told);
		told = MemoryContextStrdup(TopMemoryContext, now.data);
	}
	pfree(now.data);
}
