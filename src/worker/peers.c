/*-------------------------------------------------------------------------
 *
 * peers.c
 *	  Between the network layer and the member: who is dialed, who is let in,
 *	  where frames go.
 *
 * The callbacks run inside pgraft_net_poll().  They may not raise errors: a
 * peer's misbehaviour must not end the worker.  They feed the engine and the
 * service tables; nothing is sent from here but answers.
 *
 * A sender is let in if it is a member of this cluster (by the cluster's random number,
 * not by its name) and addresses this very membership (id and incarnation).  Our
 * configuration may be old.  Then another member that is in it must have vouched for the
 * newcomer (vouch.c).  The address that a sender gives for itself is kept.  While we
 * replay the log, our configuration may have an address that the sender left long ago, or
 * a membership that has ended, and without answers nothing more would come.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "utils/timestamp.h"

#include "pgraft/settings.h"

#include "internal.h"

#define NET_RETRY_MS 1000		/* opening the listener again */
#define MAX_FRAME_SLACK (64 * 1024)
#define SAY_REFUSED_MS 10000	/* not more often */

static void fill_self(const PgraftNode *node, PgraftNetSelf *self);
static void fill_options(const PgraftNode *node, PgraftNetOptions *options);
static PgraftHelloStatus on_hello(void *context, const PgraftFrameHeader *header,
								  const PgraftHello *hello, const char *remote,
								  char *text, size_t text_size);
static PgraftHelloStatus admit_unless_twin(PgraftNode *node, const PgraftFrameHeader *header,
										   const PgraftHello *hello, char *text, size_t text_size);
static PgraftHelloStatus join_again(PgraftNode *node, const PgraftFrameHeader *header,
									const PgraftHello *hello, char *text, size_t text_size);
static PgraftHelloStatus accept_invitation(PgraftNode *node, const PgraftFrameHeader *header,
										   const PgraftHello *hello,
										   char *text, size_t text_size);
static void remember_sender(PgraftNode *node, const PgraftFrameHeader *header,
							const PgraftHello *hello);
static PgraftNetPeer *get_place(PgraftNetPeer *peers, int *n, raft_id id);
static void use_greeted_place(PgraftNode *node, PgraftNetPeer *peer);
static int	on_expected_name(void *context, raft_id id, char *name);
static void say_refused(PgraftNode *node, const struct raft_message *message, int error);
static int	on_frame(void *context, const PgraftFrameHeader *header,
					 const unsigned char *payload);
static void on_peer_up(void *context, raft_id peer);
static void on_peer_down(void *context, raft_id peer, int refused);
static void on_peer_refused(void *context, raft_id peer, PgraftHelloStatus status);
static void note_rival(void);
static void on_log(void *context, PgraftNetLogLevel level, const char *message);

/* ----------------------------------------------------------------
 * Opening and the list of peers
 * ----------------------------------------------------------------
 */

static void
fill_self(const PgraftNode *node, PgraftNetSelf *self)
{
	memset(self, 0, sizeof(*self));
	self->node_id = (raft_id) pgraft_node_id;
	self->incarnation = node->storage != NULL ? node->identity.incarnation : 0;
	self->cluster_uid = node->storage != NULL ? node->identity.cluster_uid : 0;
	self->process = node->boot_session;
	strlcpy(self->cluster_id, pgraft_cluster_id, sizeof(self->cluster_id));
	pgraft_own_name(self->name);
	strlcpy(self->address, pgraft_address, sizeof(self->address));
	self->port = (unsigned) pgraft_port;
}

static void
fill_options(const PgraftNode *node, PgraftNetOptions *options)
{
	memset(options, 0, sizeof(*options));
	fill_self(node, &options->self);
	strlcpy(options->listen_address, pgraft_listen_address, sizeof(options->listen_address));
	options->listen_port = (unsigned) pgraft_port;
	strlcpy(options->ssl_cert_file, pgraft_ssl_cert_file, sizeof(options->ssl_cert_file));
	strlcpy(options->ssl_key_file, pgraft_ssl_key_file, sizeof(options->ssl_key_file));
	strlcpy(options->ssl_ca_file, pgraft_ssl_ca_file, sizeof(options->ssl_ca_file));
	strlcpy(options->ssl_crl_file, pgraft_ssl_crl_file, sizeof(options->ssl_crl_file));

	/*
	 * whatever another member's pgraft.max_entry_size lets in must arrive
	 * here
	 */
	options->max_frame_bytes = RAFT_MAX_ENTRY_BYTES + 4 * 1024 * 1024 + MAX_FRAME_SLACK;
	options->max_queue_bytes = 4 * ((size_t) pgraft_max_entry_size * 1024 +
									4 * 1024 * 1024 + MAX_FRAME_SLACK);
	options->max_pending = 32;
	options->handshake_timeout_ms = 5000;
	options->reconnect_max_ms = 1000;
	options->ping_interval_ms = 1000;
	options->tcp_user_timeout_ms = (unsigned) pgraft_election_timeout * 4;
	options->seed = pgraft_random_u64();
}

