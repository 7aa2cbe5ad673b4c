/*-------------------------------------------------------------------------
 *
 * copy_slot.c
 *	  Creates and drops the replication slot of a member that gets new data.
 *
 * A replication slot on the source keeps the WAL for this member from before the copy
 * until the member streams.  Then the source drops the slot itself
 * (src/ha/reservations.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/copy_slot.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"

char *
ctl_create_copy_slot(const char *conninfo, const char *node_id)
{
	PGconn	   *connection = ctl_connect_sender(conninfo);
	char	   *slot = psprintf("pgraft_copy%s", node_id);
	char	   *create = psprintf("CREATE_REPLICATION_SLOT %s PHYSICAL RESERVE_WAL", slot);

	/* of a copy that was interrupted */
	PQclear(ctl_try_query(connection, psprintf("DROP_REPLICATION_SLOT %s", slot), 0, NULL, CTL_SLOW_SECONDS));
	if (ctl_value(ctl_try_query(connection, create, 0, NULL, CTL_SLOW_SECONDS)) == NULL)
	{
		pg_log_warning("the primary does not keep WAL for this member during the copy: %s",
					   ctl_reason(connection));
		slot = NULL;
	}
	PQfinish(connection);
	return slot;
}

void
ctl_drop_copy_slot(const char *conninfo, const char *slot)
{
	PGconn	   *connection;

	if (slot == NULL)
		return;
	connection = ctl_connect_sender(conninfo);
	PQclear(ctl_try_query(connection, psprintf("DROP_REPLICATION_SLOT %s", slot), 0, NULL, CTL_SLOW_SECONDS));
	PQfinish(connection);
}
