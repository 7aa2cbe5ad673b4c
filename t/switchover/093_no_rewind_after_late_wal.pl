# Copyright (c) 2026, pgraft contributors

# In a switchover the old primary reports its last WAL position.  It may write more WAL
# after that: a record of the background writer, a checkpoint or a late session.  This WAL
# never reaches the disk, so no server needs a rewind.  A standby that does not replay
# cannot be the target.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3);
$cluster->expect_failovers(switchover => 2);
$cluster->form;

for my $round (1 .. 2)
{
	my $old = $cluster->wait_primary;
	my ($target, $third) = grep { $_ != $old } $cluster->ids;
	my $session = $cluster->session($third);

	$cluster->pause_at($old, 'drained');
	$session->say("SELECT pgraft_switchover($target)");
	$cluster->wait_paused('drained', $old);
	my $before = $cluster->query($old, 'SELECT pg_current_wal_insert_lsn()');
	$cluster->query($old, "SELECT pg_create_restore_point('late')");
	is($cluster->query($old, "SELECT pg_current_wal_insert_lsn() > '$before'"), 't', "server $old writes WAL after it has reported its last position");
	$cluster->pause_at($old);
	ok($session->heard(qr/^$target$/m, 30), "server $target takes over");
	$session->end;
	is($cluster->follows_or_rewound($old), 'standby', "server $old follows without a rewind");
	$cluster->wait_stable;
}

my $primary = $cluster->wait_primary;
my ($paused) = grep { $_ != $primary } $cluster->ids;
$cluster->query($paused, 'SELECT pg_wal_replay_pause()');
my ($ok, undef, $error) = $cluster->try_query($primary, "SELECT pgraft_switchover($paused)");
like($error, qr/the switchover was aborted: member $paused does not replay the WAL that it receives/,
	'a switchover to a standby that does not replay is aborted, with the reason');
is($cluster->wait_primary, $primary, 'a switchover that is aborted does not change the primary');
$cluster->query($paused, 'SELECT pg_wal_replay_resume()');
done_testing();
