/*-------------------------------------------------------------------------
 *
 * archive_replay.c
 *	  Records the replay of the archive before a forced promotion (src/policy/role_archive.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/archive_replay.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"

#include "internal.h"

/* In a standby cluster no member is forced, but the choice needs the report of the relay. */
bool
pgraft_epoch_needs_archive(const PgraftHaDocument *document, uint32 id)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->epoch);

	if (document->phase != PGRAFT_HA_SEALING || entry == NULL || !pgraft_epoch_rules(entry)->reads_archive)
		return false;
	return entry->kind == PGRAFT_EPOCH_FORCED_PROMOTION ?
		pgraft_ha_is_in_sync_set(document, id) :
		document->force_target == id;
}

const char *
pgraft_ha_archive_replay_name(int replay)
{
	static const char *const names[] = {"", "running", "complete", "timed_out"};

	return replay >= 0 && replay < (int) lengthof(names) ? names[replay] : "?";
}

PgraftHaResult
pgraft_ha_apply_archive_replay(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);
	int			replay = command->as.archive_replay.state;

	if (replay <= PGRAFT_REPLAY_NONE || replay > PGRAFT_REPLAY_TIMED_OUT ||
		!pgraft_epoch_needs_archive(document, command->member))
	{
		*why = "the member has no archive to replay in this epoch";
		return PGRAFT_HA_REFUSED;
	}
	if (entry->archive_replay == replay)
		return PGRAFT_HA_UNCHANGED;
	entry->archive_replay = replay;
	*why = replay == PGRAFT_REPLAY_RUNNING ? "the next primary replays what the archive has" :
		replay == PGRAFT_REPLAY_COMPLETE ? "the next primary has replayed what the archive has" :
		"the next primary no longer waits for the archive";
	return PGRAFT_HA_DONE;
}
