/*-------------------------------------------------------------------------
 *
 * restored.c
 *	  Reads the request that the cluster continue with this member's restored, upgraded or old data.
 *
 * pgraftctl leaves the request in the consensus directory, and src/policy/restore.c decides on it.
 *
 * The timeline of the request is the one that began where recovery ended.  If pgraftctl writes the file
 * before the recovery, the timeline is 0, and this process adds it when recovery has ended.
 *
 * "pgraftctl restore" locks a file while it runs.  A lock ends with its process, so a request that a killed
 * command has left never becomes an order.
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

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "utils/guc.h"

#include "pgraft/plain_messages.h"
#include "pgraft/restore_policy.h"
#include "pgraft/settings.h"

#include "executor_internal.h"

static const char *name_of_data(const PgraftRestoreRequest *request);
static PgraftRestoreInput observe_request(void);
static void observe_data(PgraftRestoreInput *input);
static bool is_commanded(void);
static PgraftRestoreRequest read_request(void);
static void remove_request(PgraftRestoreAction action, const PgraftRestoreRequest *request);

static PgraftHaTurn *const here = &pgraft_ha_turn;

bool
pgraft_ha_is_restoring(void)
{
	static int	restoring = -1;

	/* the answer changes only when this process completes the restore */
	if (restoring < 0)
		restoring = pgraft_ha_restore_is_unfinished();
	return recoveryTarget != RECOVERY_TARGET_UNSET || restoring == 1;
}

void
pgraft_ha_watch_order(void)
{
	PgraftRestoreInput input = observe_request();
	PgraftHaCommand command;
	PgraftRestoreAction action = pgraft_order_step(&input, &command);

	if (pgraft_restore_removes(action))
		remove_request(action, &input.request);
	else if (pgraft_restore_proposes(action))
		(void) pgraft_ha_try_propose(&command);
}

/* A backup that a repair has restored may pass through the timeline of an earlier restore. */
bool
pgraft_ha_has_unordered_restore(void)
{
	const PgraftHaDocument *document = &here->document;
	TimeLineID	timeline = 0;

	if (!RecoveryInProgress() || document->phase == PGRAFT_HA_FOLLOWING ||
		pgraft_ha_restoring_member(document) == (uint32) pgraft_node_id ||
		document->force_target == (uint32) pgraft_node_id)
		return false;
	if (pgraft_ha_is_restoring())
		return true;
	if (here->local.role != PGRAFT_HA_ROLE_SEALED && here->local.role != PGRAFT_HA_ROLE_REWIND)
		return false;
	(void) GetXLogReplayRecPtr(&timeline);
	return timeline != 0 && pgraft_ha_timeline_is_restored(timeline) && !pgraft_ha_watch_catch_up();
}

void
pgraft_ha_record_restored(void)
{
	static bool recorded = false;

	if (recorded)
		return;
	if (read_request().kind >= PGRAFT_RESTORE_BACK)
		pgraft_ha_drop_logical_slots();
	if (pgraft_ha_is_restoring())
		pgraft_ha_complete_restore(GetWALInsertionTimeLine());
	recorded = true;
}

bool
pgraft_ha_demand_restored(void)
{
	PgraftRestoreInput input = observe_request();
	const char *data = name_of_data(&input.request);
	bool		goes_back = input.request.kind >= PGRAFT_RESTORE_BACK;
	PgraftHaCommand command;
	PgraftRestoreAction action;

	observe_data(&input);
	action = pgraft_restore_step(&input, &command);
	if (pgraft_restore_removes(action))
		remove_request(action, &input.request);
	if (action == PGRAFT_RESTORE_WAIT)
		pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, "it has restored data, and waits for pgraftctl restore");
	if (action != PGRAFT_RESTORE_PROPOSE)
		return action == PGRAFT_RESTORE_WAIT;
	pgraft_ha_set_role(PGRAFT_HA_ROLE_SEALED, psprintf("waiting for a majority, to make the %s data the cluster's", data));
	if (pgraft_ha_try_propose(&command))
		ereport(LOG,
				(errmsg("pgraft: the cluster continues with the %s data of this server", data),
				 input.request.kind == PGRAFT_RESTORE_UPGRADE || goes_back ?
				 errdetail("On the other members, run \"pgraftctl upgrade%s\", too.", goes_back ? " --back" : "") :
				 errdetail("The other members must be rewound or cloned.  \"pgraftctl run\" does this automatically.")));
	return true;
}

static const char *
name_of_data(const PgraftRestoreRequest *request)
{
	return request->kind == PGRAFT_RESTORE_UPGRADE ? "upgraded" :
		request->kind >= PGRAFT_RESTORE_BACK ? "old" : "restored";
}

/* Returns the input of pgraft_order_step().  The lock is tested last, because the command takes it first. */
static PgraftRestoreInput
observe_request(void)
{
	PgraftRestoreInput input = {.document = &here->document, .request = read_request()};

	input.id = (uint32) pgraft_node_id;
	input.is_restoring = pgraft_ha_is_restoring();
	input.is_commanded = (input.request.kind != PGRAFT_RESTORE_NONE ||
						  pgraft_ha_restoring_member(input.document) == input.id) && is_commanded();
	return input;
}

/* Adds what pgraft_restore_step() needs to know of this server's data. */
static void
observe_data(PgraftRestoreInput *input)
{
	const char *version = GetConfigOption("server_version", false, false);
	TimeLineID	timeline = 0;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&timeline);

	input->system_identifier = GetSystemIdentifier();
	input->version = pnstrdup(version, strcspn(version, " ,"));
	input->wal.epoch = here->wal.epoch;
	input->wal.timeline = replayed != InvalidXLogRecPtr ? timeline : 0;
	input->wal.lsn = Max(here->local.lsn, replayed);
}

/* Returns whether "pgraftctl restore" runs for this member. */
static bool
is_commanded(void)
{
	int			fd = open(pgraft_ha_path(PGRAFT_FILE_RESTORE_LOCK), O_RDONLY | O_CLOEXEC);
	bool		is_locked = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;

	if (fd >= 0)
		close(fd);
	return is_locked;
}

void
pgraft_ha_end_restore(void)
{
	static bool ended = false;

	if (!ended)
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_RESTORED));
	ended = true;
}

/* Returns the contents of the file "restored".  The kind is NONE if it is missing or invalid. */
static PgraftRestoreRequest
read_request(void)
{
	PgraftRestoreRequest request;

	(void) pgraft_parse_restore_request(pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_RESTORED)), &request);
	return request;
}

/* Removes the request, and logs why.  "pgraftctl upgrade --back" says why itself. */
static void
remove_request(PgraftRestoreAction action, const PgraftRestoreRequest *request)
{
	const char *why = action == PGRAFT_RESTORE_REPLACED ? "another member became the primary during the upgrade" :
		"this is no longer the data that was restored";

	pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_RESTORED));
	if (action == PGRAFT_RESTORE_NO_WAY_BACK || request->timeline == 0)
		return;
	ereport(LOG,
			(errmsg("pgraft: the %s data of this server does not become the cluster's: %s", name_of_data(request), why)));
}
