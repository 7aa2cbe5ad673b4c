/*-------------------------------------------------------------------------
 *
 * sync_quorum.c
 *	  Observes the standbys of this primary, and proposes what src/policy/sync_set.c decides.
 *
 * Called by "pgraft ha" alone, after the turn has made commits wait for the newest set.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/sync_quorum.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/proc.h"
#include "storage/procarray.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/sync_policy.h"

#include "executor_internal.h"

static void observe(const PgraftHaDocument *document, PgraftSyncInput *input);
static void keep_durability(const PgraftHaDocument *document, PgraftSyncInput *input);
static bool sender_reads_disk(uint32 member);
static void publish_silence(const PgraftSyncPolicy *policy);
static void propose_change(PgraftHaCommand *command);

void
pgraft_ha_watch_sync(const PgraftHaDocument *document)
{
	static PgraftSyncPolicy policy;
	PgraftSyncInput input;
	PgraftSyncActions actions;
	bool		enabled = !pgraft_ha_disabled("sync");

	if (document->phase != PGRAFT_HA_STEADY)
		return;
	if (document->next_sync.n > 0 && policy.generation != document->sync_generation &&
		pgraft_ha_pauses_at("sync_barrier"))
		return;
	observe(document, &input);
	pgraft_sync_step(&policy, &input, &actions);
	pg_atomic_write_u32(&pgraft_ha_shared->standbys_late, enabled && actions.standbys_late);
	publish_silence(&policy);
	if (enabled && actions.proposes)
		propose_change(&actions.command);
	if (actions.publishes_state)
		(void) pgraft_ha_try_propose(&actions.state);
}

bool
pgraft_ha_is_followed(const PgraftHaDocument *document, XLogRecPtr fork)
{
	PgraftSyncInput input;

	observe(document, &input);
	return pgraft_sync_has_confirmed(&input, &document->sync, fork + 1);
}

/* Fills the sync policy's input from the settings, shared memory and the walsenders. */
static void
observe(const PgraftHaDocument *document, PgraftSyncInput *input)
{
	int			i;

	memset(input, 0, sizeof(*input));
	input->now = pgraft_monotonic_ms();
	input->document = document;
	input->mode = pgraft_synchronous_mode;
	input->wanted_k = pgraft_ha_wanted_standbys(document);
	input->maximum_lag = (uint64) pgraft_maximum_lag;
	if (pgraft_ha_lacks_shared_settings())
		keep_durability(document, input);
	input->election_timeout = (raft_time) pgraft_election_timeout;
	input->silence_timeout = (raft_time) pgraft_silence_timeout;
	input->has_lease = !pgraft_ha_fenced();
	input->disk_hangs = pg_atomic_read_u32(&pgraft_ha_shared->fault) == PGRAFT_HA_CAUSE_DISK_HANGS;
	input->keeps_standbys = pg_atomic_read_u32(&pgraft_ha_shared->keeps_standbys) != 0;
	input->may_commit_alone = pg_atomic_read_u32(&pgraft_ha_shared->may_commit_alone) != 0;
	input->flushed = GetFlushRecPtr(NULL);
	for (i = 0; i < document->n_members; i++)
	{
		PgraftSyncLink *link = &input->links[i];

		link->confirmed = pgraft_ha_standby_flush(document->members[i].id);
		link->reads_disk = link->confirmed != InvalidXLogRecPtr && link->confirmed < input->flushed &&
			sender_reads_disk(document->members[i].id);
	}
}

/* Replaces each setting of the input that is weaker than the cluster's current value. */
static void
keep_durability(const PgraftHaDocument *document, PgraftSyncInput *input)
{
	if (document->mode == PGRAFT_HA_STRICT || input->mode == PGRAFT_HA_ASYNC)
		input->mode = document->mode;
	input->wanted_k = Max(input->wanted_k, document->wanted_k);
	input->maximum_lag = Min(input->maximum_lag, document->maximum_lag);
}

/* Returns whether the member's walsender is waiting for a read of WAL. */
static bool
sender_reads_disk(uint32 member)
{
	PGPROC	   *sender = BackendPidGetProc(pgraft_ha_sender_of(member));

	return sender != NULL && sender->wait_event_info == WAIT_EVENT_WAL_READ;
}

/* Publishes which standbys the last step has found connected, but silent. */
static void
publish_silence(const PgraftSyncPolicy *policy)
{
	uint64		silent = 0;

	StaticAssertStmt(PGRAFT_HA_MAX_MEMBERS <= 64, "each member needs a bit");
	for (int i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
		if (policy->standbys[i].silent_at == policy->last_step)
			silent |= UINT64CONST(1) << i;
	pg_atomic_write_u64(&pgraft_ha_shared->silent_standbys, silent);
}

/* Proposes a command of the sync policy, and logs the beginning of a change. */
static void
propose_change(PgraftHaCommand *command)
{
	bool		begins = command->kind == PGRAFT_HA_SYNC_BEGIN;
	const PgraftHaSyncSet *set = &command->as.sync_begin.next;

	if (command->kind != PGRAFT_HA_MODE && pgraft_ha_pauses_at(begins ? "sync_begin" : "sync_end"))
		return;
	if (pgraft_ha_try_propose(command) && begins)
		ereport(LOG,
				(errmsg("pgraft: commits will wait for %d of %d standbys", set->k, set->n - 1)));
}
