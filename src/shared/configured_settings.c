/*-------------------------------------------------------------------------
 *
 * configured_settings.c
 *	  Keeps the server from starting if one of pgraft's settings is wrong.
 *
 * PostgreSQL reads its configuration before it loads this library.  If a value turns out
 * to be wrong when the setting is defined, or if a name is never defined, PostgreSQL
 * only gives a warning and uses the default.  Then a server could run without a fence,
 * or with commits that wait for too few standbys.  PostgreSQL does not start with a
 * mistake in its own settings, so it should not start with a mistake in ours.  A name
 * that resembles none of our settings may belong to another release.  For such a name
 * the warning is enough.  It is also enough for a wrong value that a release accepted, because
 * an upgrade must not keep a server from starting.
 *
 * Runs in the postmaster while the library is preloaded.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/configured_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/varlena.h"

#include "pgraft/compat.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"

#define PREFIX "pgraft."

#define TYPING_MISTAKES 2

static List *settings_like_ours(bool defined);
static void check_name(const char *name);
static void check_value(const char *name, const char *value);

/* Names and values by turns */
static List *configured = NIL;

/* The wrong values with which the server has started. */
static List *tolerated = NIL;
static bool checking = false;

void
pgraft_save_configured_settings(void)
{
	ListCell   *name;

	foreach(name, settings_like_ours(false))
	{
		configured = lappend(configured, lfirst(name));
		configured = lappend(configured, pstrdup(GetConfigOption(lfirst(name), false, false)));
	}
}

/* Copies of the names that begin as ours do. */
static List *
settings_like_ours(bool defined)
{
	int			n;
	PgraftSettingEntry **settings = pgraft_all_settings(&n);
	List	   *names = NIL;
	int			i;

	for (i = 0; i < n; i++)
	{
		PgraftSetting setting = pgraft_read_entry(settings[i]);

		if (((setting.flags & GUC_CUSTOM_PLACEHOLDER) == 0) == defined &&
			pg_strncasecmp(setting.name, PREFIX, strlen(PREFIX)) == 0)
			names = lappend(names, pstrdup(setting.name));
	}
	return names;
}

void
pgraft_check_configured_settings(void)
{
	ListCell   *unknown;
	int			i;

	foreach(unknown, settings_like_ours(false))
		check_name(lfirst(unknown));
	checking = true;
	for (i = 0; i < list_length(configured); i += 2)
		check_value(list_nth(configured, i), list_nth(configured, i + 1));
	checking = false;
}

/* Reloads and parallel workers check the value from the start again, and must accept it. */
bool
pgraft_tolerate(const char *value)
{
	ListCell   *cell;

	if (checking)
	{
		MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);

		tolerated = lappend(tolerated, pstrdup(value));
		MemoryContextSwitchTo(context);
		return false;			/* check_value() makes a warning of it */
	}
	foreach(cell, tolerated)
		if (strcmp(lfirst(cell), value) == 0)
		return true;
	return process_shared_preload_libraries_in_progress;
}

/* Of a setting that nobody has defined. */
static void
check_name(const char *name)
{
	ListCell   *cell;

	foreach(cell, settings_like_ours(true))
	{
		const char *ours = lfirst(cell);

		if (varstr_levenshtein_less_equal(name, (int) strlen(name), ours, (int) strlen(ours),
										  1, 1, 1, TYPING_MISTAKES, true) <= TYPING_MISTAKES)
			ereport(ERROR,
					(errcode(ERRCODE_UNDEFINED_OBJECT),
					 errmsg("unrecognized configuration parameter \"%s\"", name),
					 errhint("Perhaps you meant \"%s\".", ours)));
	}
}

/* PostgreSQL gives a reason, but does not always name the value. */
static void
check_value(const char *name, const char *value)
{
	MemoryContext context = CurrentMemoryContext;
	ErrorData  *volatile error = NULL;
	volatile int n_tolerated = list_length(tolerated);

	PG_TRY();
	{
		(void) set_config_option(name, value, PGC_POSTMASTER, PGC_S_FILE, GUC_ACTION_SET,
								 false, ERROR, false);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
	}
	PG_END_TRY();
	if (error != NULL)
		ereport(list_length(tolerated) > n_tolerated ? WARNING : ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid value for \"%s\": \"%s\"", name, value),
				 error->detail != NULL ? errdetail_internal("%s", error->detail) :
				 error->hint != NULL ? 0 :
				 errdetail_internal("%c%s.", pg_toupper((unsigned char) error->message[0]),
									error->message + 1),
				 error->hint != NULL ? errhint("%s", error->hint) : 0));
}
