/*-------------------------------------------------------------------------
 *
 * relays.c
 *	  Records which members stream from a relay instead of the primary.
 *
 * src/policy/relay.c decides who they are.  The rules here hold in whatever order its commands
 * arrive: a relay streams from the primary itself, so there is no loop, and a cascaded member is in
 * no sync set, so no commit waits for it.  Each epoch begins without relays (epoch.c), because the
 * old relay may have WAL that the next primary lacks.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/relays.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

PgraftHaResult
pgraft_ha_apply_upstream(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);
	PgraftHaMember *relay = pgraft_ha_find_member(document, command->as.upstream.relay);

	if (member->upstream == command->as.upstream.relay)
		return PGRAFT_HA_UNCHANGED;
	if (command->as.upstream.relay == 0)
	{
		member->upstream = 0;
		*why = "a standby is to stream from the primary, and no longer from a relay";
		return PGRAFT_HA_DONE;
	}
	if (relay == NULL || relay == member || relay->id == document->primary)
	{
		*why = "the relay is not another standby";
		return PGRAFT_HA_REFUSED;
	}
	if (pgraft_ha_is_in_sync_set(document, member->id))
	{
		*why = "a member of a sync set cannot stream from a relay";
		return PGRAFT_HA_REFUSED;
	}
	pgraft_ha_replace_relay(document, member->id, relay->id);
	member->upstream = relay->id;
	relay->upstream = 0;
	*why = "a standby is to stream from a relay";
	return PGRAFT_HA_DONE;
}

void
pgraft_ha_replace_relay(PgraftHaDocument *document, uint32 old_relay, uint32 new_relay)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].upstream == old_relay)
			document->members[i].upstream = new_relay;
	}
}

uint32
pgraft_ha_relay_of(const PgraftHaDocument *document, uint32 id)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);

	return member != NULL ? member->upstream : 0;
}

const char *
pgraft_ha_check_relays(const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		const PgraftHaMember *relay = pgraft_ha_known_member(document, member->upstream);

		if (member->upstream == 0)
			continue;
		if (document->primary_epoch != document->epoch)
			return "there are relays only while there is a primary";
		if (relay == NULL || relay->upstream != 0 || relay->id == document->primary)
			return "a relay is a standby that streams from the primary";
		if (pgraft_ha_is_in_sync_set(document, member->id))
			return "a cascaded member is in no sync set";
	}
	return NULL;
}
