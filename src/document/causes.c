/*-------------------------------------------------------------------------
 *
 * causes.c
 *	  The cause of each epoch, and the duration of its outage.
 *
 * No cause is recorded before format version PGRAFT_SINCE_TIMEOUTS, because a snapshot would lose
 * it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/causes.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

/* In the order of PgraftHaCause. */
static const struct
{
	const char *name;
	const char *text;
}			causes[] = {
	{"unknown", ""},
	{"first", "the first primary"},
	{"switchover", "switchover"},
	{"operator", "forced by an operator"},
	{"dead", "the primary's process is gone"},
	{"restarted", "the primary was restarted"},
	{"removed", "the primary is no longer a member"},
	{"not_promoted", "the chosen primary was not promoted in time"},
	{"silent", "the primary was silent"},
	{"worker_hangs", "the primary's consensus worker did not answer"},
	{"disk_hangs", "the primary's disk did not answer"},
	{"postmaster_hangs", "the primary's postmaster did not answer"},
	{"unreachable", "the primary's PostgreSQL port was unreachable"},
	{"no_space", "the primary's disk was full"},
	{"no_sessions", "the primary could not start sessions"},
	{"log_blocked", "the primary's server log was blocked"},
	{"no_standbys", "the primary's WAL reached no standby"},
	{"shutdown", "the primary was shut down"}
};

StaticAssertDecl(lengthof(causes) == PGRAFT_HA_LAST_CAUSE + 1, "each cause needs a name");

const char *
pgraft_ha_cause_name(int cause)
{
	return causes[cause > 0 && cause <= PGRAFT_HA_LAST_CAUSE ? cause : 0].name;
}

const char *
pgraft_ha_cause_text(int cause)
{
	return causes[cause > 0 && cause <= PGRAFT_HA_LAST_CAUSE ? cause : 0].text;
}

bool
pgraft_ha_is_fault(int cause)
{
	return cause >= PGRAFT_HA_CAUSE_DISK_HANGS && cause <= PGRAFT_HA_LAST_FAULT;
}

void
pgraft_ha_record_cause(PgraftHaDocument *document, int cause)
{
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);
	const PgraftHaEpoch *before = pgraft_ha_find_epoch(document, document->epoch - 1);

	if (document->format_version < PGRAFT_SINCE_TIMEOUTS)
		return;
	entry->cause = cause;
	if (before != NULL && !before->promoted)
		entry->duration = before->duration;
	else if (cause >= PGRAFT_HA_CAUSE_SILENT && cause != PGRAFT_HA_CAUSE_SHUTDOWN &&
			 document->backoff_steps < PGRAFT_HA_MAX_BACKOFF_STEPS)
		document->backoff_steps++;
}

PgraftHaResult
pgraft_ha_apply_outage(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	bool		is_unknown = command->as.outage.duration == 0 &&
		document->format_version >= PGRAFT_SINCE_SURVEYS;
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);

	(void) why;
	if (command->as.outage.duration == entry->duration ||
		(command->as.outage.duration < entry->duration && !is_unknown))
		return PGRAFT_HA_UNCHANGED;
	entry->duration = command->as.outage.duration;
	return PGRAFT_HA_DONE;
}
