/*-------------------------------------------------------------------------
 *
 * source_policy.h
 *	  The decisions of a standby cluster about its source: which host it follows, which timelines it
 *	  records, and when it may be promoted.  See src/policy/README.md.
 *
 * These functions only decide.  They use no file, clock or global variable.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SOURCE_POLICY_H
#define PGRAFT_SOURCE_POLICY_H

#include "pgraft/ha_document.h"

#define PGRAFT_SOURCE_HOSTS 8
#define PGRAFT_SOURCE_FORKS 32

/* In place of a relay's id: the upstream is a host of the source, and no member. */
#define PGRAFT_FROM_SOURCE 0xFFFFFFFFu

/* From where a host of the source streams. */
typedef enum PgraftSourceUpstream
{
	PGRAFT_UPSTREAM_NONE = 0,	/* or it does not tell */
	PGRAFT_UPSTREAM_MEMBER,		/* of this cluster */
	PGRAFT_UPSTREAM_LISTED,		/* another host of the source */
	PGRAFT_UPSTREAM_UNLISTED
} PgraftSourceUpstream;

/* One host of the source, and its answer. */
typedef struct PgraftSourceHost
{
	char		host[PGRAFT_HA_HOST_SIZE];
	uint32		port;
	uint64		system_identifier;	/* 0 = it does not answer */
	bool		is_primary;
	uint32		timeline;
	uint64		lsn;			/* end of its WAL */
	PgraftSourceUpstream upstream;	/* determined only for a promotion */
	bool		has_lost_wal;	/* within the cluster's timeline, as after a
								 * restore */
} PgraftSourceHost;

/* What the relay last learned of the source. */
typedef struct PgraftSourceView
{
	PgraftSourceHost followed;	/* port 0 = none, or an archive */
	int			n_forks;		/* 0 = nothing is known */
	PgraftHaFork forks[PGRAFT_SOURCE_FORKS];	/* its newest timelines,
												 * oldest first */
} PgraftSourceView;

/*
 * Returns the index of the host to follow, or -1 if none answers with the cluster's database.  `followed`
 * is the previous answer of the host that was followed so far.  `timeline` is the cluster's, or 0.
 */
extern int	pgraft_source_choose(const PgraftSourceHost *hosts, int n, uint64 system_identifier,
								 uint32 timeline, const PgraftSourceHost *followed);

/* Returns a bit for each host that is a primary on another timeline than the chosen one. */
extern uint32 pgraft_source_rivals(const PgraftSourceHost *hosts, int n, int chosen);

/* What the relay remembers of two primaries in the source.  Zero it when a member becomes the relay. */
typedef struct PgraftSourceSplit
{
	uint64		generation;		/* of the epoch and the list of hosts */
	uint64		first_seen;		/* in ms; 0 = not lately */
	uint64		last_seen;
	uint64		refusal;		/* the value of PGRAFT_CODE_SOURCE_REFUSAL, or
								 * 0 */
} PgraftSourceSplit;

/* Updates *split with the answers of a poll.  Returns a bit for each host that must not be followed. */
extern uint32 pgraft_source_refused_hosts(const PgraftHaDocument *document, const PgraftSourceHost *hosts,
										  int n, uint64 now, PgraftSourceSplit *split);

/*
 * Returns the value of PGRAFT_CODE_SOURCE_REFUSAL that is in force according to the members'
 * reports, or 0.
 */
extern uint64 pgraft_source_reported_refusal(const PgraftHaDocument *document);

/* Returns whether a member watches the source: the relay or primary, and all while the relay has lost it. */
extern bool pgraft_source_is_watcher(const PgraftHaDocument *document, uint32 id);

/*
 * Returns the index of the primary to which the cluster returns if an operator names these hosts, or -1.
 * All of them must answer, and be on older timelines than the cluster.
 */
extern int	pgraft_source_return_to(const PgraftHaDocument *document, const PgraftSourceHost *hosts, int n);

/* The segments that a member requests from an archive that is the source, while its replay stands still. */
typedef enum PgraftArchiveProbe
{
	PGRAFT_PROBE_NEXT,
	PGRAFT_PROBE_LATER,
	PGRAFT_PROBE_REPLAYED,
	PGRAFT_PROBE_ABSENT,		/* far in the future */
	PGRAFT_PROBE_ABSENT_TOO,
	PGRAFT_ARCHIVE_PROBES
} PgraftArchiveProbe;

/* The two faults are values of PGRAFT_CODE_SOURCE_IS_LOST, so their numbers never change. */
typedef enum PgraftArchiveState
{
	PGRAFT_ARCHIVE_IDLE = 0,	/* or nothing is known */
	PGRAFT_ARCHIVE_UNREADABLE = 1,
	PGRAFT_ARCHIVE_HAS_GAP = 2,
	PGRAFT_ARCHIVE_HAS_MORE
} PgraftArchiveState;

/* Returns the state of that archive.  `failures` has a digest of each probe's failure, or 0 for success. */
extern PgraftArchiveState pgraft_source_archive_state(const uint32 *failures);

/* Appends a timeline to the view.  Drops the oldest one if the view is full. */
extern void pgraft_source_add_fork(PgraftSourceView *view, uint32 timeline, uint64 lsn);

/*
 * Fills *forked with the next timeline of the source that the document lacks.  Returns false if there
 * is none.
 */
extern bool pgraft_source_next_fork(const PgraftHaDocument *document, const PgraftSourceView *view,
									PgraftHaForkedCommand *forked);

/* Returns whether the newest timeline in the view is that of the document's epoch. */
extern bool pgraft_source_is_current(const PgraftHaDocument *document, const PgraftSourceView *view);

/* Why a standby cluster is not promoted, in ascending order of weight. */
typedef enum PgraftSourceObstacle
{
	PGRAFT_SOURCE_STOPPED = 0,	/* nothing stands in the way */
	PGRAFT_SOURCE_HAD_MORE,		/* it had WAL that no host has now */
	PGRAFT_SOURCE_NOT_DEMOTED,	/* no host streams from this cluster */
	PGRAFT_SOURCE_SILENT,		/* a host does not answer, and may be a
								 * primary */
	/* an operator cannot override these */
	PGRAFT_SOURCE_AHEAD,		/* a host has more WAL */
	PGRAFT_SOURCE_UNLISTED,		/* a host streams from an unknown server */
	PGRAFT_SOURCE_WRITES		/* a host is a primary */
} PgraftSourceObstacle;

/*
 * Returns the weightiest obstacle to a promotion.  `lsn` is the end of the relay's WAL on the timeline of
 * the epoch.  Sets *culprit to the index of the host that is the obstacle, or to -1.
 */
extern PgraftSourceObstacle pgraft_source_obstacle(const PgraftHaDocument *document,
												   const PgraftSourceHost *hosts,
												   int n, uint64 lsn, int *culprit);

#endif							/* PGRAFT_SOURCE_POLICY_H */
