/*-------------------------------------------------------------------------
 *
 * repair_rules.h
 *	  The interface of repair_rules.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OPERATIONS_REPAIR_RULES_H
#define PGRAFTCTL_OPERATIONS_REPAIR_RULES_H

#include "datadir/damage.h"

/* What is known about a server that has exited by itself. */
typedef struct CtlFailure
{
	int			damaged_starts; /* in a row, that have ended with damage */
	bool		is_restored;	/* its data is older on purpose */
	bool		lacks_disk;
	CtlCopies	copies;
} CtlFailure;

/* All but the last mean that the server is only started again. */
typedef enum CtlRemedy
{
	CTL_REMEDY_RESTART,
	CTL_REMEDY_KEEP_RESTORED,
	CTL_REMEDY_NEEDS_DISK,
	CTL_REMEDY_COPIES_FAIL,
	CTL_REMEDY_COPY				/* as soon as a primary has a lease */
} CtlRemedy;

/* A transfer that receives nothing. */
typedef struct CtlSilence
{
	int64		moving_ms;		/* from its start until it fell silent */
	int64		quiet_ms;
	int			denials;		/* CTL_PEER_IDLE in a row */
} CtlSilence;

/* What the source says about the sessions of such a transfer. */
typedef enum CtlPeer
{
	CTL_PEER_WORKS,				/* at a checkpoint, for example */
	CTL_PEER_IDLE,				/* or it does not answer at all */
	CTL_PEER_UNKNOWN			/* it is busy, or runs an older release */
} CtlPeer;

/* Returns what the supervisor does about a failed server. */
extern CtlRemedy ctl_choose_remedy(const CtlFailure *failure);

/* Returns true if it is time to ask the source. */
extern bool ctl_is_overdue(const CtlSilence *silence);

/* Records the source's answer.  Returns true if the transfer is to be aborted. */
extern bool ctl_is_stalled(CtlSilence *silence, CtlPeer answer);

#endif							/* PGRAFTCTL_OPERATIONS_REPAIR_RULES_H */
