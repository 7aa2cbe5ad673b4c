/*-------------------------------------------------------------------------
 *
 * outside.c
 *	  Queries the hosts of a standby cluster's source.
 *
 * Unlike the server (src/shared/source_link.c) it uses ordinary sessions, because the login of
 * "pgraftctl init" need not have the privilege REPLICATION.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/outside.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/outside.h"

#define QUESTION \
	"SELECT s.system_identifier, pg_is_in_recovery(), c.timeline_id, CASE WHEN pg_is_in_recovery()" \
	" THEN to_hex(c.timeline_id) ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END" \
	" FROM pg_control_system() s, pg_control_checkpoint() c"

void
ctl_query_outside(CtlOutside *outside, const char *login)
{
	ctl_close_outside(outside);
	outside->n = pgraft_source_list(outside->source, outside->hosts);
	for (int i = 0; i < outside->n; i++)
	{
		PGconn	   *connection = ctl_connect_within(ctl_outside_conninfo(outside, i, login),
													CTL_ANSWER_SECONDS);
		PGresult   *row = ctl_try_query(connection, QUESTION, 0, NULL, CTL_ANSWER_SECONDS);

		outside->connections[i] = connection;
		if (PQntuples(row) == 1)
		{
			outside->hosts[i].system_identifier = (uint64) strtoi64(PQgetvalue(row, 0, 0), NULL, 10);
			outside->hosts[i].is_primary = PQgetvalue(row, 0, 1)[0] == 'f';
			outside->checkpoint_timelines[i] = (uint32) strtoul(PQgetvalue(row, 0, 2), NULL, 10);
			outside->hosts[i].timeline = (uint32) strtoul(PQgetvalue(row, 0, 3), NULL, 16);
		}
		PQclear(row);
	}
}

int
ctl_choose_outside(const CtlOutside *outside, uint64 system_identifier)
{
	PgraftSourceHost none = {0};

	return system_identifier != 0 ? pgraft_source_choose(outside->hosts, outside->n, system_identifier,
														 &none) : -1;
}

char *
ctl_outside_conninfo(const CtlOutside *outside, int host, const char *login)
{
	return pgraft_source_conninfo(outside->source, outside->hosts[host].host, outside->hosts[host].port,
								  login,
								  outside->cluster);
}

void
ctl_take_outside(CtlOutside *outside, int host, const char *login, CtlSource *source)
{
	*source = (CtlSource) {.is_outside = true, .node = "", .losses = "", .timeline = outside->checkpoint_timelines[host],
						   .conninfo = ctl_outside_conninfo(outside, host, login),
						   .address = ctl_endpoint(outside->hosts[host].host, psprintf("%u", outside->hosts[host].port))};
	ctl_close_outside(outside);
}

void
ctl_close_outside(CtlOutside *outside)
{
	for (int i = 0; i < outside->n; i++)
	{
		PQfinish(outside->connections[i]);
		outside->connections[i] = NULL;
	}
}
