/*-------------------------------------------------------------------------
 *
 * slots.c
 *	  Waits for the consumers of logical replication slots, and carries the slots over.
 *
 * The pg_upgrade of PostgreSQL 15 and 16 drops them, and a new slot cannot decode the old WAL.
 * So a slot is created again only if its consumer has confirmed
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
#include "provision/provision.h"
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

/* A consumer that confirms at intervals is measured again this long after a confirmation. */
#define MEASURE_AGAIN_MS 1000

/*
 * A slot without a connected consumer may have one that polls.  If its loss is accepted, it gets this
 * long.
 */
#define POLLER_MS 15000

static char *await_slots(const CtlOptions *options, PGconn *connection, CtlWait *wait);
static bool await_slot(PGconn *connection, const char *conninfo, const Slot *slot,
					   const char *end, CtlWait *wait);
static bool is_drained(const char *conninfo, const Slot *slot, const CtlWait *wait);
static Slot *slot_in_row(const PGresult *rows, int row);
static bool is_named(const char *name);
static bool accept_loss(bool is_accepted, const char *name, const char *reason);

/* the slots whose possible loss the user has seen, as ", a, b," */
static const char *named = "";

/* those of them that nobody has read within POLLER_MS, and that get no more time */
static CtlList abandoned = {0};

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
						  "A slot with undelivered changes makes the upgrade fail.");
}

int64
ctl_measure_consumers(const CtlOptions *options, PGconn *connection)
{
	int64		longest = 0;

	if (ctl_value(ctl_query(connection, "SELECT 1" LOGICAL_SLOTS " LIMIT 1", 0, NULL, NULL)) == NULL)
		return 0;
	ctl_progress("Measuring how long the consumers of logical slots take ...\n");
	for (int round = 0; round < 2; round++)
	{
		CtlWait		total = ctl_begin_wait(NULL, CTL_NO_LIMIT, MEASURE_AGAIN_MS);
		CtlWait		wait;
		const CtlListCell *last_abandoned = abandoned.tail;
		const char *late;

		if (round > 0)
			(void) ctl_keep_waiting(&total);
		wait = ctl_begin_wait(NULL, CTL_SECONDS(options->timeout_seconds), CTL_POLL_MS);
		late = await_slots(options, connection, &wait);
		if (late != NULL || abandoned.tail == last_abandoned)
			longest = Max(longest, ctl_waited_ms(&total));
		if (late == NULL)
			continue;
		pg_log_warning("the consumer of logical replication slot \"%s\" needs more than %d s to confirm a change",
					   late, options->timeout_seconds);
		pg_log_warning_hint("Raise --timeout, or the upgrade will probably give up.");
		return longest;
	}
	ctl_progress("The pause includes about %d s for these consumers.\n", (int) ((longest + 500) / 1000));
	return longest;
}

bool
ctl_await_consumers(const CtlOptions *options, PGconn *hold, CtlWait *wait)
{
	const char *late;

	if (ctl_value(ctl_query(hold, "SELECT 1" LOGICAL_SLOTS " LIMIT 1", 0, NULL, NULL)) == NULL)
		return true;
	ctl_progress("Waiting for the consumers of logical slots ...\n");

	/* flushes asynchronous commits */
	PQclear(ctl_try_query(hold, "CHECKPOINT", 0, NULL, ctl_seconds_left(wait)));
	if (PQstatus(hold) != CONNECTION_OK || ctl_is_silent(hold))
		return ctl_fail("could not write a checkpoint while the clients were paused: %s", ctl_reason(hold));
	late = await_slots(options, hold, wait);
	if (late == NULL)
		return true;
	pg_log_error("the consumer of logical replication slot \"%s\" has not confirmed all changes in time", late);
	pg_log_error_detail("The server was not stopped.");
	pg_log_error_hint("Let the consumer confirm sooner, raise --timeout of this command and of each proxy, or drop the slot.  Then retry the command.");
	return false;
}

/*
 * Waits until the slots have delivered the WAL that is flushed now.  Returns the name of one that has not, or
 * NULL.  Before version 17, a slot whose loss the plan has named does not count.
 */
static char *
await_slots(const CtlOptions *options, PGconn *connection, CtlWait *wait)
{
	PGresult   *rows = ctl_query(connection, "SELECT slot_name, plugin, two_phase, database,"
								 " pg_catalog.pg_current_wal_flush_lsn()" LOGICAL_SLOTS " ORDER BY 1", 0, NULL, NULL);
	CtlWait		for_pollers = ctl_begin_wait(NULL, Min(ctl_wait_left_ms(wait), POLLER_MS), CTL_POLL_MS);

	for (int i = 0; i < PQntuples(rows); i++)
	{
		char	   *name = PQgetvalue(rows, i, 0);
		bool		may_be_lost = is_named(name) && PQserverVersion(connection) < 170000;

		if (ctl_list_has_text(&abandoned, name) ||
			await_slot(connection, ctl_running_conninfo(options), slot_in_row(rows, i),
					   PQgetvalue(rows, i, 4), may_be_lost ? &for_pollers : wait))
			continue;
		if (!may_be_lost)
			return name;
		ctl_list_add_text(&abandoned, name);
	}
	return NULL;
}

/*
 * Waits until the consumer has confirmed `end`, or its last change: many confirm nothing else.  Returns
 * whether it has.
 */
