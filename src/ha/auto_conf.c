/*-------------------------------------------------------------------------
 *
 * auto_conf.c
 *	  Maintains DATADIR/pgraft.auto.conf: the settings of PostgreSQL that pgraft adjusts as
 *	  the cluster changes.
 *
 * The values are in another file, which this one includes and which no backup contains.
 * They describe this server's disk and standbys, not those of a restored copy.  Before that
 * file it includes the cluster's shared settings (cluster_conf.c).
 *
 * Called by "pgraft ha" alone.  postgresql.conf must include the file as its last line.
 * ALTER SYSTEM comes later and wins.  A value that an administrator wrote into
 * postgresql.conf, or a file that it includes, would be overridden, so code that sets
 * anything here calls pgraft_ha_is_set_manually() first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/auto_conf.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/cluster_settings.h"

#include "internal.h"

typedef struct AutoSetting
{
	const char *name;
	char	   *value;			/* NULL = the file does not have it */
} AutoSetting;

static AutoSetting *find_setting(const char *name);
static void read_settings(void);

static AutoSetting settings[] = {
	{"hot_standby_feedback", NULL},
	{"max_slot_wal_keep_size", NULL}
};
static char *written = NULL;	/* the text that this process has last written */

/* Returns the entry with this name, or NULL. */
static AutoSetting *
find_setting(const char *name)
{
	size_t		i;

	for (i = 0; i < lengthof(settings); i++)
		if (strcmp(settings[i].name, name) == 0)
			return &settings[i];
	return NULL;
}

/*
 * Loads the values that an earlier process has written, once.  They stay until this process
 * computes new ones.
 */
static void
read_settings(void)
{
	static bool done = false;
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;
	ConfigVariable *item;

	if (done)
		return;
	done = true;
	if (!ParseConfigFile(PGRAFT_AUTO_CONF, true, NULL, 0, 0, DEBUG1, &first, &last))
		return;
	for (item = first; item != NULL; item = item->next)
	{
		AutoSetting *setting = find_setting(item->name);

		if (setting != NULL)
			setting->value = MemoryContextStrdup(TopMemoryContext, item->value);
	}
	FreeConfigVariables(first);
}

const char *
pgraft_ha_get_auto(const char *name)
{
	read_settings();
	return find_setting(name)->value;
}

void
pgraft_ha_set_auto(const char *name, const char *value)
{
	const char *present = pgraft_ha_get_auto(name);
	AutoSetting *setting = find_setting(name);

	if (value == NULL ? present == NULL : present != NULL && strcmp(present, value) == 0)
		return;
	if (setting->value != NULL)
		pfree(setting->value);
	setting->value = value == NULL ? NULL : MemoryContextStrdup(TopMemoryContext, value);
}

void
pgraft_ha_write_auto(void)
{
	StringInfoData text;
	size_t		i;

	read_settings();
	initStringInfo(&text);
	appendStringInfoString(&text, "# Written by pgraft; changes are overwritten.\n");
	for (i = 0; i < lengthof(settings); i++)
		if (settings[i].value != NULL)
			pgraft_append_setting(&text, settings[i].name, settings[i].value);
	if (written != NULL && strcmp(written, text.data) == 0)
	{
		pfree(text.data);
		return;
	}
	pgraft_ha_create_file(PGRAFT_AUTO_VALUES, text.data);
	(void) pgraft_ha_restore_auto();

	/* each process would log at each reload that it is missing */
	if (written == NULL && access(PGRAFT_CLUSTER_CONF, F_OK) != 0)
		pgraft_ha_create_file(PGRAFT_CLUSTER_CONF, "");

	/*
	 * the postmaster reads the file and signals all processes, this one
	 * included
	 */
	if (kill(PostmasterPid, SIGHUP) != 0)
		return;
	if (written != NULL)
		pfree(written);
	written = MemoryContextStrdup(TopMemoryContext, text.data);
	pfree(text.data);
}

bool
pgraft_ha_restore_auto(void)
{
	const char *found = pgraft_ha_read_file(PGRAFT_AUTO_CONF);

	if (found != NULL && strcmp(found, PGRAFT_AUTO_CONF_TEXT) == 0)
		return false;
	pgraft_ha_create_file(PGRAFT_AUTO_CONF, PGRAFT_AUTO_CONF_TEXT);
	return true;
}

bool
pgraft_ha_is_set_manually(const char *name)
{
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;
	ConfigVariable *item;
	bool		found = false;

	if (!ParseConfigFile(ConfigFileName, true, NULL, 0, 0, DEBUG1, &first, &last))
		return true;
	for (item = first; item != NULL; item = item->next)
	{
		const char *base = strrchr(item->filename, '/');

		found = found || (pg_strcasecmp(item->name, name) == 0 &&
						  strcmp(base != NULL ? base + 1 : item->filename, PGRAFT_AUTO_CONF) != 0);
	}
	FreeConfigVariables(first);
	return found;
}
