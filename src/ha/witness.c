/*-------------------------------------------------------------------------
 *
 * witness.c
 *	  A witness votes, and receives no WAL from the primary or from the archive.
 *
 * Its server runs in HA mode nevertheless.  So it is read-only, and no client that looks
 * for the primary writes to it.
 *
 * The list of members says who is a witness.  A file in the consensus directory repeats it for
 * pgraftctl, which must not copy the primary to a witness that is stopped.
 *
 * Called by "pgraft ha" alone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/witness.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "miscadmin.h"

#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

static PgraftHaTurn *const here = &pgraft_ha_turn;

int
pgraft_ha_listed_role(void)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	int			role = RAFT_ROLE_NONE;
	int			i;

	pgraft_read_members(members);
	for (i = 0; i < members->n_members; i++)
	{
		const struct raft_member *member = &members->members[i].member;

		if (member->id == (raft_id) pgraft_node_id)
			role = member->target_role == RAFT_WITNESS ? RAFT_WITNESS : member->role;
	}
	pfree(members);
	return role;
}

bool
pgraft_ha_is_witness(void)
{
	static int	recorded = -1;
	bool		is_witness = false;

	if (recorded < 0)
		recorded = pgraft_ha_file_exists(PGRAFT_FILE_WITNESS);
	if (pgraft_ha_find_member(&here->document, (uint32) pgraft_node_id) == NULL)
	{
		int			role = pgraft_ha_listed_role();

		is_witness = role != RAFT_ROLE_NONE ? role == RAFT_WITNESS : recorded;
	}
	if (is_witness && !recorded)
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_WITNESS), "");
	else if (!is_witness && recorded)
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_WITNESS));
	recorded = is_witness;
	return is_witness;
}

long
pgraft_ha_witness_step(void)
{
	bool		has_copy = here->document.system_identifier == GetSystemIdentifier();
	XLogRecPtr	lsn;
	TimeLineID	timeline;

	(void) pgraft_ha_seal(0, &lsn, &timeline);
	(void) pgraft_ha_close_archive();
	if (here->local.role != PGRAFT_HA_ROLE_WITNESS)
	{
		/* it may have requested a repair before it knew its role */
		pgraft_ha_write_repair_request(PGRAFT_HA_MEMBER_STREAMING, here->document.epoch,
									   here->local.timeline);
		here->local.failure[0] = '\0';
		if (has_copy)
			ereport(LOG,
					(errmsg("this server is a witness, but has an old copy of the cluster's data"),
					 errhint("To remove the copy, stop this server, empty \"%s\" and repeat the \"pgraftctl join\" command that created the member.",
							 DataDir)));
	}
	pgraft_ha_set_role(PGRAFT_HA_ROLE_WITNESS, has_copy ? "it has an old copy of the data" : "");
	return PGRAFT_CALM_MS;
}
