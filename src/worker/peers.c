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
 * src/net/admission.c decides who is dialed and let in, and this file carries its results out.
 * The address that a sender gives for itself is kept.  While we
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

#include "pgraft/admission.h"
#include "pgraft/certificates.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/takeover.h"

#include "internal.h"

#define NET_RETRY_MS 1000		/* opening the listener again */
#define MAX_FRAME_SLACK (64 * 1024)
#define LOG_REFUSED_MS 10000	/* not more often */

static void fill_options(const PgraftNode *node, PgraftNetOptions *options);
static void publish_certificates(PgraftNode *node, const PgraftNetOptions *options, bool reloaded);
static void record_inviter(PgraftNode *node, const PgraftAdmission *own);
static PgraftHelloStatus on_hello(void *context, const PgraftFrameHeader *header,
								  const PgraftHello *hello, const char *remote,
								  char *text, size_t text_size);
static PgraftHelloStatus admit_unless_duplicate(PgraftNode *node, const PgraftFrameHeader *header,
												const PgraftHello *hello, char *text, size_t text_size);
static bool retire(PgraftNode *node);
static PgraftHelloStatus accept_invitation(PgraftNode *node, const PgraftFrameHeader *header,
										   const PgraftHello *hello,
										   char *text, size_t text_size);
static void remember_sender(PgraftNode *node, const PgraftFrameHeader *header,
							const PgraftHello *hello);
static int	on_expected_name(void *context, raft_id id, char *name);
static void log_refused(PgraftNode *node, const struct raft_message *message, int error);
static int	on_frame(void *context, const PgraftFrameHeader *header,
					 const unsigned char *payload);
static void on_peer_up(void *context, raft_id peer);
static void on_peer_down(void *context, raft_id peer, int refused);
static void on_peer_refused(void *context, raft_id peer, PgraftHelloStatus status, raft_u64 cluster_uid);
static void on_log(void *context, PgraftNetLogLevel level, const char *message);

/* ----------------------------------------------------------------
 * Opening and the list of peers
 * ----------------------------------------------------------------
 */

static void
fill_options(const PgraftNode *node, PgraftNetOptions *options)
{
	const struct raft_config *config = node->raft != NULL ? raft_get_config(node->raft) : NULL;
	int			i;

	memset(options, 0, sizeof(*options));
	pgraft_self_fill(node, &options->self);
	strlcpy(options->listen_address, pgraft_listen_address, sizeof(options->listen_address));
	options->listen_port = (unsigned) pgraft_port;
	pgraft_fill_tls_options(options);
	for (i = 0; config != NULL && i < config->n_members; i++)
		if (config->members[i].id == options->self.node_id)
			strlcpy(options->known_as, config->members[i].name, sizeof(options->known_as));

	/*
	 * whatever another member's pgraft.max_entry_size lets in must arrive
	 * here
	 */
	options->max_frame_bytes = RAFT_MAX_ENTRY_BYTES + 4 * 1024 * 1024 + MAX_FRAME_SLACK;
	options->max_queue_bytes = 4 * ((size_t) pgraft_max_entry_size * 1024 +
									4 * 1024 * 1024 + MAX_FRAME_SLACK);
	options->max_pending = 32;

	/* a machine that needs a long election timeout is as slow in a handshake */
	options->handshake_timeout_ms = Max(5000, 5 * (raft_time) pgraft_election_timeout);
	options->least_silence_ms = (raft_time) pgraft_election_timeout;
	options->reconnect_max_ms = 1000;
	options->ping_interval_ms = 1000;
	options->tcp_user_timeout_ms = (unsigned) pgraft_election_timeout * 4;
	options->seed = pgraft_random_u64();
}

