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
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"
#include "pgraft/proxies.h"
#include "pgraft/session_mode.h"
#include "pgraft/setting_entries.h"

#define PARAMETER_STATUS 'S'
#define NAMES_PER_SEGMENT 30

static void report_setting(const char *name);
static void report_further_settings(void);
static bool is_tracked(const char *name);
static List *split_names(const char *names);

static const char *const tracked_settings[] = {
	"extra_float_digits", "search_path", "statement_timeout", "lock_timeout",
	"idle_in_transaction_session_timeout", "default_transaction_isolation"
};

static char *further_names = NULL;	/* the value of PGRAFT_STARTUP_SETTINGS */
static bool marks_clients = false;

void
pgraft_hide_startup_settings(void)
{
	for (int i = 0; i < (int) lengthof(tracked_settings); i++)
		pgraft_set_reported(tracked_settings[i], false);

	/* PgBouncer would replace a client's name that is too long by this one's */
	pgraft_set_reported("application_name", false);
}

void
pgraft_report_startup_settings(void)
{
	for (int i = 0; i < (int) lengthof(tracked_settings); i++)
		report_setting(tracked_settings[i]);
	report_further_settings();
}

/* Sends the current value, and lets PostgreSQL send each later one. */
static void
report_setting(const char *name)
{
	pgraft_set_reported(name, true);
	pgraft_send_parameter_status(name, GetConfigOptionByName(name, NULL, false));
}

void
pgraft_send_parameter_status(const char *name, const char *value)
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
 */
static void
report_further_settings(void)
{
	if (further_names == NULL)
		return;
	(void) pq_flush();
	pgraft_report_values(pgraft_further_startup_settings(), PGRAFT_NOT_REPORTED);
	(void) pq_flush();
}

/*
 * PgBouncer fails a login if it reads part of a message, except a short one at the end of its buffer.  So
 * these short ones come last, and are sent in portions that fit into a TCP segment.
 */
void
pgraft_report_values(List *names, const char *value)
{
	for (int i = 0; i < list_length(names); i++)
	{
		if (i > 0 && i % NAMES_PER_SEGMENT == 0)
			(void) pq_flush();
		pgraft_send_parameter_status(list_nth(names, i), value);
	}
}

List *
pgraft_further_startup_settings(void)
{
	List	   *names = NIL;
	ListCell   *cell;

	if (further_names == NULL)
		return NIL;
	foreach(cell, split_names(psprintf("%s%s%s", PGRAFT_USER_SETTINGS, PGRAFT_OTHER_SETTINGS, further_names)))
		if ((GetConfigOptionFlags(lfirst(cell), true) & GUC_REPORT) == 0 && !is_tracked(lfirst(cell)))
		names = lappend(names, lfirst(cell));
	return names;
}

/* Returns whether each pooled session reports the real value of this setting. */
static bool
is_tracked(const char *name)
{
	for (int i = 0; i < (int) lengthof(tracked_settings); i++)
		if (strcmp(name, tracked_settings[i]) == 0)
			return true;
	return false;
}

bool
pgraft_is_added_startup_setting(const char *name)
{
	ListCell   *cell;

	if (strchr(name, '.') == NULL || strcmp(name, PGRAFT_STARTUP_MARKER) == 0)
		return false;
	foreach(cell, split_names(further_names))
		if (strcmp(lfirst(cell), name) == 0)
		return true;
	return false;
}

/* Returns the names in a text that separates them by commas or spaces. */
static List *
split_names(const char *names)
{
	char	   *rest = pstrdup(names);
	char	   *name;
	List	   *list = NIL;

	while ((name = strsep(&rest, ", ")) != NULL)
		if (name[0] != '\0')
			list = lappend(list, name);
	return list;
}

/* PgBouncer stores a reported value for the client that uses the session. */
void
pgraft_mark_new_client(void)
{
	if (marks_clients)
		pgraft_send_parameter_status(PGRAFT_STARTUP_MARKER, "on");
}
