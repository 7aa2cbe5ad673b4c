/*-------------------------------------------------------------------------
 *
 * copy.h
 *	  The interface of copy.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DATADIR_COPY_H
#define PGRAFTCTL_DATADIR_COPY_H

#include "operations/copy_plan.h"

extern bool ctl_make_copy(const char *data_directory, const char *conninfo, const char *slot,
						  const CtlPlan *plan, bool remove_old);

/* Where it is made, until it is accepted. */
extern char *ctl_half_copy(const char *data_directory);
extern bool ctl_accept_copy(const char *data_directory, const char *consensus_directory);
extern void ctl_discard_copy(const char *data_directory, const CtlPlan *plan);
extern bool ctl_finish_copy(const char *data_directory, const char *consensus_directory);

/* An interruption left one that only has to take its place. */
extern bool ctl_copy_is_complete(const char *data_directory);
extern char *ctl_begin_rewind(const char *data_directory);
extern bool ctl_end_rewind(const char *data_directory, bool rewound);
extern bool ctl_has_data(const char *data_directory);

#endif							/* PGRAFTCTL_DATADIR_COPY_H */
