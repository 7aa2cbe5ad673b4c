# Copyright (c) 2026, pgraft contributors

# A test for t/harness/374: two switchovers and a crash, after which no server runs.
# The arguments are a name for the cluster, and the declarations.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my ($name, %declared) = @ARGV;
my $cluster = PgraftCluster->new(ha => 1, small => 1, name => $name);

$cluster->expect_failovers(%declared);
$cluster->form;
for my $target (2, 3)
{
	$cluster->query($target, "SELECT pgraft_switchover($target)");
	$cluster->wait_stable(primary => $target);
}
isnt($cluster->wait_primary(not => $cluster->kill_primary), 3, 'another server is the primary');
$cluster->shut_down;
done_testing();
