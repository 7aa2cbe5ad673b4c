/*-------------------------------------------------------------------------
 *
 * admission.c
 *	  Decides who may speak to a member; see admission.h.
 *
 * A sender is let in if it is a member of this cluster (by the cluster's random number,
 * not by its name) and addresses this very membership (id and incarnation).
 *
 * A member that was away has an old configuration, and the leader may have been added
 * meanwhile.  The leader's handshake proves nothing: whoever has a certificate of the same
 * CA could say the same.  So the handshake is refused for the moment, and the
 * members of the own configuration are queried for the peer's identity, with whoever was vouched for
 * before or has invited this member.  Their connections are proven, and they answer only
 * with what is committed.  The newcomer repeats its handshake within a second.
 *
 * A member's word must not outlast its membership, because its key may have been stolen.  So
 * each newcomer has a sponsor: the member with which the chain of vouching began.  A member
 * that claims a later incarnation is its own sponsor, and so is a leader that invites.  A
 * newcomer is forgotten when its sponsor is gone, unless the leader is known only through
 * the same sponsor.  A true newcomer repeats its handshake, and another member vouches for it.
 *
 * A new member replays configurations from before its own addition.  There the leader's id
 * may have another name.  So until it reaches its addition, it prefers what its sponsors reported.
 *
 * A member that has no configuration yet has nobody to query.  While it hears no leader, it
 * believes an invitation as it did when it was blank.  It has no entries that it could lose.
 *
 * A member learns of its removal when a peer that it dials refuses it.  While it replays, its
 * configuration may name no present member.  So its identity file records its inviter: the
 * leader that invited it, or a later one.
 *
 * A removed member cannot query, because the others refuse its connections.  But when it is
 * added again, all members connect to it under its new incarnation.  If a member that it knows
 * has done so, it accepts an invitation to that incarnation from a leader that it does not know.
 * The same holds for a member that a takeover has stopped.
 *
 * If nobody of the old configuration is left, nobody can vouch: such a member must be
 * removed, and added again without its consensus directory.
 *
 * The number of a new cluster is random.  "recover" keeps its upper 24 bits, adds one to the next
 * 8, and draws the lower 32 again.  So every later member recognises the clusters that were
 * before, without a list of them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/admission.h"
#include "pgraft/takeover.h"

/* One handshake while it is checked. */
typedef struct Handshake
{
	const PgraftFrameHeader *header;
	const PgraftHello *hello;
	char	   *text;
	size_t		text_size;
	PgraftAdmissionStep step;
} Handshake;

static PgraftHelloStatus check_address(const PgraftAdmission *own, Handshake *handshake);
static PgraftHelloStatus check_as_blank(const PgraftAdmission *own, Handshake *handshake);
static PgraftHelloStatus check_as_member(const PgraftAdmission *own, Handshake *handshake);
static bool check_sender(const PgraftAdmission *own, Handshake *handshake);
static bool check_invitation_to_return(const PgraftAdmission *own, const Handshake *handshake);
static bool is_known(const PgraftAdmission *own, const PgraftFrameHeader *header);
static bool has_leader(const PgraftAdmission *own);
static bool is_replaying(const PgraftAdmission *own);
static void use_advertised_address(const PgraftAdmission *own, PgraftNetPeer *peer);
static void settle_newcomer(const PgraftAdmission *own, const PgraftNetPeer *newcomer);
static bool has_lost_sponsor(const PgraftAdmission *own, const PgraftNetPeer *newcomer);
static const struct raft_member *find_member(const PgraftAdmission *own, raft_id id);
static const PgraftNetPeer *find_handshake(const PgraftAdmission *own, raft_id id);
static PgraftNetPeer make_newcomer(const struct raft_member *member);
static PgraftNetPeer *find_entry(const PgraftPeerTable *table, raft_id id);
static PgraftNetPeer *get_entry(const PgraftPeerTable *table, raft_id id);
static void drop_entry(const PgraftPeerTable *table, int i);

/* ----------------------------------------------------------------
 * The result
 * ----------------------------------------------------------------
 */

/* Gives the name that the certificate of this id must bear.  False for an unknown id. */
bool
pgraft_admission_expected_name(const PgraftAdmission *own, raft_id id, char *name)
{
	const struct raft_member *member = find_member(own, id);
	const PgraftNetPeer *newcomer = find_entry(&own->newcomers, id);

	if (member != NULL)
		pgraft_copy_member_name(member, name);
	else if (newcomer != NULL && own->raft != NULL)
		strlcpy(name, newcomer->name, RAFT_NAME_SIZE);
	else
		return false;
	return true;
}

