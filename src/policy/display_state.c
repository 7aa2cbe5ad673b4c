/*-------------------------------------------------------------------------
 *
 * display_state.c
 *	  Derives the state that is shown for a member, and has each interface's word for it.
 *
 * The words are released, and scripts depend on them.  In the view "unknown" means only that there is no
 * majority: the proxy and the image's preStop hook rely on that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/display_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/display_state.h"

/* What can be true of a member */
enum
{
	NO_MAJORITY = 1 << 0,
	UNREACHABLE = 1 << 1,
	NO_DATA = 1 << 2,
	STARTING = 1 << 3,
	FAILED = 1 << 4,			/* it cannot follow the primary */
	ARCHIVE = 1 << 5,			/* it reads WAL from the archive */
	PRIMARY = 1 << 6,
	ASSIGNED = 1 << 7,			/* the phase of the epoch */
	DRAINING = 1 << 8,
	FENCED = 1 << 9,
	FOLLOWS_SOURCE = 1 << 10,	/* the relay of a standby cluster */
	CLONING = 1 << 11,
	KEPT = 1 << 12,				/* on the old major version */
	NEW = 1 << 13,				/* the state in the document */
	REWIND = 1 << 14,
	RECLONE = 1 << 15,
	STALE = 1 << 16,			/* it streamed from a server that is gone */
	STREAMS = 1 << 17,
	CASCADED = 1 << 18
};

typedef struct Row
{
	PgraftDisplayState state;
	int			conditions;		/* all of them must hold */
	const char *words[PGRAFT_INTERFACES];
} Row;

static int	observed_conditions(const PgraftDisplayFacts *facts);
static int	recorded_conditions(const PgraftHaDocument *document, const PgraftHaMember *member);
static int	stream_condition(const PgraftHaDocument *document, const PgraftHaMember *member,
							 const PgraftDisplayFacts *facts);

/* Stands for the name of the member's state in the document. */
static const char recorded[] = "";

/* The first row that matches decides.  The rows have the order of the enum. */
static const Row rows[PGRAFT_DISPLAY_STATES] = {
	{PGRAFT_DISPLAY_MINORITY_UNREACHABLE, NO_MAJORITY | UNREACHABLE,
		{"unknown", "unreachable", "unknown", NULL, "does not answer"}
	},
	{PGRAFT_DISPLAY_CLONING_OFFLINE, CLONING | UNREACHABLE,
		{"unreachable", "cloning", "creating replica", NULL, "does not answer"}
	},
	{PGRAFT_DISPLAY_UNREACHABLE, UNREACHABLE,
		{"unreachable", "unreachable", "unreachable", NULL, "does not answer"}
	},
	{PGRAFT_DISPLAY_WITHOUT_DATA, NO_DATA,
		{NULL, NULL, NULL, NULL, "answers"}
	},
	{PGRAFT_DISPLAY_STARTING, STARTING,
		{"unknown", "unknown", "starting", "starting", "is not streaming"}
	},
	{PGRAFT_DISPLAY_MINORITY_FAILED, NO_MAJORITY | FAILED,
		{"unknown", "unknown", "unknown", "start failed", "cannot stream from the primary"}
	},
	{PGRAFT_DISPLAY_MINORITY_PRIMARY, NO_MAJORITY | PRIMARY,
		{"unknown", "unknown", "unknown", "running", "unknown"}
	},
	{PGRAFT_DISPLAY_MINORITY_ARCHIVE, NO_MAJORITY | ARCHIVE,
		{"unknown", "unknown", "unknown", "in archive recovery", "unknown"}
	},
	{PGRAFT_DISPLAY_MINORITY, NO_MAJORITY,
		{"unknown", "unknown", "unknown", "running", "unknown"}
	},
	{PGRAFT_DISPLAY_PROMOTING_ARCHIVE, PRIMARY | ASSIGNED | ARCHIVE,
		{"assigned", "assigned", "starting", "in archive recovery", "does not accept writes"}
	},
	{PGRAFT_DISPLAY_PROMOTING, PRIMARY | ASSIGNED,
		{"assigned", "assigned", "starting", "running", "does not accept writes"}
	},
	{PGRAFT_DISPLAY_DRAINED, PRIMARY | DRAINING | FENCED,
		{"draining", "draining", "running", "running", "does not accept writes", "Leader"}
	},
	{PGRAFT_DISPLAY_DRAINING, PRIMARY | DRAINING,
		{"draining", "draining", "running", "running", "accepts writes", "Leader"}
	},
	{PGRAFT_DISPLAY_FENCED, PRIMARY | FENCED,
		{"fenced", "fenced", "fenced", "running", "does not accept writes"}
	},
	{PGRAFT_DISPLAY_PRIMARY, PRIMARY,
		{"steady", "steady", "running", "running", "accepts writes", "Leader"}
	},
	{PGRAFT_DISPLAY_FOLLOWING_ARCHIVE, FOLLOWS_SOURCE | ARCHIVE,
		{"following", "following", "streaming", "in archive recovery", "streams from the primary", "Standby Leader"}
	},
	{PGRAFT_DISPLAY_FOLLOWING, FOLLOWS_SOURCE,
		{"following", "following", "streaming", "running", "streams from the primary", "Standby Leader"}
	},
	{PGRAFT_DISPLAY_CLONING_FAILED, CLONING | FAILED,
		{recorded, "cloning", "creating replica", "start failed", "cannot stream from the primary"}
	},
	{PGRAFT_DISPLAY_CLONING_STREAMING, CLONING | STREAMS,
		{"streaming", "cloning", "creating replica", "streaming", "streams from the primary"}
	},
	{PGRAFT_DISPLAY_CLONING, CLONING,
		{recorded, "cloning", "creating replica", "running", "is not streaming"}
	},
	{PGRAFT_DISPLAY_KEPT, KEPT | RECLONE,
		{"reclone", "old version", "running", "start failed", "is kept on the old version"}
	},
	{PGRAFT_DISPLAY_REWIND, REWIND,
		{"rewind", "rewind", "start failed", "start failed", "cannot stream from the primary"}
	},
	{PGRAFT_DISPLAY_RECLONE, RECLONE,
		{"reclone", "reclone", "start failed", "start failed", "cannot stream from the primary"}
	},
	{PGRAFT_DISPLAY_FAILED, FAILED,
		{recorded, "not streaming", "start failed", "start failed", "cannot stream from the primary"}
	},
	{PGRAFT_DISPLAY_STALE_ARCHIVE, STALE | ARCHIVE,
		{"streaming", "unknown", "unknown", "in archive recovery", "unknown"}
	},
	{PGRAFT_DISPLAY_STALE, STALE,
		{"streaming", "unknown", "unknown", "running", "unknown"}
	},
	{PGRAFT_DISPLAY_CASCADED, STREAMS | CASCADED,
		{"streaming", "streaming", "streaming", "streaming", "streams from the relay of its site"}
	},
	{PGRAFT_DISPLAY_STREAMING, STREAMS,
		{"streaming", "streaming", "streaming", "streaming", "streams from the primary"}
	},
	{PGRAFT_DISPLAY_NEW_ARCHIVE, NEW | ARCHIVE,
		{"new", "new", "new", "in archive recovery", "is not streaming"}
	},
	{PGRAFT_DISPLAY_NEW, NEW,
		{"new", "new", "new", "running", "is not streaming"}
	},
	{PGRAFT_DISPLAY_ARCHIVE, ARCHIVE,
		{"lagging", "not streaming", "running", "in archive recovery", "is not streaming"}
	},
	{PGRAFT_DISPLAY_NOT_STREAMING, 0,
		{"lagging", "not streaming", "running", "running", "is not streaming"}
	}
};

