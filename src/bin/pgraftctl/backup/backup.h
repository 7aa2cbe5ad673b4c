/*-------------------------------------------------------------------------
 *
 * backup.h
 *	  The backup job that all setups schedule.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/backup/backup.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_BACKUP_H
#define PGRAFTCTL_BACKUP_H

#include "cli/options.h"
#include "repository/repository.h"

extern const CtlCommand ctl_cmd_backup;

/* ---- future.c ---- */

/* Prints an error and returns true if a repository has a backup with a date in the future. */
extern bool ctl_explain_future_backups(int repository);

/* Removes such backups.  Returns false after a message. */
extern bool ctl_expire_future_backups(const CtlOptions *options, const CtlStanza *stanza, int repository);

/* ---- standby.c ---- */

typedef struct CtlBackupStandby
{
	const char *member;			/* NULL = none is suitable */
	char	  **arguments;		/* for pgBackRest; NULL = none can be reached */
} CtlBackupStandby;

/* Chooses a standby.  `server` is the text of the configuration of this machine's "pgbackrest server". */
extern CtlBackupStandby ctl_choose_backup_standby(PGconn *primary, const char *server);

#endif							/* PGRAFTCTL_BACKUP_H */
