/*-------------------------------------------------------------------------
 *
 * store_size.h
 *	  The limit of the key-value store on this member, and its memory.  All sizes are in MB.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STORE_SIZE_H
#define PGRAFT_STORE_SIZE_H

/* Defines pgraft.max_store_size.  Needs pgraft.data_dir. */
extern void pgraft_define_store_size(void);

/* Installs the hook that shows the effective pgraft.max_store_size in new sessions. */
extern void pgraft_install_store_size(void);

/* Returns the limit: pgraft.max_store_size if it is set, and otherwise this member's default. */
extern int	pgraft_store_size(void);

/* Returns whether pgraft.max_store_size is set explicitly. */
extern bool pgraft_store_size_is_set(void);

/* Returns the default limit for a value of PgraftIdentity.store_size. */
extern int	pgraft_default_store_size(uint32 recorded);

/* Publishes the default limit for the value that the identity file now has.  Only the worker calls it. */
extern void pgraft_use_store_size(uint32 recorded);

/* Returns how much of the store is in the main shared memory segment. */
extern int	pgraft_reserved_store_size(void);

/* Returns how much this member lets a leader with a higher limit put into its store. */
extern int	pgraft_offered_store_size(void);

/* Returns the most that this member's store can hold, if the log already contains that much. */
extern int	pgraft_largest_store_size(void);

#endif							/* PGRAFT_STORE_SIZE_H */
