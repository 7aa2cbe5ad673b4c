/*-------------------------------------------------------------------------
 *
 * display_state.h
 *	  The state that the views, pgraftctl and the HTTP service show for a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DISPLAY_STATE_H
#define PGRAFT_DISPLAY_STATE_H

#include "pgraft/ha_document.h"

/* In the order of precedence.  The table in display_state.c defines each state. */
typedef enum PgraftDisplayState
{
	PGRAFT_DISPLAY_MINORITY_UNREACHABLE,
	PGRAFT_DISPLAY_CLONING_OFFLINE,
	PGRAFT_DISPLAY_UNREACHABLE,
	PGRAFT_DISPLAY_WITHOUT_DATA,
	PGRAFT_DISPLAY_STARTING,
	PGRAFT_DISPLAY_MINORITY_FAILED,
	PGRAFT_DISPLAY_MINORITY_PRIMARY,
	PGRAFT_DISPLAY_MINORITY_ARCHIVE,
	PGRAFT_DISPLAY_MINORITY,
	PGRAFT_DISPLAY_PROMOTING_ARCHIVE,
	PGRAFT_DISPLAY_PROMOTING,
	PGRAFT_DISPLAY_DRAINED,
	PGRAFT_DISPLAY_DRAINING,
	PGRAFT_DISPLAY_FENCED,
	PGRAFT_DISPLAY_PRIMARY,
	PGRAFT_DISPLAY_FOLLOWING_ARCHIVE,
	PGRAFT_DISPLAY_FOLLOWING,
	PGRAFT_DISPLAY_CLONING_FAILED,
	PGRAFT_DISPLAY_CLONING_STREAMING,
	PGRAFT_DISPLAY_CLONING,
	PGRAFT_DISPLAY_KEPT,
	PGRAFT_DISPLAY_REWIND,
	PGRAFT_DISPLAY_RECLONE,
	PGRAFT_DISPLAY_FAILED,
	PGRAFT_DISPLAY_STALE_ARCHIVE,
	PGRAFT_DISPLAY_STALE,
	PGRAFT_DISPLAY_CASCADED,
	PGRAFT_DISPLAY_STREAMING,
	PGRAFT_DISPLAY_NEW_ARCHIVE,
	PGRAFT_DISPLAY_NEW,
	PGRAFT_DISPLAY_ARCHIVE,
	PGRAFT_DISPLAY_NOT_STREAMING,
	PGRAFT_DISPLAY_STATES
} PgraftDisplayState;

/* Where a state is shown. */
typedef enum PgraftInterface
{
	PGRAFT_IN_VIEW,				/* pg_stat_pgraft_ha_members */
	PGRAFT_IN_STATUS,			/* pgraftctl status */
	PGRAFT_IN_LIST,				/* pgraftctl list and topology */
	PGRAFT_IN_CLUSTER,			/* GET /cluster */
	PGRAFT_IN_PAGE,				/* the status page */
	PGRAFT_IN_LIST_ROLE,		/* the role of a leader in the list */
	PGRAFT_INTERFACES
} PgraftInterface;

/* What a server knows only about itself. */
typedef struct PgraftOwnFacts
{
	bool		is_starting;	/* it accepts no connections yet */
	bool		has_failed;		/* it runs, but cannot follow a primary */
	bool		refuses_writes;
	bool		lacks_stream;	/* it has no connected walreceiver */
	bool		reads_archive;
} PgraftOwnFacts;

/* What the observing server knows about a member, beyond the document. */
typedef struct PgraftDisplayFacts
{
	bool		lacks_majority; /* the observer does */
	bool		is_unreachable;
	bool		upstream_is_unreachable;	/* the primary, or its relay */
	bool		is_cloning;
	bool		is_seen_streaming;	/* the observer is one end of its stream */
	PgraftOwnFacts own;			/* all false for another member */
} PgraftDisplayFacts;

/* Returns the state of a member.  `member` is NULL for one without data. */
extern PgraftDisplayState pgraft_display_state(const PgraftHaDocument *document, const PgraftHaMember *member,
											   const PgraftDisplayFacts *facts);

/* Returns an interface's word for the state of `member`, or NULL if the interface leaves it out. */
extern const char *pgraft_display_word(PgraftDisplayState state, const PgraftHaMember *member,
									   PgraftInterface interface);

/* Returns whether a standby in this state is known to stream. */
extern bool pgraft_display_streams(PgraftDisplayState state);

#endif							/* PGRAFT_DISPLAY_STATE_H */
