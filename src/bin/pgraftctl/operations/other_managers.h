/*-------------------------------------------------------------------------
 *
 * other_managers.h
 *	  The interface of other_managers.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_OTHER_MANAGERS_H
#define PGRAFTCTL_OPERATIONS_OTHER_MANAGERS_H

/* False after a message: another tool still manages the running server. */
extern bool ctl_check_no_manager(const char *data_directory, PGconn *connection);

/* The options of the last start that only repeat the files, as lines "name=value". */
extern char *ctl_redundant_options(const char *data_directory);
extern bool ctl_forget_options(const char *data_directory, const char *redundant);

#endif							/* PGRAFTCTL_OPERATIONS_OTHER_MANAGERS_H */
