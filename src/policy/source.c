/*-------------------------------------------------------------------------
 *
 * source.c
 *	  Decides which host of its source a standby cluster follows, which timelines it records, and when
 *	  it may be promoted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/source.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/source_policy.h"

#define LINGER_MS 8000			/* for which a failover may have two primaries */
#define RESTART_MS 10000		/* for which the older one is then awaited */

static uint64 generation_of(const PgraftHaDocument *document);
static int	compare_hosts(const PgraftSourceHost *a, const PgraftSourceHost *b);
static PgraftSourceObstacle obstacle_of(const PgraftHaDocument *document, const PgraftSourceHost *host,
										uint64 lsn);

/*
 * A source without a primary may still have WAL that the cluster lacks, so its standbys count too.  They
 * overtake each other all the time, so the followed one is left only once it stands still.
 *
 * A primary on the cluster's timeline is never left.  A later timeline beside it may be that of a
 * standby that was promoted by mistake, and following it would discard the source's commits.
 */
int
pgraft_source_choose(const PgraftSourceHost *hosts, int n, uint64 system_identifier,
					 uint32 timeline, const PgraftSourceHost *followed)
{
	int			best = -1;
	int			same = -1;
	int			live = -1;
	int			i;

	for (i = 0; i < n; i++)
	{
		if (hosts[i].system_identifier != system_identifier)
			continue;
		if (hosts[i].is_primary && hosts[i].timeline == timeline)
			live = i;
		if (hosts[i].port == followed->port && strcmp(hosts[i].host, followed->host) == 0)
			same = i;
		if (best < 0 || compare_hosts(&hosts[i], &hosts[best]) > 0 ||
			(compare_hosts(&hosts[i], &hosts[best]) == 0 && hosts[i].lsn > hosts[best].lsn))
			best = i;
	}
	if (live >= 0 && hosts[best].timeline > timeline)
		best = live;
	if (same >= 0 && compare_hosts(&hosts[same], &hosts[best]) == 0 &&
		(hosts[same].is_primary || hosts[same].lsn > followed->lsn || hosts[same].lsn == hosts[best].lsn))
		return same;
	return best;
}

uint32
pgraft_source_rivals(const PgraftSourceHost *hosts, int n, int chosen)
{
	uint32		rivals = 0;
	int			i;

	for (i = 0; chosen >= 0 && i < n; i++)
	{
		if (hosts[i].system_identifier == hosts[chosen].system_identifier && hosts[i].is_primary &&
			hosts[i].timeline != hosts[chosen].timeline && hosts[chosen].is_primary)
			rivals |= 1u << i;
	}
	return rivals;
}

/*
 * A refusal has a bit for each host, below the generation.  It names hosts, because a real failover may take
 * the same timeline number as the stray primary.  A silent host may be a standby of either primary.
 */
uint32
pgraft_source_refused_hosts(const PgraftHaDocument *document, const PgraftSourceHost *hosts, int n,
							uint64 now, PgraftSourceSplit *split)
{
	uint32		timeline = pgraft_ha_find_epoch(document, document->epoch)->timeline;
	uint32		silent = 0;
	uint32		later = 0;
	uint32		current = 0;
	uint32		primaries = 0;
	int			i;

	if (split->generation != generation_of(document))
	{
		split->generation = generation_of(document);
		split->first_seen = 0;
		split->refusal = pgraft_source_reported_refusal(document);
	}
	for (i = 0; i < n; i++)
	{
		if (hosts[i].system_identifier != document->system_identifier)
			silent |= 1u << i;
		else if (hosts[i].timeline > timeline)
			later |= 1u << i;
		else if (hosts[i].timeline == timeline)
			current |= 1u << i;
		primaries |= (uint32) hosts[i].is_primary << i;
	}
	split->refusal &= ~(uint64) current;
	if ((primaries & current) != 0 && (primaries & later) != 0)
	{
		if (split->first_seen == 0)
			split->first_seen = now;
		split->last_seen = now;
		if (now - split->first_seen >= LINGER_MS)
			split->refusal |= split->generation << PGRAFT_SOURCE_HOSTS | later | silent;
	}
	else if (now - split->last_seen >= RESTART_MS)
		split->first_seen = 0;
	return split->first_seen != 0 ? later : later & (uint32) split->refusal;
}

/* The relay's report counts.  The others repeat it, for a new relay that has none. */
uint64
pgraft_source_reported_refusal(const PgraftHaDocument *document)
{
	uint64		refusal = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		uint64		reported = document->members[i].problems.values[PGRAFT_CODE_SOURCE_REFUSAL];

		if (reported >> PGRAFT_SOURCE_HOSTS != generation_of(document))
			continue;
		if (document->members[i].id == document->relay)
			return reported;
		refusal |= reported;
	}
	return refusal;
}

/* Returns a number that grows with each epoch, and with each change of the source's hosts. */
static uint64
generation_of(const PgraftHaDocument *document)
{
	return document->epoch + document->switchover_serial;
}

bool
pgraft_source_is_watcher(const PgraftHaDocument *document, uint32 id)
{
	const PgraftHaMember *relay = pgraft_ha_known_member(document, document->relay);

	return (document->phase == PGRAFT_HA_STEADY ? document->primary : document->relay) == id ||
		(relay != NULL && relay->problems.values[PGRAFT_CODE_SOURCE_IS_LOST] != 0 &&
		 pgraft_ha_known_member(document, id) != NULL);
}

