/*-------------------------------------------------------------------------
 *
 * outside_replica.c
 *	  Lets a backup of a member stream as a replica outside the cluster, although it has a member's port.
 *
 * Such a server may yet become a member (src/policy/start.c), so it keeps all hooks: it starts as a
 * standby, and is fenced if somebody promotes it.  Only its walreceiver is PostgreSQL's own.  That
 * connects to the server in primary_conninfo without a secret, so no commit waits for it, and it gets only
 * WAL that the sync set has.  It records neither an epoch nor a position.
 *
 * Each walreceiver decides once, before it connects.  If the server becomes a member, it has a consensus
 * directory before it has a cluster document.  So the next walreceiver is a member's, and pgraft_ha_seal()
 * terminates the current one before it looks for the end of the WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/outside_replica.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "storage/ipc.h"

#include "pgraft/copy.h"
#include "pgraft/hooks.h"
#include "pgraft/member_files.h"

static bool has_archive(void);
static bool start_streaming(WalReceiverConn *connection, const WalRcvStreamOptions *options);

static const WalReceiverFunctionsType *original = NULL;

/* A server that restores to a target does not stream, and its administrator does not expect it to. */
void
pgraft_ha_log_outside_replica(void)
{
	if (!pgraft_is_outside_replica() ||
		(access(RECOVERY_SIGNAL_FILE, F_OK) == 0 && access(STANDBY_SIGNAL_FILE, F_OK) != 0))
		return;
	if (pgraft_ha_outside_conninfo(PrimaryConnInfo, "") != NULL)
		ereport(LOG,
				(errmsg("this server runs as a replica outside the cluster"),
				 errdetail("It connects to the server that \"primary_conninfo\" names, without a member's name or slot.  Commits never wait for it.")));
	else
		ereport(LOG,
				(errmsg("this server does not stream WAL, because \"primary_conninfo\" names no host"),
				 has_archive() ? errdetail("It replays what \"restore_command\" finds.") :
				 errdetail("Its data stays as it is."),
				 errhint("If this is a replica outside the cluster, list the members' hosts in \"primary_conninfo\".")));
}

char *
pgraft_ha_begin_outside_stream(const WalReceiverFunctionsType *unwrapped, const char *conninfo,
							   const char *name)
{
	char	   *outside;

	if (!pgraft_is_outside_replica())
		return NULL;
	outside = pgraft_ha_outside_conninfo(conninfo, name);

	/* recovery returns to the archive only when the walreceiver has exited */
	if (outside == NULL && has_archive())
		proc_exit(1);
	if (outside == NULL)
		return NULL;
	original = unwrapped;
	*WalReceiverFunctions = *original;
	WalReceiverFunctions->walrcv_startstreaming = start_streaming;
	return outside;
}

static bool
has_archive(void)
{
	return recoveryRestoreCommand != NULL && recoveryRestoreCommand[0] != '\0';
}

/* Wraps walrcv_startstreaming: leaves out a slot that belongs to a member, or to a server that joins. */
static bool
start_streaming(WalReceiverConn *connection, const WalRcvStreamOptions *options)
{
	WalRcvStreamOptions own = *options;
	const char *slot = options->slotname;

	if (slot != NULL &&
		(strstr(slot, PGRAFT_HA_SLOT_PREFIX) == slot || strstr(slot, PGRAFT_HA_COPY_SLOT_PREFIX) == slot))
	{
		ereport(LOG,
				(errmsg("pgraft ignores \"primary_slot_name\", because replication slot \"%s\" is reserved for a member", slot),
				 errhint("Create a slot with another name for this replica.")));
		own.slotname = NULL;
	}
	return (original->walrcv_startstreaming) (connection, &own);
}
