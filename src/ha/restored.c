/*-------------------------------------------------------------------------
 *
 * restored.c
 *	  Makes the cluster continue with the data of a member that was restored to a point in
 *	  time.
 *
 * The other members still have the newer data, including the mistake that the restore is
 * meant to undo.  Left alone, they would choose one of themselves as the primary.  So
 * pgraftctl leaves a request in the consensus directory of the restored member.  As soon as
 * there is a majority, this member proposes a new epoch in which only its own report
 * counts, as "pgraftctl failover ID --allow-data-loss" does.  The others must then be
 * rewound or cloned.
 *
 * Format: the file "restored" begins with the line
 *
 *		pgraft-restored 1 <always, alone, check, upgrade, back or discard> timeline <n>
 *
 * The timeline is the one that began where recovery ended.  If pgraftctl writes the file
 * before the recovery, the timeline is 0, and this process adds it when recovery has ended.
 * The request applies only to that data: it ends with the promotion, which begins another
 * timeline.  A member that was the primary with its restored data and lost that role must
 * not repeat the request, nor must one whose restore was abandoned for another.
 *
 * "always" is an operator's command.  "alone" is what "pgraftctl run" concludes when no
 * other member ran at the start of the recovery.  It does not count if the others had been
 * working for a while before the recovery had ended, since clients rely on their data by
 * then.
 *
 * "check" is a restore without a target.  The server only waits, until "pgraftctl restore" has searched the
 * archive for a gap and has written "always".  A line "kept <id>" then names a member with later WAL.
 *
 * "upgrade" is left by "pgraftctl upgrade".  pg_upgrade has converted the data of the primary,
 * and the new database has another system identifier and no WAL in common with the old one.  It
 * does not count if another member has become the primary since the old server was stopped.
 * Two more lines, "lsn <n> standbys <0 or 1>" and "kept <id>", have the fields of the command UPGRADE.
 *
 * "back" and "discard" are left by "pgraftctl upgrade --back", on a member with the data from before the
 * upgrade.  The first counts only while no commit would be lost.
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

#include "pgraft/epoch_kinds.h"
#include "pgraft/restored.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/version.h"

#include "executor_internal.h"

#define LATE_MS 10000			/* the others may have worked for this long */

typedef struct RestoreRequest
{
	bool		exists;
	bool		only_alone;
	bool		awaits_check;
	bool		upgraded;
	bool		goes_back;
	bool		discards;		/* goes back, whatever is lost */
	unsigned int timeline;		/* 0 = recovery has not ended yet */
	unsigned long long upgraded_lsn;	/* 0 = unknown */
	int			has_standbys;
	unsigned int kept;			/* 0 = no member is */
} RestoreRequest;

static RestoreRequest read_request(void);
static void fill_command(const RestoreRequest *request, PgraftHaCommand *command);
static bool others_are_working(void);
static void cancel_request(const char *why);

static PgraftHaTurn *const here = &pgraft_ha_turn;

bool
pgraft_ha_is_restoring(void)
{
	static int	restoring = -1;

	/* both files stay as the postmaster left them until recovery ends */
	if (restoring < 0)
		restoring = access("recovery.signal", F_OK) == 0 && access("standby.signal", F_OK) != 0;
	return recoveryTarget != RECOVERY_TARGET_UNSET || restoring == 1;
}

void
pgraft_ha_watch_restore(void)
{
	RestoreRequest request = read_request();

	if (request.exists && request.only_alone && others_are_working())
		cancel_request("the other members worked before its recovery had ended");
}

void
pgraft_ha_record_restored(void)
{
	static bool recorded = false;
	RestoreRequest request;

	if (recorded)
		return;
	request = read_request();
	if (request.goes_back)
		pgraft_ha_drop_logical_slots();
	if (pgraft_ha_is_restoring() && request.exists && request.timeline == 0)
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_RESTORED),
							  psprintf(PGRAFT_RESTORED_LINE,
									   request.only_alone ? PGRAFT_RESTORED_ALONE :
									   request.awaits_check ? PGRAFT_RESTORED_CHECK : PGRAFT_RESTORED_ALWAYS,
									   GetWALInsertionTimeLine()));
	recorded = true;
}

