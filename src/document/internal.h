/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the cluster document share, and nobody else sees.
 *
 *		apply.c			table of transitions
 *		switchover.c, mode.c, sync.c, health.c, role_flags.c,
 *		timeouts.c, unhealthy.c	what their commands change
 *		epoch.c			when an epoch begins, whom it gets
 *		history.c		epochs of the past, and whose WAL fits
 *		sets.c, members.c	looking things up
 *		codec.c, check.c	bytes; what must hold
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DOCUMENT_INTERNAL_H
#define PGRAFT_DOCUMENT_INTERNAL_H

#include "pgraft/ha_document.h"

/* ---- switchover.c ---- */
extern PgraftHaResult pgraft_ha_apply_switchover(PgraftHaDocument *document,
												 const PgraftHaCommand *command,
												 const char **why);
extern PgraftHaResult pgraft_ha_apply_switchover_target(PgraftHaDocument *document,
														const PgraftHaCommand *command,
														const char **why);
extern PgraftHaResult pgraft_ha_apply_demoted(PgraftHaDocument *document,
											  const PgraftHaCommand *command,
											  const char **why);
extern PgraftHaResult pgraft_ha_apply_drained(PgraftHaDocument *document,
											  const PgraftHaCommand *command,
											  const char **why);
extern PgraftHaResult pgraft_ha_apply_abort(PgraftHaDocument *document,
											const PgraftHaCommand *command,
											const char **why);
extern PgraftHaResult pgraft_ha_apply_schedule(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);
extern PgraftHaResult pgraft_ha_apply_cancel_schedule(PgraftHaDocument *document,
													  const PgraftHaCommand *command,
													  const char **why);

/* ---- mode.c ---- */
extern PgraftHaResult pgraft_ha_apply_positions(PgraftHaDocument *document,
												const PgraftHaCommand *command,
												const char **why);
extern PgraftHaResult pgraft_ha_apply_mode(PgraftHaDocument *document,
										   const PgraftHaCommand *command,
										   const char **why);
extern PgraftHaResult pgraft_ha_apply_accept_lag(PgraftHaDocument *document,
												 const PgraftHaCommand *command,
												 const char **why);

/* The archive is as complete as the old primary has left it. */
extern void pgraft_ha_inherit_archive(const PgraftHaDocument *document,
									  PgraftHaMember *primary);

/* ---- sync.c ---- */
extern PgraftHaResult pgraft_ha_apply_sync_begin(PgraftHaDocument *document,
												 const PgraftHaCommand *command,
												 const char **why);
extern PgraftHaResult pgraft_ha_apply_sync_end(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/* ---- history.c ---- */

/* Of document.epoch, which must be > 0. */
extern PgraftHaEpoch *pgraft_ha_current_entry(PgraftHaDocument *document);
extern void pgraft_ha_push_history(PgraftHaDocument *document, const PgraftHaEpoch *entry);
extern void pgraft_ha_record_accepted_loss(PgraftHaDocument *document, uint64 fork_lsn);

/* 0 = of none that is known. */
extern uint64 pgraft_ha_epoch_of_timeline(const PgraftHaDocument *document, uint32 timeline);
extern uint64 pgraft_ha_epoch_of_wal(const PgraftHaDocument *document, uint64 epoch,
									 uint32 timeline, uint64 lsn);
extern bool pgraft_ha_left_its_timeline(const PgraftHaDocument *document, uint64 wal_epoch,
										uint64 tag, uint32 timeline);

/* ---- health.c ---- */
extern PgraftHaResult pgraft_ha_apply_problems(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);

/* ---- role_flags.c ---- */
extern PgraftHaResult pgraft_ha_apply_role_flags(PgraftHaDocument *document,
												 const PgraftHaCommand *command,
												 const char **why);

/* ---- timeouts.c ---- */
extern PgraftHaResult pgraft_ha_apply_timeouts(PgraftHaDocument *document,
											   const PgraftHaCommand *command,
											   const char **why);
extern PgraftHaResult pgraft_ha_apply_forgive(PgraftHaDocument *document,
											  const PgraftHaCommand *command,
											  const char **why);

/* ---- unhealthy.c ---- */
extern PgraftHaResult pgraft_ha_apply_fault(PgraftHaDocument *document,
											const PgraftHaCommand *command,
											const char **why);
extern PgraftHaResult pgraft_ha_apply_resign(PgraftHaDocument *document,
											 const PgraftHaCommand *command,
											 const char **why);

/* ---- causes.c ---- */
extern PgraftHaResult pgraft_ha_apply_outage(PgraftHaDocument *document,
											 const PgraftHaCommand *command,
											 const char **why);

/* Records the cause of the epoch that has just begun, and counts a backoff step for it. */
extern void pgraft_ha_record_cause(PgraftHaDocument *document, int cause);

/* ---- epoch.c ---- */
/* > 0: a has more than b */
extern int	pgraft_ha_compare_reports(const PgraftHaMember *a, const PgraftHaMember *b);

/* Whether to choose a rather than b, which may be NULL; both have reported. */
extern bool pgraft_ha_is_better(const PgraftHaDocument *document, const PgraftHaMember *a,
								const PgraftHaMember *b);

/* SEALING to ASSIGNED */
extern void pgraft_ha_assign(PgraftHaDocument *document, uint32 id);

/* To SEALING of the next one. */
extern void pgraft_ha_begin_epoch(PgraftHaDocument *document, const PgraftHaCommand *command,
								  int cause, const char *reason);

/* While sealing: assigns the primary if the reports say who it is. */
extern bool pgraft_ha_settle(PgraftHaDocument *document);
extern void pgraft_ha_end_switchover(PgraftHaDocument *document);
extern void pgraft_ha_end_schedule(PgraftHaDocument *document);

/* ---- members.c ---- */
/* The primary was known to have that at that time. */
extern void pgraft_ha_record_primary_lsn(PgraftHaDocument *document, uint64 lsn, int64 time);

/* ---- sets.c ---- */
/* Makes a set contain a primary that has everything. */
extern void pgraft_ha_include_primary(PgraftHaDocument *document, PgraftHaSyncSet *set,
									  uint32 id);
extern void pgraft_ha_set_add(PgraftHaSyncSet *set, uint32 id);

/* False when it was not in there. */
extern bool pgraft_ha_set_remove(PgraftHaSyncSet *set, uint32 id);
extern bool pgraft_ha_set_is_proper(const PgraftHaSyncSet *set);

/*
 * Whether the reports prove that this member has every acknowledged commit: as many of each
 * set as a choice needs have reported no more WAL than it has.
 */
extern bool pgraft_ha_lacks_nothing(const PgraftHaDocument *document,
									const PgraftHaMember *member);

#endif							/* PGRAFT_DOCUMENT_INTERNAL_H */
