/*-------------------------------------------------------------------------
 *
 * evidence.c
 *	  Records why an epoch began, what the members reported, and how the primary was chosen.
 *
 * The reports of all epochs share one array, because room for the largest cluster in each epoch would
 * triple the document.  A full array drops its oldest epoch whole.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/evidence.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/version.h"

#include "internal.h"

StaticAssertDecl(PGRAFT_HA_CANDIDATES >= 2 * PGRAFT_HA_MAX_MEMBERS, "an epoch must fit");

static bool is_recording(const PgraftHaDocument *document);
static PgraftCandidate *copy_report(PgraftHaDocument *document, const PgraftHaMember *member);
static void drop_oldest_epoch(PgraftHaDocument *document);
static bool may_be_proven(const PgraftHaDocument *document, const PgraftHaEpoch *entry);
static bool has_proof(const PgraftHaEpoch *entry);

void
pgraft_ha_gather_evidence(const PgraftHaDocument *document, const PgraftHaCommand *command,
						  PgraftEvidence *evidence)
{
	if (document->format_version < PGRAFT_SINCE_EVIDENCE)
		return;
	evidence->is_recorded = true;
	evidence->is_retry = document->phase == PGRAFT_HA_SEALING || document->phase == PGRAFT_HA_ASSIGNED;
	evidence->subject = document->primary;
	switch (command->kind)
	{
		case PGRAFT_HA_BEGIN_EPOCH:
			evidence->since = command->as.begin_epoch.since;
			evidence->timeout = command->as.begin_epoch.timeout;
			break;
		case PGRAFT_HA_RESIGN:
			evidence->since = pgraft_ha_time_before(command->time, command->as.resign.unhealthy_for);
			evidence->timeout = (uint32) pgraft_ha_stall_timeout(document, 0);
			break;
		case PGRAFT_HA_DRAINED:
			evidence->since = pgraft_ha_time_before(command->time, command->as.drained.stopped_for);
			evidence->is_drained = true;
			break;
		case PGRAFT_HA_DEMOTED:
			break;
		default:
			return;
	}
	evidence->observer = command->member;
}

int64
pgraft_ha_time_before(int64 time, int64 duration)
{
	return duration > 0 && duration < time ? time - duration : 0;
}

void
pgraft_ha_record_report(PgraftHaDocument *document, const PgraftHaMember *member, int64 time)
{
	if (is_recording(document) && member->reported)
		copy_report(document, member)->reported_at = time;
}

void
pgraft_ha_record_choice(PgraftHaDocument *document, const PgraftChoice *choice)
{
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);
	const PgraftHaSyncSet *set = document->next_sync.n > 0 && document->next_sync.k < document->sync.k ?
		&document->next_sync : &document->sync;
	int			i;

	if (!is_recording(document))
		return;
	for (i = 0; i < document->n_members; i++)
		copy_report(document, &document->members[i])->rule = choice->rules[i];
	entry->evidence.proof = may_be_proven(document, entry) ? choice->proof : PGRAFT_PROOF_NONE;
	entry->evidence.sync_k = set->k;
	entry->evidence.sync_n = set->n;
	for (i = 0; i < document->n_members; i++)
		pgraft_ha_refute_proofs(document, &document->members[i]);
}

/*
 * The value of the problem is the epoch of the last commit that the member has and the primary lacks.  An
 * epoch may have dropped that commit if it has chosen another member's WAL of that epoch or an older one,
 * directly or through a failed attempt.  The epochs after it have lost nothing more, and keep their proofs.
 */
void
pgraft_ha_refute_proofs(PgraftHaDocument *document, const PgraftHaMember *member)
{
	uint64		kept = member->problems.values[PGRAFT_CODE_PRIMARY_LACKS_COMMITS];
	int			i;

	for (i = 0; kept != 0 && i < document->n_history; i++)
	{
		PgraftHaEpoch *entry = &document->history[i];
		const PgraftHaEpoch *base = pgraft_ha_find_epoch(document, entry->base_epoch);

		if (has_proof(entry) && entry->epoch > kept && entry->new_primary != member->id &&
			(entry->base_epoch <= kept ||
			 (base != NULL && !base->promoted && base->evidence.proof == PGRAFT_PROOF_REFUTED)))
			entry->evidence.proof = PGRAFT_PROOF_REFUTED;
	}
}

/* Returns whether the current epoch began in a format version that records it. */
static bool
is_recording(const PgraftHaDocument *document)
{
	return document->history[document->n_history - 1].evidence.is_recorded;
}

/* Copies the member's report into its candidate of the current epoch, which it adds if needed and returns. */
static PgraftCandidate *
copy_report(PgraftHaDocument *document, const PgraftHaMember *member)
{
	PgraftCandidate *candidate = NULL;
	int			i;

	for (i = document->n_candidates - 1; i >= 0 && document->candidates[i].epoch == document->epoch; i--)
	{
		if (document->candidates[i].id == member->id)
			candidate = &document->candidates[i];
	}
	if (candidate == NULL)
	{
		if (document->n_candidates == PGRAFT_HA_CANDIDATES)
			drop_oldest_epoch(document);
		candidate = &document->candidates[document->n_candidates++];
		candidate->epoch = document->epoch;
		candidate->id = member->id;
	}
	candidate->wal_epoch = member->reported ? member->wal_epoch : 0;
	candidate->lsn = member->reported ? member->lsn : 0;
	return candidate;
}

