/*-------------------------------------------------------------------------
 *
 * upgraded.c
 *	  Decides how long an upgraded primary holds its clients, and when any primary announces their writes.
 *
 * FIRST_WRITE ends the lossless way back (src/document/upgrade.c), so it is proposed as late as possible.
 * While clients write, it is repeated once a second, and no commit waits for that (src/document/writes.c).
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
#include "pgraft/role_policy.h"

/* for a command that hangs */
#define MAX_HOLD_MS ((PGRAFT_UPGRADE_HOLD_SECONDS + 5) * 1000)

static bool announces_write(PgraftUpgradePolicy *policy, const PgraftUpgradeInput *input);
static bool all_members_stream(const PgraftHaDocument *document);

PgraftUpgradeActions
pgraft_upgrade_step(PgraftUpgradePolicy *policy, const PgraftUpgradeInput *input)
{
	const PgraftHaDocument *document = input->document;
	PgraftUpgradeActions actions;

	if (policy->recovered_at == 0 || input->in_recovery)
		policy->recovered_at = input->now;
	actions.holds_clients = input->is_locked && input->now - policy->recovered_at < MAX_HOLD_MS;
	actions.first_write.is_idle = !input->wants_to_write && pgraft_ha_asks_for_writes(document);
	actions.first_write.changes = document->changes;
	actions.proposes_first_write = !actions.holds_clients && input->serves &&
		(actions.first_write.is_idle || (input->wants_to_write && announces_write(policy, input)));
	actions.removes_kit = document->system_identifier == input->system_identifier &&
		all_members_stream(document);
	return actions;
}

/* Returns whether to announce a client's commit now.  Only one that waits may delay a switchover. */
static bool
announces_write(PgraftUpgradePolicy *policy, const PgraftUpgradeInput *input)
{
	const PgraftHaDocument *document = input->document;

	return pgraft_ha_awaits_first_write(document, input->announced_at) ||
		(document->phase == PGRAFT_HA_STEADY &&
		 pgraft_policy_may_repeat(&policy->repeated_at, input->now));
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
