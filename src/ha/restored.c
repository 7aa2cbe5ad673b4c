/*-------------------------------------------------------------------------
 *
 * restored.c
 *	  Reads the request that the cluster continue with this member's restored, upgraded or old data.
 *
 * pgraftctl leaves the request in the consensus directory, and src/policy/restore.c decides on it.
 *
 * The timeline of the request is the one that began where recovery ended.  If pgraftctl writes the file
 * before the recovery, the timeline is 0, and this process adds it when recovery has ended.  Likewise it
 * adds the time of the server's start to an order that pgraftctl has left for a stopped server.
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
#include "utils/timestamp.h"

#include "pgraft/restore_policy.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

static void propose(const PgraftRestoreRequest *request, PgraftHaCommand *command,
					PgraftRestoreAction action);
static const char *name_of_data(const PgraftRestoreRequest *request);
static PgraftRestoreAction decide(const PgraftRestoreRequest *request, bool has_ended,
								  PgraftHaCommand *command);
static int64 server_start_time(void);
static PgraftRestoreRequest read_request(void);
static void cancel_request(PgraftRestoreAction action);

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
pgraft_ha_accept_restore_order(void)
{
	PgraftRestoreRequest request = read_request();

	if (request.kind != PGRAFT_RESTORE_ALWAYS || request.began_at != 0)
		return;
	request.began_at = server_start_time();
	pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_RESTORED), pgraft_format_restore_request(&request));
}

void
pgraft_ha_watch_restore(void)
{
	PgraftRestoreRequest request = read_request();
	PgraftHaCommand command;

	(void) decide(&request, false, &command);
}

void
pgraft_ha_record_restored(void)
{
	static bool recorded = false;
	PgraftRestoreRequest request;

	if (recorded)
		return;
	request = read_request();
	if (request.kind >= PGRAFT_RESTORE_BACK)
		pgraft_ha_drop_logical_slots();
	if (pgraft_ha_is_restoring() && request.kind != PGRAFT_RESTORE_NONE && request.timeline == 0)
	{
		request.timeline = GetWALInsertionTimeLine();
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_RESTORED), pgraft_format_restore_request(&request));
	}
	recorded = true;
}

bool
pgraft_ha_demand_restored(void)
{
	PgraftRestoreRequest request = read_request();
	const char *data = name_of_data(&request);
	PgraftHaCommand command;
	PgraftRestoreAction action = decide(&request, false, &command);

	if (action == PGRAFT_RESTORE_WAIT)
		pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, request.kind == PGRAFT_RESTORE_CHECK ?
						   "waiting for pgraftctl restore to accept the restored data" :
						   "waiting to learn whether clients have written since the restore began");
	if (!pgraft_restore_proposes(action))
		return action == PGRAFT_RESTORE_WAIT;
	pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, psprintf("waiting for a majority, to make the %s data the cluster's", data));
	propose(&request, &command, action);
	return true;
}

/*
 * The demotion looks like a crash to the others.  Their failover could accept a write before this server is
 * back, and that would cancel the restore.
 */
void
pgraft_ha_demand_restored_early(void)
{
	PgraftRestoreRequest request;
	PgraftHaCommand command;

	pgraft_ha_record_restored();
	request = read_request();
	if (request.kind == PGRAFT_RESTORE_ALONE && decide(&request, true, &command) == PGRAFT_RESTORE_PROPOSE)
		propose(&request, &command, PGRAFT_RESTORE_PROPOSE);
}

/* Proposes the command of an action, and logs if the request has gone through. */
static void
propose(const PgraftRestoreRequest *request, PgraftHaCommand *command, PgraftRestoreAction action)
{
	bool		goes_back = request->kind >= PGRAFT_RESTORE_BACK;

	if (pgraft_ha_try_propose(command) && action == PGRAFT_RESTORE_PROPOSE)
		ereport(LOG,
				(errmsg("pgraft: the cluster continues with the %s data of this server", name_of_data(request)),
				 request->kind == PGRAFT_RESTORE_UPGRADE || goes_back ?
				 errdetail("On the other members, run \"pgraftctl upgrade%s\", too.", goes_back ? " --back" : "") :
				 errdetail("The other members must be rewound or cloned.  \"pgraftctl run\" does this automatically.")));
}

static const char *
name_of_data(const PgraftRestoreRequest *request)
{
	return request->kind == PGRAFT_RESTORE_UPGRADE ? "upgraded" :
		request->kind >= PGRAFT_RESTORE_BACK ? "old" : "restored";
}

/* Runs the policy, in or after recovery, and returns its action.  Removes a request that it cancels. */
static PgraftRestoreAction
decide(const PgraftRestoreRequest *request, bool has_ended, PgraftHaCommand *command)
{
	const char *version = GetConfigOption("server_version", false, false);
	PgraftRestoreInput input = {.document = &here->document, .request = *request};
	TimeLineID	timeline = 0;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&timeline);
	PgraftRestoreAction action;
	PgraftStatus status;

	pgraft_read_status(&status);
	input.id = (uint32) pgraft_node_id;
	input.system_identifier = GetSystemIdentifier();
	input.version = pnstrdup(version, strcspn(version, " ,"));
	input.wal.epoch = here->wal.epoch;
	input.wal.timeline = has_ended ? GetWALInsertionTimeLine() : replayed != InvalidXLogRecPtr ? timeline : 0;
	input.wal.lsn = Max(here->local.lsn, replayed);
	input.is_restoring = pgraft_ha_is_restoring() && !has_ended;
	input.is_current = status.raft.applied_index >= status.raft.last_index;
	input.started_at = server_start_time();
	action = pgraft_restore_step(&input, command);
	if (pgraft_restore_cancels(action))
		cancel_request(action);
	return action;
}

void
pgraft_ha_end_restore(void)
{
	static bool ended = false;

	if (!ended)
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_RESTORED));
	ended = true;
}

/* Returns when the postmaster started, in microseconds since the Unix epoch.  A demotion keeps it. */
static int64
server_start_time(void)
{
	return PgStartTime + (int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * USECS_PER_DAY;
}

/* Returns the contents of the file "restored".  The kind is NONE if it is missing or invalid. */
static PgraftRestoreRequest
read_request(void)
{
	PgraftRestoreRequest request;

	(void) pgraft_parse_restore_request(pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_RESTORED)), &request);
	return request;
}

/* Removes the request, and logs why. */
static void
cancel_request(PgraftRestoreAction action)
{
	const char *why = action == PGRAFT_RESTORE_TOO_LATE ? "clients may have written since the restore began" :
		action == PGRAFT_RESTORE_REPLACED ? "another member became the primary during the upgrade" :
		"this is no longer the data that was restored";

	pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_RESTORED));

	/* "pgraftctl upgrade --back" says why */
	if (action == PGRAFT_RESTORE_NO_WAY_BACK)
		return;
	ereport(LOG,
			(errmsg("pgraft: the restored data of this server does not become the cluster's: %s", why),
			 errhint("\"pgraftctl restore -D %s\" makes the cluster continue with the data of this server.",
					 pgraft_ha_data_argument())));
}
