/*-------------------------------------------------------------------------
 *
 * sim_store.c
 *	  The key-value store of a member: the real rules, history and timers of src/store.
 *
 * Only a run of the store has one.  There each command of a client carries a command of the store in
 * place of its padding, and the store is a part of snapshots and of the state hash.  The leader
 * proposes the end of leases by its own clock, as src/worker/expire.c does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "sim_store.h"

#define HISTORY_PAGES 1

/* The process starts. */
void
sim_store_begin(const SimWorld *world, SimNode *node)
{
	sim_store_end(node);
	if (!world->options->store)
		return;
	node->store = sim_alloc(sizeof(SimStore));
	node->store->array = array_store_new(HISTORY_PAGES);
}

void
sim_store_end(SimNode *node)
{
	if (node->store != NULL)
		array_store_free(node->store->array);
	free(node->store);
	node->store = NULL;
}

static void
count_expiry(SimWorld *world, const SimNode *node, const PgraftStoreCommand *command, int status)
{
	PgraftLease lease;

	if (status == PGRAFT_STORE_DONE)
		SIM_COUNT(world, expiries);
	else if (pgraft_store_find_lease(&node->store->array->store, command->number, &lease))
		SIM_COUNT(world, void_expiries);
}

/* After sim_machine_apply(), unless the entry was a duplicate. */
void
sim_store_apply(SimWorld *world, SimNode *node, const struct raft_entry *entry)
{
	static PgraftItem items[PGRAFT_WRITE_MAX_ITEMS];
	PgraftStoreCommand change;
	PgraftStoreResult result;
	SimCommand	command;
	uint64		state[3];

	if (node->store == NULL || entry->type != RAFT_ENTRY_NORMAL || entry->length < SIM_COMMAND_BYTES)
		return;
	if (!pgraft_store_decode(entry->data + SIM_COMMAND_BYTES, entry->length - SIM_COMMAND_BYTES,
							 &change, items))
	{
		sim_violation(world, "store", "member %u cannot decode entry %lu", node->id, entry->index);
		return;
	}
	node->store->array->now = sim_node_clock(world, node);
	pgraft_store_apply(&node->store->array->store, &change, &result);
	if (sim_command_decode(entry, &command))
		node->store->results[command.client] = result;
	else if (entry->index > world->expiry_counted)
	{
		world->expiry_counted = entry->index;
		count_expiry(world, node, &change, result.status);
	}
	state[0] = array_store_digest(node->store->array, true);
	state[1] = (uint64) result.status;
	state[2] = result.number;
	node->machine.chain = sim_hash(node->machine.chain, state, sizeof(state));
}

/* Returns the length.  Without a buffer it only measures. */
size_t
sim_store_save(const SimNode *node, unsigned char *buffer)
{
	size_t		length;

	if (node->store == NULL)
		return 0;
	length = array_store_save(node->store->array, buffer);
	if (buffer != NULL)
		memcpy(buffer + length, node->store->results, sizeof(node->store->results));
	return length + sizeof(node->store->results);
}

/* Returns the bytes that it has taken. */
size_t
sim_store_load(SimWorld *world, SimNode *node, const unsigned char *buffer)
{
	size_t		length;

	if (node->store == NULL)
		return 0;
	node->store->array->now = sim_node_clock(world, node);
	length = array_store_load(node->store->array, buffer);
	memcpy(node->store->results, buffer + length, sizeof(node->store->results));
	SIM_ADD(world, leases_loaded, node->store->array->expiry.n_timers);
	return length + sizeof(node->store->results);
}

/* These commands belong to no session. */
void
sim_store_expire(SimWorld *world, SimNode *node)
{
	static const SimCommand nobody = {.client = SIM_MAX_CLIENTS};
	struct raft_status status = {0};
	PgraftStoreCommand expire;

	if (node->store == NULL)
		return;
	if (node->install_pending == 0)
		raft_status(node->raft, &status);
	while (pgraft_expiry_next(&node->store->array->expiry, &status, sim_node_clock(world, node),
							  world->settings.params.election_timeout_ms, &expire))
	{
		struct raft_proposal proposal = {SIM_COMMAND_BYTES + pgraft_store_encoded_size(&expire), NULL};
		unsigned char *payload = sim_alloc(proposal.length);
		raft_index	index;
		raft_term	term;
		int			result;

		pgraft_store_encode(&expire, payload + sim_command_encode(&nobody, 0, payload));
		proposal.data = payload;
		result = raft_propose(node->raft, &proposal, 1, &index, &term);
		sim_trace(world, "EXPIRE at %u: lease %lu, renewal %lu: %s", node->id, expire.number, expire.renewal,
				  raft_error_text(result));
		free(payload);
	}
}

/* Returns the earlier of that and the store's deadline. */
raft_time
sim_store_deadline(const SimNode *node, raft_time deadline)
{
	if (node->store == NULL)
		return deadline;
	return Min(deadline, pgraft_expiry_deadline(&node->store->array->expiry));
}

/* When the clients have stopped, all leases must end.  Returns NULL, or what is missing. */
const char *
sim_store_leases_left(SimWorld *world)
{
	const SimNode *leader = sim_leader(world);
	PgraftLease lease;

	if (!world->options->store)
		return NULL;
	return leader == NULL || pgraft_store_next_lease(&leader->store->array->store, 0, &lease) ?
		"a lease does not end" : NULL;
}
