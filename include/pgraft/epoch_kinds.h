/*-------------------------------------------------------------------------
 *
 * epoch_kinds.h
 *	  The ways in which an epoch begins, and what follows from each (src/document/kinds.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_EPOCH_KINDS_H
#define PGRAFT_EPOCH_KINDS_H

#include "pgraft/ha_document.h"

/* Which logical slots from before an epoch are safe after it. */
typedef enum PgraftSlotSurvival
{
	PGRAFT_SLOTS_SURVIVE,
	PGRAFT_ORIGINAL_SLOTS_SURVIVE,	/* on the server that had them as a
									 * primary, and stays the primary */
	PGRAFT_NO_SLOT_SURVIVES
} PgraftSlotSurvival;

/* What an epoch does to the floor (floor.h). */
typedef enum PgraftFloorRule
{
	PGRAFT_KEEPS_FLOOR,			/* its primary must have that WAL */
	PGRAFT_RESETS_FLOOR			/* its promotion lowers the floor to the WAL
								 * that it has */
} PgraftFloorRule;

/* What happens to a member with acknowledged commits that the epoch has dropped. */
typedef enum PgraftRepairRule
{
	PGRAFT_GUARDS_REPAIRS,		/* it keeps its data until an operator decides */
	PGRAFT_ALLOWS_REPAIRS		/* the loss was accepted, or the kind has its
								 * own check */
} PgraftRepairRule;

/* As the saved_member of an epoch: each member that has more. */
#define PGRAFT_EVERY_MEMBER 0xFFFFFFFFU

/* The same, as release 1.6 has stored it for a restore without an order. */
#define PGRAFT_ANY_MEMBER 0xFFFFFFFEU

/* One row of the table. */
typedef struct PgraftEpochRules
{
	const char *name;			/* the column "kind" of pgraft_history */
	bool		accepts_loss;	/* an operator has accepted that commits are
								 * lost */
	bool		saves_old_data; /* a repair first saves each member that has
								 * more, and the history measures the loss */
	bool		reads_archive;	/* before the new primary reports */
	PgraftSlotSurvival slots;
	uint32		skipped_timelines;	/* for each step (takeover.h) */
	PgraftFloorRule floor;
	PgraftRepairRule repairs;
} PgraftEpochRules;

/* Returns the row for the way in which the epoch began. */
extern const PgraftEpochRules *pgraft_epoch_rules(const PgraftHaEpoch *entry);

/*
 * Writes the text that the history shows for an epoch of that kind, to PGRAFT_HA_REASON_SIZE bytes.
 * `version` is that of PostgreSQL for an upgrade and the way back, and otherwise "".
 */
extern void pgraft_write_epoch_reason(char *reason, PgraftEpochKind kind, const char *version);

/* Sets the kind of the epoch that a command FORCE begins, and writes its reason likewise. */
extern void pgraft_set_forced_kind(PgraftHaForceCommand *force, PgraftEpochKind kind, const char *version);

/* Returns whether the primary was chosen although it may lack acknowledged commits. */
extern bool pgraft_epoch_accepts_loss(const PgraftHaEpoch *entry);

/* Return the two rules of the epoch.  Neither applies if it has accepted lag, or completes a takeover. */
extern bool pgraft_epoch_keeps_floor(const PgraftHaEpoch *entry);
extern bool pgraft_epoch_guards_repairs(const PgraftHaEpoch *entry);

/* Returns which logical slots are safe after the epoch. */
extern PgraftSlotSurvival pgraft_epoch_slot_survival(const PgraftHaEpoch *entry);

/* Returns whether member `id` must read the archive before it reports for the document's epoch. */
extern bool pgraft_epoch_needs_archive(const PgraftHaDocument *document, uint32 id);

#endif							/* PGRAFT_EPOCH_KINDS_H */
