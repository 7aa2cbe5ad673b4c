/*-------------------------------------------------------------------------
 *
 * frozen_primary.c
 *	  Kills a frozen primary: its processes exist and keep the connections of their
 *	  clients, but do not answer, for example because the machine was suspended or the
 *	  disk hangs.
 *
 * Clients cannot notice that, because the kernel still acknowledges their packets.  Once
 * another member is the primary, the frozen server can acknowledge no commit, so killing
 * it loses nothing.  A server that is only slow keeps its lease, and no other member
 * replaces it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/supervise/frozen_primary.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/cluster.h"
#include "datadir/datadir.h"
#include "supervise/supervise.h"
#include "util/spawn.h"

static bool is_newer_primary(const char *conninfo, const char *own_node, uint64 own_epoch);

bool
ctl_is_replaced(const char *data_directory)
{
	char	   *consensus_directory = ctl_consensus_directory(data_directory);
	char	   *recorded = ctl_recorded_hosts(consensus_directory);
	char	   *hosts = ctl_option_of(recorded, "host");
	char	   *ports = ctl_option_of(recorded, "port");
	char	   *id = ctl_read_member_id(data_directory);
	char	   *credentials = ctl_read_login(data_directory);
	char	   *own_endpoint = ctl_endpoint(ctl_read_postgres_host(data_directory),
											ctl_peek_setting(data_directory, "port"));
	ControlFileData control;

	if (id == NULL || hosts == NULL || ports == NULL ||
		ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD || control.state != DB_IN_PRODUCTION)
		return false;
	for (int i = 0; i < ctl_count_items(hosts) && !ctl_end_requested; i++)
	{
		char	   *endpoint = ctl_endpoint(ctl_item_of(hosts, i), ctl_item_of(ports, i));

		/* it would only cost time to query the frozen one */
		if (strcmp(endpoint, own_endpoint) != 0 &&
			is_newer_primary(psprintf("%s %s", credentials, endpoint), id, ctl_confirmed_epoch(consensus_directory)))
			return true;
	}
	return false;
}

static bool
is_newer_primary(const char *conninfo, const char *own_node, uint64 own_epoch)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s replication=true", conninfo), CTL_PROBE_SECONDS);
	CtlState	state;
	bool		newer = ctl_query_state(connection, CTL_PROBE_SECONDS, &state) && state.writes &&
		strcmp(state.node, own_node) != 0 && state.primary_of > own_epoch;

	PQfinish(connection);
	return newer;
}

/* The postmaster is stopped first, so that it starts no more processes. */
void
ctl_end_frozen(pid_t postmaster)
{
	pid_t	   *child;

	(void) kill(postmaster, SIGSTOP);
	child = ctl_children(postmaster);
	(void) kill(postmaster, SIGKILL);
	for (; *child != 0; child++)
		(void) kill(*child, SIGKILL);
}
