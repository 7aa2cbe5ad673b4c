/*-------------------------------------------------------------------------
 *
 * history_steps.c
 *	  The view pgraft_history_steps: the timeline of each change of primary.
 *
 * One change consists of the failed attempts and the epoch that has ended them.  This file only puts into
 * words what the cluster document has recorded, and decides nothing.  Each time is shown with the member
 * whose clock it is from, and each duration was measured on one machine.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/history_steps.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlogdefs.h"

#include "pgraft/compat.h"
#include "pgraft/epoch_kinds.h"
#include "pgraft/ha.h"

#include "ha_views.h"
#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_history_steps);

/* One change of primary. */
typedef struct Change
{
	FunctionCallInfo fcinfo;
	const PgraftHaDocument *document;
	PgraftMembers members;
	const PgraftHaEpoch *first;
	const PgraftHaEpoch *last;
	int			n_steps;
} Change;

/* One row.  Zero and NULL mean that the value is unknown or does not apply. */
typedef struct Step
{
	const char *event;
	int64		at;				/* microseconds since the Unix epoch */
	uint32		clock;
	uint32		member;
	const char *code;
	uint64		lsn;
	int64		duration;		/* microseconds */
	uint32		timeout;		/* milliseconds */
	const char *detail;
} Step;

/* For each PgraftChoiceRule: its code, and what it says of the chosen member and of another one. */
static const struct
{
	const char *code;
	const char *chosen;
	const char *other;
}			rules[] = {
	[PGRAFT_RULE_NONE] = {"unknown", "the reason is unknown", ""},
	[PGRAFT_RULE_FIRST] = {"first", "it has created the cluster", "another member has created the cluster"},
	[PGRAFT_RULE_FORCED] = {"forced", "an operator named it", "an operator named another member"},
	[PGRAFT_RULE_TARGET] = {"target", "it was the target of the switchover", "it was not the target"},
	[PGRAFT_RULE_SUCCESSOR] = {"successor", "the old primary named it as its successor",
	"the old primary named another successor"},
	[PGRAFT_RULE_PAUSED] = {"paused", "a restarted primary keeps its role while failover is paused",
	"failover was paused"},
	[PGRAFT_RULE_NO_REPORT] = {"no_report", "no other member had reported", "it had not reported by then"},
	[PGRAFT_RULE_HANDS_OVER] = {"hands_over", "no other standby had reported", "it handed over"},
	[PGRAFT_RULE_MAY_NOT_LEAD] = {"not_candidate", "it was the only candidate that had reported",
	"pgraft.primary_candidate or its site rules it out"},
	[PGRAFT_RULE_DIVERGED] = {"diverged", "it was the only candidate with usable WAL", "its WAL had diverged"},
	[PGRAFT_RULE_TOO_FAR_BEHIND] = {"maximum_lag", "only it was within pgraft.maximum_lag_on_failover",
	"it lagged by more than pgraft.maximum_lag_on_failover"},
	[PGRAFT_RULE_WAL] = {"wal", "it had the most WAL of the candidates", "it had less WAL"},
	[PGRAFT_RULE_FAULT] = {"fault", "it was healthy", "it was unhealthy"},
	[PGRAFT_RULE_DELAYED] = {"delayed", "it was neither delayed nor in maintenance",
	"it was delayed or in maintenance"},
	[PGRAFT_RULE_REPLAY] = {"replay", "it had less than a second of replay left",
	"it had a second or more of replay left"},
	[PGRAFT_RULE_FAILURES] = {"failed_promotions", "it had failed fewer promotions",
	"it had failed more promotions"},
	[PGRAFT_RULE_UNFIT] = {"unfit", "it was fit to be the primary", "it was unfit to be the primary"},
	[PGRAFT_RULE_CHECKSUM] = {"checksum", "it had read no damaged page", "it had read a damaged page"},
	[PGRAFT_RULE_PRIORITY] = {"priority", "it had the highest pgraft.failover_priority among equals",
	"it had a lower pgraft.failover_priority"},
	[PGRAFT_RULE_COLLATION] = {"collation", "it had the old primary's C library", "it had another C library"},
	[PGRAFT_RULE_SLOTS] = {"slots", "its copies of the logical slots were ready",
	"its copies of the logical slots were not ready"},
	[PGRAFT_RULE_ID] = {"id", "it had the lowest id among equals", "it was as good, but has a higher id"}
};