bool
pgraft_ha_demand_restored(void)
{
	const PgraftHaDocument *document = &here->document;
	bool		chosen = document->force_target == (uint32) pgraft_node_id &&
		(document->phase == PGRAFT_HA_SEALING || document->phase == PGRAFT_HA_ASSIGNED);
	const char *data;
	PgraftHaCommand command;
	TimeLineID	timeline = 0;
	RestoreRequest request;

	if (chosen || document->phase == PGRAFT_HA_NONE)
		return false;
	request = read_request();
	if (!request.exists || GetXLogReplayRecPtr(&timeline) == InvalidXLogRecPtr)
		return false;
	if (request.timeline != timeline)
	{
		cancel_request("this is no longer the data that was restored");
		return false;
	}
	if (request.upgraded && document->primary != (uint32) pgraft_node_id)
	{
		cancel_request("another member became the primary during the upgrade");
		return false;
	}
	if (request.awaits_check)
	{
		pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "waiting for pgraftctl restore to accept the restored data");
		return true;
	}
	fill_command(&request, &command);
	if (request.discards ? document->old_identifier != GetSystemIdentifier() :
		request.goes_back &&
		!pgraft_ha_old_data_suffices(document, GetSystemIdentifier(), command.as.go_back.lsn))
	{
		/* "pgraftctl upgrade --back" says why */
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_RESTORED));
		return false;
	}
	data = request.upgraded ? "upgraded" : request.goes_back ? "old" : "restored";
	pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, psprintf("waiting for a majority, to make the %s data the cluster's", data));
	if (pgraft_ha_try_propose(&command))
		ereport(LOG,
				(errmsg("pgraft: the cluster continues with the %s data of this server", data),
				 request.upgraded || request.goes_back ?
				 errdetail("On the other members, run \"pgraftctl upgrade%s\", too.", request.goes_back ? " --back" : "") :
				 errdetail("The other members must be rewound or cloned.  \"pgraftctl run\" does this automatically.")));
	return true;
}

/* Fills in the command that begins an epoch for this member. */
static void
fill_command(const RestoreRequest *request, PgraftHaCommand *command)
{
	const char *version = GetConfigOption("server_version", false, false);
	char	   *reason = command->as.force.reason;

	memset(command, 0, sizeof(*command));
	command->kind = PGRAFT_HA_FORCE;
	if (request->upgraded && here->document.format_version >= PGRAFT_SINCE_UPGRADES)
	{
		command->kind = PGRAFT_HA_UPGRADE;
		command->as.upgrade.lsn = request->upgraded_lsn;
		command->as.upgrade.has_standbys = request->has_standbys != 0;
		command->as.upgrade.kept = request->kept;
		reason = command->as.upgrade.reason;
	}
	else if (request->goes_back && !request->discards)
	{
		command->kind = PGRAFT_HA_GO_BACK;
		command->as.go_back.system_identifier = GetSystemIdentifier();
		command->as.go_back.lsn = Max(here->local.lsn, GetXLogReplayRecPtr(NULL));
		reason = command->as.go_back.reason;
	}
	if (request->upgraded || request->goes_back)
		pgraft_write_epoch_reason(reason, request->upgraded ? PGRAFT_EPOCH_UPGRADE :
								  request->discards ? PGRAFT_EPOCH_FORCED_GO_BACK : PGRAFT_EPOCH_GO_BACK,
								  pnstrdup(version, strcspn(version, " ,")));
	else
	{
		pgraft_write_epoch_reason(reason, PGRAFT_EPOCH_RESTORE, "");
		command->as.force.saved_member = request->kept;
	}
}

void
pgraft_ha_end_restore(void)
{
	static bool ended = false;

	if (!ended)
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_RESTORED));
	ended = true;
}

/* Returns the contents of the file "restored".  `exists` is false if it is missing or invalid. */
static RestoreRequest
read_request(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_RESTORED);
	const char *lines = pgraft_ha_read_file(path);
	char		when[8] = "";
	RestoreRequest request;

	memset(&request, 0, sizeof(request));
	if (lines != NULL)
	{
		request.exists = sscanf(lines, PGRAFT_RESTORED_BEGIN "%7s timeline %u " PGRAFT_UPGRADED_LINE, when, &request.timeline,
								&request.upgraded_lsn, &request.has_standbys) >= 2;
		if (strstr(lines, "\nkept ") != NULL)
			(void) sscanf(strstr(lines, "\nkept "), "\n" PGRAFT_KEPT_LINE, &request.kept);
		request.awaits_check = strcmp(when, PGRAFT_RESTORED_CHECK) == 0;
		request.upgraded = strcmp(when, PGRAFT_RESTORED_UPGRADE) == 0;
		request.discards = strcmp(when, PGRAFT_RESTORED_DISCARD) == 0;
		request.goes_back = request.discards || strcmp(when, PGRAFT_RESTORED_BACK) == 0;
		request.only_alone = !request.upgraded && !request.goes_back && !request.awaits_check &&
			strcmp(when, PGRAFT_RESTORED_ALWAYS) != 0;
	}
	pfree(path);
	return request;
}

/* Returns whether another member has been the primary for LATE_MS, and the cluster has a leader. */
static bool
others_are_working(void)
{
	PgraftStatus status;

	pgraft_read_status(&status);
	return status.raft.leader != 0 && here->document.phase == PGRAFT_HA_STEADY &&
		here->document.primary != (uint32) pgraft_node_id && pgraft_ha_elapsed_ms() >= LATE_MS;
}

/* Removes the request, and logs why. */
static void
cancel_request(const char *why)
{
	pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_RESTORED));
	ereport(LOG,
			(errmsg("pgraft: the restored data of this server does not become the cluster's: %s", why),
			 errhint("\"pgraftctl restore -D %s\" makes the cluster continue with the data of this server.",
					 pgraft_ha_data_argument())));
}
