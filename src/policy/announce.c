/*-------------------------------------------------------------------------
 *
 * announce.c
 *	  Decides when a member publishes its settings, and when the primary publishes its WAL
 *	  positions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/announce.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/floor.h"
#include "pgraft/role_policy.h"

#define REPEAT_MS 1000
#define POSITIONS_MS 5000		/* if a position has moved by a segment */
#define POSITIONS_OFTEN_MS 1000 /* in async mode, after any progress; also for
								 * the floor, and for the archive, so that
								 * less is archived twice */

static bool is_announced(const PgraftHaMember *known, const PgraftAnnouncement *own);

bool
pgraft_role_announce(PgraftRolePolicy *policy, const PgraftRoleInput *input, const PgraftAnnouncement *own,
					 PgraftHaCommand *command)
{
	const PgraftHaMember *known = pgraft_ha_known_member(input->document, input->id);

	memset(command, 0, sizeof(*command));
	command->epoch = input->document->epoch;
	command->member = input->id;
	if (input->document->phase == PGRAFT_HA_NONE && own->source.conninfo[0] != '\0')
	{
		if (own->source.first.timeline == 0 || !pgraft_policy_may_repeat(&policy->role_flags_at, input->now))
			return false;
		command->kind = PGRAFT_HA_SOURCE;
		command->as.source = own->source;
	}
	else if (!is_announced(known, own) && pgraft_policy_may_repeat(&policy->member_at, input->now))
	{
		command->kind = PGRAFT_HA_MEMBER;
		command->as.member = own->member;
	}
	else if (known == NULL)
		return false;
	else if (known->role_flags == own->role_flags.role_flags && known->sites == own->role_flags.sites &&
			 strcmp(known->site, own->role_flags.site) == 0)
	{
		/* only a retry waits: the next change is announced at once */
		policy->role_flags_at = 0;
	}
	else if (pgraft_policy_may_repeat(&policy->role_flags_at, input->now))
	{
		command->kind = PGRAFT_HA_ROLE_FLAGS;
		command->as.role_flags = own->role_flags;
	}
	return command->kind != 0;
}

/* Returns whether the document's entry `known`, which may be NULL, matches this member's MEMBER command. */
static bool
is_announced(const PgraftHaMember *known, const PgraftAnnouncement *own)
{
	return known != NULL && known->incarnation == own->incarnation && known->port == own->member.port &&
		strcmp(known->host, own->member.host) == 0 && known->priority == own->member.priority &&
		known->delayed == own->member.delayed && strcmp(known->fingerprint, own->member.fingerprint) == 0;
}

bool
pgraft_role_positions(raft_time *published_at, const PgraftPositionsInput *input, PgraftHaCommand *command)
{
	const PgraftHaDocument *document = input->document;
	PgraftHaPositionsCommand *positions = &command->as.positions;
	bool		is_async = document->mode == PGRAFT_HA_ASYNC;
	bool		wal_moved = input->flushed_lsn >= document->primary_lsn +
		(is_async ? 1 : input->segment_size);
	bool		floor_moved = document->phase != PGRAFT_HA_FOLLOWING &&
		input->acknowledged.epoch == document->epoch &&
		pgraft_position_precedes(document->floor, input->acknowledged);
	bool		archive_moved = false;
	raft_time	interval;
	int			i;

	memset(command, 0, sizeof(*command));
	command->kind = PGRAFT_HA_POSITIONS;
	command->epoch = document->epoch;
	command->member = pgraft_ha_root_member(document);
	positions->primary_lsn = input->flushed_lsn;
	positions->floor_lsn = floor_moved ? input->acknowledged.lsn : 0;
	positions->n = document->n_members;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		bool		moved = input->kept_lsn[i] != 0 &&
			(member->kept_lsn == 0 || input->kept_lsn[i] >= member->kept_lsn + input->segment_size);
		bool		moved_back = input->kept_lsn[i] != 0 &&
			input->kept_lsn[i] / input->segment_size < member->kept_lsn / input->segment_size;

		if (member->id == document->primary)
			archive_moved = (moved || moved_back) && input->archives_alone;
		else
			wal_moved = wal_moved || moved || moved_back;
		positions->members[i] = member->id;
		positions->kept_lsn[i] = input->kept_lsn[i];
	}
	interval = is_async || archive_moved || floor_moved ? POSITIONS_OFTEN_MS : POSITIONS_MS;
	if (input->hands_over ? !archive_moved : (!wal_moved && !archive_moved && !floor_moved) ||
		input->now - *published_at < interval)
		return false;
	*published_at = input->now;
	return true;
}

bool
pgraft_policy_may_repeat(raft_time *last, raft_time now)
{
	if (*last != 0 && now - *last < REPEAT_MS)
		return false;
	*last = now;
	return true;
}
