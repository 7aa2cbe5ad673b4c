/*-------------------------------------------------------------------------
 *
 * switchover.c
 *	  The primary's part of a switchover: it hands over with the shortest
 *	  possible pause for its clients.
 *
 * Called by "pgraft ha" alone, again and again until it says what is next:
 * nothing here waits for longer than a moment.
 *
 *	prepare		while clients go on writing: the checkpoint that makes the
 *				recovery after the demotion short, the one that a promotion needs
 *				to be complete, and a target that follows closely
 *	pause		poolers and proxies let transactions end and begin no others, for a
 *				bounded time; clients without a pooler go on writing
 *	stop		the caller has fenced this server; busy sessions end, also those in the
 *				middle of a commit
 *	hand over	the target confirms all that was flushed, and the caller says so to
 *				the cluster (DRAINED); this server demotes itself once the target
 *				is promoted, or at once if that one needs it as a standby
 *
 * What is written between the last look and the demotion is WAL that nobody
 * waits for: the fence lets nobody commit, and nobody can flush.  At worst it makes
 * this server rewind, nothing is lost with it.
 *
 * What survives a crash: nothing in here; a server that comes back begins anew
 * or finds that the document went on.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/switchover.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "postmaster/bgwriter.h"
#include "storage/lwlock.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define CHECKPOINT_MS 5000		/* longer than that is not waited for */
#define CONTROL_LOOK_MS 20		/* between two looks at pg_control */
#define CLOSE_BYTES (1024 * 1024)	/* a target that lacks less is close */
#define FOLLOW_MS 10000			/* for a target that follows closely and
								 * replays */
#define STILL_MS 3000			/* without any replay, though there is
								 * something to do */
#define SESSIONS_MS 300			/* sessions that take longer to end are left */
#define CATCH_UP_MS 3000		/* for the last of the WAL, once it is flushed */

typedef struct Handover
{
	uint64		serial;			/* of the switchover; 0 = none */
	bool		ready;			/* only connection poolers are waited for */
	bool		stopped;
	raft_time	since;			/* of this part of it */
	XLogRecPtr	began;			/* where the WAL ended */
	XLogRecPtr	old_checkpoint;
	raft_time	looked;			/* at pg_control */
	bool		checkpointed;
	pid_t	   *sessions;		/* those that were there when it stopped */
	int			n_sessions;
	XLogRecPtr	end;			/* where it ended: nothing behind it is on
								 * disk */
	raft_time	held_at;		/* when that end was flushed */
	int			other_standbys; /* that follow besides the target */
	XLogRecPtr	applied;		/* by the target, and when that changed last */
	raft_time	moved_at;
	char		reason[PGRAFT_HA_REASON_SIZE];	/* why no target is ready */
} Handover;

static uint32 choose_target(const PgraftHaDocument *document);
static bool check_standby(const PgraftHaDocument *document, uint32 member);
static bool is_close(XLogRecPtr has);
static raft_time measure_standstill(const PgraftHaDocument *document, raft_time now);
static bool hold_wal(void);
static XLogRecPtr newest_checkpoint(void);
static bool look_for_checkpoint(raft_time now);
static PgraftHaHandover prepare_handover(const PgraftHaDocument *document, raft_time now,
										 uint32 *target);
static PgraftHaHandover pause_clients(const PgraftHaDocument *document, raft_time now);
static PgraftHaHandover stop_and_hand_over(const PgraftHaDocument *document, raft_time now,
										   XLogRecPtr *end);
static int	count_other_standbys(const PgraftHaDocument *document);

static Handover handover;

PgraftHaHandover
pgraft_ha_hand_over(const PgraftHaDocument *document, XLogRecPtr *end, uint32 *target,
					const char **reason)
{
	raft_time	now = pgraft_monotonic_ms();

	if (handover.serial != document->switchover_serial)
	{
		if (handover.sessions != NULL)
			pfree(handover.sessions);

		/*
		 * a switchover that was given up may still hold the lock, which
		 * checkpoints need
		 */
		pgraft_ha_release_wal();
		memset(&handover, 0, sizeof(handover));
		handover.serial = document->switchover_serial;
		handover.since = now;
		handover.began = GetXLogInsertRecPtr();
		handover.old_checkpoint = newest_checkpoint();
		RequestCheckpoint(CHECKPOINT_FAST | CHECKPOINT_FORCE);
		pgraft_ha_tell_positions(document, true);
	}
	*reason = handover.reason;
	return handover.stopped ? stop_and_hand_over(document, now, end) :
		prepare_handover(document, now, target);
}

