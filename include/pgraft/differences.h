/*-------------------------------------------------------------------------
 *
 * differences.h
 *	  The differences between members that endanger a failover, for health and for "pgraftctl check".
 *
 * "pgraftctl check" compares all values.  Health has only the members' reports.  So a row either names the
 * code of a check of its own, or has a field in each member's profile, which is a hash of 16 bits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DIFFERENCES_H
#define PGRAFT_DIFFERENCES_H

#include "pgraft/problems.h"

/* The fields of a profile.  These numbers are in the log. */
typedef enum PgraftProfileField
{
	/*
	 * in PGRAFT_CODE_PROFILE; in field 3, release 1.6 has the text of the
	 * rules
	 */
	PGRAFT_FIELD_CHECKSUMS = 0,
	PGRAFT_FIELD_LIBRARIES,
	PGRAFT_FIELD_WAL_LEVEL,

	/* in PGRAFT_CODE_FILE_PROFILE */
	PGRAFT_FIELD_RULES = 4,
	PGRAFT_FIELD_MAPS,
	PGRAFT_FIELD_DICTIONARIES,	/* the definitions of those that load */
	PGRAFT_FIELD_WORDS			/* the contents of their files */
} PgraftProfileField;

typedef struct PgraftDifference
{
	const char *kind;			/* the column "What" of pgraftctl check */
	const char *name;			/* NULL = all of that kind */
	PgraftCode	code;			/* that health reports */

	/* only with PGRAFT_CODE_MEMBER_DIFFERS */
	PgraftProfileField field;
	const char *worse;			/* the value that is at fault; NULL = the one
								 * that the primary lacks */
	const char *detail;			/* continues "Member 2 " */
	const char *hint;
	PgraftProfileField basis;	/* unless 0, only members that agree in this
								 * field are compared */
} PgraftDifference;

/* Ends with a row whose kind is NULL. */
extern const PgraftDifference pgraft_differences[];

/* Returns a profile that has only this value of a setting. */
extern uint64 pgraft_make_profile(PgraftProfileField field, const char *value);

/* Returns a profile that has only this hash. */
extern uint64 pgraft_profile_of_hash(PgraftProfileField field, uint32 hash);

/* Returns the profile in a report without its other fields.  0 = the value is unknown. */
extern uint64 pgraft_profile_field(PgraftProfileField field, const PgraftProblems *report);

#endif							/* PGRAFT_DIFFERENCES_H */