int
pgraft_source_return_to(const PgraftHaDocument *document, const PgraftSourceHost *hosts, int n)
{
	int			best = 0;
	int			i;

	if (document->phase != PGRAFT_HA_FOLLOWING || n == 0)
		return -1;
	for (i = 0; i < n; i++)
	{
		if (hosts[i].system_identifier != document->system_identifier ||
			hosts[i].timeline >= pgraft_ha_find_epoch(document, document->epoch)->timeline)
			return -1;
		if (compare_hosts(&hosts[i], &hosts[best]) > 0)
			best = i;
	}
	return hosts[best].is_primary ? best : -1;
}

/*
 * A segment that is not archived yet fails like any absent one.  Another failure proves nothing if even two
 * absent segments fail differently.
 */
PgraftArchiveState
pgraft_source_archive_state(const uint32 *failures)
{
	if (failures[PGRAFT_PROBE_NEXT] == 0)
		return PGRAFT_ARCHIVE_HAS_MORE;
	if (failures[PGRAFT_PROBE_LATER] == 0)
		return PGRAFT_ARCHIVE_HAS_GAP;
	if (failures[PGRAFT_PROBE_REPLAYED] != 0 ||
		(failures[PGRAFT_PROBE_ABSENT] == failures[PGRAFT_PROBE_ABSENT_TOO] &&
		 failures[PGRAFT_PROBE_ABSENT] != failures[PGRAFT_PROBE_NEXT]))
		return PGRAFT_ARCHIVE_UNREADABLE;
	return PGRAFT_ARCHIVE_IDLE;
}

/* Compares two hosts by timeline, then by role.  Returns more than 0 if `a` comes first, and 0 for a tie. */
static int
compare_hosts(const PgraftSourceHost *a, const PgraftSourceHost *b)
{
	if (a->timeline != b->timeline)
		return a->timeline > b->timeline ? 1 : -1;
	return (int) a->is_primary - (int) b->is_primary;
}

void
pgraft_source_add_fork(PgraftSourceView *view, uint32 timeline, uint64 lsn)
{
	if (view->n_forks == PGRAFT_SOURCE_FORKS)
		memmove(view->forks, view->forks + 1, (size_t) --view->n_forks * sizeof(view->forks[0]));
	view->forks[view->n_forks].timeline = timeline;
	view->forks[view->n_forks++].lsn = lsn;
}

/*
 * A host on an older timeline is ignored: it is a deposed primary, or a standby that lags.  Timelines are
 * recorded one by one, because a member may have WAL of any of them.
 */
bool
pgraft_source_next_fork(const PgraftHaDocument *document, const PgraftSourceView *view,
						PgraftHaForkedCommand *forked)
{
	int			newest = view->n_forks - 1;
	int			i;

	if (newest < 0 || view->forks[newest].timeline < pgraft_ha_find_epoch(document,
																		  document->epoch)->timeline)
		return false;
	for (i = newest; i >= 0 && pgraft_ha_epoch_of_fork(document, &view->forks[i]) == 0; i--)
		;
	if (i == newest)
		return false;
	forked->fork = view->forks[i >= 0 ? i + 1 : newest];
	forked->base_epoch = i >= 0 ? pgraft_ha_epoch_of_fork(document, &view->forks[i]) : 0;
	return true;
}

bool
pgraft_source_is_current(const PgraftHaDocument *document, const PgraftSourceView *view)
{
	return view->n_forks > 0 &&
		pgraft_ha_epoch_of_fork(document, &view->forks[view->n_forks - 1]) == document->epoch;
}

/*
 * Hosts that are all standbys prove nothing: their primary may not be listed, or one of them may be about to
 * be promoted.  A source has stepped down only if it streams from this cluster.
 */
PgraftSourceObstacle
pgraft_source_obstacle(const PgraftHaDocument *document, const PgraftSourceHost *hosts, int n, uint64 lsn,
					   int *culprit)
{
	PgraftSourceObstacle worst = n == 0 ? PGRAFT_SOURCE_SILENT :
		lsn < document->primary_lsn ? PGRAFT_SOURCE_HAD_MORE : PGRAFT_SOURCE_STOPPED;
	bool		is_demoted = false;
	int			i;

	*culprit = -1;
	for (i = 0; i < n; i++)
	{
		PgraftSourceObstacle obstacle = obstacle_of(document, &hosts[i], lsn);

		is_demoted = is_demoted || hosts[i].upstream == PGRAFT_UPSTREAM_MEMBER;
		if (obstacle > worst)
		{
			worst = obstacle;
			*culprit = i;
		}
	}
	return is_demoted ? worst : Max(worst, PGRAFT_SOURCE_NOT_DEMOTED);
}

/* Returns the obstacle that one host is.  If another database answers there, the source's host does not. */
static PgraftSourceObstacle
obstacle_of(const PgraftHaDocument *document, const PgraftSourceHost *host, uint64 lsn)
{
	uint32		timeline = pgraft_ha_find_epoch(document, document->epoch)->timeline;

	if (host->system_identifier != document->system_identifier)
		return PGRAFT_SOURCE_SILENT;
	if (host->is_primary)
		return PGRAFT_SOURCE_WRITES;
	if (host->upstream == PGRAFT_UPSTREAM_UNLISTED)
		return PGRAFT_SOURCE_UNLISTED;
	if (host->has_lost_wal && host->timeline == timeline)
		return PGRAFT_SOURCE_HAD_MORE;
	if (host->timeline > timeline || (host->timeline == timeline && host->lsn > lsn))
		return PGRAFT_SOURCE_AHEAD;
	return PGRAFT_SOURCE_STOPPED;
}
