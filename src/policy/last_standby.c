/*-------------------------------------------------------------------------
 *
 * last_standby.c
 *	  Decides whether the primary may commit without a standby.
 *
 * It may not while two other members are configured so that they could be its synchronous standby.  Such a
 * cluster usually has no majority when both are down, so commits wait only while replication alone is stuck.
 *
 * Only the configuration counts, and never a member's state.  Otherwise the failure that takes the last
 * standby away would also lift the rule.  sync_set.c applies the result.
 *
 * A primary that may commit alone must not do so because its own large packets are lost: no member could
 * replace it afterwards.  So while its standbys are late, it pads its health messages.  If those are lost,
 * so is all that follows.  It is then silent, and is replaced while the standby still has all commits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/last_standby.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

void
pgraft_policy_count_standbys(Step *step)
{
	const PgraftHaDocument *document = step->document;
	int			standbys = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
		standbys += pgraft_policy_is_regular_standby(step, &document->members[i]);
	step->out->may_commit_alone = step->in->server.commit_alone || standbys < 2;
}

/* A primary without a confirmed commit may have replaced one for that reason, and is the last resort. */
bool
pgraft_policy_tests_large_packets(const Step *step)
{
	return step->out->may_commit_alone && step->in->server.standbys_late &&
		step->in->server.acknowledged_lsn != 0 && step->document->mode == PGRAFT_HA_QUORUM &&
		!step->document->paused && pgraft_policy_is_majority(step, CONNECTED_WITHOUT_SELF);
}

/* A member that joins, or whose site has just got the primary, is a learner only until it gets its vote. */
bool
pgraft_policy_is_regular_standby(const Step *step, const PgraftHaMember *member)
{
	const struct raft_member *configured = raft_config_find(raft_get_config(step->in->raft), member->id);

	return configured != NULL && pgraft_ha_is_regular_standby(step->document, member) &&
		(configured->target_role == RAFT_VOTER ||
		 pgraft_policy_site_role(step->document, configured) == RAFT_VOTER);
}
