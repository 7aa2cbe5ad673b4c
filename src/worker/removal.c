/*-------------------------------------------------------------------------
 *
 * removal.c
 *	  Hosts the check of membership changes (src/policy/removal.c) on the leader, and words its refusals.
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

#include "internal.h"

static PgraftRemovalInput observe(const PgraftNode *node);
static void describe_refusal(PgraftRemovalVerdict verdict, raft_id cause, char *detail, size_t size);
static const char *describe_absence(const PgraftHaDocument *document, raft_id id);

PgraftResult
pgraft_admit_removal(PgraftNode *node, PgraftOperation *op, const struct raft_change *changes, int n,
					 char *detail, size_t size)
{
	PgraftRemovalInput input = observe(node);
	raft_time	since = op->removal.since;
	PgraftRemovalVerdict verdict;

	if (n == 0 || (op->argument2 & PGRAFT_REMOVAL_FORCED) != 0)
		return PGRAFT_RESULT_OK;
	input.changes = changes;
	input.n_changes = n;
	input.patience = Min(input.patience, op->timeout / 3);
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
	return verdict == PGRAFT_REMOVAL_LOSES_MAJORITY ? PGRAFT_RESULT_LOSES_MAJORITY :
		PGRAFT_RESULT_LOSES_COMMITS;
}

void
pgraft_promotion_step(PgraftNode *node)
{
	static PgraftRemovalCheck check;
	PgraftRemovalInput input = observe(node);
	struct raft_change change;
	raft_index	index;

	if (node->raft != NULL && !node->installing && pgraft_has_min_format_version() &&
		pgraft_choose_promotion(&check, &input, &change))
		(void) raft_change_membership(node->raft, &change, 1, &index);
}

bool
pgraft_read_ha_command(const struct raft_entry *entry, PgraftHaCommand *command)
{
	PgraftCommand outer;

	return pgraft_command_decode(entry->data, entry->length, &outer) && outer.kind == PGRAFT_COMMAND_HA &&
		pgraft_ha_command_decode(command, (const unsigned char *) outer.value, outer.value_length);
}

bool
pgraft_proposal_must_wait(const PgraftNode *node, const unsigned char *data, size_t length)
{
	struct raft_entry entry = {.data = data, .length = length};
	PgraftHaCommand command;

	return pgraft_read_ha_command(&entry, &command) &&
		pgraft_undermines_removal(raft_get_config(node->raft), &command);
}

/* Returns the input of a check, without the changes. */
static PgraftRemovalInput
observe(const PgraftNode *node)
{
	PgraftRemovalInput input = {
		.raft = node->raft, .document = pgraft_ha_state_document(), .read_command = pgraft_read_ha_command,
		.now = node->now, .election_timeout = (raft_time) pgraft_election_timeout,
		.patience = (raft_time) pgraft_election_timeout
	};

	return input;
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
				 describe_absence(pgraft_ha_state_document(), cause));
}

static const char *
describe_absence(const PgraftHaDocument *document, raft_id id)
{
	if (pgraft_ha_find_replacement(document, id) != NULL)
		return "is being replaced";
	return pgraft_ha_is_about_to_stop(pgraft_ha_known_member(document, id)) ?
		"is being restarted or repaired" : "does not answer or lags behind";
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
