/*-------------------------------------------------------------------------
 *
 * test_net_hints.c
 *	  Address hints: a member is found at a new address, and a copy does not displace the original.
 *
 * Member 1 knows member 2 as "localhost".  Member 3's place is taken by a second process of member 2.
 * Each process listens on the same port of one of the addresses 127.0.0.x.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "test_net_fixture.h"

#define HINT(address) pgraft_net_take_hints(members[1].net, 2, "localhost\0" address, sizeof("localhost\0" address))

static const raft_id to_first[] = {1, 0};
static const char *machine_name = "local";

/* Replaces the function of the C library. */
int
gethostname(char *name, size_t length)
{
	strlcpy(name, machine_name, length);
	return 0;
}

/* Replaces the variant that _FORTIFY_SOURCE calls in a build with sanitizers. */
extern int	__gethostname_chk(char *name, size_t length, size_t size);

int
__gethostname_chk(char *name, size_t length, size_t size)
{
	strlcpy(name, machine_name, Min(length, size));
	return 0;
}

/* Starts a process of member 2 in this place, and lets it dial member 1. */
static void
start_process(raft_id place, const char *address)
{
	unsigned int port = members[2].options.listen_port;

	member_defaults(place);
	if (place != 2)
		members[place].options.self = members[2].options.self;
	members[place].options.self.process = 2000 + place;
	members[place].options.listen_port = port;
	strlcpy(members[place].options.self.address, "localhost", RAFT_ADDRESS_SIZE);
	strlcpy(members[place].options.listen_address, address, RAFT_ADDRESS_SIZE);
	if (member_start(place, NULL) != PGRAFT_OK)
	{
		printf("Bail out!  cannot listen on %s\n", address);
		exit(1);
	}
	dial_peers(place, to_first);
}

/* Starts member 1, and member 2 at this address. */
static void
start_both(const char *address)
{
	PgraftNetPeer peer;

	start_cluster(2);
	member_stop(2);
	members[1].detects_duplicates = true;
	start_process(2, address);
	describe_peer(2, &peer);
	strlcpy(peer.address, "localhost", sizeof(peer.address));
	(void) pgraft_net_set_peers(members[1].net, &peer, 1, NULL);
}

static bool
is_at(const char *address)
{
	return strcmp(stats_of(1, 2).address, address) == 0;
}

static bool
is_refused(raft_id place, PgraftHelloStatus status)
{
	return members[place].n_hello_refused[1] > 0 && members[place].hello_refused_status == status;
}

static void
test_new_address(void)
{
	int			refusals;

	start_both("127.0.0.2");
	ok(UNTIL(is_connected(2, 1) && stats_of(1, 2).connect_failures > 0), "a member with a new address is not found without a hint");
	pgraft_net_take_hints(members[1].net, 2, "localhost", sizeof("localhost"));
	pgraft_net_take_hints(members[1].net, 2, "localhost\0" "127.0.0.2", sizeof("localhost\0" "127.0.0.2") - 1);
	HINT("localhost");
	pgraft_net_take_hints(members[1].net, 3, "localhost\0" "127.0.0.2", sizeof("localhost\0" "127.0.0.2"));
	is_u64(pgraft_peer_find(members[1].net, 2)->hint_rounds, 0,
		   "malformed hints, and those of others about a peer that speaks for itself, are ignored");
	HINT("127.0.0.2");
	ok(UNTIL(is_at("127.0.0.2")) && stats_of(1, 2).is_hinted, "a hint leads to a member with a new address");
	refusals = members[1].n_refused[2];
	member_stop(2);
	ok(UNTIL(members[1].n_refused[2] > refusals), "the death of a member that was found by a hint is detected");
	advance(30000);
	is_u64(pgraft_peer_find(members[1].net, 2)->hint_rounds, 0, "a hint that leads nowhere is dropped");
	stop_all();
}