/* The certificate was checked before.  `text` may get a reason for the log; it is never sent. */
PgraftAdmissionResult
pgraft_admission_check(const PgraftAdmission *own, const PgraftFrameHeader *header,
					   const PgraftHello *hello, char *text, size_t text_size)
{
	Handshake	handshake = {header, hello, text, text_size, PGRAFT_ADMISSION_NOTHING};
	PgraftAdmissionResult result = {check_address(own, &handshake), PGRAFT_ADMISSION_NOTHING, false};

	if (result.status != PGRAFT_HELLO_OK)
		return result;
	result.is_addressed = true;
	if (own->failure != NULL)
	{
		snprintf(text, text_size, "this member has stopped: %s", own->failure);
		result.status = PGRAFT_HELLO_BUSY;
	}
	else if (own->raft == NULL)
		result.status = check_as_blank(own, &handshake);
	else
		result.status = check_as_member(own, &handshake);
	result.step = handshake.step;
	return result;
}

static PgraftHelloStatus
check_address(const PgraftAdmission *own, Handshake *handshake)
{
	if (strcmp(handshake->hello->cluster_id, own->cluster_id) != 0)
	{
		snprintf(handshake->text, handshake->text_size,
				 "it belongs to cluster \"%s\", but this member to \"%s\"",
				 handshake->hello->cluster_id, own->cluster_id);
		return PGRAFT_HELLO_WRONG_CLUSTER;
	}
	if (handshake->header->to != own->id)
	{
		snprintf(handshake->text, handshake->text_size,
				 "it expects member %u, but this is member %u", handshake->header->to, own->id);
		return PGRAFT_HELLO_WRONG_MEMBER;
	}
	return PGRAFT_HELLO_OK;
}

static PgraftHelloStatus
check_as_blank(const PgraftAdmission *own, Handshake *handshake)
{
	const PgraftFrameHeader *header = handshake->header;

	/* this server could become the primary with data of another cluster */
	if (own->has_data && header->cluster_uid != own->data_cluster)
	{
		snprintf(handshake->text, handshake->text_size,
				 "the data of this member belongs to another cluster of that name");
		return PGRAFT_HELLO_BLANK;
	}
	if (!handshake->hello->invite || header->cluster_uid == 0 || header->to_incarnation == 0)
	{
		/*
		 * A voter that lost its state must not come back as if nothing had
		 * happened: it may have voted or acknowledged entries.
		 */
		snprintf(handshake->text, handshake->text_size,
				 "this member has no state and was not invited; if it lost its state, remove it and add it again");
		return PGRAFT_HELLO_BLANK;
	}
	handshake->step = PGRAFT_ADMISSION_JOIN;
	return PGRAFT_HELLO_OK;
}

static PgraftHelloStatus
check_as_member(const PgraftAdmission *own, Handshake *handshake)
{
	const PgraftFrameHeader *header = handshake->header;

	if (own->successor != 0 && header->cluster_uid == own->successor &&
		check_invitation_to_return(own, handshake))
	{
		handshake->step = PGRAFT_ADMISSION_RETURN;
		return PGRAFT_HELLO_BUSY;
	}
	if (header->cluster_uid != own->cluster_uid)
	{
		snprintf(handshake->text, handshake->text_size,
				 "it belongs to another cluster that is also named \"%s\"", own->cluster_id);
		handshake->step = PGRAFT_ADMISSION_FOREIGN_CLUSTER;
		return pgraft_admission_has_replaced(own->cluster_uid, header->cluster_uid) ?
			PGRAFT_HELLO_REPLACED : PGRAFT_HELLO_WRONG_CLUSTER;
	}
	if (!(own->removed && handshake->hello->invite) &&
		raft_membership_ended(own->raft, header->from, header->from_incarnation))
	{
		snprintf(handshake->text, handshake->text_size, "it was removed from the cluster");
		return PGRAFT_HELLO_UNKNOWN_MEMBER;
	}
	if (!check_sender(own, handshake))
	{
		handshake->step = PGRAFT_ADMISSION_QUERY_MEMBERS;
		return PGRAFT_HELLO_UNPROVEN;
	}

	/*
	 * Incarnations are the indexes of committed log entries: a greater one
	 * was added after our membership had ended.  A member that still has a
	 * leader does not believe that.  If it is true, the leader is silent from
	 * now on, and the invitation comes again.
	 */
	if (header->to_incarnation > own->incarnation && handshake->hello->invite)
	{
		if (has_leader(own))
			snprintf(handshake->text, handshake->text_size,
					 "it invites this member, which still takes part in the cluster");
		else
			handshake->step = PGRAFT_ADMISSION_RETIRE;
		return PGRAFT_HELLO_BUSY;
	}
	if (header->to_incarnation != own->incarnation)
	{
		snprintf(handshake->text, handshake->text_size,
				 "it expects incarnation %lu of this member, but this is %lu",
				 header->to_incarnation, own->incarnation);
		return PGRAFT_HELLO_WRONG_MEMBER;
	}
	return PGRAFT_HELLO_OK;
}

