/*-------------------------------------------------------------------------
 *
 * idle.h
 *	  The sleep of "pgraft ha" between two turns.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HA_IDLE_H
#define PGRAFT_HA_IDLE_H

/* Sleeps for `pause` milliseconds or until the latch is set.  An idle server sleeps for up to a second. */
extern void pgraft_ha_await_turn(long pause);

#endif							/* PGRAFT_HA_IDLE_H */