void
pgraft_ha_release_wal(void)
{
	pg_atomic_write_u64(&pgraft_ha_shared->handed_over, 0);
	if (LWLockHeldByMe(WALWriteLock))
		LWLockRelease(WALWriteLock);
}

/*
 * The member that was named; else the one with the highest priority of those that are ready,
 * and of equals the one with the most WAL.  0 = none is ready.
 */
static uint32
choose_target(const PgraftHaDocument *document)
{
	const PgraftHaMember *best = NULL;
	XLogRecPtr	best_has = InvalidXLogRecPtr;
	int			i;

	if (document->switchover_target != 0)
		return check_standby(document, document->switchover_target) ? document->switchover_target : 0;
	strlcpy(handover.reason, "each standby is delayed, in maintenance, or needs a repair", sizeof(handover.reason));
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		XLogRecPtr	has = pgraft_ha_standby_flush(member->id);

		if (member->id == (uint32) pgraft_node_id || member->delayed ||
			!pgraft_ha_may_lead(document, member) ||
			member->state == PGRAFT_HA_MEMBER_REWIND ||
			member->state == PGRAFT_HA_MEMBER_RECLONE || !check_standby(document, member->id))
			continue;
		if (best == NULL || member->priority > best->priority ||
			(member->priority == best->priority && has > best_has))
		{
			best = member;
			best_has = has;
		}
	}
	if (best == NULL)
		return 0;
	handover.reason[0] = '\0';
	return best->id;
}

/*
 * True when the member has nearly all WAL and has replayed it.  Otherwise the reason of
 * the handover says what the member lacks.
 */
static bool
check_standby(const PgraftHaDocument *document, uint32 member)
{
	const PgraftHaMember *known = pgraft_ha_known_member(document, member);
	const char *lacks = known != NULL && known->ailment != PGRAFT_HA_CAUSE_NONE ? "is sick" :
		!is_close(pgraft_ha_standby_flush(member)) ?
		"does not follow the primary closely" :
		!is_close(pgraft_ha_standby_apply(member)) ? "does not replay the WAL that it receives" : NULL;

	if (lacks != NULL)
		snprintf(handover.reason, sizeof(handover.reason), "member %u %s", member, lacks);
	return lacks == NULL;
}

/*
 * A connection may outlive the standby at its other end: it must have confirmed
 * what was written since, which is the checkpoint at least.
 */
static bool
is_close(XLogRecPtr has)
{
	return has != InvalidXLogRecPtr && has > handover.began &&
		has + CLOSE_BYTES >= GetFlushRecPtr(NULL);
}

static XLogRecPtr
newest_checkpoint(void)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	XLogRecPtr	checkpoint = good ? control->checkPoint : InvalidXLogRecPtr;

	pfree(control);
	return checkpoint;
}

/*
 * True when the checkpoint is complete, or has taken too long.  Without it only this
 * server's own way back gets longer.
 */
static bool
look_for_checkpoint(raft_time now)
{
	if (!handover.checkpointed && now - handover.looked >= CONTROL_LOOK_MS)
	{
		XLogRecPtr	newest = newest_checkpoint();

		handover.looked = now;
		handover.checkpointed = newest != InvalidXLogRecPtr && newest != handover.old_checkpoint;
	}
	return handover.checkpointed || now - handover.since >= CHECKPOINT_MS;
}

static PgraftHaHandover
prepare_handover(const PgraftHaDocument *document, raft_time now, uint32 *target)
{
	if (handover.ready)
		return pause_clients(document, now);

	/* a standby that was not promoted completely could not become one again */
	if (!pgraft_ha_finish_promotion(true) || !look_for_checkpoint(now))
		return PGRAFT_HA_HANDOVER_PREPARES;
	*target = choose_target(document);
	if (*target == 0 || document->switchover_target == 0)
	{
		if (now - handover.since >= FOLLOW_MS || measure_standstill(document, now) >= STILL_MS)
			return PGRAFT_HA_HANDOVER_GIVEN_UP;
		return *target == 0 ? PGRAFT_HA_HANDOVER_PREPARES : PGRAFT_HA_HANDOVER_CHOOSES;
	}
	handover.ready = true;
	handover.since = now;
	return pause_clients(document, now);
}

/*
 * Clients of connection poolers wait from here on until the next primary serves.  So nothing
 * else is looked at once more before this server stops.
 */
static PgraftHaHandover
pause_clients(const PgraftHaDocument *document, raft_time now)
{
	bool		released = pgraft_ha_leave_proxies(pgraft_pooler_timeout);

	if (!pgraft_ha_pause_poolers(document, handover.since) || !released)
		return PGRAFT_HA_HANDOVER_PREPARES;
	pgraft_ha_log_busy_proxies();
	handover.stopped = true;
	handover.since = now;
	return PGRAFT_HA_HANDOVER_STOPS;
}

