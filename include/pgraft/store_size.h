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
extern void pgraft_install_store_size(void);

/* The limit: pgraft.max_store_size if it is set, else this member's default. */
extern int	pgraft_store_size(void);
extern bool pgraft_store_size_is_set(void);

/* The default that PgraftIdentity.store_size stands for. */
extern int	pgraft_default_store_size(uint32 recorded);

/* Worker only: the identity file has this value now. */
extern void pgraft_use_store_size(uint32 recorded);

/* The part of the store that is in the main shared memory segment. */
extern int	pgraft_reserved_store_size(void);

/* How much this member lets a leader with a larger limit put into its store. */
extern int	pgraft_offered_store_size(void);

/* How much it holds at most, if the log has that much already. */
extern int	pgraft_largest_store_size(void);

#endif							/* PGRAFT_STORE_SIZE_H */
