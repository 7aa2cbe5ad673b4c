/*-------------------------------------------------------------------------
 *
 * fuzz_pulse.c
 *	  Fuzz target: the decoder of pulses (src/policy/pulse.c).
 *
 * A pulse that is accepted has values that the policy can use as indexes, and encodes to the
 * bytes that the input begins with.  No shorter part of these bytes is accepted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz_pulse.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/policy.h"

#include "input.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned char bytes[PGRAFT_PULSE_MAX_BYTES];
	PgraftPulse pulse;
	size_t		length;

	if (!pgraft_pulse_decode(&pulse, data, size))
		return 0;
	demand(pulse.n_ports >= 0 && pulse.n_ports <= PGRAFT_HA_MAX_MEMBERS, "a pulse has too many ports");
	demand(pulse.fault == PGRAFT_HA_CAUSE_NONE || pgraft_ha_is_fault(pulse.fault),
		   "a pulse has an unknown ailment");
	length = pgraft_pulse_encode(&pulse, bytes);
	demand(length <= size && memcmp(bytes, data, length) == 0, "a pulse encodes to other bytes");

	/* that byte is optional */
	length -= pulse.starts_sessions;
	demand(!pgraft_pulse_decode(&pulse, data, length - 1), "a truncated pulse is accepted");
	return 0;
}

void
fuzz_write_seeds(const char *directory)
{
	unsigned char bytes[PGRAFT_PULSE_MAX_BYTES];
	PgraftPulse pulse = {.alarmed = true, .fault = PGRAFT_HA_CAUSE_NO_SPACE, .faulty_for = 1000};

	seed_write(directory, "no-ports", bytes, pgraft_pulse_encode(&pulse, bytes));
	pulse.n_ports = PGRAFT_HA_MAX_MEMBERS;
	seed_write(directory, "all-ports", bytes, pgraft_pulse_encode(&pulse, bytes));
}
