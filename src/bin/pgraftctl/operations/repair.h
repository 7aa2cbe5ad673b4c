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
 * Finds the primary within `seconds`, and sets source->conninfo.  If our server is `stopped`, a
 * primary without a lease may do.  Returns false after an error message.
 */
extern bool ctl_find_source(const CtlOptions *options, int seconds, bool stopped,
							CtlSource *source);

/* Like ctl_repair_server(), for a caller that has the supervisor's lock. */
extern int	ctl_rejoin(const CtlOptions *options, bool running);

/*
 * Rewinds or clones a stopped server; --force always clones.  Forgets the source, and returns the
 * exit code.
 */
extern int	ctl_mend(const CtlOptions *options, CtlSource *source);

/*
 * Checks that ctl_mend() can work, while the server still serves reads.  It waits up to `seconds`
 * for a busy source.  Returns false with source->busy, or after an error message.
 */
extern bool ctl_can_mend(const CtlOptions *options, CtlSource *source, int seconds);

/* Sets the role of a server that accepts no connections, if it has recorded that it must be cloned. */
extern void ctl_read_own_verdict(const char *data_directory, CtlOwn *own);

/* Rewinds or clones a server, running or not, if it cannot stream.  Returns the exit code. */
extern int	ctl_repair_server(CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_REPAIR_H */
