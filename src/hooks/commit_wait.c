/*-------------------------------------------------------------------------
 *
 * commit_wait.c
 *	  Ends PostgreSQL's synchronous wait when the sync set of the document has a commit.
 *
 * PostgreSQL keeps a commit invisible while it waits.  Its own rule for ending the wait
 * cannot be used here.  It relies on application_name, which any program can have.  And
 * each walsender and the checkpointer have their own copy of synchronous_standby_names,
 * which changes only by a reload: late during a checkpoint, and never while a configuration
 * file has an error.
 *
 * So the setting is fixed at a value with which every commit waits and PostgreSQL releases
 * none.  This file moves the positions and wakes the sessions (walsenders.c), by the
 * members that "pgraft ha" has named (senders.c knows their walsenders).  Both happen under
 * SyncRepLock, so no process acts on an older set.  Without synchronous standbys the
 * positions are infinite.  Until "pgraft ha" has named a set they are zero.
 *
 * SHOW synchronous_standby_names and pg_stat_replication.sync_state describe the current
 * set.
 *
 * Processes:
 *	"pgraft ha"		names the set, and releases what the new set has
 *	walsender		releases what its member has confirmed
 *	every backend	checks whether its commit is confirmed (guard.c)
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/commit_wait.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xlog.h"
#include "lib/stringinfo.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "storage/lwlock.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/policy.h"
#include "pgraft/request.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"
#include "pgraft/sleepers.h"
#include "pgraft/sync_policy.h"

#define SETTING "synchronous_standby_names"
#define NEVER_ENOUGH "ANY 1000000 (pgraft)" /* more than max_wal_senders can
											 * be */
#define EVERYTHING PG_UINT64_MAX

StaticAssertDecl(lengthof(((PgraftHaShared *) 0)->confirmed) == NUM_SYNC_REP_WAIT_MODE,
				 "there is another kind of wait");

static void change_awaited(const PgraftHaSyncSet *awaited);
static void read_awaited(PgraftHaSyncSet *awaited);
static bool is_send_pending(void);
static void check_reply(void);
static void record_released(XLogRecPtr lsn);
static void release_commits(void);
static void set_confirmed(int wait_mode, XLogRecPtr lsn);
static bool mark_sender(const PgraftWalsender *sender, const PgraftHaSyncSet *awaited);
static const char *show_names(void);

static const PQcommMethods *original = NULL;
static PQcommMethods wrapped;

/* the end of the last commit whose wait this process has ended */
static XLogRecPtr last_released = InvalidXLogRecPtr;

void
pgraft_ha_install_commit_wait(void)
{
	SetConfigOption(SETTING, NEVER_ENOUGH, PGC_POSTMASTER, PGC_S_OVERRIDE);
	pgraft_set_show_hook(SETTING, show_names);
	original = PqCommMethods;
	wrapped = *original;
	wrapped.is_send_pending = is_send_pending;
	PqCommMethods = &wrapped;
}

/* ----------------------------------------------------------------
 * The set that commits wait for
 * ----------------------------------------------------------------
 */

void
pgraft_ha_apply_sync(const PgraftHaDocument *document)
{
	PgraftHaSyncSet awaited;
	PgraftWalsender sender;
	int			i;

	pgraft_sync_awaited(document, (uint32) pgraft_node_id, &awaited);
	if (pgraft_ha_disabled("sync"))
		memset(&awaited, 0, sizeof(awaited));
	if (memcmp(&pgraft_ha_shared->awaited, &awaited, sizeof(awaited)) != 0 ||
		(awaited.k == 0 && !pgraft_ha_standbys_have(EVERYTHING, SYNC_REP_WAIT_FLUSH)))
		change_awaited(&awaited);
	for (i = 0; i < max_wal_senders && !RecoveryInProgress(); i++)
		if (pgraft_read_walsender(i, &sender))
			(void) mark_sender(&sender, &awaited);
}

/*
 * Makes commits wait for another set, and releases those that it already has.
 *
 * What the previous set has confirmed stays confirmed.  For the empty set that is all
 * flushed WAL, since a commit is flushed before it waits.  A change of the set completes
 * only when the next set has what was flushed after this call (sync_quorum.c).
 */
