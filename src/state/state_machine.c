/*-------------------------------------------------------------------------
 *
 * state_machine.c
 *	  The replicated state machine: applies each command exactly once, with the same
 *	  result on every member.
 *
 * Only the consensus worker calls this file, in the order of the log.  The result
 * depends only on the log, never on a clock, a setting, a random number or the order of
 * a hash table.  The rules of the store are in src/store, and the sessions are in session.c.
 *
 * Rules
 *	- A repeated command (same session, same sequence number) returns the result of its
 *	  first application.
 *	- A member stops at an entry that it cannot decode, because a newer release wrote it.
 *	  Before the cluster has a format version (version.h), all members skip such an entry.
 *
 * What survives a crash: nothing in this file.  The snapshot (state_image.c) and the log
 * restore the state.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/state_machine.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lwlock.h"
#include "utils/memutils.h"

#include "pgraft/bytes.h"
#include "pgraft/ha.h"
#include "pgraft/kv_store.h"
#include "pgraft/session.h"
#include "pgraft/settings.h"

#include "state_internal.h"

/* The terms of PgraftStateCost.  Only their ratios matter. */
#define COST_OF_ENTRY 1100
#define COST_OF_ENTRY_BYTES(n) ((n) * 5 / 2)
#define COST_OF_SEARCH 850
#define COST_OF_LOADED_KEY 300
#define COST_OF_LOADED_BYTE 1

static bool pass_over(uint64 index);
static bool apply_normal(const struct raft_entry *entry, PgraftApplyResult *result);
static bool apply_command(const PgraftCommand *command, PgraftApplyResult *result);
static bool has_taken_effect(const PgraftCommand *command, const PgraftApplyResult *result);
static bool apply_format_version(uint64 format_version);
static bool apply_store(const PgraftCommand *command, PgraftApplyResult *result);
static void answer_older_kind(const PgraftCommand *command, const PgraftStoreResult *outcome,
							  PgraftApplyResult *result);
static void publish(void);

/* The replicated state besides store and sessions */
static StateNumbers state;

static bool is_newer = false;	/* see pgraft_state_is_newer() */

/* Counters of this worker's life */
static PgraftKvStats counters;
static uint64 applied_cost = 0;

/* ----------------------------------------------------------------
 * Applying
 * ----------------------------------------------------------------
 */

void
pgraft_state_clear(void)
{
	pgraft_kv_store_lock();
	pgraft_kv_store_empty();
	pgraft_session_reset();
	memset(&state, 0, sizeof(state));
	pgraft_kv_store_begin(0);
	is_newer = false;
	pgraft_ha_state_reset();
	pgraft_audit_reset();
	publish();
	pgraft_kv_store_unlock();
}

size_t
pgraft_state_prefetch(const struct raft_entry *entries, size_t n)
{
	PgraftText	keys[PGRAFT_KV_PREFETCH_KEYS];
	int			n_keys = 0;
	size_t		i;

	for (i = 0; i < Min(n, lengthof(keys)); i++)
	{
		PgraftCommand command;

		if (entries[i].type != RAFT_ENTRY_NORMAL ||
			!pgraft_command_decode(entries[i].data, entries[i].length, &command) ||
			command.key_length == 0)
			continue;
		keys[n_keys++] = pgraft_text(command.key, command.key_length);
	}
	if (n_keys > 1)
		pgraft_kv_store_prefetch(keys, n_keys);
	return i;
}

/*
 * An entry at or below the applied index has been applied, perhaps by the
 * snapshot; it is reported as a duplicate and changes nothing.
 */
