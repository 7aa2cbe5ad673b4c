/*-------------------------------------------------------------------------
 *
 * restore.c
 *	  Decides when a member proposes that the cluster continue with its restored, upgraded or old data.
 *
 * After a restore the other members still have the newer data, including the mistake that is to be undone.
 * Left alone, they would choose one of themselves.  So this member proposes an epoch in which only its own
 * report counts.
 *
 * Only an operator's order discards commits that clients have made since the restore began, and it ends with
 * the server process that it was given to.  Any other restore names its beginning, the document checks that
 * (src/document/writes.c), and the other members save their old data, at least one of them.
 *
 * A request applies to one timeline, so it ends with the promotion.  A member that was the primary with its
 * restored data must not repeat it, nor must one whose restore was abandoned for another.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/restore.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/restore_policy.h"

static bool is_unconfirmed(const PgraftRestoreInput *in);
static bool awaits_restored_data(const PgraftRestoreInput *in);
static bool may_go_back(const PgraftRestoreInput *in);
static const PgraftHaEpoch *epoch_before_upgrade(const PgraftHaDocument *document);
static void fill_command(const PgraftRestoreInput *in, PgraftHaCommand *command);
static void fill_withdrawal(const PgraftRestoreInput *in, PgraftHaCommand *command);

PgraftRestoreAction
pgraft_restore_step(const PgraftRestoreInput *input, PgraftHaCommand *command)
{
	const PgraftHaDocument *document = input->document;
	PgraftRestoreKind kind = input->request.kind;
	bool		is_chosen = document->force_target == input->id;
	PgraftHaWrites writes = is_unconfirmed(input) ?
		pgraft_ha_writes_since(document, input->id, input->request.began_at) : PGRAFT_WRITES_NONE;

	if (input->is_restoring)
		return writes == PGRAFT_WRITES_LIKELY && input->is_current ?
			PGRAFT_RESTORE_TOO_LATE : PGRAFT_RESTORE_WAIT;
	if (is_chosen && writes != PGRAFT_WRITES_NONE && awaits_restored_data(input))
	{
		fill_withdrawal(input, command);
		return PGRAFT_RESTORE_WITHDRAW;
	}
	if (kind == PGRAFT_RESTORE_NONE || is_chosen || document->phase == PGRAFT_HA_NONE ||
		input->wal.timeline == 0)
		return PGRAFT_RESTORE_IDLE;
	if (input->request.timeline != input->wal.timeline)
		return PGRAFT_RESTORE_OTHER_DATA;
	if (kind == PGRAFT_RESTORE_UPGRADE && document->primary != input->id)
		return PGRAFT_RESTORE_REPLACED;
	if (kind == PGRAFT_RESTORE_CHECK)
		return PGRAFT_RESTORE_WAIT;
	if (kind >= PGRAFT_RESTORE_BACK && !may_go_back(input))
		return PGRAFT_RESTORE_NO_WAY_BACK;
	if (writes == PGRAFT_WRITES_LIKELY)
		return input->is_current ? PGRAFT_RESTORE_TOO_LATE : PGRAFT_RESTORE_WAIT;
	if (writes == PGRAFT_WRITES_POSSIBLE && pgraft_ha_asks_for_writes(document))
		return PGRAFT_RESTORE_WAIT;
	fill_command(input, command);
	return writes == PGRAFT_WRITES_POSSIBLE ? PGRAFT_RESTORE_ASK : PGRAFT_RESTORE_PROPOSE;
}

/* Returns whether nobody has ordered the restore, or the server has been started again since. */
static bool
is_unconfirmed(const PgraftRestoreInput *in)
{
	const PgraftRestoreRequest *request = &in->request;

	return request->kind == PGRAFT_RESTORE_ALONE ||
		(request->kind == PGRAFT_RESTORE_ALWAYS && request->began_at != 0 &&
		 in->started_at > request->began_at);
}

/*
 * Returns whether the epoch is one of a restore, and still waits for this member's report.
 *
 * Stored data of an older format version can end in such an epoch although clients wrote just before it.
 * The epoch has stopped all writes, and nothing is lost until this member reports.
 */
