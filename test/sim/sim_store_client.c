/*-------------------------------------------------------------------------
 *
 * sim_store_client.c
 *	  What the clients ask in a run of the store, and what they hear.
 *
 * test/history/workload.c chooses the calls.  sim_client.c brings commands to the leader, and repeats
 * them until they are acknowledged.  The checker of test/history judges the answers.
 *
 * A client reads changes from any member, as src/sql/kv_changes.c does.  If that member has none, the
 * leader confirms an index, and the member answers when it has applied that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "history.h"
#include "sim_store.h"
#include "workload.h"

#define MAX_ITEMS 8
#define MAX_TURNS 4				/* of waiting for a member that lags */

struct SimStoreClient
{
	Workload	workload;
	Call		call;
	int			member;			/* the slot from which it reads */
	raft_index	confirmed;		/* for the read; 0 = not yet */
	int			turns;
};

/* The shortest lease lasts two election timeouts. */
void
sim_store_clients_begin(SimWorld *world)
{
	for (int i = 0; world->options->store && i < world->settings.n_clients; i++)
	{
		long		ttl = (long) (sim_range(world, 2, 3) * world->election_us);
		char		name[16];

		snprintf(name, sizeof(name), "c%d", i);
		world->clients[i].store = sim_alloc(sizeof(SimStoreClient));
		workload_init(&world->clients[i].store->workload, name, sim_random(world), ttl);
	}
}

void
sim_store_clients_end(SimWorld *world)
{
	for (int i = 0; world->options->store && i < world->settings.n_clients; i++)
	{
		free(world->clients[i].store->call.parts);
		free(world->clients[i].store);
	}
}

static void
record(SimWorld *world, SimStoreClient *client, CallOutcome outcome)
{
	client->call.outcome = outcome;
	client->call.end = outcome == CALL_UNKNOWN ? CALL_NONE : (long) world->now;
	workload_learn(&client->workload, &client->call);
	history_add_call(world->history, &client->call);
	client->call.parts = NULL;
	client->confirmed = 0;
	SIM_COUNT(world, history_operations);
}

/* ----------------------------------------------------------------
 * Changes
 * ----------------------------------------------------------------
 */

static void
add_row(Call *call, const PgraftChange *change)
{
	char		key[CALL_TEXT];
	char		value[CALL_TEXT];

	snprintf(key, sizeof(key), "%.*s", (int) change->key.length, change->key.data);
	snprintf(value, sizeof(value), "%.*s", (int) change->value.length, change->value.data);
	call_add_part(call, change->kind == PGRAFT_CHANGE_PUT ? PART_PUT :
				  change->kind == PGRAFT_CHANGE_EXPIRE ? PART_EXPIRE : PART_DELETE,
				  key, value, (long) change->revision);
}

static PgraftText
text_of(const char *text)
{
	return pgraft_text(text, strlen(text));
}

static void
list_keys(const ArrayStore *array, Call *call)
{
	for (const PgraftKvRecord *entry = array->entries; entry < array->entries + array->n_entries; entry++)
	{
		PgraftChange put = {entry->mod_revision, PGRAFT_CHANGE_PUT, {entry->key, entry->key_length},
		{entry->value, entry->value_length}, false};

		if (pgraft_text_begins_with(put.key, text_of(call->key)))
			add_row(call, &put);
	}
	call->number = (long) array->store.revision;
}

/* False if the history does not have the position. */
static bool
read_history(const ArrayStore *array, Call *call, long limit)
{
	PgraftFeedReader reader;
	PgraftFeedStep step;
	PgraftChange change;
	PgraftKey	key;
	char		value[PGRAFT_FEED_PAGE];

	if (!pgraft_feed_open(&array->feed, array->store.revision, text_of(call->key), (uint64) call->after,
						  (uint64) limit, &reader))
		return false;
	while ((step = pgraft_feed_step(&array->feed, &reader, &change, &key)) < PGRAFT_FEED_END)
	{
		if (step == PGRAFT_FEED_SKIPPED)
			continue;
		pgraft_feed_value(&array->feed, &reader, &change, value);
		change.value.data = value;
		add_row(call, &change);
	}
	call->number = (long) reader.position;
	return step == PGRAFT_FEED_END;
}

/* Returns SIM_OP_READING if the leader must confirm the answer. */
static SimOpState
ask_member(SimWorld *world, SimStoreClient *client)
{
	const SimNode *node = &world->nodes[client->member];
	Call	   *call = &client->call;

	if (!sim_node_running(node) || node->machine.applied < client->confirmed)
		return SIM_OP_IDLE;
	if (call->after == CALL_NONE && client->confirmed != 0)
		list_keys(node->store->array, call);
	else if (call->after == CALL_NONE)
		return SIM_OP_READING;
	else if (client->confirmed == 0 && (uint64) call->after > node->store->array->store.revision)
	{
		SIM_COUNT(world, members_behind);
		return SIM_OP_READING;
	}
	else if (!read_history(node->store->array, call, client->workload.limit))
	{
		SIM_COUNT(world, changes_lost);
		client->workload.position = CALL_NONE;
		client->confirmed = 0;
		return SIM_OP_IDLE;
	}
	else if (call->n_parts == 0 && client->confirmed == 0)
		return SIM_OP_READING;
	if (call->after != CALL_NONE)
	{
		SIM_ADD(world, changes_read, (raft_u64) call->n_parts);
		SIM_ADD(world, quiet_answers, call->n_parts == 0);
		SIM_ADD(world, limited_answers, (uint64) call->number < node->store->array->store.revision);
		SIM_ADD(world, wrapped_answers, node->store->array->feed.head > node->store->array->feed.size);
	}
	record(world, client, CALL_DONE);
	return SIM_OP_IDLE;
}

