/*-------------------------------------------------------------------------
 *
 * ha_problems.h
 *	  The problems that a server in HA mode can have, and how it reports them.
 *
 * Each server looks for problems of its own (src/ha/problems.c), and puts its report (problems.h) into
 * the cluster document.  So every member can show all of them (src/health).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HA_PROBLEMS_H
#define PGRAFT_HA_PROBLEMS_H

#include "access/xlogdefs.h"
#include "pgraft/ha_document.h"

/* ---- standby_settings.c ---- */
#define PGRAFT_HA_SETTINGS 5

typedef struct PgraftHaSetting
{
	PgraftCode	code;			/* reports a member's value, if the primary
								 * has another value */
	const char *name;
	int			own;
	int			primary;
} PgraftHaSetting;

/*
 * Fills in this server's and the primary's values of all these settings.  Returns false if the
 * primary's are unknown.
 */
extern bool pgraft_ha_read_settings(PgraftHaSetting *settings);

/* ---- disk_use.c ---- */

/* The value of PGRAFT_CODE_DISK_LIMITS has four bits for the PgraftLimit behind each code of a disk. */
#define PGRAFT_IS_DISK_CODE(code) ((code) >= PGRAFT_CODE_DISK && (code) <= PGRAFT_CODE_TABLESPACE_DISK)
#define PGRAFT_LIMIT_SHIFT(code) (4 * ((code) - PGRAFT_CODE_DISK))
#define PGRAFT_LIMIT_MASK 15

/* Adds the disks that are nearly full to the report, and the tablespaces in the data directory. */
extern void pgraft_ha_find_full_disks(PgraftProblems *problems);

/* ---- problems.c ---- */

/*
 * Checks this server for problems when that is due, and reports changes to the cluster.  "pgraft ha"
 * calls it in each turn.
 */
extern void pgraft_ha_watch_problems(const PgraftHaDocument *document);

/* ---- collation.c ---- */

/* Adds the primary's C library version, or a standby's mismatch with it, to the report. */
extern void pgraft_ha_find_collation_problems(const PgraftHaDocument *document, PgraftProblems *problems);

/*
 * Records, before a promotion, whether the indexes were written with a different C library.  Can raise
 * an error.
 */
extern void pgraft_ha_inherit_collation(const PgraftHaDocument *document);

/* Returns whether the indexes are known to be built with another signedness of char, and that can matter. */
extern bool pgraft_ha_has_other_char(const PgraftHaDocument *document);

/* Records that a new primary needs a REINDEX, if the old one lacks these defects.  Can raise an error. */
extern void pgraft_ha_note_misread_indexes(const PgraftHaDocument *document, uint64 defects);

/* ---- checksums.c ---- */

/* Adds the first database in which this server has read a damaged page to the report. */
extern void pgraft_ha_find_checksum_failures(PgraftProblems *problems);

/* ---- durability.c ---- */

/* Adds the settings that can lose commits or corrupt data to the report. */
extern void pgraft_ha_find_unsafe_settings(const PgraftHaDocument *document, PgraftProblems *problems);

/* ---- unreadable.c ---- */
/* Continues the search for files that this server cannot read, and writes the names of those found. */
extern void pgraft_ha_find_unreadable(char *names, size_t size);

/* ---- pace.c ---- */

/*
 * Returns whether a commit has waited for standbys for a second.  It works by sampling, so "pgraft ha"
 * calls it in each turn.
 */
extern bool pgraft_ha_commits_are_stuck(void);

/* Returns the milliseconds that replay needs for the received WAL.  Once a second, in recovery. */
extern uint64 pgraft_ha_estimate_replay(XLogRecPtr received, XLogRecPtr replayed);

/* ---- poolers.c ---- */

/* Adds the state of the connection poolers to the report. */
extern void pgraft_ha_find_pooler_problems(const PgraftHaDocument *document, PgraftProblems *problems);

/* ---- certificates.c ---- */

/*
 * Adds current and imminent problems with this server's certificates to the report.  Any process may
 * call it.
 */
extern void pgraft_find_certificate_problems(PgraftProblems *problems);

/* ---- report.c ---- */

/* Returns the value with two significant digits, so that a report seldom changes. */
extern uint64 pgraft_round_for_report(uint64 value);

#endif							/* PGRAFT_HA_PROBLEMS_H */
