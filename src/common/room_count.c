/*-------------------------------------------------------------------------
 *
 * room_count.c
 *	  Counts the bytes of commands that are on their way into the store; see room.h.
 *
 * This file is plain C89, because the simulator runs it, too.
 *
 * Counting begins with the first command of a term, because a new leader does not know
 * what its predecessors have accepted.  So all earlier entries must have been applied
 * before.
 *
 * An exchange pays for its keys with others that it deletes or shrinks.  Until it is applied, those still
 * seem to be there, and a second command could count on their room, too.  In a full store that command waits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/room_count.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/room.h"

PgraftRoomAnswer
pgraft_room_take(PgraftRoom *room, const struct raft_status *status, raft_u64 used,
				 raft_u64 limit, raft_u64 growth, raft_u64 whole)
{
	if (status->term != room->term)
	{
		room->term = status->term;
		room->from = status->last_index;
		room->on_the_way = 0;
	}
	if (status->applied_index < room->from)
		return PGRAFT_ROOM_NOT_YET;
	if (growth > 0 && used + room->on_the_way + growth > limit)
		return PGRAFT_ROOM_FULL;
	if (room->on_the_way == 0)
		room->exchanging = 0;
	if (room->exchanging && used + room->on_the_way > limit)
		return PGRAFT_ROOM_NOT_YET;

	/* what it replaces may be gone by the time, and its room taken */
	room->on_the_way += whole;
	return PGRAFT_ROOM_TAKEN;
}

PgraftRoomAnswer
pgraft_room_exchange(PgraftRoom *room, const struct raft_status *status, raft_u64 used,
					 raft_u64 limit, raft_u64 whole)
{
	PgraftRoomAnswer answer = pgraft_room_take(room, status, used, limit, 0, whole);

	if (answer == PGRAFT_ROOM_TAKEN)
		room->exchanging = 1;
	return answer;
}

void
pgraft_room_give_back(PgraftRoom *room, raft_u64 whole)
{
	room->on_the_way -= whole < room->on_the_way ? whole : room->on_the_way;
}
