/*-------------------------------------------------------------------------
 *
 * source_hosts.c
 *	  Queries the hosts of a standby cluster's source.
 *
 * Unlike the server (src/shared/source_link.c) it uses ordinary sessions, because the login of
 * "pgraftctl init" need not have the privilege REPLICATION.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/source_hosts.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/dial.h"
#include "cluster/source_hosts.h"

#define QUESTION \
	"SELECT s.system_identifier, pg_is_in_recovery(), c.timeline_id, CASE WHEN pg_is_in_recovery()" \
	" THEN to_hex(c.timeline_id) ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END" \
	" FROM pg_control_system() s, pg_control_checkpoint() c"

void
ctl_query_source_hosts(CtlSourceHosts *list, const char *login)
{
	CtlDial		dial = {.seconds = CTL_ANSWER_SECONDS};

	ctl_close_source_hosts(list);
	list->n = pgraft_source_list(list->source, list->hosts);
	for (int i = 0; i < list->n; i++)
		ctl_dial_next(&dial, ctl_source_host_conninfo(list, i, login), "");
	for (int i = 0; i < list->n; i++)
	{
		PGconn	   *connection = ctl_connect_in_turn(ctl_source_host_conninfo(list, i, login), &dial);
		PGresult   *row = ctl_try_query(connection, QUESTION, 0, NULL, CTL_ANSWER_SECONDS);

		list->connections[i] = connection;
		if (PQntuples(row) == 1)
		{
			list->hosts[i].system_identifier = (uint64) strtoi64(PQgetvalue(row, 0, 0), NULL, 10);
			list->hosts[i].is_primary = PQgetvalue(row, 0, 1)[0] == 'f';
			list->checkpoint_timelines[i] = (uint32) strtoul(PQgetvalue(row, 0, 2), NULL, 10);
			list->hosts[i].timeline = (uint32) strtoul(PQgetvalue(row, 0, 3), NULL, 16);
		}
		PQclear(row);
	}
}

int
ctl_choose_source_host(const CtlSourceHosts *list, uint64 system_identifier, uint32 timeline)
{
	PgraftSourceHost none = {0};

	return system_identifier != 0 ? pgraft_source_choose(list->hosts, list->n, system_identifier,
														 timeline, &none) : -1;
}

char *
ctl_source_host_conninfo(const CtlSourceHosts *list, int host, const char *login)
{
	return pgraft_source_conninfo(list->source, list->hosts[host].host, list->hosts[host].port,
								  login,
								  list->cluster);
}

void
ctl_take_source_host(CtlSourceHosts *list, int host, const char *login, CtlSource *source)
{
	*source = (CtlSource) {.is_source_host = true, .node = "", .losses = "", .timeline = list->checkpoint_timelines[host],
						   .conninfo = ctl_source_host_conninfo(list, host, login),
						   .address = ctl_endpoint(list->hosts[host].host, psprintf("%u", list->hosts[host].port))};
	ctl_close_source_hosts(list);
}

void
ctl_close_source_hosts(CtlSourceHosts *list)
{
	for (int i = 0; i < list->n; i++)
	{
		PQfinish(list->connections[i]);
		list->connections[i] = NULL;
	}
}
