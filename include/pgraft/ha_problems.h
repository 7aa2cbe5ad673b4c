/*-------------------------------------------------------------------------
 *
 * ha_problems.h
 *	  The problems that a server in HA mode can have, and how it reports them.
 *
 * Each server looks for problems of its own (src/ha/problems.c) and reports
 * them: one text per member in the cluster document, of words KIND=VALUE with a
 * blank between them.  So every member can show all of them (src/health).
 * Kinds and units of values never change, like everything in the document: a release
 * shows what it knows, and leaves out other words.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HA_PROBLEMS_H
#define PGRAFT_HA_PROBLEMS_H

#include "access/xlogdefs.h"
#include "lib/stringinfo.h"
#include "pgraft/ha_document.h"

/*
 * Words that are no problems.  A member that is set up to archive as the primary says so, and
 * how many connection poolers it reaches.  So others see what they lack.
 */
#define PGRAFT_ARCHIVES "archives"
#define PGRAFT_REACHES_POOLERS "reaches"

/* Another such word, of the primary: the version of its C library, which sorts text. */
#define PGRAFT_C_LIBRARY "libc"

/* Another such word: the port of a member's HTTP service. */
#define PGRAFT_HTTP_AT "http"

/* Another such word: the milliseconds that a standby needs to replay the WAL that it has. */
#define PGRAFT_REPLAY_TIME "replay_ms"

/* Problems that the checks of src/health describe in more detail on the server that has them. */
#define PGRAFT_COMMITS_WAIT "commits_wait"
#define PGRAFT_CONFIG_ERROR "config"
#define PGRAFT_LOCAL_COMMIT "local_commit"
#define PGRAFT_LOCAL_SESSIONS "local_sessions"
#define PGRAFT_UNREADABLE "unreadable"

/* The problem of a member that has a setting which waits for its restart. */
#define PGRAFT_WAITS_FOR_RESTART "restart"

/* ---- standby_settings.c ---- */
#define PGRAFT_HA_SETTINGS 5

typedef struct PgraftHaSetting
{
	const char *word;			/* in a member's text: what it has, when the
								 * primary has another value */
	const char *name;
	int			own;
	int			primary;
} PgraftHaSetting;

/*
 * Fills in this server's and the primary's values of all these settings.  Returns false if the
 * primary's are unknown.
 */
extern bool pgraft_ha_read_settings(PgraftHaSetting *settings);

/* ---- problems.c ---- */

/*
 * Checks this server for problems when that is due, and reports changes to the cluster.  "pgraft ha"
 * calls it in each turn.
 */
extern void pgraft_ha_watch_problems(const PgraftHaDocument *document);

/* ---- collation.c ---- */

/* Adds the primary's C library version, or a standby's mismatch with it, to the report. */
extern void pgraft_ha_find_collation_problems(const PgraftHaDocument *document, StringInfo text);

/*
 * Records, before a promotion, whether the indexes were written with a different C library.  Can raise
 * an error.
 */
extern void pgraft_ha_inherit_collation(const PgraftHaDocument *document);

/* ---- durability.c ---- */

/* Adds the settings that can lose commits or corrupt data to the report. */
extern void pgraft_ha_find_unsafe_settings(const PgraftHaDocument *document, StringInfo text);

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
extern void pgraft_ha_find_pooler_problems(const PgraftHaDocument *document, StringInfo text);

/* ---- certificates.c ---- */

/*
 * Adds current and imminent problems with this server's certificates to the report.  Any process may
 * call it.
 */
extern void pgraft_find_certificate_problems(StringInfo text);

/* ---- report.c ---- */
/* Adds "name=value"; what does not fit is left out. */
extern void pgraft_add_problem(StringInfo text, const char *name, uint64 value);

/* Returns the value with two significant digits, so that a report seldom changes. */
extern uint64 pgraft_round_for_report(uint64 value);

/* Returns whether another member's report contains this word. */
extern bool pgraft_ha_others_say(const PgraftHaDocument *document, const char *word);

#endif							/* PGRAFT_HA_PROBLEMS_H */
