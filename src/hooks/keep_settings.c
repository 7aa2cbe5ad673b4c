/*-------------------------------------------------------------------------
 *
 * keep_settings.c
 *	  Keeps a member's settings in effect when PostgreSQL no longer reads the files that have them.
 *
 * Each process behaves as if the lost lines were at the end of postgresql.conf.  So the mode stays
 * strict, a standby keeps its login, "pgraftctl config" works, and ALTER SYSTEM still wins.
 *
 * PostgreSQL has no hook for a reload.  But after it has reset the settings that no file has, and before
 * it applies the files, it sets the default of timezone_abbreviations.  This code runs in that setting's
 * check hook.  If postgresql.conf has another value, the lost one is pinned with the source of the
 * command line, which ranks just above the files.  The next reload releases it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/keep_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/parallel.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/lost_settings.h"
#include "pgraft/setting_entries.h"

#define PINNED PGC_S_ARGV

static bool check_in_reload(char **newval, void **extra, GucSource source);
static void apply_lost_settings(bool is_reload);
static void apply_entry(const ConfigVariable *entry, GucSource source);
static void release_pinned(void);

static GucStringCheckHook next_check = NULL;
static List *pinned = NIL;		/* of names */

void
pgraft_keep_lost_settings(void)
{
	next_check = pgraft_set_check_hook("timezone_abbreviations", check_in_reload);
	apply_lost_settings(false);
}

/* A parallel worker gets here while it copies the settings of its leader. */
static bool
check_in_reload(char **newval, void **extra, GucSource source)
{
	if (source == PGC_S_DYNAMIC_DEFAULT && !IsParallelWorker())
	{
		release_pinned();
		apply_lost_settings(true);
	}
	return next_check(newval, extra, source);
}

/*
 * Applies the entries that PostgreSQL does not read.  The files may have been restored since this
 * reload parsed them, so an entry that it has not seen is applied in any case.
 */
static void
apply_lost_settings(bool is_reload)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext, "pgraft lost settings", ALLOCSET_DEFAULT_SIZES);
	MemoryContext caller = MemoryContextSwitchTo(context);
	PgraftLostSettings lost = pgraft_find_lost_settings();

	for (int i = 0; i < list_length(lost.wanted); i++)
	{
		const ConfigVariable *entry = list_nth(lost.wanted, i);
		const PgraftSettingEntry *known = pgraft_lookup_setting(entry->name);
		PgraftSetting setting = known != NULL ? pgraft_read_entry(known) : (PgraftSetting) {0};
		const ConfigVariable *read = pgraft_last_entry(lost.read, entry->name);

		if (entry != pgraft_last_entry(lost.wanted, entry->name) ||
			pgraft_last_entry(lost.altered, entry->name) != NULL ||
			setting.reset_source > PGC_S_FILE)
			continue;
		if (known == NULL || (is_reload && !setting.is_in_file))
			apply_entry(entry, PGC_S_FILE);
		else if (lost.loss != PGRAFT_LOST_NOTHING && (read == NULL || strcmp(read->value, entry->value) != 0))
			apply_entry(entry, read != NULL && setting.context >= PGC_SIGHUP ? PINNED : PGC_S_FILE);
	}
	if (lost.loss != PGRAFT_LOST_NOTHING && is_reload && !IsUnderPostmaster)
		ereport(LOG,
				(errmsg("pgraft keeps the removed parameters of its own files in effect, although %s",
						pgraft_describe_lost_settings(&lost))));
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(context);
}

/* Sets a value as a reload does.  One that needs a restart is marked as pending only if it differs. */
static void
apply_entry(const ConfigVariable *entry, GucSource source)
{
	(void) set_config_option(entry->name, entry->value, PGC_SIGHUP, source, GUC_ACTION_SET, true,
							 IsUnderPostmaster ? DEBUG3 : LOG, false);
	if (source == PINNED)
	{
		MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

		pinned = lappend(pinned, pstrdup(entry->name));
		MemoryContextSwitchTo(caller);
	}
}

/* Turns the pinned values into ordinary ones from a file, which this reload can replace. */
static void
release_pinned(void)
{
	for (int i = 0; i < list_length(pinned); i++)
	{
		PgraftSettingEntry *entry = pgraft_lookup_setting(list_nth(pinned, i));

		if (entry != NULL)
			pgraft_replace_source(entry, PINNED, PGC_S_FILE);
	}
	list_free_deep(pinned);
	pinned = NIL;
}
