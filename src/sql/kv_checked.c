/*-------------------------------------------------------------------------
 *
 * kv_checked.c
 *	  Second names of the key-value functions that older libraries have, too.
 *
 * From SQL version 1.2 on, PUBLIC may execute these functions (kv_access.c).  An older library checks
 * no key, and would give all of them to everybody.  It meets that version on a standby that was not
 * restarted yet, or after a downgrade.  So that version calls them by names that it lacks.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_checked.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"

PG_FUNCTION_INFO_V1(pgraft_sql_kv_put_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_cas_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_delete_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_delete_prefix_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_get_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_entry_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_exists_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_list_keys_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_list_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_entries_checked);
PG_FUNCTION_INFO_V1(pgraft_sql_kv_dump_checked);

#define SECOND_NAME(function) \
	extern Datum function(PG_FUNCTION_ARGS); \
	Datum function##_checked(PG_FUNCTION_ARGS) { return function(fcinfo); } \
	extern int no_such_variable

SECOND_NAME(pgraft_sql_kv_put);
SECOND_NAME(pgraft_sql_kv_cas);
SECOND_NAME(pgraft_sql_kv_delete);
SECOND_NAME(pgraft_sql_kv_delete_prefix);
SECOND_NAME(pgraft_sql_kv_get);
SECOND_NAME(pgraft_sql_kv_entry);
SECOND_NAME(pgraft_sql_kv_exists);
SECOND_NAME(pgraft_sql_kv_list_keys);
SECOND_NAME(pgraft_sql_kv_list);
SECOND_NAME(pgraft_sql_kv_entries);
SECOND_NAME(pgraft_sql_kv_dump);
