/*-------------------------------------------------------------------------
 *
 * role_archive.c
 *	  Lets the next primary replay the archive, before a promotion that accepts the loss of commits.
 *
 * That happens before it reports, so the history has the true fork, and the loss is measured from there.
 * It follows no timeline that the cluster does not know: the archive may also have those of a drill or a
 * restore.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role_archive.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"

#include "role_internal.h"

#define STALL_MS 15000			/* without any replay */

static uint32 newest_own_timeline(const RoleStep *step);
static void replay(RoleStep *step);
static bool announces(RoleStep *step);

bool
pgraft_role_begin_archive(RoleStep *step)
{
	PgraftArchiveProgress *archive = &step->policy->archive;

	if (!step->in->standby.has_archive || !pgraft_epoch_needs_archive(step->document, step->in->id))
		return false;
	if (archive->epoch != step->document->epoch)
	{
		memset(archive, 0, sizeof(*archive));
		archive->epoch = step->document->epoch;
		archive->state = PGRAFT_REPLAY_RUNNING;
		archive->timeline = newest_own_timeline(step);
		archive->replayed_at = step->in->now;
		replay(step);
		return true;
	}
	if (!announces(step))
		return false;
	pgraft_role_act(step, PGRAFT_ROLE_WAIT, PGRAFT_SOON_MS);
	return true;
}

bool
pgraft_role_continue_archive(RoleStep *step)
{
	PgraftArchiveProgress *archive = &step->policy->archive;
	const PgraftRoleInput *in = step->in;

	if (archive->epoch != step->document->epoch || archive->state != PGRAFT_REPLAY_RUNNING)
		return false;
	if (archive->replayed_lsn != in->standby.replayed_lsn)
		archive->replayed_at = in->now;
	archive->replayed_lsn = in->standby.replayed_lsn;
	if (in->standby.archive_is_exhausted)
		archive->state = PGRAFT_REPLAY_COMPLETE;
	else if (in->now >= archive->replayed_at + STALL_MS)
		archive->state = PGRAFT_REPLAY_TIMED_OUT;
	else
		replay(step);
	step->out->archive_has_timed_out = archive->state == PGRAFT_REPLAY_TIMED_OUT;
	return archive->state == PGRAFT_REPLAY_RUNNING;
}

/* Returns the last primary's timeline if this server's WAL leads there, and otherwise its own. */
static uint32
newest_own_timeline(const RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaWalEnd *wal = &step->in->wal;
	const PgraftHaEpoch *last = pgraft_ha_find_epoch(document, document->primary_epoch);

	if (last != NULL &&
		pgraft_ha_check_wal(document, wal->epoch, wal->tag, wal->timeline,
							wal->lsn) == PGRAFT_HA_MEMBER_STREAMING)
		return Max(last->timeline, wal->timeline);
	return wal->timeline;
}

/* Chooses the action REPLAY_ARCHIVE. */
static void
replay(RoleStep *step)
{
	(void) announces(step);
	step->out->timeline = step->policy->archive.timeline;
	pgraft_role_show(step, PGRAFT_HA_ROLE_SEALED, "replaying what the archive has");
	pgraft_role_act(step, PGRAFT_ROLE_REPLAY_ARCHIVE, PGRAFT_NEAR_MS);
	step->out->hurries_replay = true;
}

/* Returns true, and proposes ARCHIVE_REPLAY from time to time, while the history lacks the state. */
static bool
announces(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftArchiveProgress *archive = &step->policy->archive;

	if (pgraft_ha_find_epoch(document, document->epoch)->archive_replay == archive->state)
		return false;
	if (archive->state != PGRAFT_REPLAY_RUNNING ||
		pgraft_policy_may_repeat(&archive->proposed_at, step->in->now))
		pgraft_role_propose(step, PGRAFT_HA_ARCHIVE_REPLAY)->as.archive_replay.state = archive->state;
	return true;
}
