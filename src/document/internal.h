/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  Declarations shared by the files of src/document.  README.md lists the files.
 *
 * Each pgraft_ha_apply_ function applies one kind of command, and returns what
 * pgraft_ha_document_apply() returns.  That function has already checked the epoch, phase and
 * member, as its transition table requires.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DOCUMENT_INTERNAL_H
#define PGRAFT_DOCUMENT_INTERNAL_H

#include "pgraft/fields.h"
#include "pgraft/ha_document.h"

/* ---- switchover.c ---- */

/* Applies SWITCHOVER: checks the target, cancels any schedule, and enters phase DRAINING. */
extern PgraftHaResult pgraft_ha_apply_switchover(PgraftHaDocument *document,
												 const PgraftHaCommand *command,
												 const char **why);

/* Applies SWITCHOVER_TARGET: sets the target of a switchover that has none. */
extern PgraftHaResult pgraft_ha_apply_switchover_target(PgraftHaDocument *document,
														const PgraftHaCommand *command,
														const char **why);

/* Applies DEMOTED: begins the next epoch, with the old primary's report. */
extern PgraftHaResult pgraft_ha_apply_demoted(PgraftHaDocument *document,
											  const PgraftHaCommand *command,
											  const char **why);

/*
 * Applies DRAINED, which works like DEMOTED.  It is valid only for the switchover that it names,
 * because the primary may have acknowledged more commits after an aborted one.
 */
extern PgraftHaResult pgraft_ha_apply_drained(PgraftHaDocument *document,
											  const PgraftHaCommand *command,
											  const char **why);

/* Applies SWITCHOVER_ABORT: returns from DRAINING to STEADY, or lets SEALING choose any candidate. */
extern PgraftHaResult pgraft_ha_apply_abort(PgraftHaDocument *document,
											const PgraftHaCommand *command,
											const char **why);

