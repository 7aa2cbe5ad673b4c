/*-------------------------------------------------------------------------
 *
 * config_files.c
 *	  Finds errors in the configuration files that make PostgreSQL ignore a reload.
 *
 * These are syntax errors, missing include files and unrecognized names.  An invalid value only
 * affects its own setting.  The files are parsed again after a reload, and when one of them has
 * changed, so an error is found before the reload that it would block.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/config_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/health.h"
#include "pgraft/lost_settings.h"
#include "pgraft/setting_entries.h"

static void parse_files(void);
static void record_file(const char *path);
static uint64 stamp_files(void);
static bool is_recognized(const char *name);

static MemoryContext memory_context = NULL; /* has the next three */
static List *files = NIL;
static const char *first_error = NULL;
static PgraftLostSettings lost;

const char *
pgraft_find_config_error(void)
{
	static TimestampTz parsed_for = -1;
	static uint64 parsed_stamp = 0;
	uint64		stamp = stamp_files();

	/*
	 * the stamp is taken first, so that a change during the parse is seen
	 * later
	 */
	if (parsed_for != PgReloadTime || stamp != parsed_stamp)
	{
		parsed_for = -1;
		parse_files();
		parsed_for = PgReloadTime;
		parsed_stamp = stamp;
	}
	return first_error;
}

const PgraftLostSettings *
pgraft_find_settings_loss(void)
{
	(void) pgraft_find_config_error();
	return &lost;
}

static void
parse_files(void)
{
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;
	const ConfigVariable *item;
	MemoryContext caller;

	if (memory_context == NULL)
		memory_context = AllocSetContextCreate(TopMemoryContext, "pgraft configuration files", ALLOCSET_SMALL_SIZES);
	files = NIL;
	first_error = NULL;
	MemoryContextReset(memory_context);
	caller = MemoryContextSwitchTo(memory_context);
	record_file(ConfigFileName);
	record_file(PG_AUTOCONF_FILENAME);
	(void) ParseConfigFile(ConfigFileName, true, NULL, 0, 0, DEBUG1, &first, &last);
	if (access(PG_AUTOCONF_FILENAME, F_OK) == 0)
		(void) ParseConfigFile(PG_AUTOCONF_FILENAME, false, NULL, 0, 0, DEBUG1, &first, &last);
	for (item = first; item != NULL; item = item->next)
	{
		const char *error = item->errmsg;

		if (item->filename != NULL)
			record_file(item->filename);
		if (error == NULL && !is_recognized(item->name))
			error = psprintf("unrecognized configuration parameter \"%s\"", item->name);
		if (error != NULL && first_error == NULL)
			first_error = item->filename == NULL ? error :
				psprintf("%s in \"%s\", line %d", error, item->filename, item->sourceline);
	}
	if (pgraft_ha_mode)
	{
		/* an empty file has no item above */
		record_file(pgraft_member_conf_path());
		record_file(PGRAFT_AUTO_CONF);
		lost = pgraft_find_lost_settings();
	}
	MemoryContextSwitchTo(caller);
}

static void
record_file(const char *path)
{
	ListCell   *cell;

	foreach(cell, files)
		if (strcmp(lfirst(cell), path) == 0)
		return;
	files = lappend(files, pstrdup(path));
}

/* Returns a number that changes when one of the files does. */
static uint64
stamp_files(void)
{
	uint64		stamp = 0;
	ListCell   *cell;

	foreach(cell, files)
	{
		struct stat file;

		if (stat(lfirst(cell), &file) == 0)
			stamp = stamp * 31 + (uint64) file.st_ctim.tv_sec * 1000000000 + (uint64) file.st_ctim.tv_nsec +
				(uint64) file.st_size;
	}
	return stamp;
}

/* A name with a dot may belong to an extension.  GetConfigOption() also knows former names. */
static bool
is_recognized(const char *name)
{
	PgraftSettingEntry **all;
	int			n;
	int			i;

	if (strchr(name, '.') != NULL || GetConfigOption(name, true, false) != NULL)
		return true;
	all = pgraft_all_settings(&n);
	for (i = 0; i < n; i++)
		if (pg_strcasecmp(pgraft_read_entry(all[i]).name, name) == 0)
			return true;
	return false;
}
