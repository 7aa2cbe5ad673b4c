/*-------------------------------------------------------------------------
 *
 * hba_networks.c
 *	  Turns the address field of a rule into networks, which is all that PgBouncer understands.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hba/hba_networks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>

#include "libpq/hba.h"
#include "libpq/ifaddr.h"
#include "port/pg_bitutils.h"

#include "pgraft/client_filter.h"

/* The state of a walk through this machine's network interfaces. */
typedef struct Interfaces
{
	bool		whole_network;
	List	   *networks;
} Interfaces;

static void add_interface(struct sockaddr *address, struct sockaddr *netmask, void *arg);
static List *add_network(List *networks, const void *address, const void *netmask);
static const uint8 *bytes_of(const void *address, int family);
static int	size_of(int family);

bool
pgraft_networks_of_rule(const HbaLine *rule, List **networks)
{
	Interfaces	interfaces = {rule->ip_cmp_method == ipCmpSameNet, NIL};

	*networks = NIL;
	if (rule->ip_cmp_method == ipCmpAll)
		*networks = pgraft_all_networks();
	else if (rule->ip_cmp_method != ipCmpMask)
	{
		if (pg_foreach_ifaddr(add_interface, &interfaces) < 0)
			return false;
		*networks = interfaces.networks;
	}
	else if (rule->hostname == NULL)
		*networks = add_network(NIL, &rule->addr, &rule->mask);
	else if (pg_strcasecmp(rule->hostname, "localhost") == 0)
		*networks = pgraft_localhost_networks();
	else
		return false;
	return true;
}

/* Adds an interface's network, or only its address. */
static void
add_interface(struct sockaddr *address, struct sockaddr *netmask, void *arg)
{
	Interfaces *interfaces = arg;

	interfaces->networks = add_network(interfaces->networks, address,
									   interfaces->whole_network ? netmask : NULL);
}

/*
 * Appends the network of two socket addresses.  Without a mask it is one host.  PostgreSQL ignores the bits
 * outside the mask, but with them PgBouncer would match nothing.
 */
static List *
add_network(List *networks, const void *address, const void *netmask)
{
	PgraftNetwork *network = palloc0(sizeof(PgraftNetwork));

	network->family = ((const struct sockaddr *) address)->sa_family;
	for (int i = 0; i < size_of(network->family); i++)
	{
		network->mask[i] = netmask != NULL ? bytes_of(netmask, network->family)[i] : PG_UINT8_MAX;
		network->address[i] = bytes_of(address, network->family)[i] & network->mask[i];
	}
	return size_of(network->family) > 0 ? lappend(networks, network) : networks;
}

List *
pgraft_all_networks(void)
{
	static PgraftNetwork all[] = {{.family = AF_INET}, {.family = AF_INET6}};

	return list_make2(&all[0], &all[1]);
}

List *
pgraft_localhost_networks(void)
{
	struct sockaddr_in ipv4 = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};

	return add_network(add_network(NIL, &ipv4, NULL), &ipv6, NULL);
}

bool
pgraft_networks_contain(const List *networks, const struct sockaddr_storage *address)
{
	ListCell   *cell;

	foreach(cell, networks)
	{
		const PgraftNetwork *network = lfirst(cell);
		bool		matches = network->family == address->ss_family;

		for (int i = 0; i < size_of(network->family) && matches; i++)
			matches = (bytes_of(address, network->family)[i] & network->mask[i]) == network->address[i];
		if (matches)
			return true;
	}
	return false;
}

/* A mask with gaps has no prefix length. */
char *
pgraft_network_text(const PgraftNetwork *network)
{
	char		address[INET6_ADDRSTRLEN];
	char		mask[INET6_ADDRSTRLEN];
	int			bits = (int) pg_popcount((const char *) network->mask, sizeof(network->mask));

	(void) inet_ntop(network->family, network->address, address, sizeof(address));
	(void) inet_ntop(network->family, network->mask, mask, sizeof(mask));
	for (int bit = 0; bit < bits; bit++)
		if ((network->mask[bit / BITS_PER_BYTE] & (HIGHBIT >> bit % BITS_PER_BYTE)) == 0)
			return psprintf("%s %s", address, mask);
	return psprintf("%s/%d", address, bits);
}

/* Returns the IP address within a socket address. */
static const uint8 *
bytes_of(const void *address, int family)
{
	return family == AF_INET ? (const uint8 *) &((const struct sockaddr_in *) address)->sin_addr :
		(const uint8 *) &((const struct sockaddr_in6 *) address)->sin6_addr;
}

/* Returns the number of bytes of an IP address, or 0 for another family. */
static int
size_of(int family)
{
	return family == AF_INET ? sizeof(struct in_addr) : family == AF_INET6 ? sizeof(struct in6_addr) : 0;
}