bool
pgraft_state_apply(const struct raft_entry *entry, PgraftApplyResult *result)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool applied = true;
	volatile bool caught = false;
	uint64		searches = pgraft_kv_store_searches();

	memset(result, 0, sizeof(*result));
	result->index = entry->index;
	if (entry->index <= state.applied_index)
	{
		result->duplicate = true;
		return true;
	}

	pgraft_kv_store_lock();
	if (entry->type == RAFT_ENTRY_NORMAL)
	{
		PG_TRY();
		{
			applied = apply_normal(entry, result);
		}
		PG_CATCH();
		{
			pgraft_state_report_caught(context);
			caught = true;
		}
		PG_END_TRY();
	}

	/* the error has released it together with all other locks */
	if (caught)
		return false;
	if (applied)
	{
		state.applied_index = entry->index;
		applied_cost += COST_OF_ENTRY + COST_OF_ENTRY_BYTES(entry->length) +
			(pgraft_kv_store_searches() - searches) * COST_OF_SEARCH;
		publish();
	}
	pgraft_kv_store_unlock();
	return applied;
}

/* Skips an entry that this library cannot read, or returns false if the member must stop at it. */
static bool
pass_over(uint64 index)
{
	if (!pgraft_skips_unknown_commands(state.format_version))
	{
		is_newer = true;
		return false;
	}
	ereport(LOG,
			(errcode(ERRCODE_DATA_CORRUPTED),
			 errmsg("skipped log entry %llu: this release does not know its command",
					(unsigned long long) index)));
	return true;
}

static bool
apply_normal(const struct raft_entry *entry, PgraftApplyResult *result)
{
	uint64		epoch = pgraft_ha_state_document()->epoch;
	PgraftCommand command;

	if (!pgraft_command_decode(entry->data, entry->length, &command))
		return pass_over(entry->index);

	switch (pgraft_session_check(command.session, command.sequence, result))
	{
		case PGRAFT_SESSION_DUPLICATE:
		case PGRAFT_SESSION_STALE:
			counters.duplicates++;
			return true;
		case PGRAFT_SESSION_NEW:
			break;
	}

	if (!apply_command(&command, result))
		return false;
	if (command.record_length > 0 && has_taken_effect(&command, result))
		pgraft_audit_add(pgraft_ha_state_document(), &command, epoch);
	pgraft_session_record(command.session, command.sequence, result);
	return true;
}

/* Returns whether a command with a record has changed something. */
static bool
has_taken_effect(const PgraftCommand *command, const PgraftApplyResult *result)
{
	return command->kind == PGRAFT_COMMAND_HA ? result->value == PGRAFT_HA_DONE :
		command->kind != PGRAFT_COMMAND_KV_CAS || result->flag == PGRAFT_STORE_DONE;
}

/* False if this library cannot read all of the command. */
static bool
apply_command(const PgraftCommand *command, PgraftApplyResult *result)
{
	switch (command->kind)
	{
		case PGRAFT_COMMAND_LOG:
			state.log_count++;
			state.log_chain =
				pgraft_digest_bytes(pgraft_digest_u64(state.log_chain, result->index),
									command->value, command->value_length);
			result->value = result->index;
			break;
		case PGRAFT_COMMAND_HA:
			return pgraft_ha_state_apply((const unsigned char *) command->value,
										 command->value_length, &result->value) ||
				pass_over(result->index);
		case PGRAFT_COMMAND_FORMAT_VERSION:
			return apply_format_version(command->expected);
		case PGRAFT_COMMAND_AUDIT:
			break;
		default:
			return apply_store(command, result);
	}
	return true;
}

/* Two leaders may have recorded format versions, and the later one need not be greater. */
static bool
apply_format_version(uint64 format_version)
{
	if (format_version > (uint64) pgraft_readable_format_version)
	{
		is_newer = true;
		return false;
	}
	if (format_version > (uint64) state.format_version)
	{
		state.format_version = (int) format_version;
		pgraft_ha_state_set_format_version(state.format_version);
	}
	return true;
}

