/*-------------------------------------------------------------------------
 *
 * join_backup.h
 *	  The interface of join_backup.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_JOIN_BACKUP_H
#define PGRAFTCTL_OPERATIONS_JOIN_BACKUP_H

#include "cli/options.h"
#include "cluster/primary.h"

extern void ctl_discard_half_restore(const char *data_directory);
extern bool ctl_fill_with(const CtlOptions *options, const CtlSource *source);

#endif							/* PGRAFTCTL_OPERATIONS_JOIN_BACKUP_H */
