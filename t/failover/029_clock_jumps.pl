# Copyright (c) 2026, pgraft contributors

# Wall clocks jump by an hour, forward and back, on the primary, on a standby and on all
# servers.  The primary keeps its role, clients continue, and failover and switchover
# work.  A wait for some seconds does not become a wait for an hour.  Only times that are
# shown to people may depend on this clock.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time usleep);

use constant HOUR => 3600;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, clocks => 1, conf => "wal_keep_size = 512MB\npgraft.commit_alone = on\n");

# after an aborted switchover the old primary may restart while it is assigned, which counts as a crash
$cluster->expect_failovers(crash => 4, switchover => 3);
$cluster->form;
my @writers = map { $cluster->start_sql_writer("w$_") } 1 .. 2;
$cluster->wait_writes($_, 20) for @writers;

clocks_are_set();
switchovers();
failovers();
promotion_completes();
sync_set_shrinks();
$cluster->check_same_rows('in the end', map { $_->stop } @writers);
request_ends();
done_testing();

# A clock that jumps ends replication, after which standbys leave the sync set for a while.
# Meanwhile nobody could replace the primary.
sub wait_whole_set
{
	$cluster->wait_writes($writers[0], 20);
	$cluster->wait_stable;
	return;
}

sub all_clocks { my ($seconds) = @_; $cluster->set_clock($_, $seconds) for $cluster->ids; return; }

sub clocks_are_set
{
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } $cluster->ids;
	my $epoch = $cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha');

	for my $who ([ 'the primary', $primary ], [ 'a standby', $standby ], [ 'all', $cluster->ids ])
	{
		my ($name, @ids) = @$who;

		for my $seconds (HOUR, -HOUR(), 0)
		{
			$cluster->set_clock($_, $seconds) for @ids;
			my $ahead = $cluster->query($ids[0], 'SELECT round(extract(epoch FROM clock_timestamp()))') - time();
			ok(abs($ahead - $seconds) < 600, "the clock of $name is $seconds s ahead");
			$cluster->wait_writes($_, 20) for @writers;
		}
	}
	is($cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch, 'clocks that jump do not begin a new epoch');
	is($cluster->wait_primary, $primary, 'clocks that jump do not change the primary');
	return;
}

