/*-------------------------------------------------------------------------
 *
 * role.c
 *	  The state and the helpers that all steps of "pgraft ha" use.
 *
 * This file holds the turn's copy of the document, publishes this server's role, and
 * proposes commands.  It decides nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/role.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/ps_status.h"
#include "utils/timestamp.h"

#include "pgraft/audit.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define PROPOSE_TIMEOUT_MS 1000

PgraftHaTurn pgraft_ha_turn;
static PgraftHaTurn *const here = &pgraft_ha_turn;

void
pgraft_ha_set_role(int role, const char *action)
{
	if (action == NULL || (here->local.role == role && strcmp(here->local.action, action) == 0))
		return;
	if (here->local.role != role)
	{
		ereport(DEBUG1,
				(errmsg_internal("pgraft: this server goes from %s to %s",
								 pgraft_ha_role_name(here->local.role), pgraft_ha_role_name(role))));
		here->local.role_since = GetCurrentTimestamp();
		set_ps_display(pgraft_ha_role_name(role));
	}
	here->local.role = role;
	strlcpy(here->local.action, action, sizeof(here->local.action));
	pgraft_ha_publish();
}

void
pgraft_ha_publish(void)
{
	pgraft_ha_publish_local(&here->local);
}

bool
pgraft_ha_try_propose(PgraftHaCommand *command)
{
	return pgraft_ha_try_propose_within(command, PROPOSE_TIMEOUT_MS);
}

/* Returns the audit record for the order of a restore, which a person has requested through a file. */
static PgraftAuditRecord *
describe_order(const PgraftHaCommand *command)
{
	PgraftAuditRecord *record = NULL;

	if (command->kind == PGRAFT_HA_ORDER_RESTORE)
		record = pgraft_audit_new("restore", command->member, NULL);
	if (record == NULL)
		return NULL;
	record->texts[PGRAFT_AUDIT_INTERFACE] = "file";
	record->texts[PGRAFT_AUDIT_ADDRESS] = "local";
	pgraft_audit_read_note(record, pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_RESTORE_NOTE)));
	return record;
}

bool
pgraft_ha_try_propose_within(PgraftHaCommand *command, int timeout_ms)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool done = false;

	if (command->epoch == 0)
		command->epoch = here->document.epoch;
	if (command->member == 0)
		command->member = (uint32) pgraft_node_id;
	if (command->time == 0)
		command->time = pgraft_unix_us();
	PG_TRY();
	{
		int			result = pgraft_ha_propose(command, describe_order(command), timeout_ms);

		done = result == PGRAFT_HA_DONE || result == PGRAFT_HA_UNCHANGED;
	}
	PG_CATCH();
	{
		/* no leader, or an unknown outcome: a later turn retries if necessary */
		MemoryContextSwitchTo(context);
		FlushErrorState();
	}
	PG_END_TRY();
	return done;
}

bool
pgraft_ha_may_propose_again(raft_time *last)
{
	return pgraft_policy_may_repeat(last, pgraft_monotonic_ms());
}
