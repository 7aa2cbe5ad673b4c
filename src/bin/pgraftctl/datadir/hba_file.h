/*-------------------------------------------------------------------------
 *
 * hba_file.h
 *	  The interface of hba_file.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_HBA_FILE_H
#define PGRAFTCTL_DATADIR_HBA_FILE_H

#include "cli/options.h"

/* The file that the server reads, wherever it is. */
extern char *ctl_hba_file(const char *data_directory);

/* A name as pg_hba.conf and pg_ident.conf want it: in quotes, never a keyword. */
extern char *ctl_quote_name(const char *name);
extern bool ctl_admit_members(const CtlOptions *options);
extern bool ctl_require_tls(const char *hba);

/* A list as --networks has it: false after a message.  Then the lines that admit them. */
extern bool ctl_check_networks(const char *networks);
extern bool ctl_admit_networks(const CtlOptions *options, const char *hba);

#endif							/* PGRAFTCTL_DATADIR_HBA_FILE_H */
