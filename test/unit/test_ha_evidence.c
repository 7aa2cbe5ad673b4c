/*-------------------------------------------------------------------------
 *
 * test_ha_evidence.c
 *	  What the cluster document records to explain a change of primary (src/document/evidence.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ha_evidence.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/fitness.h"
#include "pgraft/floor.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define NOT_RECORDED (-1)

/* Member 3 reports WAL up to 500 and is chosen, because member 2 differs from it in this way. */
static const struct
{
	const char *name;
	PgraftChoiceRule rule;
	uint64		lsn;
	PgraftHaMember loser;
	PgraftCode	problem;
}			defeats[] = {
	{"less WAL", PGRAFT_RULE_WAL, 400, {.priority = 99}, 0},
	{"a role flag", PGRAFT_RULE_MAY_NOT_LEAD, 500, {.priority = 99, .role_flags = PGRAFT_HA_NEVER_PRIMARY}, 0},
	{"a fault", PGRAFT_RULE_FAULT, 500, {.priority = 99, .fault = PGRAFT_HA_CAUSE_NO_SPACE}, 0},
	{"a delay", PGRAFT_RULE_DELAYED, 500, {.priority = 99, .delayed = true}, 0},
	{"a long replay", PGRAFT_RULE_REPLAY, 500, {.priority = 99, .replay_time = PGRAFT_HA_LONG_REPLAY}, 0},
	{"a defect", PGRAFT_RULE_UNFIT, 500, {.priority = 99}, PGRAFT_CODE_LOGINS_REFUSED},
	{"a damaged page", PGRAFT_RULE_CHECKSUM, 500, {.priority = 99}, PGRAFT_CODE_CHECKSUM_FAILED},
	{"a lower priority", PGRAFT_RULE_PRIORITY, 500, {.priority = 1}, 0},
	{"another C library", PGRAFT_RULE_COLLATION, 500, {.priority = 50}, PGRAFT_CODE_OTHER_COLLATION},
	{"a slot that is not ready", PGRAFT_RULE_SLOTS, 500, {.priority = 50}, PGRAFT_CODE_SLOT_NOT_READY}
};

static void
begin(int k)
{
	if (k == 0)
		begin_alone(3);
	else
		begin_quorum(k);
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_EVIDENCE);
}

static void
lose_primary(int cause)
{
	PgraftHaCommand command = make(PGRAFT_HA_BEGIN_EPOCH, 3);

	command.as.begin_epoch = (PgraftHaBeginEpochCommand) {.cause = cause, .since = 7, .timeout = 5000};
	if (apply(command) != PGRAFT_HA_DONE)
		abort();
}

static const PgraftEvidence *
evidence(void)
{
	return &document.history[document.n_history - 1].evidence;
}

static int
rule_of(uint32 id)
{
	for (int i = 0; i < document.n_candidates; i++)
		if (document.candidates[i].epoch == document.epoch && document.candidates[i].id == id)
			return document.candidates[i].rule;
	return NOT_RECORDED;
}

/* Returns whether a snapshot of the document has all its evidence. */
static bool
survives_snapshot(void)
{
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];
	static PgraftHaDocument loaded;

	return pgraft_ha_document_decode(&loaded, bytes, pgraft_ha_document_encode(&document, bytes)) &&
		loaded.n_candidates == document.n_candidates &&
		memcmp(loaded.candidates, document.candidates, sizeof(loaded.candidates)) == 0 &&
		memcmp(&loaded.history[loaded.n_history - 1].evidence, evidence(), sizeof(PgraftEvidence)) == 0;
}

static void
test_comparisons(void)
{
	for (size_t i = 0; i < lengthof(defeats); i++)
	{
		PgraftHaMember *member;

		begin(1);
		lose_primary(PGRAFT_HA_CAUSE_DEAD);
		(void) report(2, 1, defeats[i].lsn);
		member = pgraft_ha_find_member(&document, 2);
		member->priority = defeats[i].loser.priority;
		member->role_flags = defeats[i].loser.role_flags;
		member->fault = defeats[i].loser.fault;
		member->delayed = defeats[i].loser.delayed;
		member->replay_time = defeats[i].loser.replay_time;
		if (defeats[i].problem != 0)
			pgraft_add_problem(&member->problems, defeats[i].problem, pgraft_make_defect(1, 1));
		(void) report(3, 1, 500);
		ok(document.primary == 3 && rule_of(2) == (int) defeats[i].rule &&
		   rule_of(3) == (int) defeats[i].rule,
		   "%s is recorded as the rule that has decided", defeats[i].name);
	}
}

/* Member 2 has less WAL than member 3, and member 1 is ruled out before any comparison. */
static void
test_excluded_member(void)
{
	begin(0);
	lose_primary(PGRAFT_HA_CAUSE_DEAD);
	pgraft_ha_find_member(&document, 1)->fault = PGRAFT_HA_CAUSE_NO_SPACE;
	(void) report(2, 1, 400);
	(void) report(3, 1, 500);
	(void) report(1, 1, 500);
	ok(rule_of(1) == PGRAFT_RULE_FAULT && rule_of(2) == PGRAFT_RULE_WAL && rule_of(3) == PGRAFT_RULE_WAL,
	   "a comparison explains the choice, rather than an exclusion");
}

