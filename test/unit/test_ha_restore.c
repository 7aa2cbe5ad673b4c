/*-------------------------------------------------------------------------
 *
 * test_ha_restore.c
 *	  Tests that a restore request applies to one timeline.  The simulator tests whole restores.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/restore_policy.h"

#include "ha_fixture.h"
#include "tap.h"

#define RESTORED_TIMELINE 5

/* Returns what member 2 does about an ordered restore while it replays `timeline`. */
static PgraftRestoreAction
action_on(uint32 timeline)
{
	PgraftRestoreInput input = {.id = 2, .document = &document};
	PgraftHaCommand command;

	input.request.kind = PGRAFT_RESTORE_ALWAYS;
	input.request.timeline = RESTORED_TIMELINE;
	input.wal.timeline = timeline;
	return pgraft_restore_step(&input, &command);
}

int
main(void)
{
	begin_quorum(1);
	is_u64(action_on(0), PGRAFT_RESTORE_IDLE, "a request is kept until the timeline is known");
	is_u64(action_on(RESTORED_TIMELINE), PGRAFT_RESTORE_PROPOSE, "a member proposes its restored data");
	is_u64(action_on(RESTORED_TIMELINE + 1), PGRAFT_RESTORE_OTHER_DATA, "a request ends with the promotion");
	is_u64(action_on(RESTORED_TIMELINE - 1), PGRAFT_RESTORE_OTHER_DATA,
		   "a request does not apply to data of an earlier timeline");
	return tap_done();
}
