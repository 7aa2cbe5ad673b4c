# Copyright (c) 2026, pgraft contributors

# Planned changes.  A smart shutdown of the primary hands over, unless the cluster is
# paused.  A removed member stops following, even if it has not heard of its removal, and
# its slots and its role are dropped.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 256MB\n");
$cluster->expect_failovers(crash => 2);
$cluster->form;
smart_shutdown();
paused_shutdown();
removed();
done_testing();

# "pg_ctl stop -m smart", without waiting
sub stop_smart
{
	my ($id) = @_;
	my $node = $cluster->node($id);

	kill('TERM', $node->{_pid}) == 1 or die "could not stop server $id";

	# the server may have stopped already
	$cluster->wait_until("server $id is stopping", sub { (eval { slurp_file($node->data_dir . '/postmaster.pid') } // 'stopping') =~ /^stopping/m });
	return;
}

# The postmaster is gone, as after pg_ctl stop.
sub wait_stopped
{
	my ($id) = @_;
	my $node = $cluster->node($id);

	$cluster->wait_until("server $id has stopped", sub { !-e $node->data_dir . '/postmaster.pid' });
	$node->{_pid} = undef;
	return;
}

sub smart_shutdown
{
	my $old = $cluster->wait_primary;
	my $session = $cluster->session($old);
	my $since = time();

	stop_smart($old);
	my $new = $cluster->wait_primary(not => $old);
	$cluster->query($new, "INSERT INTO writes VALUES ('after', 1)");
	note(sprintf 'writes go on %.0f ms after the shutdown began', 1000 * (time() - $since));
	wait_stopped($old);
	like(slurp_file($cluster->node($old)->logfile), qr/pgraft changes the smart shutdown of the primary to a fast shutdown/,
		'a smart shutdown of the primary becomes a fast one although a client is connected');
	$session->end;
	$cluster->start_node($old);
	is($cluster->follows_or_rewound($old), 'standby', 'the old primary follows without a rewind');
	$cluster->wait_stable;
	return;
}

# As PostgreSQL does it: the client that is there can continue, and keeps the server up.
sub paused_shutdown
{
	my $primary = $cluster->wait_primary;
	my $session = $cluster->session($primary);
	my $until;
	my $n = 0;

	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->wait_until('the primary knows of the pause', sub { ($cluster->ask($primary, 'SELECT paused FROM pg_stat_pgraft_ha') // '') eq 't' });
	stop_smart($primary);

	# several times as long as the worker needs to notice
	$until = time() + 1;
	while (time() < $until)
	{
		$n++;
		$session->say("INSERT INTO writes VALUES ('paused $n', 1)");
		$session->heard(qr/^INSERT 0 1/m, 10) or last;
	}
	like($session->{out}, qr/^INSERT 0 1/m, 'in a paused cluster a smart shutdown waits for its clients') or diag($session->{out});
	$session->end;
	wait_stopped($primary);
	$cluster->start_node($primary);
	$cluster->wait_until('the cluster is no longer paused',
		sub { grep { defined $cluster->ask($_, 'SELECT pgraft_resume()') } $cluster->ids });
	$cluster->wait_primary;
	$cluster->wait_stable(repair => 1);
	return;
}

sub removed
{
	my $primary = $cluster->wait_primary;
	my ($removed, $other) = grep { $_ != $primary } $cluster->ids;

	# a leader that stands still would cost the primary its lease
	($removed, $other) = ($other, $removed) if $cluster->wait_leader == $removed;
	my $node = $cluster->node($primary);
	my $worker = $cluster->worker_pid($removed, 'pgraft consensus');

	$cluster->query($primary, "CREATE ROLE pgraft_node$removed LOGIN REPLICATION");
	kill('STOP', $worker) == 1 or die 'could not stop the worker';
	command_ok([ 'pgraftctl', 'remove', '--yes', '-h', $node->host, '-p', $node->port, $removed ], 'a member is removed');
	is($cluster->query($primary, "SELECT count(*) FROM pg_roles WHERE rolname = 'pgraft_node$removed'"), 0, 'the login role of the removed member is dropped');
	for my $id ($primary, $other)
	{
		$cluster->wait_ok("server $id keeps no WAL for the removed member",
			sub { ($cluster->ask($id, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_node$removed'") // 1) == 0 });
	}
	eventually(sub { slurp_file($node->logfile) }, qr/pgraft terminates walsender \d+: member $removed is no longer in the cluster/,
		'the primary ends the connection of a member that does not know of its removal');
	kill('CONT', $worker);
	$cluster->wait_until('the removed server says so',
		sub { ($cluster->ask($removed, "SELECT detail || hint FROM pgraft_health WHERE check_name = 'own server' AND status = 'critical'") // '')
			=~ /removed from the cluster.*pgraftctl join/ });
	$cluster->wait_until('the removed server receives no WAL',
		sub { ($cluster->ask($removed, "SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") // -1) == 0 });
	eventually(sub { $cluster->ask($primary, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$removed'") }, 0, 'the removed member no longer follows');
	$cluster->query($primary, "INSERT INTO writes VALUES ('without it', 1)");
	return;
}
