/*-------------------------------------------------------------------------
 *
 * startup_settings.c
 *	  Lets the settings of a client's startup packet pass through a proxy.
 *
 * Runs in sessions.  PgBouncer can keep a setting for each client only if the server reports it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/startup_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/pqformat.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/guc_tables.h"

#include "pgraft/compat.h"
#include "pgraft/proxies.h"

#define PARAMETER_STATUS 'S'

static void report_setting(const char *name);

static const char *const tracked_settings[] = {
	"extra_float_digits", "search_path", "statement_timeout", "lock_timeout",
	"idle_in_transaction_session_timeout", "default_transaction_isolation"
};

void
pgraft_hide_startup_settings(void)
{
	for (int i = 0; i < (int) lengthof(tracked_settings); i++)
		pgraft_find_setting(tracked_settings[i])->flags &= ~GUC_REPORT;
}

void
pgraft_report_startup_settings(void)
{
	for (int i = 0; i < (int) lengthof(tracked_settings); i++)
		report_setting(tracked_settings[i]);
}

/* Sends the current value, and lets PostgreSQL send each later one. */
static void
report_setting(const char *name)
{
	StringInfoData message;

	pgraft_find_setting(name)->flags |= GUC_REPORT;
	if (whereToSendOutput != DestRemote)
		return;
	pq_beginmessage(&message, PARAMETER_STATUS);
	pq_sendstring(&message, name);
	pq_sendstring(&message, GetConfigOptionByName(name, NULL, false));
	pq_endmessage(&message);
}
