/*-------------------------------------------------------------------------
 *
 * lasting_state.c
 *	  Detects the state of a session that DISCARD ALL cannot reset.
 *
 * Runs in the sessions of a pool in session mode.  Nobody can see what a library remembers, so each use of
 * code that did not come with initdb counts.  README.md has the table of all cases.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/lasting_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/formatting.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "pgraft/pools.h"
#include "pgraft/setting_entries.h"

static bool look_up_function(Oid function);
static void call_function(FmgrHookEventType event, FmgrInfo *function, Datum *arg);
static void access_object(ObjectAccessType access, Oid class, Oid object, int column, void *arg);
static bool may_keep_state(Oid function);
static bool declares_variables(HeapTuple function);
static bool binds_to_session(Oid function);
static char *describe_lasting_settings(void);

static needs_fmgr_hook_type previous_needs_fmgr = NULL;
static fmgr_hook_type previous_fmgr = NULL;
static object_access_hook_type previous_access = NULL;

static bool has_hidden_state = false;
static char *initial_settings = NULL;	/* NULL = the detection is off */

void
pgraft_start_lasting_state_detection(void)
{
	initial_settings = MemoryContextStrdup(TopMemoryContext, describe_lasting_settings());
	previous_needs_fmgr = needs_fmgr_hook;
	needs_fmgr_hook = look_up_function;
	previous_fmgr = fmgr_hook;
	fmgr_hook = call_function;
	previous_access = object_access_hook;
	object_access_hook = access_object;
}

void
pgraft_note_loaded_library(void)
{
	has_hidden_state = true;
}

bool
pgraft_has_lasting_state(void)
{
	Oid			temporary_schema;
	Oid			toast_schema;

	GetTempNamespaceState(&temporary_schema, &toast_schema);
	return initial_settings == NULL || has_hidden_state || OidIsValid(temporary_schema) ||
		strcmp(describe_lasting_settings(), initial_settings) != 0;
}

/* Notes a function before its first call.  That includes the handlers of DO, types, indexes and FDWs. */
static bool
look_up_function(Oid function)
{
	has_hidden_state = has_hidden_state || may_keep_state(function);
	return previous_needs_fmgr != NULL && previous_needs_fmgr(function);
}

/* Notes a function with SECURITY DEFINER or SET, for which PostgreSQL skips the other hook. */
static void
call_function(FmgrHookEventType event, FmgrInfo *function, Datum *arg)
{
	if (event == FHET_START)
		has_hidden_state = has_hidden_state || may_keep_state(function->fn_oid);
	if (previous_fmgr)
		previous_fmgr(event, function, arg);
}

/* Notes PostgreSQL's built-in functions, which pass neither of those hooks. */
static void
access_object(ObjectAccessType access, Oid class, Oid object, int column, void *arg)
{
	if (access == OAT_FUNCTION_EXECUTE && binds_to_session(object))
		has_hidden_state = true;
	if (previous_access)
		previous_access(access, class, object, column, arg);
}

/* Returns whether a function or its language can remember something that the next client would notice. */
static bool
may_keep_state(Oid function)
{
	HeapTuple	tuple;
	Oid			language;
	bool		may_keep;

	if (function < FirstNormalObjectId)
		return false;
	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	if (!HeapTupleIsValid(tuple))
		return true;
	language = ((Form_pg_proc) GETSTRUCT(tuple))->prolang;
	if (language == SQLlanguageId || language == INTERNALlanguageId)
		may_keep = false;
	else if (language == ClanguageId || language >= FirstNormalObjectId)
		may_keep = true;
	else
		may_keep = declares_variables(tuple);
	ReleaseSysCache(tuple);
	return may_keep;
}

/*
 * Returns whether a function in PL/pgSQL may have a DECLARE section.  The types there are resolved once in
 * a session, with the search path of the first caller.
 */
static bool
declares_variables(HeapTuple function)
{
	bool		is_null;
	Datum		prosrc = SysCacheGetAttr(PROCOID, function, Anum_pg_proc_prosrc, &is_null);
	char	   *source = TextDatumGetCString(prosrc);
	char	   *lower = asc_tolower(source, strlen(source));
	bool		found = strstr(lower, "declare") != NULL;

	pfree(lower);
	pfree(source);
	return found;
}

/* Returns whether a built-in function can give the session a backup, an origin or a temporary slot. */
static bool
binds_to_session(Oid function)
{
	switch (function)
	{
		case F_PG_BACKUP_START:
		case F_PG_REPLICATION_ORIGIN_SESSION_SETUP:
		case F_PG_CREATE_PHYSICAL_REPLICATION_SLOT:
		case F_PG_CREATE_LOGICAL_REPLICATION_SLOT:
		case F_PG_COPY_PHYSICAL_REPLICATION_SLOT_NAME_NAME:
		case F_PG_COPY_PHYSICAL_REPLICATION_SLOT_NAME_NAME_BOOL:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL_NAME:
			return true;
		default:
			return false;
	}
}

/*
 * Returns a text with what RESET ALL leaves of custom settings.  One that no module has defined stays
 * defined as an empty string, and a module can exempt its own.
 */
static char *
describe_lasting_settings(void)
{
	int			n;
	PgraftSettingEntry **settings = pgraft_all_settings(&n);
	StringInfoData text;
	int			n_placeholders = 0;

	initStringInfo(&text);
	for (int i = 0; i < n; i++)
	{
		PgraftSetting setting = pgraft_read_entry(settings[i]);

		if ((setting.flags & GUC_CUSTOM_PLACEHOLDER) != 0)
			n_placeholders++;
		else if ((setting.flags & GUC_NO_RESET_ALL) != 0 && strchr(setting.name, '.') != NULL)
			appendStringInfo(&text, "%s=%s\n", setting.name, GetConfigOption(setting.name, false, false));
	}
	appendStringInfo(&text, "%d", n_placeholders);
	return text.data;
}
