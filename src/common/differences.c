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
#define FIELDS_PER_CODE 4
#define SHIFT(field) ((field) % FIELDS_PER_CODE * FIELD_BITS)
#define CHECK_SHOWS "\"pgraftctl check\" shows the difference, and how to remove it."

const PgraftDifference pgraft_differences[] = {
	{.kind = "storage", .name = "data_checksums", .code = PGRAFT_CODE_MEMBER_DIFFERS,
		.field = PGRAFT_FIELD_CHECKSUMS, .worse = "off",
		.detail = "has no data checksums, although other members do, so damage goes unnoticed there",
		.hint = "If that member is the primary, run \"pgraftctl switchover\" first.  Then clone it from a primary that has "
		"checksums with \"pgraftctl reinit\", and take a new backup, because an older one may lack them.",
	},
	{.kind = "setting", .name = "shared_preload_libraries", .code = PGRAFT_CODE_MEMBER_DIFFERS,
		.field = PGRAFT_FIELD_LIBRARIES, .hint = CHECK_SHOWS,
		.detail = "has other \"shared_preload_libraries\" than the primary, so extensions can fail after a failover",
	},
	{.kind = "setting", .name = "wal_level", .code = PGRAFT_CODE_MEMBER_DIFFERS,
		.field = PGRAFT_FIELD_WAL_LEVEL, .hint = CHECK_SHOWS,
		.detail = "has another \"wal_level\" than the primary, so a failover can end logical replication",
	},
	{.kind = "pg_hba.conf", .code = PGRAFT_CODE_MEMBER_DIFFERS,
		.field = PGRAFT_FIELD_RULES, .hint = CHECK_SHOWS,
		.detail = "has other rules than the primary in \"pg_hba.conf\" or a file that it includes, so logins can fail "
		"after a failover",
	},
	{.kind = "pg_ident.conf", .code = PGRAFT_CODE_MEMBER_DIFFERS,
		.field = PGRAFT_FIELD_MAPS, .basis = PGRAFT_FIELD_RULES, .hint = CHECK_SHOWS,
		.detail = "has other user maps than the primary in \"pg_ident.conf\", so logins can fail after a failover",
	},
	{.kind = "dictionary", .code = PGRAFT_CODE_MEMBER_DIFFERS,
		.field = PGRAFT_FIELD_WORDS, .basis = PGRAFT_FIELD_DICTIONARIES, .hint = CHECK_SHOWS,
		.detail = "has another version of a text search dictionary's file than the primary, so searches can miss rows",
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
pgraft_make_profile(PgraftProfileField field, const char *value)
{
	uint32		hash = 2166136261u;

	for (; *value != '\0'; value++)
		if (*value != ' ' && *value != '"')
			hash = (hash ^ (unsigned char) *value) * 16777619u;
	return pgraft_profile_of_hash(field, hash);
}

uint64
pgraft_profile_of_hash(PgraftProfileField field, uint32 hash)
{
	return (uint64) (hash % FIELD_MASK + 1) << SHIFT(field);
}

uint64
pgraft_profile_field(PgraftProfileField field, const PgraftProblems *report)
{
	PgraftCode	code = field < FIELDS_PER_CODE ? PGRAFT_CODE_PROFILE : PGRAFT_CODE_FILE_PROFILE;

	return report->values[code] & (uint64) FIELD_MASK << SHIFT(field);
}
