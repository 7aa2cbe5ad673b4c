/*-------------------------------------------------------------------------
 *
 * sim_handshake.c
 *	  Handshakes of members and of strangers, judged by the real src/net/admission.c.
 *
 * Between any two events a stranger may send a handshake to a member.  It knows all numbers of the cluster.
 * If it is admitted, it sends a heartbeat or an entry of a high term, and the run fails.
 *
 * Each message of a member comes with a handshake, too.  A present member must be admitted if
 * the receiver has it in its configuration, or reaches a member that can vouch for it.  The
 * message is delivered whatever the result is: the engine must also be safe on a connection
 * that was opened earlier.
 *
 * Now and then each member dials its peers, as a server does whose connections were closed.
 * A removed member must learn of its removal in the first such round in which it can reach
 * the cluster.
 *
 * Strangers have their own random numbers and make no events.  So a seed gives the same run
 * with them as without them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/admission.h"

#include "sim.h"

#define CLUSTER "sim"
#define EVENTS_PER_STRANGER 16
#define FAR 1000000				/* no run has that many entries */

typedef enum StrangerKind
{
	UNKNOWN_ID,
	OTHER_NAME,
	OTHER_CLUSTER,
	OLD_INCARNATION,
	FALSE_INVITATION,			/* by a member, to one that has a leader */
	N_STRANGER_KINDS
} StrangerKind;

static const char *const kind_names[N_STRANGER_KINDS] = {
	"an unknown id", "another certificate", "another cluster", "an old incarnation",
	"a false invitation"
};

/* Its certificate bears the name in its handshake. */
typedef struct SimCaller
{
	PgraftFrameHeader header;
	PgraftHello hello;
} SimCaller;

/* ----------------------------------------------------------------
 * What the listener and the worker do
 * ----------------------------------------------------------------
 */
static struct raft_status
status_of(const SimNode *node)
{
	struct raft_status status = {0};

	if (node->raft != NULL)
		raft_status(node->raft, &status);
	return status;
}

static const struct raft_member *
find_member(const SimNode *node, raft_id id)
{
	return node->raft != NULL ? raft_config_find(raft_get_config(node->raft), id) : NULL;
}

static PgraftAdmission
describe(const SimWorld *world, SimNode *node)
{
	PgraftAdmission own = {
		.raft = node->raft,
		.cluster_id = CLUSTER,
		.cluster_uid = world->cluster_uid,
		.id = node->id,
		.incarnation = node->incarnation,
		.removed = status_of(node).removed,
		.now = sim_node_clock(world, node),
		.election_timeout = world->settings.params.election_timeout_ms,
		.newcomers = {node->known.newcomers, &node->known.n_newcomers},
		.advertised = {node->known.advertised, &node->known.n_advertised},
		.announced = &node->known.announced
	};

	return own;
}

static bool
has_name(void *certificate, const char *name)
{
	return strcmp(certificate, name) == 0;
}

static PgraftAdmissionResult
check(const PgraftAdmission *own, SimCaller *caller)
{
	PgraftAdmissionResult closed = {PGRAFT_HELLO_BUSY, PGRAFT_ADMISSION_NOTHING, false};
	char		name[RAFT_NAME_SIZE];
	char		text[8];
	bool		is_known = pgraft_admission_expected_name(own, caller->header.from, name);

	if (!pgraft_admission_is_possible(own->id, &caller->header, &caller->hello) ||
		pgraft_admission_missing_name(is_known ? name : caller->hello.name, &caller->hello,
									  has_name, caller->hello.name) != NULL)
		return closed;
	return pgraft_admission_check(own, &caller->header, &caller->hello, text, sizeof(text));
}

static bool
can_ask(const SimWorld *world, const SimNode *node, const SimNode *other)
{
	return other != node && sim_node_running(other) &&
		!world->links[node->slot][other->slot].blocked &&
		!world->links[other->slot][node->slot].blocked;
}

