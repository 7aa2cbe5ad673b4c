/*-------------------------------------------------------------------------
 *
 * proxy_programs.h
 *	  Runs the HAProxy and the two PgBouncers of a proxy, and talks to them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_PROXY_PROGRAMS_H
#define PGRAFTCTL_OPERATIONS_PROXY_PROGRAMS_H

#include "conf/proxy_text.h"

/* Finds both programs.  Returns false after an error message that names the package. */
extern bool ctl_find_proxy_programs(void);

/* Returns whether the installed PgBouncer supports prepared statements in transaction mode. */
extern bool ctl_pgbouncer_prepares(void);

/* Chooses the inner ports, writes the files and starts the programs.  Returns false after an error. */
extern bool ctl_start_proxy_programs(CtlProxy *proxy);

/* Starts programs again that have exited.  Returns true if it did: they have forgotten all commands. */
extern bool ctl_restart_proxy_programs(void);

/* Lets transactions end for a few seconds, and stops the programs. */
extern void ctl_stop_proxy_programs(void);

/* Runs commands, which are separated by semicolons.  A program that does not answer is killed. */
extern void ctl_tell_haproxy(const char *commands);

/* Runs a command in the console of a PgBouncer.  Returns NULL if there is no answer. */
extern PGresult *ctl_ask_pgbouncer(CtlPort port, const char *command);

#endif							/* PGRAFTCTL_OPERATIONS_PROXY_PROGRAMS_H */
