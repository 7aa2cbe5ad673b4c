/*-------------------------------------------------------------------------
 *
 * fitness.h
 *	  Which members are fit to become the primary.
 *
 * A defect keeps a member from serving as the primary, although it works as a standby: it would refuse a
 * proxy's login, cannot open a database or would misread its indexes, lacks a library, or could not archive.
 * Each kind has a code, whose value is a set of defects.  A member is unfit if it has a defect that the
 * primary lacks, or if another member cannot log in to it (member_logins.h).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_FITNESS_H
#define PGRAFT_FITNESS_H

#include "pgraft/ha_document.h"

#define PGRAFT_DEFECT_KINDS 4

/* The code of each kind. */
extern const PgraftCode pgraft_defect_codes[PGRAFT_DEFECT_KINDS];

/* Returns the kind with this code, or -1. */
extern int	pgraft_defect_kind(PgraftCode code);

/* Returns what the first defect of a set is about: a database, a fault, or 0. */
#define pgraft_defect_subject(set) ((uint32) (set))

/* Returns the epoch in the number of a check. */
#define PGRAFT_EPOCH_OF_CHECK(check) ((check) >> 32)

/* Returns a set of one defect.  Equal defects of two members have the same key.  0 is the empty set. */
extern uint64 pgraft_make_defect(uint32 subject, uint32 key);

/* Returns the defect of a PgraftArchiverFault.  All have one key, because none is better than another. */
#define pgraft_archiver_defect(fault) pgraft_make_defect(fault, 0)

/* Returns the union of two sets. */
extern uint64 pgraft_join_defects(uint64 first, uint64 second);

/*
 * Returns the code of a defect that the member has and the primary lacks, or PGRAFT_N_CODES.  While there is
 * no primary, the last one counts.
 */
extern PgraftCode pgraft_ha_find_defect(const PgraftHaDocument *document, const PgraftHaMember *member);

/* Returns whether there is such a defect, or the member locks out another one. */
extern bool pgraft_ha_is_unfit(const PgraftHaDocument *document, const PgraftHaMember *member);

/*
 * Returns an unfit member if that is the target, or if the target is 0 and all candidates are.  Else NULL.
 * Failed logins may be a minute old, so they count only once the switchover has had them checked again.
 */
extern const PgraftHaMember *pgraft_ha_find_unfit_target(const PgraftHaDocument *document, uint32 target,
														 bool is_checked);

/*
 * Returns the number of the check that a promotion or a switchover needs from the member, or 0.  After a new
 * check of everything, the member reports that number as PGRAFT_CODE_FITNESS_CHECKED.
 */
extern uint64 pgraft_ha_due_check(const PgraftHaDocument *document, const PgraftHaMember *member);

/* Returns whether members report their signedness of char, and count another sort order as a defect. */
extern bool pgraft_ha_checks_sort_order(const PgraftHaDocument *document);

/* Returns whether the primary is unfit, and may now hand over to the member by itself. */
extern bool pgraft_ha_may_hand_over_to(const PgraftHaDocument *document, const PgraftHaMember *member);

#endif							/* PGRAFT_FITNESS_H */
