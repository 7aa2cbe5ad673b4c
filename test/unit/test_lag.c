/*-------------------------------------------------------------------------
 *
 * test_lag.c
 *	  The samples of a log, and the lag of sites.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_lag.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/lag.h"

#include "tap.h"

#define EPOCH 7
#define WEST (&sites[1])

static PgraftHaDocument document;
static PgraftLagSamples samples;
static PgraftLagTable table;
static PgraftSite sites[PGRAFT_HA_MAX_MEMBERS];

/* Member 1 is the primary at east, and members 2 and 3 are at west.  The WAL grew at 1, 2 and 3 s. */
static void
set_up(void)
{
	document = (PgraftHaDocument) {.epoch = EPOCH, .phase = PGRAFT_HA_STEADY, .primary = 1, .n_members = 3};
	for (int i = 0; i < 3; i++)
	{
		document.members[i].id = (uint32) i + 1;
		strcpy(document.members[i].site, i == 0 ? "east" : "west");
	}
	table = (PgraftLagTable) {.begun_at = 1000};
	samples.n = 0;
	for (uint64 second = 1; second <= 3; second++)
		pgraft_lag_add_sample(&samples, second * 100, second * 1000, 0);
}

/* Receives a member's report, and summarizes the sites at that moment. */
static void
report(uint32 member, uint64 wal_epoch, uint64 lsn, raft_time now)
{
	PgraftPositionReport position = {.arrived_at = now, .wal_epoch = wal_epoch, .flushed_lsn = lsn};

	pgraft_measure_lag(&table, &document, &samples, member, &position);
	(void) pgraft_summarize_sites(&document, &table, now, sites);
}

/* Writes for a day, in bursts with long pauses.  Position n is written at times[n]. */
static void
test_long_history(void)
{
	static raft_time times[300000];
	raft_time	now = 1;
	bool		is_close = true;

	samples.n = 0;
	for (size_t i = 0; i < lengthof(times); i++)
	{
		now += i % 5000 == 0 ? 1000000 : 50;
		times[i] = now;
		pgraft_lag_add_sample(&samples, i, now, 0);
	}
	for (size_t i = 1; i < lengthof(times); i++)
	{
		raft_time	age = now - times[i];
		raft_time	estimate = now - samples.of[pgraft_lag_first_beyond(&samples, i - 1)].at;

		is_close = is_close && estimate >= age && estimate <= age + age / 16;
	}
	ok(is_close, "after a day, the age of each position is overestimated by at most a sixteenth");
}

static void
test_lag(void)
{
	set_up();
	report(2, EPOCH, 150, 4000);
	ok(WEST->lag_bytes == 150 && WEST->lag_ms == 2000, "the lag in time is the age of the oldest missing WAL");
	report(3, EPOCH, 200, 4000);
	ok(WEST->lag_bytes == 100 && WEST->lag_ms == 1000, "a site has the lag of its best member");
	report(2, EPOCH, 300, 60000);
	ok(WEST->lag_bytes == 0 && WEST->lag_ms == 0, "a site that has everything has no lag, however long the primary is idle");
	report(2, EPOCH, 50, 61000);
	ok(WEST->lag_bytes == 250 && WEST->lag_ms == -1, "the age of WAL from before the first sample is unknown");
	report(2, EPOCH - 1, 300, 62000);
	ok(WEST->lag_bytes == -1 && !WEST->is_cut_off, "a position of another epoch gives an unknown lag");
	ok(!pgraft_site_is_behind(WEST, 9999) && pgraft_site_is_behind(WEST, 10000), "a site that does not follow a new epoch is soon behind");
	report(2, EPOCH, 200, 63000);
	ok(pgraft_site_is_behind(WEST, 0), "a site that lacks WAL of a minute ago is behind");
	report(2, EPOCH, 300, 64000);
	ok(!pgraft_site_is_behind(WEST, 64000), "a site that has everything is not behind");
}

static void
test_silence(void)
{
	set_up();
	(void) pgraft_summarize_sites(&document, &table, 5999, sites);
	ok(WEST->lag_bytes == -1 && !WEST->is_cut_off, "right after the start a site's lag is unknown, but it is not cut off");
	(void) pgraft_summarize_sites(&document, &table, 6000, sites);
	ok(WEST->is_cut_off && !sites[0].is_cut_off, "a standby site that never reports is cut off");
	report(2, EPOCH, 300, 7000);
	(void) pgraft_summarize_sites(&document, &table, 11999, sites);
	ok(WEST->lag_bytes == 0 && !WEST->is_cut_off, "a measurement holds for five seconds");
	(void) pgraft_summarize_sites(&document, &table, 12000, sites);
	ok(WEST->lag_bytes == -1 && WEST->lag_ms == -1 && WEST->is_cut_off && WEST->heard_at == 7000,
	   "after five silent seconds the lag is unknown, and the last contact stays");
	document.phase = PGRAFT_HA_SEALING;
	(void) pgraft_summarize_sites(&document, &table, 12000, sites);
	ok(!WEST->is_cut_off && !sites[0].has_primary, "without a primary no site is cut off from it");
}

static void
test_members(void)
{
	set_up();
	report(9, EPOCH, 300, 4000);
	is_u64(table.n, 0, "the report of a stranger is ignored");
	report(3, EPOCH, 300, 4000);
	document.n_members = 2;
	report(2, EPOCH, 200, 4000);
	ok(table.n == 1 && WEST->lag_bytes == 100 && WEST->n_members == 1, "a removed member no longer counts");
	document.members[1].site[0] = '\0';
	ok(!pgraft_has_several_sites(&document) && pgraft_summarize_sites(&document, &table, 4000, sites) == 0,
	   "a member without a site is not a second site");
}

int
main(void)
{
	test_long_history();
	test_lag();
	test_silence();
	test_members();
	return tap_done();
}
