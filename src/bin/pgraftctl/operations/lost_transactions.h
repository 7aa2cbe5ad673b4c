/*-------------------------------------------------------------------------
 *
 * lost_transactions.h
 *	  The interface of lost_transactions.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_LOST_TRANSACTIONS_H
#define PGRAFTCTL_OPERATIONS_LOST_TRANSACTIONS_H

#include "cli/options.h"
#include "cluster/primary.h"

/* Notes a loss that the server has not seen: one after its last epoch, and after its last verdict. */
extern void ctl_note_given_up(const char *data_directory, const CtlSource *source);

extern bool ctl_will_keep_given_up(const CtlOptions *options);

/* True also if there is nothing to keep, false after a message.  Keeping needs a stopped server. */
extern bool ctl_can_keep_given_up(const CtlOptions *options);
extern bool ctl_keep_given_up(const CtlOptions *options);

#endif							/* PGRAFTCTL_OPERATIONS_LOST_TRANSACTIONS_H */