static void
test_failed_attempt(void)
{
	begin(1);
	lose_primary(PGRAFT_HA_CAUSE_SILENT);
	ok(evidence()->observer == 3 && evidence()->subject == 1 && evidence()->since == 7 &&
	   evidence()->timeout == 5000 && !evidence()->is_retry, "an epoch records who has observed what");
	(void) report(3, 1, 500);
	ok(rule_of(3) == PGRAFT_RULE_NONE && document.candidates[0].lsn == 500 &&
	   document.candidates[0].reported_at != 0,
	   "a report is recorded before any choice");
	(void) report(2, 1, 500);
	ok(document.primary == 2 && rule_of(2) == PGRAFT_RULE_ID && rule_of(3) == PGRAFT_RULE_ID, "the id breaks a tie");
	ok(rule_of(1) == PGRAFT_RULE_NO_REPORT, "the lost primary has not reported");
	ok(evidence()->proof == PGRAFT_PROOF_REPORTS && evidence()->sync_k == 1 && evidence()->sync_n == 3,
	   "the reports and the sync set are the proof");
	ok(survives_snapshot(), "a snapshot keeps the evidence");

	lose_primary(PGRAFT_HA_CAUSE_NOT_PROMOTED);
	(void) report(2, 1, 500);
	(void) report(3, 1, 500);
	ok(evidence()->is_retry && evidence()->subject == 2 && rule_of(2) == PGRAFT_RULE_FAILURES,
	   "the next attempt names the member that has failed");
}

static void
test_named_members(void)
{
	PgraftHaCommand resign;

	begin(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 0);
	(void) apply(make_drained(1, 500));
	(void) report(2, 1, 400);
	(void) report(3, 1, 500);
	ok(rule_of(1) == PGRAFT_RULE_HANDS_OVER && rule_of(2) == PGRAFT_RULE_WAL &&
	   rule_of(3) == PGRAFT_RULE_WAL &&
	   evidence()->proof == PGRAFT_PROOF_SWITCHOVER, "a switchover without a target is explained");

	begin(1);
	resign = make(PGRAFT_HA_RESIGN, 1);
	resign.as.resign = (PgraftHaResignCommand) {PGRAFT_HA_CAUSE_NO_SPACE, 3, 500, 1};
	document.stall_timeout = 900;
	(void) apply(resign);
	(void) report(3, 1, 500);
	ok(rule_of(3) == PGRAFT_RULE_SUCCESSOR && evidence()->proof == PGRAFT_PROOF_RESIGNATION,
	   "a resignation is a proof");
	ok(evidence()->observer == 1 && evidence()->timeout == 900, "it records the timeout from before its backoff");

	begin(1);
	(void) plain(PGRAFT_HA_PAUSE, 0);
	(void) demoted(1, 500);
	ok(rule_of(1) == PGRAFT_RULE_PAUSED && evidence()->proof == PGRAFT_PROOF_SAME_PRIMARY,
	   "a restart during a pause is explained");
}

static void
test_missing_proofs(void)
{
	PgraftHaCommand force;

	begin(0);
	(void) set_mode(PGRAFT_HA_ASYNC, 0, 100, 600);
	lose_primary(PGRAFT_HA_CAUSE_DEAD);
	(void) report(2, 1, 400);
	(void) report(3, 1, 550);
	(void) plain(PGRAFT_HA_ACCEPT_LAG, 0);
	ok(document.primary == 3 && rule_of(2) == PGRAFT_RULE_TOO_FAR_BEHIND &&
	   evidence()->proof == PGRAFT_PROOF_NONE,
	   "a choice that accepts lag has no proof");

	/* member 3 has promoted itself, but that was never recorded */
	lose_primary(PGRAFT_HA_CAUSE_DEAD);
	(void) report(3, 2, 560);
	(void) report(1, 1, 600);
	ok(document.primary == 3 && evidence()->proof == PGRAFT_PROOF_NONE,
	   "reports prove nothing about the WAL of an attempt that had no proof");

	begin(0);
	lose_primary(PGRAFT_HA_CAUSE_DEAD);
	(void) report(1, 1, 600);
	ok(evidence()->proof == PGRAFT_PROOF_REPORTS && evidence()->sync_k == 0,
	   "the report of a primary that has committed alone is a proof");

	begin(1);
	force = make(PGRAFT_HA_FORCE, 2);
	force.as.force.epoch_kind = PGRAFT_EPOCH_FORCED;
	(void) apply(force);
	(void) report(3, 1, 600);
	(void) report(2, 1, 600);
	ok(rule_of(2) == PGRAFT_RULE_FORCED && evidence()->proof == PGRAFT_PROOF_NONE &&
	   evidence()->observer == 0,
	   "a forced failover has no proof and no observer");
}