static void
change_awaited(const PgraftHaSyncSet *awaited)
{
	int			mode;

	LWLockAcquire(SyncRepLock, LW_EXCLUSIVE);
	pgraft_write_block(&pgraft_ha_shared->awaited_version, &pgraft_ha_shared->awaited,
					   awaited, sizeof(*awaited));
	for (mode = 0; mode < NUM_SYNC_REP_WAIT_MODE; mode++)
	{
		if (awaited->k == 0)
			set_confirmed(mode, EVERYTHING);
		else if (pgraft_ha_standbys_have(EVERYTHING, mode))
			set_confirmed(mode, RecoveryInProgress() ? InvalidXLogRecPtr : GetFlushRecPtr(NULL));
	}
	if (!RecoveryInProgress())
		release_commits();
	LWLockRelease(SyncRepLock);
}

/* Copies the set that commits wait for, without a lock. */
static void
read_awaited(PgraftHaSyncSet *awaited)
{
	pgraft_read_block(&pgraft_ha_shared->awaited_version, &pgraft_ha_shared->awaited,
					  awaited, sizeof(*awaited));
}

/* ----------------------------------------------------------------
 * The end of the wait
 * ----------------------------------------------------------------
 */

/*
 * Wraps pq_is_send_pending() to release commits.  A walsender calls it right after it has
 * read its client's replies, and before it sleeps.
 */
static bool
is_send_pending(void)
{
	if (am_walsender && !am_db_walsender && !am_cascading_walsender)
		check_reply();
	return original->is_send_pending();
}

/* Releases commits if this walsender serves a member of the set, and that member has confirmed more. */
static void
check_reply(void)
{
	static PgraftWalsender seen;
	PgraftWalsender now;
	PgraftHaSyncSet awaited;

	if (!pgraft_read_own_walsender(&now) ||
		(memcmp(seen.positions, now.positions, sizeof(now.positions)) == 0 &&
		 seen.streams == now.streams && seen.priority == now.priority))
		return;
	seen = now;
	read_awaited(&awaited);
	if (!mark_sender(&now, &awaited) ||
		(pgraft_ha_standbys_have(now.positions[SYNC_REP_WAIT_WRITE], SYNC_REP_WAIT_WRITE) &&
		 pgraft_ha_standbys_have(now.positions[SYNC_REP_WAIT_FLUSH], SYNC_REP_WAIT_FLUSH) &&
		 pgraft_ha_standbys_have(now.positions[SYNC_REP_WAIT_APPLY], SYNC_REP_WAIT_APPLY)))
		return;
	LWLockAcquire(SyncRepLock, LW_EXCLUSIVE);
	release_commits();
	LWLockRelease(SyncRepLock);
	record_released(now.positions[SYNC_REP_WAIT_FLUSH]);
}

/*
 * Advances the position file to a confirmed position and to the last released commit, after the
 * sessions have been woken.  The file takes only ends of records.  A commit ends with its record, but a
 * confirmed position at the end of a page can lie within one.  The commit then takes its place: it was
 * flushed here before it waited.  "pgraft ha" records the commits that were confirmed before they could wait.
 */
static void
record_released(XLogRecPtr lsn)
{
	PgraftHaPosition commit = {pg_atomic_read_u64(&pgraft_ha_shared->serving_epoch), last_released};
	bool		has_commit;

	if (commit.epoch == 0)
		return;
	if (lsn % XLOG_BLCKSZ == 0 && lsn != pgraft_ha_end_of_records())
		lsn = commit.lsn;
	has_commit = commit.lsn != InvalidXLogRecPtr && pgraft_ha_is_confirmed(commit.lsn, SYNC_REP_WAIT_FLUSH) &&
		pgraft_ha_advance_commit(commit);
	if (lsn <= GetFlushRecPtr(NULL) && pgraft_ha_record_position(lsn))
		return;
	if (has_commit)
		pgraft_ha_write_position();
}

/*
 * Releases the commits that k members of the set have, for each wait mode.  The caller
 * holds SyncRepLock.
 */