StaticAssertDecl(lengthof(rules) == PGRAFT_LAST_RULE + 1, "each rule needs a row");

static void add_change(Change *change);
static void add_last_sign(Change *change);
static void add_evidence(Change *change, const PgraftHaEpoch *entry);
static const char *describe_observation(const Change *change, const PgraftHaEpoch *entry, const Step *step);
static void add_reports(Change *change, const PgraftHaEpoch *entry);
static void add_choice(Change *change, const PgraftHaEpoch *entry);
static void add_outcome(Change *change, const PgraftHaEpoch *entry);
static void add_loss(Change *change);
static const char *describe_proof(const Change *change);
static const char *describe_risk(const Change *change);
static void add_step(Change *change, const PgraftHaEpoch *entry, const Step *step);
static const char *name_of(const Change *change, uint32 id);
static const char *duration_text(int64 microseconds);

Datum
pgraft_sql_history_steps(PG_FUNCTION_ARGS)
{
	Change		change = {.fcinfo = fcinfo};
	const PgraftHaEpoch *end;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	change.document = pgraft_copy_document();
	pgraft_read_members(&change.members);
	end = change.document->history + change.document->n_history;
	for (change.first = change.document->history; change.first < end; change.first = change.last + 1)
	{
		/* a full history can drop the promotion that has ended an attempt */
		change.last = change.first;
		while (!change.last->promoted && change.last + 1 < end &&
			   (change.last[1].evidence.is_retry || !change.last[1].evidence.is_recorded))
			change.last++;
		change.n_steps = 0;
		add_change(&change);
	}
	return (Datum) 0;
}

/* Adds all steps of one change. */
static void
add_change(Change *change)
{
	/* a timeline of a standby cluster's source has no primary */
	if (change->last->promoted && change->last->new_primary == 0)
	{
		add_evidence(change, change->last);
		if (pgraft_epoch_accepts_loss(change->last))
			add_loss(change);
		return;
	}

	/* an operator ends a primary that may be well, except in a takeover */
	if (change->first->old_primary != 0 &&
		(change->first->cause != PGRAFT_HA_CAUSE_OPERATOR || change->first->is_takeover))
		add_last_sign(change);
	for (const PgraftHaEpoch *entry = change->first; entry <= change->last; entry++)
	{
		add_evidence(change, entry);
		add_reports(change, entry);
		if (entry->new_primary != 0)
			add_choice(change, entry);
		add_outcome(change, entry);
	}
	if (change->last->promoted && change->last->kind != PGRAFT_EPOCH_FIRST)
		add_loss(change);
}

/* Adds the start of the outage.  Without an observer, it follows from the outage's end and length. */
static void
add_last_sign(Change *change)
{
	const PgraftHaEpoch *first = change->first;
	const PgraftHaEpoch *last = change->last;
	const PgraftEvidence *evidence = &first->evidence;
	const char *old = name_of(change, first->old_primary);
	Step		step = {.event = "last_sign", .member = first->old_primary};

	if (evidence->since != 0 && !evidence->is_retry)
	{
		step.at = evidence->since;
		step.clock = evidence->observer;
		if (first->cause == PGRAFT_HA_CAUSE_SWITCHOVER)
			step.detail = psprintf("the primary %s stopped accepting writes", old);
		else if (pgraft_ha_is_fault(first->cause) || evidence->observer == first->old_primary)
			step.detail = psprintf("the primary %s was last known to be healthy", old);
		else
			step.detail = psprintf("last sign of life of the primary %s", old);
	}
	else if (evidence->is_recorded && last->promoted &&
			 (step.at = pgraft_ha_time_before(last->ended_at, last->duration)) != 0)
	{
		step.clock = last->new_primary;
		step.detail = psprintf("at about this time, the primary %s was last known to work", old);
	}
	else
		step.detail = psprintf("the last sign of life of the primary %s is unknown", old);
	add_step(change, first, &step);
}

