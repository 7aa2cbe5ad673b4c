/*-------------------------------------------------------------------------
 *
 * pgraftctl.h
 *	  What each file of pgraftctl includes first: exit codes and messages.
 *
 * ARCHITECTURE.md describes the folders.  Each calls only those below it.
 *
 * A front end: palloc here is that of libpgcommon and ends the program when
 * memory is short.  Commands return an exit code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_H
#define PGRAFTCTL_H

#include "postgres_fe.h"

#include <signal.h>

#include "common/logging.h"
#include "libpq-fe.h"
#include "pgraft/member_files.h"
#include "pgraft/task.h"
#include "pqexpbuffer.h"

/* exit codes, documented in --help */
#define CTL_OK 0
#define CTL_FAILED 1
#define CTL_USAGE 2
#define CTL_UNKNOWN 3			/* the outcome of the request is not known */
#define CTL_MISSING 4			/* there is no such key */

extern const char *ctl_argv0;

/* All messages of pgraftctl come here. */
extern void ctl_log(enum pg_log_level level, enum pg_log_part part, const char *format,...)
			__attribute__((format(printf, 3, 4)));
#define pg_log_generic ctl_log

#endif							/* PGRAFTCTL_H */
