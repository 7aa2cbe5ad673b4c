/*-------------------------------------------------------------------------
 *
 * test_store_expiry.c
 *	  When the leader ends a lease: the rules, and the heap of timers against a plain array.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "common/pg_prng.h"
#include "pgraft/expiry.h"

#include "tap.h"

#define TIMEOUT 100				/* of elections */
#define RETRY 500
#define N_LEASES 700

static PgraftExpiry expiry;
static PgraftStoreCommand command;
static struct raft_status status = {.state = RAFT_LEADER, .term = 1, .own_term_committed = 1};

static bool
proposes_at(raft_time now)
{
	return pgraft_expiry_next(&expiry, &status, now, TIMEOUT, &command);
}

static raft_time
count(uint64 number, uint64 renewal, uint32 ttl, raft_time now)
{
	PgraftLease lease = {.number = number, .renewal = renewal, .ttl = ttl};

	return pgraft_expiry_count(&expiry, &lease, now);
}

static void
test_rules(void)
{
	ok(!proposes_at(0) && pgraft_expiry_deadline(&expiry) == PGRAFT_EXPIRY_NEVER, "no lease, no deadline");
	pgraft_expiry_forget(&expiry, 7);
	is_u64(count(7, 1, 1000, 50), 1051, "a lease lasts its ttl and the present millisecond");
	ok(!proposes_at(1050) && pgraft_expiry_deadline(&expiry) == 1051, "a lease does not end early");
	ok(proposes_at(1051) && command.kind == PGRAFT_STORE_EXPIRE && command.number == 7 &&
	   command.renewal == 1 && command.n_items == 0, "the leader proposes the end with its last renewal");
	ok(!proposes_at(1050 + RETRY) && proposes_at(1051 + RETRY), "a command that is lost comes again");
	(void) count(7, 2, 1000, 2000);
	ok(!proposes_at(3000) && proposes_at(3001) && command.renewal == 2, "a renewal begins the time again");

	status.state = RAFT_FOLLOWER;
	ok(!proposes_at(5000) && !proposes_at(6000) && pgraft_expiry_deadline(&expiry) == PGRAFT_EXPIRY_NEVER,
	   "a follower ends no lease");
	status = (struct raft_status) {.state = RAFT_LEADER, .term = 2};
	ok(!proposes_at(7000) && !proposes_at(8000), "a leader ends none before it has committed an entry");
	status.own_term_committed = 1;
	ok(!proposes_at(9000) && !proposes_at(9000 + 2 * TIMEOUT - 1), "a new leader waits two timeouts");
	ok(proposes_at(9000 + 2 * TIMEOUT), "an election does not begin the time again");
	status.term = 4;
	ok(!proposes_at(20000) && proposes_at(20000 + 2 * TIMEOUT), "a leader waits again in its next term");
	pgraft_expiry_forget(&expiry, 0);
	ok(expiry.timers == NULL && !proposes_at(30000) && !proposes_at(40000), "all leases are forgotten");
}

static void
test_many(void)
{
	static raft_time deadlines[N_LEASES + 1];	/* 0 = no such lease */
	static uint64 renewals[N_LEASES + 1];
	pg_prng_state generator;
	bool		same = true;
	int			proposed = 0;

	pg_prng_seed(&generator, 1);
	for (raft_time now = 50000; now < 80000 && same; now++)
	{
		uint64		number = pg_prng_uint64_range(&generator, 1, N_LEASES);
		uint32		ttl = (uint32) pg_prng_uint64_range(&generator, 1, 3000);
		raft_time	earliest = PGRAFT_EXPIRY_NEVER;

		/* the leases become many and few in turn */
		if (pg_prng_uint64_range(&generator, 0, 9) < (now / 5000 % 2 ? 9 : 2))
		{
			pgraft_expiry_forget(&expiry, number);
			deadlines[number] = 0;
		}
		else
		{
			(void) count(number, ++renewals[number], ttl, now);
			deadlines[number] = now + ttl + 1;
		}
		for (; same && proposes_at(now); proposed++)
		{
			same = deadlines[command.number] == now && renewals[command.number] == command.renewal;
			deadlines[command.number] = now + RETRY;
		}
		for (int i = 1; i <= N_LEASES; i++)
			if (deadlines[i] != 0)
				earliest = Min(earliest, deadlines[i]);
		same &= pgraft_expiry_deadline(&expiry) == earliest;
	}
	ok(same, "each of many leases is proposed at its deadline");
	ok(proposed > 1000 && expiry.capacity >= 512, "there were %d proposals, and the table grew", proposed);
	pgraft_expiry_forget(&expiry, 0);
}

int
main(void)
{
	test_rules();
	test_many();
	return tap_done();
}
