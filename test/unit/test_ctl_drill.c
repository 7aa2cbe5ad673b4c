/*-------------------------------------------------------------------------
 *
 * test_ctl_drill.c
 *	  Plays histories of several servers into the ledger of a drill, and checks its judgement.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_drill.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "drill/ledger.h"
#include "tap.h"

#define N_ROUTES 3
#define STEP_MS 20

/* A server has a bit for each row of each route. */
typedef struct Server
{
	uint32		rows[N_ROUTES];
} Server;

typedef struct World
{
	CtlLedger	ledger;
	Server		servers[3];
	int64		now;
	CtlSight	delayed;
} World;

/*-
 * A history has words of three characters.  R is a route, and S and T are the servers a to c.
 *
 *	wRS	an acknowledged write			rRS	a read
 *	uRS	a write without an answer		nRS	the same, which does not commit
 *	fRS	a write that gets an error		dRS	a write whose answer comes at the word "..."
 *	hRS	a write that hangs
 *	>ST	T becomes a copy of S			xRS	the route's first row vanishes
 *	=.S	the final check					zzz	a pause of one second
 *	+.S	the table is created anew on S	ZZZ	a pause of ten minutes
 *	c0.	a login of route 0				e0.	one that fails
 */
static const struct
{
	const char *name;
	const char *history;
	const char *expected;		/* verdict, lost, stale, second primary,
								 * unknown and found */
}			histories[] = {
	{"one server", "w0a w1a r1a w0a =.a", "pass 0 0 no 0 0"},
	{"a failover without a loss", "w0a w1a >ab w0b w2b r2b =.b", "pass 0 0 no 0 0"},
	{"an unknown commit that took effect", "w0a u0a >ab w0b =.b", "pass 0 0 no 1 1"},
	{"an unknown commit that the successor lacks", "w0a >ab u0a w0b =.b", "pass 0 0 no 1 0"},
	{"a failed commit", "w0a f0a w0a =.a", "pass 0 0 no 0 0"},
	{"a read during a commit", "w0a >ab d0a r1b ... =.a", "pass 0 0 no 0 0"},
	{"an answer that comes after the failover", "w1a d1a >ab w0b w0b ... w0b =.b", "pass 0 0 no 0 0"},
	{"a former primary whose commits hang", "w1a >ab w0b u1a w0b =.b", "pass 0 0 no 1 0"},
	{"a loss after which the numbers go on", "w0a >ab w0a w0a w0b w0b =.b", "fail 2 1 no 0 0"},
	{"a loss of all rows", "w0a w0a w0a f0b w0b =.b", "fail 3 1 no 0 0"},
	{"a loss that only the final check shows", "w0a w0a w0a x0a w0a =.a", "fail 1 0 no 0 0"},
	{"a loss just before the end", "w0a >ab w0a =.b", "fail 1 0 no 0 0"},
	{"a lost commit that each read misses", "w1a r2b r2b r2b w2b w2b =.b", "fail 1 2 no 0 0"},
	{"two failovers with a loss each", "w0a >ab w0a w0b >bc w0b w0c w0c =.c", "fail 2 2 no 0 0"},
	{"a loss of two routes' commits", "w0a >ab w1a w0a w0b w2b w0b w1b =.b", "fail 2 3 no 0 0"},
	{"a late answer of a lost commit", "w1a d1a w2b ... w2b =.b", "fail 2 2 no 0 0"},
	{"a former primary that still reads", "w0a >ab w0b r1a =.b", "fail 0 1 no 0 0"},
	{"two primaries", "w1a w2b w1a =.a", "fail 1 2 yes 0 0"},
	{"two primaries behind one address", "w0a w0b w0b w0a =.a", "fail 2 2 yes 0 0"},
	{"the same after an unknown commit", "w0a u0a w0b w0a =.a", "fail 1 2 yes 1 1"},
	{"two primaries whose commits overlap", "w1a d2b w1a ... w1a =.a", "fail 1 2 yes 0 0"},
	{"a former primary that commits once more", "w1a >ab w2b w1a w2b =.b", "fail 1 2 yes 0 0"},
	{"no final check", "w0a w0a", "none 0 0 no 0 0"},
	{"two primaries and no final check", "w1a w2b w1a", "fail 0 2 yes 0 0"},
	{"no commit of the application", "n0a w1a =.a", "none 0 0 no 1 0"},
	{"errors until the end", "w0a f0a w1a =.a", "none 0 0 no 0 0"},
	{"a commit that hangs until the end", "w0a h0a zzz =.a", "none 0 0 no 1 0"},
	{"an end during an ordinary commit", "w0a h0a =.a", "pass 0 0 no 1 0"},
	{"an end while the writer is late", "w0a zzz =.a", "pass 0 0 no 0 0"},
	{"a table that vanishes in a long silence", "w0a ZZZ r1b +.a w0a r1a =.a", "none 1 2 no 0 0"},
	{"the same while another route writes", "w0a ZZZ w1a +.a w0a =.a", "fail 2 1 no 0 0"},
	{"a loss in a long silence", "w0a >ab w0a ZZZ w0b =.b", "fail 1 1 no 0 0"},
	{"two primaries before the table vanishes", "w1a w2b w1a ZZZ +.a =.a", "fail 3 2 yes 0 0"},
	{"a stale read before the table vanishes", "w0a r1b ZZZ +.a w0a =.a", "fail 1 2 no 0 0"},
	{"a loss after the table has vanished", "w0a ZZZ +.a >ab w0a =.b", "fail 2 1 no 0 0"}
};

