# Copyright (c) 2026, pgraft contributors

# A standby with a full consensus disk is no target of a switchover.  If one with another C library takes
# over, health names it, and then each later primary, until an operator ends that.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
my $sorting = "SELECT code || ' ' || substring(detail from '^node\\d') FROM pgraft_health WHERE check_name = 'sort order'";

$cluster->{environment}{2} = { LD_PRELOAD => $cluster->built('preload/pgraft_small_disk.so'), PGRAFT_LIBC => '2.1' };
$cluster->expect_failovers(switchover => 3);
$cluster->form;
$cluster->make_disk(3, $cluster->node(3));
$cluster->stop(3, 'fast');
$cluster->start_node(3);
$cluster->wait_stable(primary => 1);

$cluster->disk(3, no_room => 1);
$cluster->eventually_is(1, "SELECT detail FROM pgraft_health WHERE code = 'no_space'", 'node3 has no disk space for writes.', 'a full consensus disk is named');
like(($cluster->try_query(1, 'SELECT pgraft_switchover(3)'))[2], qr/the target is unhealthy/, 'a switchover to that member is refused');
$cluster->disk(3, no_room => 0);
$cluster->eventually_is(1, "SELECT status FROM pgraft_health WHERE check_name = 'member progress'", 'ok',
	'the member recovers when its consensus disk has space');

$cluster->eventually_is(1, $sorting, 'sorts node2', 'a standby with another C library is named');
{
	my %seen;
	local $cluster->{meanwhile} = sub { $seen{ $cluster->ask(2, $sorting) // 'no answer' } = 1 };

	$cluster->eventually_is(2, $sorting, 'sorts node2', 'a standby with another C library reports the difference itself');
	%seen = ();
	switch_to(3);
	$cluster->eventually_is(3, $sorting, 'sorts node2', 'a primary with the same library needs no REINDEX');
	delete $seen{'no answer'};
	is_deeply([ keys %seen ], ['sorts node2'], 'the standby stays named while the new primary has not told its library');
}

switch_to(2);
$cluster->eventually_is(1, $sorting, 'reindex node2', 'health names the new primary that has another library');
switch_to(1);
$cluster->eventually_is(3, $sorting, 'reindex node1', 'the next primary inherits the warning');
unlink($cluster->node(1)->data_dir . '.pgraft/reindex') or die "could not remove the file: $!";
$cluster->eventually_is(3, $sorting, 'sorts node2', 'the warning ends when the file is removed');
done_testing();

sub switch_to
{
	my ($id) = @_;

	$cluster->query($id, "SELECT pgraft_switchover($id)");
	$cluster->wait_stable(primary => $id, repair => 1);
	return;
}
