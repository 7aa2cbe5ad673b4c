/*-------------------------------------------------------------------------
 *
 * restore.c
 *	  Decides when a member proposes that the cluster continue with its restored, upgraded or old data.
 *
 * After a restore the other members still have the newer data, including the mistake that is to be undone.
 * Left alone, they would choose one of themselves.  So this member proposes an epoch in which only its own
 * report counts.
 *
 * Only an order in the cluster document allows that for restored data (src/document/orders.c).  Only a
 * running command gets one, and it lasts as long as that command or a READY request:
 *
 *	command		request			order						action
 *	runs		PENDING			never had its token			ORDER, unless another member's stands
 *	any			READY			stands with its token		PROPOSE, once recovery has ended
 *	ended		any other		stands for this member		CANCEL
 *	any			any other		any							WAIT with the restored data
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
#include "pgraft/version.h"

static bool may_order(const PgraftRestoreInput *in);
static bool may_complete(const PgraftRestoreInput *in);
static bool may_go_back(const PgraftRestoreInput *in);
static const PgraftHaEpoch *epoch_before_upgrade(const PgraftHaDocument *document);
static void fill_command(const PgraftRestoreInput *in, PgraftHaCommand *command);

PgraftRestoreAction
pgraft_order_step(const PgraftRestoreInput *input, PgraftHaCommand *command)
{
	const PgraftHaDocument *document = input->document;
	const PgraftRestoreRequest *request = &input->request;

	memset(command, 0, sizeof(*command));
	command->epoch = document->epoch;
	command->member = input->id;
	if (input->is_commanded)
	{
		command->kind = PGRAFT_HA_ORDER_RESTORE;
		command->as.order_restore.token = request->token;
		command->as.order_restore.previous = document->order.token;
		return may_order(input) ? PGRAFT_RESTORE_ORDER : PGRAFT_RESTORE_IDLE;
	}

	/* the command has ended before it replaced the data */
	if (pgraft_is_restore_request(request) && request->timeline == 0 && !input->is_restoring)
		return PGRAFT_RESTORE_OTHER_DATA;
	command->kind = PGRAFT_HA_CANCEL_RESTORE;
	command->as.cancel_restore.token = document->order.token;
	return pgraft_ha_restoring_member(document) == input->id && !may_complete(input) ?
		PGRAFT_RESTORE_CANCEL : PGRAFT_RESTORE_IDLE;
}

PgraftRestoreAction
pgraft_restore_step(const PgraftRestoreInput *input, PgraftHaCommand *command)
{
	const PgraftHaDocument *document = input->document;
	const PgraftRestoreRequest *request = &input->request;
	PgraftRestoreKind kind = request->kind;

	if (input->is_restoring)
		return PGRAFT_RESTORE_WAIT;
	if (kind == PGRAFT_RESTORE_NONE || document->force_target == input->id ||
		document->phase == PGRAFT_HA_NONE || input->wal.timeline == 0)
		return PGRAFT_RESTORE_IDLE;

	/* the command has not replaced the data yet */
	if (kind == PGRAFT_RESTORE_PENDING && input->is_commanded && request->timeline == 0)
		return PGRAFT_RESTORE_IDLE;
	if (request->timeline != input->wal.timeline)
		return PGRAFT_RESTORE_OTHER_DATA;
	if (pgraft_is_restore_request(request) && !may_complete(input))
		return PGRAFT_RESTORE_WAIT;
	if (kind == PGRAFT_RESTORE_UPGRADE && document->primary != input->id)
		return PGRAFT_RESTORE_REPLACED;
	if (kind >= PGRAFT_RESTORE_BACK && !may_go_back(input))
		return PGRAFT_RESTORE_NO_WAY_BACK;
	fill_command(input, command);
	return PGRAFT_RESTORE_PROPOSE;
}

/* Returns whether the request is READY, its order stands, and its timeline has a number of its own. */
static bool
may_complete(const PgraftRestoreInput *in)
{
	const PgraftRestoreRequest *request = &in->request;

	return request->kind == PGRAFT_RESTORE_READY && pgraft_ha_restoring_member(in->document) == in->id &&
		in->document->order.token == request->token &&
		(request->timeline == 0 || request->timeline > pgraft_last_used_timeline(in->document));
}

/*
 * Returns whether the request needs an order, and can get one.  A READY one cannot: clients may have
 * committed since its command had their commits archived.
 */
static bool
may_order(const PgraftRestoreInput *in)
{
	const PgraftHaDocument *document = in->document;
	const PgraftHaMember *me = pgraft_ha_known_member(document, in->id);
	uint32		restoring = pgraft_ha_restoring_member(document);

	return in->request.kind == PGRAFT_RESTORE_PENDING && in->request.token != 0 &&
		me != NULL && me->order_token != in->request.token &&
		(restoring == 0 || restoring == in->id) && document->format_version >= PGRAFT_SINCE_RESTORE_ORDERS &&
		document->phase != PGRAFT_HA_NONE && document->phase != PGRAFT_HA_FOLLOWING;
}

uint32
pgraft_last_used_timeline(const PgraftHaDocument *document)
{
	return pgraft_ha_last_timeline(document) + pgraft_ha_unrecorded_timelines(document) +
		(document->phase == PGRAFT_HA_SEALING || document->phase == PGRAFT_HA_ASSIGNED);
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
		command->as.force.saved_member = request->kept;
		command->as.force.token = request->token;
		pgraft_set_forced_kind(&command->as.force, PGRAFT_EPOCH_RESTORE, "");
	}
}
