# PgraftOldCluster.pm
#
# Creates and operates the servers of PgraftCtl with commands that every release has.  The caller puts the programs
# of a release first in PATH.  PgraftCtl's own calls would not do: they remember where they first found pgraftctl, and
# they add timers that older releases do not know.

package PgraftOldCluster;

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;

# Creates three members with these lines of postgresql.conf.  Member 1 is the primary.
sub form
{
	my ($settings) = @_;

	$cluster->expect_failovers(map { $_ => 'any' } qw(crash operator silent switchover unknown));
	$cluster->run('pgraftctl', 'init', member_options(1));
	$cluster->stop(1);
	append_to_file("$data{1}/postgresql.conf", "pgraft.election_timeout = 3s\nwal_keep_size = 512MB\n$settings");
	$cluster->start(1);
	$cluster->wait_primary;
	$cluster->run('pgraftctl', 'join', member_options($_), '--from', $cluster->connection(1)) for 2, 3;
	$cluster->wait_stable(primary => 1);
	return;
}

# Switches over, and waits until the cluster is stable.
sub switch_over
{
	my ($from, $to) = @_;

	$cluster->run('pgraftctl', 'switchover', $to, '--yes', '-d', $cluster->connection($from));
	$cluster->wait_stable(primary => $to, repair => 1);
	return;
}

1;
