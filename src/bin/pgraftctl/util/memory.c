/*-------------------------------------------------------------------------
 *
 * memory.c
 *	  Records allocations, and frees them together.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/memory.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <search.h>

static int	compare_addresses(const void *a, const void *b);

static bool is_tracking = false;
static void *blocks = NULL;		/* a tree of tsearch() */

void
ctl_reset_memory(void)
{
	tdestroy(blocks, free);
	blocks = NULL;
	is_tracking = true;
}

/* A block that cannot be recorded merely stays.  The caller may be about to print %m. */
void *
ctl_track_memory(void *block)
{
	int			save_errno = errno;

	if (is_tracking && block != NULL)
		(void) tsearch(block, &blocks, compare_addresses);
	errno = save_errno;
	return block;
}

void *
ctl_keep_memory(void *block)
{
	(void) tdelete(block, &blocks, compare_addresses);
	return block;
}

void
ctl_keep_all_memory(void)
{
	/* a node begins with its key */
	while (blocks != NULL)
		(void) ctl_keep_memory(*(void **) blocks);
	is_tracking = false;
}

char *
ctl_finish_buffer(PQExpBuffer buffer)
{
	char	   *text = pg_strdup(buffer->data);

	destroyPQExpBuffer(buffer);
	return text;
}

static int
compare_addresses(const void *a, const void *b)
{
	return ((uintptr_t) a > (uintptr_t) b) - ((uintptr_t) a < (uintptr_t) b);
}