/* A member that could not open its port shows the files that it has tried. */
static void
publish_certificates(PgraftNode *node, const PgraftNetOptions *options, bool reloaded)
{
	PgraftCertificateStatus status = {.known = true};

	if (node->net != NULL)
		pgraft_net_tls_reports(node->net, &status.in_use, &status.refused);
	else if (options->ssl_cert_file[0] != '\0' && pgraft_peers_should_listen(node))
		pgraft_tls_free(pgraft_tls_load(options, NULL, &status.in_use));
	status.server = pgraft_server_certificate(reloaded);
	pgraft_publish_certificates(&status);
}

bool
pgraft_peers_should_listen(const PgraftNode *node)
{
	return pgraft_node_id != 0 && (node->state != PGRAFT_WORKER_FAILED || node->moved);
}

void
pgraft_peers_open(PgraftNode *node)
{
	PgraftNetOptions *options;
	PgraftNetCallbacks callbacks;
	PgraftError error;

	if (node->net != NULL || !pgraft_peers_should_listen(node) || node->now < node->net_retry_at)
		return;

	options = palloc(sizeof(PgraftNetOptions));
	fill_options(node, options);
	memset(&callbacks, 0, sizeof(callbacks));
	callbacks.context = node;
	callbacks.hello = on_hello;
	callbacks.peer_date = pgraft_clocks_hear;
	callbacks.expected_name = on_expected_name;
	callbacks.frame = on_frame;
	callbacks.peer_up = on_peer_up;
	callbacks.peer_down = on_peer_down;
	callbacks.peer_refused = on_peer_refused;
	callbacks.hears_claimant = pgraft_mistaken_hears;
	callbacks.claimant_frame = pgraft_mistaken_received;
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
	publish_certificates(node, options, false);
	pfree(options);
}

void
pgraft_peers_reload(PgraftNode *node)
{
	PgraftNetOptions *options = palloc(sizeof(PgraftNetOptions));
	PgraftError error;

	node->peers_changed = true;
	fill_options(node, options);
	if (node->net == NULL)
		node->net_retry_at = 0;
	else
	{
		pgraft_announce_to_all(node);
		if (pgraft_net_reload_tls(node->net, options, &error) != PGRAFT_OK)
		{
			char	   *cause = pstrdup(error.detail);

			pgraft_error_detail(&error, "%s%sThe member keeps the certificates that it has in use.", cause,
								cause[0] != '\0' ? "  " : "");
			pgraft_report(LOG, &error);
		}
	}
	publish_certificates(node, options, true);
	pfree(options);
}

void
pgraft_peers_refresh(PgraftNode *node)
{
	PgraftNetPeer *peers;
	PgraftAdmission own;
	PgraftError error;
	static bool was_committed = false;
	int			n;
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
	own = pgraft_self_admission(node);
	pgraft_admission_follow_config(&own);
	record_inviter(node, &own);
	pgraft_store_quota_find_smallest(node);
	peers = palloc(sizeof(PgraftNetPeer) * PGRAFT_MAX_PEERS);
	n = pgraft_admission_list_peers(&own, peers);
	for (i = 0; i < n; i++)
		if (pgraft_is_member(node, peers[i].id))
		{
			pgraft_use_initial_endpoint(&peers[i]);
			pgraft_replaced_add_objection(&peers[i]);
		}
	memset(&error, 0, sizeof(error));
	if (pgraft_net_set_peers(node->net, peers, n, &error) != PGRAFT_OK)
		pgraft_report(LOG, &error);
	pfree(peers);
	if (pgraft_ssl_cert_file[0] != '\0')
		pgraft_revoked_restore(node);
}

/* Writes a new inviter to the identity file.  After a failure, the next refresh tries again. */
static void
record_inviter(PgraftNode *node, const PgraftAdmission *own)
{
	struct raft_member recorded = node->identity.inviter;
	PgraftError error;

	memset(&error, 0, sizeof(error));
	if (pgraft_admission_update_inviter(own, &node->identity.inviter) &&
		!pgraft_node_save_identity(node, &error))
	{
		pgraft_report(LOG, &error);
		node->identity.inviter = recorded;
	}
}

