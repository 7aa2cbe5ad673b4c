/*-------------------------------------------------------------------------
 *
 * repair.h
 *	  The interface of repair.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_REPAIR_H
#define PGRAFTCTL_OPERATIONS_REPAIR_H

#include "cli/options.h"
#include "cluster/local_member.h"
#include "cluster/primary.h"

/*
 * The primary, with its connection string; looks for `seconds`, false after a
 * message.  `stopped`: our server is, which the primary's lease may lack.
 */
extern bool ctl_find_source(const CtlOptions *options, int seconds, bool stopped,
							CtlSource *source);

/* pgraftctl rejoin, after the options and the lock; exit code. */
extern int	ctl_rejoin(const CtlOptions *options, bool running);

/* Of a stopped server; exit code.  The source is forgotten.  With --force it is not rewound. */
extern int	ctl_mend(const CtlOptions *options, CtlSource *source);

/* Asked while the server still serves reads; false after a message. */
extern bool ctl_can_mend(const CtlOptions *options, const CtlSource *source);

/* Sets the role of a server that accepts no connections, if it has recorded that it must be cloned. */
extern void ctl_read_own_verdict(const char *data_directory, CtlOwn *own);

/* Rewinds or clones a server, running or not, if it cannot stream.  Returns the exit code. */
extern int	ctl_repair_server(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_REPAIR_H */
