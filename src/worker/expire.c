/*-------------------------------------------------------------------------
 *
 * expire.c
 *	  Lets the leader propose the end of leases whose time is over (include/pgraft/expiry.h).
 *
 * Nobody waits for these commands, so they have no client session.  One that is refused or lost
 * comes again.  Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/expire.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/kv_store.h"
#include "pgraft/settings.h"

#include "internal.h"

#define EXPIRE_BATCH 256		/* in one turn */

void
pgraft_expire_step(PgraftNode *node)
{
	struct raft_proposal proposals[EXPIRE_BATCH];
	struct raft_status status = {0};
	PgraftStoreCommand expire;
	raft_index	index;
	raft_term	term;
	size_t		n = 0;

	if (node->raft != NULL && !node->installing && pgraft_has_min_format_version())
		raft_status(node->raft, &status);
	while (n < EXPIRE_BATCH &&
		   pgraft_expiry_next(&pgraft_kv_expiry, &status, node->now,
							  (raft_time) pgraft_election_timeout, &expire))
	{
		PgraftCommand command = pgraft_command_of_store(&expire);
		StringInfoData buffer;

		initStringInfo(&buffer);
		pgraft_command_encode(&buffer, &command);
		proposals[n].data = (const unsigned char *) buffer.data;
		proposals[n++].length = (size_t) buffer.len;
	}
	if (n > 0 && pgraft_node_admit_command(node) == PGRAFT_RESULT_OK)
		(void) raft_propose(node->raft, proposals, n, &index, &term);
}