static bool
apply_store(const PgraftCommand *command, PgraftApplyResult *result)
{
	PgraftStoreCommand change;
	PgraftStoreResult outcome;

	if (!pgraft_command_to_apply(command, state.format_version, &change))
		return pass_over(result->index);
	pgraft_kv_store_apply(&change, &outcome);
	state.revision = pgraft_kv_store.revision;
	counters.deletes += outcome.deletes;
	if (command->kind != PGRAFT_COMMAND_KV_CAS)
		counters.puts += outcome.puts;
	result->value = outcome.number;
	result->flag = outcome.status;
	if (command->kind != PGRAFT_COMMAND_STORE && outcome.status <= PGRAFT_STORE_DONE)
		answer_older_kind(command, &outcome, result);
	return true;
}

/* Answers are in the state hash, so they must be what older releases answer. */
static void
answer_older_kind(const PgraftCommand *command, const PgraftStoreResult *outcome, PgraftApplyResult *result)
{
	PgraftKvRecord found;

	switch (command->kind)
	{
		case PGRAFT_COMMAND_KV_PUT:
			break;
		case PGRAFT_COMMAND_KV_CAS:
			if (outcome->status == PGRAFT_STORE_DONE)
			{
				counters.cas_succeeded++;
				break;
			}
			counters.cas_failed++;
			if (pgraft_kv_store.host->find(NULL, pgraft_text(command->key, command->key_length),
										   &found, NULL, 0))
				result->value = found.mod_revision;
			break;
		case PGRAFT_COMMAND_KV_RAISE:
			result->flag = 0;
			break;
		default:
			result->value = outcome->deletes;
			result->flag = outcome->deletes > 0;
			break;
	}
}

PgraftStateCost
pgraft_state_cost(void)
{
	PgraftStateCost cost;

	cost.applied = applied_cost;
	cost.load = pgraft_kv_store_keys() * COST_OF_LOADED_KEY + pgraft_kv_store_used() * COST_OF_LOADED_BYTE;
	return cost;
}

uint64
pgraft_state_hash(void)
{
	uint64		digest = pgraft_digest_u64(0, state.revision);

	digest = pgraft_digest_u64(digest, pgraft_kv_store_digest());
	digest = pgraft_digest_u64(digest, pgraft_session_digest());
	digest = pgraft_digest_u64(digest, state.log_count);
	digest = pgraft_digest_u64(digest, state.log_chain);
	if (pgraft_ha_state_digest() != 0)
		digest = pgraft_digest_u64(digest, pgraft_ha_state_digest());
	if (pgraft_audit_digest() != 0)
		digest = pgraft_digest_u64(digest, pgraft_audit_digest());
	if (state.format_version > 0)
		digest = pgraft_digest_u64(digest, (uint64) state.format_version);
	return digest;
}

static void
publish(void)
{
	counters.revision = state.revision;
	counters.log_entries = state.log_count;
	counters.sessions = pgraft_session_count();
	counters.applied_index = state.applied_index;
	counters.state_hash = pgraft_state_hash();
	pgraft_kv_store_publish(&counters);
}

bool
pgraft_state_is_newer(void)
{
	return is_newer;
}

int
pgraft_state_format_version(void)
{
	return state.format_version;
}

/*
 * In a PG_CATCH block.  The error may have come from inside dshash or dsa with
 * locks held; the worker holds none of its own while it applies.
 */
void
pgraft_state_report_caught(MemoryContext context)
{
	MemoryContextSwitchTo(context);
	HOLD_INTERRUPTS();
	EmitErrorReport();
	FlushErrorState();
	LWLockReleaseAll();
	RESUME_INTERRUPTS();
}

StateNumbers
pgraft_state_numbers(void)
{
	return state;
}

void
pgraft_state_record_newer(void)
{
	is_newer = true;
}

bool
pgraft_state_adopt(const StateNumbers *numbers, uint64 hash)
{
	StateNumbers before = state;

	state = *numbers;
	if (pgraft_state_hash() != hash)
	{
		state = before;
		return false;
	}
	pgraft_ha_state_set_format_version(state.format_version);
	pgraft_kv_store_lock();
	pgraft_kv_store_begin(state.revision);
	publish();
	pgraft_kv_store_unlock();
	return true;
}
