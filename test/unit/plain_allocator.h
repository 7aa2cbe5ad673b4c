/*-------------------------------------------------------------------------
 *
 * plain_allocator.h
 *	  Memory from malloc() for the engines of tests that inject no lack of it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TEST_PLAIN_ALLOCATOR_H
#define PGRAFT_TEST_PLAIN_ALLOCATOR_H

#include <stdlib.h>

#include "pgraft/raft.h"

static void *
plain_allocate(void *context, size_t size)
{
	(void) context;
	return malloc(size);
}

static void
plain_release(void *context, void *pointer)
{
	(void) context;
	free(pointer);
}

static const struct raft_allocator plain_allocator = {NULL, plain_allocate, plain_release};

#endif							/* PGRAFT_TEST_PLAIN_ALLOCATOR_H */
