/*-------------------------------------------------------------------------
 *
 * backup_rules.c
 *	  The rules for backups, their repository, and restore tests.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/backup_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static const PgraftHealthRule rules[] = {
	{.code = PGRAFT_CODE_BACKUP_DAMAGED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The last backup or the last full one has pages with wrong checksums, or has failed a verification.",
		.detail = "The last backup in repository $1 is damaged.  The good ones before it do not expire.",
		.hint = "Run \"pgraftctl repository check\" on the primary's machine to see the damage and its remedy.",
	},
	{.code = PGRAFT_CODE_BACKUP_STALLED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A backup job hangs, or was killed.",
		.detail = "The backup job on $1 has made no progress for $3 s.",
		.hint = "Check the repository's storage.  If process $2 on that machine still is the job, end it with "
		"\"kill $2; kill -CONT $2\".  Then run \"pgraftctl backup\" on the primary's machine.",
		.advice = "Check the repository's storage, end the process that the hint names, and run \"pgraftctl backup\" "
		"on the primary's machine.",
	},
	{.code = PGRAFT_CODE_BACKUP_IN_FUTURE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A backup was taken while a clock was ahead, or the clock is behind now.",
		.detail = "A backup has a date in the future, which blocks new ones.",
		.hint = "Check the clocks.  If they are right, run \"pgraftctl backup --expire-future\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_BACKUP_FROM_PRIMARY, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The last backup has fallen back to the primary, although a standby was running and current.",
		.detail = "The last backup has copied the primary, because it could not copy $1.",
		.hint = "The job's output has the cause.  Check that the members reach each other's port 8432, and have the same "
		"version of pgBackRest; after an update, run \"systemctl restart pgraft-backup-server\" on each.",
	},
	{.code = PGRAFT_CODE_BACKUP_FAILED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The last scheduled backup has failed on a machine.",
		.detail = "The last backup has failed on $1.",
		.hint = "The job's output has the cause; with \"apply\", run \"journalctl -u 'pgraft-backup@*'\" on that machine.  "
		"Then run \"pgraftctl backup\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_BACKUP_OVERDUE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "No scheduled backup has succeeded within the maximum age.",
		.detail = "No backup has succeeded in the last $1 hours.",
		.hint = "Run \"pgraftctl backup\" on the primary's machine, and check the schedule; with \"apply\", run "
		"\"systemctl list-timers 'pgraft-*'\".",
	},
	{.code = PGRAFT_CODE_BACKUP_UNRECOVERABLE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A repository has no backup in the cluster's history, or lacks WAL that follows it.",
		.detail = "Repository $1 has no backup that can be recovered up to the present.",
		.hint = "Run \"pgraftctl backup\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_FILLING, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The file system of a repository lacks room for two full backups and a reserve for WAL.",
		.detail = "Repository $1 is nearly full.",
		.hint = "Enlarge it.  Or lower the retention, and run \"pgraftctl backup\" on the primary's machine, which first "
		"removes the surplus.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_UNAVAILABLE, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A member cannot use the backup repository, which fails, hangs or is read-only.",
		.detail = "$N cannot use the backup repository.",
		.hint = "Run \"pgraftctl repository check\" on that member to see the cause.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_MISSING, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A member finds the backup repository empty.",
		.detail = "$N finds the backup repository empty, and cannot archive WAL as the primary.",
		.hint = "Mount the shared storage on that machine.  If the repository is lost, create a new one with "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_FOREIGN, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The backup repository belongs to another cluster, so this one does not write to it.",
		.detail = "$N finds that the backup repository belongs to another cluster.",
		.hint = "If a restore has replaced this cluster, stop its members.  If it is a copy, set another "
		"\"backup.path\".  Only if it replaces the owner, run "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_DIFFERS, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "The members do not all see the same backup repository.",
		.detail = "$N sees another backup repository than the rest of the cluster.",
		.hint = "Mount the same storage on all machines, and take a full backup.  If they all have the right one, run "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_UNCLAIMED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "Another cluster may be using the backup repository.  Archiving continues.",
		.detail = "$N cannot tell whether another cluster uses the backup repository.",
		.hint = "If this cluster is a copy, set another \"backup.path\".  Otherwise run "
		"\"pgraftctl repository claim\" on the primary's machine.",
	},
	{.code = PGRAFT_CODE_REPOSITORY_UNCHECKED, .check = "backups", .severity = PGRAFT_WARNING,
		.meaning = "A member has not checked the backup repository for ten minutes.",
		.detail = "It is not known whether $N can use the backup repository.",
		.hint = "Run \"pgraftctl repository check\" on that member.  Check its clock, and "
		"\"systemctl status pgraft-repository-check.timer\".",
	},
	{.code = PGRAFT_CODE_RESTORE_TEST_FAILED, .check = "restore test", .severity = PGRAFT_WARNING,
		.meaning = "The last restore test could not restore a backup, or has found damaged data in it.",
		.detail = "The last restore test has failed $1.  $2",
		.hint = "Its output has the cause; with \"apply\", run \"journalctl -u pgraft-restore-test\" on that machine.  "
		"Fix it, take a full backup, and run \"pgraftctl restore-test\" on a standby's machine.",
	},
	{.code = PGRAFT_CODE_RESTORE_TEST_SKIPPED, .check = "restore test", .severity = PGRAFT_WARNING,
		.meaning = "Two restore tests in a row were skipped or given up, for example for lack of room.",
		.detail = "$1 restore tests in a row were skipped, the last one $2.  $3",
		.hint = "Run \"pgraftctl restore-test\" on a standby's machine.  With \"--directory\" it uses another disk, and "
		"with \"--host\" too it runs on another machine.",
	},
	{.code = PGRAFT_CODE_RESTORE_TEST_OVERDUE, .check = "restore test", .severity = PGRAFT_WARNING,
		.meaning = "No scheduled restore test has passed within the maximum age.",
		.detail = "No restore test has passed in the last $1 days.  $2",
		.hint = "Run \"pgraftctl restore-test\" on a standby's machine, and check the schedule; with \"apply\", run "
		"\"systemctl list-timers 'pgraft-*'\".",
	},
};

const HealthRules pgraft_backup_rules = {rules, lengthof(rules)};
