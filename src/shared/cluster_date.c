/*-------------------------------------------------------------------------
 *
 * cluster_date.c
 *	  Tells the date on which the members agree, in place of that of this machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/cluster_date.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/shmem.h"

int64
pgraft_date_by(const PgraftClocks *clocks)
{
	return clocks->compared_at == 0 ? pgraft_unix_us() :
		pgraft_clock_date(clocks->earliest, pgraft_boottime_us(), pgraft_unix_us());
}

int64
pgraft_cluster_date(void)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	int64		date;

	pgraft_read_members(members);
	date = pgraft_date_by(&members->clocks);
	pfree(members);
	return date;
}
