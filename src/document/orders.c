/*-------------------------------------------------------------------------
 *
 * orders.c
 *	  Applies the order to restore the cluster to a point in time, and its end.
 *
 *	order		event									becomes
 *	none		ORDER_RESTORE							STANDS
 *	STANDS		ORDER_RESTORE of the same member		STANDS, with the new token
 *	STANDS		CANCEL_RESTORE, TAKEOVER				CANCELLED
 *	STANDS		its member is removed or replaced		CANCELLED
 *	STANDS		FORCE of a restore, with its token		CARRIED_OUT
 *
 * No client can commit while an order stands (src/hooks/restore_order.c), and no restore begins its epoch
 * without one.  The log orders a cancellation and that FORCE, and whichever comes second has no effect.
 * Failovers and switchovers continue meanwhile, so a cancellation gives the writes back at once.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/orders.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

uint32
pgraft_ha_restoring_member(const PgraftHaDocument *document)
{
	return document->order.state == PGRAFT_ORDER_STANDS ? document->order.member : 0;
}

PgraftHaResult
pgraft_ha_apply_order_restore(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaOrderRestoreCommand *args = &command->as.order_restore;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	PgraftHaOrder *order = &document->order;

	if (args->token == 0)
	{
		*why = "the order has no token";
		return PGRAFT_HA_REFUSED;
	}
	if (order->state == PGRAFT_ORDER_STANDS && order->member != command->member)
	{
		*why = "another member is restoring the cluster";
		return PGRAFT_HA_REFUSED;
	}
	if (order->state == PGRAFT_ORDER_STANDS && order->token == args->token)
		return PGRAFT_HA_UNCHANGED;
	if (order->token != args->previous || member->order_token == args->token)
	{
		*why = "that order has ended, or another has come since";
		return PGRAFT_HA_STALE;
	}
	order->state = PGRAFT_ORDER_STANDS;
	order->member = command->member;
	order->token = member->order_token = args->token;
	*why = "an operator has ordered a restore: clients cannot commit until it ends";
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_cancel_restore(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	if (document->order.token != command->as.cancel_restore.token ||
		document->order.state == PGRAFT_ORDER_CARRIED_OUT)
	{
		*why = "that order was carried out or replaced";
		return PGRAFT_HA_STALE;
	}
	if (document->order.state != PGRAFT_ORDER_STANDS)
		return PGRAFT_HA_UNCHANGED;
	pgraft_ha_cancel_order(document);
	*why = "the restore was cancelled: clients can commit again";
	return PGRAFT_HA_DONE;
}

void
pgraft_ha_cancel_order(PgraftHaDocument *document)
{
	if (document->order.state == PGRAFT_ORDER_STANDS)
		document->order.state = PGRAFT_ORDER_CANCELLED;
}

bool
pgraft_ha_carry_out_order(PgraftHaDocument *document, const PgraftHaCommand *force)
{
	if (pgraft_ha_restoring_member(document) != force->member ||
		document->order.token != force->as.force.token)
		return false;
	document->order.state = PGRAFT_ORDER_CARRIED_OUT;
	return true;
}
