/*-------------------------------------------------------------------------
 *
 * ha_sim_log.c
 *	  The consensus log of each server: payloads, batches, snapshots, and the start of the engine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define HEARTBEAT_MS 100
#define SNAPSHOT_ENTRIES 40		/* between two snapshots of a server */
#define ARENA_BYTES (32 * 1024 * 1024)

static PgraftHaCommand commands[MAX_COMMANDS];
static uint32 numbers[MAX_COMMANDS];	/* the payload of each command */
static const Snapshot *snapshots[MAX_CLUSTERS][MAX_ENTRIES];
static uint64 arena[ARENA_BYTES / sizeof(uint64)];
static size_t arena_used;

static void *
allocate(size_t size)
{
	void	   *memory = &arena[arena_used];

	arena_used += size / sizeof(uint64) + 1;
	if (arena_used > lengthof(arena))
		abort();
	return memory;
}

void
reset_logs(void)
{
	arena_used = 0;
	memset(snapshots, 0, sizeof(snapshots));
}

uint32
register_command(World *world, const PgraftHaCommand *command)
{
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand copy = *command;
	uint32		number = world->n_commands + 1;

	if (number == MAX_COMMANDS)
	{
		world->violation = "calm: too many commands are proposed";
		return world->n_commands;
	}
	copy.format_version = world->document.format_version;
	if (copy.time != PGRAFT_WRITES_FOREVER)
		copy.time = (int64) world->now * 1000;
	if (command->kind == 0)
		commands[number] = *command;
	else if (!pgraft_ha_command_decode(&commands[number], bytes, pgraft_ha_command_encode(&copy, bytes)))
		world->violation = "safety: a command cannot be decoded";
	return numbers[number] = world->n_commands = number;
}

const PgraftHaCommand *
command_of(uint32 number)
{
	return &commands[number];
}

bool
read_command(const struct raft_entry *entry, PgraftHaCommand *command)
{
	uint32		number;

	memcpy(&number, entry->data, sizeof(number));
	*command = commands[number];
	return command->kind != 0;
}

struct raft_entry
keep_entry(const struct raft_entry *entry)
{
	struct raft_entry copy = *entry;
	uint32		number;

	if (entry->type == RAFT_ENTRY_NORMAL)
	{
		memcpy(&number, entry->data, sizeof(number));
		copy.data = (const unsigned char *) &numbers[number];
	}
	else if (entry->length > 0)
		copy.data = memcpy(allocate(entry->length), entry->data, entry->length);
	return copy;
}

const Snapshot *
make_snapshot(int cluster, const struct raft_snapshot_meta *meta, const PgraftHaDocument *document)
{
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];
	size_t		length;
	Snapshot   *snapshot;

	if (snapshots[cluster][meta->index] != NULL)
		return snapshots[cluster][meta->index];
	length = pgraft_ha_document_encode(document, bytes);
	snapshot = allocate(sizeof(Snapshot) + length);
	snapshot->meta = *meta;
	snapshot->length = length;
	memcpy(snapshot->bytes, bytes, length);
	return snapshots[cluster][meta->index] = snapshot;
}

const Snapshot *
find_snapshot(int cluster, raft_index index)
{
	return snapshots[cluster][index];
}

static void
append_entry(Log *log, int type, const void *data, size_t length)
{
	struct raft_entry entry = {.index = ++log->last, .term = log->hard_state.term, .type = type};

	entry.data = data;
	entry.length = length;
	log->entries[log->last] = keep_entry(&entry);
}

void
append_takeover(World *world, Server *server, const struct raft_config *config, uint32 steps)
{
	static unsigned char bytes[RAFT_CONFIG_MAX_BYTES];
	PgraftHaCommand command = {.kind = PGRAFT_HA_TAKEOVER, .member = server->id};
	Log		   *log = &server->log;
	uint32		number;

	command.as.takeover.steps = steps;
	command.as.takeover.incarnation = config->index;
	number = register_command(world, &command);
	snapshots[server->cluster][log->snapshot->meta.index] = log->snapshot;
	log->hard_state.term++;
	log->hard_state.vote = 0;
	append_entry(log, RAFT_ENTRY_CONFIG, bytes, raft_config_encode(config, bytes, sizeof(bytes)));
	if (steps > 0)
		append_entry(log, RAFT_ENTRY_NORMAL, &number, sizeof(number));
}

