/*-------------------------------------------------------------------------
 *
 * differences.h
 *	  The differences between members that endanger a failover, for health and for "pgraftctl check".
 *
 * "pgraftctl check" compares all values.  Health has only the members' reports.  So a row either names the
 * code of a check of its own, or has a field in each member's profile: PGRAFT_CODE_PROFILE has a hash of 16
 * bits for each such value.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DIFFERENCES_H
#define PGRAFT_DIFFERENCES_H

#include "pgraft/codes.h"
#include "pgraft/platform.h"

typedef struct PgraftDifference
{
	const char *kind;			/* the column "What" of pgraftctl check */
	const char *name;			/* NULL = all of that kind */
	PgraftCode	code;			/* that health reports */

	/* only with PGRAFT_CODE_MEMBER_DIFFERS */
	int			field;			/* of the profile; these numbers are in the
								 * log */
	const char *worse;			/* the value that is at fault; NULL = the one
								 * that the primary lacks */
	const char *detail;			/* continues "Member 2 " */
	const char *hint;
} PgraftDifference;

/* Ends with a row whose kind is NULL. */
extern const PgraftDifference pgraft_differences[];

/* Returns a profile that has only this value. */
extern uint64 pgraft_make_profile(const PgraftDifference *row, const char *value);

/* Returns the profile without its other fields.  0 = the value is unknown. */
extern uint64 pgraft_profile_field(const PgraftDifference *row, uint64 profile);

#endif							/* PGRAFT_DIFFERENCES_H */
