/*-------------------------------------------------------------------------
 *
 * lag_samples.c
 *	  Remembers when a log grew, in a table of fixed size.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/lag_samples.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/lag.h"

/* A merged sample spans at most this fraction of its age.  The table then holds years. */
#define PRECISION 16

static void merge_samples(PgraftLagSamples *samples, raft_time now);

void
pgraft_lag_add_sample(PgraftLagSamples *samples, uint64 position, raft_time now, uint64 bytes)
{
	PgraftLagSample *sample;

	if (samples->n > 0 && samples->of[samples->n - 1].position >= position)
		return;
	if (samples->n == PGRAFT_LAG_SAMPLES)
		merge_samples(samples, now);
	sample = &samples->of[samples->n++];
	sample->position = position;
	sample->at = now;
	sample->bytes = bytes;
}

/*
 * Makes room by merging neighbors.  The first sample stays, because nothing is known before it.  The age
 * shrinks by a constant factor with every two samples that are kept, so fewer than 1,000 remain for any age
 * below 2^40 ms.  Beyond that the newest sample is dropped.
 */
static void
merge_samples(PgraftLagSamples *samples, raft_time now)
{
	int			kept = 2;
	int			i;

	for (i = 2; i < samples->n; i++)
	{
		PgraftLagSample *last = &samples->of[kept - 1];
		raft_time	end = i + 1 < samples->n ? samples->of[i + 1].at : now;

		if (end - last->at <= (now - end) / PRECISION)
		{
			last->position = samples->of[i].position;
			last->bytes = samples->of[i].bytes;
		}
		else
			samples->of[kept++] = samples->of[i];
	}
	samples->n = Min(kept, PGRAFT_LAG_SAMPLES - 1);
}

int
pgraft_lag_first_beyond(const PgraftLagSamples *samples, uint64 position)
{
	int			low = 0;
	int			high = samples->n;

	while (low < high)
	{
		int			middle = (low + high) / 2;

		if (samples->of[middle].position <= position)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}
