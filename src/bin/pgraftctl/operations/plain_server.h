/*-------------------------------------------------------------------------
 *
 * plain_server.h
 *	  The interface of plain_server.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_PLAIN_SERVER_H
#define PGRAFTCTL_OPERATIONS_PLAIN_SERVER_H

#include "cli/options.h"
#include "datadir/journal.h"

/* Whether the server has been started as a member since its files were changed. */
extern bool ctl_was_member(const char *data_directory);

/*
 * Of a server that is stopped if it was a member.  Can be repeated after an interruption.
 * follows: it stays a standby, to be promoted.  False after a message.
 */
extern bool ctl_make_plain(const char *data_directory, const CtlRecord *record, bool follows);

/* Returns a connection string for the running server of --pgdata, as the role of --username. */
extern char *ctl_running_place(const CtlOptions *options);

/*
 * These change nothing, and return false after an error message.  They check that the server
 * would start after ctl_make_plain(), that it can read its pg_hba.conf, and that a file can be
 * replaced.
 */
extern bool ctl_check_plain(const char *data_directory, const CtlRecord *record);
extern bool ctl_check_login_rules(PGconn *connection);
extern bool ctl_can_replace(const char *path);

#endif							/* PGRAFTCTL_OPERATIONS_PLAIN_SERVER_H */
