/*-------------------------------------------------------------------------
 *
 * ha_fixture.h
 *	  One cluster document, and short names for the commands that tests apply to it.
 *
 * Each test begins with one of the begin functions, which make a new document.  Every
 * command is filled with what is right at that moment: the document's epoch, the
 * member's incarnation, the serial number that it must name.  Each function that
 * applies a command returns its result.
 *
 * After each command the invariants of the document are checked.  The program ends
 * when one is broken, and when a command was refused without a reason.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TEST_HA_FIXTURE_H
#define PGRAFT_TEST_HA_FIXTURE_H

#include "pgraft/ha_document.h"

#define FIXTURE_SYSTEM_IDENTIFIER 4711

extern PgraftHaDocument document;

/* ---- documents to begin with ---- */

/* No member, no primary. */
extern void begin_empty(void);

/*
 * n members with priority 50.  Member 1 is the primary of epoch 1 since position 100,
 * on timeline 2 with tag 11, and commits wait for nobody else.
 */
extern void begin_alone(int n);

/* Three members as above; commits wait for k of members 2 and 3. */
extern void begin_quorum(int k);

/* The same with k = 1, and the primary was just lost: members are to report. */
extern void begin_failover(void);

/* ---- commands ---- */

/* A command of that kind, right for the document as it is now. */
extern PgraftHaCommand make(int kind, uint32 member);
extern PgraftHaResult apply(PgraftHaCommand command);

/* Makes such a command and applies it. */
extern PgraftHaResult plain(int kind, uint32 member);

extern PgraftHaResult announce(uint32 id, uint64 incarnation, int priority);

/* With priority 50; a delayed member replays late on purpose. */
extern PgraftHaResult announce_delay(uint32 id, bool delayed);

/* The member's WAL is that of the epoch up to lsn, on timeline wal_epoch + 1. */
extern PgraftHaResult report(uint32 id, uint64 wal_epoch, uint64 lsn);
extern PgraftHaResult promoted(uint32 id, uint32 timeline, uint64 lsn, uint64 tag);

/* The primary is a standby again, with WAL up to lsn on the timeline of its epoch. */
extern PgraftHaResult demoted(uint32 id, uint64 lsn);

/* DRAINED for the switchover that is under way: the primary stopped at lsn. */
extern PgraftHaCommand make_drained(uint32 id, uint64 lsn);

/* The primary begins to replace the sync set by the first n of a, b and c. */
extern PgraftHaResult change_set(int k, int n, uint32 a, uint32 b, uint32 c);
extern PgraftHaResult end_change(void);
extern PgraftHaResult set_mode(int mode, int wanted_k, uint64 maximum_lag, uint64 lsn);

/* `from` is at lsn; members 2 and 3 need WAL from `second` and `third` on. */
extern PgraftHaResult publish_positions(uint32 from, uint64 lsn, uint64 second, uint64 third);

#endif							/* PGRAFT_TEST_HA_FIXTURE_H */
