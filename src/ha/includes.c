/*-------------------------------------------------------------------------
 *
 * includes.c
 *	  Saves this member's configuration while it is complete, and logs the loss of a part.
 *
 * Called by "pgraft ha" alone.  src/hooks/keep_settings.c keeps the lost settings in effect.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/includes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "pgraft/lost_settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define POLL_MS 1000			/* while something is lost */

void
pgraft_ha_watch_includes(void)
{
	static TimestampTz checked_for = -1;
	static raft_time checked_at = 0;
	static PgraftSettingsLoss known = PGRAFT_LOST_NOTHING;
	bool		polls = known != PGRAFT_LOST_NOTHING ||
		pgraft_ha_turn.local.problems.has[PGRAFT_CODE_INCLUDES];
	bool		is_restored;
	PgraftLostSettings lost;

	if (checked_for == PgReloadTime && (!polls || pgraft_monotonic_ms() - checked_at < POLL_MS))
		return;
	is_restored = pgraft_ha_restore_auto();
	lost = pgraft_find_lost_settings();
	if (lost.loss == PGRAFT_LOST_NOTHING)
		is_restored = is_restored || known != PGRAFT_LOST_NOTHING;
	else if (lost.loss != known)
		ereport(LOG,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("%s", pgraft_describe_lost_settings(&lost)),
				 errdetail("pgraft keeps the lost settings in effect, but the server must not be restarted."),
				 errhint("Run \"%s\" on this machine.", pgraft_restore_settings_command(&lost))));
	known = lost.loss;
	if (is_restored)
		(void) kill(PostmasterPid, SIGHUP);
	if (lost.loss == PGRAFT_LOST_NOTHING && lost.is_valid)
		pgraft_save_settings(&lost);
	checked_for = PgReloadTime;
	checked_at = pgraft_monotonic_ms();
}
