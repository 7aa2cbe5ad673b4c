/*-------------------------------------------------------------------------
 *
 * timeouts.c
 *	  The timeouts for which the cluster waits for a silent or an unhealthy primary.
 *
 * The primary records its settings, so that every leader waits equally long.  Each step of the
 * backoff (causes.c) doubles both timeouts.  So a cluster whose trouble moves with the primary role
 * stops failing over.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/timeouts.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

PgraftHaResult
pgraft_ha_apply_timeouts(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaTimeoutsCommand *args = &command->as.timeouts;
	bool		is_same = document->failover_timeout == args->failover_timeout &&
		document->stall_timeout == args->stall_timeout;
	uint32		election_timeout = document->format_version >= PGRAFT_SINCE_LEASE_BOUND &&
		args->election_timeout != 0 ?
		args->election_timeout : document->election_timeout;

	if (args->stall_timeout == 0)
	{
		*why = "the stall timeout is missing";
		return PGRAFT_HA_REFUSED;
	}
	if (is_same && document->election_timeout == election_timeout)
		return PGRAFT_HA_UNCHANGED;
	document->failover_timeout = args->failover_timeout;
	document->stall_timeout = args->stall_timeout;
	document->election_timeout = election_timeout;
	if (!is_same && !args->keeps_backoff)
		document->backoff_steps = 0;
	*why = "the primary's failover timeout and stall timeout apply";
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_forgive(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	if (document->backoff_steps == 0 || document->backoff_steps != command->as.forgive.backoff_steps)
		return PGRAFT_HA_UNCHANGED;
	document->backoff_steps--;
	*why = "the primary has been stable: the raised timeouts are halved";
	return PGRAFT_HA_DONE;
}

raft_time
pgraft_ha_failover_timeout(const PgraftHaDocument *document, raft_time own)
{
	return (document->stall_timeout != 0 ? document->failover_timeout : own) << document->backoff_steps;
}

raft_time
pgraft_ha_stall_timeout(const PgraftHaDocument *document, raft_time own)
{
	return (document->stall_timeout != 0 ? document->stall_timeout : own) << document->backoff_steps;
}
