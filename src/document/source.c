/*-------------------------------------------------------------------------
 *
 * source.c
 *	  The commands of a standby cluster, which follows a source outside pgraft.
 *
 * In phase FOLLOWING no member is the primary.  One member, the relay, streams from the source, and the
 * others stream from it.  Each timeline of the source is an epoch that was promoted without a member.  So
 * history.c checks a member's WAL after a failover of the source as it does after one of the cluster.
 *
 * The phase begins with the cluster, or with the DRAINED of a switchover that SOURCE has started.  In the
 * second case the epoch stays, because its WAL is still that of one primary.  LEAVE_SOURCE ends the phase.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/source.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/takeover.h"
#include "pgraft/version.h"

#include "internal.h"

static PgraftHaResult begin_demotion(PgraftHaDocument *document, const PgraftHaCommand *command,
									 const char **why);
static void begin_timeline(PgraftHaDocument *document, const PgraftHaCommand *command, PgraftEpochKind kind,
						   const PgraftHaFork *fork, uint64 base_epoch);

PgraftHaResult
pgraft_ha_apply_source(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaSourceCommand *args = &command->as.source;
	bool		forgets = args->conninfo[0] == '\0';

	if (args->serial != document->switchover_serial)
	{
		*why = "there was another switchover or source since";
		return PGRAFT_HA_STALE;
	}
	if ((forgets && document->phase != PGRAFT_HA_STEADY) ||
		(document->phase == PGRAFT_HA_NONE && args->first.timeline == 0))
	{
		*why = "the source or its timeline is missing";
		return PGRAFT_HA_REFUSED;
	}
	if (document->phase == PGRAFT_HA_STEADY && !forgets)
	{
		if (begin_demotion(document, command, why) != PGRAFT_HA_DONE)
			return PGRAFT_HA_REFUSED;

		/* the source's writes are announced by no FIRST_WRITE */
		document->upgraded_lsn = 0;
	}
	else if (document->phase == PGRAFT_HA_FOLLOWING && document->format_version >= PGRAFT_SINCE_SURVEYS &&
			 args->first.timeline != 0 && args->first.timeline < pgraft_ha_current_entry(document)->timeline)
	{
		/* without a base epoch, no member's WAL counts as a prefix */
		begin_timeline(document, command, PGRAFT_EPOCH_SOURCE_RETURN, &args->first, 0);
		document->switchover_serial++;
		*why = "a new epoch begins: the cluster returns to an older timeline of its source";
	}
	else if (strcmp(document->source, args->conninfo) == 0)
		return PGRAFT_HA_UNCHANGED;
	else
	{
		if (document->phase == PGRAFT_HA_NONE)
			begin_timeline(document, command, PGRAFT_EPOCH_SOURCE, &args->first, 0);
		document->switchover_serial++;
		*why = forgets ? "the cluster no longer watches its former source" : "the cluster has a new source";
	}
	memset(document->source, 0, sizeof(document->source));
	strlcpy(document->source, args->conninfo, sizeof(document->source));
	return PGRAFT_HA_DONE;
}

/*
 * Starts a switchover that ends in phase FOLLOWING.  Its target becomes the relay.  A primary that no
 * other member may replace is its own target.
 */
