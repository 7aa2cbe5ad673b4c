/*-------------------------------------------------------------------------
 *
 * standby_names.c
 *	  Makes commits wait for the sync set of the document.
 *
 * Called by "pgraft ha" alone.
 *
 * The setting lies in pgraft.auto.conf (auto_conf.c).  Every member has in it what it
 * would need as the primary, so a standby has it in force before it is promoted.
 *
 * What makes a commit wait for the right members is senders.c; the setting makes
 * PostgreSQL do the waiting, which is cheaper, and keeps others from seeing a commit
 * that no standby has.  If somebody overrides the setting, that is lost and nothing more.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/standby_names.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/proc.h"
#include "storage/standby.h"
#include "utils/guc.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define IN_FORCE_MS 5000		/* then it is said that the setting is not
								 * read */

static void member_name(uint32 id, char *name);
static char *wanted_names(const PgraftHaDocument *document, PgraftHaSyncSet *awaited);
static XLogRecPtr oldest_waiting_commit(void);

static bool overridden = false;

/* Name under which a member's walreceiver connects. */
static void
member_name(uint32 id, char *name)
{
	PgraftMembers *members = palloc(sizeof(PgraftMembers));
	int			i;

	pgraft_read_members(members);
	snprintf(name, RAFT_NAME_SIZE, "node%u", id);
	for (i = 0; i < members->n_members; i++)
		if (members->members[i].member.id == id)
			strlcpy(name, members->members[i].member.name, RAFT_NAME_SIZE);
	pfree(members);
}

/* The setting, and the same as members for whom commits wait. */
static char *
wanted_names(const PgraftHaDocument *document, PgraftHaSyncSet *awaited)
{
	const PgraftHaSyncSet *set = document->next_sync.n > 0 ? &document->next_sync :
		&document->sync;
	StringInfoData text;
	int			i;

	memset(awaited, 0, sizeof(*awaited));
	initStringInfo(&text);
	if (set->k == 0)
		return text.data;
	for (i = 0; i < set->n; i++)
	{
		char		name[RAFT_NAME_SIZE];
		uint32		id = set->members[i];

		if (id == (uint32) pgraft_node_id ||
			((id & PGRAFT_HA_GONE) != 0 && document->mode != PGRAFT_HA_STRICT))
			continue;

		/*
		 * in mode strict a removed member keeps its place until the set
		 * changes
		 */
		if ((id & PGRAFT_HA_GONE) != 0)
			snprintf(name, sizeof(name), PGRAFT_HA_REMOVED_NAME "%u", id & ~PGRAFT_HA_GONE);
		else
			member_name(id, name);
		appendStringInfo(&text, "%s\"%s\"", awaited->n > 0 ? ", " : "", name);
		awaited->members[awaited->n++] = id;
	}
	awaited->k = Min(set->k, awaited->n);
	if (awaited->n == 0)
		return text.data;
	appendStringInfoChar(&text, ')');
	return psprintf("ANY %d (%s", awaited->k, text.data);
}

bool
pgraft_ha_apply_sync(const PgraftHaDocument *document)
{
	static raft_time written_at = 0;
	PgraftHaSyncSet awaited;
	char	   *names;
	bool		in_force;

	if (pgraft_ha_disabled("sync"))
		return true;
	names = wanted_names(document, &awaited);
	pgraft_ha_set_awaited(&awaited);
	pgraft_ha_set_auto("synchronous_standby_names", names);
	if (pgraft_ha_write_auto())
		written_at = pgraft_monotonic_ms();

	/* the checkpointer tells the sessions whether to wait at all */
	in_force = strcmp(SyncRepStandbyNames != NULL ? SyncRepStandbyNames : "", names) == 0 &&
		pgraft_sync_standbys_defined() == (names[0] != '\0');
	if (in_force)
	{
		overridden = false;
		written_at = pgraft_monotonic_ms();
	}
	else if (!overridden && pgraft_monotonic_ms() - written_at >= IN_FORCE_MS)
	{
		overridden = true;
		ereport(LOG,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("\"synchronous_standby_names\" does not have the value that the cluster needs"),
				 errdetail("The value is \"%s\" but should be \"%s\".", SyncRepStandbyNames, names),
				 errhint("The last line of \"%s\" must be: include_if_exists = '%s/%s'.  \"ALTER SYSTEM RESET synchronous_standby_names\" removes a value that comes after it.",
						 ConfigFileName, DataDir, PGRAFT_AUTO_CONF)));
	}
	pfree(names);
	return in_force;
}

bool
pgraft_ha_sync_is_overridden(void)
{
	return overridden;
}

/*
 * PostgreSQL releases waiting commits only when a standby sends a message.  If the standbys of
 * a new set have confirmed a commit before the change, and all clients wait, the next message
 * comes after wal_receiver_status_interval.  A WAL record makes the standbys answer now.
 */
void
pgraft_ha_release_commits(void)
{
	static XLogRecPtr last_turn = InvalidXLogRecPtr;
	XLogRecPtr	oldest = oldest_waiting_commit();

	if (oldest != InvalidXLogRecPtr && oldest == last_turn && !overridden &&
		pgraft_ha_is_confirmed(oldest, SYNC_REP_WAIT_FLUSH) && !pgraft_ha_fenced())
		XLogFlush(LogStandbySnapshot());
	last_turn = oldest;
}

/*
 * Leaves out commits that only wait for replay.  Takes no lock, because a wrong answer only
 * costs a WAL record or a turn.
 */
static XLogRecPtr
oldest_waiting_commit(void)
{
	XLogRecPtr	released = WalSndCtl->lsn[SYNC_REP_WAIT_FLUSH];
	XLogRecPtr	oldest = InvalidXLogRecPtr;
	int			i;

	for (i = 0; i < MaxBackends; i++)
	{
		XLogRecPtr	lsn = ProcGlobal->allProcs[i].waitLSN;

		if (lsn > released && (oldest == InvalidXLogRecPtr || lsn < oldest))
			oldest = lsn;
	}
	return oldest;
}
