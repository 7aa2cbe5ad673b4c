# Copyright (c) 2026, pgraft contributors

# A switchover right after a promotion, before the first checkpoint of the promoted
# server.  Such a server cannot start as a standby yet.  It must wait for that checkpoint
# and then hand over.  It must not return as a primary that has to demote itself again.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(switchover => 8);
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 20);
$cluster->wait_stable;

for my $round (1 .. 4)
{
	my $old = $cluster->wait_primary;
	my ($target, $third) = grep { $_ != $old } $cluster->ids;

	is($cluster->query($target, "SELECT pgraft_switchover($target)"), $target, "round $round: switchover to server $target");

	# back, as soon as the new epoch is there; from a server whose sessions stay
	$cluster->wait_until(
		"round $round: the switchover back is accepted",
		sub { ($cluster->ask($third, "SELECT pgraft_switchover($old)") // '') eq $old });
	is($cluster->wait_primary, $old, "round $round: server $old is the primary again at once");
	$cluster->wait_stable;
}
for my $id ($cluster->ids)
{
	unlike(slurp_file($cluster->node($id)->logfile), qr/starts this server as a fenced primary/,
		"server $id was never demoted before its first checkpoint");
}
$cluster->wait_writes($writer, 20);
$cluster->check_rows('in the end', $writer->stop);
done_testing();