/* Returns the number of the cluster that "recover" makes of this one.  It is never 0. */
raft_u64
pgraft_admission_next_cluster(raft_u64 cluster_uid, raft_u64 chance)
{
	raft_u64	family = cluster_uid >> PGRAFT_FAMILY_SHIFT;
	raft_u64	generation = ((cluster_uid >> PGRAFT_GENERATION_SHIFT) + 1) % PGRAFT_GENERATIONS;

	return family << PGRAFT_FAMILY_SHIFT | generation << PGRAFT_GENERATION_SHIFT | Max((uint32) chance, 1);
}

/*
 * Returns whether "recover" has made the first cluster of the other.  Generations wrap around, so half
 * count as earlier.
 */
bool
pgraft_admission_has_replaced(raft_u64 cluster_uid, raft_u64 other)
{
	raft_u64	distance = ((cluster_uid >> PGRAFT_GENERATION_SHIFT) - (other >> PGRAFT_GENERATION_SHIFT)) %
		PGRAFT_GENERATIONS;

	return cluster_uid >> PGRAFT_FAMILY_SHIFT == other >> PGRAFT_FAMILY_SHIFT &&
		distance > 0 && distance < PGRAFT_GENERATIONS / 2;
}

/* Returns whether the sender is proven, and records the incarnation that it announces. */
static bool
check_sender(const PgraftAdmission *own, Handshake *handshake)
{
	const PgraftFrameHeader *header = handshake->header;
	bool		is_later = header->to_incarnation > own->incarnation;

	if (is_known(own, header))
	{
		if (is_later)
			*own->announced = header->to_incarnation;
		return true;
	}
	if (raft_get_config(own->raft)->n_members == 0 && handshake->hello->invite && !has_leader(own))
		return true;
	if (own->removed && handshake->hello->invite && is_later)
	{
		if (header->to_incarnation == *own->announced)
			return true;
		snprintf(handshake->text, handshake->text_size,
				 "no known member confirms its invitation; if none is left, start this server without its consensus directory");
	}
	return false;
}

/*
 * Returns whether a handshake from the successor is a proven invitation.  Records the incarnation that a
 * known member announces.
 */
static bool
check_invitation_to_return(const PgraftAdmission *own, const Handshake *handshake)
{
	raft_u64	incarnation = handshake->header->to_incarnation;

	if (is_known(own, handshake->header) || pgraft_admission_trusts(own, handshake->header->from))
		*own->announced = incarnation;
	return handshake->hello->invite && incarnation != 0 && incarnation == *own->announced;
}

/* Members are known, and newcomers for whom a member has vouched. */
static bool
is_known(const PgraftAdmission *own, const PgraftFrameHeader *header)
{
	const PgraftNetPeer *newcomer = find_entry(&own->newcomers, header->from);

	return find_member(own, header->from) != NULL ||
		(newcomer != NULL && newcomer->incarnation == header->from_incarnation);
}

static bool
has_leader(const PgraftAdmission *own)
{
	struct raft_status status;

	raft_status(own->raft, &status);
	return !status.removed && status.leader != 0 &&
		(status.state == RAFT_LEADER || own->now < status.leader_contact + own->election_timeout);
}

/* ----------------------------------------------------------------
 * Who is known
 * ----------------------------------------------------------------
 */

