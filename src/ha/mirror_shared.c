/*-------------------------------------------------------------------------
 *
 * mirror_shared.c
 *	  Describes the shared settings, the shared rules and the grants for the store's mirror.
 *
 * The fields are those that "pgraftctl dump save" gets from SQL functions.  The caller has no database, so
 * grants stay in bytes, like the rules.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/mirror_shared.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/json.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/cluster_settings.h"
#include "pgraft/hba_text.h"
#include "pgraft/kv_grants.h"
#include "pgraft/mirror.h"
#include "pgraft/state_machine.h"

static void append_settings(StringInfo json);
static const char *shared_rules(void);
static void append_grants(StringInfo json);
static void append_bytes(StringInfo json, const char *text);

char *
pgraft_describe_shared_state(void)
{
	StringInfoData json;

	initStringInfo(&json);
	appendStringInfoString(&json, "\"settings\": {");
	append_settings(&json);
	appendStringInfoString(&json, "}, \"rules\": ");
	append_bytes(&json, shared_rules());
	appendStringInfoString(&json, ", \"grants\": [");
	append_grants(&json);
	appendStringInfoChar(&json, ']');
	return json.data;
}

static void
append_settings(StringInfo json)
{
	PgraftKvEntry entry;

	if (!pgraft_kv_lookup(PGRAFT_SETTINGS_KEY, strlen(PGRAFT_SETTINGS_KEY), &entry))
		return;
	for (const ConfigVariable *item = pgraft_parse_settings(entry.value); item != NULL; item = item->next)
	{
		escape_json(json, item->name);
		appendStringInfoString(json, ": ");
		escape_json(json, item->value);
		appendStringInfoString(json, item->next != NULL ? ", " : "");
	}
}

/* Until their first change, the rules are only in each member's file. */
static const char *
shared_rules(void)
{
	PgraftKvEntry entry;
	char	   *file;
	char	   *rules;

	if (pgraft_kv_lookup(PGRAFT_HBA_KEY, strlen(PGRAFT_HBA_KEY), &entry))
		return entry.value;
	file = pgraft_read_hba();
	rules = file != NULL ? pgraft_hba_shared_rules(file) : NULL;
	return rules != NULL ? rules : "";
}

static void
append_grants(StringInfo json)
{
	PgraftGrants grants;
	ListCell   *cell;

	(void) pgraft_scan_grants(&grants);
	foreach(cell, grants.list)
	{
		const PgraftGrant *grant = lfirst(cell);

		appendStringInfo(json, "%s{\"prefix_bytes\": ", cell != list_head(grants.list) ? ", " : "");
		append_bytes(json, grant->prefix.data);
		appendStringInfoString(json, ", \"role_bytes\": ");
		append_bytes(json, grant->role);
		appendStringInfo(json, ", \"privilege\": \"%s\"}", grant->writes ? "write" : "read");
	}
}

/* Appends a JSON string with the text as a bytea. */
static void
append_bytes(StringInfo json, const char *text)
{
	appendStringInfoString(json, "\"\\\\x");
	enlargeStringInfo(json, 2 * (int) strlen(text));
	json->len += (int) hex_encode(text, strlen(text), json->data + json->len);
	appendStringInfoChar(json, '"');
}