/* ----------------------------------------------------------------
 * Handshake
 * ----------------------------------------------------------------
 */

static PgraftHelloStatus
on_hello(void *context, const PgraftFrameHeader *header, const PgraftHello *hello,
		 const char *remote, char *text, size_t text_size)
{
	PgraftNode *node = context;
	PgraftAdmission own = pgraft_self_admission(node);
	PgraftAdmissionResult result = pgraft_admission_check(&own, header, hello, text, text_size);

	(void) remote;
	if (result.is_addressed && node->moved && node->raft == NULL)
		pgraft_moved_on_handshake(node, header);
	if ((result.step == PGRAFT_ADMISSION_RETIRE && retire(node)) ||
		(result.step == PGRAFT_ADMISSION_RETURN && pgraft_takeover_return(node)))
	{
		own = pgraft_self_admission(node);
		result = pgraft_admission_check(&own, header, hello, text, text_size);
	}
	if (result.step == PGRAFT_ADMISSION_JOIN)
		return accept_invitation(node, header, hello, text, text_size);
	if (result.step == PGRAFT_ADMISSION_FOREIGN_CLUSTER &&
		!pgraft_takeover_heard(node, header->from, header->cluster_uid))
		pgraft_record_foreign_peer(node, header->from, header->cluster_uid);
	if (result.status == PGRAFT_HELLO_REPLACED && pgraft_provisional_hears(node, header))
		return PGRAFT_HELLO_BUSY;
	if (result.step == PGRAFT_ADMISSION_QUERY_MEMBERS)
		pgraft_query_who_is(node, header->from);
	if (result.status != PGRAFT_HELLO_OK)
		return result.status;
	return admit_unless_duplicate(node, header, hello, text, text_size);
}

/* Lets a member in, unless the sender is a copy of that member on another server. */
static PgraftHelloStatus
admit_unless_duplicate(PgraftNode *node, const PgraftFrameHeader *header, const PgraftHello *hello,
					   char *text, size_t text_size)
{
	PgraftHelloStatus status = pgraft_net_find_duplicate(node->net, header, hello);

	if (status == PGRAFT_HELLO_OK)
		remember_sender(node, header, hello);
	else
		snprintf(text, text_size, "another server answers at the address of member %u", header->from);
	if (status == PGRAFT_HELLO_DUPLICATE && pgraft_ha_mode)
	{
		pg_atomic_write_u32(&pgraft_ha_shared->duplicate_of, header->from);
		pg_atomic_write_u64(&pgraft_ha_shared->duplicate_heard, (uint64) pgraft_monotonic_ms());
	}
	return status;
}

/* Discards the membership that has ended, so that the member can join again. */
static bool
retire(PgraftNode *node)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	pgraft_service_fail_all(node, "This member was removed from the cluster and is being added again.");
	if (!pgraft_node_retire(node, &error))
	{
		pgraft_node_fail(node, &error, "it could not join again");
		return false;
	}
	node->n_advertised = 0;
	node->n_newcomers = 0;
	return true;
}

static PgraftHelloStatus
accept_invitation(PgraftNode *node, const PgraftFrameHeader *header,
				  const PgraftHello *hello, char *text, size_t text_size)
{
	struct raft_member inviter = pgraft_admission_inviter(header, hello);
	PgraftError error;

	memset(&error, 0, sizeof(error));
	if (!pgraft_node_adopt(node, header->cluster_uid, header->to_incarnation, &inviter, &error))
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
	PgraftAdmission own = pgraft_self_admission(node);

	if (!hello->bulk)
		pgraft_announce_on_handshake(node, header->from, hello->process);
	if (pgraft_admission_remember(&own, header, hello))
		node->peers_changed = true;
}

