/*-------------------------------------------------------------------------
 *
 * repairers.c
 *	  Passes the messages of repairers to the leader's policy, and answers them.
 *
 * A repairer names its member and its state in application_name (repair_policy.h), and runs
 * SHOW pgraft.member_state.  That works with the member's own login, also without a database.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/repairers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "utils/guc.h"

#include "pgraft/ha.h"
#include "pgraft/request.h"
#include "pgraft/shmem.h"

static void record_message(uint32 member, int state);

void
pgraft_answer_repairer(StringInfo text, const PgraftHaDocument *document, bool is_leader)
{
	const PgraftHaMember *member;
	unsigned int id;
	int			state;

	if (sscanf(application_name, PGRAFT_REPAIRER_SESSION, &id, &state) != 2)
		return;
	member = pgraft_ha_known_member(document, id);
	if (!pgraft_ha_shared->document_loaded)
		appendStringInfoString(text, " turn=unknown");
	else if (!is_leader || member == NULL || state < PGRAFT_REPAIRER_DONE || state > PGRAFT_REPAIRER_WORKS ||
			 !(am_walsender || (IsTransactionState() && has_rolreplication(GetUserId()))))
		appendStringInfoString(text, " turn=elsewhere");
	else
	{
		record_message(id, state);
		appendStringInfo(text, " turn=%s awaits=%u", pgraft_ha_turn_name(member->repair_turn),
						 member->repair_awaits);
	}
}

/* Stores a message in the member's entry, or else in the oldest one, and wakes the consensus worker. */
static void
record_message(uint32 member, int state)
{
	PgraftRepairer *entries = pgraft_ha_shared->repairers;
	PgraftRepairer message = {member, state, pgraft_monotonic_ms()};
	int			entry = 0;

	SpinLockAcquire(&pgraft_ha_shared->repairers_lock);
	for (int i = 1; i < PGRAFT_HA_MAX_MEMBERS && entries[entry].member != member; i++)
		if (entries[i].member == member || entries[i].heard_at < entries[entry].heard_at)
			entry = i;
	entries[entry] = message;
	SpinLockRelease(&pgraft_ha_shared->repairers_lock);
	(void) pgraft_wake_worker();
}
