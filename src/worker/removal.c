/*-------------------------------------------------------------------------
 *
 * removal.c
 *	  Hosts the rule for removals (src/policy/removal.c) on the leader, and words its refusals.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/removal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/settings.h"
#include "pgraft/version.h"

#include "internal.h"

static void describe_refusal(PgraftRemovalVerdict verdict, raft_id cause, char *detail, size_t size);

PgraftResult
pgraft_admit_removal(PgraftNode *node, PgraftOperation *op, const struct raft_change *changes, int n,
					 char *detail, size_t size)
{
	PgraftRemovalInput input = {
		.raft = node->raft, .document = pgraft_ha_state_document(), .changes = changes, .n_changes = n,
		.now = node->now, .election_timeout = (raft_time) pgraft_election_timeout,
		.patience = Min((raft_time) pgraft_election_timeout, op->timeout / 3)
	};
	raft_time	since = op->removal.since;
	PgraftRemovalVerdict verdict;

	if (n == 0 || (op->argument2 & PGRAFT_REMOVAL_FORCED) != 0)
		return PGRAFT_RESULT_OK;
	verdict = pgraft_check_removal(&op->removal, &input);
	if (verdict == PGRAFT_REMOVAL_ALLOWED)
		return PGRAFT_RESULT_OK;
	if (verdict == PGRAFT_REMOVAL_UNDECIDED)
	{
		/* a read makes the members answer before the next heartbeat */
		if (op->removal.since != since)
			(void) raft_read(node->raft, pgraft_operation_token(op));
		return PGRAFT_RESULT_BUSY;
	}
	describe_refusal(verdict, op->removal.cause, detail, size);

	/* an older member shows only the detail, and cannot pass the flag on */
	if (pgraft_operation_is_remote(op) &&
		pgraft_contact(node, op->peer)->format_version < PGRAFT_SINCE_REPLACEMENTS)
		snprintf(detail + strlen(detail), size - strlen(detail),
				 "  To insist, connect to member %u, and set pgraft.force_removal.", node->identity.node_id);
	return verdict == PGRAFT_REMOVAL_LOSES_MAJORITY ? PGRAFT_RESULT_LOSES_MAJORITY :
		PGRAFT_RESULT_LOSES_COMMITS;
}

static void
describe_refusal(PgraftRemovalVerdict verdict, raft_id cause, char *detail, size_t size)
{
	if (verdict == PGRAFT_REMOVAL_LOSES_COMMITS)
		snprintf(detail, size, "Member %u may have the only copy of acknowledged commits.", cause);
	else if (verdict == PGRAFT_REMOVAL_LOSES_PRIMARY)
		snprintf(detail, size, "Member %u is the primary, and %s.", cause,
				 pgraft_ha_state_document()->paused ? "the cluster is paused" : "no other member may take over");
	else
		snprintf(detail, size, "The remaining voters need member %u for a majority, but it %s.", cause,
				 pgraft_ha_is_about_to_stop(pgraft_ha_known_member(pgraft_ha_state_document(), cause)) ?
				 "is being restarted or repaired" : "does not answer or lags behind");
}

int
pgraft_record_replacement(PgraftNode *node, PgraftOperation *op, raft_id id)
{
	PgraftHaCommand command;
	StringInfoData buffer;
	struct raft_proposal proposal;
	raft_term	term;
	int			result;

	if (!pgraft_replacement_command(pgraft_ha_state_document(), raft_get_config(node->raft), id,
									(op->argument2 & PGRAFT_REMOVAL_REPLACES) != 0, &command))
		return RAFT_OK;

	/* the change of members must be able to follow at once */
	if (!raft_config_committed(node->raft) ||
		(op->phase == PGRAFT_PHASE_WAITING && !pgraft_operation_set_proposed(op)))
		return RAFT_E_BUSY;
	initStringInfo(&buffer);
	pgraft_ha_encode_entry(&buffer, &command);
	proposal = (struct raft_proposal) {(size_t) buffer.len, (const unsigned char *) buffer.data};
	result = raft_propose(node->raft, &proposal, 1, &op->index, &term);
	pfree(buffer.data);
	return result;
}
