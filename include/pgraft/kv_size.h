/*-------------------------------------------------------------------------
 *
 * kv_size.h
 *	  How much of "pgraft.max_store_size" an entry of the key-value store takes.
 *
 * The store and "pgraftctl kv restore" both count with this.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_KV_SIZE_H
#define PGRAFT_KV_SIZE_H

#define PGRAFT_KV_BLOCK_BYTES 128

/* The bytes of key and value that fit into the first block of an entry, and into each further one. */
#define PGRAFT_KV_FIRST_BYTES 48
#define PGRAFT_KV_MORE_BYTES 124

/* A key with a lease has its number behind the value. */
#define PGRAFT_KV_LEASE_BYTES 8

/* Returns the bytes that an entry stores: its key, its value and its lease, if any. */
static inline size_t
pgraft_kv_record_bytes(uint32 key_length, uint32 value_length, bool has_lease)
{
	return (size_t) key_length + value_length + (has_lease ? PGRAFT_KV_LEASE_BYTES : 0);
}

/* Returns the blocks of an entry whose key and value have so many bytes together. */
static inline uint32
pgraft_kv_blocks(size_t bytes)
{
	if (bytes <= PGRAFT_KV_FIRST_BYTES)
		return 1;
	return 1 + (uint32) ((bytes - PGRAFT_KV_FIRST_BYTES + PGRAFT_KV_MORE_BYTES - 1) / PGRAFT_KV_MORE_BYTES);
}

#endif							/* PGRAFT_KV_SIZE_H */
