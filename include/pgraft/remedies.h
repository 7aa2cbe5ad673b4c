/*-------------------------------------------------------------------------
 *
 * remedies.h
 *	  Codes that tell pgraftctl what helps against an error of the server.
 *
 * The hints of the server name SQL functions and views.  A user of pgraftctl needs its commands
 * instead, and many errors share one SQLSTATE.  So such an error has one of these codes in the
 * field for the name of a constraint, and pgraftctl prints its own hint (cluster/hints.c).  For
 * a code that it does not know, it prints the server's hint.  A code never changes its meaning.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/remedies.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_REMEDIES_H
#define PGRAFT_REMEDIES_H

#define PGRAFT_REMEDY_FIELD PG_DIAG_CONSTRAINT_NAME

/* Attaches a code to the error; use it within ereport(). */
#define pgraft_errremedy(code) err_generic_string(PGRAFT_REMEDY_FIELD, (code))

#define PGRAFT_REMEDY_SEE_MEMBERS "pgraft_see_members"
#define PGRAFT_REMEDY_SEE_STATUS "pgraft_see_status"
#define PGRAFT_REMEDY_BECOME_MEMBER "pgraft_become_member"
#define PGRAFT_REMEDY_JOIN_AGAIN "pgraft_join_again"
#define PGRAFT_REMEDY_REMOVE_LOST "pgraft_remove_lost"
#define PGRAFT_REMEDY_KEEP_MAJORITY "pgraft_keep_majority"
#define PGRAFT_REMEDY_KEEP_COMMITS "pgraft_keep_commits"
#define PGRAFT_REMEDY_KEEP_WAL "pgraft_keep_wal"
#define PGRAFT_REMEDY_RESTORE_MAJORITY "pgraft_restore_majority"
#define PGRAFT_REMEDY_AWAIT_PRIMARY "pgraft_await_primary"
#define PGRAFT_REMEDY_START_MEMBER "pgraft_start_member"
#define PGRAFT_REMEDY_REPAIR_MEMBER "pgraft_repair_member"
#define PGRAFT_REMEDY_REPAIR_OTHERS "pgraft_repair_others"
#define PGRAFT_REMEDY_SWITCH_OVER "pgraft_switch_over"
#define PGRAFT_REMEDY_SWITCH_OVER_OR_FORCE "pgraft_switch_over_or_force"
#define PGRAFT_REMEDY_CURE_OR_FORCE "pgraft_cure_or_force"
#define PGRAFT_REMEDY_OMIT_TIME "pgraft_omit_time"
#define PGRAFT_REMEDY_AWAIT_LOCK "pgraft_await_lock"

/* The SQLSTATE of the notices in which pgraft_kv_stream() sends changes. */
#define PGRAFT_PUSHED_CHANGES "00RF1"

/* How to start another member.  Members mostly have the same path, and a server knows only its own. */
#define PGRAFT_START_THERE(directory) \
	"run \"pgraftctl start -D " directory "\" on its machine, with its own data directory if that differs"

#endif							/* PGRAFT_REMEDIES_H */
