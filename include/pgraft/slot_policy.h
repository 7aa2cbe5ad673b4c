/*-------------------------------------------------------------------------
 *
 * slot_policy.h
 *	  Decisions about the slots that fail over: logical ones, and permanent physical ones.
 *
 * The primary describes its slots in a WAL record, and standbys keep copies.  A logical slot's version is
 * the flush position at which the primary saw it change in more than its confirmed position.  See
 * src/hooks/README.md.
 *
 * These functions only decide.  They use no file, clock or global variable.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SLOT_POLICY_H
#define PGRAFT_SLOT_POLICY_H

#include "pgraft/ha_document.h"

#define PGRAFT_ALL_WAL (~(uint64) 0)

/* These letters are stored in the marker files. */
typedef enum PgraftSlotKind
{
	PGRAFT_SLOT_LOCAL = 'l',	/* does not fail over */
	PGRAFT_SLOT_ORIGINAL = 'o', /* recorded by this server as the primary */
	PGRAFT_SLOT_COPY = 'c',
	PGRAFT_SLOT_SYNCED = 's',	/* a copy by PostgreSQL, without a file */
	PGRAFT_SLOT_PERMANENT = 'p',	/* physical; a version says where the
									 * primary created it */
	PGRAFT_SLOT_INCOMPLETE = 'i'	/* a copy that may lack rewrite mappings */
} PgraftSlotKind;

/* What pgraft stores beside a slot. */
typedef struct PgraftSlotMarker
{
	PgraftSlotKind kind;
	uint64		version;
	uint64		snapshot_lsn;	/* where its decoding resumes; 0 = it needs no
								 * snapshot file */
} PgraftSlotMarker;

typedef enum PgraftCopyAction
{
	PGRAFT_COPY_SKIP,
	PGRAFT_COPY_CONFIRM,		/* advance only its confirmed position */
	PGRAFT_COPY_INSTALL,		/* replace its state with the recorded one */
	PGRAFT_COPY_DROP
} PgraftCopyAction;

/* The newest stretch of WAL that has nothing but records of slots. */
typedef struct PgraftQuietWal
{
	uint64		start;
	uint64		end;
} PgraftQuietWal;

/* What a server knows of a permanent physical slot. */
typedef struct PgraftCopyInput
{
	uint64		recorded;		/* its position on the primary; 0 = it is lost */
	uint64		own;			/* its position here; 0 = there is no valid
								 * copy */
	uint64		end;			/* of this server's WAL */
	uint64		limit;			/* bytes that a copy may retain */
	uint64		segment_size;
	bool		has_wal;		/* from `recorded` on */
} PgraftCopyInput;

/* ---- logical_slots.c ---- */
/* Adds a record of slots to the stretch, or begins a new one with it. */
extern void pgraft_extend_quiet_wal(PgraftQuietWal *quiet, uint64 start, uint64 end);

/* Returns whether a consumer has confirmed more than records of slots since `recorded`. */
extern bool pgraft_slot_has_moved(const PgraftQuietWal *quiet, uint64 recorded, uint64 confirmed);

/*
 * Returns what replay of the record at record_lsn does to an existing slot.  `version` is the slot's
 * version in the record, or 0 if the record lacks the slot.
 */
extern PgraftCopyAction pgraft_choose_copy_action(const PgraftSlotMarker *marker, bool is_intact,
												  uint64 version, uint64 record_lsn);

/* Returns whether the cluster has kept all commits that the consumer of this slot may have received. */
extern bool pgraft_slot_fits_history(const PgraftHaDocument *document, const PgraftSlotMarker *marker);

/*
 * Fills in the primary's next AWAIT for a member, and returns whether it is due.  is_listed says whether
 * synchronized_standby_slots names the member.  `flushed` must have been read after the document.
 */
extern bool pgraft_choose_await(const PgraftHaDocument *document, const PgraftHaMember *member,
								bool is_listed, uint64 flushed, PgraftHaCommand *command);

/* Returns whether to warn of a slot that has had no reader for so long, and is so many bytes behind. */
extern bool pgraft_slot_is_forgotten(uint64 unread_ms, uint64 behind);

/* ---- permanent_slots.c ---- */
/* Returns the position for this server's copy, or 0 if it should have none. */
extern uint64 pgraft_choose_copy_position(const PgraftCopyInput *input);

/*
 * Returns the end of the WAL that survives the loss of the primary in mode async, or PGRAFT_ALL_WAL if no
 * member could take over.  flushed[] has what each member of the document has confirmed.
 */
extern uint64 pgraft_lasting_wal(const PgraftHaDocument *document, const uint64 *flushed, uint64 page_size);

#endif							/* PGRAFT_SLOT_POLICY_H */
