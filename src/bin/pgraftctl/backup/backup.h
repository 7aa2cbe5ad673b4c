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

extern const CtlCommand ctl_cmd_backup;

#endif							/* PGRAFTCTL_BACKUP_H */