static bool
awaits_restored_data(const PgraftRestoreInput *in)
{
	const PgraftHaDocument *document = in->document;

	return document->phase == PGRAFT_HA_SEALING &&
		pgraft_ha_find_epoch(document, document->epoch)->kind == PGRAFT_EPOCH_RESTORE;
}

/* Returns whether this server has the old database, and loses no more than the request allows. */
static bool
may_go_back(const PgraftRestoreInput *in)
{
	if (in->request.kind == PGRAFT_RESTORE_DISCARD)
		return in->document->old_identifier == in->system_identifier;
	return pgraft_rollback_is_lossless(in->document, in->system_identifier, &in->wal);
}

/*
 * The document compares only positions.  But a deposed primary that was never rewound can be further on its
 * own timeline.  Either the epoch or the timeline may be behind, after a replay from the archive or a delay.
 */
bool
pgraft_rollback_is_lossless(const PgraftHaDocument *document, uint64 system_identifier,
							const PgraftHaWalEnd *wal)
{
	const PgraftHaEpoch *last = epoch_before_upgrade(document);

	return pgraft_ha_old_data_suffices(document, system_identifier, wal->lsn) && last != NULL &&
		(wal->epoch >= last->epoch || wal->timeline == last->timeline);
}

/* Returns the last promotion before the newest upgrade, or NULL if the history lacks it. */
static const PgraftHaEpoch *
epoch_before_upgrade(const PgraftHaDocument *document)
{
	bool		is_before = false;
	int			i;

	for (i = document->n_history - 1; i >= 0; i--)
	{
		if (is_before && document->history[i].promoted)
			return &document->history[i];
		is_before = is_before || document->history[i].kind == PGRAFT_EPOCH_UPGRADE;
	}
	return NULL;
}

/* Fills in the command that begins an epoch for this member. */
static void
fill_command(const PgraftRestoreInput *in, PgraftHaCommand *command)
{
	const PgraftRestoreRequest *request = &in->request;

	memset(command, 0, sizeof(*command));
	command->kind = PGRAFT_HA_FORCE;
	command->epoch = in->document->epoch;
	command->member = in->id;
	if (request->kind == PGRAFT_RESTORE_UPGRADE)
	{
		command->kind = PGRAFT_HA_UPGRADE;
		command->as.upgrade.lsn = request->upgraded_lsn;
		command->as.upgrade.has_standbys = request->has_standbys;
		command->as.upgrade.kept = request->kept;
		pgraft_write_epoch_reason(command->as.upgrade.reason, PGRAFT_EPOCH_UPGRADE, in->version);
	}
	else if (request->kind == PGRAFT_RESTORE_BACK)
	{
		command->kind = PGRAFT_HA_GO_BACK;
		command->as.go_back.system_identifier = in->system_identifier;
		command->as.go_back.lsn = in->wal.lsn;
		pgraft_write_epoch_reason(command->as.go_back.reason, PGRAFT_EPOCH_GO_BACK, in->version);
	}
	else if (request->kind == PGRAFT_RESTORE_DISCARD)
		pgraft_set_forced_kind(&command->as.force, PGRAFT_EPOCH_FORCED_GO_BACK, in->version);
	else
	{
		command->as.force.saved_member = is_unconfirmed(in) ? PGRAFT_ANY_MEMBER : request->kept;
		command->as.force.unwritten_since = is_unconfirmed(in) ? Max(request->began_at, 1) : 0;
		pgraft_set_forced_kind(&command->as.force, PGRAFT_EPOCH_RESTORE, "");
	}
}

/* Fills in the command that replaces this member's epoch by an ordinary failover. */
static void
fill_withdrawal(const PgraftRestoreInput *in, PgraftHaCommand *command)
{
	memset(command, 0, sizeof(*command));
	command->kind = PGRAFT_HA_BEGIN_EPOCH;
	command->epoch = in->document->epoch;
	command->member = in->id;
	command->as.begin_epoch.forced = true;
	strlcpy(command->as.begin_epoch.reason, "a restore came too late", sizeof(command->as.begin_epoch.reason));
}