/* Tries again every second when the port is taken or a certificate is wrong. */
void
pgraft_peers_open(PgraftNode *node)
{
	PgraftNetOptions *options;
	PgraftNetCallbacks callbacks;
	PgraftError error;

	if (node->net != NULL || pgraft_node_id == 0 ||
		(node->state == PGRAFT_WORKER_FAILED && !node->moved) || node->now < node->net_retry_at)
		return;

	options = palloc(sizeof(PgraftNetOptions));
	fill_options(node, options);
	memset(&callbacks, 0, sizeof(callbacks));
	callbacks.context = node;
	callbacks.hello = on_hello;
	callbacks.expected_name = on_expected_name;
	callbacks.frame = on_frame;
	callbacks.peer_up = on_peer_up;
	callbacks.peer_down = on_peer_down;
	callbacks.peer_refused = on_peer_refused;
	callbacks.log = on_log;
	memset(&error, 0, sizeof(error));
	if (pgraft_net_create(&node->net, options, &callbacks, node->now, &error) != PGRAFT_OK)
	{
		node->net = NULL;
		if (error.hint[0] == '\0')
			pgraft_error_hint(&error, "Correct the setting or the file; the member tries again every second.");
		if (strcmp(node->failure, error.message) != 0)
			pgraft_report(LOG, &error);
		snprintf(node->failure, sizeof(node->failure), "%s", error.message);
		node->net_retry_at = node->now + NET_RETRY_MS;
	}
	else
	{
		ereport(LOG,
				(errmsg("pgraft member %d listens on port %d%s", pgraft_node_id, pgraft_port,
						pgraft_ssl_cert_file[0] != '\0' ? " with TLS" : " for loopback addresses only")));
		if (node->state != PGRAFT_WORKER_FAILED && !node->lost)
			node->failure[0] = '\0';
		node->peers_changed = true;
	}
	pfree(options);
}

/* After a SIGHUP. */
void
pgraft_peers_reload(PgraftNode *node)
{
	PgraftNetOptions *options;
	PgraftError error;

	node->peers_changed = true;
	if (node->net == NULL)
	{
		node->net_retry_at = 0;
		return;
	}
	options = palloc(sizeof(PgraftNetOptions));
	pgraft_room_tell_all(node);
	fill_options(node, options);
	memset(&error, 0, sizeof(error));
	if (pgraft_net_reload_tls(node->net, options, &error) != PGRAFT_OK)
		pgraft_report(LOG, &error);
	pfree(options);
}

/* The member got its identity. */
void
pgraft_peers_self_changed(PgraftNode *node)
{
	PgraftNetSelf self;

	if (node->net == NULL)
		return;
	fill_self(node, &self);
	pgraft_net_set_self(node->net, &self);
	node->peers_changed = true;
}

