/*-------------------------------------------------------------------------
 *
 * fuzz_health_message.c
 *	  Fuzz target: the decoder of health messages (src/policy/health_message.c).
 *
 * A health message that is accepted has values that the policy can use as indexes, and encodes to the
 * bytes that the input begins with.  No shorter part of these bytes is accepted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz_health_message.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/policy.h"

#include "input.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned char bytes[PGRAFT_HEALTH_MESSAGE_MAX_BYTES];
	PgraftHealthMessage health_message;
	size_t		length;

	if (!pgraft_health_message_decode(&health_message, data, size))
		return 0;
	demand(health_message.n_ports >= 0 && health_message.n_ports <= PGRAFT_HA_MAX_MEMBERS, "a health message has too many ports");
	demand(health_message.fault == PGRAFT_HA_CAUSE_NONE || pgraft_ha_is_fault(health_message.fault),
		   "a health message has an unknown fault");
	length = pgraft_health_message_encode(&health_message, bytes);
	demand(length <= size && memcmp(bytes, data, length) == 0, "a health message encodes to other bytes");

	/* these are optional */
	health_message.starts_sessions = false;
	health_message.ended_lease = 0;
	health_message.candidacy.kind = PGRAFT_ADVICE_UNKNOWN;
	length = pgraft_health_message_encode(&health_message, bytes);
	demand(!pgraft_health_message_decode(&health_message, data, length - 1), "a truncated health message is accepted");
	return 0;
}

void
fuzz_write_seeds(const char *directory)
{
	unsigned char bytes[PGRAFT_HEALTH_MESSAGE_MAX_BYTES];
	PgraftHealthMessage health_message = {.alarmed = true, .fault = PGRAFT_HA_CAUSE_NO_SPACE,
	.faulty_for = 1000};

	seed_write(directory, "no-ports", bytes, pgraft_health_message_encode(&health_message, bytes));
	health_message.n_ports = PGRAFT_HA_MAX_MEMBERS;
	seed_write(directory, "all-ports", bytes, pgraft_health_message_encode(&health_message, bytes));
}
