/*-------------------------------------------------------------------------
 *
 * start_policy.h
 *	  Decides what a starting server is: a member, a copy of a member's data, or unknown.
 *
 * src/shared/copy.c makes the observations.  The function only decides.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_START_POLICY_H
#define PGRAFT_START_POLICY_H

#include "pgraft/platform.h"

/* What the data directory's member file (claim.h) says of the member in the settings. */
typedef enum PgraftStartMarker
{
	PGRAFT_MARKER_ABSENT,		/* or it names another member */
	PGRAFT_MARKER_DAMAGED,		/* empty, unreadable, or of an unknown format */
	PGRAFT_MARKER_PREPARED,		/* pgraftctl has prepared the data for it */
	PGRAFT_MARKER_ORIGINAL,		/* it has run in this very directory */
	PGRAFT_MARKER_MEMBER,		/* it has run with this data, perhaps
								 * elsewhere */
	PGRAFT_MARKER_COPY			/* this data has run as a copy */
} PgraftStartMarker;

/* This server's port, compared with the recorded list of the members' endpoints. */
typedef enum PgraftStartPort
{
	PGRAFT_PORT_UNRECORDED,		/* no intact list has this member */
	PGRAFT_PORT_OF_MEMBER,
	PGRAFT_PORT_OF_PEER,		/* only other members have that port */
	PGRAFT_PORT_OTHER
} PgraftStartPort;

/* The consensus directory that the settings lead to. */
typedef enum PgraftStartDirectory
{
	PGRAFT_DIRECTORY_ABSENT,
	PGRAFT_DIRECTORY_DAMAGED,
	PGRAFT_DIRECTORY_IN_USE,	/* by another server */
	PGRAFT_DIRECTORY_MOVED,		/* or copied */
	PGRAFT_DIRECTORY_OWN,		/* intact, and named after the data directory */
	PGRAFT_DIRECTORY_CONFIGURED /* intact, at a path that a copy's settings
								 * have too */
} PgraftStartDirectory;

typedef struct PgraftStartInput
{
	PgraftStartMarker marker;
	PgraftStartPort port;
	PgraftStartDirectory directory;
	bool		is_backup;		/* the data has a true backup label */
	bool		member_answers; /* a server listens at the member's endpoint */
} PgraftStartInput;

typedef enum PgraftStartKind
{
	PGRAFT_START_MEMBER,		/* only its cluster can let it accept writes */
	PGRAFT_START_COPY,			/* an ordinary server, which accepts writes */
	PGRAFT_START_UNKNOWN		/* it accepts no writes, and does not start if
								 * it could use the member's directory */
} PgraftStartKind;

/* Returns what a server is that starts with a member's settings. */
extern PgraftStartKind pgraft_classify_start(const PgraftStartInput *input);

/*
 * Returns whether a server of unknown kind may stream from the server that its own settings name.  It then
 * does so as any other client, without a member's secret, name or slot.
 */
extern bool pgraft_may_stream_outside(const PgraftStartInput *input);

#endif							/* PGRAFT_START_POLICY_H */