/* Hands the network everybody of the configuration, and the newcomers. */
void
pgraft_peers_refresh(PgraftNode *node)
{
	PgraftNetPeer *peers;
	PgraftError error;
	const struct raft_config *config;
	struct raft_status status;
	bool		leads = pgraft_is_leader_here(node);
	static bool was_committed = false;
	int			n = 0;
	int			i;

	if (node->net == NULL || node->raft == NULL)
		return;
	if (raft_config_committed(node->raft) != was_committed)
	{
		was_committed = !was_committed;
		node->peers_changed = true;
	}
	if (!node->peers_changed)
		return;
	node->peers_changed = false;
	pgraft_room_find_smallest(node);
	raft_status(node->raft, &status);
	config = raft_get_config(node->raft);
	peers = palloc0(sizeof(PgraftNetPeer) * (RAFT_MAX_MEMBERS * 2));
	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];
		PgraftNetPeer *peer;

		if (member->id == node->identity.node_id)
			continue;

		/*
		 * A newcomer whose entry may still be lost is not spoken to: it would
		 * begin under an incarnation that the cluster need not come to have.
		 */
		if (leads && member->role == RAFT_LEARNER && member->old_role == RAFT_ROLE_NONE &&
			member->incarnation > status.commit_index)
			continue;
		peer = &peers[n++];
		peer->id = member->id;
		peer->incarnation = member->incarnation;
		(void) on_expected_name(node, member->id, peer->name);
		strlcpy(peer->address, member->address, sizeof(peer->address));
		peer->port = member->port;
		use_greeted_place(node, peer);
		pgraft_use_initial_place(peer);

		/*
		 * Only the leader knows that it has not become a voter since.  A
		 * member that was away does not, and would let a voter without memory
		 * vote.
		 */
		peer->invite = leads && member->role == RAFT_LEARNER &&
			member->old_role == RAFT_ROLE_NONE;
	}

	/*
	 * A member that was removed is cut off.  But while this member catches up
	 * with the log, it passes through older configurations, which had other
	 * members under the same ids.
	 */
	for (i = 0; i < node->n_greeted;)
	{
		const PgraftNetPeer *known = &node->greeted[i];

		if (pgraft_is_member(node, known->id))
		{
			i++;
			continue;
		}
		if (!raft_membership_ended(node->raft, known->id, known->incarnation))
			*get_place(node->newcomers, &node->n_newcomers, known->id) = *known;
		node->greeted[i] = node->greeted[--node->n_greeted];
	}
	for (i = 0; i < node->n_newcomers;)
	{
		if (pgraft_is_member(node, node->newcomers[i].id))
		{
			*get_place(node->greeted, &node->n_greeted, node->newcomers[i].id) = node->newcomers[i];
			node->newcomers[i] = node->newcomers[--node->n_newcomers];
		}
		else if (raft_membership_ended(node->raft, node->newcomers[i].id,
									   node->newcomers[i].incarnation))
			node->newcomers[i] = node->newcomers[--node->n_newcomers];	/* has gone again */
		else
			peers[n++] = node->newcomers[i++];
	}
	memset(&error, 0, sizeof(error));
	if (pgraft_net_set_peers(node->net, peers, n, &error) != PGRAFT_OK)
		pgraft_report(LOG, &error);
	pfree(peers);
}

/* ----------------------------------------------------------------
 * Greeting
 * ----------------------------------------------------------------
 */

static PgraftHelloStatus
on_hello(void *context, const PgraftFrameHeader *header, const PgraftHello *hello,
		 const char *remote, char *text, size_t text_size)
{
	PgraftNode *node = context;

	(void) remote;
	if (strcmp(hello->cluster_id, pgraft_cluster_id) != 0)
	{
		snprintf(text, text_size, "it belongs to cluster \"%s\", but this member to \"%s\"",
				 hello->cluster_id, pgraft_cluster_id);
		return PGRAFT_HELLO_WRONG_CLUSTER;
	}
	if (header->to != (raft_id) pgraft_node_id)
	{
		snprintf(text, text_size, "it looks for member %u, but this is member %d",
				 header->to, pgraft_node_id);
		return PGRAFT_HELLO_WRONG_MEMBER;
	}
	if (node->moved && node->raft == NULL)
		pgraft_moved_greeted(node, header);
	if (node->state == PGRAFT_WORKER_FAILED)
	{
		snprintf(text, text_size, "this member has stopped: %s", node->failure);
		return PGRAFT_HELLO_BUSY;
	}
	if (node->raft == NULL)
		return accept_invitation(node, header, hello, text, text_size);
	if (header->cluster_uid != node->identity.cluster_uid)
	{
		snprintf(text, text_size,
				 "it belongs to another cluster that is also named \"%s\"",
				 pgraft_cluster_id);
		note_rival();
		return PGRAFT_HELLO_WRONG_CLUSTER;
	}
	if (!(node->state == PGRAFT_WORKER_REMOVED && hello->invite) &&
		raft_membership_ended(node->raft, header->from, header->from_incarnation))
	{
		snprintf(text, text_size, "it was removed from the cluster");
		return PGRAFT_HELLO_UNKNOWN_MEMBER;
	}
	if (!pgraft_check_sender(node, header, hello, text, text_size))
		return PGRAFT_HELLO_UNPROVEN;
	if (header->to_incarnation > node->identity.incarnation && hello->invite)
		return join_again(node, header, hello, text, text_size);
	if (header->to_incarnation != node->identity.incarnation)
	{
		snprintf(text, text_size,
				 "it looks for incarnation %lu of this member, but this is %lu",
				 header->to_incarnation, node->identity.incarnation);
		return PGRAFT_HELLO_WRONG_MEMBER;
	}
	return admit_unless_twin(node, header, hello, text, text_size);
}

