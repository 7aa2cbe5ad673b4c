/*-------------------------------------------------------------------------
 *
 * version.h
 *	  The release of the library, and the format versions of what members share.
 *
 * Programs and packages have the same version, and the SQL objects have its first two parts.
 *
 * A format version says what the log, snapshots and the cluster document may contain.  Each member
 * announces the greatest format version that its library can read.  When all members can
 * read a format version, the leader records it in the log (src/worker/format_version.c), and from that
 * entry on its contents may be used.  A format version never goes down.  So members of two releases work
 * together, and none gets anything that it would misread.
 *
 * Whatever older members cannot read begins with a new format version: add a line to the enum, and
 * write the new field or command only if the cluster has that format version (src/document/codec.c
 * shows how).
 *
 * A cluster works only at PGRAFT_MIN_FORMAT_VERSION or above.  Lower versions occur only while stored data is
 * replayed, so "scripts/lint style" allows the names up to the minimum only in src/document and src/state.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_VERSION_H
#define PGRAFT_VERSION_H

#define PGRAFT_VERSION "1.7.0"
#define PGRAFT_RELEASE_SIZE 24	/* of such a text, with the terminating NUL */

/* A store that is recovered or restored skips the revisions that a lost cluster may have given out. */
#define PGRAFT_REVISIONS_SKIPPED 1000000000

/*
 * Format version 0 is what members had that knew of no format versions.  Those with a number are
 * released (test/releases/list), and nothing may be added to them.
 */
enum PgraftFormatVersions
{
	/* release 1.1 */
	PGRAFT_SINCE_FORMAT_VERSIONS = 1,	/* a member stops at an entry that it
										 * cannot read, and does not skip it */
	PGRAFT_SINCE_ROLE_FLAGS = 2,	/* members say what they are not for */

	/* release 1.2 */
	PGRAFT_SINCE_TIMEOUTS = 3,	/* timeouts, faults and causes are in the
								 * document; an unhealthy primary resigns */
	PGRAFT_SINCE_LEASES = 4,	/* commands of kind STORE; keys with leases */

	/* release 1.3 */
	PGRAFT_SINCE_LEASE_BOUND = 5,	/* the primary's election timeout is in
									 * the document, and bounds its lease */
	PGRAFT_SINCE_LOGINS = 5,	/* the faults no_sessions and log_blocked */
	PGRAFT_SINCE_COLLATION = 5, /* the C library breaks a tie of candidates */
	PGRAFT_SINCE_SITES = 5,		/* standby sites */
	PGRAFT_SINCE_UPGRADES = 5,	/* the way back from a major upgrade */

	/* release 1.4 */
	PGRAFT_SINCE_REPAIR_TURNS = 6,	/* automatic repairs take turns */
	PGRAFT_SINCE_SURVEYS = 6,	/* the replay of the archive, members that are
								 * kept, and a missed switchover */
	PGRAFT_SINCE_SLOT_COPIES = 6,	/* copies of logical slots on PostgreSQL
									 * 17 and later; ready copies break a tie */
	PGRAFT_SINCE_PREWARM = 6,	/* members exchange lists of pages */

	/* release 1.5 */
	PGRAFT_SINCE_RECENT_EPOCHS = 7, /* a full history keeps its newest epochs */
	PGRAFT_SINCE_REPLACEMENTS = 7,	/* they are recorded */
	PGRAFT_SINCE_TASK_TURNS = 7,	/* restart and reinit */
	PGRAFT_SINCE_FULL_REPORTS = 7,	/* room for all problems */

	/* release 1.6 */
	PGRAFT_SINCE_FLOOR = 8,		/* nobody is promoted below a confirmed
								 * position */
	PGRAFT_SINCE_WRITES = 8,	/* the time of the last write is recorded */
	PGRAFT_SINCE_FRESH_TURNS = 8,	/* a takeover ends the repair turns */
	PGRAFT_SINCE_TAKEOVER_RANKS = 8,	/* among all members */
	PGRAFT_SINCE_FITNESS = 8,	/* unfit members are promoted last */

	/* release 1.7 */
	PGRAFT_SINCE_STARTUP_CHECKS = 9,	/* pooled sessions report tokens */
	PGRAFT_SINCE_FIXED_RANKS = 9,	/* each member keeps its takeover rank */
	PGRAFT_SINCE_LAST_STANDBY = 9,	/* a forced failover awaits a standby; the
									 * cause no_standbys */
	PGRAFT_SINCE_FLUSHED_FLOOR = 9, /* the floor is within the flushed WAL */
	PGRAFT_SINCE_SORT_ORDER = 9,	/* another sort order is a defect */
	PGRAFT_SINCE_EPOCH_KINDS = 9,	/* the kind of an epoch is a field */
	PGRAFT_SINCE_RESTORE_ORDERS = 9,	/* they replace the record of writes */
	PGRAFT_SINCE_MEMBER_LOGINS = 9, /* a failed login makes a member unfit */
	PGRAFT_SINCE_EVIDENCE = 9,	/* epochs explain themselves; the cause
								 * shutdown */
	PGRAFT_SINCE_ARCHIVER_FITNESS = 9,	/* an unusable archiver is a defect */
	PGRAFT_SINCE_AUDIT_TRAIL = 9,	/* changes by people are recorded */

	PGRAFT_FORMAT_VERSIONS_END	/* new ones go before this line */
};

/* That of the oldest release which can run beside this one.  Nothing is proposed below it. */
#define PGRAFT_MIN_FORMAT_VERSION 8
#define PGRAFT_MIN_RELEASE "1.6"

/* The greatest that this library can read */
#define PGRAFT_MAX_FORMAT_VERSION (PGRAFT_FORMAT_VERSIONS_END - 1)

#endif							/* PGRAFT_VERSION_H */
