/*-------------------------------------------------------------------------
 *
 * test_ctl_routing_choices.c
 *	  The single decisions of a proxy: readers, identity, pool sizes, short sessions and a pause.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_routing_choices.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "proxy/routing.h"
#include "tap.h"

static void
test_readers(void)
{
	CtlServerState servers[CTL_PROXY_SLOTS] = {{.is_member = true, .service = CTL_SERVES_WRITERS}};
	int			chosen[4] = {1, 1, 2, 2};

	for (int i = 1; i <= 3; i++)
		servers[i] = (CtlServerState) {.is_member = true, .service = CTL_SERVES_READERS, .current_at = 1};
	ctl_choose_readers(servers, chosen, 4, 1);
	ok(chosen[0] == 1 && chosen[1] == 3 && chosen[2] == 2 && chosen[3] == 2, "a new standby gets readers by one move");
	ctl_choose_readers(servers, chosen, 4, 1);
	ok(chosen[0] == 1 && chosen[1] == 3 && chosen[2] == 2 && chosen[3] == 2, "a balanced choice stays");
	servers[2].current_at = 0;
	ctl_choose_readers(servers, chosen, 4, 1);
	ok(chosen[0] == 1 && chosen[1] == 3 && chosen[2] == 1 && chosen[3] == 3, "the readers of a lagging standby are spread");
	ctl_choose_readers(servers, chosen, 4, 20000);
	ok(chosen[0] == 0 && chosen[3] == 0, "readers use the primary while no lag is known");
}

static void
test_readers_with_site(void)
{
	CtlServerState servers[CTL_PROXY_SLOTS] = {{.is_member = true, .service = CTL_SERVES_WRITERS}};
	int			chosen[2] = {2, 3};

	for (int i = 1; i <= 3; i++)
		servers[i] = (CtlServerState) {.is_member = true, .service = CTL_SERVES_READERS, .current_at = 1};
	servers[2].is_remote = servers[3].is_remote = true;
	ctl_choose_readers(servers, chosen, 2, 1);
	ok(chosen[0] == 1 && chosen[1] == 1 && ctl_count_readable(servers, 1) == 1, "readers use the standby of their own site");
	servers[1].current_at = 0;
	ctl_choose_readers(servers, chosen, 2, 1);
	ok(chosen[0] == 0 && chosen[1] == 0, "readers prefer a primary at their site to standbys elsewhere");
	servers[0].shuns_readers = true;
	ctl_choose_readers(servers, chosen, 2, 1);
	ok(chosen[0] == 2 && chosen[1] == 3, "readers prefer another site to a primary that wants none");
	servers[0].shuns_readers = false;
	servers[0].is_remote = true;
	ctl_choose_readers(servers, chosen, 2, 1);
	ok(chosen[0] == 2 && chosen[1] == 3, "readers use another site if their own has no usable server");
}

static void
test_identity(void)
{
	const uint64 family = UINT64CONST(0xabcdef) << 40;
	const uint64 generation = UINT64CONST(1) << 32;
	const uint64 takeover_mark = UINT64CONST(0x544B) << 16;
	const CtlClusterIdentity own = {family + generation + 7, 100};
	const struct
	{
		CtlClusterIdentity seen;
		bool		is_seed;
		CtlClusterContact contact;
		CtlIdentityResult verdict;
		const char *name;
	}			cases[] = {
		{{own.uid, 200}, false, CTL_HAS_PRIMARY, CTL_IDENTITY_OWN, "an upgraded member is accepted"},
		{{own.uid + generation + 1, 100}, false, CTL_HAS_NO_PRIMARY, CTL_IDENTITY_SUCCESSOR, "a recovered cluster is followed"},
		{{own.uid + generation + 1, 100}, true, CTL_HAS_PRIMARY, CTL_IDENTITY_FOREIGN, "a recovered copy does not replace a working cluster"},
		{{own.uid + generation + takeover_mark, 100}, false, CTL_HAS_PRIMARY, CTL_IDENTITY_SUCCESSOR, "a takeover replaces a working cluster"},
		{{family + 9, 100}, true, CTL_HAS_NO_CONTACT, CTL_IDENTITY_FOREIGN, "the cluster before a recovery is refused"},
		{{12345, 300}, true, CTL_HAS_NO_CONTACT, CTL_IDENTITY_FOREIGN, "another cluster at a known address is refused"},
		{{12345, 100}, true, CTL_HAS_NO_CONTACT, CTL_IDENTITY_SUCCESSOR, "a cluster that was rebuilt from a backup is followed"},
		{{12345, 100}, true, CTL_HAS_NO_PRIMARY, CTL_IDENTITY_FOREIGN, "a copy is refused during a failover"},
		{{12345, 100}, false, CTL_HAS_NO_CONTACT, CTL_IDENTITY_FOREIGN, "a copy that the user has not named is refused"},
		{{0, 100}, false, CTL_HAS_PRIMARY, CTL_IDENTITY_OWN, "a member without its consensus directory is accepted"},
		{{0, 300}, true, CTL_HAS_NO_CONTACT, CTL_IDENTITY_UNKNOWN, "another server without a cluster is not used"},
	};

	for (size_t i = 0; i < lengthof(cases); i++)
		is_u64(ctl_check_identity(own, cases[i].seen, cases[i].is_seed, cases[i].contact), cases[i].verdict,
			   cases[i].name);
}

static void
test_pool_size(void)
{
	CtlServerState server = {.free_connections = 10, .session_reserve = 6};

	is_u64(ctl_fit_pool_size(&server, true, 3, 3), 7, "a pool in session mode leaves the reserve free");
	is_u64(ctl_fit_pool_size(&server, false, 3, 3), 11, "a pool may grow into all free connections but two");
	is_u64(ctl_fit_pool_size(&server, false, 3, 9), 11,
		   "a pool's growth since the server has counted gives it no more connections");
	server.free_connections = 0;
	is_u64(ctl_fit_pool_size(&server, false, 9, 9), 9, "a full server shrinks no pool");
	is_u64(ctl_fit_pool_size(&server, false, 0, 0), 1, "the size is never 0, which means unlimited");
}

static void
test_short_sessions(void)
{
	const CtlServerState server = {.pooler_timeout = 10000};

	ok(ctl_is_short_session(&server, 8000, 2000), "a request may wait between its statements");
	ok(!ctl_is_short_session(&server, 3000, 3000), "a recent session that stays idle is not waited for");
	ok(!ctl_is_short_session(&server, 10000, 0), "an old session is not waited for, even if it is in use");
}

/* Without the RECONNECT, PgBouncer would refuse new clients during the pause. */
static void
test_pause(void)
{
	const CtlServerState servers[CTL_PROXY_SLOTS] = {{.is_member = true}};
	const CtlPoolState pools = {0};
	CtlRoute	route;

	ctl_begin_route(&route, true, false, servers, 0, 1);
	is_u64(ctl_route_step(&route, servers, CTL_NO_SERVER, &pools, 2), CTL_ROUTE_PAUSE, "a lost server is paused");
	is_u64(ctl_route_step(&route, servers, CTL_NO_SERVER, &pools, 3), CTL_ROUTE_RECONNECT, "RECONNECT follows");
	ok(ctl_route_step(&route, servers, CTL_NO_SERVER, &pools, 4) != CTL_ROUTE_RECONNECT, "RECONNECT is sent only once");
}

int
main(void)
{
	test_readers();
	test_readers_with_site();
	test_identity();
	test_pool_size();
	test_short_sessions();
	test_pause();
	return tap_done();
}
