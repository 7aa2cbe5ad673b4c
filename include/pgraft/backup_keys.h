/*-------------------------------------------------------------------------
 *
 * backup_keys.h
 *	  The keys in the store with which a backup job reports to the health check "backups".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_BACKUP_KEYS_H
#define PGRAFT_BACKUP_KEYS_H

/* Turns the check on. */
#define PGRAFT_BACKUP_MAX_AGE_KEY "pgraft/backup/max_age_hours"

/* The Unix time at which the last backup succeeded, or else at which backups were set up. */
#define PGRAFT_BACKUP_LAST_KEY "pgraft/backup/last"

/* The id of the member whose backup has failed, followed by the backup's type; or empty. */
#define PGRAFT_BACKUP_FAILED_KEY "pgraft/backup/failed"

/* Comes between the two if a backup from the future has blocked the job. */
#define PGRAFT_BACKUP_BLOCKED " future"

/* While a job runs: its member, its process, the Unix time of its last progress, its timeout in seconds. */
#define PGRAFT_BACKUP_RUNNING_KEY "pgraft/backup/running"
#define PGRAFT_BACKUP_RUNNING_FORMAT "%9d %9d %18lld %9d"

/* The standby that was suitable for the last backup, but could not be copied; or empty. */
#define PGRAFT_BACKUP_FALLBACK_KEY "pgraft/backup/failed_standby"

/* The backups that have failed a verification, each in a line "REPOSITORY LABEL".  Only pgraftctl reads it. */
#define PGRAFT_BACKUP_INVALID_KEY "pgraft/backup/invalid"

/* Which repository the cluster uses.  Only pgraftctl reads the value. */
#define PGRAFT_REPOSITORY_KEY "pgraft/backup/repository"

/* With a member's id: its last check, as "UNIX_TIME STATE REPOSITORY_ID ARCHIVE_END". */
#define PGRAFT_REPOSITORY_REPORT_PREFIX PGRAFT_REPOSITORY_KEY "/"

/* The primary's last check, as "UNIX_TIME UNRECOVERABLE FILLING DAMAGED": each a repository, or 0. */
#define PGRAFT_REPOSITORY_CONTENTS_KEY PGRAFT_REPOSITORY_KEY "_contents"

/* An older report no longer counts. */
#define PGRAFT_REPOSITORY_REPORT_SECONDS 600

#endif							/* PGRAFT_BACKUP_KEYS_H */
