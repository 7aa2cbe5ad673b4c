/*-------------------------------------------------------------------------
 *
 * clocks.c
 *	  Hosts the comparison of the wall clocks (clocks.h).
 *
 * The dates arrive with the pings of src/net, so the comparison sends nothing and needs no wakeup of its own.
 * The leader keeps the periods in which the clock of a primary was wrong in the store.  Nobody waits for that
 * write.  If it is refused or lost, the next comparison repeats it.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/clocks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/kv_store.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define COMPARE_MS 1000

static void compare(PgraftNode *node);
static void record_periods(PgraftNode *node);
static void store_periods(PgraftNode *node, const PgraftClockPeriods *periods, uint64 revision);

void
pgraft_clocks_hear(void *context, raft_id peer, raft_time date, raft_time since)
{
	int64		now = pgraft_boottime_us() / 1000;

	pgraft_clock_hear(&pgraft_contact(context, peer)->clock, (int64) date,
					  (int64) (pgraft_monotonic_ms() - since), now);
}

void
pgraft_clocks_step(PgraftNode *node)
{
	static raft_time next = 0;

	/* a new leader must not decide by a comparison from before its election */
	if (node->raft == NULL || (node->now < next && node->notices == 0))
		return;
	next = node->now + COMPARE_MS;
	compare(node);
	if (!node->installing && pgraft_is_leader_here(node) && pgraft_has_min_format_version())
		record_periods(node);
}

static void
compare(PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);
	PgraftClockInput inputs[RAFT_MAX_MEMBERS] = {{.member = node->identity.node_id}};
	int64		before = pgraft_boottime_us() / 1000;
	int64		date = pgraft_unix_us() / 1000;
	int64		now = pgraft_boottime_us() / 1000;
	int			n = 1;

	/* this process may have been stalled between those calls */
	if (now - before > COMPARE_MS)
		return;
	pgraft_clock_hear(&inputs[0].sample, date, now - before, now);
	for (int i = 0; i < config->n_members && n < RAFT_MAX_MEMBERS; i++)
	{
		const PgraftPeerContact *contact;

		if (config->members[i].id == node->identity.node_id)
			continue;
		contact = pgraft_contact(node, config->members[i].id);
		inputs[n].member = contact->id;
		inputs[n].sample = contact->clock;
		inputs[n++].connected_for = contact->up ? (int64) (node->now - contact->up_since) : -1;
	}
	pgraft_clocks_compare(&node->clocks, inputs, n, now);
}

static void
record_periods(PgraftNode *node)
{
	PgraftClockPeriods periods;
	PgraftKvEntry entry;
	bool		exists = pgraft_kv_lookup(PGRAFT_CLOCK_PERIODS_KEY, strlen(PGRAFT_CLOCK_PERIODS_KEY), &entry);

	pgraft_parse_clock_periods(&periods, exists ? entry.value : "");
	if (pgraft_clock_periods_update(&periods, &node->clocks, pgraft_ha_state_document()->primary))
		store_periods(node, &periods, exists ? entry.mod_revision : 0);
}

/* Proposes the list, on the condition that the key still has that revision. */
static void
store_periods(PgraftNode *node, const PgraftClockPeriods *periods, uint64 revision)
{
	char		text[PGRAFT_CLOCK_PERIODS_SIZE];
	PgraftItem	item = {.flags = PGRAFT_ITEM_PUT | PGRAFT_ITEM_IF_REVISION, .if_revision = revision};
	PgraftStoreCommand write = {.kind = PGRAFT_STORE_WRITE, .n_items = 1, .items = &item};
	PgraftCommand command;
	StringInfoData buffer;
	struct raft_proposal proposal;
	uint64		reserved;
	raft_index	index;
	raft_term	term;

	pgraft_format_clock_periods(periods, text);
	item.key = pgraft_text(PGRAFT_CLOCK_PERIODS_KEY, strlen(PGRAFT_CLOCK_PERIODS_KEY));
	item.value = pgraft_text(text, strlen(text));
	command = pgraft_command_of_store(&write);
	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, &command);
	proposal.data = (const unsigned char *) buffer.data;
	proposal.length = (size_t) buffer.len;
	if (pgraft_node_admit_command(node) == PGRAFT_RESULT_OK &&
		pgraft_store_quota_reserve(node, proposal.data, proposal.length, &reserved) == PGRAFT_RESULT_OK &&
		raft_propose(node->raft, &proposal, 1, &index, &term) != RAFT_OK)
		pgraft_store_quota_release(reserved);
}