/*
 * Keeps the address and the incarnation that an admitted sender gives for itself.  Returns
 * whether a table was written.
 */
bool
pgraft_admission_remember(const PgraftAdmission *own, const PgraftFrameHeader *header,
						  const PgraftHello *hello)
{
	PgraftNetPeer *peer;

	if (hello->bulk)
		return false;
	peer = get_entry(find_member(own, header->from) != NULL ? &own->advertised : &own->newcomers,
					 header->from);
	if (peer->incarnation > header->from_incarnation)
		return false;
	peer->incarnation = header->from_incarnation;
	peer->port = hello->port;
	peer->has_sent_handshake = true;
	strlcpy(peer->name, hello->name, sizeof(peer->name));
	strlcpy(peer->address, hello->address, sizeof(peer->address));
	return true;
}

/*
 * Updates the tables after the configuration was changed or committed, or the leader has changed.
 *
 * A member that was removed is cut off.  But while this member catches up with the log, it
 * passes through older configurations, which had other members under the same ids.
 */
void
pgraft_admission_follow_config(const PgraftAdmission *own)
{
	int			i;

	for (i = 0; i < *own->advertised.n;)
	{
		PgraftNetPeer *known = &own->advertised.peers[i];

		if (find_member(own, known->id) != NULL)
		{
			i++;
			continue;
		}
		known->sponsor = known->id;
		known->sponsor_incarnation = 0;
		if (!raft_membership_ended(own->raft, known->id, known->incarnation))
			*get_entry(&own->newcomers, known->id) = *known;
		drop_entry(&own->advertised, i);
	}
	for (i = 0; i < *own->newcomers.n;)
	{
		const PgraftNetPeer *newcomer = &own->newcomers.peers[i];

		if (find_member(own, newcomer->id) != NULL)
		{
			settle_newcomer(own, newcomer);
			drop_entry(&own->newcomers, i);
		}
		else if (raft_membership_ended(own->raft, newcomer->id, newcomer->incarnation))
			drop_entry(&own->newcomers, i);
		else
			i++;
	}
	for (i = *own->newcomers.n - 1; i >= 0; i--)
		if (has_lost_sponsor(own, &own->newcomers.peers[i]))
			drop_entry(&own->newcomers, i);
}

/* The configuration has the newcomer's id now.  If it names another, the newcomer's word is void. */
static void
settle_newcomer(const PgraftAdmission *own, const PgraftNetPeer *newcomer)
{
	char		name[RAFT_NAME_SIZE];
	int			i;

	pgraft_copy_member_name(find_member(own, newcomer->id), name);
	if (strcmp(name, newcomer->name) != 0)
	{
		for (i = 0; i < *own->newcomers.n; i++)
			if (own->newcomers.peers[i].sponsor == newcomer->id)
				own->newcomers.peers[i].sponsor = 0;
	}
	else if (newcomer->has_sent_handshake)
		*get_entry(&own->advertised, newcomer->id) = *newcomer;
}

/* Without a leader nobody is forgotten: the newcomer may be the only one that can lead. */
static bool
has_lost_sponsor(const PgraftAdmission *own, const PgraftNetPeer *newcomer)
{
	const struct raft_member *sponsor = find_member(own, newcomer->sponsor);
	const PgraftNetPeer *leader;
	struct raft_status status;

	if (sponsor != NULL &&
		(newcomer->sponsor_incarnation == 0 || newcomer->sponsor_incarnation == sponsor->incarnation))
		return false;
	raft_status(own->raft, &status);
	if (status.leader == 0 || !raft_config_committed(own->raft) || is_replaying(own))
		return false;
	leader = find_entry(&own->newcomers, status.leader);
	return leader == NULL || leader->sponsor != newcomer->sponsor;
}

/* Answers the question who that is: a member whose addition is committed, or NULL. */
const struct raft_member *
pgraft_admission_find_committed_member(const struct raft *raft, raft_id id)
{
	const struct raft_member *member = raft_config_find(raft_get_config(raft), id);
	struct raft_status status;

	raft_status(raft, &status);
	return member != NULL && member->incarnation <= status.commit_index ? member : NULL;
}

/*
 * Takes the word of `from` for a newcomer, who may speak from now on.  Returns false if that
 * word does not count.  Sets *changed if a table was written.
 */
