/*-------------------------------------------------------------------------
 *
 * cluster_document.c
 *	  The consensus worker's copy of the cluster document.
 *
 * This file is part of the replicated state machine. state_machine.c calls it for each
 * command of the cluster document, and for snapshots.  Every member keeps the document,
 * also a witness or a server in consensus mode, because every leader needs it for its
 * decisions.
 *
 * After each command the document is published in shared memory, and "pgraft ha" is
 * woken.  One change cannot wait for that worker and happens here at once: when a newer
 * epoch begins, this server stops acknowledging anything of the older epoch, both as a
 * standby and as a primary.
 *
 * What survives a crash: nothing in this file.  The snapshot and the log restore the
 * document.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/cluster_document.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/bytes.h"
#include "pgraft/ha.h"
#include "pgraft/kv_store.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "state_internal.h"

static void record_begin(void);
static void publish(void);
static void log_transition(const PgraftHaCommand *command, PgraftHaResult outcome,
						   const char *why);

static PgraftHaDocument document;
static unsigned char encoded[PGRAFT_HA_DOCUMENT_MAX];
static uint64 digest = 0;		/* 0 = the empty document */
static bool loaded = false;
static bool is_replaying = false;

/* the newest epoch, or switchover in it, and when this server learned of it */
static uint64 begun_epoch = 0;
static uint64 begun_switchover = 0;
static raft_time begun_at = 0;

void
pgraft_ha_state_reset(void)
{
	pgraft_ha_document_init(&document);
	digest = 0;

	/* before a snapshot is loaded what others see stays as it is */
	if (!loaded)
		publish();
}

const PgraftHaDocument *
pgraft_ha_state_document(void)
{
	return &document;
}

/* The log was applied up to what was committed when the worker started. */
void
pgraft_ha_state_set_loaded(bool is_loaded)
{
	if (loaded == is_loaded)
		return;
	loaded = is_loaded;
	publish();
}

void
pgraft_ha_state_set_replaying(bool replays)
{
	if (is_replaying == replays)
		return;
	is_replaying = replays;
	publish();
}

bool
pgraft_ha_state_apply(const unsigned char *data, size_t length, uint64 *outcome)
{
	uint64		epoch = document.epoch;
	PgraftHaCommand command;
	PgraftHaResult result;
	const char *why;

	*outcome = PGRAFT_HA_REFUSED;
	if (!pgraft_ha_command_decode(&command, data, length))
		return false;
	result = pgraft_ha_document_apply(&document, &command, &why);
	*outcome = (uint64) result;
	if (result == PGRAFT_HA_DONE)
	{
		record_begin();
		pgraft_ha_state_obey();
		pgraft_audit_follow(&document, &command, document.epoch > epoch);
		publish();
		if (pgraft_ha_is_draining())
			pgraft_kv_interrupt_watchers();
	}
	log_transition(&command, result, why);
	return true;
}

void
pgraft_ha_state_set_format_version(int format_version)
{
	pgraft_ha_document_set_format_version(&document, format_version);
	publish();
}

/* The times in commands are other machines' and do not show how long a step took. */
static void
record_begin(void)
{
	if (begun_epoch == document.epoch && begun_switchover == document.switchover_serial)
		return;
	begun_at = pgraft_monotonic_ms();
	if (pgraft_ha_shared != NULL && document.primary_epoch >= begun_epoch)
		pg_atomic_write_u64(&pgraft_ha_shared->vacant_at, begun_at);
	begun_epoch = document.epoch;
	begun_switchover = document.switchover_serial;
	if (pgraft_ha_shared != NULL)
		pg_atomic_write_u64(&pgraft_ha_shared->begun_at, begun_at);
}

/*
 * Nothing is open for an epoch older than the document's, unless this server has
 * not reported and the last WAL of that epoch may still come.  Comes before the
 * document is published: sealed and fenced before anybody can read of the new
 * epoch and report a position for it.  Repeated each turn, when it has taken too
 * long, and in case "pgraft ha" opened for the older epoch in that moment.
 */
