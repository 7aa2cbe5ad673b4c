# Copyright (c) 2026, pgraft contributors

# "pgraftctl prepare-stop" switches over from a primary, within its time limit, and not while the cluster is
# paused or shuts down.  test/apply/planned.sh has the same under systemd.

use strict;
use warnings FATAL => 'all';

use IPC::Run ();
use PgraftCtl;
use PostgreSQL::Test::Utils qw(slurp_file);
use Test::More;

set_up('prepare_stop');
$cluster->expect_failovers(switchover => 2);
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
refused(prepare(1), 1, qr/no other member can take over/, 'a single member');
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/streams from the primary/, "join of member $_") for 2, 3;
$cluster->wait_stable;

succeeds(prepare(2), qr/not the primary/, 'a standby');

my ($postmaster) = slurp_file("$data{2}/postmaster.pid") =~ /^(\d+)/;
my $said = '';
kill('STOP', $postmaster);
my $command = IPC::Run::start([ 'pgraftctl', @{ prepare(2) } ], '>&', \$said);
$cluster->wait_until('the first poll has failed', sub { $command->pump_nb; $said =~ /role/ });
kill('CONT', $postmaster);
$command->finish;
like($said, qr/waiting for the server to report its role.*not the primary/s, 'a silent server is asked again');
$cluster->wait_stable;

$cluster->query(1, 'SELECT pgraft_pause()');
succeeds(prepare(1), qr/is paused/, 'a paused cluster');
$cluster->query(1, 'SELECT pgraft_resume()');

my $lock = $cluster->query(1, "SELECT pgraft_lock('pgraft/stopping/3', 'test', '10min')");
refused(prepare(1, '--timeout', 5), 1, qr/gave up waiting/, 'another member is about to stop');
is($cluster->query(1, 'SELECT primary_id, epoch FROM pg_stat_pgraft_ha'), '1|1', 'no switchover has begun meanwhile');
$cluster->query(1, "SELECT pgraft_release($lock)");

hand_over(1);
$cluster->start(1);
my $old = $cluster->wait_stable;
is($cluster->query(1, "SELECT cause FROM pgraft_history WHERE epoch = 2"), 'switchover', 'the old primary follows without a repair');

# The machines shut down one after the other.
my $new = hand_over($old);
refused(prepare($new), 1, qr/no majority without it/, 'the next primary is stopped too');
is($cluster->query($new, 'SELECT primary_id, epoch FROM pg_stat_pgraft_ha'), "$new|3", 'the primary is not passed on');
succeeds(prepare($old), qr/Nothing to do/, 'a stopped server');
done_testing();

sub prepare { my ($id, @options) = @_; return [ 'prepare-stop', '-D', $data{$id}, @options ]; }

# Stops the primary as its service would, and returns its successor.
sub hand_over
{
	my ($id) = @_;

	succeeds(prepare($id), qr/^Done: member [^$id] is the primary/m, "the primary $id");
	is($cluster->query($id, "SELECT count(*) FROM pgraft_leases WHERE 'pgraft/stopping/$id' = ANY (keys) AND ttl > '10s'"),
		1, 'it is still known to be stopping');
	$cluster->stop($id);
	return $cluster->wait_primary;
}
