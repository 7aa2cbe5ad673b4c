/*-------------------------------------------------------------------------
 *
 * virtual_ip.c
 *	  Finds out whether keepalived has assigned the virtual IP to this machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/proxy/virtual_ip.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>

#include "proxy/virtual_ip.h"

#define CHECK_MS 1000

static bool is_assigned(void);

static const char *const plain_name = CTL_PROXY_SESSION;
static char *holder_name = NULL;
static struct addrinfo *virtual_ip = NULL;

bool
ctl_set_virtual_ip(const char *text)
{
	struct addrinfo hints = {.ai_flags = AI_NUMERICHOST};

	holder_name = psprintf(CTL_HOLDER_PREFIX "%s", text);
	return getaddrinfo(text, NULL, &hints, &virtual_ip) == 0;
}

const char *
ctl_proxy_session_name(int64 now)
{
	static int64 due = 0;
	static bool holds = false;

	if (virtual_ip != NULL && now >= due)
	{
		holds = is_assigned();
		due = now + CHECK_MS;
	}
	return holds ? holder_name : plain_name;
}

/* Returns whether an interface has the address.  A bind() would not tell, because of ip_nonlocal_bind. */
static bool
is_assigned(void)
{
	bool		is_ipv4 = virtual_ip->ai_family == AF_INET;
	size_t		offset = is_ipv4 ? offsetof(struct sockaddr_in, sin_addr) :
		offsetof(struct sockaddr_in6, sin6_addr);
	size_t		length = is_ipv4 ? sizeof(struct in_addr) : sizeof(struct in6_addr);
	struct ifaddrs *all;
	bool		found = false;

	if (getifaddrs(&all) != 0)
		return false;
	for (const struct ifaddrs *one = all; one != NULL && !found; one = one->ifa_next)
		found = one->ifa_addr != NULL && one->ifa_addr->sa_family == virtual_ip->ai_family &&
			memcmp((char *) one->ifa_addr + offset, (char *) virtual_ip->ai_addr + offset, length) == 0;
	freeifaddrs(all);
	return found;
}
