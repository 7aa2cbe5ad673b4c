/*-------------------------------------------------------------------------
 *
 * display_facts.c
 *	  Observes the members for src/policy/display_state.c, and passes its words to SQL.
 *
 * Runs in sessions and in "pgraft http", and reads shared memory only.  SQL gets the words from a setting,
 * because a query can test for that whatever the releases of the library and of the SQL objects are.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/display_facts.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "nodes/pg_list.h"

#include "pgraft/clones.h"
#include "pgraft/display_facts.h"
#include "pgraft/hooks.h"
#include "pgraft/settings.h"
#include "pgraft/walreceiver.h"

#include "support.h"

static bool is_unreachable(const PgraftClusterSnapshot *snapshot, uint32 id);
static bool is_cloning(const PgraftClusterSnapshot *snapshot, uint32 id);
static bool confirms_wal(const PgraftHaDocument *document, const PgraftHaMember *member);
static bool hears_upstream(void);

PgraftOwnFacts
pgraft_observe_own_facts(const PgraftStatus *status, const PgraftHaLocal *local)
{
	bool		recovers = RecoveryInProgress();
	PgraftOwnFacts own;

	own.lacks_stream = !pgraft_read_receiver().is_streaming;

	/* a receiver that is not to follow anybody waits before it connects */
	if (pgraft_ha_shared != NULL && pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0)
		own.lacks_stream = true;
	own.reads_archive = recovers && own.lacks_stream && pgraft_ha_archive_is_open();
	own.is_starting = recovers && !HotStandbyActive();
	own.has_failed = local->role == PGRAFT_HA_ROLE_REWIND || local->role == PGRAFT_HA_ROLE_FAILED ||
		status->replaced;
	own.refuses_writes = !pgraft_is_working_primary();
	return own;
}

PgraftDisplayState
pgraft_observe_display_state(const PgraftClusterSnapshot *snapshot, uint32 id)
{
	const PgraftHaDocument *document = snapshot->document;
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);
	PgraftDisplayFacts facts = {0};

	facts.lacks_majority = !pgraft_is_confirmed(snapshot->status);
	facts.is_unreachable = is_unreachable(snapshot, id);
	if (member == NULL)
		return pgraft_display_state(document, NULL, &facts);
	facts.upstream_is_unreachable = is_unreachable(snapshot, pgraft_ha_root_member(document)) ||
		is_unreachable(snapshot, member->upstream);
	facts.is_cloning = is_cloning(snapshot, id);
	if (id == (uint32) pgraft_node_id)
	{
		facts.own = pgraft_observe_own_facts(snapshot->status, snapshot->local);
		facts.is_seen_streaming = !facts.own.lacks_stream && hears_upstream();
	}
	else
		facts.is_seen_streaming = confirms_wal(document, member);
	return pgraft_display_state(document, member, &facts);
}

const char *
pgraft_show_display_states(void)
{
	static PgraftHaDocument document;
	static uint32 document_version = 0;
	PgraftStatus status;
	PgraftMembers members;
	PgraftHaLocal local;
	PgraftClusterSnapshot snapshot = {&status, &members, &document, &local};
	StringInfoData text;

	if (pgraft_ha_shared == NULL)
		return "{}";
	pgraft_read_status(&status);
	pgraft_read_members(&members);
	pgraft_ha_refresh_document(&document, &document_version);
	pgraft_ha_read_local(&local);
	initStringInfo(&text);
	for (int i = 0; i < document.n_members; i++)
	{
		const PgraftHaMember *member = &document.members[i];
		PgraftDisplayState state = pgraft_observe_display_state(&snapshot, member->id);
		const char *role = pgraft_display_word(state, member, PGRAFT_IN_LIST_ROLE);

		appendStringInfo(&text, "%s\"%u\": {\"view\": \"%s\", \"status\": \"%s\", \"list\": \"%s\"",
						 i > 0 ? ", " : "", member->id,
						 pgraft_display_word(state, member, PGRAFT_IN_VIEW),
						 pgraft_display_word(state, member, PGRAFT_IN_STATUS),
						 pgraft_display_word(state, member, PGRAFT_IN_LIST));
		if (role != NULL)
			appendStringInfo(&text, ", \"list_role\": \"%s\"", role);
		appendStringInfoChar(&text, '}');
	}
	return psprintf("{%s}", text.data);
}

/* Returns whether `id` is a member that does not answer this server. */
static bool
is_unreachable(const PgraftClusterSnapshot *snapshot, uint32 id)
{
	for (int i = 0; i < snapshot->members->n_members; i++)
		if (snapshot->members->members[i].member.id == id)
			return !pgraft_member_answers(snapshot->status, &snapshot->members->members[i]);
	return false;
}

static bool
is_cloning(const PgraftClusterSnapshot *snapshot, uint32 id)
{
	ListCell   *cell;

	foreach(cell, pgraft_read_clones(snapshot->document, snapshot->local))
	{
		if (((const PgraftClone *) lfirst(cell))->member == id)
			return true;
	}
	return false;
}

/* Returns whether this server is the primary, and the member streams from it and is not silent. */
static bool
confirms_wal(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	uint64		silent = pg_atomic_read_u64(&pgraft_ha_shared->silent_standbys);

	return !RecoveryInProgress() && pgraft_ha_standby_flush(member->id) != InvalidXLogRecPtr &&
		(silent & UINT64CONST(1) << (member - document->members)) == 0;
}

/* Returns whether the walreceiver has had a message so recently that this standby cannot count as silent. */
static bool
hears_upstream(void)
{
	return pgraft_monotonic_ms() <
		pg_atomic_read_u64(&pgraft_ha_shared->primary_heard) + (raft_time) pgraft_silence_timeout;
}
