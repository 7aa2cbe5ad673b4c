/*-------------------------------------------------------------------------
 *
 * transfer.h
 *	  The interface of transfer.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_TRANSFER_H
#define PGRAFTCTL_OPERATIONS_TRANSFER_H

#include "cluster/primary.h"

/* A command makes so many attempts before it fails. */
#define CTL_ATTEMPTS 3

typedef enum CtlTransfer
{
	CTL_TRANSFER_DONE,
	CTL_TRANSFER_FAILED,
	CTL_TRANSFER_STALLED
} CtlTransfer;

/* Returns the connection string with a new application_name, by which the source knows one transfer. */
extern char *ctl_name_transfer(const char *conninfo);

/* The same for a base backup, which then shows as a clone of that member.  node_id may be NULL. */
extern char *ctl_name_clone(const char *conninfo, const char *node_id);

/*
 * Runs the program until it exits or stalls, and shows its progress on a terminal.  argv ends with
 * NULL and has room for two more.  The program gets conninfo in that option.  It creates last_file,
 * which may be NULL, when only its children still have to receive something.  node_id is
 * that of ctl_name_clone().
 */
extern CtlTransfer ctl_run_transfer(char **argv, const char *option, const char *conninfo,
									const char *last_file, const char *node_id);

/* Like ctl_next_result(), for as long as the source works.  conninfo comes from ctl_name_transfer(). */
extern PGresult *ctl_await_transfer(PGconn *connection, const char *conninfo);

/*
 * Closes source->connection, and waits until is_busy() denies.  Returns false, with source->busy,
 * when the time is over.  That is an error with a message, unless seconds is 0.
 */
extern bool ctl_wait_while_busy(CtlSource *source, bool (*is_busy) (const char *conninfo), int seconds);

#endif							/* PGRAFTCTL_OPERATIONS_TRANSFER_H */
