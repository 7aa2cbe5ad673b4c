/*-------------------------------------------------------------------------
 *
 * old_kinds.c
 *	  Derives the kind of an epoch from a log or snapshot that has no field for it.
 *
 * Before PGRAFT_SINCE_EPOCH_KINDS, the kind was stored only as the text of the reason.  The texts below are
 * in stored data, and must never change.  No other file compares a reason.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/old_kinds.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

typedef struct OldReason
{
	PgraftEpochKind kind;
	const char *text;
	const char *after_version;	/* NULL = no version follows the text */
} OldReason;

static const OldReason old_reasons[] = {
	{PGRAFT_EPOCH_SOURCE_RETURN, "returned to an older timeline of the source", NULL},
	{PGRAFT_EPOCH_FORCED, "failover by an operator, loss accepted", NULL},
	{PGRAFT_EPOCH_RESTORE, "restored to a point in time", NULL},
	{PGRAFT_EPOCH_PROMOTION, "the standby cluster was promoted", NULL},
	{PGRAFT_EPOCH_FORCED_PROMOTION, "the standby cluster was promoted, loss accepted", NULL},
	{PGRAFT_EPOCH_UPGRADE, "upgraded to PostgreSQL ", ""},
	{PGRAFT_EPOCH_GO_BACK, "went back to PostgreSQL ", ""},
	{PGRAFT_EPOCH_FORCED_GO_BACK, "went back to PostgreSQL ", ", loss accepted"}
};

static bool matches(const char *reason, const OldReason *old);

PgraftEpochKind
pgraft_ha_kind_of_old_reason(const char *reason)
{
	size_t		i;

	for (i = 0; i < lengthof(old_reasons); i++)
	{
		if (matches(reason, &old_reasons[i]))
			return old_reasons[i].kind;
	}
	return PGRAFT_EPOCH_FAILOVER;
}

/* Returns whether the reason has that text.  A version ends at a comma. */
static bool
matches(const char *reason, const OldReason *old)
{
	size_t		length = strlen(old->text);
	const char *rest;

	if (strncmp(reason, old->text, length) != 0)
		return false;
	rest = reason + length;
	return old->after_version == NULL ? *rest == '\0' : strcmp(rest + strcspn(rest, ","), old->after_version) == 0;
}

PgraftEpochKind
pgraft_ha_kind_of_old_epoch(const PgraftHaEpoch *entry)
{
	PgraftEpochKind kind = pgraft_ha_kind_of_old_reason(entry->reason);

	if (entry->promoted && entry->new_primary == 0)
		return kind == PGRAFT_EPOCH_SOURCE_RETURN ? kind : PGRAFT_EPOCH_SOURCE;
	if (entry->cause == PGRAFT_HA_CAUSE_FIRST)
		return PGRAFT_EPOCH_FIRST;
	if (entry->cause == PGRAFT_HA_CAUSE_SWITCHOVER)
		return PGRAFT_EPOCH_SWITCHOVER;
	return kind == PGRAFT_EPOCH_FORCED && entry->is_takeover ? PGRAFT_EPOCH_TAKEOVER : kind;
}
