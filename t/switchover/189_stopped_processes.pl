# Copyright (c) 2026, pgraft contributors

# A switchover from a primary whose checkpointer or postmaster is stopped ends at its target.  It does not wait 10 s
# for a fitness check that the postmaster cannot start, or for logins that it cannot answer.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(switchover => 2);
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
my $stopped;

END { kill('CONT', $stopped) if $stopped; }

for my $process (qw(checkpointer postmaster))
{
	$cluster->wait_writes($writer, 20);
	$cluster->wait_stable;
	my $old = $cluster->wait_primary;
	my ($target) = grep { $_ != $old } $cluster->ids;

	$cluster->query($old, 'CHECKPOINT');
	$stopped = $process eq 'postmaster' ? $cluster->node($old)->{_pid} :
	  $cluster->query($old, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
	kill('STOP', $stopped) == 1 or die "could not stop the $process: $!";
	is($cluster->ask($target, "SELECT pgraft_switchover($target)"), $target, "stopped $process: the switchover ends at its target");
	is($cluster->query($target, 'SELECT reason FROM pgraft_history ORDER BY epoch DESC LIMIT 1'),
		'switchover', "stopped $process: the history has a switchover");
	kill('CONT', $stopped);
	undef $stopped;
	$cluster->wait_stable(repair => 1);
}
$cluster->wait_writes($writer, 20);
$cluster->check_rows('in the end', $writer->stop);
done_testing();
