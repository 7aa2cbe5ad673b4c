/*-------------------------------------------------------------------------
 *
 * test_health_message.c
 *	  The bytes of a health message, which members of different releases exchange.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_health_message.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/policy.h"

#include "tap.h"

#define ALARMED_AT 0
#define FAULT_AT 1
#define N_PORTS_AT 30
#define PORT_BYTES 8

static void
fill(PgraftHealthMessage *health_message, int n_ports)
{
	memset(health_message, 0, sizeof(*health_message));
	health_message->alarmed = true;
	health_message->fault = PGRAFT_HA_CAUSE_NO_SPACE;
	health_message->faulty_for = 0x01020304;
	health_message->primary_heard_ago = PGRAFT_HEALTH_MESSAGE_NEVER;
	health_message->worked_ago = 5;
	health_message->wal_epoch = UINT64CONST(0x0102030405060708);
	health_message->wal_lsn = UINT64CONST(0xf1f2f3f4f5f6f7f8);
	health_message->n_ports = n_ports;
	for (int i = 0; i < n_ports; i++)
	{
		health_message->ports[i].member = (uint32) i + 1;
		health_message->ports[i].missed_for = (uint32) i * 1000;
	}
}

static void
test_round_trip(int n_ports)
{
	unsigned char bytes[2 * PGRAFT_HEALTH_MESSAGE_MAX_BYTES] = {0};
	PgraftHealthMessage sent;
	PgraftHealthMessage got;
	size_t		length;
	size_t		accepted = 0;

	fill(&sent, n_ports);
	length = pgraft_health_message_encode(&sent, bytes);
	is_u64(length, N_PORTS_AT + 1 + PORT_BYTES * (size_t) n_ports, "a health message has the documented length");
	ok(length <= PGRAFT_HEALTH_MESSAGE_MAX_BYTES, "a health message with %d ports fits its buffer", n_ports);
	ok(pgraft_health_message_decode(&got, bytes, length) && memcmp(&got, &sent, sizeof(got)) == 0,
	   "a health message with %d ports arrives unchanged", n_ports);
	ok(pgraft_health_message_decode(&got, bytes, length + 9) && memcmp(&got, &sent, sizeof(got)) == 0,
	   "bytes that a newer release appends are ignored");
	for (size_t shorter = 0; shorter < length; shorter++)
		accepted += pgraft_health_message_decode(&got, bytes, shorter);
	is_u64(accepted, 0, "every truncated health message is refused");
}

static void
test_sessions(void)
{
	unsigned char bytes[PGRAFT_HEALTH_MESSAGE_MAX_BYTES];
	PgraftHealthMessage health_message;
	size_t		length;

	fill(&health_message, PGRAFT_HA_MAX_MEMBERS);
	health_message.starts_sessions = true;
	length = pgraft_health_message_encode(&health_message, bytes);
	ok(length <= sizeof(bytes) && pgraft_health_message_decode(&health_message, bytes, length) &&
	   health_message.starts_sessions,
	   "a health message tells that sessions start");
	ok(pgraft_health_message_decode(&health_message, bytes, length - 1) && !health_message.starts_sessions,
	   "a health message of release 1.2 does not tell that sessions start");
}

static void
test_candidacy(void)
{
	unsigned char bytes[PGRAFT_HEALTH_MESSAGE_MAX_BYTES];
	PgraftHealthMessage sent;
	PgraftHealthMessage got;
	size_t		older;
	size_t		length;

	fill(&sent, PGRAFT_HA_MAX_MEMBERS);
	older = pgraft_health_message_encode(&sent, bytes);
	sent.candidacy.kind = PGRAFT_ADVICE_RECOVER;
	sent.candidacy.is_upstream = true;
	sent.candidacy.data.priority = 7;
	sent.candidacy.data.wal_epoch = 8;
	sent.candidacy.data.lsn = 9;
	sent.candidacy.missing_bytes = 10;
	sent.candidacy.last_commit = 11;
	length = pgraft_health_message_encode(&sent, bytes);
	ok(length <= sizeof(bytes) && pgraft_health_message_decode(&got, bytes, length) &&
	   memcmp(&got, &sent, sizeof(got)) == 0, "a candidacy arrives unchanged");
	ok(pgraft_health_message_decode(&got, bytes, older) && got.candidacy.kind == PGRAFT_ADVICE_UNKNOWN,
	   "a health message of release 1.3 has no candidacy");
	bytes[older + 1]++;
	ok(pgraft_health_message_decode(&got, bytes, length) && got.candidacy.kind == PGRAFT_ADVICE_UNKNOWN,
	   "a candidacy of a newer kind is ignored");
}

static void
test_ended_lease(void)
{
	unsigned char bytes[2 * PGRAFT_HEALTH_MESSAGE_MAX_BYTES];
	PgraftHealthMessage sent;
	PgraftHealthMessage got;
	size_t		length;

	fill(&sent, PGRAFT_HA_MAX_MEMBERS);
	sent.ended_lease = UINT64CONST(0x0807060504030201);
	length = pgraft_health_message_encode(&sent, bytes);
	ok(length <= PGRAFT_HEALTH_MESSAGE_MAX_BYTES && pgraft_health_message_decode(&got, bytes, length) &&
	   memcmp(&got, &sent, sizeof(got)) == 0, "the end of a lease arrives unchanged");
	ok(pgraft_health_message_decode(&got, bytes, length - 8) && got.ended_lease == 0,
	   "a health message of release 1.5 ends no lease");
	sent.ended_lease = 0;
	sent.asks_for_wal = true;
	length = pgraft_health_message_encode(&sent, bytes);
	ok(length <= PGRAFT_HEALTH_MESSAGE_MAX_BYTES && pgraft_health_message_decode(&got, bytes, length) &&
	   memcmp(&got, &sent, sizeof(got)) == 0, "a health message tells that the walreceiver asks for WAL");
	ok(pgraft_health_message_decode(&got, bytes, length - 1) && !got.asks_for_wal,
	   "a health message of release 1.6 does not tell that");
}

static bool
decodes_with(size_t place, int value)
{
	unsigned char bytes[4096] = {0};
	PgraftHealthMessage health_message;

	fill(&health_message, 2);
	(void) pgraft_health_message_encode(&health_message, bytes);
	bytes[place] = (unsigned char) value;
	return pgraft_health_message_decode(&health_message, bytes, sizeof(bytes));
}

int
main(void)
{
	test_round_trip(0);
	test_round_trip(1);
	test_round_trip(PGRAFT_HA_MAX_MEMBERS);
	test_sessions();
	test_candidacy();
	test_ended_lease();
	ok(decodes_with(ALARMED_AT, 0), "a member need not be alarmed");
	ok(!decodes_with(ALARMED_AT, 2), "an alarm other than 0 or 1 is refused");
	ok(decodes_with(FAULT_AT, PGRAFT_HA_CAUSE_NONE), "a member need not have a fault");
	ok(!decodes_with(FAULT_AT, PGRAFT_HA_CAUSE_SILENT), "a cause that is not a fault is refused");
	ok(!decodes_with(FAULT_AT, PGRAFT_HA_LAST_CAUSE + 1), "an unknown fault is refused");
	ok(!decodes_with(N_PORTS_AT, PGRAFT_HA_MAX_MEMBERS + 1), "more ports than members are refused");
	return tap_done();
}
