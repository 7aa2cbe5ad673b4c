/*-------------------------------------------------------------------------
 *
 * stop_request.c
 *	  Shares the task that would stop this server, and the policy's decision on it.
 *
 * The decision is one word: the task's id << 8 | obstacle << 2 | answer.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/stop_request.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"

PgraftStopRequest
pgraft_read_stop_request(void)
{
	uint64		task = pg_atomic_read_u64(&pgraft_ha_shared->wanted_task);

	/* "pgraft ha" sets the second word before it clears the first */
	pg_read_barrier();
	if (task == 0)
		task = pg_atomic_read_u64(&pgraft_ha_shared->begun_task);
	if (!pgraft_task_stops_server(task & PGRAFT_WANTED_KIND))
		task = 0;
	return (PgraftStopRequest) {task >> 8, (int) (task & PGRAFT_WANTED_KIND),
								(task & PGRAFT_WANTED_BY_FORCE) != 0, (task & PGRAFT_WANTED_OF_PRIMARY) != 0};
}

void
pgraft_publish_stop_decision(uint64 task, PgraftStopDecision decision)
{
	uint64		word = task << 8 | (uint64) decision.obstacle << 2 | (uint64) decision.answer;

	if (pg_atomic_exchange_u64(&pgraft_ha_shared->stop_decision, word) != word)
		pgraft_ha_wake_executor();
}

PgraftStopDecision
pgraft_read_stop_decision(void)
{
	PgraftStopRequest request = pgraft_read_stop_request();
	uint64		word = pg_atomic_read_u64(&pgraft_ha_shared->stop_decision);
	PgraftStopDecision decision =
	{(PgraftStopAnswer) (word & 0x03), (PgraftStopObstacle) ((word & 0xff) >> 2)};

	if (request.id == 0 && decision.answer != PGRAFT_STOP_CANCELLED)
	{
		decision.answer = PGRAFT_STOP_CANCELLED;
		decision.obstacle = PGRAFT_OBSTACLE_RESTARTED;
	}
	else if (request.id != 0 && request.id != word >> 8)
	{
		/* a forced restart must work without a consensus worker */
		decision.answer = request.is_forced ? PGRAFT_STOP_GRANTED : PGRAFT_STOP_WAIT;
		decision.obstacle = PGRAFT_OBSTACLE_NO_TURN;
	}
	return decision;
}