/* Each prefix has a buffer of its exact size, so that a sanitizer sees any read beyond it. */
static void
test_truncated_hints(void)
{
	static const char hints[] = "other\0" "127.0.0.4\0" "localhost\0" "127.0.0.256\0" "localhost\0" "127.0.0.2";
	const PgraftPeer *peer;

	start_both("127.0.0.2");
	peer = pgraft_peer_find(members[1].net, 2);
	for (size_t length = 1; length < sizeof(hints); length++)
	{
		char	   *prefix = malloc(length);

		memcpy(prefix, hints, length);
		pgraft_net_take_hints(members[1].net, 2, prefix, length);
		free(prefix);
	}
	is_u64(peer->hint_rounds, 0, "hints that are truncated, invalid or for another name are ignored");
	pgraft_net_take_hints(members[1].net, 2, hints, sizeof(hints));
	ok(UNTIL(is_at("127.0.0.2")), "a valid hint is used after ones that are ignored");
	stop_all();
}

static void
test_own_hint(void)
{
	static const char expected[] = "localhost\0" "127.0.0.1";
	char		hints[PGRAFT_HINTS_BYTES];

	start_both("127.0.0.1");
	ok(UNTIL(is_connected(2, 1) && pgraft_net_write_hints(members[2].net, 1, hints) == sizeof(expected)) &&
	   memcmp(hints, expected, sizeof(expected)) == 0, "a member gives a hint for its own name");
	ok(UNTIL(is_at("127.0.0.1")) && !stats_of(1, 2).is_hinted, "an address that the resolver gives is not marked as a hint");
	is_u64(pgraft_net_write_hints(members[1].net, 2, hints), 0, "a member without a host name gives no hint for itself");
	machine_name = "LocalHost";
	is_u64(pgraft_net_write_hints(members[2].net, 1, hints), 0, "nor does one whose name is that of its machine, which a copy has, too");
	machine_name = "localhost.example.com";
	is_u64(pgraft_net_write_hints(members[2].net, 1, hints), 0, "nor one whose name is the first label of that");
	machine_name = "local";
	stop_all();
}

static void
test_copy_gives_hint(void)
{
	start_both("127.0.0.1");
	ok(UNTIL(is_at("127.0.0.1")), "the original is connected by its name");
	start_process(3, "127.0.0.3");
	HINT("127.0.0.3");
	ok(UNTIL(is_refused(3, PGRAFT_HELLO_DUPLICATE)), "a copy that gives a hint is told that it is a copy");
	member_stop(2);
	advance(5000);
	is_u64(members[3].n_hello, 0, "the hint of a copy is not dialed after the original has stopped");
	stop_all();
}

static void
test_second_process(const char *address, bool is_original)
{
	start_both("127.0.0.2");
	HINT("127.0.0.2");
	ok(UNTIL(is_at("127.0.0.2")), "a first process is found by its hint");
	start_process(3, address);
	if (is_original)
	{
		ok(UNTIL(is_at("127.0.0.1") && is_refused(2, PGRAFT_HELLO_DUPLICATE)),
		   "the process at the member's address displaces one that was found by a hint");
		ok(UNTIL(is_connected(3, 1)) && !is_refused(3, PGRAFT_HELLO_DUPLICATE), "the process at the member's address is let in");
	}
	else
	{
		unsigned long connects = stats_of(1, 2).connects;

		HINT("127.0.0.3");
		ok(UNTIL(members[3].n_hello_refused[1] >= 2) && is_refused(3, PGRAFT_HELLO_BUSY),
		   "a second process that is not at the member's address has to wait");
		ok(is_at("127.0.0.2") && stats_of(1, 2).connects == connects && UNTIL(is_connected(2, 1)),
		   "a second process does not displace one that was found by a hint");
	}
	stop_all();
}

int
main(void)
{
	signal(SIGPIPE, SIG_IGN);
	test_new_address();
	test_truncated_hints();
	test_own_hint();
	test_copy_gives_hint();
	test_second_process("127.0.0.1", true);
	test_second_process("127.0.0.3", false);
	return tap_done();
}
