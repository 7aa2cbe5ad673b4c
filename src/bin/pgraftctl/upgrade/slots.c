/*-------------------------------------------------------------------------
 *
 * slots.c
 *	  Carries logical replication slots over from PostgreSQL 15 and 16, whose pg_upgrade drops them.
 *
 * A new slot cannot decode the old WAL.  So a slot is created again only if its consumer has confirmed
 * every change: then it misses nothing.  Any other slot is lost, and its consumer gets an error instead of
 * a gap.  From version 17 on, pg_upgrade itself carries slots over, and refuses one with undelivered
 * changes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/upgrade/slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "upgrade/upgrade.h"

#define LOGICAL_SLOTS " FROM pg_catalog.pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary"

/* Returns a row if the slot $1 has a change.  Its consumer's publications are unknown, so all count. */
#define FIRST_CHANGE \
	"SELECT 1 FROM pg_logical_slot_peek_binary_changes($1, NULL, 1, VARIADIC CASE WHEN $2 <> 'pgoutput' THEN '{}' ELSE" \
	" ARRAY['proto_version', '1', 'messages', 'on', 'publication_names'," \
	" (SELECT coalesce(string_agg(quote_ident(pubname), ','), 'none') FROM pg_publication)] END) LIMIT 1"

typedef struct Slot
{
	const char *values[3];		/* name, plugin and two_phase */
	const char *database;
} Slot;

static bool accept_loss(const CtlOptions *options, const char *name, const char *reason);

/* the slots whose possible loss the user has seen, as ", a, b," */
static const char *named = "";

void
ctl_plan_logical_slots(PGconn *connection)
{
	const char *list = "SELECT pg_catalog.string_agg(slot_name, ', ' ORDER BY slot_name)" LOGICAL_SLOTS " AND active = $1";
	char	   *active = ctl_value(ctl_query(connection, list, 1, (const char *[]) {"t"}, NULL));
	char	   *idle = ctl_value(ctl_query(connection, list, 1, (const char *[]) {"f"}, NULL));

	if (active != NULL)
		ctl_progress("These logical replication slots are kept if their consumers confirm all changes before the shutdown: %s\n", active);
	if (idle == NULL)
		return;
	named = psprintf(", %s,", idle);
	pg_log_warning("these logical replication slots have no consumer now: %s", idle);
	pg_log_warning_detail(PQserverVersion(connection) < 170000 ? "A slot with undelivered changes will be lost." :
						  "A slot with undelivered changes makes pg_upgrade fail.  The upgrade is undone then.");
}

bool
ctl_read_logical_slots(const CtlOptions *options, const char *endpoint, SimplePtrList *slots)
{
	PGconn	   *connection = ctl_connect_string(endpoint);
	PGresult   *rows = connection == NULL ? NULL :
		ctl_query(connection, "SELECT slot_name, plugin, two_phase, database" LOGICAL_SLOTS
				  " AND current_setting('server_version_num')::int < 170000 ORDER BY 1", 0, NULL, NULL);
	bool		done = rows != NULL;

	PQfinish(connection);
	for (int i = 0; i < PQntuples(rows) && done; i++)
	{
		Slot	   *slot = pg_malloc(sizeof(Slot));
		PGresult   *change;

		for (size_t column = 0; column < lengthof(slot->values); column++)
			slot->values[column] = PQgetvalue(rows, i, (int) column);
		slot->database = PQgetvalue(rows, i, lengthof(slot->values));
		connection = ctl_connect_within(ctl_with_option(endpoint, "dbname", slot->database), CTL_LONG_SECONDS);
		change = ctl_try_query(connection, FIRST_CHANGE, 2, slot->values, options->timeout_seconds);
		if (PQresultStatus(change) == PGRES_TUPLES_OK && PQntuples(change) == 0)
			simple_ptr_list_append(slots, slot);
		else
			done = accept_loss(options, slot->values[0], PQntuples(change) > 0 ? "it has undelivered changes" : ctl_reason(connection));
		PQclear(change);
		PQfinish(connection);
	}
	return done;
}

/* A slot of 15 or 16 fails over, so it becomes a failover slot where PostgreSQL has those. */
bool
ctl_create_logical_slots(const CtlOptions *options, const char *endpoint, const SimplePtrList *slots)
{
	bool		done = true;

	for (const SimplePtrListCell *cell = slots->head; cell != NULL && done; cell = cell->next)
	{
		const Slot *slot = cell->ptr;
		PGconn	   *connection = ctl_connect_within(ctl_with_option(endpoint, "dbname", slot->database), CTL_LONG_SECONDS);
		char	   *create = psprintf("SELECT pg_create_logical_replication_slot($1, $2, false, $3%s)",
									  PQserverVersion(connection) >= 170000 ? ", true" : "");

		done = ctl_succeeded(ctl_try_query(connection, create, lengthof(slot->values), slot->values,
										   options->timeout_seconds)) ||
			accept_loss(options, slot->values[0], ctl_reason(connection));
		PQfinish(connection);
	}
	return done;
}

/* Reports a slot that cannot be carried over.  Returns whether the user has accepted that. */
static bool
accept_loss(const CtlOptions *options, const char *name, const char *reason)
{
	if (options->yes || strstr(named, psprintf(", %s,", name)) != NULL)
	{
		pg_log_warning("logical replication slot \"%s\" is lost: %s", name, reason);
		pg_log_warning_detail("Its consumer needs a new slot and a new copy of the data.");
		return true;
	}
	pg_log_error("logical replication slot \"%s\" cannot be carried over: %s", name, reason);
	pg_log_error_hint("Let its consumer catch up, or drop the slot, and retry the command.  --yes accepts the loss of the slot.");
	return false;
}
