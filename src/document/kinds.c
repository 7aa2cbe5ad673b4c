/*-------------------------------------------------------------------------
 *
 * kinds.c
 *	  The table of the ways in which an epoch begins.
 *
 * Releases have stored the kind only as the text of the reason.  So these texts are in logs and snapshots,
 * and must never change.  No other file compares them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/kinds.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/takeover.h"

#include "internal.h"

#define ACCEPTED ", loss accepted"

typedef struct Row
{
	PgraftEpochRules rules;
	const char *reason;			/* "" = the kind has no text of its own */
	const char *after_version;	/* NULL = no version follows */
} Row;

/* In the order of PgraftEpochKind.  The three flags: accepts_loss, saves_old_data, reads_archive. */
static const Row rows[] = {
	{{"failover", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_KEEPS_FLOOR, PGRAFT_GUARDS_REPAIRS}, "", NULL},
	{{"failover", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_KEEPS_FLOOR, PGRAFT_GUARDS_REPAIRS}, PGRAFT_HA_PROCESS_GONE, NULL},
	{{"switchover", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_KEEPS_FLOOR, PGRAFT_GUARDS_REPAIRS}, "", NULL},

	/* a cluster may begin with a backup */
	{{"first", false, false, false, PGRAFT_ORIGINAL_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "", NULL},

	/* nothing is known of the source's consumers, or of what it has lost */
	{{"source", false, false, false, PGRAFT_NO_SLOT_SURVIVES, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "", NULL},
	{{"source", true, true, false, PGRAFT_NO_SLOT_SURVIVES, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "returned to an older timeline of the source", NULL},
	{{"forced_failover", true, true, true, PGRAFT_ORIGINAL_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, PGRAFT_HA_LOSS_ACCEPTED, NULL},

	/* role_return.c holds a member with commits from after the takeover */
	{{"takeover", true, true, true, PGRAFT_ORIGINAL_SLOTS_SURVIVE, PGRAFT_TIMELINES_PER_STEP,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, PGRAFT_HA_LOSS_ACCEPTED, NULL},
	{{"restore", true, false, false, PGRAFT_NO_SLOT_SURVIVES, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "restored to a point in time", NULL},
	{{"promotion", false, false, false, PGRAFT_SLOTS_SURVIVE, PGRAFT_TIMELINES_PER_STEP,
	PGRAFT_KEEPS_FLOOR, PGRAFT_GUARDS_REPAIRS}, "the standby cluster was promoted", NULL},
	{{"forced_promotion", true, true, true, PGRAFT_ORIGINAL_SLOTS_SURVIVE, PGRAFT_TIMELINES_PER_STEP,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "the standby cluster was promoted" ACCEPTED, NULL},

	/* the positions of two databases cannot be compared */
	{{"upgrade", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "upgraded to PostgreSQL ", ""},

	/* the upgraded members keep their directories */
	{{"rollback", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "went back to PostgreSQL ", ""},
	{{"forced_rollback", true, false, false, PGRAFT_ORIGINAL_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "went back to PostgreSQL ", ACCEPTED}
};

StaticAssertDecl(lengthof(rows) == PGRAFT_EPOCH_FORCED_GO_BACK + 1, "each kind needs a row");

static bool has_reason(const PgraftHaEpoch *entry, const Row *row);

PgraftEpochKind
pgraft_epoch_kind(const PgraftHaEpoch *entry)
{
	int			kind;

	if (entry->promoted && entry->new_primary == 0)
		return has_reason(entry, &rows[PGRAFT_EPOCH_SOURCE_RETURN]) ?
			PGRAFT_EPOCH_SOURCE_RETURN : PGRAFT_EPOCH_SOURCE;
	if (entry->cause == PGRAFT_HA_CAUSE_FIRST)
		return PGRAFT_EPOCH_FIRST;
	if (entry->cause == PGRAFT_HA_CAUSE_SWITCHOVER)
		return PGRAFT_EPOCH_SWITCHOVER;
	for (kind = 0; kind < (int) lengthof(rows) && !has_reason(entry, &rows[kind]); kind++)
		;
	if (kind == PGRAFT_EPOCH_FORCED && entry->is_takeover)
		return PGRAFT_EPOCH_TAKEOVER;
	return kind < (int) lengthof(rows) ? (PgraftEpochKind) kind : PGRAFT_EPOCH_FAILOVER;
}

/* Returns whether the entry has the row's text.  A version ends at a comma. */
static bool
has_reason(const PgraftHaEpoch *entry, const Row *row)
{
	size_t		length = strlen(row->reason);
	const char *rest = entry->reason + length;

	if (length == 0 || strncmp(entry->reason, row->reason, length) != 0)
		return false;
	return row->after_version == NULL ? *rest == '\0' : strcmp(rest + strcspn(rest, ","), row->after_version) == 0;
}

const PgraftEpochRules *
pgraft_epoch_rules(const PgraftHaEpoch *entry)
{
	return &rows[pgraft_epoch_kind(entry)].rules;
}

void
pgraft_write_epoch_reason(char *reason, PgraftEpochKind kind, const char *version)
{
	const Row  *row = &rows[kind];
	size_t		length;

	strlcpy(reason, row->reason, PGRAFT_HA_REASON_SIZE);
	length = strlen(reason);
	strlcpy(reason + length, version, PGRAFT_HA_REASON_SIZE - length);
	length = strlen(reason);
	strlcpy(reason + length, row->after_version != NULL ? row->after_version : "", PGRAFT_HA_REASON_SIZE - length);
}

bool
pgraft_epoch_accepts_loss(const PgraftHaEpoch *entry)
{
	return entry->lagged || pgraft_epoch_rules(entry)->accepts_loss;
}

bool
pgraft_epoch_keeps_floor(const PgraftHaEpoch *entry)
{
	return pgraft_epoch_rules(entry)->floor == PGRAFT_KEEPS_FLOOR && !entry->lagged && !entry->is_takeover;
}

bool
pgraft_epoch_guards_repairs(const PgraftHaEpoch *entry)
{
	return pgraft_epoch_rules(entry)->repairs == PGRAFT_GUARDS_REPAIRS &&
		!entry->lagged && !entry->is_takeover;
}

/* A failover may have lost commits in async mode, or because it has completed a takeover. */
PgraftSlotSurvival
pgraft_epoch_slot_survival(const PgraftHaEpoch *entry)
{
	PgraftSlotSurvival slots = pgraft_epoch_rules(entry)->slots;

	return slots == PGRAFT_SLOTS_SURVIVE && ((entry->lagged && !entry->keeps_slots) || entry->is_takeover) ?
		PGRAFT_ORIGINAL_SLOTS_SURVIVE : slots;
}
