/*-------------------------------------------------------------------------
 *
 * cluster_settings.c
 *	  SQL functions that read and change the settings that all members have in common.
 *
 * Called in backends of any member.  "pgraftctl config" uses them: it has each member check the
 * new values, and then changes them once.  The change is one command in the replicated log, so
 * members get all values of a call or none.  Two sessions that change settings at the same
 * moment do not lose each other's values.
 *
 * Whoever may use ALTER SYSTEM for a setting may change it here.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/cluster_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/ha.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_check_settings);
PG_FUNCTION_INFO_V1(pgraft_sql_set_settings);
PG_FUNCTION_INFO_V1(pgraft_sql_common_settings);
PG_FUNCTION_INFO_V1(pgraft_sql_setting_owner);

#define ATTEMPTS 10

/* New values by name; NULL = the value of each member's own files counts again. */
typedef struct Changes
{
	int			n;
	char	  **names;
	char	  **values;
} Changes;

static void require_ha_mode(void);
static void read_changes(FunctionCallInfo fcinfo, Changes *changes);
static char **read_texts(FunctionCallInfo fcinfo, int argument, const char *name, int *n);
static char *present_settings(uint64 *revision);
static char *change_settings(const char *present, const Changes *changes);
static char *list_names(const Changes *changes);
static int	find_name(const Changes *changes, const char *name);

/*
 * Checks changes as this server sees them, with its machine and its libraries.  Single-user mode has no
 * shared settings; "pgraftctl bundle" uses it before a cluster exists.
 */
Datum
pgraft_sql_check_settings(PG_FUNCTION_ARGS)
{
	Changes		changes;
	uint64		revision;

	if (IsUnderPostmaster)
		require_ha_mode();
	read_changes(fcinfo, &changes);
	if (IsUnderPostmaster)
		pgraft_prepare_read(false);
	pgraft_check_together(change_settings(IsUnderPostmaster ? present_settings(&revision) : "", &changes));
	PG_RETURN_VOID();
}

/* The revision with which they are in force. */
Datum
pgraft_sql_set_settings(PG_FUNCTION_ARGS)
{
	Changes		changes;
	int			attempt;

	require_ha_mode();
	read_changes(fcinfo, &changes);
	for (attempt = 0; attempt < ATTEMPTS; attempt++)
	{
		PgraftCommand command;
		PgraftCall	call;
		char	   *present;
		char	   *wanted;

		memset(&command, 0, sizeof(command));
		pgraft_prepare_read(true);
		present = present_settings(&command.expected);
		wanted = change_settings(present, &changes);
		pgraft_check_together(wanted);
		if (strcmp(wanted, present) == 0)
			PG_RETURN_INT64((int64) command.expected);
		command.kind = PGRAFT_COMMAND_KV_CAS;
		command.key = PGRAFT_SETTINGS_KEY;
		command.key_length = strlen(PGRAFT_SETTINGS_KEY);
		command.value = wanted;
		command.value_length = (uint32) strlen(wanted);
		call = pgraft_propose_recorded(&command, pgraft_audit("set_settings", 0, list_names(&changes)));
		if (call.flag)
			PG_RETURN_INT64((int64) call.value);
	}
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("other sessions changed the settings of the cluster at the same time"),
			 errhint("Try again.")));
	PG_RETURN_NULL();
}

/* Returns the names for the audit trail, which must never get a value. */
static char *
list_names(const Changes *changes)
{
	StringInfoData names;

	initStringInfo(&names);
	for (int i = 0; i < changes->n; i++)
	{
		const char *name = psprintf("%s%s%s", i > 0 ? ", " : "", changes->names[i], changes->values[i] == NULL ? " (reset)" : "");
		const char *rest = psprintf(" and %d more", changes->n - i);

		if (names.len + strlen(name) + strlen(rest) > PGRAFT_AUDIT_DETAILS_MAX)
			return psprintf("%s%s", names.data, rest);
		appendStringInfoString(&names, name);
	}
	return names.data;
}

Datum
pgraft_sql_common_settings(PG_FUNCTION_ARGS)
{
	ConfigVariable *items;
	const ConfigVariable *item;
	uint64		revision;

	if (!has_privs_of_role(GetUserId(), ROLE_PG_READ_ALL_SETTINGS))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to read the settings of the cluster"),
				 errhint("Connect as a superuser, or as a member of \"pg_read_all_settings\".")));
	pgraft_prepare_read(true);
	InitMaterializedSRF(fcinfo, 0);
	items = pgraft_parse_settings(present_settings(&revision));
	for (item = items; item != NULL; item = item->next)
	{
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_string(&row, item->name);
		pgraft_row_datum(&row, PointerGetDatum(pgraft_utf8_to_text(item->value, strlen(item->value))));
		pgraft_row_store(&row, fcinfo);
	}
	FreeConfigVariables(items);
	return (Datum) 0;
}