/* Lets a member in, unless the sender is a copy of that member on another server. */
static PgraftHelloStatus
admit_unless_twin(PgraftNode *node, const PgraftFrameHeader *header, const PgraftHello *hello,
				  char *text, size_t text_size)
{
	PgraftHelloStatus status = pgraft_net_find_twin(node->net, header, hello);

	if (status == PGRAFT_HELLO_OK)
		remember_sender(node, header, hello);
	else
		snprintf(text, text_size, "another server answers at the address of member %u", header->from);
	if (status == PGRAFT_HELLO_TWIN && pgraft_ha_mode)
	{
		pg_atomic_write_u32(&pgraft_ha_shared->twin_of, header->from);
		pg_atomic_write_u64(&pgraft_ha_shared->twin_heard, (uint64) pgraft_monotonic_ms());
	}
	return status;
}

/*
 * Incarnations are the indexes of committed log entries: a greater one was added after our
 * membership had ended.  A member that still has a leader does not believe that.  If it is
 * true, the leader is silent from now on, and the invitation comes again.
 */
static PgraftHelloStatus
join_again(PgraftNode *node, const PgraftFrameHeader *header, const PgraftHello *hello,
		   char *text, size_t text_size)
{
	struct raft_status status;
	PgraftError error;

	raft_status(node->raft, &status);
	if (!status.removed && status.leader != 0 &&
		(status.state == RAFT_LEADER ||
		 node->now < status.leader_contact + (raft_time) pgraft_election_timeout))
	{
		snprintf(text, text_size, "it invites this member, which still takes part in the cluster");
		return PGRAFT_HELLO_BUSY;
	}
	memset(&error, 0, sizeof(error));
	pgraft_service_fail_all(node, "This member was removed from the cluster and is being added again.");
	if (!pgraft_node_retire(node, &error))
	{
		pgraft_node_fail(node, &error, "it could not join again");
		return PGRAFT_HELLO_BUSY;
	}
	return accept_invitation(node, header, hello, text, text_size);
}

/* A newcomer may speak from now on, if the reply of a member tells who it is. */
bool
pgraft_peers_admit_newcomer(PgraftNode *node, raft_id from, const PgraftWireReply *reply)
{
	struct raft_member member;
	PgraftNetPeer *peer;

	if (!pgraft_heard_who_is(node, from, reply, &member))
		return false;
	if (pgraft_is_member(node, member.id))
		return true;
	peer = get_place(node->newcomers, &node->n_newcomers, member.id);
	if (peer->incarnation >= member.incarnation)
		return true;
	memset(peer, 0, sizeof(*peer));
	peer->id = member.id;
	peer->incarnation = member.incarnation;
	peer->port = member.port;
	strlcpy(peer->address, member.address, sizeof(peer->address));
	if (member.name[0] != '\0')
		strlcpy(peer->name, member.name, sizeof(peer->name));
	else
		snprintf(peer->name, sizeof(peer->name), "node%u", member.id);
	node->peers_changed = true;
	return true;
}

static PgraftHelloStatus
accept_invitation(PgraftNode *node, const PgraftFrameHeader *header,
				  const PgraftHello *hello, char *text, size_t text_size)
{
	PgraftError error;

	/* this server could become the primary with data of another cluster */
	if ((node->lost || node->lost_cluster != 0) && pgraft_ha_mode &&
		header->cluster_uid != node->lost_cluster)
	{
		snprintf(text, text_size, "the data of this member belongs to another cluster of that name");
		return PGRAFT_HELLO_BLANK;
	}
	if (!hello->invite || header->cluster_uid == 0 || header->to_incarnation == 0)
	{
		/*
		 * A voter that lost its state must not come back as if nothing had
		 * happened: it may have voted or acknowledged entries.
		 */
		snprintf(text, text_size,
				 "this member has no state and was not invited; if it lost its state, remove it and add it again");
		return PGRAFT_HELLO_BLANK;
	}
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_adopt(node, header->cluster_uid, header->to_incarnation, &error))
	{
		if (error.code != PGRAFT_ERR_NO_SPACE)
			pgraft_node_fail(node, &error, "it could not join");
		snprintf(text, text_size, "%s", error.message);
		return PGRAFT_HELLO_BUSY;
	}
	remember_sender(node, header, hello);
	return PGRAFT_HELLO_OK;
}