/* A caller that is not proven repeats its handshake after the other servers were asked. */
static PgraftAdmissionResult
send_handshake(SimWorld *world, SimNode *node, SimCaller *caller)
{
	PgraftAdmission own = describe(world, node);
	PgraftAdmissionResult result;
	int			i;

	if (node->raft != NULL)
		pgraft_admission_follow_config(&own);
	result = check(&own, caller);
	if (result.step != PGRAFT_ADMISSION_QUERY_MEMBERS)
		return result;
	for (i = 0; i < world->settings.n_slots; i++)
	{
		const SimNode *other = &world->nodes[i];
		const struct raft_member *member = can_ask(world, node, other) ?
			pgraft_admission_find_committed_member(other->raft, caller->header.from) : NULL;
		bool		changed = false;

		if (member == NULL)
			continue;
		if (member->incarnation > sim_check_committed(world))
			sim_violation(world, "admission", "member %u vouches for %u.%lu, which is not committed",
						  other->id, member->id, member->incarnation);
		if (pgraft_admission_believe(&own, other->id, member, &changed) && changed)
			SIM_COUNT(world, vouched);
	}
	return check(&own, caller);
}

static SimCaller
make_caller(const SimWorld *world, const SimNode *to, raft_id id, raft_u64 incarnation)
{
	SimCaller	caller = {.hello = {.cluster_id = CLUSTER}};

	caller.header.cluster_uid = world->cluster_uid;
	caller.header.from = id;
	caller.header.from_incarnation = incarnation;
	caller.header.to = to->id;
	caller.header.to_incarnation = to->incarnation;
	snprintf(caller.hello.name, sizeof(caller.hello.name), "n%u", id);
	return caller;
}

/* ----------------------------------------------------------------
 * Members
 * ----------------------------------------------------------------
 */

/* Whether the sender is a member now, and the receiver can find that out. */
static bool
must_admit(SimWorld *world, const SimNode *node, const struct raft_message *m)
{
	const struct raft_config *applied = sim_check_config(world);
	const struct raft_member *member = raft_config_find(applied, m->from);
	bool		can_know = find_member(node, m->from) != NULL;
	int			i;

	if (member == NULL || member->incarnation != m->from_incarnation ||
		m->to_incarnation != node->incarnation)
		return false;
	for (i = 0; i < world->settings.n_slots; i++)
	{
		const SimNode *other = &world->nodes[i];

		/* a removal may be committed and not yet applied */
		member = find_member(other, m->from);
		if (member == NULL || member->incarnation != m->from_incarnation)
		{
			if (other->raft != NULL && raft_get_config(other->raft)->index > applied->index)
				return false;
		}
		else if (can_ask(world, node, other) && find_member(node, other->id) != NULL &&
				 other->machine.applied >= member->incarnation)
			can_know = true;
	}
	return can_know;
}

/* Whether the receiver is blank, or has restarted before its first entry. */
static bool
awaits_invitation(const SimNode *node, const struct raft_message *m)
{
	return node->raft == NULL ||
		(status_of(node).last_index == 0 && status_of(node).leader == 0 &&
		 m->to_incarnation == node->incarnation);
}

/* Sends a handshake for the sender of a message that has arrived. */
void
sim_handshake_member(SimWorld *world, SimNode *node, const SimMessage *message)
{
	const struct raft_message *m = &message->m;
	SimCaller	caller = make_caller(world, node, m->from, m->from_incarnation);
	PgraftAdmissionResult result;

	caller.header.to_incarnation = m->to_incarnation;
	caller.hello.invite = message->invite;
	result = send_handshake(world, node, &caller);
	if (result.status == PGRAFT_HELLO_OK)
	{
		SIM_COUNT(world, members_admitted);
		sim_handshake_remember(world, node, m);
	}
	else if ((message->invite && awaits_invitation(node, m)) ||
			 (node->raft != NULL && must_admit(world, node, m)))
		sim_violation(world, "admission", "member %u refuses member %u.%lu with status %d",
					  node->id, m->from, m->from_incarnation, (int) result.status);
}

/* The sender was admitted, or its invitation was followed. */
void
sim_handshake_remember(const SimWorld *world, SimNode *node, const struct raft_message *m)
{
	PgraftAdmission own = describe(world, node);
	SimCaller	caller = make_caller(world, node, m->from, m->from_incarnation);

	(void) pgraft_admission_remember(&own, &caller.header, &caller.hello);
	node->admitted |= 1U << m->from;
}

/* ----------------------------------------------------------------
 * Removed members
 * ----------------------------------------------------------------
 */

/* Whether the member's configuration is older than its own addition. */
static bool
is_joining(const SimNode *node)
{
	return raft_get_config(node->raft)->index < node->incarnation;
}

