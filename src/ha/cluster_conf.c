/*-------------------------------------------------------------------------
 *
 * cluster_conf.c
 *	  Applies the settings that all members share to this server's configuration.
 *
 * Called by "pgraft ha" alone.  "pgraftctl config" puts them into the key-value store.
 * Each member writes them to a file, and triggers a reload.  A server that was stopped does
 * so after its next start, which still uses the old values.
 *
 * The store can lose them: an administrator empties it, or a restored server begins a new
 * cluster.  Then the primary puts back what its file has.
 *
 * A witness does not take part: its machine may be much smaller.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/cluster_conf.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/state_machine.h"

#include "executor_internal.h"

#define CALL_MS 1000

static bool write_settings(const PgraftKvEntry *entry);
static char *read_file(void);
static bool put_back(void);

void
pgraft_ha_watch_settings(const PgraftHaDocument *document)
{
	static uint64 seen = PG_UINT64_MAX;
	static TimestampTz seen_reload = -1;
	static raft_time proposed_at = 0;
	PgraftStatus status;
	PgraftKvStats stats;
	PgraftKvEntry entry;

	/* somebody may have changed or deleted the file */
	if (seen_reload != PgReloadTime)
		seen = PG_UINT64_MAX;
	seen_reload = PgReloadTime;
	pgraft_read_status(&status);
	pgraft_kv_get_stats(&stats);
	if (!status.store_loaded || stats.revision == seen ||
		pgraft_ha_find_member(unconstify(PgraftHaDocument *, document), (uint32) pgraft_node_id) == NULL)
		return;
	if (pgraft_kv_lookup(PGRAFT_SETTINGS_KEY, strlen(PGRAFT_SETTINGS_KEY), &entry))
	{
		if (write_settings(&entry) && kill(PostmasterPid, SIGHUP) != 0)
			return;
		seen = stats.revision;
	}
	else if (pgraft_ha_root_member(document) == (uint32) pgraft_node_id && pgraft_ha_is_settled(document) &&
			 pgraft_ha_may_propose_again(&proposed_at) && !put_back())
		seen = stats.revision;
}

bool
pgraft_ha_lacks_shared_settings(void)
{
	static uint64 seen = PG_UINT64_MAX;
	static uint64 stored = 0;	/* 0 = the store has no settings */
	PgraftKvStats stats;
	PgraftKvEntry entry;

	pgraft_kv_get_stats(&stats);
	if (stats.revision != seen)
		stored = pgraft_kv_lookup(PGRAFT_SETTINGS_KEY, strlen(PGRAFT_SETTINGS_KEY), &entry) ?
			entry.mod_revision : 0;
	seen = stats.revision;
	return stored != 0 &&
		strtou64(GetConfigOption(PGRAFT_SETTINGS_REVISION, false, false), NULL, 10) != stored;
}

/* Writes the stored settings to the file.  Returns false if it already has them. */
static bool
write_settings(const PgraftKvEntry *entry)
{
	char	   *present = read_file();
	char	   *text = psprintf("# Written by pgraft; changes are overwritten.  Use \"pgraftctl config\".\n"
								"%s" PGRAFT_SETTINGS_REVISION " = '%llu'\n",
								entry->value, (unsigned long long) entry->mod_revision);

	if (strcmp(present, text) == 0)
		return false;
	pgraft_ha_create_file(PGRAFT_CLUSTER_CONF, text);
	ereport(LOG,
			(errmsg("pgraft has changed the settings of this server to those of the cluster at revision %llu",
					(unsigned long long) entry->mod_revision)));
	return true;
}

/* Returns the contents of the file, or "" if there is none. */
static char *
read_file(void)
{
	char	   *contents = pgraft_ha_read_file(PGRAFT_CLUSTER_CONF);

	return contents != NULL ? contents : "";
}

/* Proposes the file's settings as the value in the store.  Returns false if the file has none. */
static bool
put_back(void)
{
	ConfigVariable *items = pgraft_parse_settings(read_file());
	const ConfigVariable *item;
	StringInfoData text;

	initStringInfo(&text);
	for (item = items; item != NULL; item = item->next)
		if (strcmp(item->name, PGRAFT_SETTINGS_REVISION) != 0)
			pgraft_append_setting(&text, item->name, item->value);
	FreeConfigVariables(items);
	if (text.len > 0)
		pgraft_ha_put_back(PGRAFT_SETTINGS_KEY, text.data);
	return text.len > 0;
}

void
pgraft_ha_put_back(const char *key, const char *value)
{
	PgraftCall	call = {.kind = PGRAFT_REQUEST_PROPOSE};
	PgraftCommand command;
	StringInfoData buffer;

	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_COMMAND_KV_CAS;
	command.key = key;
	command.key_length = (uint32) strlen(key);
	command.value = value;
	command.value_length = (uint32) strlen(value);
	initStringInfo(&buffer);
	pgraft_command_encode(&buffer, &command);
	call.data = buffer.data;
	call.length = (size_t) buffer.len;
	(void) pgraft_ha_try_call(&call);
}

bool
pgraft_ha_try_call(PgraftCall *call)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool done = false;

	call->timeout_ms = CALL_MS;
	PG_TRY();
	{
		pgraft_call(call);
		done = true;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		FlushErrorState();
	}
	PG_END_TRY();
	return done;
}