static void
release_commits(void)
{
	const PgraftHaSyncSet *awaited = &pgraft_ha_shared->awaited;
	XLogRecPtr	have[NUM_SYNC_REP_WAIT_MODE][PGRAFT_HA_MAX_MEMBERS];	/* greatest first */
	int			mode;
	int			i;

	Assert(LWLockHeldByMeInMode(SyncRepLock, LW_EXCLUSIVE));
	Assert(awaited->k <= awaited->n && !pgraft_ha_set_contains(awaited, (uint32) pgraft_node_id));
	for (i = 0; i < awaited->n; i++)
	{
		XLogRecPtr	positions[NUM_SYNC_REP_WAIT_MODE];

		pgraft_ha_standby_positions(awaited->members[i], positions);

		/* this server was rolled back, and that standby has other WAL */
		if (!RecoveryInProgress() && positions[SYNC_REP_WAIT_FLUSH] > GetFlushRecPtr(NULL))
			memset(positions, 0, sizeof(positions));
		for (mode = 0; mode < NUM_SYNC_REP_WAIT_MODE; mode++)
		{
			int			j = i;

			for (; j > 0 && have[mode][j - 1] < positions[mode]; j--)
				have[mode][j] = have[mode][j - 1];
			have[mode][j] = positions[mode];
		}
	}
	for (mode = 0; mode < NUM_SYNC_REP_WAIT_MODE && awaited->k > 0; mode++)
		if (!pgraft_ha_standbys_have(have[mode][awaited->k - 1], mode))
			set_confirmed(mode, have[mode][awaited->k - 1]);
}

/*
 * Publishes a confirmed position, and then wakes the sessions up to it, so that they find
 * their commits confirmed.  The caller holds SyncRepLock.
 */
static void
set_confirmed(int wait_mode, XLogRecPtr lsn)
{
	XLogRecPtr	released;

	Assert(LWLockHeldByMeInMode(SyncRepLock, LW_EXCLUSIVE));
	Assert(lsn != EVERYTHING || pgraft_ha_shared->awaited.k == 0);
	pg_atomic_write_u64(&pgraft_ha_shared->confirmed[wait_mode], lsn);
	released = pgraft_end_commit_waits(wait_mode, lsn);
	last_released = Max(last_released, released);
	pgraft_wake_sleepers(PGRAFT_AWAITS_STANDBYS + wait_mode);
}

/* ----------------------------------------------------------------
 * What PostgreSQL shows
 * ----------------------------------------------------------------
 */

/*
 * Returns whether commits wait for this walsender's member, and sets its priority
 * accordingly.  The priority only serves pg_stat_replication, and a reload resets it.
 */
static bool
mark_sender(const PgraftWalsender *sender, const PgraftHaSyncSet *awaited)
{
	bool		counts = false;
	int			i;

	for (i = 0; i < awaited->n && !counts; i++)
		counts = pgraft_ha_sender_of(awaited->members[i]) == sender->pid;
	if (sender->priority != (int) counts)
		pgraft_set_walsender_priority(sender, (int) counts);
	return counts;
}

/*
 * Returns for SHOW the value of synchronous_standby_names with which PostgreSQL would wait
 * for the same standbys.
 */
static const char *
show_names(void)
{
	PgraftHaSyncSet awaited;
	PgraftMembers *members;
	StringInfoData text;
	int			i;

	if (pgraft_ha_shared == NULL)
		return "";
	read_awaited(&awaited);
	if (awaited.k == 0)
		return "";
	members = palloc(sizeof(PgraftMembers));
	pgraft_read_members(members);
	initStringInfo(&text);
	appendStringInfo(&text, "ANY %d (", awaited.k);
	for (i = 0; i < awaited.n; i++)
	{
		uint32		id = awaited.members[i];
		const char *name = psprintf((id & PGRAFT_HA_GONE) != 0 ? "pgraft removed %u" : "node%u",
									id & ~PGRAFT_HA_GONE);
		int			j;

		for (j = 0; j < members->n_members; j++)
			if (members->members[j].member.id == id)
				name = members->members[j].member.name;
		appendStringInfo(&text, "%s\"%s\"", i > 0 ? ", " : "", name);
	}
	appendStringInfoChar(&text, ')');
	pfree(members);
	return text.data;
}