void
pgraft_ha_state_obey(void)
{
	uint64		open_epoch;

	if (pgraft_ha_shared == NULL)
		return;
	open_epoch = pg_atomic_read_u64(&pgraft_ha_shared->open_epoch);
	if (pgraft_role_must_seal(&document, (uint32) pgraft_node_id, open_epoch,
							  pgraft_monotonic_ms() - begun_at, (raft_time) pgraft_election_timeout) &&
		!pgraft_ha_disabled("seal"))
	{
		pg_atomic_write_u64(&pgraft_ha_shared->open_epoch, 0);
		pg_memory_barrier();
		pgraft_ha_wake_executor();
	}
	if (pg_atomic_read_u64(&pgraft_ha_shared->fence_epoch) < document.epoch &&
		pg_atomic_read_u64(&pgraft_ha_shared->fence_until) != 0)
		pgraft_ha_fence_now();
}

static void
publish(void)
{
	if (document.changes == 0)
		digest = 0;
	else
		digest = pgraft_digest_bytes(1, encoded, pgraft_ha_document_encode(&document, encoded));
	if (pgraft_ha_shared == NULL || (is_replaying && !pgraft_ha_shared->document_loaded))
		return;
	pgraft_ha_publish_document(&document, loaded);
	pgraft_ha_wake_executor();
}

/*
 * While the log is replayed after a start, these are old news; so is what is refused
 * once more, to a member that keeps asking.
 */
static void
log_transition(const PgraftHaCommand *command, PgraftHaResult outcome, const char *why)
{
	static const char *refused = NULL;
	int			elevel = loaded && (outcome != PGRAFT_HA_REFUSED || why != refused) ? LOG : DEBUG1;

	if (outcome == PGRAFT_HA_UNCHANGED || why[0] == '\0')
		return;
	if (begun_at == 0)
		begun_at = pgraft_monotonic_ms();	/* no epoch has begun yet */
	if (outcome != PGRAFT_HA_STALE)
		refused = outcome == PGRAFT_HA_REFUSED ? why : NULL;
	if (outcome != PGRAFT_HA_DONE)
	{
		ereport(outcome == PGRAFT_HA_REFUSED ? elevel : DEBUG1,
				(errmsg("pgraft document: command \"%s\" for epoch %llu, member %u changes nothing: %s",
						pgraft_ha_command_name(command->kind),
						(unsigned long long) command->epoch, command->member, why)));
		return;
	}
	ereport(elevel,
			(errmsg("pgraft epoch %llu, %s, %lld ms: %s (member %u)",
					(unsigned long long) document.epoch,
					pgraft_ha_phase_name(document.phase),
					(long long) (pgraft_monotonic_ms() - begun_at), why,
					document.phase == PGRAFT_HA_ASSIGNED ? document.primary : command->member)));
}

/* ----------------------------------------------------------------
 * Snapshots
 * ----------------------------------------------------------------
 */

/* Returns 0 for a document that nobody has written to. */
size_t
pgraft_ha_state_save(unsigned char *buffer)
{
	return document.changes == 0 ? 0 : pgraft_ha_document_encode(&document, buffer);
}

bool
pgraft_ha_state_load(const unsigned char *data, size_t length)
{
	if (!pgraft_ha_document_decode(&document, data, length) || document.changes == 0)
	{
		pgraft_ha_document_init(&document);
		return false;
	}
	record_begin();
	pgraft_ha_state_obey();
	publish();

	/*
	 * The snapshot's hash covers these bytes, which may have an older format.
	 * pgraft_ha_state_set_format_version() follows, and hashes the present
	 * format.
	 */
	digest = pgraft_digest_bytes(1, data, length);
	return true;
}

uint64
pgraft_ha_state_digest(void)
{
	return digest;
}
