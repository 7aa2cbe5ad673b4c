/*-------------------------------------------------------------------------
 *
 * rules.c
 *	  Decides when damaged data is replaced, and when a transfer is aborted.
 *
 * The functions are pure.  supervise/supervisor.c and repair/transfer.c observe and act.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "repair/repair.h"

#define DAMAGED_STARTS 2		/* one failure may be an accident */
#define MAX_COPIES 5
#define FIRST_TIMEOUT_MS 8000
#define MAX_TIMEOUT_MS 60000
#define BLIND_TIMEOUT_MS 600000

CtlRemedy
ctl_choose_remedy(const CtlFailure *failure)
{
	if (failure->damaged_starts < DAMAGED_STARTS)
		return CTL_REMEDY_RESTART;
	if (failure->is_restored)
		return CTL_REMEDY_KEEP_RESTORED;
	if (failure->lacks_disk)
		return CTL_REMEDY_NEEDS_DISK;
	if (failure->copies.in_vain || failure->copies.n >= MAX_COPIES)
		return CTL_REMEDY_COPIES_FAIL;
	return CTL_REMEDY_COPY;
}

/* The longer a copy has run, the more is lost with it. */
bool
ctl_is_overdue(const CtlSilence *silence)
{
	return silence->quiet_ms >= Min(FIRST_TIMEOUT_MS + silence->moving_ms / 20, MAX_TIMEOUT_MS);
}

/* After a single denial the data may just be on its way. */
bool
ctl_is_stalled(CtlSilence *silence, CtlPeer answer)
{
	silence->denials = answer == CTL_PEER_IDLE ? silence->denials + 1 : 0;
	return silence->denials >= 2 || (answer == CTL_PEER_UNKNOWN && silence->quiet_ms >= BLIND_TIMEOUT_MS);
}
