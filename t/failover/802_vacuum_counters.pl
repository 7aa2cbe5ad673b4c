# Copyright (c) 2026, pgraft contributors

# A new primary estimates the counters of autovacuum, in each database.  The worker leaves out what is exempt
# from autovacuum, returns to locked tables, writes no WAL for the tables, and blocks no statement.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

use constant WORKER => "FROM pg_stat_activity WHERE backend_type = 'pgraft vacuum counters'";
use constant DONE => qr/pgraft has estimated the counters of autovacuum/;

# No table reaches these thresholds, so the counters stay as they are.
my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => <<'CONF');
shared_buffers = 32MB
autovacuum_naptime = 1s
autovacuum_vacuum_threshold = 1000000
autovacuum_vacuum_insert_threshold = 1000000
autovacuum_analyze_threshold = 1000000
CONF
$cluster->expect_failovers(switchover => 2, crash => 2);
$cluster->form;
my $primary = $cluster->wait_stable;
my $log_offset;

# dead rows | inserted since VACUUM | changed since ANALYZE
my %expected = (
	deleted => '300|0|300',
	updated => '1000|0|1000',
	aborted => '200|0|0',
	row_locks => '0|0|0',
	analyzed => '300|0|0',
	appended => '0|500|500',
	part => '0|400|400',
	summary => '300|0|300',
	locked => '300|0|300',
	exempt => '0|0|0');

create_tables();
after_switchover();
during_estimate();
after_crash();
done_testing();

sub run_in
{
	my ($database, $sql) = @_;

	return $cluster->node($primary)->safe_psql($database, $sql);
}

sub create_tables
{
	my @filled = qw(deleted updated aborted row_locks analyzed appended locked exempt);

	run_in('postgres', join('', map { "CREATE TABLE $_ AS SELECT generate_series(1, 1000) n;" } @filled) . <<'SQL');
CREATE TABLE toasted (value text);
ALTER TABLE toasted ALTER value SET STORAGE EXTERNAL;
CREATE TABLE exempt_toasted (LIKE toasted INCLUDING STORAGE) WITH (autovacuum_enabled = off);
ALTER TABLE exempt SET (autovacuum_enabled = off);
INSERT INTO toasted SELECT repeat('x', 3000) FROM generate_series(1, 10);
INSERT INTO exempt_toasted TABLE toasted;
CREATE MATERIALIZED VIEW summary AS TABLE deleted;
CREATE UNIQUE INDEX ON summary (n);
VACUUM (FREEZE, ANALYZE);
DELETE FROM toasted;
DELETE FROM exempt_toasted;
DELETE FROM deleted WHERE n <= 300;
DELETE FROM locked WHERE n <= 300;
DELETE FROM exempt WHERE n <= 300;
DELETE FROM analyzed WHERE n <= 300;
ANALYZE analyzed;
UPDATE updated SET n = -n;
BEGIN; UPDATE aborted SET n = -n WHERE n <= 200; ROLLBACK;
SELECT FROM row_locks FOR UPDATE;
INSERT INTO appended SELECT generate_series(1, 500);
CREATE TABLE parent (n int) PARTITION BY LIST (n);
CREATE TABLE part PARTITION OF parent DEFAULT;
INSERT INTO parent SELECT generate_series(1, 400);
REFRESH MATERIALIZED VIEW CONCURRENTLY summary;
SELECT lo_unlink(lo_create(0)) FROM generate_series(1, 30);
CREATE DATABASE other;
SQL

	# It has four times the pages of a sample, and all dead rows are at its end.
	run_in('other', <<'SQL');
CREATE TABLE large WITH (fillfactor = 10, autovacuum_vacuum_threshold = 30000, autovacuum_vacuum_scale_factor = 0)
	AS SELECT generate_series(1, 44000) n;
DELETE FROM large WHERE n > 22000;
SQL
	return;
}

sub switch_over
{
	my $target = 3 - $cluster->wait_stable;

	$log_offset = -s $cluster->node($target)->logfile;
	$cluster->query($target, "SELECT pgraft_switchover($target)");
	$primary = $cluster->wait_primary;
	return;
}

