# Copyright (c) 2026, pgraft contributors

# "pgraftctl run" takes over a running server: after "init" and "join", after its own
# SIGKILL, and after a manual "pg_ctl restart".  It kills a frozen primary that was
# replaced, so that the clients can continue elsewhere.  It does not kill a primary that
# is only silent.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::UNIX;
use PgraftCtl qw(:DEFAULT %run);
use PgraftSystem qw(children);
use PostgreSQL::Test::Utils;
use Socket qw(SOCK_DGRAM);
use Test::More;
use Time::HiRes qw(time);

set_up('takes_over');
$cluster->expect_failovers(silent => 1);
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', $from ], qr/Member $id/, "join of member $id");
}
$cluster->query(1, 'CREATE TABLE t (n int)');
$cluster->wait_stable;

# ----------------------------------------------------------------
# servers that run
# ----------------------------------------------------------------

my %first = map { $_ => $cluster->postmaster($_) } 1 .. 3;
my $notify = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => "$sockets/notify") or die "no socket: $!";
$cluster->start_run(1, NOTIFY_SOCKET => "$sockets/notify");
$cluster->start_run($_) for 2, 3;
$cluster->wait_until("server $_ is taken over", sub { $cluster->said($_) =~ /taking over the server in / }) for 1 .. 3;
IO::Select->new($notify)->can_read(30) or die 'systemd was told nothing';
$notify->recv(my $text, 1024);
is($text, 'READY=1', 'systemd is told that the server is ready');
refused([ 'run', '-D', $data{2} ], 1, qr/another "pgraftctl run".*is working on/, 'a second supervisor');
append_to_file("$data{2}/postgresql.auto.conf", "log_min_duration_statement = 12345\n");
kill('HUP', $run{2});
$cluster->wait_until('SIGHUP is passed on to the server', sub { ($cluster->ask(2, 'SHOW log_min_duration_statement') // '') eq '12345ms' });

kill('KILL', $run{3});
waitpid($run{3}, 0);
$cluster->start_run(3);
my $third = $first{3};
$cluster->wait_until('another supervisor takes the server over', sub { (() = $cluster->said(3) =~ /taking over the server in ".*data3", process $third\b/g) == 2 });
is_deeply({ map { $_ => $cluster->postmaster($_) } 1 .. 3 }, \%first, 'no server was restarted');

is(system("pg_ctl restart -s -w -D $data{2} -l $data{2}.log"), 0, 'pg_ctl restarts a supervised server');
my $second = $cluster->postmaster(2);
isnt($second, $first{2}, 'the restarted server has another postmaster');
$cluster->wait_until('the restarted server is taken over', sub { $cluster->said(2) =~ /taking over the server in ".*data2", process $second\b/ });
for my $id (2, 3)
{
	my $killed = $cluster->postmaster($id);

	kill('KILL', $killed);
	$cluster->wait_ok("server $id, which was taken over, is restarted after a kill", sub { ($cluster->postmaster($id) // $killed) != $killed && $cluster->ask($id, 'SELECT 1') });
}
$cluster->wait_stable;
$cluster->stop_run(3, 'TERM');
$cluster->start_run(3);
my $primary = $cluster->wait_stable;

# ----------------------------------------------------------------
# silent, and not replaced
# ----------------------------------------------------------------

$cluster->set_timers(failover => 0);
$cluster->query($primary, 'SELECT pgraft_pause()');
$cluster->wait_until('all know of the pause', sub { !grep { $cluster->query($_, 'SELECT paused FROM pg_stat_pgraft_ha') ne 't' } 1 .. 3 });
my $silent = $cluster->postmaster($primary);
my @frozen = ($silent, children($silent));
kill('STOP', @frozen);
my $asked = () = $cluster->said($primary) =~ /it does not answer/g;
$cluster->wait_until('the supervisor has no answer', sub { (() = $cluster->said($primary) =~ /it does not answer/g) > $asked });
kill('CONT', @frozen);
$cluster->wait_until('the silent primary works again', sub { ($cluster->ask($primary, 'SELECT pgraft_is_primary()') // '') eq 't' });
is($cluster->postmaster($primary), $silent, 'a silent primary that was not replaced is not killed');
$cluster->set_timers(failover => 'never');
$cluster->query($primary, 'SELECT pgraft_resume()');
$primary = $cluster->wait_stable;

# ----------------------------------------------------------------
# silent, and replaced
# ----------------------------------------------------------------

my $input = "SELECT 'connected';\n";
my $client = IPC::Run::start([ 'psql', '-XAtq', '-d', "$from port=$port{$primary} dbname=postgres" ], '<', \$input, '>', \my $said, '2>', \my $error);
$client->pump until $said =~ /connected/;
$cluster->silence_primary('freeze_all');
my $since = time();
my $new = $cluster->wait_primary(not => $primary);
$input .= "INSERT INTO t VALUES (1);\n";
$client->pump_nb;
$cluster->wait_ok('the client of a frozen primary loses its connection', sub { $client->pump_nb; $error =~ /closed the connection|connection to server was lost|could not receive/ });
note(sprintf 'after %.1f s', time() - $since);
$client->kill_kill;
like($cluster->said($primary), qr/does not answer and was replaced as the primary, killing it/, 'the supervisor reports that it kills the frozen primary');
delete $cluster->{frozen}{$primary};
$cluster->wait_ok('the frozen server becomes a standby', sub { $cluster->wait_stable(primary => $new) });
$cluster->stop_run($_, 'TERM') for grep({ $_ != $new } 1 .. 3), $new;
done_testing();