/* Returns what sim_client.c is to do at the leader. */
SimOpState
sim_store_client_next(SimWorld *world, SimClient *owner)
{
	SimStoreClient *client = owner->store;

	if (client->confirmed != 0 && client->turns++ < MAX_TURNS)
		return ask_member(world, client);
	if (client->confirmed != 0 || !sim_node_running(&world->nodes[client->member]) || sim_chance(world, 200))
		client->member = (int) sim_below(world, (raft_u64) world->settings.n_slots);
	client->confirmed = 0;
	client->turns = 0;
	free(client->call.parts);
	workload_next(&client->workload, (long) world->now, owner == world->clients, &client->call);
	return client->call.kind == CALL_CHANGES ? ask_member(world, client) : SIM_OP_WRITING;
}

/* The leader has answered a read. */
void
sim_store_client_confirmed(SimWorld *world, SimClient *owner, const SimNode *leader)
{
	owner->store->confirmed = leader->machine.applied;
	(void) ask_member(world, owner->store);
}

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

static void
add_item(PgraftStoreCommand *command, const Call *call, const CallPart *part)
{
	PgraftItem *item;

	if (part == call->parts || strcmp(part[-1].key, part->key) != 0)
		command->items[command->n_items++] = (PgraftItem) {.key = text_of(part->key)};
	item = &command->items[command->n_items - 1];
	if (call_part_puts(part))
	{
		item->flags |= PGRAFT_ITEM_PUT;
		item->value = text_of(part->value);
		item->lease = part->kind == PART_PUT_LEASED ? (uint64) call->lease : 0;
	}
	else if (part->kind == PART_IF_REVISION)
	{
		item->flags |= PGRAFT_ITEM_IF_REVISION;
		item->if_revision = (uint64) part->revision;
	}
	else if (part->kind == PART_IF_VALUE)
	{
		item->flags |= PGRAFT_ITEM_IF_VALUE;
		item->if_value = text_of(part->value);
	}
	else
		item->flags |= PGRAFT_ITEM_DELETE;
}

static PgraftStoreCommand
command_of(const Call *call, PgraftItem *items)
{
	static const int kinds[] = {PGRAFT_STORE_WRITE, PGRAFT_STORE_LEASE, PGRAFT_STORE_LOCK, PGRAFT_STORE_RENEW,
	PGRAFT_STORE_RELEASE};
	PgraftStoreCommand command = {.kind = kinds[call->kind], .items = items};

	command.number = call->kind != CALL_WRITE || call->fenced ? (uint64) call->lease : 0;
	command.ttl = (uint32) ((SimTime) call->ttl / SIM_MS);
	command.role = text_of(call->ttl > 0 ? "app" : "");
	if (call->kind == CALL_LOCK)
		items[command.n_items++] = (PgraftItem) {.flags = PGRAFT_ITEM_PUT, .key = text_of(call->key),
												 .value = text_of(call->holder)};
	for (int i = 0; i < call->n_parts; i++)
		add_item(&command, call, &call->parts[i]);
	return command;
}

/* Returns the length.  Without a buffer it only measures. */
size_t
sim_store_client_encode(const SimClient *owner, unsigned char *buffer)
{
	PgraftItem	items[MAX_ITEMS];
	PgraftStoreCommand command = command_of(&owner->store->call, items);

	if (buffer != NULL)
		pgraft_store_encode(&command, buffer);
	return pgraft_store_encoded_size(&command);
}

static void
count_answer(SimWorld *world, const SimStoreClient *client, const PgraftStoreResult *result)
{
	CallKind	kind = client->call.kind;
	bool		done = result->status == PGRAFT_STORE_DONE;

	SIM_ADD(world, multi_key_writes, kind == CALL_WRITE && result->puts + result->deletes > 1);
	SIM_ADD(world, failed_conditions, kind == CALL_WRITE && result->status == PGRAFT_STORE_FAILED);
	SIM_ADD(world, fenced_off, result->status == PGRAFT_STORE_NO_FENCE);
	SIM_ADD(world, locks_granted, kind == CALL_LOCK && result->puts > 0);
	SIM_ADD(world, locks_asked_again, kind == CALL_LOCK && done && result->puts == 0);
	SIM_ADD(world, locks_refused, kind == CALL_LOCK && !done);
	SIM_ADD(world, renewals, kind == CALL_RENEW && done);
	SIM_ADD(world, late_renewals, kind == CALL_RENEW && !done);
	SIM_ADD(world, releases, kind == CALL_RELEASE && done);
}

/* The node has acknowledged the command.  NULL: the run ends without that. */
void
sim_store_client_answered(SimWorld *world, SimClient *owner, const SimNode *node)
{
	SimStoreClient *client = owner->store;
	Call	   *call = &client->call;
	const PgraftStoreResult *result;
	PgraftItem	items[MAX_ITEMS];

	if (node == NULL)
	{
		record(world, client, CALL_UNKNOWN);
		return;
	}
	result = &node->store->results[owner->command.client];
	count_answer(world, client, result);
	if (result->status == PGRAFT_STORE_DONE)
	{
		call->number = call->kind < CALL_RENEW ? (long) result->number : 0;
		record(world, client, CALL_DONE);
	}
	else if (result->status == PGRAFT_STORE_FAILED && call->kind < CALL_RENEW)
	{
		if (call->kind == CALL_WRITE)
			strlcpy(call->key, command_of(call, items).items[result->number].key.data, sizeof(call->key));
		record(world, client, CALL_FAILED);
	}
	else if (result->status == PGRAFT_STORE_LOCKED || result->status == PGRAFT_STORE_LEASE_FULL)
		sim_violation(world, "store", "member %u answers with verdict %d", node->id, result->status);
	else
		record(world, client, CALL_ENDED);
}