/* Describes the sender of an invitation. */
struct raft_member
sim_handshake_inviter(const SimWorld *world, const SimNode *node, const struct raft_message *m)
{
	SimCaller	caller = make_caller(world, node, m->from, m->from_incarnation);

	return pgraft_admission_inviter(&caller.header, &caller.hello);
}

/* Gives a process that has opened its log the inviter of its identity file. */
void
sim_handshake_restore_inviter(const SimWorld *world, SimNode *node)
{
	PgraftAdmission own = describe(world, node);

	pgraft_admission_restore_inviter(&own, &node->identity.inviter);
}

/* Records the leader of a member that is joining.  Returns 0 if the process dies in that write. */
int
sim_handshake_follow_leader(SimWorld *world, SimNode *node)
{
	PgraftAdmission own;
	PgraftIdentity identity;
	PgraftError error;
	raft_id		leader;

	if (!is_joining(node))
		return 1;
	own = describe(world, node);
	identity = node->identity;
	if (pgraft_admission_update_inviter(&own, &identity.inviter))
	{
		node->joined_through = 0;
		if (pgraft_storage_write_identity(faulty_disk_io(node->disk), SIM_DIRECTORY, &identity,
										  &error) != PGRAFT_OK)
		{
			/* the worker survives even a failed flush of this file */
			faulty_disk_fail_at(node->disk, 0, 0, 0);
			return !sim_node_check_disk(world, node);
		}
		SIM_COUNT(world, inviters_changed);
		node->identity = identity;
	}
	leader = status_of(node).leader;
	if (node->admitted & 1U << leader)
		node->joined_through = leader;
	return 1;
}

/*
 * Whether `node` was removed, and `other` can tell it so now.  It needs the address of `other`
 * for that: from its configuration, or because it is joining through that leader.
 */
static bool
can_tell_removal(SimWorld *world, const SimNode *node, const SimNode *other)
{
	const struct raft_config *applied = sim_check_config(world);
	const struct raft_member *member = raft_config_find(applied, node->id);

	if (applied->index < node->incarnation || (member != NULL && member->incarnation == node->incarnation))
		return false;
	if (!can_ask(world, node, other) || raft_get_config(other->raft)->index != applied->index ||
		other->machine.applied < applied->index)
		return false;
	return find_member(node, other->id) != NULL || (is_joining(node) && node->joined_through == other->id);
}

/* Sends a handshake to each peer that the member can reach.  Only a refusal has an effect on it. */
static void
dial(SimWorld *world, SimNode *node)
{
	PgraftAdmission own = describe(world, node);
	PgraftNetPeer peers[PGRAFT_MAX_PEERS];
	int			n;
	int			i;

	pgraft_admission_follow_config(&own);
	n = pgraft_admission_list_peers(&own, peers);
	for (i = 0; i < n; i++)
	{
		SimNode    *other = &world->nodes[peers[i].id - 1];
		SimCaller	caller = make_caller(world, other, node->id, node->incarnation);

		caller.header.to_incarnation = peers[i].incarnation;
		if (!can_ask(world, node, other) ||
			!pgraft_admission_confirms_removal(&own, other->id, send_handshake(world, other, &caller).status))
			continue;
		sim_trace(world, "REFUSED %u.%lu by %u", node->id, node->incarnation, other->id);
		SIM_COUNT(world, told_removed);
		SIM_ADD(world, told_while_joining, is_joining(node));
		sim_node_tick(world, node);
		raft_told_removed(node->raft, other->id);
		sim_node_pump(world, node);
		return;
	}
}

/* Lets each member dial, and checks that those which can learn of their removal have. */
void
sim_handshake_dial_all(SimWorld *world)
{
	int			i;
	int			j;

	for (i = 0; i < world->settings.n_slots && !world->failed; i++)
	{
		SimNode    *node = &world->nodes[i];

		if (sim_node_running(node) && !status_of(node).removed)
			dial(world, node);
		if (!sim_node_running(node) || status_of(node).removed)
			continue;
		for (j = 0; j < world->settings.n_slots; j++)
			if (can_tell_removal(world, node, &world->nodes[j]))
				sim_violation(world, "removal", "member %u.%lu with configuration %lu does not learn of its removal from %u",
							  node->id, node->incarnation, raft_get_config(node->raft)->index,
							  world->nodes[j].id);
	}
}

