/*-------------------------------------------------------------------------
 *
 * archive_gate.c
 *	  Keeps timelines that the cluster never chose out of the archive.
 *
 * A promotion skips the numbers that are known to be taken (timeline_skip.c).  Still two
 * timelines can get one number: that of the next promotion, and that of a server that
 * somebody promoted manually, or whose promotion nobody heard of.  If the archive had the
 * wrong one, it would refuse the files of the true one, and standbys would read the wrong
 * history.
 *
 * So each file passes this gate (archive_module.c), which is closed at each start.  It
 * opens when this server is the cluster's primary, and enough standbys are on its timeline
 * for the next primary to know of it.  What a server archives when it is shut down as the
 * primary is part of the cluster's history.
 *
 * With archive_mode = always standbys archive, too.  The gate of a standby opens when it
 * streams from the primary, because all its WAL is the cluster's then.  A request to
 * promote the standby closes the gate before PostgreSQL writes any file of the promotion.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/archive_gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "postmaster/pgarch.h"

#include "pgraft/hooks.h"

#define POLLS 100				/* of a closed gate; a promotion opens it soon */
#define POLL_US 10000

static bool is_open(void);

void
pgraft_ha_open_own_archive(PgraftHaArchives what)
{
	if (XLogArchivingActive() && pg_atomic_exchange_u32(&pgraft_ha_shared->archives, what) != what)
		PgArchWakeup();
}

bool
pgraft_ha_pass_archive_gate(const char *file)
{
	int			polls;

	for (polls = 0; !is_open(); polls++)
	{
		if (polls == POLLS)
		{
			ereport(LOG,
					(errmsg("pgraft does not archive \"%s\" yet", file),
					 errdetail("It is not known that the timeline of this server is the cluster's.")));
			return false;
		}
		pg_usleep(POLL_US);
	}
	return true;
}

/* Returns whether files may be archived now. */
static bool
is_open(void)
{
	uint32		what = pg_atomic_read_u32(&pgraft_ha_shared->archives);

	return what == PGRAFT_HA_ARCHIVES_ALL ||
		(what == PGRAFT_HA_ARCHIVES_RECEIVED && RecoveryInProgress() && !PromoteIsTriggered());
}
