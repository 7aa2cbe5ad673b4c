/*-------------------------------------------------------------------------
 *
 * startup_settings.c
 *	  Lets the settings of a client's startup packet pass through a proxy.
 *
 * Runs in sessions.  PgBouncer can keep a setting for each client only if the server reports it.
 * src/bin/pgraftctl/proxy/README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/startup_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "parser/parser.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/proxies.h"
#include "pgraft/session_mode.h"
#include "pgraft/setting_entries.h"

#define PARAMETER_STATUS 'S'
#define NAMES_PER_SEGMENT 30

/* Reported instead of a value, so that PgBouncer sets whatever value a client has. */
#define NOT_REPORTED "?"

/* What RESET returned to before a client's startup setting. */
typedef struct SavedDefault
{
	PgraftSettingEntry *setting;	/* NULL = a module may replace its entry */
	GucSource	source;
	GucContext	context;
	Oid			role;
	char		value[FLEXIBLE_ARRAY_MEMBER];
} SavedDefault;

static void report_setting(const char *name);
static void send_status(const char *name, const char *value);
static void report_further_settings(void);
static void save_default(const char *name);

static const char *const tracked_settings[] = {
	"extra_float_digits", "search_path", "statement_timeout", "lock_timeout",
	"idle_in_transaction_session_timeout", "default_transaction_isolation"
};

static char *further_names = NULL;	/* the value of PGRAFT_STARTUP_SETTINGS */
static bool marks_clients = false;
static List *saved_defaults = NIL;	/* the latest first */

void
pgraft_hide_startup_settings(void)
{
	for (int i = 0; i < (int) lengthof(tracked_settings); i++)
		pgraft_set_reported(tracked_settings[i], false);
}

void
pgraft_report_startup_settings(void)
{
	for (int i = 0; i < (int) lengthof(tracked_settings); i++)
		report_setting(tracked_settings[i]);
	if (further_names != NULL)
		report_further_settings();
}

/* Sends the current value, and lets PostgreSQL send each later one. */
static void
report_setting(const char *name)
{
	pgraft_set_reported(name, true);
	send_status(name, GetConfigOptionByName(name, NULL, false));
}

/* Sends a ParameterStatus message. */
static void
send_status(const char *name, const char *value)
{
	StringInfoData message;

	if (whereToSendOutput != DestRemote)
		return;
	pq_beginmessage(&message, PARAMETER_STATUS);
	pq_sendstring(&message, name);
	pq_sendstring(&message, value);
	pq_endmessage(&message);
}

void
pgraft_expect_startup_settings(const char *names)
{
	if (names[0] == '\0')
		return;
	marks_clients = pgraft_is_proxy_role(GetAuthenticatedUserId());
	if (!marks_clients)
		further_names = MemoryContextStrdup(TopMemoryContext, names);
}

/*
 * Reports the further settings of session mode, also those that this server does not know, so that their
 * SET fails and is not skipped.
 *
 * PgBouncer fails a login if it reads part of a message, except a short one at the end of its buffer.  So
 * these short ones come last, and are sent in portions that fit into a TCP segment.
 */
static void
report_further_settings(void)
{
	char	   *rest = psprintf("%s%s%s", PGRAFT_USER_SETTINGS, PGRAFT_OTHER_SETTINGS, further_names);
	const char *name;

	for (int i = 0; (name = strsep(&rest, ", ")) != NULL; i++)
	{
		if (i % NAMES_PER_SEGMENT == 0)
			(void) pq_flush();
		if (name[0] != '\0' && (GetConfigOptionFlags(name, true) & GUC_REPORT) == 0)
			send_status(name, NOT_REPORTED);
	}
}

/* PgBouncer stores a reported value for the client that uses the session. */
void
pgraft_mark_new_client(void)
{
	if (marks_clients)
		send_status(PGRAFT_STARTUP_MARKER, "on");
}

/* The source PGC_S_CLIENT, which a startup packet has, also sets the value for RESET. */
void
pgraft_adopt_startup_settings(const char *query)
{
	ListCell   *cell;

	if (saved_defaults != NIL)
		ereport(FATAL,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this pooled session was not reset after its last client")));
	foreach(cell, raw_parser(query, RAW_PARSE_DEFAULT))
	{
		VariableSetStmt *set = (VariableSetStmt *) lfirst_node(RawStmt, cell)->stmt;

		if (!IsA(set, VariableSetStmt) || set->kind != VAR_SET_VALUE ||
			strcmp(set->name, PGRAFT_STARTUP_MARKER) == 0)
			break;
		save_default(set->name);
		(void) set_config_option_ext(set->name, ExtractSetVariableArgs(set), PGC_USERSET, PGC_S_CLIENT,
									 GetSessionUserId(), GUC_ACTION_SET, true, ERROR, false);
	}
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