# Asked for where the clock is an hour ahead or behind, led by another server.
sub switchovers
{
	for my $seconds (HOUR, -HOUR())
	{
		my $old = $cluster->wait_primary;
		my ($target, $third) = grep { $_ != $old } $cluster->ids;

		wait_whole_set();
		$cluster->set_clock($target, $seconds);
		is($cluster->query($target, "SELECT pgraft_switchover($target)"), $target,
			"a switchover succeeds on a server whose clock is $seconds s ahead");
		$cluster->wait_stable(repair => 1);

		# and back, with a target that cannot take over: given up after its time, not
		# later; that takes half a minute, so once, with a leader whose clock goes back
		next if $seconds < 0;
		$cluster->pause_at($old, 'report');
		my $session = $cluster->session($target);
		$session->say("SELECT pgraft_switchover($old)");
		$cluster->wait_until('the switchover begins', sub { ($cluster->ask($third, "SELECT switchover_from = $target FROM pg_stat_pgraft_ha") // '') eq 't' });
		$cluster->set_clock($_, -$seconds) for grep { $_ != $target } $cluster->ids;
		$cluster->wait_until('the switchover to a server that does not answer is aborted',
			sub { ($cluster->ask($third, "SELECT phase = 'steady' AND switchover_from IS NULL FROM pg_stat_pgraft_ha") // '') eq 't' });
		isnt($cluster->wait_primary, $old, 'a switchover to a server that does not answer is aborted in time');
		$session->end;
		$cluster->pause_at($old);
		all_clocks(0);
		$cluster->wait_stable(repair => 1);
		$cluster->wait_writes($writers[0], 20);
	}
	return;
}

# The clock changes while a new primary is chosen.
sub failovers
{
	for my $seconds (HOUR, -HOUR())
	{
		my $old = $cluster->wait_primary;
		my @others = grep { $_ != $old } $cluster->ids;
		my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');

		wait_whole_set();
		$cluster->pause_at($_, 'report') for @others;
		$cluster->kill_all($old);
		$cluster->wait_paused('report', @others);
		$cluster->set_clock($_, $seconds) for @others;
		$cluster->pause_at($_) for @others;
		my $new = $cluster->wait_primary(not => $old);
		isnt($new, $old, "a failover succeeds while clocks are set $seconds s ahead");
		$cluster->wait_writes($writers[0], 20);
		$cluster->start_node($old);
		$cluster->wait_stable(repair => 1);
		all_clocks(0);
		$cluster->wait_writes($writers[0], 20);
	}
	return;
}

# The clock goes back again and again after a promotion: its checkpoint is seen
# all the same.
sub promotion_completes
{
	my $old = $cluster->wait_primary;
	my @others = grep { $_ != $old } $cluster->ids;
	my $behind = 0;

	wait_whole_set();
	$cluster->pause_at($_, 'checkpoint') for @others;
	$cluster->kill_all($old);
	my $new = $cluster->wait_paused('checkpoint', @others);
	my $marker = $cluster->node($new)->data_dir . '.pgraft/promotion';
	ok(-l $marker, 'the promotion is not complete before its checkpoint');
	$cluster->pause_at($_) for @others;
	$cluster->wait_ok(
		'the promotion completes although the clock goes back',
		sub {
			# each time farther, so that it never catches up with what was seen before
			$behind += HOUR;
			$cluster->set_clock($_, -$behind) for @others;
			return !-l $marker;
		});
	all_clocks(0);
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# No standby is connected; before the cluster asks for fewer, the clock goes back.
sub sync_set_shrinks
{
	my $primary = $cluster->wait_primary;
	my $node = $cluster->node($primary);
	my $hba = $node->data_dir . '/pg_hba.conf';
	my $rules = slurp_file($hba);

	$cluster->pause_at($primary, 'sync_begin');
	unlink($hba);
	append_to_file($hba, "local replication all reject\nhost replication all all reject\n$rules");
	$node->reload;
	$cluster->query($primary, 'SELECT pg_terminate_backend(pid) FROM pg_stat_replication');
	my $session = $cluster->session($primary);
	$session->say("INSERT INTO writes VALUES ('clock', 1)");
	$cluster->wait_paused('sync_begin', $primary);
	my $behind = 0;
	for (1 .. 5)
	{
		$behind += HOUR;
		$cluster->set_clock($primary, -$behind);
	}
	$cluster->pause_at($primary);
	ok($session->heard(qr/^INSERT 0 1/m, 40), 'without standbys the primary continues although the clock goes back');
	unlink($hba);
	append_to_file($hba, $rules);
	$node->reload;
	$session->end;
	all_clocks(0);
	$cluster->wait_stable(repair => 1);
	return;
}

# Without a quorum a request ends by its time limit.
sub request_ends
{
	# a primary without a majority would end the session
	my $primary = $cluster->wait_primary;
	my ($id, $other) = grep { $_ != $primary } $cluster->ids;
	my $session = $cluster->session($id);

	$cluster->kill_all($_) for $other, $primary;
	$session->say("SET pgraft.request_timeout = '3s'; SELECT pgraft_kv_put('clock', 'x')");
	$cluster->wait_until('the request waits',
		sub { ($cluster->ask($id, "SELECT state = 'active' AND query ~ 'kv_put' FROM pg_stat_activity WHERE pid = $session->{pid}") // '') eq 't' });
	$cluster->set_clock($id, -HOUR());
	ok($session->heard(qr/ERROR:  (40003|57P03)/, 30), 'a request without a quorum ends although the clock goes back') or diag($session->{out});
	$session->end;
	return;
}