static int
on_expected_name(void *context, raft_id id, char *name)
{
	PgraftAdmission own = pgraft_self_admission(context);

	return pgraft_admission_expected_name(&own, id, name);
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

	if (node->raft == NULL || !pgraft_release_admits(node, header, payload))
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
			if (!pgraft_marks_may_receive(&node->marks, node->raft, header->from, &message))
				return 0;
			pgraft_moved_record_commit(node, &message);
			if (!pgraft_moved_ignores(node, &message) && !pgraft_replaced_ignores(&message) &&
				!pgraft_rebuild_ignores(node, &message))
				log_refused(node, &message, raft_receive(node->raft, &message));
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
log_refused(PgraftNode *node, const struct raft_message *message, int error)
{
	static raft_time next = 0;

	if (error == RAFT_OK || message->n_entries == 0 || error == RAFT_E_UNKNOWN_MEMBER ||
		node->now < next)
		return;
	next = node->now + LOG_REFUSED_MS;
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
	contact->up_since = node->now;
	contact->refused = contact->is_foreign = false;
	node->members_published = 0;	/* sessions decide by who answers */
	if (node->raft == NULL)
		return;
	pgraft_replaced_answered(node, peer, PGRAFT_HELLO_OK, 0);
	pgraft_announce(node, peer);
	pgraft_rollback_reconnect(node, peer);
	raft_peer_found(node->raft, peer);
	pgraft_service_peer_changed(node, peer);
}

static void
on_peer_down(void *context, raft_id peer, int refused)
{
	PgraftNode *node = context;
	PgraftPeerContact *contact = pgraft_contact(node, peer);

	if (contact->up)
	{
		contact->last_up = node->now;
		node->members_published = 0;
	}
	contact->up = false;
	contact->refused = refused != 0;
	if (node->raft == NULL)
		return;
	pgraft_rollback_reconnect(node, peer);
	if (refused)
		raft_peer_lost(node->raft, peer);
	pgraft_service_peer_changed(node, peer);
}

static void
on_peer_refused(void *context, raft_id peer, PgraftHelloStatus status, raft_u64 cluster_uid)
{
	static const char *const reasons[] = {
		"", "it belongs to another cluster", "it is another member",
		"it has no state and is inactive", "this member was removed from the cluster",
		"it is not able to take part now", "it must first check the identity of this member",
		"another server runs with this member's identity",
		"it belongs to another cluster, which \"pgraftctl recover\" or a takeover created from this one"
	};
	PgraftNode *node = context;
	PgraftPeerContact *contact = pgraft_contact(node, peer);
	PgraftAdmission own = pgraft_self_admission(node);

	if (!contact->refused && status >= 0 && status < (int) lengthof(reasons))
		ereport(LOG,
				(errmsg("member %u refused the connection: %s", peer, reasons[status]),
				 status == PGRAFT_HELLO_BLANK ?
				 errhint("If it lost its state, remove it and add it again.") : 0));
	contact->up = false;
	contact->refused = true;
	contact->is_foreign = (status == PGRAFT_HELLO_WRONG_CLUSTER || status == PGRAFT_HELLO_REPLACED) &&
		!pgraft_takeover_wins(node->identity.cluster_uid, cluster_uid);
	if ((status == PGRAFT_HELLO_WRONG_CLUSTER || status == PGRAFT_HELLO_REPLACED) &&
		pgraft_takeover_heard(node, peer, cluster_uid))
		return;
	pgraft_replaced_answered(node, peer, status, cluster_uid);
	if (status == PGRAFT_HELLO_WRONG_CLUSTER || status == PGRAFT_HELLO_REPLACED)
		pgraft_record_foreign_peer(node, peer, cluster_uid);
	if (status == PGRAFT_HELLO_DUPLICATE && node->raft != NULL)
		node->is_copy = true;
	if (pgraft_admission_confirms_removal(&own, peer, status))
		raft_told_removed(node->raft, peer);
}

static void
on_log(void *context, PgraftNetLogLevel level, const char *message)
{
	(void) context;
	ereport(level == PGRAFT_NET_DEBUG ? DEBUG1 : LOG,
			(errmsg_internal("pgraft: %s", message)));
}