bool
pgraft_admission_believe(const PgraftAdmission *own, raft_id from,
						 const struct raft_member *member, bool *changed)
{
	const struct raft_member *sponsor = find_member(own, from);
	const PgraftNetPeer *relay = find_entry(&own->newcomers, from);
	bool		proven = sponsor != NULL || relay != NULL;
	PgraftNetPeer told = make_newcomer(member);
	PgraftNetPeer *peer;

	if (!proven || member->incarnation == 0)
		return false;
	if (find_member(own, member->id) != NULL)
		return true;
	told.sponsor = from;
	if (sponsor != NULL)
		told.sponsor_incarnation = sponsor->incarnation;
	else if (relay != NULL)
	{
		told.sponsor = relay->sponsor;
		told.sponsor_incarnation = relay->sponsor_incarnation;
	}
	peer = get_entry(&own->newcomers, member->id);
	if (peer->incarnation >= member->incarnation)
		return true;
	*peer = told;
	*changed = true;
	return true;
}

/* ----------------------------------------------------------------
 * Who is dialed
 * ----------------------------------------------------------------
 */

/*
 * Lists the other members of the configuration, and the newcomers.  `peers` has space for
 * PGRAFT_MAX_PEERS.  Returns their number.
 */
int
pgraft_admission_list_peers(const PgraftAdmission *own, PgraftNetPeer *peers)
{
	const struct raft_config *config = raft_get_config(own->raft);
	struct raft_status status;
	int			n = 0;
	int			i;

	raft_status(own->raft, &status);
	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];
		PgraftNetPeer peer = {.id = member->id, .incarnation = member->incarnation, .port = member->port};

		/*
		 * Only the leader knows that a learner has not become a voter since.
		 * A member that was away would let a voter without memory vote.
		 */
		peer.invite = status.state == RAFT_LEADER && member->role == RAFT_LEARNER &&
			member->old_role == RAFT_ROLE_NONE;

		/*
		 * a learner must not begin under an incarnation that may still be
		 * lost
		 */
		if (member->id == own->id || (peer.invite && member->incarnation > status.commit_index))
			continue;
		(void) pgraft_admission_expected_name(own, member->id, peer.name);
		strlcpy(peer.address, member->address, sizeof(peer.address));
		use_advertised_address(own, &peer);
		peers[n++] = peer;
	}
	for (i = 0; i < *own->newcomers.n; i++)
		if (raft_config_find(config, own->newcomers.peers[i].id) == NULL)
			peers[n++] = own->newcomers.peers[i];
	return n;
}

/* Prefers what a later incarnation has said.  For the same incarnation both addresses are tried. */
static void
use_advertised_address(const PgraftAdmission *own, PgraftNetPeer *peer)
{
	const PgraftNetPeer *handshake = find_handshake(own, peer->id);

	if (handshake == NULL || handshake->incarnation < peer->incarnation ||
		handshake->address[0] == '\0' || handshake->port == 0)
		return;
	if (handshake->incarnation > peer->incarnation)
	{
		peer->incarnation = handshake->incarnation;
		strlcpy(peer->address, handshake->address, sizeof(peer->address));
		peer->port = handshake->port;
	}
	else if (handshake->port != peer->port || strcmp(handshake->address, peer->address) != 0)
	{
		strlcpy(peer->other_address, handshake->address, sizeof(peer->other_address));
		peer->other_port = handshake->port;
	}
}

/*
 * Returns whether this refusal by a dialed peer ends the own membership.  A newcomer's word
 * counts only until this member has reached its own addition: before, it may know nobody else.
 */
bool
pgraft_admission_confirms_removal(const PgraftAdmission *own, raft_id peer, PgraftHelloStatus refusal)
{
	return refusal == PGRAFT_HELLO_UNKNOWN_MEMBER && pgraft_admission_trusts(own, peer);
}

bool
pgraft_admission_trusts(const PgraftAdmission *own, raft_id peer)
{
	return own->raft != NULL &&
		(find_member(own, peer) != NULL || (is_replaying(own) && find_entry(&own->newcomers, peer) != NULL));
}

/* Describes the sender of an invitation, for the identity file of the new member. */
struct raft_member
pgraft_admission_inviter(const PgraftFrameHeader *header, const PgraftHello *hello)
{
	struct raft_member inviter = {.id = header->from, .incarnation = header->from_incarnation};

	inviter.port = hello->port;
	strlcpy(inviter.name, hello->name, sizeof(inviter.name));
	strlcpy(inviter.address, hello->address, sizeof(inviter.address));
	return inviter;
}

