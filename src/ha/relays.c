/*-------------------------------------------------------------------------
 *
 * relays.c
 *	  Observes the members of standby sites, and proposes what src/policy/relay.c decides.
 *
 * Called by "pgraft ha" alone, on the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/relays.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"

#include "pgraft/shmem.h"

#include "executor_internal.h"

static bool may_have_relays(const PgraftHaDocument *document);
static void log_upstream(const PgraftHaCommand *command);

void
pgraft_ha_watch_relays(const PgraftHaDocument *document)
{
	static PgraftRelayPolicy policy;
	PgraftRelayInput input;
	PgraftHaCommand command;
	int			i;

	if (!may_have_relays(document))
		return;
	input.now = pgraft_monotonic_ms();
	input.document = document;
	input.silence_timeout = (raft_time) pgraft_silence_timeout;
	input.flushed = GetFlushRecPtr(NULL);
	for (i = 0; i < document->n_members; i++)
	{
		uint32		id = document->members[i].id;

		input.links[i].has_sender = pgraft_ha_sender_of(id) != 0;
		input.links[i].confirmed = pgraft_ha_standby_flush(id);
		pgraft_ha_read_position_report(id, &input.links[i].report);
	}
	if (pgraft_relay_step(&policy, &input, &command) && pgraft_ha_try_propose(&command) &&
		command.kind == PGRAFT_HA_UPSTREAM)
		log_upstream(&command);
}

/* Returns whether standby sites are on, or a member still has a relay from when they were. */
static bool
may_have_relays(const PgraftHaDocument *document)
{
	for (int i = 0; i < document->n_members; i++)
		if (document->members[i].upstream != 0)
			return true;
	return pgraft_ha_has_standby_sites(document);
}

/* Logs from where a member is to stream. */
static void
log_upstream(const PgraftHaCommand *command)
{
	if (command->as.upstream.relay != 0)
		ereport(LOG,
				(errmsg("pgraft: member %u is to stream from member %u, the relay of its site",
						command->member, command->as.upstream.relay)));
	else
		ereport(LOG,
				(errmsg("pgraft: member %u is to stream from the primary, and no longer from a relay",
						command->member)));
}
