/*-------------------------------------------------------------------------
 *
 * rules.c
 *	  Decides when a transfer is aborted.
 *
 * The functions are pure.  repair/transfer.c observes and acts.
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

#define FIRST_TIMEOUT_MS 8000
#define MAX_TIMEOUT_MS 60000
#define BLIND_TIMEOUT_MS 600000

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
