/*-------------------------------------------------------------------------
 *
 * pending_restart.c
 *	  Finds the settings whose new values take effect only with a restart.
 *
 * Each process has its own flags, and updates them when it reads the configuration files.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/pending_restart.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/guc_tables.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"

/* What pgraft has set stays as it is after a restart, too. */
bool
pgraft_setting_is_pending(const struct config_generic *setting)
{
	return (setting->status & GUC_PENDING_RESTART) != 0 && setting->source != PGC_S_OVERRIDE;
}

bool
pgraft_has_pending_restart(void)
{
	int			n;
	struct config_generic **settings = pgraft_all_settings(&n);

	for (int i = 0; i < n; i++)
		if (pgraft_setting_is_pending(settings[i]))
			return true;
	return false;
}