static PgraftHaResult
begin_demotion(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	if (strcmp(command->as.source.conninfo, PGRAFT_HA_ARCHIVE_SOURCE) == 0)
	{
		*why = "a cluster with a primary cannot follow an archive";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_ha_begin_switchover(document, pgraft_ha_has_successor(document) ? 0 : document->primary,
							   PGRAFT_HA_SWITCHOVER_TIMEOUT, PGRAFT_SWITCHOVER_FORCED);
	document->demotes = true;
	*why = "the cluster is to follow a source: the primary prepares to stop";
	return PGRAFT_HA_DONE;
}

void
pgraft_ha_complete_demotion(PgraftHaDocument *document, const PgraftHaCommand *command)
{
	int			i;

	document->phase = PGRAFT_HA_FOLLOWING;
	document->relay = document->switchover_target;
	document->old_primary = document->primary;
	document->primary = 0;
	pgraft_ha_record_primary_lsn(document, command->as.drained.wal.lsn, command->time);
	pgraft_ha_end_switchover(document);
	memset(&document->sync, 0, sizeof(document->sync));
	memset(&document->next_sync, 0, sizeof(document->next_sync));
	document->sync_generation++;
	for (i = 0; i < document->n_members; i++)
	{
		document->members[i].upstream = 0;
		if (document->members[i].state == PGRAFT_HA_MEMBER_STREAMING)
			document->members[i].state = PGRAFT_HA_MEMBER_LAGGING;
	}
}

PgraftHaResult
pgraft_ha_apply_forked(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaForkedCommand *args = &command->as.forked;
	const PgraftHaEpoch *base = pgraft_ha_find_epoch(document, args->base_epoch);

	if (args->fork.timeline == 0 ||
		(args->base_epoch != 0 && (base == NULL || base->timeline >= args->fork.timeline)))
	{
		*why = "the timeline does not descend from that epoch";
		return PGRAFT_HA_REFUSED;
	}
	begin_timeline(document, command, PGRAFT_EPOCH_SOURCE, &args->fork, args->base_epoch);
	*why = "a new epoch begins: the source has a new timeline";
	return PGRAFT_HA_DONE;
}

/* Begins the epoch of a timeline of the source, in phase FOLLOWING. */
static void
begin_timeline(PgraftHaDocument *document, const PgraftHaCommand *command, PgraftEpochKind kind,
			   const PgraftHaFork *fork, uint64 base_epoch)
{
	uint32		relay = document->relay;
	char		reason[PGRAFT_HA_REASON_SIZE];
	PgraftHaEpoch *entry;

	document->old_primary = 0;
	pgraft_write_epoch_reason(reason, kind, "");
	pgraft_ha_begin_epoch(document, command, kind, PGRAFT_HA_CAUSE_NONE,
						  document->epoch == 0 ? "the cluster follows a source" : reason);
	document->phase = PGRAFT_HA_FOLLOWING;
	document->relay = relay;
	document->primary_epoch = document->epoch;
	document->primary_lsn = fork->lsn;
	document->primary_lsn_at = command->time;
	entry = pgraft_ha_current_entry(document);
	entry->ended_at = command->time;
	entry->timeline = fork->timeline;
	entry->fork_lsn = fork->lsn;
	entry->tag = pgraft_ha_tag_of_fork(fork);
	entry->base_epoch = base_epoch;
	pgraft_ha_reset_floor(document);
}

PgraftHaResult
pgraft_ha_apply_relay(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	if (document->relay == command->member)
		return PGRAFT_HA_UNCHANGED;
	document->relay = command->member;
	*why = "a member is to stream from the source, and the others from that member";
	return PGRAFT_HA_DONE;
}

/*
 * The relay has checked that it has all WAL of the source.  So it alone is the sync set, and its report
 * makes sure that the chosen member has that WAL too.  The others stop streaming now, so the relay itself
 * must be a candidate.
 *
 * Nothing keeps the source from taking the next timelines, so they are skipped.  The epoch's timeline is the
 * last skipped one until the promotion (pgraft_ha_taken_timeline).
 */
PgraftHaResult
pgraft_ha_apply_leave_source(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	const PgraftHaLeaveSourceCommand *args = &command->as.leave_source;
	uint32		taken = pgraft_ha_taken_timeline(document);
	PgraftEpochKind kind = args->accepts_loss ? PGRAFT_EPOCH_FORCED_PROMOTION : PGRAFT_EPOCH_PROMOTION;
	char		reason[PGRAFT_HA_REASON_SIZE];
	PgraftHaEpoch *entry;

	if (!pgraft_ha_may_lead(document, pgraft_ha_known_member(document, command->member)))
	{
		*why = "the relay may not become the primary, and no candidate has replaced it";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_write_epoch_reason(reason, kind, "");
	pgraft_ha_begin_epoch(document, command, kind, PGRAFT_HA_CAUSE_OPERATOR, reason);
	pgraft_ha_include_primary(document, &document->sync, command->member);
	entry = pgraft_ha_current_entry(document);
	entry->timeline = taken + pgraft_epoch_rules(entry)->skipped_timelines;
	if (args->accepts_loss)
	{
		entry->lagged = true;
		entry->lag = document->primary_lsn - Min(document->primary_lsn, args->lsn);
	}
	*why = "a new epoch begins: the cluster no longer follows its source";
	return PGRAFT_HA_DONE;
}

uint64
pgraft_ha_tag_of_fork(const PgraftHaFork *fork)
{
	return (fork->lsn << 1 | 1) ^ (uint64) fork->timeline << 48;
}

uint64
pgraft_ha_epoch_of_fork(const PgraftHaDocument *document, const PgraftHaFork *fork)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document,
													  pgraft_ha_epoch_of_timeline(document, fork->timeline));

	return entry != NULL && entry->fork_lsn == fork->lsn ? entry->epoch : 0;
}

bool
pgraft_ha_follows_archive(const PgraftHaDocument *document)
{
	return document->phase == PGRAFT_HA_FOLLOWING && strcmp(document->source, PGRAFT_HA_ARCHIVE_SOURCE) == 0;
}

const char *
pgraft_ha_check_source(const PgraftHaDocument *document)
{
	if (document->phase == PGRAFT_HA_FOLLOWING &&
		(document->source[0] == '\0' || document->primary_epoch != document->epoch))
		return "a standby cluster has a source, and knows its timeline";
	if (document->relay != 0 &&
		(document->phase != PGRAFT_HA_FOLLOWING || pgraft_ha_known_member(document, document->relay) == NULL))
		return "the relay of a source is a data member of a standby cluster";
	if (document->demotes && (document->phase != PGRAFT_HA_DRAINING || document->source[0] == '\0'))
		return "a demotion is a switchover, and has a source";
	return NULL;
}
