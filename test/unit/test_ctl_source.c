/*-------------------------------------------------------------------------
 *
 * test_ctl_source.c
 *	  What a standby cluster records of its source's connection string, and when it may be promoted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ctl_source.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "pgraft/source_address.h"
#include "tap.h"

static void
test_addresses(void)
{
	static const char *const cases[][2] = {
		{"host=a,b port=1,2 user=u password=p", "host='a,b' port='1,2'"},
		{"postgresql://u@a/app?sslmode=verify-full&connect_timeout=3", "host='a' sslmode='verify-full'"},
		{"host=a ssl_min_protocol_version=TLSv1.3", "the option \"ssl_min_protocol_version\" is not supported"},
		{"hostaddr=127.0.0.1", "the option \"hostaddr\" is not supported"},
		{"no such string", "it is not a connection string"}
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		const char *why;
		const char *source = pgraft_source_normalize(cases[i][0], &why);

		ok(strcmp(source != NULL ? source : why, cases[i][1]) == 0, "%s gives %s", cases[i][0], cases[i][1]);
	}
}

/* Returns the obstacle that two standbys with these upstreams are, if the relay has their WAL. */
static PgraftSourceObstacle
obstacle_of(PgraftSourceUpstream first, PgraftSourceUpstream second)
{
	static PgraftHaDocument document = {
		.system_identifier = 7, .epoch = 1, .n_history = 1, .history = {{.epoch = 1, .timeline = 1}}
	};
	PgraftSourceHost hosts[] = {
		{.system_identifier = 7, .timeline = 1, .lsn = 900, .upstream = first},
		{.system_identifier = 7, .timeline = 1, .lsn = 900, .upstream = second}
	};
	int			culprit;

	return pgraft_source_obstacle(&document, hosts, 2, 900, &culprit);
}

int
main(void)
{
	test_addresses();
	is_u64(obstacle_of(PGRAFT_UPSTREAM_LISTED, PGRAFT_UPSTREAM_MEMBER), PGRAFT_SOURCE_STOPPED,
		   "a source that streams from a member has stopped");
	is_u64(obstacle_of(PGRAFT_UPSTREAM_NONE, PGRAFT_UPSTREAM_LISTED), PGRAFT_SOURCE_NOT_DEMOTED,
		   "a source in the middle of its failover has not stopped");
	is_u64(obstacle_of(PGRAFT_UPSTREAM_MEMBER, PGRAFT_UPSTREAM_UNLISTED), PGRAFT_SOURCE_UNLISTED,
		   "a source with an unlisted upstream has not stopped");
	return tap_done();
}