/* Makes the leader of a replaying member its inviter.  Returns whether *inviter has changed. */
bool
pgraft_admission_update_inviter(const PgraftAdmission *own, struct raft_member *inviter)
{
	const PgraftNetPeer *leader;
	struct raft_status status;

	if (!is_replaying(own))
		return false;
	raft_status(own->raft, &status);
	leader = find_handshake(own, status.leader);
	if (leader == NULL ||
		(leader->id == inviter->id && leader->incarnation == inviter->incarnation &&
		 leader->port == inviter->port && strcmp(leader->address, inviter->address) == 0))
		return false;
	inviter->id = leader->id;
	inviter->incarnation = leader->incarnation;
	inviter->port = leader->port;
	strlcpy(inviter->name, leader->name, sizeof(inviter->name));
	strlcpy(inviter->address, leader->address, sizeof(inviter->address));
	return true;
}

/* Makes the recorded inviter a newcomer, if the log that was just opened is still replayed. */
void
pgraft_admission_restore_inviter(const PgraftAdmission *own, const struct raft_member *inviter)
{
	if (inviter->id != 0 && is_replaying(own) && find_handshake(own, inviter->id) == NULL)
		*get_entry(&own->newcomers, inviter->id) = make_newcomer(inviter);
}

/* ----------------------------------------------------------------
 * The configuration and the tables
 * ----------------------------------------------------------------
 */

/* Whether the configuration is older than this membership. */
static bool
is_replaying(const PgraftAdmission *own)
{
	return raft_get_config(own->raft)->index < own->incarnation;
}

/* Returns the configuration's entry, unless this member replays and has received a newer one. */
static const struct raft_member *
find_member(const PgraftAdmission *own, raft_id id)
{
	const struct raft_member *member =
		own->raft != NULL ? raft_config_find(raft_get_config(own->raft), id) : NULL;
	const PgraftNetPeer *told = find_entry(&own->newcomers, id);

	if (member != NULL && told != NULL && is_replaying(own) && told->incarnation >= member->incarnation)
		return NULL;
	return member;
}

/* Returns what a peer has said of itself, or what a member has said of it; or NULL. */
static const PgraftNetPeer *
find_handshake(const PgraftAdmission *own, raft_id id)
{
	const PgraftNetPeer *newcomer = find_entry(&own->newcomers, id);

	return newcomer != NULL ? newcomer : find_entry(&own->advertised, id);
}

/* Returns the entry of a newcomer that is its own sponsor. */
static PgraftNetPeer
make_newcomer(const struct raft_member *member)
{
	PgraftNetPeer peer = {.id = member->id, .incarnation = member->incarnation, .port = member->port};

	peer.sponsor = member->id;
	strlcpy(peer.address, member->address, sizeof(peer.address));
	pgraft_copy_member_name(member, peer.name);
	return peer;
}

void
pgraft_copy_member_name(const struct raft_member *member, char *name)
{
	if (member->name[0] != '\0')
		strlcpy(name, member->name, RAFT_NAME_SIZE);
	else
		snprintf(name, RAFT_NAME_SIZE, "node%u", member->id);
}

static PgraftNetPeer *
find_entry(const PgraftPeerTable *table, raft_id id)
{
	int			i;

	for (i = 0; i < *table->n; i++)
		if (table->peers[i].id == id)
			return &table->peers[i];
	return NULL;
}

/* Returns the member's entry, or makes one.  In a full table the oldest entry goes. */
static PgraftNetPeer *
get_entry(const PgraftPeerTable *table, raft_id id)
{
	PgraftNetPeer *peer = find_entry(table, id);

	if (peer != NULL)
		return peer;
	if (*table->n == RAFT_MAX_MEMBERS)
	{
		memmove(table->peers, table->peers + 1, sizeof(PgraftNetPeer) * (RAFT_MAX_MEMBERS - 1));
		(*table->n)--;
	}
	peer = &table->peers[(*table->n)++];
	memset(peer, 0, sizeof(*peer));
	peer->id = id;
	peer->sponsor = id;
	return peer;
}

static void
drop_entry(const PgraftPeerTable *table, int i)
{
	table->peers[i] = table->peers[--*table->n];
}