Datum
pgraft_sql_setting_owner(PG_FUNCTION_ARGS)
{
	static const char *const words[] = {"common", "any", "member", "pgraft"};
	const char *name;

	pgraft_argument_required(fcinfo, 0, "name");
	name = text_to_cstring(PG_GETARG_TEXT_PP(0));
	PG_RETURN_TEXT_P(cstring_to_text(words[pgraft_setting_owner(name, NULL)]));
}

static void
require_ha_mode(void)
{
	pgraft_require_preloaded();
	if (pgraft_ha_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this server does not run in HA mode"),
				 errhint("Use ALTER SYSTEM on each member.")));
}

/* ERROR unless each is allowed, and good by itself. */
static void
read_changes(FunctionCallInfo fcinfo, Changes *changes)
{
	ConfigVariable *shared = NULL;
	uint64		revision;
	int			n_values;
	int			i;

	changes->names = read_texts(fcinfo, 0, "names", &changes->n);
	changes->values = read_texts(fcinfo, 1, "new_values", &n_values);
	if (changes->n != n_values)
		ereport(ERROR,
				(errcode(ERRCODE_ARRAY_SUBSCRIPT_ERROR),
				 errmsg("arguments \"%s\" and \"%s\" must have the same number of elements", "names", "new_values")));
	for (i = 0; i < changes->n; i++)
	{
		if (changes->names[i] == NULL)
			ereport(ERROR,
					(errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
					 errmsg("argument \"%s\" must not contain nulls", "names")));
		if (changes->values[i] == NULL && shared == NULL && IsUnderPostmaster)
		{
			pgraft_prepare_read(false);
			shared = pgraft_parse_settings(present_settings(&revision));
		}
		changes->names[i] = pstrdup(pgraft_check_setting(changes->names[i], changes->values[i], shared));
	}
}

/* NULL for a null. */
static char **
read_texts(FunctionCallInfo fcinfo, int argument, const char *name, int *n)
{
	Datum	   *elements;
	bool	   *nulls;
	char	  **texts;
	int			i;

	pgraft_argument_required(fcinfo, argument, name);
	deconstruct_array(PG_GETARG_ARRAYTYPE_P(argument), TEXTOID, -1, false, TYPALIGN_INT,
					  &elements, &nulls, n);
	texts = palloc0(sizeof(char *) * (*n + 1));
	for (i = 0; i < *n; i++)
		if (!nulls[i])
		{
			char	   *element = TextDatumGetCString(elements[i]);

			texts[i] = pg_server_to_any(element, (int) strlen(element), PG_UTF8);
		}
	return texts;
}

/* As this member has applied them; revision 0 = there are none. */
static char *
present_settings(uint64 *revision)
{
	PgraftKvEntry entry;

	*revision = 0;
	if (!pgraft_kv_lookup(PGRAFT_SETTINGS_KEY, strlen(PGRAFT_SETTINGS_KEY), &entry))
		return pstrdup("");
	*revision = entry.mod_revision;
	return unconstify(char *, entry.value);
}

/*
 * Returns the changed settings.  New ones come last.  Of a name that is given twice, the last value counts.
 * Raises an error if they would not fit into one entry of the log.
 */
static char *
change_settings(const char *present, const Changes *changes)
{
	ConfigVariable *items = pgraft_parse_settings(present);
	const ConfigVariable *item;
	int			limit = pgraft_max_entry_size * 1024 - PGRAFT_COMMAND_HEADER_BYTES -
		(int) strlen(PGRAFT_SETTINGS_KEY);
	StringInfoData text;
	int			i;

	initStringInfo(&text);
	for (item = items; item != NULL; item = item->next)
	{
		int			change = find_name(changes, item->name);

		if (change < 0)
			pgraft_append_setting(&text, item->name, item->value);
		else if (changes->values[change] != NULL)
			pgraft_append_setting(&text, item->name, changes->values[change]);
	}
	for (i = 0; i < changes->n; i++)
	{
		for (item = items; item != NULL && pg_strcasecmp(item->name, changes->names[i]) != 0;)
			item = item->next;
		if (item == NULL && changes->values[i] != NULL && find_name(changes, changes->names[i]) == i)
			pgraft_append_setting(&text, changes->names[i], changes->values[i]);
	}
	FreeConfigVariables(items);
	if (text.len > limit)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("the shared settings are too large"),
				 errdetail("Together they have %d bytes; \"pgraft.max_entry_size\" allows %d.", text.len, limit)));
	return text.data;
}

/* -1 = none */
static int
find_name(const Changes *changes, const char *name)
{
	int			i = changes->n - 1;

	while (i >= 0 && pg_strcasecmp(changes->names[i], name) != 0)
		i--;
	return i;
}