/* Keeps the address and the incarnation that a sender gives for itself. */
static void
remember_sender(PgraftNode *node, const PgraftFrameHeader *header, const PgraftHello *hello)
{
	PgraftNetPeer *peer;

	if (hello->bulk)
		return;
	pgraft_level_greeted(node, header->from, hello->process);
	peer = pgraft_is_member(node, header->from) ?
		get_place(node->greeted, &node->n_greeted, header->from) :
		get_place(node->newcomers, &node->n_newcomers, header->from);
	if (peer->incarnation > header->from_incarnation)
		return;
	memset(peer, 0, sizeof(*peer));
	peer->id = header->from;
	peer->incarnation = header->from_incarnation;
	peer->port = hello->port;
	strlcpy(peer->name, hello->name, sizeof(peer->name));
	strlcpy(peer->address, hello->address, sizeof(peer->address));
	node->peers_changed = true;
}

/* Returns the member's entry, or makes one.  In a full table the oldest entry goes. */
static PgraftNetPeer *
get_place(PgraftNetPeer *peers, int *n, raft_id id)
{
	PgraftNetPeer *peer;
	int			i;

	for (i = 0; i < *n; i++)
		if (peers[i].id == id)
			return &peers[i];
	if (*n == RAFT_MAX_MEMBERS)
	{
		memmove(peers, peers + 1, sizeof(PgraftNetPeer) * (RAFT_MAX_MEMBERS - 1));
		(*n)--;
	}
	peer = &peers[(*n)++];
	memset(peer, 0, sizeof(*peer));
	peer->id = id;
	return peer;
}

/* Prefers the newer incarnation.  For the same incarnation both addresses are tried. */
static void
use_greeted_place(PgraftNode *node, PgraftNetPeer *peer)
{
	const PgraftNetPeer *greeting = NULL;
	int			i;

	for (i = 0; i < node->n_greeted; i++)
		if (node->greeted[i].id == peer->id)
			greeting = &node->greeted[i];
	for (i = 0; i < node->n_newcomers; i++)
		if (node->newcomers[i].id == peer->id)
			greeting = &node->newcomers[i];
	if (greeting == NULL || greeting->incarnation < peer->incarnation ||
		greeting->address[0] == '\0' || greeting->port == 0)
		return;
	if (greeting->incarnation > peer->incarnation)
	{
		peer->incarnation = greeting->incarnation;
		strlcpy(peer->address, greeting->address, sizeof(peer->address));
		peer->port = greeting->port;
	}
	else if (greeting->port != peer->port || strcmp(greeting->address, peer->address) != 0)
	{
		strlcpy(peer->other_address, greeting->address, sizeof(peer->other_address));
		peer->other_port = greeting->port;
	}
}

static int
on_expected_name(void *context, raft_id id, char *name)
{
	PgraftNode *node = context;
	const struct raft_member *member;
	int			i;

	if (node->raft == NULL)
		return 0;
	member = raft_config_find(raft_get_config(node->raft), id);
	if (member != NULL)
	{
		if (member->name[0] != '\0')
			strlcpy(name, member->name, RAFT_NAME_SIZE);
		else
			snprintf(name, RAFT_NAME_SIZE, "node%u", id);
		return 1;
	}
	for (i = 0; i < node->n_newcomers; i++)
	{
		if (node->newcomers[i].id == id)
		{
			strlcpy(name, node->newcomers[i].name, RAFT_NAME_SIZE);
			return 1;
		}
	}
	return 0;
}

/* ----------------------------------------------------------------
 * Frames and connections
 * ----------------------------------------------------------------
 */

