/*-------------------------------------------------------------------------
 *
 * workload.c
 *	  See workload.h.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "history_internal.h"
#include "workload.h"

static const char *const keys[WORKLOAD_KEYS] = {"s/a0", "s/a1", "s/a2", "s/b0", "s/b1", "s/b2"};
static const char *const locks[] = {"s/lock0", "s/lock1"};

static long
draw(Workload *workload, long below)
{
	workload->random = workload->random * 6364136223846793005UL + 1442695040888963407UL;
	return (long) (workload->random >> 33) % below;
}

void
workload_init(Workload *workload, const char *name, unsigned long seed, long ttl)
{
	*workload = (Workload) {.random = seed, .ttl = ttl, .position = CALL_NONE};
	history_copy_text(workload->name, name);
	workload->prefix = draw(workload, 4) == 0 ? "s/a" : "s/";
}

static void
add_condition(Workload *workload, Call *call, long place)
{
	const CallPart *seen = &workload->seen[place];

	if (seen->value[0] != '\0' && draw(workload, 2) == 0)
		call_add_part(call, PART_IF_VALUE, keys[place], seen->value, 0);
	else
		call_add_part(call, PART_IF_REVISION, keys[place], "", seen->value[0] != '\0' ? seen->revision : 0);
}

/* The first item is a put, so that a successful write has a revision of its own. */
static void
make_write(Workload *workload, Call *call)
{
	long		place = draw(workload, WORKLOAD_KEYS);
	long		n = 1 + draw(workload, 3);
	bool		only_asks = draw(workload, 15) == 0;

	call->kind = CALL_WRITE;
	call->fenced = workload->lease != 0 && draw(workload, 2) == 0;
	call->lease = call->fenced ? workload->lease : 0;
	for (long i = 0; i < n; i++, place = (place + 1 + draw(workload, 2)) % WORKLOAD_KEYS)
	{
		long		what = only_asks ? 0 : i == 0 ? 2 + draw(workload, 3) : draw(workload, 5);
		bool		leased = what == 2 && workload->lease != 0;
		char		value[2 * CALL_TEXT];

		if (what == 0 || draw(workload, 6) == 0)
			add_condition(workload, call, place);
		if (what == 1)
			call_add_part(call, PART_DELETE, keys[place], "", 0);
		if (what < 2)
			continue;
		snprintf(value, sizeof(value), "%s:%ld", workload->name, ++workload->n_values);
		call_add_part(call, leased ? PART_PUT_LEASED : PART_PUT, keys[place], value, 0);
		if (leased)
			call->lease = workload->lease;
	}
}

static void
make_grant(Workload *workload, Call *call, const char *lock)
{
	call->kind = lock[0] != '\0' ? CALL_LOCK : CALL_LEASE;
	call->ttl = workload->ttl;
	history_copy_text(call->key, lock);
	history_copy_text(call->holder, lock[0] != '\0' ? workload->name : "");
}

void
workload_next(Workload *workload, long now, bool is_watcher, Call *call)
{
	long		what = draw(workload, 100);

	*call = (Call) {.start = now, .end = CALL_NONE, .after = CALL_NONE};
	history_copy_text(call->client, workload->name);
	if (workload->lease != 0 && now >= workload->renew_at)
	{
		if (what < 15 && workload->lock[0] != '\0')
			make_grant(workload, call, workload->lock);
		else
		{
			call->kind = what < 85 ? CALL_RENEW : CALL_RELEASE;
			call->lease = workload->lease;
		}
	}
	else if (what < (is_watcher ? 85 : 25))
	{
		call->kind = CALL_CHANGES;
		history_copy_text(call->key, workload->prefix);
		call->after = draw(workload, 20) == 0 ? CALL_NONE : workload->position;
		workload->limit = draw(workload, 3) == 0 ? 1 + draw(workload, 3) : 100;
	}
	else if (workload->lease == 0 && what % 2 == 0)
		make_grant(workload, call, draw(workload, 4) == 0 ? "" : locks[draw(workload, 2)]);
	else
		make_write(workload, call);
}

static void
record_changes(Workload *workload, const Call *call)
{
	for (const CallPart *part = call->parts; part < call->parts + call->n_parts; part++)
	{
		for (int i = 0; i < WORKLOAD_KEYS && part->kind < PART_IF_REVISION; i++)
		{
			long		revision = call->kind == CALL_WRITE ? call->number : part->revision;

			if (strcmp(part->key, keys[i]) != 0 || revision < workload->seen[i].revision)
				continue;
			workload->seen[i] = *part;
			workload->seen[i].revision = revision;
		}
	}
}

void
workload_learn(Workload *workload, const Call *call)
{
	static const long percent[] = {30, 30, 60, 95, 100, 105, 110, 250};

	if (call->outcome == CALL_ENDED || (call->outcome == CALL_DONE && call->kind == CALL_RELEASE) ||
		(call->outcome == CALL_FAILED && call->kind == CALL_LOCK))
		workload->lease = 0;
	else if (call->outcome != CALL_DONE)
		return;
	else if (call->kind == CALL_WRITE || call->kind == CALL_CHANGES)
	{
		record_changes(workload, call);
		if (call->kind == CALL_CHANGES)
			workload->position = call->number;
	}
	else
	{
		workload->renew_at = call->start + workload->ttl * percent[draw(workload, 8)] / 100;
		if (call->kind == CALL_RENEW)
			return;
		workload->lease = call->number;
		history_copy_text(workload->lock, call->key);
	}
}
