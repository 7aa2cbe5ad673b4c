/*-------------------------------------------------------------------------
 *
 * prober.c
 *	  A thread that tries the PostgreSQL ports of the other members, and checks whether this
 *	  server's disks are full.  Both can block, so the event loop only reads the results.
 *
 * A probe is half of a TCP handshake: it is reset before its last packet is sent.  So the other
 * postmaster accepts nothing, forks nothing and logs nothing.  Members with a Unix socket as
 * their address are not probed.  A port also counts as missed if a real login and replication fail there.
 *
 * For a host name, the first address that answers is published, so that replication can follow it.
 *
 * The thread calls no PostgreSQL code.  All that it shares with the loop is behind one mutex.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/prober.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include "storage/spin.h"

#include "pgraft/settings.h"
#include "pgraft/thread.h"

#include "internal.h"

#define CALM_MS 2000			/* between two rounds */
#define ALARMED_MS 200
#define QUOTA_ROUNDS 5			/* reading quotas takes many system calls */
#define LEAST_WAIT_MS 500		/* for an answer; longer with a long election
								 * timeout */
#define RESOLVE_MS 30000		/* a host name is looked up again */
#define RESOLVE_MISSED_MS 2000	/* sooner if its port does not answer */
#define MAX_ADDRESSES 4			/* of one host name */

typedef struct Target
{
	uint32		id;				/* 0 = this slot is free */
	uint32		port;
	char		host[PGRAFT_HA_HOST_SIZE];
	uint64		serial;			/* changes with the three above */
	raft_time	tried_at;		/* when its last probe ended */
	raft_time	missed_since;
	PgraftHostAddress working;
} Target;

/* The thread's own. */
typedef struct Probe
{
	Target		target;
	struct addrinfo *addresses;
	uint64		resolved_serial;
	raft_time	resolved_at;
	bool		tried;
	int			n_addresses;
	uint8		reached;		/* a bit for each address */
} Probe;

static void aim(Target *target, PgraftNet *net, const PgraftHaMember *member);
static void publish_addresses(void);
static void *run(void *arg);
static void run_round(Probe *probes, int wait_ms);
static void record_address(Target *target, const Probe *probe);
static void resolve(Probe *probe, raft_time now);
static int	begin_connecting(Probe *probe, const struct addrinfo *address);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t wake;
static bool started = false;
static Target targets[RAFT_MAX_MEMBERS];	/* in the order of the policy's
											 * peers */
static bool has_new_address = true;
static bool hurries = false;
static raft_time full_since = 0;
static bool consensus_disk_is_full = false;
static char consensus_directory[MAXPGPATH]; /* set before the thread starts */

/* ----------------------------------------------------------------
 * The event loop
 * ----------------------------------------------------------------
 */

/* Only members whose consensus worker is connected are probed, so a restart is not a failure. */
void
pgraft_prober_observe(PgraftNet *net, PgraftPolicyInput *input)
{
	raft_time	fresh = 2 * CALM_MS + input->election_timeout;
	pthread_t	thread;
	int			i;

	if (!started)
	{
		strlcpy(consensus_directory, pgraft_storage_directory(), sizeof(consensus_directory));
		if (!pgraft_condition_init(&wake) || pgraft_thread_start(&thread, run, NULL) != 0)
			ereport(ERROR,
					(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
					 errmsg("could not start the thread that probes other members")));
		started = true;
	}
	pthread_mutex_lock(&lock);
	for (i = 0; i < RAFT_MAX_MEMBERS; i++)
	{
		PgraftPolicyPeer *peer = &input->peers[i];
		Target	   *target = &targets[i];

		aim(target, net, i < input->n_peers && peer->up ?
			pgraft_ha_known_member(input->document, peer->id) : NULL);
		peer->port_tried = target->tried_at != 0 && input->now < target->tried_at + fresh;
		peer->port_missed_since = peer->port_tried ? target->missed_since : 0;
		if (peer->port_tried && peer->port_missed_since == 0 && peer->id == input->server.cut_off_from)
			peer->port_missed_since = input->server.cut_off_since;
	}
	if (has_new_address && pgraft_ha_shared != NULL)
		publish_addresses();
	input->server.full_since = full_since;
	input->server.consensus_disk_is_full = consensus_disk_is_full;
	pthread_mutex_unlock(&lock);
}

