/*-------------------------------------------------------------------------
 *
 * cluster_hba.c
 *	  Applies the shared rules of pg_hba.conf to this server.
 *
 * Called by "pgraft ha" alone.  It compares the file with the key-value store whenever either has
 * changed, and after each reload.  So it does not matter why the file has other rules: the member
 * was down, was copied or rewound, or a tool has replaced the file.
 *
 * A file that PostgreSQL could not load is never written, because the server would not start
 * again.  The member then keeps its rules, and reports the problem.
 *
 * If the store has lost the rules, the primary puts back those of its file, as in cluster_conf.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/cluster_hba.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <sys/stat.h>

#include "miscadmin.h"
#include "utils/timestamp.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/hba_text.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/state_machine.h"

#include "executor_internal.h"

/* The inputs of one comparison.  It is repeated only when they change. */
typedef struct Inputs
{
	uint64		revision;
	TimestampTz reloaded;
	struct timespec changed;	/* of the file */
} Inputs;

static bool apply(const PgraftKvEntry *entry);
static bool is_newest(const PgraftKvEntry *entry);
static void write_file(const char *text);
static void publish(uint64 revision, const char *failure);
static bool put_back(void);

static PgraftHaTurn *const here = &pgraft_ha_turn;

/* PgReloadTime when the file was written.  That time changes once the reload has happened. */
static TimestampTz written_at = -1;

void
pgraft_ha_watch_hba(void)
{
	static Inputs done = {.reloaded = -1};
	static uint64 seen_revision = 0;
	static raft_time polled_at = 0;
	Inputs		inputs;
	PgraftStatus status;
	PgraftKvStats stats;
	PgraftKvEntry entry;
	struct stat file;
	bool		is_stored;

	/* the position of a new block depends on whether this is a witness */
	if (pgraft_ha_find_member(&here->document, (uint32) pgraft_node_id) == NULL && !pgraft_ha_is_witness())
		return;
	pgraft_read_status(&status);
	pgraft_kv_get_stats(&stats);

	/*
	 * a failover must not wait for this, nor for the name service in the
	 * parser
	 */
	if (!status.store_loaded || !pgraft_ha_is_settled(&here->document) || written_at == PgReloadTime ||
		(!pgraft_ha_may_propose_again(&polled_at) && stats.revision == seen_revision &&
		 done.reloaded == PgReloadTime))
		return;
	seen_revision = stats.revision;
	is_stored = pgraft_kv_lookup(PGRAFT_HBA_KEY, strlen(PGRAFT_HBA_KEY), &entry);
	memset(&inputs, 0, sizeof(inputs));
	inputs.revision = is_stored ? entry.mod_revision : 0;
	inputs.reloaded = PgReloadTime;
	if (!is_stored && here->local.role != PGRAFT_HA_ROLE_PRIMARY)
	{
		publish(0, "");
		done.reloaded = PgReloadTime;
		done.revision = PG_UINT64_MAX;
		return;
	}
	if (stat(HbaFileName, &file) == 0)
		inputs.changed = file.st_ctim;
	if (memcmp(&inputs, &done, sizeof(inputs)) == 0)
		return;

	/* what is not finished is retried in a second */
	done = inputs;
	done.revision = PG_UINT64_MAX;
	if (is_stored ? apply(&entry) : put_back())
		done = inputs;
}

/*
 * Brings the file in line with the stored rules, or publishes why it cannot.  Returns false
 * if it must be called again.
 */
static bool
apply(const PgraftKvEntry *entry)
{
	PgraftHbaPlan *plan = pgraft_plan_hba(entry->value, pgraft_ha_is_witness());
	bool		in_file = plan->wanted != NULL && strcmp(plan->wanted, plan->present) == 0;

	/* an error in the member's own lines does not unload the rules */
	if (in_file && (plan->error == NULL || here->local.hba_revision == entry->mod_revision))
	{
		publish(entry->mod_revision, "");
		return true;
	}
	if (plan->error != NULL)
	{
		publish(0, plan->error);
		return true;
	}
	if (is_newest(entry))
		write_file(plan->wanted);
	return false;
}

/*
 * Returns whether the entry is still current after a read barrier.  A member that catches
 * up passes through old rules, which must not replace the newer ones in its file.
 */
static bool
is_newest(const PgraftKvEntry *entry)
{
	PgraftCall	call = {.kind = PGRAFT_REQUEST_READ_BARRIER};
	PgraftKvEntry newest;
	PgraftStatus status;

	pgraft_read_status(&status);
	return status.raft.leader != 0 && pgraft_ha_try_call(&call) &&
		pgraft_kv_lookup(PGRAFT_HBA_KEY, strlen(PGRAFT_HBA_KEY), &newest) &&
		newest.mod_revision == entry->mod_revision;
}

/* Replaces pg_hba.conf and triggers a reload.  Publishes a failure before raising the error. */
static void
write_file(const char *text)
{
	PG_TRY();
	{
		pgraft_ha_replace_file(HbaFileName, text);
	}
	PG_CATCH();
	{
		here->local.hba_revision = 0;
		snprintf(here->local.hba_failure, sizeof(here->local.hba_failure), "could not write file \"%s\"",
				 HbaFileName);
		pgraft_ha_publish();
		PG_RE_THROW();
	}
	PG_END_TRY();
	publish(0, "");
	if (kill(PostmasterPid, SIGHUP) == 0)
		written_at = PgReloadTime;
	ereport(LOG,
			(errmsg("pgraft has written the shared rules of the cluster to \"%s\"", HbaFileName)));
}

/* Publishes which revision of the rules is in force, or why none is.  Logs a new failure. */
static void
publish(uint64 revision, const char *failure)
{
	PgraftHaLocal *local = &here->local;
	bool		is_new = strncmp(local->hba_failure, failure, sizeof(local->hba_failure) - 1) != 0;

	if (!is_new && local->hba_revision == revision)
		return;
	if (is_new && failure[0] != '\0')
		ereport(WARNING,
				(errmsg("the shared rules of \"pg_hba.conf\" are not in effect on this server: %s", failure),
				 errhint("Fix the cause, and run \"SELECT pg_reload_conf()\".")));
	local->hba_revision = revision;
	strlcpy(local->hba_failure, failure, sizeof(local->hba_failure));
	pgraft_ha_publish();
}

/*
 * Proposes the file's shared rules as the value in the store.  Returns true if there is
 * nothing to propose.
 */
static bool
put_back(void)
{
	char	   *file = pgraft_read_hba();
	char	   *rules = file != NULL ? pgraft_hba_shared_rules(file) : NULL;

	publish(0, "");
	if (rules == NULL || rules[0] == '\0')
		return true;
	pgraft_ha_put_back(PGRAFT_HBA_KEY, rules);
	return false;
}
