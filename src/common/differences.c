/*-------------------------------------------------------------------------
 *
 * differences.c
 *	  The table of the differences between members that endanger a failover.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/differences.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/differences.h"

#define FIELD_BITS 16
#define FIELD_MASK 0xffff
#define CHECK_SHOWS "\"pgraftctl check\" shows the difference, and how to remove it."

const PgraftDifference pgraft_differences[] = {
	{"storage", "data_checksums", PGRAFT_CODE_MEMBER_DIFFERS, 0, "off",
		"has no data checksums, although other members do, so damage goes unnoticed there",
		"If that member is the primary, run \"pgraftctl switchover\" first.  Then clone it from a primary that has "
		"checksums with \"pgraftctl reinit\", and take a new backup, because an older one may lack them."
	},
	{"setting", "shared_preload_libraries", PGRAFT_CODE_MEMBER_DIFFERS, 1, NULL,
		"has other \"shared_preload_libraries\" than the primary, so extensions can fail after a failover", CHECK_SHOWS
	},
	{"setting", "wal_level", PGRAFT_CODE_MEMBER_DIFFERS, 2, NULL,
		"has another \"wal_level\" than the primary, so a failover can end logical replication", CHECK_SHOWS
	},
	{"pg_hba.conf", NULL, PGRAFT_CODE_MEMBER_DIFFERS, 3, NULL,
		"has other rules in \"pg_hba.conf\" than the primary, so logins can fail after a failover", CHECK_SHOWS
	},
	{.kind = "setting", .name = "max_connections", .code = PGRAFT_CODE_SETTING_DIFFERS},
	{.kind = "setting", .name = "max_locks_per_transaction", .code = PGRAFT_CODE_SETTING_DIFFERS},
	{.kind = "setting", .name = "max_prepared_transactions", .code = PGRAFT_CODE_SETTING_DIFFERS},
	{.kind = "setting", .name = "max_wal_senders", .code = PGRAFT_CODE_SETTING_DIFFERS},
	{.kind = "setting", .name = "max_worker_processes", .code = PGRAFT_CODE_SETTING_DIFFERS},
	{.kind = "sort order", .code = PGRAFT_CODE_OTHER_COLLATION},

	/*
	 * only the member itself can find these, so "pgraftctl check" shows its
	 * findings
	 */
	{.kind = "fitness", .code = PGRAFT_CODE_LOGINS_REFUSED},
	{.kind = "fitness", .code = PGRAFT_CODE_DATABASE_UNUSABLE},
	{.kind = "fitness", .code = PGRAFT_CODE_LIBRARY_MISSING},
	{0}
};

/* The hash is FNV-1a.  It ignores blanks and quotes, which lists may have or not. */
uint64
pgraft_make_profile(const PgraftDifference *row, const char *value)
{
	uint32		hash = 2166136261u;

	for (; *value != '\0'; value++)
		if (*value != ' ' && *value != '"')
			hash = (hash ^ (unsigned char) *value) * 16777619u;
	return (uint64) (hash % FIELD_MASK + 1) << row->field * FIELD_BITS;
}

uint64
pgraft_profile_field(const PgraftDifference *row, uint64 profile)
{
	return profile & (uint64) FIELD_MASK << row->field * FIELD_BITS;
}
