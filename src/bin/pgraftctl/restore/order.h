/*-------------------------------------------------------------------------
 *
 * order.h
 *	  The steps of "pgraftctl restore": the order, the newest commits, and the member's data.
 *
 * A function that returns false has printed an error, unless it answers a question.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/order.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_RESTORE_ORDER_H
#define PGRAFTCTL_RESTORE_ORDER_H

#include "restore/restore.h"

extern const CtlCommand ctl_cmd_cancel_restore;

/* ---- unarchived.c ---- */

/* Has the primary commit and archive.  Returns the last segment, or NULL after a warning. */
extern const char *ctl_archive_commits(PGconn *primary, int seconds);

/* Returns whether the repository has all WAL from a backup up to that segment.  Warns if not. */
extern bool ctl_repository_reaches(const CtlStanza *stanza, PGconn *primary, const char *segment);

/* ---- order.c: the one order of this process ---- */

/* Checks that the cluster of a server's state can take an order for this member. */
extern bool ctl_check_may_order(const CtlState *state, const CtlIdentity *identity);

/*
 * Asks the member's server to place the order as soon as it has a majority.  `timeline` is that of the
 * restored data, or 0.  From now on signals set ctl_end_requested, and an exit withdraws the order.
 */
extern bool ctl_begin_order(const CtlOptions *options, const CtlIdentity *identity, uint32 timeline);

/* Places the order through the primary, and waits until that refuses commits. */
extern bool ctl_place_order(PGconn *primary);

/* Returns what has become of the order according to a server's state.  NONE = it is not placed yet. */
extern PgraftOrderState ctl_order_state(const CtlState *state);

/* Writes the request again, after the data was replaced or checked.  `saved` is as in PgraftHaEpoch. */
extern bool ctl_renew_request(PgraftRestoreKind kind, uint32 timeline, uint32 saved);

/* Cancels the order unless it was carried out, and says so.  Returns its state; STANDS = unknown. */
extern PgraftOrderState ctl_withdraw_order(void);

/* Returns whether there is only one other data member.  Without a witness, that has no majority by itself. */
extern bool ctl_vote_may_be_needed(void);

/* Returns whether the cluster may continue with the restored data although the order was withdrawn. */
extern bool ctl_restore_may_complete(void);

/* ---- in_place.c ---- */

/*
 * Plans the recovery to ctl_given_target, asks `question`, orders the restore, stops the member, and gives it
 * the backup's files and the settings of that recovery.  The supervisor's lock stays with this process.  Sets
 * *is_ready unless the newest commits must still be secured.
 */
extern bool ctl_restore_member(CtlOptions *options, const CtlIdentity *identity, const char *question,
							   CtlRecovery *recovery, bool *is_ready);

/* ---- completion.c: for a member whose recovery has ended ---- */

/* Waits until the order stands, and the server waits for this command.  Sets the timeline of its data. */
extern bool ctl_await_order(const CtlOptions *options, const CtlIdentity *identity, uint32 *timeline);

/* Has a primary archive its commits.  Returns 0, or if that fails who must save their data. */
extern uint32 ctl_secure_commits(const CtlOptions *options, const CtlIdentity *identity);

/* Prints how a member whose data was replaced can become a standby again.  A sole member cannot. */
extern void ctl_print_way_back(const char *data_directory);

/* Waits until the server is the primary.  Returns the exit code. */
extern int	ctl_complete_restore(const CtlOptions *options);

#endif							/* PGRAFTCTL_RESTORE_ORDER_H */
