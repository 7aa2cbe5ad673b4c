/*-------------------------------------------------------------------------
 *
 * startup_defaults.c
 *	  Makes a client's startup settings the values that RESET returns to, until the client leaves.
 *
 * Runs in the sessions of a pool in session mode.  src/bin/pgraftctl/proxy/README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/startup_defaults.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "parser/parser.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"
#include "pgraft/proxies.h"
#include "pgraft/session_mode.h"
#include "pgraft/setting_entries.h"

/* What RESET returned to before a client's startup setting. */
typedef struct SavedDefault
{
	PgraftSettingEntry *setting;	/* NULL = a module may replace its entry */
	GucSource	source;
	GucContext	context;
	Oid			role;
	char		value[FLEXIBLE_ARRAY_MEMBER];
} SavedDefault;

static List *parse_settings(const char *query);
static void save_default(const char *name);

static List *saved_defaults = NIL;	/* the latest first */

/* The source PGC_S_CLIENT, which a startup packet has, also sets the value for RESET. */
void
pgraft_adopt_startup_settings(const char *query)
{
	List	   *statements = parse_settings(query);
	ListCell   *cell;

	if (saved_defaults != NIL)
		ereport(FATAL,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this pooled session was not reset after its last client")));
	foreach(cell, statements)
	{
		VariableSetStmt *set = lfirst(cell);

		if (pgraft_sets_startup_token(set))
			continue;
		save_default(set->name);
		(void) set_config_option_ext(set->name, ExtractSetVariableArgs(set), PGC_USERSET, PGC_S_CLIENT,
									 GetSessionUserId(), GUC_ACTION_SET, true, ERROR, false);
	}
	pgraft_check_startup_settings(statements);
}

/* Returns the SET statements with which a query begins, up to PGRAFT_STARTUP_MARKER. */
static List *
parse_settings(const char *query)
{
	List	   *statements = NIL;
	ListCell   *cell;

	foreach(cell, raw_parser(query, RAW_PARSE_DEFAULT))
	{
		VariableSetStmt *set = (VariableSetStmt *) lfirst_node(RawStmt, cell)->stmt;

		if (!IsA(set, VariableSetStmt) || set->kind != VAR_SET_VALUE ||
			strcmp(set->name, PGRAFT_STARTUP_MARKER) == 0)
			break;
		statements = lappend(statements, set);
	}
	return statements;
}

/* Adds what RESET returns to now to saved_defaults. */
static void
save_default(const char *name)
{
	const char *value;
	PgraftSettingEntry *entry;
	PgraftSetting setting;
	SavedDefault *saved;
	MemoryContext caller;

	/* the parser has folded the name to lower case */
	(void) GetConfigOptionByName(name, &name, false);
	entry = pgraft_find_setting(name);
	setting = pgraft_read_entry(entry);
	if ((value = GetConfigOptionResetString(name)) == NULL)
		value = "";
	caller = MemoryContextSwitchTo(TopMemoryContext);
	saved = palloc(sizeof(SavedDefault) + strlen(value) + 1);
	saved->setting = (setting.flags & GUC_CUSTOM_PLACEHOLDER) == 0 ? entry : NULL;
	saved->source = setting.reset_source;
	saved->context = setting.reset_context;
	saved->role = setting.reset_role;
	memcpy(saved->value, value, strlen(value) + 1);
	saved_defaults = lcons(saved, saved_defaults);
	MemoryContextSwitchTo(caller);
}

bool
pgraft_forget_startup_settings(void)
{
	ListCell   *cell;

	foreach(cell, saved_defaults)
	{
		const SavedDefault *saved = lfirst(cell);
		const char *name;

		if (saved->setting == NULL)
			return false;
		name = pgraft_read_entry(saved->setting).name;

		/* PostgreSQL would keep the value from the higher source */
		pgraft_set_reset_source(saved->setting, PGC_S_DEFAULT);
		(void) set_config_option_ext(name, saved->value, saved->context, saved->source,
									 saved->role, GUC_ACTION_SET, true, ERROR, false);
		SetConfigOption(name, NULL, PGC_SUSET, PGC_S_SESSION);
	}
	list_free_deep(saved_defaults);
	saved_defaults = NIL;
	return true;
}
