/*-------------------------------------------------------------------------
 *
 * late_address.c
 *	  Restarts a server that has started before its machine had the member's address.
 *
 * PostgreSQL only warns if it cannot listen at one of several addresses, and never tries again.  Such a
 * member would vote, and could become a primary that neither clients nor standbys can reach.
 *
 * Other entries of "listen_addresses" do not count: a virtual IP is meant to be missing on most members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/late_address.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "postmaster/postmaster.h"
#include "utils/varlena.h"

#include "pgraft/ha.h"
#include "pgraft/plain_messages.h"
#include "pgraft/ports.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define POLL_MS 500
#define RETRY_MS 60000			/* after a restart that has failed */

static char *own_address(void);
static bool is_listed(const char *address);

/* Set by the postmaster, and inherited by "pgraft ha". */
static bool is_missing = false;

void
pgraft_ha_check_address(void)
{
	/* any entry may be another name for the address */
	bool		may_be_listed = is_listed(own_address()) || !(is_listed("*") || is_listed("0.0.0.0"));

	is_missing = may_be_listed && pgraft_try_port(own_address(), 0) == EADDRNOTAVAIL;
}

void
pgraft_ha_watch_address(void)
{
	static raft_time poll_at = 0;
	raft_time	begun = pgraft_monotonic_ms();
	uint64		task = (uint64) pgraft_unix_us() << 8 | PGRAFT_TASK_RESTART | PGRAFT_WANTED_OF_PRIMARY |
		PGRAFT_WANTED_BY_FORCE;
	uint64		none = 0;
	int			result;

	if (!is_missing || begun < poll_at)
		return;
	result = pgraft_try_port(own_address(), PostPortNumber);

	/* a resolver that does not answer may take a tenth of the worker's time */
	poll_at = begun + Max(POLL_MS, 10 * (pgraft_monotonic_ms() - begun));

	/* it came before the postmaster opened its sockets */
	if (result == EADDRINUSE)
		is_missing = false;
	if (result != 0 || !pg_atomic_compare_exchange_u64(&pgraft_ha_shared->wanted_task, &none, task))
		return;
	poll_at = begun + RETRY_MS;
	ereport(LOG,
			(errmsg("pgraft restarts this server so that it listens at address \"%s\"", own_address()),
			 errdetail("The machine did not have this address when the server started.")));
}

static char *
own_address(void)
{
	return pgraft_postgres_address[0] != '\0' ? pgraft_postgres_address : pgraft_address;
}

/* Returns whether "listen_addresses" names this address. */
static bool
is_listed(const char *address)
{
	List	   *entries = NIL;
	ListCell   *cell;

	if (ListenAddresses == NULL || !SplitGUCList(pstrdup(ListenAddresses), ',', &entries))
		return false;
	foreach(cell, entries)
		if (pg_strcasecmp(lfirst(cell), address) == 0)
		return true;
	return false;
}
