/*-------------------------------------------------------------------------
 *
 * test_slot_limit.c
 *	  Tests the limit of the WAL that replication slots retain.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/slot_limit.h"

#include "tap.h"

static const struct
{
	const char *name;
	PgraftWalSpace space;		/* available, wal, held, max_wal_size, segment */
	uint64		present;
	uint64		limit;
}			rows[] = {
	{"half of a large disk", {99000, 1000, 0, 1024, 16}, 0, 50000},
	{"a small disk leaves room for checkpoints", {2900, 100, 0, 1024, 16}, 0, 952},
	{"but slots get an eighth", {700, 100, 0, 1024, 16}, 0, 100},
	{"growing WAL changes nothing", {60000, 40000, 39000, 1024, 16}, 50000, 50000},
	{"other files lower the limit of an empty slot", {50, 70, 0, 64, 4}, 264, 15},
	{"they leave a slot its WAL, and half of the rest", {50, 70, 60, 64, 4}, 264, 93},
	{"also on a full disk", {0, 70, 60, 64, 4}, 264, 68},
	{"the slot's own growth does not raise the limit", {10, 110, 100, 64, 4}, 93, 93},
	{"free space does", {460, 70, 60, 64, 4}, 93, 265}
};

int
main(void)
{
	for (size_t i = 0; i < lengthof(rows); i++)
		ok(pgraft_choose_slot_limit(&rows[i].space, rows[i].present) == rows[i].limit, "%s", rows[i].name);
	return tap_done();
}