/* Adds why the epoch began. */
static void
add_evidence(Change *change, const PgraftHaEpoch *entry)
{
	const PgraftEvidence *evidence = &entry->evidence;
	Step		step = {.event = "evidence", .at = entry->began_at, .code = pgraft_ha_cause_of(entry),
	.clock = evidence->observer, .member = evidence->observer, .timeout = evidence->timeout};

	/* both times are from the observer's clock */
	if (evidence->since > 0 && entry->began_at >= evidence->since)
		step.duration = Max(entry->began_at - evidence->since, 1);
	step.detail = entry->kind == PGRAFT_EPOCH_TAKEOVER ? "takeover by an operator, loss accepted" : entry->reason;
	if (!evidence->is_recorded)
		step.detail = psprintf("%s (the evidence is unknown: an older release began this epoch)", step.detail);
	else if (evidence->observer != 0 && evidence->subject != 0)
		step.detail = psprintf("%s: %s", step.detail, describe_observation(change, entry, &step));
	if (step.timeout != 0)
		step.detail = psprintf("%s (timeout %s)", step.detail, duration_text(step.timeout * INT64CONST(1000)));
	if (evidence->is_retry && entry == change->first)
		step.detail = psprintf("%s; the history has dropped earlier attempts", step.detail);
	add_step(change, entry, &step);
}

/* Returns who has observed what, and for how long. */
static const char *
describe_observation(const Change *change, const PgraftHaEpoch *entry, const Step *step)
{
	const char *observer = name_of(change, entry->evidence.observer);
	const char *subject = name_of(change, entry->evidence.subject);
	const char *lasted = step->duration != 0 ? duration_text(step->duration) : "an unknown time";

	if (entry->evidence.is_drained)
		return psprintf("%s handed over after %s", subject, lasted);
	if (entry->cause == PGRAFT_HA_CAUSE_SWITCHOVER)
		return psprintf("%s was restarted before it had handed over", subject);
	if (entry->evidence.observer == entry->evidence.subject && step->timeout == 0)
		return psprintf("%s reported that itself", subject);
	if (entry->evidence.observer == entry->evidence.subject)
		return psprintf("%s stepped down after %s", subject, lasted);
	switch (entry->cause)
	{
		case PGRAFT_HA_CAUSE_DEAD:
			if (step->duration == 0)
				return psprintf("%s refused the connections of %s, which had not heard from it since its own start",
								subject, observer);
			return psprintf("%s refused the connections of %s, which had received no announcement of a shutdown; "
							"no timeout applies", subject, observer);
		case PGRAFT_HA_CAUSE_SHUTDOWN:
			return psprintf("%s announced that to %s, and stopped answering%s", subject, observer,
							step->timeout == 0 ? "; no timeout applies" : "");
		case PGRAFT_HA_CAUSE_SILENT:
			return psprintf("the leader %s had no sign of life from %s for %s", observer, subject, lasted);
		case PGRAFT_HA_CAUSE_WORKER_HANGS:
			return psprintf("the leader %s had no answer for %s, while standbys still heard from %s",
							observer, lasted, subject);
		case PGRAFT_HA_CAUSE_NOT_PROMOTED:
			return psprintf("the leader %s had waited %s for %s", observer, lasted, subject);
		case PGRAFT_HA_CAUSE_REMOVED:
			return psprintf("the leader %s noticed that", observer);
		default:
			return psprintf("the leader %s had known that of %s for %s", observer, subject, lasted);
	}
}

/* Adds the reports, in the order of their arrival. */
static void
add_reports(Change *change, const PgraftHaEpoch *entry)
{
	const PgraftHaDocument *document = change->document;

	for (int i = 0; i < document->n_candidates; i++)
	{
		const PgraftCandidate *candidate = &document->candidates[i];
		Step		step = {.event = "report", .at = candidate->reported_at, .clock = candidate->id,
		.member = candidate->id, .lsn = candidate->lsn};

		if (candidate->epoch != entry->epoch || candidate->lsn == 0)
			continue;
		step.detail = psprintf("%s reported WAL of %s up to %X/%X", name_of(change, candidate->id),
							   candidate->wal_epoch == 0 ? "no known epoch" :
							   psprintf("epoch " UINT64_FORMAT, candidate->wal_epoch),
							   LSN_FORMAT_ARGS(candidate->lsn));
		add_step(change, entry, &step);
	}
}