/* Removes the candidates of the oldest epoch, and zeroes the room that they leave. */
static void
drop_oldest_epoch(PgraftHaDocument *document)
{
	PgraftCandidate *candidates = document->candidates;
	int			n = 1;

	while (n < document->n_candidates && candidates[n].epoch == candidates[0].epoch)
		n++;
	document->n_candidates -= n;
	memmove(candidates, candidates + n, (size_t) document->n_candidates * sizeof(*candidates));
	memset(candidates + document->n_candidates, 0, (size_t) n * sizeof(*candidates));
}

/*
 * Returns whether the proof of a choice covers the commits of the last primary.  It does not if there was no
 * such primary, or if the chosen WAL is that of a failed attempt which had no proof itself: that WAL ranks
 * above all older WAL, although it may lack commits.
 */
static bool
may_be_proven(const PgraftHaDocument *document, const PgraftHaEpoch *entry)
{
	const PgraftHaEpoch *last = pgraft_ha_find_epoch(document, document->primary_epoch);
	const PgraftHaEpoch *base = pgraft_ha_find_epoch(document, entry->base_epoch);

	return pgraft_epoch_keeps_floor(entry) && last != NULL && last->new_primary != 0 &&
		(entry->base_epoch <= document->primary_epoch || (base != NULL && has_proof(base)));
}

/* Returns whether the epoch has a proof that still stands. */
static bool
has_proof(const PgraftHaEpoch *entry)
{
	return entry->evidence.proof > PGRAFT_PROOF_NONE && entry->evidence.proof != PGRAFT_PROOF_REFUTED;
}

/*-
 * For each epoch
 *	1	is_recorded, 0 or 1		1	is_retry, 0 or 1	1	is_drained, 0 or 1
 *	4	observer				4	subject
 *	8	since					4	timeout
 *	1	proof					1	sync_k			1	sync_n
 * then 4 for the number of candidates, and for each
 *	8	epoch					4	id				1	rule
 *	8	wal_epoch				8	lsn				8	reported_at
 */
unsigned char *
pgraft_ha_put_evidence(unsigned char *out, const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_history; i++)
	{
		const PgraftEvidence *evidence = &document->history[i].evidence;

		out = put_u8(put_u8(out, evidence->is_recorded), evidence->is_retry);
		out = put_u8(out, evidence->is_drained);
		out = put_u32(put_u32(out, evidence->observer), evidence->subject);
		out = put_u32(put_u64(out, (uint64) evidence->since), evidence->timeout);
		out = put_u8(out, (unsigned int) evidence->proof);
		out = put_u8(put_u8(out, (unsigned int) evidence->sync_k), (unsigned int) evidence->sync_n);
	}
	out = put_u32(out, (uint32) document->n_candidates);
	for (i = 0; i < document->n_candidates; i++)
	{
		const PgraftCandidate *candidate = &document->candidates[i];

		out = put_u8(put_u32(put_u64(out, candidate->epoch), candidate->id), (unsigned int) candidate->rule);
		out = put_u64(put_u64(out, candidate->wal_epoch), candidate->lsn);
		out = put_u64(out, (uint64) candidate->reported_at);
	}
	return out;
}

void
pgraft_ha_take_evidence(Reader *reader, PgraftHaDocument *document)
{
	uint32		n;
	int			i;

	for (i = 0; i < document->n_history; i++)
	{
		PgraftEvidence *evidence = &document->history[i].evidence;

		evidence->is_recorded = take_u8(reader, 1) != 0;
		evidence->is_retry = take_u8(reader, 1) != 0;
		evidence->is_drained = take_u8(reader, 1) != 0;
		evidence->observer = take_u32(reader);
		evidence->subject = take_u32(reader);
		evidence->since = (int64) take_u64(reader);
		evidence->timeout = take_u32(reader);
		evidence->proof = (int) take_u8(reader, PGRAFT_LAST_PROOF);
		evidence->sync_k = (int) take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
		evidence->sync_n = (int) take_u8(reader, PGRAFT_HA_MAX_MEMBERS);
	}
	n = take_u32(reader);
	if (n > PGRAFT_HA_CANDIDATES)
		reader->good = false;
	document->n_candidates = reader->good ? (int) n : 0;
	for (i = 0; i < document->n_candidates; i++)
	{
		PgraftCandidate *candidate = &document->candidates[i];

		candidate->epoch = take_u64(reader);
		candidate->id = take_u32(reader);
		candidate->rule = (int) take_u8(reader, PGRAFT_LAST_RULE);
		candidate->wal_epoch = take_u64(reader);
		candidate->lsn = take_u64(reader);
		candidate->reported_at = (int64) take_u64(reader);
	}
}