static const struct
{
	const char *name;
	const char *history;
	const char *expected;		/* the longest pause, then length and errors
								 * of each outage; "+" = it is not over */
}			outages[] = {
	{"no pause", "w0a w0a w0a", "20"},
	{"a pause without an error", "w0a zzz w0a w0a", "1020 1020/0"},
	{"a short pause with errors", "w0a u0a f0a w0a", "60 60/2"},
	{"a pause in which other routes commit", "w0a zzz w1a w0a", "1040 1040/0"},
	{"a longer pause that had no error", "w0a r1a r1a r1a w0a f0a w0a", "80 80/0 40/1"},
	{"a pause until the end", "w0a f0a zzz", "1020 1020/1+"},
	{"a slow first login", "zzz c0. w0a w0a", "20"},
	{"a first login that fails", "e0. zzz c0. w0a", "1060 1060/1"},
	{"a slow later login", "w0a zzz c0. w0a", "1040 1040/0"},
	{"commits that are always slow", "zzz w0a zzz w0a zzz w0a", "1020 1020/0"}
};

static const struct
{
	const char *state;
	const char *severity;
	bool		has_failed;
}			errors[] = {
	{"25006", "ERROR", true}, {"57014", "ERROR", true}, {"40001", "ERROR", true}, {"08006", "", false},
	{"08P01", "ERROR", false}, {"08007", "ERROR", false}, {"40003", "ERROR", false}, {"57P01", "FATAL", false},
	{"57P01", "ERROR", false}, {"53100", "PANIC", false}, {"58030", "ERROR", false}, {"XX000", "ERROR", false}
};

static CtlSight
look(const World *world, int route, const Server *server)
{
	CtlSight	sight = {.route = route, .began = world->now + 1, .ended = world->now + STEP_MS};

	for (int i = 0; i < N_ROUTES; i++)
		for (int number = 1; number < 32; number++)
			if ((server->rows[i] >> number) & 1)
				sight.newest[i] = number;
	return sight;
}

static void
write_row(World *world, char kind, int route, Server *server)
{
	CtlSight	sight = look(world, route, server);

	ctl_ledger_begin(&world->ledger, route);
	if (kind == 'h')
		return;
	if (kind != 'n' && kind != 'f')
		server->rows[route] |= 1U << world->ledger.accounts[route].n_commits;
	if (kind == 'd')
		world->delayed = sight;
	else if (kind == 'w')
		ctl_ledger_acknowledge(&world->ledger, &sight);
	else
	{
		ctl_ledger_refuse(&world->ledger, route, sight.ended, kind == 'f' ? "25006" : "08006", kind == 'f' ? "ERROR" : "");
		world->ledger.errors_since += route == 0;
	}
}

