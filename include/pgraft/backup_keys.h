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

/* Which repository the cluster uses.  Only pgraftctl reads the value. */
#define PGRAFT_REPOSITORY_KEY "pgraft/backup/repository"

/* With a member's id: its last check, as "UNIX_TIME STATE REPOSITORY_ID ARCHIVE_END". */
#define PGRAFT_REPOSITORY_REPORT_PREFIX PGRAFT_REPOSITORY_KEY "/"

/* The primary's last check of the backups, as "UNIX_TIME UNRECOVERABLE FILLING": each a repository, or 0. */
#define PGRAFT_REPOSITORY_CONTENTS_KEY PGRAFT_REPOSITORY_KEY "_contents"

/* An older report no longer counts. */
#define PGRAFT_REPOSITORY_REPORT_SECONDS 600

#endif							/* PGRAFT_BACKUP_KEYS_H */
