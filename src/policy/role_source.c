/*-------------------------------------------------------------------------
 *
 * role_source.c
 *	  The decisions of a member of a standby cluster: from where it streams, and what its relay records
 *	  in place of a primary.
 *
 * role_standby.c checks the member's WAL against the history, as it does in any cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role_source.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "role_internal.h"

static bool record_state(RoleStep *step, const PgraftHaMember *member, bool streams);

/* A source that has lost WAL is not followed: its new WAL would overwrite the relay's current segment. */
void
pgraft_role_choose_source_upstream(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftSourceView *view = &step->in->standby.source;
	PgraftHaMember *source_host = &step->policy->source_host;

	step->out->upstream = pgraft_ha_known_member(document, document->relay);
	step->out->relay = document->relay;
	if (document->relay != step->in->id && document->relay != 0)
		return;
	memset(source_host, 0, sizeof(*source_host));
	if (document->relay != 0 && pgraft_source_is_current(document, view) && !view->followed.has_lost_wal)
	{
		strlcpy(source_host->host, view->followed.host, sizeof(source_host->host));
		source_host->port = view->followed.port;
	}
	step->out->upstream = source_host;
	step->out->relay = PGRAFT_FROM_SOURCE;
}

/*
 * A copy of the source, or WAL from its archive, can be on a timeline that the relay has yet to record.
 * On any other member such a timeline comes from a manual promotion.
 */
bool
pgraft_role_precedes_source(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;

	return document->phase == PGRAFT_HA_FOLLOWING &&
		step->in->wal.timeline > pgraft_ha_find_epoch(document, document->epoch)->timeline &&
		(step->in->wal.epoch == 0 || pgraft_ha_follows_archive(document));
}

/*
 * Each member withdraws its own request for a repair.  The relay may be waiting for one itself, and the
 * leader can replace it only by a member that needs none.
 */
void
pgraft_role_record_source(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftStandbyInput *standby = &step->in->standby;
	const PgraftHaMember *me = pgraft_ha_known_member(document, step->in->id);
	bool		follows = step->out->kind == PGRAFT_ROLE_KEEP_FOLLOWING;
	PgraftHaForkedCommand forked;
	int			i;

	if (me == NULL || step->out->proposes || pgraft_role_is_partial(step->out->kind))
		return;
	if (me->id == document->relay && pgraft_source_next_fork(document, &standby->source, &forked))
		pgraft_role_propose(step, PGRAFT_HA_FORKED)->as.forked = forked;
	else if (follows && me->state >= PGRAFT_HA_MEMBER_REWIND)
		pgraft_role_propose(step, PGRAFT_HA_MEMBER_STATE)->as.member_state.state = PGRAFT_HA_MEMBER_LAGGING;
	else if (follows && me->id == document->relay)
	{
		for (i = 0; i < document->n_members; i++)
		{
			if (record_state(step, &document->members[i], &document->members[i] != me ?
							 standby->followers[i] != 0 :
							 standby->receives || pgraft_ha_follows_archive(document)))
				break;
		}
	}
}

/* Proposes MEMBER_STATE and returns true, if the document is wrong about whether the member streams. */
static bool
record_state(RoleStep *step, const PgraftHaMember *member, bool streams)
{
	PgraftHaCommand *command;

	if (member->state >= PGRAFT_HA_MEMBER_REWIND || streams == (member->state == PGRAFT_HA_MEMBER_STREAMING))
		return false;
	command = pgraft_role_propose(step, PGRAFT_HA_MEMBER_STATE);
	command->member = member->id;
	command->incarnation = member->incarnation;
	command->as.member_state.state = streams ? PGRAFT_HA_MEMBER_STREAMING : PGRAFT_HA_MEMBER_LAGGING;
	return true;
}
