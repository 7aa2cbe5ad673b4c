/*-------------------------------------------------------------------------
 *
 * upgraded.c
 *	  Decides how long an upgraded primary holds its clients, and when it announces their first write.
 *
 * FIRST_WRITE ends the lossless way back (src/document/upgrade.c), so it is proposed as late as possible.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/upgraded.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/restore_policy.h"
#include "pgraft/restored.h"

/* for a command that hangs */
#define MAX_HOLD_MS ((PGRAFT_UPGRADE_HOLD_SECONDS + 5) * 1000)

static bool all_members_stream(const PgraftHaDocument *document);

PgraftUpgradeActions
pgraft_upgrade_step(PgraftUpgradePolicy *policy, const PgraftUpgradeInput *input)
{
	const PgraftHaDocument *document = input->document;
	PgraftUpgradeActions actions;

	if (policy->recovered_at == 0 || input->in_recovery)
		policy->recovered_at = input->now;
	actions.holds_clients = input->is_locked && input->now - policy->recovered_at < MAX_HOLD_MS;
	actions.proposes_first_write = !actions.holds_clients && input->serves && input->wants_to_write &&
		pgraft_ha_awaits_first_write(document);
	actions.removes_kit = document->system_identifier == input->system_identifier &&
		all_members_stream(document);
	return actions;
}

/* Returns whether there is a primary, and all other data members stream. */
static bool
all_members_stream(const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		if (document->members[i].state != PGRAFT_HA_MEMBER_STREAMING)
			return false;
	return document->phase == PGRAFT_HA_STEADY;
}
