/*-------------------------------------------------------------------------
 *
 * catchup.c
 *	  After a start: when this member's document is known to be as new as what
 *	  the cluster had committed.
 *
 * A member that sealed itself, reported and then crashed finds an older document in its
 * log.  If it believed that document, it would open to the primary against which it
 * sealed, and its report would be worth nothing.  So before "pgraft ha" may act
 * (document_loaded), the leader says up to where the log is committed, and that much has
 * been applied here.
 *
 * Runs in the consensus worker.  The query is the linearizable read of the
 * request queue, with a token that belongs to no operation; it is retried until
 * it is answered.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/catchup.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/question.h"
#include "pgraft/settings.h"
#include "pgraft/wire.h"

#include "internal.h"

static bool caught_up = false;
static raft_index wanted = 0;	/* 0 = not known yet */
static raft_time queried_at = 0;	/* 0 = not under way */
static PgraftQuestion question; /* to the leader, which may be this member */

/* A running worker replays its log again, as after "recover".  Old documents pass by then. */
void
pgraft_ha_restart_catch_up(void)
{
	caught_up = false;
	wanted = 0;
	queried_at = 0;
	memset(&question, 0, sizeof(question));
	pgraft_ha_state_set_loaded(false);
}

/* Returns when to call this again. */
raft_time
pgraft_ha_catch_up(PgraftNode *node, const struct raft_status *status)
{
	raft_time	timeout = (raft_time) pgraft_heartbeat_interval * 2;

	if (!caught_up && wanted > 0 && status->applied_index >= wanted && pgraft_has_min_format_version() &&
		!pgraft_owner_check_holds(node))
	{
		caught_up = true;
		pgraft_ha_state_set_loaded(true);
	}
	if (caught_up)
		return node->now + 3600 * 1000;
	if (wanted == 0 && status->leader != 0 &&
		(queried_at == 0 || question.asked != status->leader ||
		 question.term != status->term || node->now >= queried_at + timeout))
	{
		pgraft_question_open(&question, status->leader, status->term, pgraft_random_u64());
		queried_at = pgraft_ha_query_leader(node, status, question.token) ? node->now : 0;
	}
	return node->now + timeout;
}

bool
pgraft_ha_query_leader(PgraftNode *node, const struct raft_status *status, uint64 token)
{
	if (status->state == RAFT_LEADER)
		return raft_read(node->raft, token) == RAFT_OK;
	return pgraft_send_request(node, status->leader, PGRAFT_REQUEST_READ_BARRIER, token, NULL, 0);
}

bool
pgraft_ha_is_caught_up(void)
{
	return caught_up;
}

/* Takes an answer to the question of this file.  After a refusal, the next question waits for its time. */
void
pgraft_ha_catch_up_answered(raft_id from, uint64 token, bool good, raft_index index)
{
	if (caught_up || wanted > 0 || !pgraft_question_answered(&question, from, token))
		return;
	if (good)
		wanted = Max(index, 1);
}