static void
test_crash_while_draining(void)
{
	for (uint32 target = 0; target <= 2; target += 2)
	{
		begin(1);
		(void) plain(PGRAFT_HA_SWITCHOVER, target);
		(void) demoted(1, 500);
		(void) report(2, 1, 500);
		ok(document.primary == 2 && evidence()->proof == PGRAFT_PROOF_REPORTS,
		   "after a crash in a switchover to %u, only the reports are a proof", target);
	}
	begin(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 2);
	(void) apply(make_drained(1, 500));
	ok(survives_snapshot(), "a snapshot keeps that the primary has drained");
	(void) report(2, 1, 500);
	ok(evidence()->proof == PGRAFT_PROOF_SWITCHOVER, "a drained primary gives the proof of a switchover");
}

/* Lets members 2 and 3 replace the primary.  They report the same WAL of that epoch. */
static void
fail_over(uint64 wal_epoch, uint64 lsn)
{
	lose_primary(PGRAFT_HA_CAUSE_DEAD);
	(void) report(2, wal_epoch, lsn);
	(void) report(3, wal_epoch, lsn);
}

static void
promote_chosen(uint64 lsn)
{
	if (promoted(document.primary, (uint32) document.epoch, lsn, document.epoch) != PGRAFT_HA_DONE)
		abort();
}

/* Lets member 1 report that it has commits of that epoch which the primary lacks, or none for 0. */
static void
keep_commits(uint64 epoch)
{
	PgraftHaCommand command = make(PGRAFT_HA_PROBLEMS, 1);

	if (epoch != 0)
		pgraft_add_problem(&command.as.problems, PGRAFT_CODE_PRIMARY_LACKS_COMMITS,
						   pgraft_ha_kept_commits_value(&document, epoch));
	if (apply(command) != PGRAFT_HA_DONE)
		abort();
}

static int
proof_of(uint64 epoch)
{
	return pgraft_ha_find_epoch(&document, epoch)->evidence.proof;
}

static void
test_refutation(void)
{
	begin(1);
	for (uint64 epoch = 1; epoch <= 3; epoch++)
	{
		fail_over(epoch, 500 * epoch);
		promote_chosen(500 * epoch);
	}
	keep_commits(2);
	ok(proof_of(3) == PGRAFT_PROOF_REFUTED, "kept commits refute the proof of the epoch that has dropped them");
	ok(proof_of(2) == PGRAFT_PROOF_REPORTS && proof_of(4) == PGRAFT_PROOF_REPORTS, "the other epochs keep theirs");
	keep_commits(0);
	ok(proof_of(3) == PGRAFT_PROOF_REFUTED, "the refutation outlasts the problem");

	begin(1);
	fail_over(1, 500);
	fail_over(2, 600);
	promote_chosen(600);
	keep_commits(1);
	ok(proof_of(3) == PGRAFT_PROOF_REFUTED && survives_snapshot(),
	   "a refutation passes through the WAL of a failed attempt");

	begin(1);
	keep_commits(1);
	fail_over(1, 500);
	ok(proof_of(2) == PGRAFT_PROOF_REFUTED, "a problem from before the choice refutes it too");
	lose_primary(PGRAFT_HA_CAUSE_DEAD);
	(void) report(1, 1, 600);
	(void) report(3, 1, 500);
	ok(document.primary == 1 && proof_of(3) == PGRAFT_PROOF_REPORTS, "unless the member with the commits is chosen");
}

static void
test_shutdown(void)
{
	begin(1);
	lose_primary(PGRAFT_HA_CAUSE_SHUTDOWN);
	is_u64(document.backoff_steps, 0, "a shutdown is no strike");
	ok(pgraft_ha_last_wal_may_come(&document, 2), "its last WAL may still come");
}

static void
test_limit(void)
{
	begin(1);
	for (int i = 0; i < PGRAFT_HA_CANDIDATES; i++)
	{
		lose_primary(PGRAFT_HA_CAUSE_DEAD);
		(void) report(2, 1, 500);
		(void) report(3, 1, 500);
	}
	is_u64(document.n_candidates, PGRAFT_HA_CANDIDATES / 3 * 3, "a full array drops whole epochs");
	ok(rule_of(1) == PGRAFT_RULE_NO_REPORT && survives_snapshot(), "it has the newest one");
}

static void
test_older_format(void)
{
	begin_quorum(1);
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_EVIDENCE - 1);
	lose_primary(PGRAFT_HA_CAUSE_DEAD);
	(void) report(2, 1, 500);
	ok(!evidence()->is_recorded && survives_snapshot(), "the format before has no evidence");
	is_u64(pgraft_ha_kept_commits_value(&document, 7), 1, "its reports of kept commits name no epoch");
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_EVIDENCE);
	(void) report(3, 1, 500);
	ok(document.n_candidates == 0 && evidence()->proof == PGRAFT_PROOF_UNKNOWN,
	   "an epoch that began in it stays unexplained");
}

int
main(void)
{
	test_comparisons();
	test_excluded_member();
	test_failed_attempt();
	test_named_members();
	test_missing_proofs();
	test_crash_while_draining();
	test_refutation();
	test_shutdown();
	test_limit();
	test_older_format();
	return tap_done();
}
