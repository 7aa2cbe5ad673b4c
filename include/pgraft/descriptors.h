/*-------------------------------------------------------------------------
 *
 * descriptors.h
 *	  Closes the descriptors that a forked process has inherited, and copies those of another process.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DESCRIPTORS_H
#define PGRAFT_DESCRIPTORS_H

#include <sys/types.h>

/* Closes `first` and all descriptors above it. */
extern void pgraft_close_descriptors(int first);

/* Returns a copy of another process's descriptor, or -1.  It needs Linux 5.6, and the right to trace. */
extern int	pgraft_copy_descriptor(pid_t pid, int number);

#endif							/* PGRAFT_DESCRIPTORS_H */