static void
load_snapshot(World *world, Server *server)
{
	const Snapshot *snapshot = server->log.snapshot;

	if (!pgraft_ha_document_decode(&server->worker.document, snapshot->bytes, snapshot->length))
		world->violation = "safety: a snapshot cannot be decoded";
}

int
read_log_entries(void *context, raft_index first, size_t max_entries, size_t max_bytes,
				 struct raft_entry *entries, size_t *n_read)
{
	(void) max_entries;
	(void) max_bytes;
	entries[0] = ((Server *) context)->log.entries[first];
	*n_read = 1;
	return RAFT_OK;
}

/* A snapshot is one chunk. */
static int
read_snapshot(void *context, raft_index index, raft_u64 offset, size_t max_bytes,
			  const unsigned char **data, size_t *n_read, raft_u64 *total)
{
	const Snapshot *snapshot = snapshots[((Server *) context)->cluster][index];

	(void) max_bytes;
	*total = snapshot->length;
	*data = snapshot->bytes + offset;
	*n_read = *total - offset;
	return RAFT_OK;
}

void
restore_engine(World *world, Server *server)
{
	struct raft_callbacks callbacks = {.context = server, .read_entries = read_log_entries,
	.read_snapshot = read_snapshot};
	struct raft_params params = {.id = server->id, .incarnation = server->incarnation};
	struct raft_allocator allocator = allocator_of(server);
	Worker	   *worker = &server->worker;
	const Log  *log = &server->log;
	raft_index	index = 1;
	bool		good;

	params.seed = draw(world, 1, 1000000);
	raft_params_default(&params);
	params.election_timeout_ms = worker->input.election_timeout = server->election_timeout;
	params.heartbeat_interval_ms = worker->input.heartbeat_interval = HEARTBEAT_MS;
	params.max_message_entries = PACKET_ENTRIES;
	params.host_promotes = true;
	good = raft_create(&worker->raft, &params, &allocator, &callbacks) == RAFT_OK &&
		raft_restore_hard_state(worker->raft, &log->hard_state) == RAFT_OK;
	if (good && log->snapshot != NULL)
	{
		const struct raft_snapshot_meta *meta = &log->snapshot->meta;

		good = raft_restore_snapshot(worker->raft, meta) == RAFT_OK &&
			raft_restore_log_start(worker->raft, meta->index, meta->term) == RAFT_OK;
		index = meta->index + 1;
		load_snapshot(world, server);
	}
	for (; good && index <= log->last; index++)
		good = raft_restore_entry(worker->raft, &log->entries[index]) == RAFT_OK;
	if (!good || raft_start(worker->raft, server->clock) != RAFT_OK)
		abort();
}

void
write_batch(World *world, Server *server, const struct raft_update *update)
{
	Log		   *log = &server->log;

	if (server->worker.unflushed == 0 && suffers(world, server, FAULT_DISK))
		server->durable = *log;
	server->worker.unflushed = update->epoch;
	log->hard_state = update->hard_state;
	if (update->truncate_from != 0)
		log->last = update->truncate_from - 1;
	if (update->install != NULL)
	{
		log->snapshot = snapshots[server->cluster][update->install->index];
		if (!update->install_keeps_log)
			log->last = update->install->index;
		load_snapshot(world, server);
		statistics[STAT_SNAPSHOTS]++;
	}
	for (size_t i = 0; i < update->n_entries; i++)
	{
		log->last = update->entries[i].index;
		if (log->last >= MAX_ENTRIES)
			abort();
		log->entries[log->last] = keep_entry(&update->entries[i]);
	}
}

void
compact_log(World *world, Server *server)
{
	struct raft *raft = server->worker.raft;
	struct raft_status status;
	static struct raft_snapshot_meta meta;
	raft_index	first_kept;

	raft_status(raft, &status);
	if (status.applied_index < status.snapshot_index + SNAPSHOT_ENTRIES || server->worker.unflushed != 0 ||
		suffers(world, server, FAULT_DISK) || raft_snapshot_begin(raft, &meta) != RAFT_OK)
		return;
	server->log.snapshot = make_snapshot(server->cluster, &meta, &server->worker.document);
	if (raft_compact(raft, &meta, SNAPSHOT_ENTRIES / 2, &first_kept) != RAFT_OK)
		abort();
}
