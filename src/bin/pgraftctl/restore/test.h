/*-------------------------------------------------------------------------
 *
 * test.h
 *	  The restore test.  README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/test.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_RESTORE_TEST_H
#define PGRAFTCTL_RESTORE_TEST_H

#include "restore/restore.h"

extern const CtlCommand ctl_cmd_restore_test;

typedef enum CtlTestStep
{
	CTL_TEST_PLAN = 0,
	CTL_TEST_MARKS,				/* pgBackRest has marked the backup as damaged */
	CTL_TEST_FETCH,
	CTL_TEST_REPLAY,
	CTL_TEST_AMCHECK,
	CTL_TEST_MIRROR,
	CTL_TEST_CHECKSUMS,
	CTL_TEST_LACKS_TOOLS,		/* neither of those two checks was possible */
	CTL_TEST_DONE
} CtlTestStep;

/* How far the worker has come.  It lies in shared memory, and so outlasts any kind of exit. */
typedef struct CtlTestProgress
{
	CtlTestStep step;
	int			repository;
	char		backup[NAMEDATALEN];	/* its label; "" = none is chosen yet */

	/* of the slowest restore so far */
	char		slowest[NAMEDATALEN];
	int64		restore_ms;
	bool		has_run_amcheck;
	bool		has_run_checksums;
} CtlTestProgress;

typedef struct CtlRestoreTest
{
	PGconn	   *connection;		/* the user's, to any member */
	const char *member;			/* its data directory; NULL = it is on another
								 * machine */
	const char *directory;		/* of the test */
	uint64		reserve;		/* bytes that must stay free there */
	CtlStanza	stanza;

	/* from the primary */
	CtlTarget	target;
	const char *system_id;
	const char *superuser;
	const char *libraries;

	CtlTestProgress *progress;
} CtlRestoreTest;

/* ---- test_worker.c ---- */

/* Restores and checks the newest backup of each repository.  It is the function of a child process. */
extern int	ctl_run_test_worker(void *argument);

/* ---- test_guard.c: a reason follows the word "because", and NULL means that there is none ---- */

/* Returns why the member cannot spare its machine now. */
extern const char *ctl_find_member_need(const CtlRestoreTest *test);

/* Sets the reserve, and returns why the backups do not fit into the directory or the memory. */
extern const char *ctl_find_test_room(CtlRestoreTest *test);

/* Takes or renews the cluster's lock.  Returns false if another test has it. */
extern bool ctl_lock_test(const CtlRestoreTest *test);

/* Releases that lock. */
extern void ctl_unlock_test(const CtlRestoreTest *test);

/* Runs the worker until it exits, or must be killed.  Returns why the test was given up. */
extern const char *ctl_guard_test(CtlRestoreTest *test);

/* Returns the bytes of memory that are available to this machine or container.  `root` is "" outside tests. */
extern uint64 ctl_available_memory(const char *root);

#endif							/* PGRAFTCTL_RESTORE_TEST_H */