/* ----------------------------------------------------------------
 * Strangers
 * ----------------------------------------------------------------
 */
static raft_u64
draw(SimWorld *world, raft_u64 below)
{
	return sim_random_from(&world->stranger_state) % below;
}

/* Makes a stranger of a member.  False if the receiver has no means to tell that kind now. */
static bool
disguise(SimWorld *world, const SimNode *node, StrangerKind kind, SimCaller *caller)
{
	struct raft_status status = status_of(node);
	const struct raft_member *member = find_member(node, caller->header.from);
	raft_index	config_index = node->raft != NULL ? raft_get_config(node->raft)->index : 0;

	/* a server without a configuration follows invitations; see SECURITY.md */
	caller->hello.invite = kind == FALSE_INVITATION || (config_index > 0 && draw(world, 2) == 0);
	if (kind == FALSE_INVITATION || draw(world, 2) == 0)
		caller->header.to_incarnation += kind == FALSE_INVITATION ? FAR : 2 * FAR;
	switch (kind)
	{
		case UNKNOWN_ID:
			caller->header.from += SIM_MAX_NODES;
			caller->header.from_incarnation += FAR * draw(world, 2);
			return true;
		case OTHER_NAME:
			caller->header.from_incarnation += FAR * draw(world, 2);
			strlcpy(caller->hello.name, "app", sizeof(caller->hello.name));
			return true;
		case OTHER_CLUSTER:
			if (draw(world, 2) == 0)
				caller->header.cluster_uid ^= 2;
			else
				caller->hello.cluster_id[0] = 'd';
			return true;
		case OLD_INCARNATION:
			caller->header.from_incarnation = member != NULL ? member->incarnation - 1 :
				Min(caller->header.from_incarnation, config_index);
			return config_index > 0 && config_index <= node->machine.applied && !status.removed;
		default:
			return !status.removed && status.leader != 0 &&
				(status.leader == node->id || sim_node_clock(world, node) - status.leader_contact <
				 world->settings.params.election_timeout_ms);
	}
}

/* An admitted stranger claims to lead. */
static void
attack(SimWorld *world, SimNode *node, const PgraftFrameHeader *header)
{
	struct raft_status status = status_of(node);
	struct raft_entry entry = {.type = RAFT_ENTRY_NORMAL};
	struct raft_message m = {.type = RAFT_MSG_HEARTBEAT};

	m.from = header->from;
	m.from_incarnation = header->from_incarnation;
	m.to = header->to;
	m.to_incarnation = header->to_incarnation;
	m.term = status.term + 1000;
	if (draw(world, 2) == 0)
	{
		entry.index = status.last_index + 1;
		entry.term = m.term;
		m.type = RAFT_MSG_APPEND;
		m.index = status.last_index;
		m.log_term = status.last_term;
		m.entries = &entry;
		m.n_entries = 1;
	}
	(void) raft_receive(node->raft, &m);
}

/* Called after each event. */
void
sim_handshake_stranger(SimWorld *world)
{
	SimNode    *node = &world->nodes[draw(world, (raft_u64) world->settings.n_slots)];
	const SimNode *model = &world->nodes[draw(world, (raft_u64) world->settings.n_slots)];
	StrangerKind kind = (StrangerKind) draw(world, N_STRANGER_KINDS);
	SimCaller	caller;
	PgraftAdmissionResult result;
	raft_term	term;

	if (draw(world, EVENTS_PER_STRANGER) != 0 || !node->up || node->paused)
		return;
	caller = make_caller(world, node, model->id, model->incarnation);
	if (!disguise(world, node, kind, &caller))
		return;
	term = status_of(node).term;
	result = send_handshake(world, node, &caller);
	if (result.step == PGRAFT_ADMISSION_RETIRE || result.step == PGRAFT_ADMISSION_JOIN)
		sim_violation(world, "admission", "member %u begins again for %s", node->id, kind_names[kind]);
	else if (result.status == PGRAFT_HELLO_OK)
	{
		attack(world, node, &caller.header);
		sim_violation(world, "admission", "member %u admits %s as %u.%lu; term %lu, then %lu",
					  node->id, kind_names[kind], caller.header.from,
					  caller.header.from_incarnation, term, status_of(node).term);
	}
	else
		world->statistics[SIM_STAT_unknown_ids + kind]++;
}
