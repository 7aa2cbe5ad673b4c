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
static bool sender_reads_disk(uint32 member);
static void propose_change(PgraftHaCommand *command);
static void report_members(const PgraftHaDocument *document, const int *states);
static int	wanted_standbys(const PgraftHaDocument *document);
static bool record_mode(const PgraftHaDocument *document);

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
	if (enabled && record_mode(document) && actions.proposes)
		propose_change(&actions.command);
	report_members(document, actions.states);
}

/*
 * Whether so many standbys are on the timeline that began at `fork` that no failover
 * misses it.
 */
bool
pgraft_ha_is_followed(const PgraftHaDocument *document, XLogRecPtr fork)
{
	PgraftSyncInput input;

	observe(document, &input);
	return pgraft_sync_has_confirmed(&input, &document->sync, fork + 1);
}

static void
observe(const PgraftHaDocument *document, PgraftSyncInput *input)
{
	int			i;

	memset(input, 0, sizeof(*input));
	input->now = pgraft_monotonic_ms();
	input->document = document;
	input->wanted = wanted_standbys(document);
	input->election_timeout = (raft_time) pgraft_election_timeout;
	input->silence_timeout = (raft_time) pgraft_silence_timeout;
	input->has_lease = !pgraft_ha_fenced();
	input->disk_hangs = pg_atomic_read_u32(&pgraft_ha_shared->ailment) == PGRAFT_HA_CAUSE_DISK_HANGS;
	input->keeps_standbys = pg_atomic_read_u32(&pgraft_ha_shared->keeps_standbys) != 0;
	input->flushed = GetFlushRecPtr(NULL);
	for (i = 0; i < document->n_members; i++)
	{
		PgraftSyncLink *link = &input->links[i];

		link->confirmed = pgraft_ha_standby_flush(document->members[i].id);
		link->reads_disk = link->confirmed != InvalidXLogRecPtr && link->confirmed < input->flushed &&
			sender_reads_disk(document->members[i].id);
	}
}

static bool
sender_reads_disk(uint32 member)
{
	PGPROC	   *sender = BackendPidGetProc(pgraft_ha_sender_of(member));

	return sender != NULL && sender->wait_event_info == WAIT_EVENT_WAL_READ;
}

static void
propose_change(PgraftHaCommand *command)
{
	bool		begins = command->kind == PGRAFT_HA_SYNC_BEGIN;
	const PgraftHaSyncSet *set = &command->as.sync_begin.next;

	if (begins ? pgraft_ha_pauses_at("sync_begin") : pgraft_ha_pauses_at("sync_end"))
		return;
	if (pgraft_ha_try_propose(command) && begins)
		ereport(LOG,
				(errmsg("pgraft: commits will wait for %d of %d standbys", set->k, set->n - 1)));
}

/* Tells the cluster which standbys stream, as the primary sees it. */
static void
report_members(const PgraftHaDocument *document, const int *states)
{
	static raft_time told[PGRAFT_HA_MAX_MEMBERS];
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		PgraftHaCommand command;

		if (states[i] == member->state || !pgraft_ha_begin_telling(&told[i]))
			continue;
		memset(&command, 0, sizeof(command));
		command.kind = PGRAFT_HA_MEMBER_STATE;
		command.member = member->id;
		command.incarnation = member->incarnation;
		command.as.member_state.state = states[i];
		(void) pgraft_ha_try_propose(&command);
	}
}

/* How many standbys commits are to wait for where there are so many. */
static int
wanted_standbys(const PgraftHaDocument *document)
{
	return document->mode == PGRAFT_HA_ASYNC ? 0 : pgraft_ha_wanted_standbys(document);
}

/*
 * The cluster goes by the settings of its primary.  True when the document has
 * them: no set is changed before.
 */
static bool
record_mode(const PgraftHaDocument *document)
{
	PgraftHaCommand command;

	if (document->mode == pgraft_synchronous_mode &&
		document->wanted_k == pgraft_ha_wanted_standbys(document) &&
		document->maximum_lag == (uint64) pgraft_maximum_lag)
		return true;
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_MODE;
	command.as.mode.mode = pgraft_synchronous_mode;
	command.as.mode.wanted_k = pgraft_ha_wanted_standbys(document);
	command.as.mode.maximum_lag = (uint64) pgraft_maximum_lag;
	command.as.mode.primary_lsn = GetFlushRecPtr(NULL);
	(void) pgraft_ha_try_propose(&command);
	return false;
}