sub crash
{
	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->kill_primary;
	$log_offset = -s $cluster->node($primary)->logfile;
	$cluster->start_node($primary);
	$cluster->wait_stable(primary => $primary);
	return;
}

sub counters
{
	my ($table) = @_;

	return $cluster->query($primary, 'SELECT n_dead_tup, n_ins_since_vacuum, n_mod_since_analyze'
		  . " FROM pg_stat_user_tables WHERE relname = '$table'");
}

sub dead_rows
{
	my ($table, $column) = @_;

	return "SELECT pg_stat_get_dead_tuples(@{[ $column // 'oid' ]}) FROM pg_class WHERE relname = '$table'";
}

sub after_switchover
{
	switch_over();
	my $unlock = $cluster->lock_view($primary, 'locked');
	$cluster->wait_stable;
	my $from = $cluster->query($primary, 'SELECT pg_current_wal_flush_lsn()');

	$cluster->wait_until('the last database is estimated', sub { run_in('other', dead_rows('large')) > 0 });
	is(counters('locked'), '0|0|0', 'a locked table does not hold up the others');
	$unlock->();
	$cluster->eventually_logs($primary, DONE, 'the estimate is completed', $log_offset);
	is(counters($_), $expected{$_}, "the counters of the table \"$_\"") for sort keys %expected;
	is($cluster->query($primary, "SELECT pg_stat_get_live_tuples('updated'::regclass)"), 1000, 'live rows are counted');
	is($cluster->query($primary, dead_rows('toasted', 'reltoastrelid')), 20, 'a TOAST table is estimated');
	is($cluster->query($primary, dead_rows('exempt_toasted', 'reltoastrelid')), 0, 'the TOAST table of an exempt table is not');
	is($cluster->query($primary, dead_rows('pg_largeobject_metadata')), 30, 'a catalog is estimated');

	# seven standard deviations
	cmp_ok(abs(run_in('other', dead_rows('large')) - 22000), '<', 6000, 'a large table is estimated from a sample');
	is(run_in('other', "CREATE EXTENSION pageinspect; SELECT count(*) FROM generate_series(0, 1999) n,"
			  . " page_header(get_raw_page('large', n)) WHERE lsn > '$from'"), 0, 'no sampled page is written to the WAL');
	return;
}

# The old primary has empty buffers, so the worker needs seconds for the large table.
sub during_estimate
{
	switch_over();
	my $pid = $cluster->wait_until('the worker is in the last database',
		sub { $cluster->ask($primary, 'SELECT pid ' . WORKER . " AND datname = 'other'") });

	$cluster->query($primary, 'ALTER DATABASE other RENAME TO renamed');
	$cluster->eventually_logs($primary, qr/\[$pid\].*terminating/, 'a statement about its database terminates the worker', $log_offset);
	run_in('renamed', 'DELETE FROM large WHERE n > 4000');
	ok($cluster->node($primary)->poll_query_until('renamed', "SELECT pg_stat_get_autovacuum_count('large'::regclass) > 0"),
		'dead rows from before and after two switchovers together start autovacuum');
	return;
}

sub after_crash
{
	$cluster->query($primary, 'DROP DATABASE renamed');
	$cluster->query($primary, 'ALTER SYSTEM SET max_worker_processes = 4');
	crash();
	$cluster->eventually_logs($primary, qr/waits for a spare worker slot/, 'the slot of the session probe is left free', $log_offset);

	$cluster->query($primary, $_) for 'ALTER SYSTEM SET max_worker_processes = 5', 'ALTER SYSTEM SET autovacuum = off';
	crash();
	$cluster->query($primary, $_) for 'ALTER SYSTEM RESET autovacuum', 'SELECT pg_reload_conf()';
	$cluster->eventually_logs($primary, DONE, 'one spare slot suffices, once autovacuum is on', $log_offset);
	is(counters('deleted'), $expected{deleted}, 'the counters are back after a crash');
	return;
}
