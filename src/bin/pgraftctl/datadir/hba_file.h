/*-------------------------------------------------------------------------
 *
 * hba_file.h
 *	  Changes a member's pg_hba.conf.  Each function that returns false has printed an error.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_HBA_FILE_H
#define PGRAFTCTL_DATADIR_HBA_FILE_H

#include "cli/options.h"

/* Returns the path of the file that the server reads, wherever it is. */
extern char *ctl_hba_file(const char *data_directory);

/* Lets the members log in to the server in options->data_directory. */
extern bool ctl_admit_members(const CtlOptions *options);

/* Checks the value of --networks, because a server does not start with an invalid rule. */
extern bool ctl_check_networks(const char *networks);

/*
 * Completes the files that initdb has written to a directory.  The superuser may log in from the
 * machine's own networks, and as this program's user through the socket.  Clients may log in from
 * options->networks.  With certificates, all rules for TCP require TLS.
 */
extern bool ctl_admit_clients(const CtlOptions *options, const char *directory, const char *superuser);

#endif							/* PGRAFTCTL_DATADIR_HBA_FILE_H */
