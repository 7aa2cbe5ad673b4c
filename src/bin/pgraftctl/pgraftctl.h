/*-------------------------------------------------------------------------
 *
 * pgraftctl.h
 *	  What each file of pgraftctl includes first: exit codes, and the basics of util/.
 *
 * README.md describes the folders.  Each calls only those below it.
 *
 * A front end: palloc here is that of libpgcommon and ends the program when
 * memory is short.  A command returns its exit code, or exits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_H
#define PGRAFTCTL_H

#include "postgres_fe.h"

#include <signal.h>

#include "libpq-fe.h"
#include "pgraft/member_formats.h"
#include "pgraft/task.h"
#include "pgraft/units.h"
#include "pqexpbuffer.h"

#include "util/memory.h"
#include "util/sizes.h"
#include "util/util.h"

/* exit codes, documented in --help */
#define CTL_OK 0
#define CTL_FAILED 1
#define CTL_USAGE 2
#define CTL_UNKNOWN 3			/* the outcome of the request is not known */
#define CTL_MISSING 4			/* there is no such key */

/* A directory without this file has no database that can start. */
#define CTL_CONTROL_FILE "global/pg_control"

extern const char *ctl_argv0;

#endif							/* PGRAFTCTL_H */
