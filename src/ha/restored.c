/*-------------------------------------------------------------------------
 *
 * restored.c
 *	  Makes the data of a member that was restored to a point in time those of the cluster.
 *
 * The other members still have the newer data, with the mistake that the restore was to
 * undo.  By themselves they would choose a primary among them.  So pgraftctl leaves a wish in
 * the consensus directory of the restored member.  As soon as there is a majority, this
 * member asks the cluster for a new epoch in which only its own report counts, as an
 * operator's "pgraftctl failover ID --allow-data-loss" does.  The others must then be rewound
 * or cloned.
 *
 * Format: the file "restored", one line of text,
 *
 *		pgraft-restored 1 <always, alone or upgrade> timeline <n>
 *
 * The timeline is the one that began where recovery ended.  If pgraftctl writes the file
 * before the recovery, the timeline is 0, and this process adds it when recovery has ended.
 * The wish is for that data only: it ends with the promotion, which begins another timeline.  A
 * member that was the primary with its restored data and lost that role must not ask again, nor
 * must one whose restore was given up for another.
 *
 * "always" is an operator's command.  "alone" is what "pgraftctl run" concludes when no other
 * member ran at the start of the recovery.  It does not count if the others were at work for
 * a while before the recovery had ended, since clients rely on their data by then.
 *
 * "upgrade" is left by "pgraftctl upgrade".  pg_upgrade has converted the data of the primary,
 * and the new database has another system identifier and no WAL in common with the old one.  It
 * does not count if another member has become the primary since the old server was stopped.
 *
 * Called by "pgraft ha" alone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/restored.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "utils/guc.h"

#include "pgraft/restored.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define LATE_MS 10000			/* so long the others may have worked already */

typedef struct Wish
{
	bool		exists;
	bool		only_alone;
	bool		upgraded;
	unsigned int timeline;		/* 0 = recovery has not ended yet */
} Wish;

static Wish read_wish(void);
static bool others_work(void);
static void give_up(const char *why);

static PgraftHaTurn *const here = &pgraft_ha_turn;

/* Whether an administrator lets this server recover to an end, instead of following a primary. */
bool
pgraft_ha_is_restoring(void)
{
	static int	restoring = -1;

	/*
	 * both files are as the postmaster left them until recovery ends, and
	 * this process with it
	 */
	if (restoring < 0)
		restoring = access("recovery.signal", F_OK) == 0 && access("standby.signal", F_OK) != 0;
	return recoveryTarget != RECOVERY_TARGET_UNSET || restoring == 1;
}

/* Each turn until recovery has reached its end. */
void
pgraft_ha_watch_restore(void)
{
	Wish		wish = read_wish();

	if (wish.exists && wish.only_alone && others_work())
		give_up("the other members worked before its recovery had ended");
}

/* Each turn out of recovery, and so before this process makes the server a standby. */
void
pgraft_ha_record_restored(void)
{
	static bool recorded = false;
	Wish		wish;

	if (recorded || !pgraft_ha_is_restoring())
		return;
	wish = read_wish();
	if (wish.exists && wish.timeline == 0)
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_RESTORED),
							  psprintf(PGRAFT_RESTORED_LINE,
									   wish.only_alone ? PGRAFT_RESTORED_ALONE : PGRAFT_RESTORED_ALWAYS,
									   GetWALInsertionTimeLine()));
	recorded = true;
}

/*
 * Each turn of a standby, before the document's wishes count.  True when the cluster was asked
 * for the role of the primary, and nothing else is to be done.
 */
bool
pgraft_ha_demand_restored(void)
{
	const PgraftHaDocument *document = &here->document;
	bool		chosen = document->force_target == (uint32) pgraft_node_id &&
		(document->phase == PGRAFT_HA_SEALING || document->phase == PGRAFT_HA_ASSIGNED);
	const char *version = GetConfigOption("server_version", false, false);
	PgraftHaCommand command;
	TimeLineID	timeline = 0;
	Wish		wish;

	if (chosen || document->phase == PGRAFT_HA_NONE)
		return false;
	wish = read_wish();
	if (!wish.exists || GetXLogReplayRecPtr(&timeline) == InvalidXLogRecPtr)
		return false;
	if (wish.timeline != timeline)
	{
		give_up("this is no longer the data that was restored");
		return false;
	}
	if (wish.upgraded && document->primary != (uint32) pgraft_node_id)
	{
		give_up("another member became the primary during the upgrade");
		return false;
	}
	pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, wish.upgraded ?
					   "waiting for a majority, to make the upgraded data the cluster's" :
					   "waiting for a majority, to make the restored data the cluster's");
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_FORCE;
	snprintf(command.as.force.reason, sizeof(command.as.force.reason),
			 wish.upgraded ? "upgraded to PostgreSQL %.*s" : "restored to a point in time",
			 (int) strcspn(version, " "), version);
	if (pgraft_ha_try_propose(&command))
		ereport(LOG,
				(errmsg("pgraft: the cluster continues with the %s data of this server",
						wish.upgraded ? "upgraded" : "restored"),
				 wish.upgraded ? errdetail("On the other members, run \"pgraftctl upgrade\", too.") :
				 errdetail("The other members must be rewound or cloned.  \"pgraftctl run\" does this automatically.")));
	return true;
}

/* On the primary: it is what was wished. */
void
pgraft_ha_end_restore(void)
{
	static bool ended = false;

	if (!ended)
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_RESTORED));
	ended = true;
}

static Wish
read_wish(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_RESTORED);
	FILE	   *file = fopen(path, "r");
	char		when[8] = "";
	Wish		wish;

	memset(&wish, 0, sizeof(wish));
	if (file != NULL)
	{
		wish.exists = fscanf(file, PGRAFT_RESTORED_BEGIN "%7s timeline %u", when, &wish.timeline) == 2;
		wish.upgraded = strcmp(when, PGRAFT_RESTORED_UPGRADE) == 0;
		wish.only_alone = !wish.upgraded && strcmp(when, PGRAFT_RESTORED_ALWAYS) != 0;
		fclose(file);
	}
	pfree(path);
	return wish;
}

/* Another primary was chosen that long ago, and a majority is there. */
static bool
others_work(void)
{
	PgraftStatus status;

	pgraft_read_status(&status);
	return status.raft.leader != 0 && here->document.phase == PGRAFT_HA_STEADY &&
		here->document.primary != (uint32) pgraft_node_id && pgraft_ha_elapsed_ms() >= LATE_MS;
}

static void
give_up(const char *why)
{
	pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_RESTORED));
	ereport(LOG,
			(errmsg("pgraft: the restored data of this server does not become the cluster's: %s", why),
			 errhint("\"pgraftctl restore -D %s\" makes the cluster continue with the data of this server.",
					 pgraft_ha_data_argument())));
}
