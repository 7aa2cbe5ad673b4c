/*-------------------------------------------------------------------------
 *
 * workload.h
 *	  What a client of the store does next, in the simulator and with real servers.
 *
 * It writes several keys with conditions, takes locks and leases, and follows the feed.  It renews in
 * time, at the last moment, or too late.  It uses its lease until it hears that the lease has ended.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HISTORY_WORKLOAD_H
#define PGRAFT_HISTORY_WORKLOAD_H

#include "call.h"

#define WORKLOAD_KEYS 6

typedef struct Workload
{
	char		name[CALL_TEXT];
	unsigned long random;
	long		ttl;
	long		n_values;
	const char *prefix;
	long		position;		/* CALL_NONE = it begins with a list */
	long		limit;			/* of the read that was just begun */
	CallPart	seen[WORKLOAD_KEYS];	/* the last change of each key */
	long		lease;			/* 0 = none */
	long		renew_at;
	char		lock[CALL_TEXT];	/* empty for a plain lease */
} Workload;

/* The name has up to 15 bytes.  The ttl has the unit of all times. */
extern void workload_init(Workload *workload, const char *name, unsigned long seed, long ttl);

/* Fills the question of a call that starts now.  A watcher mostly reads. */
extern void workload_next(Workload *workload, long now, bool is_watcher, Call *call);
extern void workload_learn(Workload *workload, const Call *call);

#endif							/* PGRAFT_HISTORY_WORKLOAD_H */