/*
 * For how long the named target has replayed nothing.  A replay that is paused, or waits
 * for a query, need not be waited for.
 */
static raft_time
measure_standstill(const PgraftHaDocument *document, raft_time now)
{
	XLogRecPtr	applied;

	if (document->switchover_target == 0)
		return 0;
	applied = pgraft_ha_standby_apply(document->switchover_target);
	if (applied != handover.applied || handover.moved_at == 0)
	{
		handover.applied = applied;
		handover.moved_at = now;
	}
	return now - handover.moved_at;
}

/*
 * A commit that passed the fence before it was closed is acknowledged or ended
 * before the end of the WAL is read; with k = 0 nobody but this server has it.
 * Sessions that begin later cannot commit, so they need not be waited for.  Neither can dormant
 * ones.  They end with the demotion, because the exit of hundreds of processes takes its time.
 *
 * A session may be stopped, or wait for a slow disk.  The handover continues without it:
 * hold_wal() flushes a commit record that it has inserted, and lets no later one reach the disk.
 */
static PgraftHaHandover
stop_and_hand_over(const PgraftHaDocument *document, raft_time now, XLogRecPtr *end)
{
	if (document->switchover_target == 0)
	{
		strlcpy(handover.reason, "the target is no longer a member", sizeof(handover.reason));
		return PGRAFT_HA_HANDOVER_GIVEN_UP;
	}
	if (handover.sessions == NULL)
	{
		handover.sessions = MemoryContextAlloc(TopMemoryContext,
											   (Size) MaxBackends * sizeof(pid_t));
		handover.n_sessions = pgraft_ha_signal_sessions(handover.sessions, false);
	}
	if (now - handover.since < SESSIONS_MS &&
		pgraft_ha_count_sessions(handover.sessions, handover.n_sessions) > 0)
		return PGRAFT_HA_HANDOVER_STOPS;

	if (!hold_wal())
		return PGRAFT_HA_HANDOVER_STOPS;
	*end = handover.end;
	if (pgraft_ha_standby_flush(document->switchover_target) >= *end)
	{
		handover.other_standbys = count_other_standbys(document);
		return PGRAFT_HA_HANDOVER_DONE;
	}
	if (now < handover.held_at + CATCH_UP_MS)
		return PGRAFT_HA_HANDOVER_STOPS;
	snprintf(handover.reason, sizeof(handover.reason), "member %u did not confirm the last WAL",
			 document->switchover_target);
	return PGRAFT_HA_HANDOVER_GIVEN_UP;
}

/*
 * The last word names the end of the WAL, and the next primary goes on from there.  But
 * the background writer, a checkpoint or a late session may still write records, and
 * with one of them on disk this server would have to be rewound.  So everything is
 * flushed, also what synchronous_commit = off has left in memory, and the lock without
 * which nobody writes WAL to disk is kept until this server is a standby: what comes
 * later stays in memory and is gone.  False when something came in between.
 */
static bool
hold_wal(void)
{
	XLogRecPtr	end;

	if (LWLockHeldByMe(WALWriteLock))
		return true;

	/*
	 * The lock alone does not stop acknowledgements: an error releases it,
	 * and an asynchronous commit does not need it.  A commit that has not
	 * seen the first position ends before the second.
	 */
	pg_atomic_write_u64(&pgraft_ha_shared->handed_over, pgraft_ha_end_of_records());
	pg_memory_barrier();
	end = pgraft_ha_end_of_records();
	pg_atomic_write_u64(&pgraft_ha_shared->handed_over, end);
	XLogFlush(end);
	LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
	handover.end = end;
	handover.held_at = pgraft_monotonic_ms();
	if (GetFlushRecPtr(NULL) <= end)
		return true;
	LWLockRelease(WALWriteLock);
	return false;
}

/* Standbys that every set in force counts, besides the target. */
static int
count_other_standbys(const PgraftHaDocument *document)
{
	int			n = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		uint32		id = document->members[i].id;

		if (id != (uint32) pgraft_node_id && id != document->switchover_target &&
			pgraft_ha_set_contains(&document->sync, id) &&
			(document->next_sync.n == 0 || pgraft_ha_set_contains(&document->next_sync, id)) &&
			is_close(pgraft_ha_standby_flush(id)))
			n++;
	}
	return n;
}

bool
pgraft_ha_successor_needs_standby(const PgraftHaDocument *document)
{
	return handover.serial != document->switchover_serial ||
		handover.other_standbys < Max(document->sync.k, document->next_sync.k);
}
