/*-------------------------------------------------------------------------
 *
 * login_trial.h
 *	  Finds out whether clients can log in with new settings.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_LOGIN_TRIAL_H
#define PGRAFTCTL_OPERATIONS_LOGIN_TRIAL_H

#include "cluster/comparison.h"

typedef struct CtlLoginTrial
{
	const CtlMember *members;
	int			n;
	int		   *dead_rules;		/* of each member before the change */
	bool		incomplete;		/* only a reload can try some of the values */
} CtlLoginTrial;

/*
 * Logs in to each member that answers, with those new values that a session can have alone.
 * `arrays` has the names and the values as SQL arrays.  Returns false after an error message.
 */
extern bool ctl_try_logins(PGconn *connection, const char *const *arrays, CtlLoginTrial *trial);

/* Logs in again after the members have read all values.  Returns false after an error message. */
extern bool ctl_verify_logins(const CtlLoginTrial *trial);

#endif							/* PGRAFTCTL_OPERATIONS_LOGIN_TRIAL_H */
