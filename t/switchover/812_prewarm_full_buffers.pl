# Copyright (c) 2026, pgraft contributors

# The target of a switchover loads the primary's pages although its buffers are full and heavily used, the
# working set needs nearly all of them, and it is spread over many tables and databases or lies in a huge table.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftPrewarm qw(buffered create_table warmth);
use Test::More;

use constant { BUFFERS => 4096, HOT => 3000, SMALL_TABLES => 100, DATABASES => 3, SEGMENTS => 2000 };

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => "shared_buffers = @{[BUFFERS]}\nautovacuum = off\n");
$cluster->expect_failovers(switchover => 2);
$cluster->form;
$cluster->query(1, 'CREATE EXTENSION pg_buffercache; CREATE EXTENSION pg_prewarm;' . create_table('hot', HOT) . create_table('reports', BUFFERS));
$cluster->query(1, join '', map { create_table("small$_", 1) } 1 .. SMALL_TABLES);
for my $n (1 .. DATABASES)
{
	$cluster->query(1, "CREATE DATABASE db$n STRATEGY file_copy");
	in_database($n, 'CREATE EXTENSION pg_prewarm;' . create_table('tiny', 20));
}
$cluster->wait_replayed;

full_buffers();
huge_table();
done_testing();

sub in_database
{
	my ($n, $sql) = @_;

	return $cluster->node(1)->safe_psql("db$n", $sql);
}

# Returns a statement that gives a range of pages the highest usage count.
sub use_often
{
	my ($table, $from, $to) = @_;

	return "SELECT count(pg_prewarm('$table', 'buffer', 'main', page, page)) FROM (SELECT n / 6 FROM generate_series(6 * $from, 6 * $to + 5) n) s(page);";
}

# Switches over, and returns the notices.
sub switch_to
{
	my ($id) = @_;
	my (undef, $answer, $notices) = $cluster->node($id)->psql('postgres', "SELECT pgraft_switchover($id)");

	is($answer, $id, "member $id becomes the primary");
	return $notices;
}

# Makes the primary discard its list of pages, which can be ten seconds old.
sub forget_list
{
	my ($id) = @_;

	for my $step ([ off => 'off' ], [ on => 'primary' ])
	{
		$cluster->node($id)->append_conf('postgresql.conf', "pgraft.prewarm = $step->[0]");
		$cluster->query($id, 'SELECT pg_reload_conf()');
		$cluster->wait_until("member $id has the state $step->[1]", sub { $cluster->query($id, warmth($id, 'state')) eq $step->[1] });
	}
	return;
}

sub full_buffers
{
	my $small = "FROM pg_class WHERE relname ~ '^small'";
	my $page = 0;

	# the standby has the end of the working set, which a load in file order would evict first
	$cluster->query(2, use_often('reports', 0, BUFFERS - 1) . use_often('hot', 2000, HOT - 1) . use_often('reports', 0, 2500));
	cmp_ok($cluster->query(2, buffered('hot')), '<', 1500, 'the standby lacks most of the working set');

	$cluster->query(1, use_often('hot', 0, HOT - 1)) for 1 .. 3;

	# when all buffers are in use, a few reads make the clock sweep reset all usage counts
	$cluster->wait_until('the usage counts of the primary are 0', sub {
		$cluster->query(1, use_often('reports', $page, $page + 19));
		$page += 20;
		return $cluster->query(1, buffered('hot') . ' AND usagecount = 0') > HOT / 2;
	});

	# The target keeps 1% of its buffers in reserve, so a few of the unused pages do not fit.
	$cluster->query(1, "SELECT pg_prewarm(oid) $small;" x 6);
	in_database($_, use_often('tiny', 0, 19)) for 1 .. DATABASES;
	my %counts = (
		'a large table' => buffered('hot'),
		'small tables' => "SELECT count(*) FROM pg_buffercache WHERE relfilenode IN (SELECT relfilenode $small)",
		'other databases' => "SELECT count(*) FROM pg_buffercache JOIN pg_database d ON d.oid = reldatabase WHERE datname ~ '^db' AND relfilenode >= 16384 AND relforknumber = 0");
	my %had = map { $_ => $cluster->query(1, $counts{$_}) } sort keys %counts;

	unlike(switch_to(2), qr/no longer waits/, 'the load into full buffers ends by itself');
	for my $what (sort keys %counts)
	{
		cmp_ok($had{$what}, '>', 20, "the old primary had pages of $what");
		cmp_ok($cluster->query(2, $counts{$what}), '>=', 0.9 * $had{$what}, "the new primary has the pages of $what");
	}
	$cluster->wait_stable;
	return;
}

# Sparse files on the standby stand for the rest of the table.
sub huge_table
{
	my $file = $cluster->node(1)->data_dir . '/' . $cluster->query(1, "SELECT pg_relation_filepath('hot')");

	$cluster->query(2, use_often('hot', 0, HOT - 1) . 'CHECKPOINT');
	forget_list(2);
	$cluster->wait_replayed;
	$cluster->stop(1);
	$cluster->run('truncate', '-s', '1G', $file, map { "$file.$_" } 1 .. SEGMENTS);
	$cluster->start(1);
	$cluster->wait_stable;
	$cluster->eventually_is(2, warmth(1, 'state, buffered_pages >= ' . HOT), 'idle|t', 'a standby reports the pages of a huge table as loaded');
	cmp_ok($cluster->query(1, buffered('hot')), '>=', 0.95 * HOT, 'and has them');
	$cluster->query(1, use_often('reports', 0, BUFFERS - 1)) for 1 .. 2;
	cmp_ok($cluster->query(1, buffered('hot')), '<', HOT / 2, 'its readers evict them');
	unlike(switch_to(1), qr/no longer waits/, 'a switchover loads them in time');
	cmp_ok($cluster->query(1, buffered('hot')), '>=', 0.95 * HOT, 'and the new primary has them');
	return;
}
