# Copyright (c) 2026, pgraft contributors

# A crash and a switchover of a cluster that has been in use (PgraftCluster/Aged.pm).  Each
# takes one epoch, loses no row and needs no clone.  The new primary gets a synchronous
# standby although reports block replay, and its promotion does not flush once for each spare
# WAL segment.

use strict;
use warnings FATAL => 'all';

use List::Util qw(sum);
use PgraftCluster;
use Test::More;

use constant SPARE_SEGMENTS => 1024;

# PostgreSQL itself cancels no report while the test runs.
my $cluster = PgraftCluster->new(ha => 1, small => 1, aged => 1, conf => "max_standby_streaming_delay = 10min\n");
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;

my $primary = $cluster->wait_primary;
check_lasting_age();
check_renewed_age('at first', 3);

my $writer = $cluster->start_sql_writer('w');

# Either standby may win, so both have a report.
change_primary('crash', sub { @_ }, sub { $cluster->kill9($primary) });
change_primary('switchover', sub { $_[1] }, sub { $cluster->query($_[0], "SELECT pgraft_switchover($_[0])") });

$cluster->check_same_rows('in the end', $writer->stop);
done_testing();

sub check_lasting_age
{
	my @databases = split /\n/, $cluster->query(2, "SELECT datname FROM pg_database WHERE datname ~ '^aged'");
	my $tables = "SELECT count(*) FROM pg_class WHERE relname ~ '^aged_'";
	my $segment = $cluster->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');

	is(scalar @databases, 20, 'a standby has 20 further databases');
	is(sum(map { $cluster->node(2)->safe_psql($_, $tables) } @databases), 10_000, 'a standby has 10,000 tables');
	ok($cluster->wait_until('the segment is archived', sub { -s "$cluster->{archive}/$segment" }), 'the archive gets segments');
	is($cluster->query($_, "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'walsummarizer'"),
		$cluster->query($_, "SELECT count(*) FROM pg_settings WHERE name = 'summarize_wal'"),
		"server $_ summarizes WAL if PostgreSQL can")
	  for $cluster->ids;

	# each of these commits waits for a flush on the primary, and then for one on a standby
	my $seconds = $cluster->query($primary, <<'SQL');
DO $$ BEGIN PERFORM set_config('test.start', clock_timestamp()::text, false);
	FOR i IN 1..20 LOOP INSERT INTO writes VALUES ('flush' || i, i); COMMIT; END LOOP; END $$;
SELECT extract(epoch FROM clock_timestamp() - current_setting('test.start')::timestamptz)
SQL
	cmp_ok($seconds, '>=', 20 * 2 * 0.003, 'a flush takes at least 3 ms');
	return;
}

sub check_renewed_age
{
	my ($when, @reporting) = @_;

	for my $id ($cluster->ids)
	{
		# the primary may have begun the next segment since
		cmp_ok($cluster->spare_segments($id, $primary), '>=', SPARE_SEGMENTS - 2, "$when: server $id has 4 GB of spare WAL");
		cmp_ok($cluster->node($id)->safe_psql('aged1', 'SELECT avg((relfilenode IS NOT NULL)::int) FROM pg_buffercache'),
			'>', 0.99, "$when: the buffers of server $id are full");
	}
	ok($cluster->is_replay_blocked($_), "$when: a report blocks the replay of server $_") for @reporting;
	return;
}

# Both functions get the standbys.  $choose returns those that run a report, and $change ends the primary's epoch.
sub change_primary
{
	my ($what, $choose, $change) = @_;
	my $old = $primary = $cluster->wait_stable;
	my @standbys = grep { $_ != $old } $cluster->ids;
	my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');

	$cluster->renew_age($old, reports => [ $choose->(@standbys) ]);
	check_renewed_age("before the $what", $choose->(@standbys));
	$cluster->wait_writes($writer, 10);
	my %flushes = map { $_ => $cluster->disk_count($_, 'startup_syncs') } @standbys;
	$change->(@standbys);

	$primary = $cluster->wait_primary(not => $old);
	my $flushes = $cluster->disk_count($primary, 'startup_syncs') - $flushes{$primary};
	ok($flushes > 0 && $flushes < SPARE_SEGMENTS / 8, "$what: the promotion does not flush for each spare segment") or diag("$flushes flushes");
	$cluster->eventually_is($primary, "SELECT count(*) > 0 FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'",
		't', "$what: the new primary gets a synchronous standby in spite of the report");
	$cluster->wait_writes($writer, 10);

	$cluster->end_reports;
	$cluster->start_node($old) if !defined $cluster->node($old)->pid;
	like($cluster->follows_or_rewound($old), $what eq 'crash' ? qr/^(standby|rewind)$/ : qr/^standby$/, "$what: the old primary needs no clone");
	is($cluster->wait_stable, $primary, "$what: the other standby follows without a repair");
	is($cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch + 1, "the $what takes one epoch");
	return;
}
