# Copyright (c) 2026, pgraft contributors

# "pgraftctl run" takes over a running server: after "init" and "join", after its own
# SIGKILL, and after a manual "pg_ctl restart".  It kills a frozen primary that was
# replaced, so that the clients can continue elsewhere.  It does not kill a primary that
# is only silent.
# Takes 23 s.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::UNIX;
use PgraftCtl qw(:DEFAULT %run start_run stop_run said wait_counting all_follow postmaster);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Socket qw(SOCK_DGRAM);
use Test::More;
use Time::HiRes qw(time);

set_up('takes_over');
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', $from ], qr/Member $id/, "join of member $id");
}
sql(1, 'CREATE TABLE t (n int)');
all_follow();

# ----------------------------------------------------------------
# servers that run
# ----------------------------------------------------------------

my %first = map { $_ => postmaster($_) } 1 .. 3;
my $notify = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => "$sockets/notify") or die "no socket: $!";
start_run(1, NOTIFY_SOCKET => "$sockets/notify");
start_run($_) for 2, 3;
wait_until("server $_ is taken over", sub { said($_) =~ /taking over the server in / }) for 1 .. 3;
IO::Select->new($notify)->can_read(30) or die 'systemd was told nothing';
$notify->recv(my $text, 1024);
is($text, 'READY=1', 'systemd is told that the server is ready');
refused([ 'run', '-D', $data{2} ], 1, qr/another "pgraftctl run".*is working on/, 'a second supervisor');
append_to_file("$data{2}/postgresql.auto.conf", "log_min_duration_statement = 12345\n");
kill('HUP', $run{2});
wait_until('SIGHUP goes on to the server', sub { (ask(2, 'SHOW log_min_duration_statement') // '') eq '12345ms' });

kill('KILL', $run{3});
waitpid($run{3}, 0);
start_run(3);
my $third = $first{3};
wait_until('another supervisor takes the server over', sub { (() = said(3) =~ /taking over the server in ".*data3", process $third\b/g) == 2 });
is_deeply({ map { $_ => postmaster($_) } 1 .. 3 }, \%first, 'no server was restarted');

is(system("pg_ctl restart -s -w -D $data{2} -l $data{2}.log"), 0, 'pg_ctl restarts a supervised server');
my $second = postmaster(2);
isnt($second, $first{2}, 'the restarted server has another postmaster');
wait_until('the restarted server is taken over', sub { said(2) =~ /taking over the server in ".*data2", process $second\b/ });
for my $id (2, 3)
{
	my $killed = postmaster($id);

	kill('KILL', $killed);
	wait_until("server $id is started again", sub { (postmaster($id) // $killed) != $killed && ask($id, 'SELECT 1') });
}
pass('a server that was taken over is restarted after a kill');
all_follow();
stop_run(3, 'TERM');
start_run(3);
my $primary = all_follow();

# ----------------------------------------------------------------
# silent, and not replaced
# ----------------------------------------------------------------

sql($primary, 'SELECT pgraft_pause()');
wait_until('all know of the pause', sub { !grep { sql($_, 'SELECT paused FROM pg_stat_pgraft_ha') ne 't' } 1 .. 3 });
my $silent = postmaster($primary);
my @frozen = ($silent, children($silent));
kill('STOP', @frozen);
my $asked = () = said($primary) =~ /it does not answer/g;
wait_until('the supervisor has no answer', sub { (() = said($primary) =~ /it does not answer/g) > $asked });
kill('CONT', @frozen);
wait_until('the silent primary works again', sub { (ask($primary, 'SELECT pgraft_is_primary()') // '') eq 't' });
is(postmaster($primary), $silent, 'a silent primary that was not replaced is not killed');
sql($primary, 'SELECT pgraft_resume()');
$primary = all_follow();

# ----------------------------------------------------------------
# silent, and replaced
# ----------------------------------------------------------------

my $input = "SELECT 'connected';\n";
my $client = IPC::Run::start([ 'psql', '-XAtq', '-d', "$from port=$port{$primary} dbname=postgres" ], '<', \$input, '>', \my $said, '2>', \my $error);
$client->pump until $said =~ /connected/;
$silent = postmaster($primary);
kill('STOP', $silent, children($silent));
my $since = time();
my $new = wait_primary_but($primary);
$input .= "INSERT INTO t VALUES (1);\n";
$client->pump_nb;
wait_until('the client is freed', sub { $client->pump_nb; $error =~ /closed the connection|connection to server was lost|could not receive/ });
note(sprintf 'after %.1f s', time() - $since);
pass('the client of a frozen primary loses its connection');
$client->kill_kill;
like(said($primary), qr/does not answer and was replaced as the primary, killing it/, 'the supervisor reports that it kills the frozen primary');
wait_counting($new, $primary);
pass('the frozen server becomes a standby');
stop_run($_, 'TERM') for grep({ $_ != $new } 1 .. 3), $new;
done_testing();

sub children
{
	my ($parent) = @_;
	my @children;

	for my $process (glob('/proc/[0-9]*'))
	{
		open(my $in, '<', "$process/stat") or next;
		push @children, $process =~ /(\d+)$/ if (readline($in) // '') =~ /\) \S $parent /;
	}
	return @children;
}

# psql would wait for a frozen server
sub wait_primary_but
{
	my ($frozen) = @_;
	my @others = grep { $_ != $frozen } 1 .. 3;
	return wait_until('there is another primary', sub { (grep { (ask($_, 'SELECT pgraft_is_primary()') // '') eq 't' } @others)[0] });
}