/* Applies SCHEDULE: checks the target, and records the time of the switchover. */
extern PgraftHaResult pgraft_ha_apply_schedule(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/* Applies CANCEL_SCHEDULE. */
extern PgraftHaResult pgraft_ha_apply_cancel_schedule(PgraftHaDocument *document,
													  const PgraftHaCommand *command,
													  const char **why);

/* ---- source.c ---- */

/* Applies SOURCE: records or forgets the source, and begins the first epoch or a demotion. */
extern PgraftHaResult pgraft_ha_apply_source(PgraftHaDocument *document, const PgraftHaCommand *command,
											 const char **why);

/* Applies FORKED: begins the epoch of the source's next timeline. */
extern PgraftHaResult pgraft_ha_apply_forked(PgraftHaDocument *document, const PgraftHaCommand *command,
											 const char **why);

/* Applies RELAY. */
extern PgraftHaResult pgraft_ha_apply_relay(PgraftHaDocument *document, const PgraftHaCommand *command,
											const char **why);

/* Applies LEAVE_SOURCE: begins an ordinary epoch, which waits for the relay's report. */
extern PgraftHaResult pgraft_ha_apply_leave_source(PgraftHaDocument *document, const PgraftHaCommand *command,
												   const char **why);

/* Enters phase FOLLOWING for the DRAINED of a demotion.  The target of the switchover becomes the relay. */
extern void pgraft_ha_complete_demotion(PgraftHaDocument *document, const PgraftHaCommand *command);

/* Checks the invariants of a standby cluster.  Returns like pgraft_ha_document_check(). */
extern const char *pgraft_ha_check_source(const PgraftHaDocument *document);

/* ---- mode.c ---- */

/* Applies POSITIONS: records the primary's position, the floor and each member's kept_lsn. */
extern PgraftHaResult pgraft_ha_apply_positions(PgraftHaDocument *document,
												const PgraftHaCommand *command,
												const char **why);

/* Applies MODE: records the primary's replication settings.  The sync sets do not change. */
extern PgraftHaResult pgraft_ha_apply_mode(PgraftHaDocument *document,
										   const PgraftHaCommand *command,
										   const char **why);

/* Applies ACCEPT_LAG: assigns the member that pgraft_ha_choose_lagged() returns, and records its lag. */
extern PgraftHaResult pgraft_ha_apply_accept_lag(PgraftHaDocument *document,
												 const PgraftHaCommand *command,
												 const char **why);

/* Copies the old primary's archive position (kept_lsn), if it is known, to the new primary. */
extern void pgraft_ha_inherit_archive(const PgraftHaDocument *document,
									  PgraftHaMember *primary);

/* ---- sync.c ---- */

/* Applies SYNC_BEGIN: puts the next sync set in force alongside the current one. */
extern PgraftHaResult pgraft_ha_apply_sync_begin(PgraftHaDocument *document,
												 const PgraftHaCommand *command,
												 const char **why);

/* Applies SYNC_END: replaces the current sync set with the next one. */
extern PgraftHaResult pgraft_ha_apply_sync_end(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/*
 * Empties the sync sets at a forced promotion; the caller adds the primary.  After a forced failover in a
 * cluster with two regular standbys, also begins a change to a set with them.
 */
extern void pgraft_ha_restart_sync(PgraftHaDocument *document);

/* ---- fitness.c ---- */

/* Sets primary_is_unfit if this new report of the primary has its first check after a failover. */
extern void pgraft_ha_judge_new_primary(PgraftHaDocument *document, const PgraftProblems *problems);

/* ---- floor.c ---- */

/* Raises the floor to a position of the current epoch.  0 changes nothing. */
extern void pgraft_ha_raise_floor(PgraftHaDocument *document, uint64 lsn);

/* Lowers the floor to the WAL that the newest promoted epoch has kept, if the loss was accepted. */
extern void pgraft_ha_reset_floor(PgraftHaDocument *document);

/* ---- history.c ---- */

/* Returns the position up to which the WAL of an epoch equals that of its base epoch. */
extern uint64 pgraft_ha_shared_until(const PgraftHaEpoch *entry);

/* Returns the history entry of document->epoch, which must be greater than 0. */
extern PgraftHaEpoch *pgraft_ha_current_entry(PgraftHaDocument *document);

/*
 * Appends an entry to the history.  If the history is full, drops the oldest epoch from which the
 * newest primary does not descend, or else the oldest of all.
 */
extern void pgraft_ha_push_history(PgraftHaDocument *document, const PgraftHaEpoch *entry);

/*
 * If an operator accepted data loss in this epoch, records how far the new primary is behind the
 * greatest position known of any member.  Members that are down may have more WAL.
 */
extern void pgraft_ha_record_accepted_loss(PgraftHaDocument *document, uint64 fork_lsn);

/*
 * Returns the epoch that created a timeline, or 0.  Only the newest primary's lineage is searched,
 * in which timeline numbers are unique.
 */
extern uint64 pgraft_ha_epoch_of_timeline(const PgraftHaDocument *document, uint32 timeline);

/*
 * Returns the epoch that wrote a member's newest WAL, given the epoch in its state file; 0 =
 * unknown.  A member records a promotion before it happens (promote.c).  If it did not happen, the
 * member has only the WAL that it was chosen with, and must not rank above others.
 */
extern uint64 pgraft_ha_epoch_of_wal(const PgraftHaDocument *document, uint64 epoch,
									 uint32 timeline, uint64 lsn);

/* ---- health.c ---- */

/* Applies PROBLEMS: replaces the member's list of problems. */
extern PgraftHaResult pgraft_ha_apply_problems(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/* ---- timeouts.c ---- */

/*
 * Applies TIMEOUTS.  A changed failover or stall timeout resets the backoff, unless the command
 * keeps it.
 */
extern PgraftHaResult pgraft_ha_apply_timeouts(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/* Applies FORGIVE: lowers the backoff by one step. */
extern PgraftHaResult pgraft_ha_apply_forgive(PgraftHaDocument *document,
											  const PgraftHaCommand *command,
											  const char **why);

/* ---- unhealthy.c ---- */

/* Applies FAULT: records or clears the member's fault, which may complete a pending choice. */
extern PgraftHaResult pgraft_ha_apply_fault(PgraftHaDocument *document,
											const PgraftHaCommand *command,
											const char **why);

/*
 * Applies RESIGN: begins the next epoch, and records the last acknowledged position and the
 * successor.  It applies even while the cluster is paused, because the primary has stopped and
 * cannot undo that.
 */
extern PgraftHaResult pgraft_ha_apply_resign(PgraftHaDocument *document,
											 const PgraftHaCommand *command,
											 const char **why);

/* ---- causes.c ---- */

/* Applies OUTAGE: raises the duration of the outage in the current history entry. */
extern PgraftHaResult pgraft_ha_apply_outage(PgraftHaDocument *document,
											 const PgraftHaCommand *command,
											 const char **why);

/*
 * Records the cause of the epoch that has just begun.  If the previous epoch had no promotion, its
 * outage duration is carried over, since clients are still waiting.  Otherwise silence or a fault
 * raises the backoff.
 */
extern void pgraft_ha_record_cause(PgraftHaDocument *document, int cause);

/* ---- evidence.c ---- */

/* The result of a choice, with its reasons. */
typedef struct PgraftChoice
{
	uint32		id;				/* 0 = nobody can be chosen yet */
	int			proof;			/* PgraftProof */
	int			rules[PGRAFT_HA_MAX_MEMBERS];	/* PgraftChoiceRule of each of
												 * document->members */
} PgraftChoice;

#define PGRAFT_EVIDENCE_BYTES (26 * PGRAFT_HA_HISTORY + 4 + 37 * PGRAFT_HA_CANDIDATES)

/* Fills the zeroed evidence of the epoch that the command is about to begin. */
extern void pgraft_ha_gather_evidence(const PgraftHaDocument *document, const PgraftHaCommand *command,
									  PgraftEvidence *evidence);

/* Records the report that the member has just made, at `time` on its own clock. */
extern void pgraft_ha_record_report(PgraftHaDocument *document, const PgraftHaMember *member, int64 time);

/* Records the choice that the current epoch's entry has just got. */
extern void pgraft_ha_record_choice(PgraftHaDocument *document, const PgraftChoice *choice);

/* Withdraws the proofs that the member's problems contradict, for good. */
extern void pgraft_ha_refute_proofs(PgraftHaDocument *document, const PgraftHaMember *member);

/* Encode and decode the evidence of all epochs, in at most PGRAFT_EVIDENCE_BYTES. */
extern unsigned char *pgraft_ha_put_evidence(unsigned char *out, const PgraftHaDocument *document);
extern void pgraft_ha_take_evidence(Reader *reader, PgraftHaDocument *document);

/* ---- epoch.c ---- */

/* Returns the PgraftChoiceRule by which `a` is a better primary than `b`, its negative, or 0 for a tie. */
typedef int (*PgraftComparison) (const PgraftHaDocument *document, const PgraftHaMember *a,
								 const PgraftHaMember *b);

/* The comparison of a failover.  Both members must have reported. */
extern int	pgraft_ha_compare_candidates(const PgraftHaDocument *document, const PgraftHaMember *a,
										 const PgraftHaMember *b);

/*
 * Chooses the best member among those for which choice->rules has no rule yet, and gives each of them one.
 * Returns that member, or NULL.
 */
extern const PgraftHaMember *pgraft_ha_pick(const PgraftHaDocument *document, PgraftComparison compare,
											PgraftChoice *choice);

/* Fills a choice in which one rule names the member. */
extern void pgraft_ha_name_primary(const PgraftHaDocument *document, uint32 id, PgraftChoiceRule rule,
								   PgraftProof proof, PgraftChoice *choice);

/* Makes the chosen member the primary of the epoch, and moves from SEALING to ASSIGNED. */
extern void pgraft_ha_assign(PgraftHaDocument *document, const PgraftChoice *choice);

/*
 * Begins the next epoch in phase SEALING.  Adds its history entry, and clears the primary, all
 * reports, and any running or scheduled switchover.
 */
extern void pgraft_ha_begin_epoch(PgraftHaDocument *document, const PgraftHaCommand *command,
								  PgraftEpochKind kind, int cause, const char *reason);

/* Assigns the primary if the phase is SEALING and the reports determine it.  Returns whether it did. */
extern bool pgraft_ha_settle(PgraftHaDocument *document);

/* Returns whether any member other than the primary may be chosen automatically. */
extern bool pgraft_ha_has_successor(const PgraftHaDocument *document);

/* Enters phase DRAINING, and cancels any schedule.  `target` is 0 for the best member. */
extern void pgraft_ha_begin_switchover(PgraftHaDocument *document, uint32 target, int64 timeout, int kind);

/* Clears the fields of the running switchover. */
extern void pgraft_ha_end_switchover(PgraftHaDocument *document);

/* Clears the scheduled switchover. */
extern void pgraft_ha_end_schedule(PgraftHaDocument *document);

/* Ends a scheduled switchover, if there is one, and records why it does not happen. */
extern void pgraft_ha_miss_schedule(PgraftHaDocument *document, const char *reason);

/* ---- members.c ---- */

/* Advances the primary's recorded position.  A lower one is ignored: commands can arrive out of order. */
extern void pgraft_ha_record_primary_lsn(PgraftHaDocument *document, uint64 lsn, int64 time);

/* ---- takeover_ranks.c ---- */

/* Gives all members their ranks.  Call it just before the document reaches PGRAFT_SINCE_FIXED_RANKS. */
extern void pgraft_ha_begin_ranks(PgraftHaDocument *document);

/* Gives a new member its rank, if the document has ranks. */
extern void pgraft_ha_assign_rank(const PgraftHaDocument *document, PgraftHaMember *member);

/* Takes the rank from a member that is removed or replaced. */
extern void pgraft_ha_retire_rank(PgraftHaDocument *document, PgraftHaMember *member);

/* ---- takeover.c ---- */

/* Applies TAKEOVER: skips epochs and timelines, and begins an epoch in which one member's report counts. */
extern PgraftHaResult pgraft_ha_apply_takeover(PgraftHaDocument *document, const PgraftHaCommand *command,
											   const char **why);

/* Applies LOSS: corrects the history by what a returned member has counted. */
extern PgraftHaResult pgraft_ha_apply_loss(PgraftHaDocument *document, const PgraftHaCommand *command,
										   const char **why);

/* ---- upgrade.c ---- */

/* Applies UPGRADE: begins an epoch for the converted data, and records where the old WAL ends. */
extern PgraftHaResult pgraft_ha_apply_upgrade(PgraftHaDocument *document, const PgraftHaCommand *command,
											  const char **why);

/* Applies GO_BACK: begins an epoch for a member with the old data, unless that loses a commit. */
extern PgraftHaResult pgraft_ha_apply_go_back(PgraftHaDocument *document, const PgraftHaCommand *command,
											  const char **why);

/* ---- relays.c ---- */

/* Applies UPSTREAM: lets a member stream from a relay, or from the primary again. */
extern PgraftHaResult pgraft_ha_apply_upstream(PgraftHaDocument *document, const PgraftHaCommand *command,
											   const char **why);

/* Lets all members that stream from `old_relay` stream from `new_relay`; 0 = the primary. */
extern void pgraft_ha_replace_relay(PgraftHaDocument *document, uint32 old_relay, uint32 new_relay);

/* Checks the invariants of relays.  Returns like pgraft_ha_document_check(). */
extern const char *pgraft_ha_check_relays(const PgraftHaDocument *document);

/* ---- consumers.c ---- */

/* Applies AWAIT. */
extern PgraftHaResult pgraft_ha_apply_await(PgraftHaDocument *document, const PgraftHaCommand *command,
											const char **why);

/* Records that consumers wait for no member. */
extern void pgraft_ha_await_nobody(PgraftHaDocument *document);

/* Returns whether the reports prove that `chosen` has all that the consumers of failover slots have. */
extern bool pgraft_ha_covers_consumers(const PgraftHaDocument *document, const PgraftHaMember *chosen);

/* ---- archive_replay.c ---- */

/* Applies ARCHIVE_REPLAY. */
extern PgraftHaResult pgraft_ha_apply_archive_replay(PgraftHaDocument *document,
													 const PgraftHaCommand *command,
													 const char **why);

/* ---- replacements.c ---- */

/* Applies REPLACEMENT: records that a member is being replaced, or deletes that record. */
extern PgraftHaResult pgraft_ha_apply_replacement(PgraftHaDocument *document, const PgraftHaCommand *command,
												  const char **why);

/* ---- repair_turns.c ---- */

/* Applies TASK_TURN. */
extern PgraftHaResult pgraft_ha_apply_task_turn(PgraftHaDocument *document, const PgraftHaCommand *command,
												const char **why);

/* Applies REPAIR_TURN: records the turn of one member, unless any turn has changed since the decision. */
extern PgraftHaResult pgraft_ha_apply_repair_turn(PgraftHaDocument *document, const PgraftHaCommand *command,
												  const char **why);

/* Returns whether each member's turn is known, and names a member exactly if it waits. */
extern bool pgraft_ha_turns_are_proper(const PgraftHaDocument *document);

/* ---- sets.c ---- */

/*
 * Adds primary `id`, which has every acknowledged commit, to a sync set.  If k is 0 or the set is
 * full, the set becomes the primary alone.  Increments sync_generation if the set changes.
 */
extern void pgraft_ha_include_primary(PgraftHaDocument *document, PgraftHaSyncSet *set,
									  uint32 id);

/* Inserts `id` in ascending order.  The set must not be full. */
extern void pgraft_ha_set_add(PgraftHaSyncSet *set, uint32 id);

/* Removes one occurrence of `id`.  Returns false if there is none. */
extern bool pgraft_ha_set_remove(PgraftHaSyncSet *set, uint32 id);

/* Returns whether the set is well formed: not empty, k < n, and its ids nonzero and ascending. */
extern bool pgraft_ha_set_is_proper(const PgraftHaSyncSet *set);

/*
 * Returns whether the reports prove that `member` has every acknowledged commit: all but k members
 * of each sync set have reported no more WAL than it has.  If `member` is NULL, every report
 * counts.
 */
extern bool pgraft_ha_lacks_nothing(const PgraftHaDocument *document,
									const PgraftHaMember *member);

/* Compares two reports by epoch, then by position.  Returns 1 if `a` has more WAL, -1 if less, else 0. */
extern int	pgraft_ha_compare_reports(const PgraftHaMember *a, const PgraftHaMember *b);

/* ---- problem_codec.c ---- */

/* The most that pgraft_put_problems() writes. */
#define PGRAFT_PROBLEMS_BYTES (2 + 9 * PGRAFT_MAX_REPORTED_CODES + 12 * PGRAFT_MAX_CLONES)

/* Encodes the fields of a report, unless its text stands for them.  Returns the end of the output. */
extern unsigned char *pgraft_put_problems(unsigned char *out, const PgraftProblems *problems,
										  int format_version);

/* Fills in the fields of a report that has only its text so far, from that text or from the input. */
extern void pgraft_take_problems(Reader *reader, PgraftProblems *problems, int format_version);

/* ---- orders.c ---- */

/* Apply ORDER_RESTORE and CANCEL_RESTORE. */
extern PgraftHaResult pgraft_ha_apply_order_restore(PgraftHaDocument *document,
													const PgraftHaCommand *command, const char **why);
extern PgraftHaResult pgraft_ha_apply_cancel_restore(PgraftHaDocument *document,
													 const PgraftHaCommand *command, const char **why);

/* Cancels the standing order, if there is one. */
extern void pgraft_ha_cancel_order(PgraftHaDocument *document);

/* Ends the order that the FORCE of a restore names.  Returns false if that order does not stand. */
extern bool pgraft_ha_carry_out_order(PgraftHaDocument *document, const PgraftHaCommand *force);

/* ---- writes.c ---- */

/* Applies FIRST_WRITE: from now on the data from before an upgrade lacks commits. */
extern PgraftHaResult pgraft_ha_apply_first_write(PgraftHaDocument *document, const PgraftHaCommand *command,
												  const char **why);

/* Opens the writes of the last primary, because an older format version has no record of them. */
extern void pgraft_ha_assume_writes(PgraftHaDocument *document);

/*
 * Applies PROMOTED to the writes: records those that the last writer has not announced, and opens the writes
 * of the first primary.
 */
extern void pgraft_ha_inherit_writes(PgraftHaDocument *document, const PgraftHaCommand *command);

/* Returns whether FORCE may begin its epoch.  Otherwise sets *result, and may ask the primary. */
extern bool pgraft_ha_admit_restore(PgraftHaDocument *document, const PgraftHaCommand *command,
									PgraftHaResult *result, const char **why);

/* ---- old_kinds.c ---- */

/* Return the kind that a reason, or an entry of the history, has before PGRAFT_SINCE_EPOCH_KINDS. */
extern PgraftEpochKind pgraft_ha_kind_of_old_reason(const char *reason);
extern PgraftEpochKind pgraft_ha_kind_of_old_epoch(const PgraftHaEpoch *entry);

#endif							/* PGRAFT_DOCUMENT_INTERNAL_H */
