/*-------------------------------------------------------------------------
 *
 * kinds.c
 *	  The table of the ways in which an epoch begins.
 *
 * The rules follow from the epoch's field `kind`, and never from its reason.  Format versions before
 * PGRAFT_SINCE_EPOCH_KINDS do not store that field, so while a cluster can run with one of them, the reasons
 * must be those that old_kinds.c knows.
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
#define FORCED_REASON "failover by an operator" ACCEPTED

typedef struct Row
{
	PgraftEpochRules rules;
	const char *reason;			/* "" = the kind has no text of its own */
	const char *after_version;
} Row;

/* In the order of PgraftEpochKind.  The three flags: accepts_loss, saves_old_data, reads_archive. */
static const Row rows[] = {
	{{"failover", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_KEEPS_FLOOR, PGRAFT_GUARDS_REPAIRS}, "", ""},
	{{"switchover", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_KEEPS_FLOOR, PGRAFT_GUARDS_REPAIRS}, "", ""},

	/* a cluster may begin with a backup */
	{{"first", false, false, false, PGRAFT_ORIGINAL_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "", ""},

	/* nothing is known of the source's consumers, or of what it has lost */
	{{"source", false, false, false, PGRAFT_NO_SLOT_SURVIVES, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "the source has a new timeline", ""},
	{{"source", true, true, false, PGRAFT_NO_SLOT_SURVIVES, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "returned to an older timeline of the source", ""},
	{{"forced_failover", true, true, true, PGRAFT_ORIGINAL_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, FORCED_REASON, ""},

	/* role_return.c holds a member with commits from after the takeover */
	{{"takeover", true, true, true, PGRAFT_ORIGINAL_SLOTS_SURVIVE, PGRAFT_TIMELINES_PER_STEP,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, FORCED_REASON, ""},
	{{"restore", true, false, false, PGRAFT_NO_SLOT_SURVIVES, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "restored to a point in time", ""},
	{{"promotion", false, false, false, PGRAFT_SLOTS_SURVIVE, PGRAFT_TIMELINES_PER_STEP,
	PGRAFT_KEEPS_FLOOR, PGRAFT_GUARDS_REPAIRS}, "the standby cluster was promoted", ""},
	{{"forced_promotion", true, true, true, PGRAFT_ORIGINAL_SLOTS_SURVIVE, PGRAFT_TIMELINES_PER_STEP,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "the standby cluster was promoted" ACCEPTED, ""},

	/* the positions of two databases cannot be compared */
	{{"upgrade", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "upgraded to PostgreSQL ", ""},

	/* the upgraded members keep their directories */
	{{"rollback", false, false, false, PGRAFT_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "went back to PostgreSQL ", ""},
	{{"forced_rollback", true, false, false, PGRAFT_ORIGINAL_SLOTS_SURVIVE, 0,
	PGRAFT_RESETS_FLOOR, PGRAFT_ALLOWS_REPAIRS}, "went back to PostgreSQL ", ACCEPTED}
};

StaticAssertDecl(lengthof(rows) == PGRAFT_LAST_EPOCH_KIND + 1, "each kind needs a row");

const PgraftEpochRules *
pgraft_epoch_rules(const PgraftHaEpoch *entry)
{
	return &rows[entry->kind].rules;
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
	strlcpy(reason + length, row->after_version, PGRAFT_HA_REASON_SIZE - length);
}

void
pgraft_set_forced_kind(PgraftHaForceCommand *force, PgraftEpochKind kind, const char *version)
{
	force->epoch_kind = kind;
	pgraft_write_epoch_reason(force->reason, kind, version);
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
