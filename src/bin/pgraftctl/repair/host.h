/*-------------------------------------------------------------------------
 *
 * host.h
 *	  What "run", "rejoin" and "perform" share as hosts of the supervisor policy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_REPAIR_HOST_H
#define PGRAFTCTL_REPAIR_HOST_H

#include "pgraft/supervisor_policy.h"

#include "repair/repair.h"
#include "server/gate.h"

typedef struct CtlPolicyHost
{
	const CtlOptions *options;
	const char *directory;
	char		consensus_directory[MAXPGPATH]; /* "" = not known yet */
	CtlCopyOptions copy;		/* of the command, or of its present task */
	PgraftSupervisorPolicy policy;
	PgraftSupervisorInput input;
	PgraftSupervisorAction action;
	CtlOwn		own;			/* the last poll */
	CtlSource	source;
	const char *obstacle;		/* why a task fails, or NULL */
	const char *summary;		/* of a failure that only the log explains */
	bool		source_was_busy;
	uint64		reported_loss;	/* the last unaccepted one that was printed */
} CtlPolicyHost;

static inline PgraftActionResult
ctl_result_of(bool succeeded)
{
	return succeeded ? PGRAFT_ACTION_DONE : PGRAFT_ACTION_FAILED;
}

/* ---- host.c ---- */

/* Initializes the host of a command. */
extern void ctl_init_host(CtlPolicyHost *host, const CtlOptions *options, PgraftSupervisorMode mode);

/* Inspects the member, and fills in the policy's input. */
extern void ctl_observe(CtlPolicyHost *host);

/*
 * Steps the policy, prints its notices about a repair, and gives up a source or turn that it does not
 * keep.
 */
extern void ctl_decide(CtlPolicyHost *host);

/* Observes, decides and calls act(), until the policy exits.  Returns the exit code. */
extern int	ctl_run_host(CtlPolicyHost *host, PgraftActionResult (*act) (CtlPolicyHost *host));

/* Polls the server, and passes the answer to the policy. */
extern void ctl_poll_server(CtlPolicyHost *host);

/* ---- actions.c ---- */

/* Performs host->action, unless it is one that only "run" or only "rejoin" knows. */
extern PgraftActionResult ctl_perform_action(CtlPolicyHost *host);

#endif							/* PGRAFTCTL_REPAIR_HOST_H */
