/*-------------------------------------------------------------------------
 *
 * merge.h
 *	  The interface of merge.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CONF_MERGE_H
#define PGRAFTCTL_CONF_MERGE_H

extern const char *const ctl_places[];	/* NULL = end */

/* Whether a line of a configuration file begins with one of these names. */
extern bool ctl_is_one_of(const char *line, const char *const *names);
extern char *ctl_merge_settings(const char *wanted, const char *old, bool is_own);

#endif							/* PGRAFTCTL_CONF_MERGE_H */
