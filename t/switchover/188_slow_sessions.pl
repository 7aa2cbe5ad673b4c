# Copyright (c) 2026, pgraft contributors

# A switchover from a primary whose sessions do not end in time: one ignores the signal, or
# commits wait for a slow disk.  The primary must not crash itself before it has handed over,
# because the others would then fail over to any member.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use File::Basename qw(dirname);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "fsync = on\nwal_keep_size = 512MB\n");

# this disk has the data directory and the consensus directory
$cluster->make_disk(1, $cluster->node(1), abs_path(dirname($cluster->node(1)->data_dir)));
$cluster->expect_failovers(switchover => 2);
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 20);
$cluster->wait_stable;

my $syncs = $cluster->disk_count(1, 'syncs');
$cluster->wait_writes($writer, 20);
cmp_ok($cluster->disk_count(1, 'syncs'), '>=', $syncs + 10, 'the commits of server 1 reach the faulty disk');

# with several writers, some commit waits for more than one flush
my @more = map { $cluster->start_sql_writer("m$_", answer_timeout => 10_000) } 1 .. 4;
$cluster->wait_writes($_, 1) for @more;
$cluster->disk(1, delay_ms => 500);
switch_over('a slow disk', 1, 3, sub { $cluster->disk(1, delay_ms => 0) });

my $deaf = $cluster->session(3);
$deaf->say(q{COPY (SELECT 1) TO PROGRAM 'trap "" TERM; exec sleep 600'});
$cluster->wait_until('a session waits for its program',
	sub { ($cluster->ask(3, "SELECT query LIKE 'COPY%' AND state = 'active' FROM pg_stat_activity WHERE pid = $deaf->{pid}") // '') eq 't' });
switch_over('a session that does not end', 3, 2, sub { });

$cluster->check_rows('in the end', map { $_->stop } $writer, @more);
done_testing();

sub switch_over
{
	my ($what, $old, $target, $heal) = @_;
	my $log = $cluster->node($old)->logfile;
	my $logged = -s $log;

	is($cluster->wait_primary, $old, "$what: server $old is the primary");
	is($cluster->ask($target, "SELECT pgraft_switchover($target)"), $target, "$what: the switchover ends at its target");
	$heal->();
	$cluster->wait_stable(repair => 1);
	is($cluster->query($target, 'SELECT reason FROM pgraft_history ORDER BY epoch DESC LIMIT 1'),
		'switchover', "$what: the history has a switchover");
	like(slurp_file($log, $logged), qr/the primary has stopped for the switchover.*pgraft demotes this server/s,
		"$what: the old primary hands over before it demotes itself");
	$cluster->wait_writes($writer, 20);
	$cluster->wait_stable;
	return;
}
