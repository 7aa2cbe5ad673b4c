/*-------------------------------------------------------------------------
 *
 * frozen_primary.h
 *	  The interface of frozen_primary.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_FROZEN_PRIMARY_H
#define PGRAFTCTL_OPERATIONS_FROZEN_PRIMARY_H

/* Whether a server that says nothing was the primary, and another one is now. */
extern bool ctl_is_replaced(const char *data_directory);
extern void ctl_end_frozen(pid_t postmaster);

#endif							/* PGRAFTCTL_OPERATIONS_FROZEN_PRIMARY_H */
