/*-------------------------------------------------------------------------
 *
 * revocation.c
 *	  Knows whether the certificate that a peer has last shown is revoked.
 *
 * The result must not depend on a connection, which a stolen machine can avoid.  So each peer's
 * chain is kept, and checked again against each new revocation list.  The host stores the chains over a
 * restart.  Only a list makes a peer revoked: neither a date nor a missing CA does.
 *
 * A handshake that fails proves no key, and revoked certificates are not secret.  So such a
 * handshake counts only if this member has dialed the peer's address.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/revocation.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "net_internal.h"
#include "tls_internal.h"

static char *encode_chain(const PgraftCertificates *chain);
static void check_peer_revocation(PgraftPeer *peer);

void
pgraft_revocation_record(PgraftPeer *peer, PgraftConn *conn)
{
	PgraftCertificates *chain = conn->ssl != NULL ? SSL_get0_verified_chain(conn->ssl) : NULL;
	char		found[PGRAFT_TLS_LABEL_SIZE];
	char	   *text;

	if (sk_X509_num(chain) < 1 || conn->incarnation != peer->config.incarnation ||
		!pgraft_verify_name(sk_X509_value(chain, 0), peer->config.name, found, sizeof(found)))
		return;
	text = encode_chain(chain);
	if (text == NULL || (peer->chain != NULL && strcmp(text, peer->chain) == 0))
	{
		free(text);
		return;
	}
	free(peer->chain);
	peer->chain = text;
	peer->chain_is_new = true;
	check_peer_revocation(peer);
}

void
pgraft_revocation_forget(PgraftPeer *peer)
{
	free(peer->chain);
	peer->chain = NULL;
	peer->chain_is_new = peer->is_revoked = false;
}

void
pgraft_revocation_check_all(PgraftNet *net)
{
	PgraftPeer *peer;

	for (peer = net->peers; peer != NULL; peer = peer->next)
		check_peer_revocation(peer);
}

/* An open connection has a certificate that is not revoked, whatever another server has shown. */
bool
pgraft_net_is_revoked(PgraftNet *net, raft_id id)
{
	const PgraftPeer *peer = pgraft_peer_find(net, id);

	return peer != NULL && peer->is_revoked && (peer->main == NULL || peer->main->state != CONN_OPEN);
}

const char *
pgraft_net_take_new_chain(PgraftNet *net, raft_id id)
{
	PgraftPeer *peer = pgraft_peer_find(net, id);

	if (peer == NULL || !peer->chain_is_new)
		return NULL;
	peer->chain_is_new = false;
	return peer->chain;
}

void
pgraft_net_restore_chain(PgraftNet *net, raft_id id, const char *chain)
{
	PgraftPeer *peer = pgraft_peer_find(net, id);

	if (peer == NULL || peer->chain != NULL)
		return;
	peer->chain = strdup(chain);
	check_peer_revocation(peer);
}

/* Returns the chain in PEM, from malloc().  NULL = out of memory. */
static char *
encode_chain(const PgraftCertificates *chain)
{
	BIO		   *output = BIO_new(BIO_s_mem());
	bool		written = output != NULL;
	char	   *data = NULL;
	long		length;
	int			i;

	for (i = 0; written && i < sk_X509_num(chain); i++)
		written = PEM_write_bio_X509(output, sk_X509_value(chain, i)) == 1;
	length = written ? BIO_get_mem_data(output, &data) : 0;
	data = length > 0 ? strndup(data, (size_t) length) : NULL;
	BIO_free(output);
	ERR_clear_error();
	return data;
}

static void
check_peer_revocation(PgraftPeer *peer)
{
	peer->is_revoked = peer->chain != NULL && peer->net->tls != NULL &&
		pgraft_verify_is_revoked(peer->net->tls, peer->chain);
}