/*
 * Aims a target at a member, or at nobody if that is NULL.  Call it under the lock.  A hint that has led to
 * the member's consensus port also leads to its PostgreSQL port.
 */
static void
aim(Target *target, PgraftNet *net, const PgraftHaMember *member)
{
	const char *host = NULL;

	if (member != NULL && (member->host[0] == '/' || member->host[0] == '@'))
		member = NULL;
	if (member != NULL && net != NULL)
		host = pgraft_net_hinted_address(net, member->id, member->host);
	if (host == NULL)
		host = member != NULL ? member->host : "";
	if (member == NULL ? target->id == 0 :
		target->id == member->id && target->port == member->port && strcmp(target->host, host) == 0)
		return;
	target->id = member != NULL ? member->id : 0;
	target->port = member != NULL ? member->port : 0;
	strlcpy(target->host, host, sizeof(target->host));
	target->serial++;
	target->tried_at = target->missed_since = 0;
	memset(&target->working, 0, sizeof(target->working));
	strlcpy(target->working.host, member != NULL ? member->host : "", sizeof(target->working.host));
	has_new_address = true;
	pthread_cond_signal(&wake);
}

/* Copies the addresses that work to shared memory.  Call it under the lock. */
static void
publish_addresses(void)
{
	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	for (int i = 0; i < RAFT_MAX_MEMBERS; i++)
		pgraft_ha_shared->probed_addresses[i] = targets[i].working;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);
	has_new_address = false;
}

void
pgraft_prober_hurry(bool hurry)
{
	if (hurry == hurries)
		return;
	pthread_mutex_lock(&lock);
	hurries = hurry;
	pthread_cond_signal(&wake);
	pthread_mutex_unlock(&lock);
}

/* ----------------------------------------------------------------
 * The thread
 * ----------------------------------------------------------------
 */

/* Ends with the process.  The two settings that it reads never change. */
static void *
run(void *arg)
{
	static Probe probes[RAFT_MAX_MEMBERS];
	unsigned int rounds = 0;

	pthread_mutex_lock(&lock);
	for (;;)
	{
		raft_time	began = pgraft_monotonic_ms();
		struct timespec until;
		bool		counts_quotas = full_since != 0 || consensus_disk_is_full || rounds++ % QUOTA_ROUNDS == 0;
		bool		full;
		bool		consensus_full;
		int			i;

		for (i = 0; i < RAFT_MAX_MEMBERS; i++)
			probes[i].target = targets[i];
		pthread_mutex_unlock(&lock);
		full = pgraft_ha_mode && pgraft_has_full_disk(counts_quotas);
		consensus_full = pgraft_ha_mode && pgraft_disk_is_full(consensus_directory, counts_quotas);
		run_round(probes, Max(LEAST_WAIT_MS, pgraft_election_timeout / 2));
		pthread_mutex_lock(&lock);
		full_since = !full ? 0 : full_since != 0 ? full_since : began;
		consensus_disk_is_full = consensus_full;
		for (i = 0; i < RAFT_MAX_MEMBERS; i++)
		{
			if (!probes[i].tried || probes[i].target.serial != targets[i].serial)
				continue;
			targets[i].tried_at = pgraft_monotonic_ms();
			if (probes[i].reached || targets[i].missed_since == 0)
				targets[i].missed_since = probes[i].reached ? 0 : began;
			record_address(&targets[i], &probes[i]);
		}
		pgraft_deadline_after(&until, hurries ? ALARMED_MS : CALM_MS);
		(void) pthread_cond_timedwait(&wake, &lock, &until);
	}
	return arg;
}

