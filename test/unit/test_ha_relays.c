/*-------------------------------------------------------------------------
 *
 * test_ha_relays.c
 *	  Tests what the simulator does not reach of src/policy/relay.c: three sites, changed settings,
 *	  a member with a backlog, and a stalled link.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/relay_policy.h"
#include "pgraft/version.h"

#include "tap.h"

#define EPOCH 7
#define END 1000

static PgraftHaDocument document;
static PgraftRelayPolicy policy;
static PgraftRelayInput input;
static uint64 backlog[PGRAFT_HA_MAX_MEMBERS];	/* like document.members */

/* Member 1 is the primary at east, members 2, 3 and 4 are at west, and 5 and 6 at north. */
static void
set_up(void)
{
	static const char *const sites[] = {"east", "west", "west", "west", "north", "north"};

	memset(&policy, 0, sizeof(policy));
	memset(&input, 0, sizeof(input));
	memset(backlog, 0, sizeof(backlog));
	pgraft_ha_document_init(&document);
	document.format_version = PGRAFT_SINCE_SITES;
	document.epoch = document.primary_epoch = document.history[0].epoch = EPOCH;
	document.n_history = 1;
	document.phase = PGRAFT_HA_STEADY;
	document.primary = 1;
	document.n_members = lengthof(sites);
	for (int i = 0; i < document.n_members; i++)
	{
		document.members[i].id = (uint32) i + 1;
		document.members[i].state = PGRAFT_HA_MEMBER_STREAMING;
		strlcpy(document.members[i].site, sites[i], PGRAFT_HA_SITE_SIZE);
	}
	document.members[0].role_flags = PGRAFT_HA_STANDBY_SITES;
	input.document = &document;
	input.silence_timeout = 2000;
	input.flushed = END;
}

/*
 * Runs the policy while the primary writes, and the first n_heard members stream and report.  Returns the
 * upstreams of the standbys, a digit each.
 */
static uint64
run(int milliseconds, int n_heard)
{
	uint64		upstreams = 0;

	for (int step = 0; step < milliseconds / 100; step++)
	{
		PgraftHaCommand command;
		const char *why;

		input.now += 100;
		input.flushed++;
		for (int i = 1; i < n_heard; i++)
		{
			uint64		end = input.flushed - backlog[i];
			PgraftPositionReport report = {input.now, EPOCH, end, end, true, document.members[i].upstream,
			input.links[i].report.replay_paused};

			input.links[i].has_sender = report.relay == 0;
			input.links[i].report = report;
		}
		if (pgraft_relay_step(&policy, &input, &command))
			(void) pgraft_ha_document_apply(&document, &command, &why);
	}
	for (int i = 1; i < document.n_members; i++)
		upstreams = 10 * upstreams + document.members[i].upstream;
	return upstreams;
}

/* Runs the policy for five seconds, in which all standbys stream. */
static uint64
settle(void)
{
	return run(5000, document.n_members);
}

int
main(void)
{
	set_up();
	is_u64(settle(), 30360, "each standby site gets a relay of its own");
	document.members[2].delayed = true;
	is_u64(settle(), 2260, "a relay in maintenance is replaced");
	strlcpy(document.members[3].site, "north", PGRAFT_HA_SITE_SIZE);
	is_u64(settle(), 2660, "a member that changes its site streams from the relay there");
	document.members[0].role_flags = 0;
	is_u64(settle(), 0, "without standby sites all members return to the primary");

	set_up();
	input.links[2].report.replay_paused = true;
	document.members[5].delayed = true;
	is_u64(settle(), 40000, "paused and delayed members keep streaming from the primary, and are no relays");

	set_up();
	backlog[2] = backlog[3] = backlog[5] = END / 2;
	is_u64(settle(), 2205, "the member with the most WAL becomes the first relay");

	set_up();
	backlog[1] = END / 2;
	backlog[2] = END / 4;
	is_u64(settle(), 44060, "a member chooses the neighbour with the most WAL");

	set_up();
	(void) settle();
	is_u64(run(2900, 0), 30360, "a stall of the link replaces no relay");
	is_u64(settle(), 30360, "the relays stay after the stall");
	is_u64(run(2100, 5), 30305, "a silent relay is replaced by a member that still reports");
	return tap_done();
}
