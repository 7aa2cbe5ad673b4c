/*-------------------------------------------------------------------------
 *
 * upgrade.c
 *	  Applies the commands of a major upgrade, and of the way back from it.
 *
 * Why GO_BACK loses no commit: while upgraded_lsn is set, a primary commits no client's transaction
 * (src/hooks/precommit.c).  It first proposes FIRST_WRITE (writes.c).  The log orders the two commands, and
 * whichever comes second has no effect.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/upgrade.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

bool
pgraft_ha_old_data_suffices(const PgraftHaDocument *document, uint64 system_identifier, uint64 lsn)
{
	return system_identifier == document->old_identifier && document->upgraded_lsn != 0 &&
		lsn >= document->upgraded_lsn;
}

/*
 * A forced promotion leaves the primary alone in its sync set, whatever the mode.  Prepared standbys are
 * awaited.
 */
PgraftHaResult
pgraft_ha_apply_upgrade(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaUpgradeCommand *args = &command->as.upgrade;
	PgraftHaMember *kept = pgraft_ha_find_member(document, args->kept);

	pgraft_ha_begin_epoch(document, command, PGRAFT_EPOCH_UPGRADE, PGRAFT_HA_CAUSE_OPERATOR, args->reason);
	document->force_target = command->member;
	document->keeps_sync = args->has_standbys && document->mode == PGRAFT_HA_STRICT;
	document->old_identifier = document->system_identifier;
	document->upgraded_lsn = args->lsn;
	if (kept != NULL && document->format_version >= PGRAFT_SINCE_SURVEYS)
		kept->is_kept = true;
	*why = "a new epoch begins: the primary has been upgraded";
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_go_back(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	if (!pgraft_ha_old_data_suffices(document, command->as.go_back.system_identifier,
									 command->as.go_back.lsn))
	{
		*why = "the member lacks commits, or has another database";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_ha_begin_epoch(document, command, PGRAFT_EPOCH_GO_BACK, PGRAFT_HA_CAUSE_OPERATOR,
						  command->as.go_back.reason);
	document->force_target = command->member;
	*why = "a new epoch begins: the cluster rolls back to the data from before the upgrade";
	return PGRAFT_HA_DONE;
}
