/*-------------------------------------------------------------------------
 *
 * ha_sim_memory.c
 *	  Allocates the memory of the engines, so that a memory snapshot can include it.
 *
 * An engine has pointers to its blocks.  So a block that is in a snapshot keeps its address, even if its
 * engine is destroyed meanwhile.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define MAX_BLOCKS 128

typedef struct Block
{
	void	   *memory;			/* NULL = this entry is free */
	size_t		size;
	void	   *saved;			/* its contents in the snapshot, or NULL */
} Block;

static Block blocks[MAX_SERVERS * MAX_BLOCKS];

static Block *
blocks_of(const Server *server)
{
	return &blocks[(server->id - 1) * MAX_BLOCKS];
}

/* Returns the entry that has this memory, or for NULL a free one. */
static Block *
find_block(Block *own, const void *memory)
{
	for (int i = 0; i < MAX_BLOCKS; i++)
		if (own[i].memory == memory)
			return &own[i];
	abort();
}

static void *
allocate_block(void *context, size_t size)
{
	Block	   *block = find_block(context, NULL);

	block->size = size;
	return block->memory = malloc(size);
}

static void
release_block(void *context, void *memory)
{
	Block	   *block = memory != NULL ? find_block(context, memory) : NULL;

	if (block == NULL || block->saved != NULL)
		return;
	free(memory);
	block->memory = NULL;
}

struct raft_allocator
allocator_of(const Server *server)
{
	return (struct raft_allocator) {blocks_of(server), allocate_block, release_block};
}

void
reset_memory(void)
{
	for (Block *block = blocks; block < blocks + lengthof(blocks); block++)
	{
		free(block->memory);
		free(block->saved);
	}
	memset(blocks, 0, sizeof(blocks));
}

void
save_engine(const Server *server)
{
	for (Block *block = blocks_of(server); block < blocks_of(server) + MAX_BLOCKS; block++)
	{
		if (block->memory == NULL)
			continue;
		block->saved = malloc(block->size);
		if (block->saved == NULL)
			abort();
		memcpy(block->saved, block->memory, block->size);
	}
}

void
resume_engine(const Server *server)
{
	for (Block *block = blocks_of(server); block < blocks_of(server) + MAX_BLOCKS; block++)
	{
		if (block->saved == NULL)
			continue;
		memcpy(block->memory, block->saved, block->size);
		free(block->saved);
		block->saved = NULL;
	}
}