/* Adds the chosen member, and then each other one. */
static void
add_choice(Change *change, const PgraftHaEpoch *entry)
{
	const PgraftCandidate *begin = change->document->candidates;
	const PgraftCandidate *end = begin + change->document->n_candidates;
	int			rule = PGRAFT_RULE_NONE;

	for (const PgraftCandidate *candidate = begin; candidate < end; candidate++)
		if (candidate->epoch == entry->epoch && candidate->id == entry->new_primary)
			rule = candidate->rule;
	add_step(change, entry, &(Step) {.event = "chosen", .member = entry->new_primary, .code = rules[rule].code, .lsn = entry->base_lsn,
									 .detail = psprintf("%s was chosen: %s", name_of(change, entry->new_primary), rules[rule].chosen)});
	for (const PgraftCandidate *other = begin; other < end; other++)
	{
		Step		step = {.event = "passed_over", .member = other->id, .code = rules[other->rule].code,
		.lsn = other->lsn};

		if (other->epoch != entry->epoch || other->id == entry->new_primary ||
			other->rule == PGRAFT_RULE_NONE)
			continue;
		step.detail = psprintf("%s was not chosen: %s", name_of(change, other->id), rules[other->rule].other);
		add_step(change, entry, &step);
	}
}

/* Adds how the epoch has ended, or what it waits for. */
static void
add_outcome(Change *change, const PgraftHaEpoch *entry)
{
	const char *chosen = name_of(change, entry->new_primary);
	Step		step = {.member = entry->new_primary};

	if (entry->promoted)
	{
		step.event = "resumed";
		step.at = entry->ended_at;
		step.clock = entry->new_primary;
		step.lsn = entry->fork_lsn;
		step.duration = Max(entry->duration, 0);
		step.detail = psprintf("writes %s on %s, on timeline %u", entry->old_primary != 0 ? "resumed" : "began",
							   chosen, entry->timeline);
		if (entry->old_primary != 0)
			step.detail = psprintf("%s; the outage lasted %s", step.detail,
								   step.duration != 0 ? duration_text(step.duration) : "an unknown time");
	}
	else if (entry->epoch == change->document->epoch)
	{
		step.event = "waiting";
		step.detail = entry->new_primary != 0 ? psprintf("there is no primary yet: %s is being promoted", chosen) :
			"there is no primary yet: the reports do not suffice, and pgraft_health says what is missing";
	}
	else
	{
		step.event = "failed";
		step.detail = entry->new_primary != 0 ? psprintf("the attempt ended before %s was promoted", chosen) :
			"the attempt ended before a member could be chosen";
	}
	add_step(change, entry, &step);
}

/* Adds what is known about lost commits, and what a proof leaves out. */
static void
add_loss(Change *change)
{
	const PgraftHaEpoch *last = change->last;
	int			proof = last->evidence.proof;
	Step		step = {.event = "loss", .code = "not_proven"};

	if (last->is_counted)
	{
		step.code = "counted";
		step.detail = psprintf("lost commits: " UINT64_FORMAT ", in " UINT64_FORMAT
							   " bytes of WAL, as the old site has counted them", last->lost_commits, last->lag);
	}
	else if (pgraft_epoch_accepts_loss(last) || last->is_takeover)
	{
		step.code = "possible";
		step.detail = describe_risk(change);
	}
	else if (proof == PGRAFT_PROOF_UNKNOWN)
	{
		step.code = "unknown";
		step.detail = "the proof is unknown: an older release began this epoch, and accepted no loss";
	}
	else if (proof == PGRAFT_PROOF_NONE)
		step.detail = last->kind == PGRAFT_EPOCH_FAILOVER && last->old_primary != 0 ?
			"commits may be lost: the chosen WAL may be that of an attempt without a proof" :
			"no loss was accepted, but the members' reports prove nothing about this kind of change";
	else if (proof == PGRAFT_PROOF_REFUTED)
	{
		step.code = "refuted";
		step.detail = "the proof was refuted: a member had acknowledged commits that the primary lacked";
	}
	else
	{
		step.code = "none";
		step.detail = psprintf("no commit lost: %s", describe_proof(change));
		add_step(change, last, &step);
		if (proof == PGRAFT_PROOF_SWITCHOVER)
			return;
		step = (Step) {.event = "scope", .detail = "the proof does not cover commits with synchronous_commit off, local or remote_write"};
	}
	add_step(change, last, &step);
}

