/*-------------------------------------------------------------------------
 *
 * problems.h
 *	  What a member reports about itself: its problems, and some facts that other members need.
 *
 * The cluster document has the last report of each data member.  See src/document/README.md.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PROBLEMS_H
#define PGRAFT_PROBLEMS_H

#include "pgraft/codes.h"
#include "pgraft/platform.h"
#include "pgraft/raft.h"

/* These limits are part of the format.  The spare codes are for later releases. */
#define PGRAFT_MAX_REPORTED_CODES 128
#define PGRAFT_MAX_CLONES RAFT_MAX_MEMBERS
#define PGRAFT_PROBLEM_TEXT_SIZE 128

/* A copy of its data that the reporting member is sending. */
typedef struct PgraftCloneProgress
{
	uint32		member;			/* the receiver; 0 = this entry and all later
								 * ones are unused */
	uint32		percent;
	uint32		megabytes;		/* in all; 0 = not known yet */
} PgraftCloneProgress;

/* A report.  Whatever is unused is zero, so all zeros are the empty report. */
typedef struct PgraftProblems
{
	uint64		values[PGRAFT_MAX_REPORTED_CODES];	/* by PgraftCode */
	bool		has[PGRAFT_MAX_REPORTED_CODES]; /* a value can be 0 */
	PgraftCloneProgress clones[PGRAFT_MAX_CLONES];

	/*
	 * The text from which the fields were decoded, if any.  Only the codec
	 * reads it: members of all releases must write the same bytes.
	 */
	char		text[PGRAFT_PROBLEM_TEXT_SIZE];
} PgraftProblems;

/* Adds one of PGRAFT_REPORTED_CODES to a report.  If it is there already, the first value stays. */
extern void pgraft_add_problem(PgraftProblems *problems, PgraftCode code, uint64 value);

/* Adds the progress of a copy to a report, unless that has one for the same member. */
extern void pgraft_add_clone(PgraftProblems *problems, uint32 member, uint32 percent, uint32 megabytes);

/* Returns the number of copies in a report. */
extern int	pgraft_count_clones(const PgraftProblems *problems);

/* Returns whether two reports have the same contents and the same encoding. */
extern bool pgraft_problems_equal(const PgraftProblems *a, const PgraftProblems *b);

/* Replaces a report with the one that a text of words NAME=VALUE describes.  Ignores unknown words. */
extern void pgraft_parse_problems(PgraftProblems *problems, const char *text);

/* Reduces a report to what a format version can carry.  Older ones have only the text. */
extern void pgraft_fit_problems(PgraftProblems *problems, int format_version);

#endif							/* PGRAFT_PROBLEMS_H */
