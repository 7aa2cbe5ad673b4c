/*-------------------------------------------------------------------------
 *
 * restore.c
 *	  SQL functions that order a restore to a point in time, and cancel it (src/document/orders.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/restore.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/version.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_order_restore);
PG_FUNCTION_INFO_V1(pgraft_sql_cancel_restore);

/* Orders the restore for a member that may be stopped.  A member cancels what it has not requested. */
Datum
pgraft_sql_order_restore(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_ORDER_RESTORE);
	if (document->format_version < PGRAFT_SINCE_RESTORE_ORDERS)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("a restore cannot be ordered until all members are upgraded"),
				 errhint("Complete the rolling upgrade.")));
	pgraft_argument_required(fcinfo, 0, "node_id");
	pgraft_argument_required(fcinfo, 1, "token");
	command.member = pgraft_argument_node_id(fcinfo, 0);
	command.as.order_restore.token = (uint64) PG_GETARG_INT64(1);
	command.as.order_restore.previous = document->order.token;
	pgraft_propose_ha_command(document, &command, pgraft_audit("restore", command.member, NULL));
	PG_RETURN_VOID();
}

Datum
pgraft_sql_cancel_restore(PG_FUNCTION_ARGS)
{
	PgraftHaCommand command;
	PgraftHaDocument *document;

	pgraft_require_role(fcinfo, "pgraft_admin");
	document = pgraft_begin_ha_command(&command, PGRAFT_HA_CANCEL_RESTORE);
	if (document->format_version < PGRAFT_SINCE_RESTORE_ORDERS)
		PG_RETURN_BOOL(false);

	/* this server may be behind, so the leader is asked in any case */
	command.as.cancel_restore.token = document->order.token;
	if (pgraft_ha_propose(&command, pgraft_audit("cancel_restore", document->order.member, NULL), 0) == PGRAFT_HA_DONE)
		PG_RETURN_BOOL(true);
	if (pgraft_ha_restoring_member(pgraft_copy_document()) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("another restore was ordered in the meantime"),
				 errhint("To cancel that one, repeat the command.")));
	PG_RETURN_BOOL(false);
}
