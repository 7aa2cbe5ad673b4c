/*-------------------------------------------------------------------------
 *
 * sync_quorum.c
 *	  Keeps the sync set of the document in step with the standbys that there are.
 *
 * Called by "pgraft ha" alone.
 *
 * A change of the set takes two committed steps.  SYNC_BEGIN puts the next set
 * beside the old one; both count for elections, and from then on commits here wait
 * for the next.  SYNC_END follows when enough members of the next set have
 * everything that the primary had flushed by then: so what was acknowledged by the
 * old set is with the next, too.  Taking a change back is another change, to the old
 * set: a late word about the first changes nothing then.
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

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define JOIN_LAG (16 * 1024 * 1024) /* a standby counts once it is as close */

/* A member that does not stream from this primary. */
typedef struct Absence
{
	uint32		id;				/* 0 = this place is free */
	raft_time	since;
} Absence;

static void go_on_with_change(const PgraftHaDocument *document);
static bool has_confirmed(const PgraftHaSyncSet *set, XLogRecPtr lsn);
static bool decide_to_take_back(const PgraftHaDocument *document);
static int	connected_members(const PgraftHaDocument *document, const PgraftHaSyncSet *now,
							  PgraftHaSyncSet *there);
static int	add_connected(const PgraftHaDocument *document, const PgraftHaSyncSet *now,
						  PgraftHaVoucher voucher, PgraftHaSyncSet *there);
static void note_absences(const PgraftHaDocument *document);
static raft_time absence_of(uint32 id, raft_time now);
static bool is_wanted(const PgraftHaDocument *document, uint32 id);
static void adapt_set(const PgraftHaDocument *document);
static void propose_set(const PgraftHaDocument *document, const PgraftHaSyncSet *set);
static int	wanted_standbys(const PgraftHaDocument *document);
static bool record_mode(const PgraftHaDocument *document);
static raft_time measure_shortage(int connected, int wanted);
static void add_id(PgraftHaSyncSet *set, uint32 id);

/*
 * The change under way: generation of the document, 0 = none, and what enough members
 * of the next set must have.
 */
static uint64 change_generation = 0;
static XLogRecPtr change_barrier = InvalidXLogRecPtr;

static Absence absences[PGRAFT_HA_MAX_MEMBERS];
static raft_time too_few_since = 0; /* 0 = enough standbys are connected */

void
pgraft_ha_watch_sync(const PgraftHaDocument *document)
{
	note_absences(document);
	if (document->phase != PGRAFT_HA_STEADY || pgraft_ha_disabled("sync"))
		return;
	if (!record_mode(document))
		return;
	if (document->next_sync.n > 0)
		go_on_with_change(document);
	else
	{
		change_generation = 0;
		adapt_set(document);
	}
}

static void
go_on_with_change(const PgraftHaDocument *document)
{
	PgraftHaCommand command;

	if (change_generation != document->sync_generation)
	{
		change_generation = document->sync_generation;
		change_barrier = InvalidXLogRecPtr;
	}
	if (change_barrier == InvalidXLogRecPtr)
	{
		/* this turn has already made commits wait for the next set */
		if (!pgraft_ha_pauses_at("sync_barrier"))
			change_barrier = GetFlushRecPtr(NULL);
		return;
	}
	if (!has_confirmed(&document->next_sync, change_barrier))
	{
		/* a standby went while its set was being put in force */
		if (decide_to_take_back(document))
			propose_set(document, &document->sync);
		else
			adapt_set(document);
		return;
	}
	if (pgraft_ha_pauses_at("sync_end"))
		return;
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_SYNC_END;
	command.as.sync_end.generation = document->sync_generation;
	command.as.sync_end.primary_lsn = GetFlushRecPtr(NULL);
	(void) pgraft_ha_try_propose(&command);
}