static int
on_frame(void *context, const PgraftFrameHeader *header, const unsigned char *payload)
{
	PgraftNode *node = context;
	struct raft_message message;
	PgraftError error;

	if (node->raft == NULL)
		return 0;
	pgraft_contact(node, header->from)->last_frame = node->now;
	switch (header->type)
	{
		case PGRAFT_FRAME_RAFT:
			if (pgraft_held_full(&node->held, header->from))
			{
				node->status.messages_dropped++;
				return 0;
			}
			memset(&error, 0, sizeof(error));
			if (pgraft_wire_decode_message(header, payload, &node->scratch, &message,
										   &error) != PGRAFT_OK)
			{
				pgraft_report(LOG, &error);
				return 1;
			}
			pgraft_moved_note_commit(node, &message);
			if (!pgraft_moved_ignores(node, &message))
				say_refused(node, &message, raft_receive(node->raft, &message));
			return 0;
		case PGRAFT_FRAME_REQUEST:
			return pgraft_service_request(node, header, payload);
		case PGRAFT_FRAME_REPLY:
			return pgraft_service_reply(node, header, payload);
		default:
			return 1;
	}
}

/*
 * What contradicts the protocol is counted by the engine.  Entries that cannot be
 * taken stop this member, and maybe the cluster: that is worth a line now and then.
 */
static void
say_refused(PgraftNode *node, const struct raft_message *message, int error)
{
	static raft_time next = 0;

	if (error == RAFT_OK || message->n_entries == 0 || error == RAFT_E_UNKNOWN_MEMBER ||
		node->now < next)
		return;
	next = node->now + SAY_REFUSED_MS;
	ereport(LOG,
			(errmsg("entries %lu to %lu from member %u were refused: %s",
					message->index + 1, message->index + message->n_entries, message->from,
					raft_error_text(error))));
}

static void
on_peer_up(void *context, raft_id peer)
{
	PgraftNode *node = context;
	PgraftPeerContact *contact = pgraft_contact(node, peer);

	contact->up = true;
	contact->refused = false;
	if (node->raft == NULL)
		return;
	pgraft_room_tell(node, peer);
	raft_peer_found(node->raft, peer);
	pgraft_service_peer_changed(node, peer);
}

static void
on_peer_down(void *context, raft_id peer, int refused)
{
	PgraftNode *node = context;
	PgraftPeerContact *contact = pgraft_contact(node, peer);

	if (contact->up)
		contact->last_up = node->now;
	contact->up = false;
	contact->refused = refused != 0;
	if (node->raft == NULL)
		return;
	if (refused)
		raft_peer_lost(node->raft, peer);
	pgraft_service_peer_changed(node, peer);
}

static void
on_peer_refused(void *context, raft_id peer, PgraftHelloStatus status)
{
	static const char *const reasons[] = {
		"", "it belongs to another cluster", "it is another member",
		"it has no state and takes no part", "this member was removed from the cluster",
		"it is not able to take part now", "it must first check the identity of this member",
		"another server runs with this member's identity"
	};
	PgraftNode *node = context;
	PgraftPeerContact *contact = pgraft_contact(node, peer);

	if (!contact->refused && status >= 0 && status < (int) lengthof(reasons))
		ereport(LOG,
				(errmsg("member %u refused the connection: %s", peer, reasons[status]),
				 status == PGRAFT_HELLO_BLANK ?
				 errhint("If it lost its state, remove it and add it again.") : 0));
	contact->up = false;
	contact->refused = true;
	if (status == PGRAFT_HELLO_WRONG_CLUSTER)
		note_rival();
	if (status == PGRAFT_HELLO_TWIN && node->raft != NULL)
		node->is_copy = true;
	if (status == PGRAFT_HELLO_UNKNOWN_MEMBER && node->raft != NULL && pgraft_is_member(node, peer))
		raft_told_removed(node->raft, peer);
}

/* After "recover" the old members may have a primary, too.  pgraft_health says so. */
static void
note_rival(void)
{
	if (pgraft_ha_mode)
		pg_atomic_write_u64(&pgraft_ha_shared->rival_heard, (uint64) pgraft_monotonic_ms());
}

static void
on_log(void *context, PgraftNetLogLevel level, const char *message)
{
	(void) context;
	ereport(level == PGRAFT_NET_DEBUG ? DEBUG1 : LOG,
			(errmsg_internal("pgraft: %s", message)));
}