static bool
await_slot(PGconn *connection, const char *conninfo, const Slot *slot, const char *end, CtlWait *wait)
{
	const char *parameters[] = {slot->values[0], end};
	const char *checked = "";

	wait->what = psprintf("the consumer of slot \"%s\"", slot->values[0]);
	for (;;)
	{
		int			code;
		char	   *position = ctl_value(ctl_query(connection, "SELECT confirmed_flush_lsn" LOGICAL_SLOTS
												   " AND slot_name = $1 AND confirmed_flush_lsn < $2", 2, parameters, &code));

		if (position == NULL)
			return code == CTL_OK;
		if (strcmp(position, checked) != 0 && is_drained(conninfo, slot, wait))
			return true;
		if (!ctl_keep_waiting(wait))
			return false;
		checked = position;
	}
}

/*
 * Returns whether a slot is known to have no undelivered change.  It reads a copy, because the slot may
 * be in use.
 */
static bool
is_drained(const char *conninfo, const Slot *slot, const CtlWait *wait)
{
	PGconn	   *connection = ctl_connect_within(ctl_with_option(conninfo, "dbname", slot->database), CTL_ANSWER_SECONDS);
	int			seconds = ctl_seconds_left(wait);
	const char *copy[] = {psprintf("pgraft_upgrade%d", PQbackendPID(connection)), slot->values[1]};
	PGresult   *change = NULL;
	bool		drained;

	if (ctl_succeeded(ctl_try_query(connection, "SELECT pg_catalog.pg_copy_logical_replication_slot($1, $2, true)", 2,
									(const char *[]) {slot->values[0], copy[0]}, seconds)))
		change = ctl_try_query(connection, FIRST_CHANGE, 2, copy, seconds);
	drained = PQresultStatus(change) == PGRES_TUPLES_OK && PQntuples(change) == 0;
	PQclear(change);
	PQfinish(connection);
	return drained;
}

/* Returns the slot of a row that begins with its name, plugin, two_phase and database. */
static Slot *
slot_in_row(const PGresult *rows, int row)
{
	Slot	   *slot = pg_malloc(sizeof(Slot));

	for (size_t column = 0; column < lengthof(slot->values); column++)
		slot->values[column] = PQgetvalue(rows, row, (int) column);
	slot->database = PQgetvalue(rows, row, lengthof(slot->values));
	return slot;
}

/*
 * From version 17 on, a slot without changes is advanced instead.  pg_upgrade would take the transactions
 * that the shutdown has rolled back for undelivered.
 */
bool
ctl_read_logical_slots(const CtlOptions *options, const char *endpoint, CtlList *slots)
{
	PGconn	   *connection = ctl_connect_string(endpoint);
	PGresult   *rows = connection == NULL ? NULL :
		ctl_query(connection, "SELECT slot_name, plugin, two_phase, database" LOGICAL_SLOTS " ORDER BY 1", 0, NULL, NULL);
	bool		are_dropped = PQserverVersion(connection) < 170000;
	bool		done = rows != NULL;

	PQfinish(connection);
	for (int i = 0; i < PQntuples(rows) && done; i++)
	{
		Slot	   *slot = slot_in_row(rows, i);
		const char *name = slot->values[0];
		PGresult   *change;
		bool		drained;

		connection = ctl_connect_within(ctl_with_option(endpoint, "dbname", slot->database), CTL_LONG_SECONDS);
		change = ctl_try_query(connection, FIRST_CHANGE, 2, slot->values, options->timeout_seconds);
		drained = PQresultStatus(change) == PGRES_TUPLES_OK && PQntuples(change) == 0;
		if (drained && are_dropped)
			ctl_list_add_pointer(slots, slot);
		else if (drained)
			PQclear(ctl_try_query(connection, "SELECT pg_replication_slot_advance($1, pg_current_wal_flush_lsn())",
								  1, &name, options->timeout_seconds));
		else if (are_dropped && PQntuples(change) > 0)
			done = accept_loss(is_named(name), name, "it has undelivered changes");
		else if (are_dropped)
			done = accept_loss(is_named(name) || options->yes, name, ctl_reason(connection));
		PQclear(change);
		PQfinish(connection);
	}
	return done;
}

/* A slot of 15 or 16 fails over, so it becomes a failover slot where PostgreSQL has those. */
bool
ctl_create_logical_slots(const CtlOptions *options, const char *endpoint, const CtlList *slots)
{
	bool		done = true;

	for (const CtlListCell *cell = slots->head; cell != NULL && done; cell = cell->next)
	{
		const Slot *slot = cell->pointer;
		PGconn	   *connection = ctl_connect_within(ctl_with_option(endpoint, "dbname", slot->database), CTL_LONG_SECONDS);
		char	   *create = psprintf("SELECT pg_create_logical_replication_slot($1, $2, false, $3%s)",
									  PQserverVersion(connection) >= 170000 ? ", true" : "");

		done = ctl_succeeded(ctl_try_query(connection, create, lengthof(slot->values), slot->values,
										   options->timeout_seconds)) ||
			accept_loss(is_named(slot->values[0]) || options->yes, slot->values[0], ctl_reason(connection));
		PQfinish(connection);
	}
	return done;
}

/* Returns whether the plan has warned that the slot has no consumer. */
static bool
is_named(const char *name)
{
	return strstr(named, psprintf(", %s,", name)) != NULL;
}

/*
 * Reports a slot that cannot be carried over, as a warning if the user has accepted that.  Returns
 * `is_accepted`.
 */
static bool
accept_loss(bool is_accepted, const char *name, const char *reason)
{
	if (is_accepted)
	{
		pg_log_warning("logical replication slot \"%s\" is lost: %s", name, reason);
		pg_log_warning_detail("Its consumer needs a new slot and a new copy of the data.");
		return true;
	}
	pg_log_error("logical replication slot \"%s\" cannot be carried over: %s", name, reason);
	pg_log_error_hint("Let its consumer catch up, or drop the slot, and retry the command.");
	return false;
}
