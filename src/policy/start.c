/*-------------------------------------------------------------------------
 *
 * start.c
 *	  Decides what a starting server is: a member, a copy of a member's data, or unknown.
 *
 * A copy accepts writes without asking anybody, so that result needs evidence.  It always needs a port
 * that no member has, because clients find members by their ports.  The machine's addresses are not
 * evidence: they may come after the server has started.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/start.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/start_policy.h"

static PgraftStartKind classify_at_other_port(const PgraftStartInput *input);

PgraftStartKind
pgraft_classify_start(const PgraftStartInput *input)
{
	PgraftStartKind kind;

	if (input->marker == PGRAFT_MARKER_PREPARED || input->port == PGRAFT_PORT_UNRECORDED)
		return PGRAFT_START_MEMBER;
	if (input->port == PGRAFT_PORT_OF_MEMBER)
		return input->directory == PGRAFT_DIRECTORY_ABSENT || input->directory == PGRAFT_DIRECTORY_IN_USE ?
			PGRAFT_START_UNKNOWN : PGRAFT_START_MEMBER;
	kind = classify_at_other_port(input);
	return kind == PGRAFT_START_COPY && input->port == PGRAFT_PORT_OF_PEER ? PGRAFT_START_UNKNOWN : kind;
}

/*
 * A consensus directory is a membership, and data that a member has run with may get its directory back at
 * the next start.  Both receive WAL only through the seal.  Any other data is no more than a backup: if it
 * ever becomes a member's, it is like a backup that was taken later.
 */
bool
pgraft_may_stream_outside(const PgraftStartInput *input)
{
	return pgraft_classify_start(input) == PGRAFT_START_UNKNOWN &&
		input->directory == PGRAFT_DIRECTORY_ABSENT &&
		(input->marker == PGRAFT_MARKER_ABSENT || input->marker == PGRAFT_MARKER_COPY);
}

/* Tells a copy from a member whose port was changed. */
static PgraftStartKind
classify_at_other_port(const PgraftStartInput *input)
{
	bool		was_member = input->marker == PGRAFT_MARKER_ORIGINAL || input->marker == PGRAFT_MARKER_MEMBER;
	bool		may_be_original = input->marker == PGRAFT_MARKER_ORIGINAL ||
		input->marker == PGRAFT_MARKER_DAMAGED;

	if (input->marker == PGRAFT_MARKER_COPY || (input->is_backup && !was_member))
		return PGRAFT_START_COPY;
	switch (input->directory)
	{
		case PGRAFT_DIRECTORY_IN_USE:
			return PGRAFT_START_COPY;
		case PGRAFT_DIRECTORY_ABSENT:
			/* the member's second volume may not be mounted */
			return may_be_original ? PGRAFT_START_UNKNOWN : PGRAFT_START_COPY;
		case PGRAFT_DIRECTORY_MOVED:
			if (input->member_answers)
				return PGRAFT_START_COPY;
			/* release 1.3 removed the file from a copy that it opened */
			return was_member ? PGRAFT_START_MEMBER : PGRAFT_START_UNKNOWN;
		case PGRAFT_DIRECTORY_CONFIGURED:
			/* a copy may have found the directory of a stopped member */
			return was_member ? PGRAFT_START_MEMBER : PGRAFT_START_UNKNOWN;
		case PGRAFT_DIRECTORY_OWN:
		case PGRAFT_DIRECTORY_DAMAGED:
			break;
	}
	return PGRAFT_START_MEMBER;
}