/* Tries all addresses of all targets at once.  The others of a reached target get only a short time. */
static void
run_round(Probe *probes, int wait_ms)
{
	struct pollfd sockets[RAFT_MAX_MEMBERS * MAX_ADDRESSES];
	Probe	   *owners[RAFT_MAX_MEMBERS * MAX_ADDRESSES];
	int			numbers[RAFT_MAX_MEMBERS * MAX_ADDRESSES];
	raft_time	now = pgraft_monotonic_ms();
	raft_time	began;
	int			n = 0;
	int			i;

	for (i = 0; i < RAFT_MAX_MEMBERS; i++)
		resolve(&probes[i], now);
	for (i = 0; i < RAFT_MAX_MEMBERS; i++)
	{
		const struct addrinfo *address = probes[i].addresses;
		int			j;

		for (j = 0; address != NULL && j < MAX_ADDRESSES; j++, address = address->ai_next)
		{
			sockets[n].fd = begin_connecting(&probes[i], address);
			sockets[n].events = POLLOUT;
			owners[n] = &probes[i];
			numbers[n] = j;
			probes[i].n_addresses = j + 1;
			n += sockets[n].fd >= 0;
		}
	}
	began = pgraft_monotonic_ms();
	while (n > 0)
	{
		int			waited = (int) (pgraft_monotonic_ms() - began);
		int			limit = waited < LEAST_WAIT_MS ? LEAST_WAIT_MS : wait_ms;

		if (poll(sockets, (nfds_t) n, Max(limit - waited, 0)) < 0)
			continue;
		for (i = 0; i < n; i++)
			owners[i]->reached |= (sockets[i].revents == POLLOUT) << numbers[i];
		waited = (int) (pgraft_monotonic_ms() - began);
		for (i = n - 1; i >= 0; i--)
		{
			if (sockets[i].revents == 0 && waited < (owners[i]->reached ? LEAST_WAIT_MS : wait_ms))
				continue;
			close(sockets[i].fd);
			sockets[i] = sockets[--n];
			owners[i] = owners[n];
			numbers[i] = numbers[n];
		}
	}
}

/* Stores the first address that has answered, unless that is the host itself.  Call it under the lock. */
static void
record_address(Target *target, const Probe *probe)
{
	const struct addrinfo *first = probe->addresses;
	char		address[PGRAFT_NUMERIC_ADDRESS_SIZE];
	bool		is_needed;

	for (int i = 0; first != NULL && (probe->reached & 1 << i) == 0; i++)
		first = i + 1 < MAX_ADDRESSES ? first->ai_next : NULL;
	if (first == NULL ||
		getnameinfo(first->ai_addr, first->ai_addrlen, address, sizeof(address), NULL, 0, NI_NUMERICHOST) ||
		strcmp(address, target->working.host) == 0)
		address[0] = '\0';
	is_needed = address[0] != '\0' &&
		(probe->reached != (1 << probe->n_addresses) - 1 || strcmp(target->host, target->working.host) != 0);
	has_new_address |= is_needed != target->working.is_needed ||
		strcmp(address, target->working.address) != 0;
	strlcpy(target->working.address, address, sizeof(address));
	target->working.is_needed = is_needed;
}

/*
 * Begins a round for that probe.  While a name cannot be resolved, its last addresses are tried:
 * an outage of DNS says nothing of the member.  Without any, its port is not reached.
 */
static void
resolve(Probe *probe, raft_time now)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	bool		is_new = probe->resolved_serial != probe->target.serial;
	struct addrinfo *found;
	char		port[16];

	if (is_new || now - probe->resolved_at >= (probe->reached ? RESOLVE_MS : RESOLVE_MISSED_MS))
	{
		snprintf(port, sizeof(port), "%u", probe->target.port);
		if (probe->target.id == 0 || getaddrinfo(probe->target.host, port, &hints, &found) != 0)
			found = NULL;
		if (is_new || found != NULL)
		{
			if (probe->addresses != NULL)
				freeaddrinfo(probe->addresses);
			probe->addresses = found;
		}
		probe->resolved_serial = probe->target.serial;
		probe->resolved_at = now;
	}
	probe->tried = probe->target.id != 0 && probe->addresses == NULL;
	probe->reached = 0;
}

/* Returns the socket, or -1.  A lack of sockets here says nothing of the other member. */
static int
begin_connecting(Probe *probe, const struct addrinfo *address)
{
	static const struct linger reset = {1, 0};
	static const int off = 0;
	int			fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -1;
	probe->tried = true;
	(void) setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	(void) setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof(off));
	if (connect(fd, address->ai_addr, address->ai_addrlen) == 0 || errno == EINPROGRESS)
		return fd;
	close(fd);
	return -1;
}
