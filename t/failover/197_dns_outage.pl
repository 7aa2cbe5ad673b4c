# Copyright (c) 2026, pgraft contributors

# While the name of a member cannot be resolved, its PostgreSQL port is probed at its last
# address.  So an outage of DNS makes no member unreachable.

use strict;
use warnings FATAL => 'all';

use IO::Socket::INET;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $down = PostgreSQL::Test::Utils::tempdir() . '/down';
my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 1);
my $progress = "SELECT status FROM pgraft_health WHERE check_name = 'member progress'";

$cluster->{environment}{1} = { LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_names.so", PGRAFT_NAMES_DOWN => $down };
$cluster->form;

# the name of a port that answers is looked up only twice a minute, so this one begins closed
my $standby = $cluster->join_member(2, conf => "pgraft.postgres_address = 'member.test'\nlisten_addresses = ''\n");
$cluster->eventually_is(1, $progress, 'warning', 'a closed port is unreachable');
append_to_file($down, '');
$cluster->wait_until('a lookup has failed', sub { -s $down });
my $port = IO::Socket::INET->new(LocalAddr => '127.0.0.1', LocalPort => $standby->port, Listen => 100, ReuseAddr => 1)
  or die "could not listen: $!";
$cluster->eventually_is(1, $progress, 'ok', 'the open port is reached although its name cannot be resolved');
done_testing();
