/*-------------------------------------------------------------------------
 *
 * upstream_address.c
 *	  Lets the walreceiver follow a member whose host name has a new address.
 *
 * The consensus worker may reach a member at an address that the name servers do not give yet
 * (src/net/hint.c).  If the member's PostgreSQL server has the same host name, the walreceiver connects to
 * that address, too.  libpq still uses the name for the certificate and the password file.
 *
 * Runs in the walreceiver, in the worker that synchronizes slots, and in "pgraft ha".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/upstream_address.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/spin.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"
#include "pgraft/shmem.h"

static bool find_address(const char *host, char *address);

char *
pgraft_ha_choose_upstream_address(const char *host)
{
	char		address[PGRAFT_NUMERIC_ADDRESS_SIZE];
	bool		is_hinted = find_address(host, address);

	if (pgraft_am_walreceiver())
	{
		SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
		pgraft_ha_shared->connecting_receiver = MyProcPid;
		strlcpy(pgraft_ha_shared->upstream_address, address, sizeof(address));
		SpinLockRelease(&pgraft_ha_shared->upstream_lock);
	}
	return pstrdup(is_hinted ? address : "");
}

bool
pgraft_ha_upstream_has_moved(const char *host, pid_t receiver)
{
	char		address[PGRAFT_NUMERIC_ADDRESS_SIZE];
	bool		has_moved;

	(void) find_address(host, address);
	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	has_moved = address[0] != '\0' && strcmp(pgraft_ha_shared->upstream_address, address) != 0 &&
		(receiver == 0 || receiver == pgraft_ha_shared->connecting_receiver);
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);
	return has_moved;
}

/*
 * Copies the address at which the consensus worker reaches a member with this host name, or "".  Returns
 * whether it comes from a hint.
 */
static bool
find_address(const char *host, char *address)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	bool		is_hinted = false;

	address[0] = '\0';
	pgraft_read_members(members);
	for (int i = 0; i < members->n_members && address[0] == '\0'; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];

		if (!member->has_net || strcmp(member->member.address, host) != 0)
			continue;
		strlcpy(address, member->net.address, PGRAFT_NUMERIC_ADDRESS_SIZE);
		is_hinted = member->net.is_hinted;
	}
	pfree(members);
	return is_hinted;
}
