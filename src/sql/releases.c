/*-------------------------------------------------------------------------
 *
 * releases.c
 *	  SQL function that shows which release of pgraft each member runs.
 *
 * It reads the members block in shared memory.  src/worker/format_version.c explains format versions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/releases.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_releases);

Datum
pgraft_sql_releases(PG_FUNCTION_ARGS)
{
	PgraftMembers members;
	int			i;

	pgraft_require_preloaded();
	pgraft_read_members(&members);
	InitMaterializedSRF(fcinfo, 0);
	for (i = 0; i < members.n_members; i++)
	{
		const PgraftMemberStatus *status = &members.members[i];
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_int(&row, (int) status->member.id);
		pgraft_row_string(&row, status->member.name);
		pgraft_row_string(&row, status->release);
		if (status->release[0] != '\0')
			pgraft_row_int(&row, status->format_version);
		else
			pgraft_row_null(&row);
		pgraft_row_int(&row, pgraft_cluster_format_version());
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}
