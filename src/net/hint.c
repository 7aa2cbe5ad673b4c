/*-------------------------------------------------------------------------
 *
 * hint.c
 *	  Address hints: finds a peer whose host name has a new address before the name servers do.
 *
 * A hint is a host name and an address.  A member gives one for its own name, and one for each name at
 * which it reaches another member.  If the receiver's resolver lacks that address, peer.c dials it in a
 * round of its own, after a round with the name has failed.  TLS and the handshake are as everywhere.
 *
 * A member names its own address only if its own resolver gives that address for its name, and cannot have
 * made the answer up.  So a copy of a machine is not dialed unless somebody has pointed the name at it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/net/hint.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <netdb.h>
#include <strings.h>
#include <unistd.h>

#include "net_internal.h"

#define HINT_ROUNDS 20			/* failed rounds after which a hint is dropped */

static bool is_listed(const PgraftPeer *peer, const PgraftAddress *address);
static bool is_own(const PgraftNet *net, const char *text);
static bool is_machine_name(const char *name);
static size_t put(char *buffer, size_t length, const char *host, const char *address);

void
pgraft_hint_set(PgraftPeer *peer, const PgraftAddress *address)
{
	if (!pgraft_address_equal(&peer->hint, address))
		peer->hint_stood = false;
	peer->hint = *address;
	peer->hint_rounds = HINT_ROUNDS;
}

bool
pgraft_hint_is_news(const PgraftPeer *peer)
{
	return peer->hint_rounds > 0 && peer->is_name && !peer->at_other && !is_listed(peer, &peer->hint);
}

bool
pgraft_hint_is_in_use(const PgraftPeer *peer)
{
	return pgraft_hint_address(peer) != NULL && !is_listed(peer, &peer->main->address);
}

const char *
pgraft_hint_address(const PgraftPeer *peer)
{
	return peer->is_name && !peer->at_other && peer->main != NULL && peer->main->state == CONN_OPEN ?
		peer->main->remote : NULL;
}

const char *
pgraft_net_hinted_address(PgraftNet *net, raft_id id, const char *host)
{
	const PgraftPeer *peer = pgraft_peer_find(net, id);

	return peer != NULL && strcmp(peer->config.address, host) == 0 && pgraft_hint_is_in_use(peer) ?
		peer->main->remote : NULL;
}

size_t
pgraft_net_write_hints(PgraftNet *net, raft_id to, char *buffer)
{
	const PgraftPeer *receiver = pgraft_peer_find(net, to);
	PgraftAddress local = {.length = sizeof(local.addr)};
	char		text[REMOTE_TEXT_SIZE];
	size_t		length = 0;

	if (receiver != NULL && receiver->main != NULL &&
		getsockname(receiver->main->fd, (struct sockaddr *) &local.addr, &local.length) == 0)
	{
		pgraft_address_text((struct sockaddr *) &local.addr, local.length, text, sizeof(text));
		if (is_own(net, text) && !is_machine_name(net->self.address))
			length = put(buffer, length, net->self.address, text);
	}
	for (const PgraftPeer *peer = net->peers; peer != NULL; peer = peer->next)
		if (peer != receiver && pgraft_hint_address(peer) != NULL)
			length = put(buffer, length, peer->config.address, peer->main->remote);
	return length;
}

bool
pgraft_hint_take(PgraftPeer *peer, const char *hints, size_t length)
{
	const char *end = hints + length;

	if (length == 0 || end[-1] != '\0')
		return false;
	while (hints < end)
	{
		const char *text = hints + strlen(hints) + 1;
		PgraftAddress address;
		int			n;

		if (text == end)
			break;
		if (strcmp(hints, peer->config.address) == 0 &&
			pgraft_resolve_now(text, peer->config.port, AI_NUMERICHOST, &address, 1, &n) == 0)
		{
			pgraft_hint_set(peer, &address);
			return pgraft_hint_is_news(peer);
		}
		hints = text + strlen(text) + 1;
	}
	return false;
}

/* Returns whether the last answer for the peer's name has this address. */
static bool
is_listed(const PgraftPeer *peer, const PgraftAddress *address)
{
	for (int i = 0; i < peer->n_addresses; i++)
		if (pgraft_address_equal(&peer->addresses[i], address))
			return true;
	return false;
}

/* Returns whether this member's own name had this numeric address when the member started. */
static bool
is_own(const PgraftNet *net, const char *text)
{
	for (int i = 0; i < net->own.n_addresses; i++)
	{
		const PgraftAddress *address = &net->own.addresses[i];
		char		own[REMOTE_TEXT_SIZE];

		pgraft_address_text((const struct sockaddr *) &address->addr, address->length, own, sizeof(own));
		if (strcmp(own, text) == 0)
			return true;
	}
	return false;
}

/*
 * Returns whether this is the machine's host name, its first label, or that with ".local".  systemd-resolved
 * and nss-myhostname resolve those to the machine's own addresses, also on a copy of the machine.
 */
static bool
is_machine_name(const char *name)
{
	char		machine[RAFT_ADDRESS_SIZE] = "";
	size_t		label;

	if (gethostname(machine, sizeof(machine) - 1) != 0)
		return true;
	label = strcspn(machine, ".");
	return strncasecmp(name, machine, label) == 0 &&
		(name[label] == '\0' || strcasecmp(name + label, ".local") == 0 || strcasecmp(name, machine) == 0);
}

/* Appends a hint to `length` bytes of hints, if it fits.  Returns their new length. */
static size_t
put(char *buffer, size_t length, const char *host, const char *address)
{
	size_t		host_size = strlen(host) + 1;
	size_t		address_size = strlen(address) + 1;

	if (length + host_size + address_size > PGRAFT_HINTS_BYTES)
		return length;
	memcpy(buffer + length, host, host_size);
	memcpy(buffer + length + host_size, address, address_size);
	return length + host_size + address_size;
}