PgraftDisplayState
pgraft_display_state(const PgraftHaDocument *document, const PgraftHaMember *member,
					 const PgraftDisplayFacts *facts)
{
	int			conditions = observed_conditions(facts);
	const Row  *row = rows;

	if (member == NULL)
		conditions |= NO_DATA;
	else
		conditions |= recorded_conditions(document, member) | stream_condition(document, member, facts);
	while ((row->conditions & ~conditions) != 0)
		row++;
	return row->state;
}

const char *
pgraft_display_word(PgraftDisplayState state, const PgraftHaMember *member, PgraftInterface interface)
{
	const char *word = rows[state].words[interface];

	return word == recorded ? pgraft_ha_member_state_name(member->state) : word;
}

bool
pgraft_display_streams(PgraftDisplayState state)
{
	return (rows[state].conditions & STREAMS) != 0;
}

static int
observed_conditions(const PgraftDisplayFacts *facts)
{
	return (facts->lacks_majority ? NO_MAJORITY : 0) |
		(facts->is_unreachable ? UNREACHABLE : 0) |
		(facts->is_cloning ? CLONING : 0) |
		(facts->own.is_starting ? STARTING : 0) |
		(facts->own.has_failed ? FAILED : 0) |
		(facts->own.refuses_writes ? FENCED : 0) |
		(facts->own.reads_archive ? ARCHIVE : 0);
}

static int
recorded_conditions(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return (member->id == document->primary ? PRIMARY : 0) |
		(document->phase == PGRAFT_HA_ASSIGNED ? ASSIGNED : 0) |
		(document->phase == PGRAFT_HA_DRAINING ? DRAINING : 0) |
		(member->id == document->relay && member->state == PGRAFT_HA_MEMBER_STREAMING ? FOLLOWS_SOURCE : 0) |
		(member->is_kept ? KEPT : 0) |
		(member->state == PGRAFT_HA_MEMBER_NEW ? NEW : 0) |
		(member->state == PGRAFT_HA_MEMBER_REWIND ? REWIND | FAILED : 0) |
		(member->state == PGRAFT_HA_MEMBER_RECLONE ? RECLONE | FAILED : 0) |
		(member->upstream != 0 ? CASCADED : 0);
}

/*
 * Returns STREAMS, STALE or 0.  The ends of a stream see a change before the document has it.  But a
 * connection to a frozen server stays open, and nobody updates the document for it.
 */
static int
stream_condition(const PgraftHaDocument *document, const PgraftHaMember *member,
				 const PgraftDisplayFacts *facts)
{
	bool		has_reconnected = member->state == PGRAFT_HA_MEMBER_LAGGING &&
		document->phase == PGRAFT_HA_STEADY && facts->is_seen_streaming;

	if (member->state != PGRAFT_HA_MEMBER_STREAMING && !has_reconnected)
		return 0;
	if (facts->upstream_is_unreachable || pgraft_ha_root_member(document) == 0)
		return STALE;
	return facts->own.lacks_stream ? 0 : STREAMS;
}
