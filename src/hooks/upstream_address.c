/*-------------------------------------------------------------------------
 *
 * upstream_address.c
 *	  Lets replication follow the address at which a member answers.
 *
 * One of a host name's addresses may be silent, which the probes of PostgreSQL's port show
 * (src/worker/prober.c).  Or the consensus worker reaches a member at an address that the name servers do not
 * give yet (src/net/hint.c).  In both cases libpq is told the address.  It still uses the name for the
 * certificate and the password file.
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

static PgraftHostAddress find_address(const char *host);
static PgraftHostAddress find_consensus_address(const char *host);

char *
pgraft_ha_choose_upstream_address(const char *host)
{
	PgraftHostAddress found = find_address(host);

	if (pgraft_am_walreceiver())
	{
		SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
		pgraft_ha_shared->connecting_receiver = MyProcPid;
		pgraft_ha_shared->upstream_address = found;
		SpinLockRelease(&pgraft_ha_shared->upstream_lock);
	}
	return pstrdup(found.is_needed ? found.address : "");
}

bool
pgraft_ha_upstream_has_moved(const char *host, pid_t receiver)
{
	PgraftHostAddress found = find_address(host);
	PgraftHostAddress *known = &pgraft_ha_shared->upstream_address;
	bool		has_moved;

	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	has_moved = found.address[0] != '\0' &&
		(strcmp(known->address, found.address) != 0 || known->is_needed != found.is_needed) &&
		(receiver == 0 || receiver == pgraft_ha_shared->connecting_receiver);
	if (has_moved)
		*known = found;
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);
	return has_moved;
}

/* Returns the result of the probes, if there is one.  If members share the host, a silent address counts. */
static PgraftHostAddress
find_address(const char *host)
{
	PgraftHostAddress found = {0};

	SpinLockAcquire(&pgraft_ha_shared->upstream_lock);
	for (int i = 0; i < RAFT_MAX_MEMBERS && !found.is_needed; i++)
	{
		const PgraftHostAddress *probed = &pgraft_ha_shared->probed_addresses[i];

		if (probed->address[0] != '\0' && strcmp(probed->host, host) == 0)
			found = *probed;
	}
	SpinLockRelease(&pgraft_ha_shared->upstream_lock);
	return found.address[0] != '\0' ? found : find_consensus_address(host);
}

/* Returns the address at which the consensus worker reaches a member with this host name. */
static PgraftHostAddress
find_consensus_address(const char *host)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	PgraftHostAddress found = {0};

	pgraft_read_members(members);
	for (int i = 0; i < members->n_members && found.address[0] == '\0'; i++)
	{
		const PgraftMemberStatus *member = &members->members[i];

		if (!member->has_net || strcmp(member->member.address, host) != 0)
			continue;
		strlcpy(found.address, member->net.address, sizeof(found.address));
		found.is_needed = member->net.is_hinted;
	}
	pfree(members);
	return found;
}