static void
check(World *world, const Server *server)
{
	for (int route = 0; route < N_ROUTES; route++)
		for (int number = 1; number < 32; number++)
			if ((server->rows[route] >> number) & 1)
				ctl_ledger_find(&world->ledger, route, number, number);
	world->ledger.is_checked = true;
}

static CtlLedger
play(const char *history)
{
	World		world = {0};

	for (const char *word = history; word < history + strlen(history); word += 4)
	{
		Server	   *server = &world.servers[word[2] >= 'a' && word[2] <= 'c' ? word[2] - 'a' : 0];
		int			route = word[1] - '0';
		CtlSight	sight = look(&world, route, server);

		world.delayed.ended = sight.ended;
		if (word[0] == 'r')
			ctl_ledger_read(&world.ledger, &sight);
		else if (word[0] == '.')
			ctl_ledger_acknowledge(&world.ledger, &world.delayed);
		else if (word[0] == '>')
			*server = world.servers[word[1] - 'a'];
		else if (word[0] == 'x')
			server->rows[route] &= ~2U;
		else if (word[0] == '=')
			check(&world, server);
		else if (word[0] == '+')
		{
			memset(server, 0, sizeof(*server));
			ctl_ledger_recreate(&world.ledger, sight.ended);
		}
		else if (word[0] == 'c')
			ctl_ledger_connect(&world.ledger, sight.ended);
		else if (word[0] == 'e')
			world.ledger.errors_since++;
		else if (word[0] != 'z' && word[0] != 'Z')
			write_row(&world, word[0], route, server);
		world.now += word[0] == 'z' ? 1000 : word[0] == 'Z' ? CTL_SECONDS(CTL_ABANDONED_SECONDS) : STEP_MS;
	}
	ctl_ledger_close(&world.ledger, world.now);
	return world.ledger;
}

static void
is_text(const char *got, const char *expected, const char *name)
{
	if (!ok(strcmp(got, expected) == 0, "%s", name))
		printf("#   got \"%s\", wanted \"%s\"\n", got, expected);
}

int
main(void)
{
	static const char *const verdicts[] = {"pass", "fail", "none"};

	for (size_t i = 0; i < lengthof(histories); i++)
	{
		CtlLedger	ledger = play(histories[i].history);
		CtlTally	all = ctl_ledger_tally(&ledger, -1);

		is_text(psprintf("%s %d %d %s %d %d", verdicts[ctl_ledger_verdict(&ledger)], all.lost, ledger.stale_reads,
						 ledger.has_second_primary ? "yes" : "no", all.unknown, all.unknown_found),
				histories[i].expected, histories[i].name);
	}
	for (size_t i = 0; i < lengthof(outages); i++)
	{
		CtlLedger	ledger = play(outages[i].history);
		char	   *got = psprintf("%d", (int) ledger.longest_pause);

		for (int n = 0; n < ledger.n_outages; n++)
			got = psprintf("%s %d/%d%s", got, (int) ledger.outages[n].ms, ledger.outages[n].errors,
						   ledger.outages[n].is_over ? "" : "+");
		is_text(got, outages[i].expected, outages[i].name);
	}
	for (size_t i = 0; i < lengthof(errors); i++)
	{
		CtlLedger	ledger = {0};

		ctl_ledger_begin(&ledger, 0);
		ctl_ledger_refuse(&ledger, 0, 1, errors[i].state, errors[i].severity);
		ok(ctl_ledger_tally(&ledger, 0).failed == errors[i].has_failed, "%s %s: the commit %s", errors[i].severity,
		   errors[i].state, errors[i].has_failed ? "has failed" : "is unknown");
	}
	return tap_done();
}
