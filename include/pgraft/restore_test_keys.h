/*-------------------------------------------------------------------------
 *
 * restore_test_keys.h
 *	  The keys in the store with which "pgraftctl restore-test" reports to the health check "restore test".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/restore_test_keys.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_RESTORE_TEST_KEYS_H
#define PGRAFT_RESTORE_TEST_KEYS_H

#define PGRAFT_TEST_PREFIX "pgraft/backup/test/"

/* Makes a test overdue at that age, as "DAYS UNIX_TIME".  Without a later proof, the age counts from then. */
#define PGRAFT_TEST_SCHEDULE_KEY PGRAFT_TEST_PREFIX "schedule"

/* Two weekly tests, and a day for the second one to finish */
#define PGRAFT_TEST_DEFAULT_DAYS 15

/* The last proof, as "UNIX_TIME MILLISECONDS BACKUP TOOLS".  The duration is that of the restore alone. */
#define PGRAFT_TEST_PASSED_KEY PGRAFT_TEST_PREFIX "passed"

/* The full backups of that proof, as lines "REPOSITORY LABEL".  The expiry keeps them. */
#define PGRAFT_TEST_PROVEN_KEY PGRAFT_TEST_PREFIX "proven"

/* Where and why a test has failed since, in words that follow "has failed". */
#define PGRAFT_TEST_FAILED_KEY PGRAFT_TEST_PREFIX "failed"

/* With a member's id, or 0 for other machines: its skipped tests since the last result, as "COUNT REASON". */
#define PGRAFT_TEST_SKIPPED_PREFIX PGRAFT_TEST_PREFIX "skipped/"

/* The lock of the running test */
#define PGRAFT_TEST_LOCK_KEY "pgraft/backup/test_lock"

#endif							/* PGRAFT_RESTORE_TEST_KEYS_H */
