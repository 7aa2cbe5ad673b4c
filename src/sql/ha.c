/*-------------------------------------------------------------------------
 *
 * ha.c
 *	  SQL functions that tell clients where the primary is.
 *
 * They read shared memory only.  ha_commands.c has an operator's commands, and ha_views.c
 * the views.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/ha.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/builtins.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/remedies.h"
#include "pgraft/settings.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_is_primary);
PG_FUNCTION_INFO_V1(pgraft_sql_get_primary);
PG_FUNCTION_INFO_V1(pgraft_sql_connection_string);

#define POLL_MS 20

/*
 * With libpq's defaults a client waits for hours when the primary's machine is gone.  Neither timeout can
 * be shorter without a loss.  connect_timeout covers the whole login, which can take a second on a busy
 * server.  Linux sends a request again 1.3 s and 2.9 s after tcp_user_timeout has begun to count.
 */
#define CLIENT_TIMEOUTS \
	" connect_timeout=2 tcp_user_timeout=3000" \
	" keepalives_idle=1 keepalives_interval=1 keepalives_count=3"

static void append_value(StringInfo text, const char *value);
static bool has_readers(const PgraftHaDocument *document, const PgraftHaMember *member);

void
pgraft_await_document(void)
{
	raft_time	began = pgraft_monotonic_ms();

	while (pgraft_awaits_document() && pgraft_keep_polling(began))
		continue;
}

bool
pgraft_keep_polling(raft_time began)
{
	if (pgraft_monotonic_ms() >= began + (raft_time) pgraft_request_timeout)
		return false;
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, POLL_MS, pgraft_wait_event());
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
	return true;
}

PgraftHaDocument *
pgraft_require_document(void)
{
	PgraftHaDocument *document;

	pgraft_require_preloaded();
	pgraft_refuse_parallel();
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this server does not run in HA mode"),
				 errhint("Set \"pgraft.mode\" to \"ha\" and restart the server.")));
	document = pgraft_copy_document();
	if (document->phase == PGRAFT_HA_NONE)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the cluster has no primary yet"),
				 pgraft_errremedy(PGRAFT_REMEDY_AWAIT_PRIMARY),
				 errhint("Call pgraft_init() on the first member, and wait until it is the primary.")));
	return document;
}

PgraftHaDocument *
pgraft_copy_document(void)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

	pgraft_ha_read_document(document);
	return document;
}

bool
pgraft_is_working_primary(void)
{
	return pgraft_ha_shared != NULL && !RecoveryInProgress() && !pgraft_ha_fenced();
}

Datum
pgraft_sql_is_primary(PG_FUNCTION_ARGS)
{
	(void) fcinfo;
	PG_RETURN_BOOL(pgraft_is_working_primary());
}

/* As far as this member knows; NULL while there is none. */
Datum
pgraft_sql_get_primary(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;

	if (pgraft_ha_shared == NULL)
		PG_RETURN_NULL();
	document = pgraft_copy_document();
	if (document->phase != PGRAFT_HA_STEADY && document->phase != PGRAFT_HA_DRAINING)
		PG_RETURN_NULL();
	PG_RETURN_INT32((int32) document->primary);
}

/* libpq's quoting of a value. */
static void
append_value(StringInfo text, const char *value)
{
	bool		quoted = value[0] == '\0' || strpbrk(value, " '\\") != NULL;

	if (quoted)
		appendStringInfoChar(text, '\'');
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(text, '\\');
		appendStringInfoChar(text, *value);
	}
	if (quoted)
		appendStringInfoChar(text, '\'');
}

/* While it is the primary, a member has readers whatever it says. */
static bool
has_readers(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return (member->role_flags & PGRAFT_HA_NO_READERS) == 0 || member->id == document->primary;
}

Datum
pgraft_sql_connection_string(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document = pgraft_require_document();
	char	   *mode = pgraft_has_argument(fcinfo, 0) ? text_to_cstring(PG_GETARG_TEXT_PP(0)) : pstrdup("any");
	bool		one = strcmp(mode, "primary") == 0;
	bool		for_writes = strcmp(mode, "read-write") == 0;
	StringInfoData hosts;
	StringInfoData ports;
	StringInfoData text;
	int			i;

	if (!one && strcmp(mode, "any") != 0 && strcmp(mode, "read-write") != 0 &&
		strcmp(mode, "standby") != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("unrecognized mode \"%s\"", mode),
				 errhint("Use \"any\", \"read-write\", \"standby\" or \"primary\".")));
	initStringInfo(&hosts);
	initStringInfo(&ports);
	initStringInfo(&text);
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (one ? member->id != document->primary :
			!for_writes && !has_readers(document, member))
			continue;
		appendStringInfo(&hosts, "%s%s", hosts.len > 0 ? "," : "", member->host);
		appendStringInfo(&ports, "%s%u", ports.len > 0 ? "," : "", member->port);
	}
	if (hosts.len == 0)
		PG_RETURN_NULL();
	appendStringInfoString(&text, "host=");
	append_value(&text, hosts.data);
	appendStringInfo(&text, " port=%s", ports.data);
	if (for_writes)
		appendStringInfoString(&text, " target_session_attrs=read-write");
	else if (strcmp(mode, "standby") == 0)
		appendStringInfoString(&text, " target_session_attrs=prefer-standby");
	if (!one)
		appendStringInfoString(&text, CLIENT_TIMEOUTS);
	PG_RETURN_TEXT_P(cstring_to_text(text.data));
}
