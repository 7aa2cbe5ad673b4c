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

#include "cluster/search.h"
#include "datadir/datadir.h"
#include "supervise/supervise.h"
#include "util/spawn.h"

bool
ctl_is_replaced(const char *data_directory)
{
	CtlSearch	search = ctl_search_as_member(data_directory, CTL_NEEDS_SESSION, CTL_PROBE_SECONDS);
	const CtlState *state = &search.primary.state;
	char	   *id = ctl_read_member_id(data_directory);
	ControlFileData control;

	if (id == NULL || ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD ||
		control.state != DB_IN_PRODUCTION)
		return false;
	search.logins[0] = ctl_with_option(search.logins[0], "replication", "true");

	/* it would only cost time to query the frozen one */
	search.skipped = ctl_endpoint(ctl_read_postgres_host(data_directory), ctl_peek_setting(data_directory, "port"));
	if (ctl_search_primary(&search) != CTL_PRIMARY_FOUND)
		return false;
	PQfinish(search.connection);
	return strcmp(state->node, id) != 0 &&
		state->primary_of > ctl_confirmed_epoch(ctl_consensus_directory(data_directory));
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