/* Whether k standbys of the set have everything up to there. */
static bool
has_confirmed(const PgraftHaSyncSet *set, XLogRecPtr lsn)
{
	int			have = 0;
	int			i;

	for (i = 0; i < set->n; i++)
		if (set->members[i] != (uint32) pgraft_node_id &&
			pgraft_ha_standby_flush(set->members[i]) >= lsn)
			have++;
	return have >= set->k;
}

/*
 * Whether so many standbys are on the timeline that began at `fork` that no failover
 * misses it.
 */
bool
pgraft_ha_is_followed(const PgraftHaDocument *document, XLogRecPtr fork)
{
	return has_confirmed(&document->sync, fork + 1);
}

/*
 * The change is taken back when the next set's standbys have been missing for long and the
 * old set's are there, as after a failover in the middle of a change to more standbys.  In
 * mode strict commits wait for as many as are wanted.
 */
static bool
decide_to_take_back(const PgraftHaDocument *document)
{
	const PgraftHaSyncSet *next = &document->next_sync;
	PgraftHaSyncSet there;
	int			connected = connected_members(document, next, &there);

	return measure_shortage(connected, next->k) >= (raft_time) pgraft_election_timeout &&
		has_confirmed(&document->sync, change_barrier) &&
		(document->mode != PGRAFT_HA_STRICT || document->sync.k >= wanted_standbys(document));
}

static void
add_id(PgraftHaSyncSet *set, uint32 id)
{
	int			place = set->n;

	while (place > 0 && set->members[place - 1] > id)
	{
		set->members[place] = set->members[place - 1];
		place--;
	}
	set->members[place] = id;
	set->n++;
}

/* Whether commits wait for that member also where there are enough others. */
static bool
is_wanted(const PgraftHaDocument *document, uint32 id)
{
	const PgraftHaMember *member =
		pgraft_ha_find_member(unconstify(PgraftHaDocument *, document), id);

	return member == NULL || pgraft_ha_voucher(document, member) == PGRAFT_HA_VOUCHES;
}

/* How many standbys commits are to wait for where there are so many. */
static int
wanted_standbys(const PgraftHaDocument *document)
{
	return document->mode == PGRAFT_HA_ASYNC ? 0 : pgraft_synchronous_standbys;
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
		document->wanted_k == pgraft_synchronous_standbys &&
		document->maximum_lag == (uint64) pgraft_maximum_lag)
		return true;
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_MODE;
	command.as.mode.mode = pgraft_synchronous_mode;
	command.as.mode.wanted_k = pgraft_synchronous_standbys;
	command.as.mode.maximum_lag = (uint64) pgraft_maximum_lag;
	command.as.mode.primary_lsn = GetFlushRecPtr(NULL);
	(void) pgraft_ha_try_propose(&command);
	return false;
}

/*
 * Collects the standbys that stream and are close, and the primary.  Returns how many of them
 * are in the present set.  Commits wait for a member that replays late on purpose, or is never
 * to be the primary, only where there are too few others: a member for which they wait may
 * have to be the next primary.
 */
static int
connected_members(const PgraftHaDocument *document, const PgraftHaSyncSet *now,
				  PgraftHaSyncSet *there)
{
	int			connected = 0;

	memset(there, 0, sizeof(*there));
	add_id(there, (uint32) pgraft_node_id);
	connected = add_connected(document, now, PGRAFT_HA_VOUCHES, there);
	if (there->n <= wanted_standbys(document))
		connected += add_connected(document, now, PGRAFT_HA_VOUCHES_IN_NEED, there);
	return connected;
}

/* Returns how many of them are in the set `now`. */
static int
add_connected(const PgraftHaDocument *document, const PgraftHaSyncSet *now,
			  PgraftHaVoucher voucher, PgraftHaSyncSet *there)
{
	int			connected = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		bool		inside = pgraft_ha_set_contains(now, member->id);
		XLogRecPtr	flush;

		if (member->id == (uint32) pgraft_node_id ||
			pgraft_ha_voucher(document, member) != voucher)
			continue;
		flush = pgraft_ha_standby_flush(member->id);
		if (flush == InvalidXLogRecPtr ||
			(!inside && flush + JOIN_LAG < GetFlushRecPtr(NULL)))
			continue;
		connected += inside;
		add_id(there, member->id);
	}
	return connected;
}

