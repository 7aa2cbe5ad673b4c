/*-------------------------------------------------------------------------
 *
 * unhealthy.c
 *	  Faults of members, and the resignation of an unhealthy primary.
 *
 * One report is enough after a resignation.  The primary has every commit that was acknowledged
 * before its promotion, and states where the last commit that it acknowledged itself ends.  A
 * member with its WAL up to that position therefore has all of them.  If the primary has
 * acknowledged none, the WAL that it was chosen with is enough.  So even a new primary that no
 * standby ever reached can be replaced.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/unhealthy.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

static bool is_known_fault(const PgraftHaDocument *document, int fault);

PgraftHaResult
pgraft_ha_apply_fault(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	int			fault = command->as.fault.fault;

	if (fault != PGRAFT_HA_CAUSE_NONE && !is_known_fault(document, fault))
	{
		*why = "this release does not know the fault";
		return PGRAFT_HA_REFUSED;
	}
	if (member->fault == fault)
		return PGRAFT_HA_UNCHANGED;
	member->fault = fault;
	*why = fault == PGRAFT_HA_CAUSE_NONE ? "a member can work as the primary again" :
		"a member cannot work as the primary: see pgraft_health";
	(void) pgraft_ha_settle(document);
	return PGRAFT_HA_DONE;
}

/* Returns whether the cause is a fault that every member knows.  An older one would refuse the command. */
static bool
is_known_fault(const PgraftHaDocument *document, int fault)
{
	return pgraft_ha_is_fault(fault) &&
		(fault < PGRAFT_HA_CAUSE_NO_SESSIONS || document->format_version >= PGRAFT_SINCE_LOGINS);
}

PgraftHaResult
pgraft_ha_apply_resign(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaResignCommand *args = &command->as.resign;
	bool		lacks_standbys = args->fault == PGRAFT_HA_CAUSE_NO_STANDBYS &&
		document->format_version >= PGRAFT_SINCE_LAST_STANDBY;

	if (!lacks_standbys && !is_known_fault(document, args->fault))
	{
		*why = "this release does not know the fault";
		return PGRAFT_HA_REFUSED;
	}
	if (!lacks_standbys)
		pgraft_ha_find_member(document, command->member)->fault = args->fault;
	pgraft_ha_begin_epoch(document, command, PGRAFT_EPOCH_FAILOVER, args->fault,
						  pgraft_ha_cause_text(args->fault));
	pgraft_ha_current_entry(document)->duration = Max(args->unhealthy_for, 0);
	document->resigned = true;
	document->acknowledged_lsn = args->acknowledged_lsn;
	if (args->successor != command->member && pgraft_ha_known_member(document, args->successor) != NULL)
		document->successor = args->successor;
	*why = "a new epoch begins: the primary is unhealthy and has stepped down";
	return PGRAFT_HA_DONE;
}
