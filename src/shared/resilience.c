/*-------------------------------------------------------------------------
 *
 * resilience.c
 *	  Whether what this server knows of the cluster is true now, who answers, how many
 *	  members may still fail, and who waits for them.
 *
 * Computed in any process, from copies of the status; by pgraft_health and by HTTP clients.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/resilience.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

/*
 * In election timeouts.  Elections are short: a member that starts finds the leader within
 * two.  If there is none for ten, an operator must investigate.
 */
#define AWAITED_TIMEOUTS 3
#define LOST_TIMEOUTS 10

#define UNANSWERED_MS 1000

/* A worker that hangs publishes nothing new, so its word grows old, too. */
bool
pgraft_is_confirmed(const PgraftStatus *status)
{
	raft_time	heard = status->raft.state == RAFT_LEADER ? status->raft.quorum_contact :
		status->raft.leader_contact;

	if (status->worker_state != PGRAFT_WORKER_RUNNING || status->raft.leader == 0)
		return false;

	/* a member that is alone has nothing to do, and says nothing */
	return (status->num_voters == 1 && status->raft.state == RAFT_LEADER) ||
		pgraft_monotonic_ms() < heard + 2 * (raft_time) pgraft_election_timeout;
}

/*
 * Only LOST may lead to advice that abandons the other members.  A worker that hangs counts
 * no time: it cannot know whether they are there.
 */
PgraftMajority
pgraft_find_majority(const PgraftStatus *status)
{
	raft_time	timeout = (raft_time) pgraft_election_timeout;

	if (pgraft_is_confirmed(status))
		return PGRAFT_MAJORITY_PRESENT;
	if (status->worker_state == PGRAFT_WORKER_STARTING)
		return PGRAFT_MAJORITY_AWAITED;
	if ((status->worker_state == PGRAFT_WORKER_RUNNING ||
		 status->worker_state == PGRAFT_WORKER_STOPPED) &&
		status->began != 0 && pgraft_monotonic_ms() < status->began + AWAITED_TIMEOUTS * timeout)
		return PGRAFT_MAJORITY_AWAITED;
	if (status->worker_state == PGRAFT_WORKER_RUNNING && status->raft.leader == 0 &&
		status->missed_since != 0 &&
		status->turned_at >= status->missed_since + LOST_TIMEOUTS * timeout)
		return PGRAFT_MAJORITY_LOST;
	return PGRAFT_MAJORITY_MISSING;
}

bool
pgraft_awaits_document(void)
{
	PgraftStatus status;
	PgraftMajority majority;

	if (pgraft_ha_shared == NULL || pgraft_ha_shared->document_loaded)
		return false;
	pgraft_read_status(&status);
	majority = pgraft_find_majority(&status);
	return status.worker_state == PGRAFT_WORKER_RUNNING ? majority != PGRAFT_MAJORITY_LOST :
		majority == PGRAFT_MAJORITY_AWAITED;
}

const char *
pgraft_majority_name(PgraftMajority majority)
{
	static const char *const names[] = {
		[PGRAFT_MAJORITY_PRESENT] = "present",
		[PGRAFT_MAJORITY_AWAITED] = "awaited",
		[PGRAFT_MAJORITY_MISSING] = "missing",
		[PGRAFT_MAJORITY_LOST] = "lost",
	};

	return names[majority];
}

/*
 * A frozen member keeps its connections.  The leader misses its answers to heartbeats.  Other
 * members send it nothing but pings, so only the connection that carries them counts.
 * An election resets last_contact, so a new leader also needs pings until the member has confirmed an entry.
 */
bool
pgraft_member_answers(const PgraftStatus *status, const PgraftMemberStatus *member)
{
	bool		answers_pings = member->net.connected && member->net.unanswered_ms < UNANSWERED_MS;

	if (member->member.id == status->raft.id)
		return true;
	if (!member->has_net || (!member->net.connected && !member->net.inbound))
		return false;
	if (member->has_progress && member->progress.match_index == 0 && !answers_pings)
		return false;
	if (member->has_progress)
		return pgraft_monotonic_ms() <
			member->progress.last_contact + 2 * (raft_time) pgraft_election_timeout;
	if (member->member.id == status->raft.leader && !member->net.connected)
		return pgraft_is_confirmed(status);
	return answers_pings;
}

/* Returns how many standbys may fail before commits wait.  One that needs a repair confirms nothing. */
static int
count_spare_standbys(const PgraftStatus *status, const PgraftMembers *members,
					 const PgraftHaDocument *document)
{
	int			configured = 0;
	int			usable = 0;

	for (int i = 0; i < members->n_members; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];
		const PgraftHaMember *data = pgraft_ha_known_member(document, member->member.id);

		if (data == NULL || member->member.role != RAFT_VOTER ||
			!pgraft_ha_is_regular_standby(document, data))
			continue;
		configured++;

		/* one that an upgrade has kept on purpose must fire no alert */
		usable += pgraft_member_answers(status, member) &&
			(data->is_kept ||
			 (data->state != PGRAFT_HA_MEMBER_REWIND && data->state != PGRAFT_HA_MEMBER_RECLONE));
	}
	return document->phase != PGRAFT_HA_STEADY || document->mode == PGRAFT_HA_ASYNC || pgraft_commit_alone ||
		configured < 2 ? RAFT_MAX_MEMBERS : Max(usable - 1, 0);
}

int
pgraft_count_spare_members(const PgraftStatus *status, const PgraftMembers *members,
						   PgraftHaDocument *document)
{
	uint32		alive[RAFT_MAX_MEMBERS];
	int			n_alive = 0;
	int			voters = 0;
	int			spare;
	int			i;

	for (i = 0; i < members->n_members; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];

		if (!pgraft_member_answers(status, member))
			continue;
		voters += member->member.role == RAFT_VOTER || member->member.role == RAFT_WITNESS;
		if (pgraft_ha_find_member(document, member->member.id) != NULL)
			alive[n_alive++] = member->member.id;
	}
	spare = voters - (status->num_voters / 2 + 1);
	if (document->phase != PGRAFT_HA_NONE)
		spare = Min(spare, pgraft_ha_spare_members(document, alive, n_alive));
	return Min(spare, count_spare_standbys(status, members, document));
}