/* At each turn, so that an absence ends when the member streams again. */
static void
note_absences(const PgraftHaDocument *document)
{
	Absence		found[PGRAFT_HA_MAX_MEMBERS];
	raft_time	now = pgraft_monotonic_ms();
	int			i;

	memset(found, 0, sizeof(found));
	for (i = 0; i < document->n_members; i++)
	{
		uint32		id = document->members[i].id;

		if (pgraft_ha_standby_flush(id) != InvalidXLogRecPtr)
			continue;
		found[i].id = id;
		found[i].since = now - absence_of(id, now);
	}
	memcpy(absences, found, sizeof(absences));
}

/*
 * For how long a member has not streamed.  A set with members that are away needs the reports
 * of all others at the next failover, and then no second member may be lost.
 */
static raft_time
absence_of(uint32 id, raft_time now)
{
	int			i;

	for (i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
		if (absences[i].id == id)
			return now - absences[i].since;
	return 0;
}

/* For how long fewer standbys than wanted have been connected. */
static raft_time
measure_shortage(int connected, int wanted)
{
	if (connected >= wanted)
		too_few_since = 0;
	else if (too_few_since == 0)
		too_few_since = pgraft_monotonic_ms();
	return too_few_since != 0 ? pgraft_monotonic_ms() - too_few_since : 0;
}

/*
 * A standby that streams and is close joins the set.  One that was removed, or was away for
 * the election timeout, leaves.  When fewer than k of the set are connected for that time,
 * commits wait for fewer; in mode strict only if others take their place.
 */
static void
adapt_set(const PgraftHaDocument *document)
{
	const PgraftHaSyncSet *now = document->next_sync.n > 0 ? &document->next_sync :
		&document->sync;
	int			wanted = wanted_standbys(document);
	PgraftHaSyncSet there;
	PgraftHaSyncSet next;
	int			connected = connected_members(document, now, &there);
	int			k;
	int			i;

	if (measure_shortage(connected, now->k) >= (raft_time) pgraft_election_timeout)
	{
		next = there;
		next.k = Min(wanted, next.n - 1);
		if ((document->next_sync.n == 0 || next.k == 0) &&
			!(document->mode == PGRAFT_HA_STRICT && next.k < document->sync.k &&
			  next.k < wanted))
		{
			propose_set(document, &next);
			return;
		}
	}
	if (document->next_sync.n > 0)
		return;

	/*
	 * no member leaves because another one comes, or because the setting was
	 * changed
	 */
	next = there;
	for (i = 0; i < now->n; i++)
	{
		uint32		id = now->members[i];

		if (!pgraft_ha_set_contains(&next, id) && (id & PGRAFT_HA_GONE) == 0 &&
			absence_of(id, pgraft_monotonic_ms()) < (raft_time) pgraft_election_timeout &&
			is_wanted(document, id))
			add_id(&next, id);
	}
	k = Min(wanted, next.n - 1);
	next.k = k;
	if (k == 0 ? now->k == 0 :
		k == now->k && next.n == now->n &&
		memcmp(next.members, now->members, (size_t) now->n * sizeof(now->members[0])) == 0)
		return;
	if (there.n - 1 < k || (document->mode == PGRAFT_HA_STRICT && k < now->k && k < wanted))
		return;
	propose_set(document, &next);
}

static void
propose_set(const PgraftHaDocument *document, const PgraftHaSyncSet *set)
{
	PgraftHaCommand command;

	if (pgraft_ha_pauses_at("sync_begin"))
		return;
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_SYNC_BEGIN;
	command.as.sync_begin.generation = document->sync_generation;
	command.as.sync_begin.next = *set;
	if (pgraft_ha_try_propose(&command))
		ereport(LOG,
				(errmsg("pgraft: commits will wait for %d of %d standbys", set->k, set->n - 1)));
}