/* Returns why the new primary has every acknowledged commit. */
static const char *
describe_proof(const Change *change)
{
	const PgraftEvidence *evidence = &change->last->evidence;
	const char *old = name_of(change, change->last->old_primary);
	const char *new = name_of(change, change->last->new_primary);

	if (evidence->proof == PGRAFT_PROOF_SWITCHOVER)
		return psprintf("%s had all WAL up to where %s stopped", new, old);
	if (evidence->proof == PGRAFT_PROOF_RESIGNATION)
		return psprintf("%s had the last commit that %s acknowledged before it stepped down", new, old);
	if (evidence->proof == PGRAFT_PROOF_SAME_PRIMARY ||
		(evidence->sync_k == 0 && change->last->old_primary == change->last->new_primary))
		return psprintf("%s is the primary again, with its own WAL", new);
	if (evidence->sync_k == 0)
		return psprintf("%s committed alone, but has reported its WAL, and %s had all of it", old, new);
	return psprintf("each commit was on %d of the sync set's %d members, and %s had all the WAL of %d of them",
					evidence->sync_k + 1, evidence->sync_n, new, evidence->sync_n - evidence->sync_k);
}

/* Returns what is known about a loss that was accepted. */
static const char *
describe_risk(const Change *change)
{
	const PgraftHaEpoch *last = change->last;
	const char *new = name_of(change, last->new_primary);
	const char *why = last->is_takeover ? "in a takeover" :
		pgraft_epoch_rules(last)->accepts_loss ? "as an operator has accepted" : "in mode async";

	if (last->kind == PGRAFT_EPOCH_RESTORE)
		return "the restore has discarded all commits after its target";
	if (last->lag > 0)
		return psprintf("commits may be lost, %s: %s lacks at least " UINT64_FORMAT " bytes of WAL",
						why, new, last->lag);
	return psprintf("commits may be lost, %s: it is unknown how much WAL %s lacks", why, new);
}

/* Stores the step as a row. */
static void
add_step(Change *change, const PgraftHaEpoch *entry, const Step *step)
{
	PgraftRow	row;

	pgraft_row_begin(&row);
	pgraft_row_u64(&row, change->last->epoch);
	pgraft_row_int(&row, ++change->n_steps);
	pgraft_row_u64(&row, entry->epoch);
	pgraft_row_string(&row, step->event);
	pgraft_row_timestamp(&row, pgraft_timestamp_of_unix(step->at));
	pgraft_row_string(&row, step->at != 0 ? name_of(change, step->clock) : NULL);
	if (step->member != 0)
		pgraft_row_int(&row, (int) step->member);
	else
		pgraft_row_null(&row);
	pgraft_row_string(&row, name_of(change, step->member));
	pgraft_row_string(&row, step->code);
	pgraft_row_lsn(&row, step->lsn);
	if (step->duration != 0)
		pgraft_row_float(&row, (double) step->duration / 1000.0);
	else
		pgraft_row_null(&row);
	pgraft_row_id(&row, step->timeout);
	pgraft_row_string(&row, step->detail);
	pgraft_row_store(&row, change->fcinfo);
}

/* Returns the name of a member, its number if it was removed, and "" for 0. */
static const char *
name_of(const Change *change, uint32 id)
{
	for (int i = 0; i < change->members.n_members; i++)
	{
		const struct raft_member *member = &change->members.members[i].member;

		if (member->id == id && member->name[0] != '\0')
			return member->name;
	}
	return id == 0 ? "" : psprintf("member %u", id);
}

/* Returns "120 ms" or "12.3 s". */
static const char *
duration_text(int64 microseconds)
{
	return microseconds < 1000000 ? psprintf("%.0f ms", (double) microseconds / 1e3) :
		psprintf("%.1f s", (double) microseconds / 1e6);
}
