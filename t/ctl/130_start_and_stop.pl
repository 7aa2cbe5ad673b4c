# Copyright (c) 2026, pgraft contributors

# pgraftctl start and stop, without and with a supervisor, and the database that init creates.

use strict;
use warnings FATAL => 'all';

use Fcntl qw(:flock);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('start');
$cluster->expect_failovers(crash => 'any');
my @server = ('-D', $data{1});

sub runs { return -e "$data{1}/postmaster.pid"; }

delete @ENV{ grep { /^(LANG|LC_)/ } keys %ENV };
append_to_file("$directory/password", "\xEF\xBB\xBFsecret\r\n");
refused([ 'init', member_options(1), '--locale', 'nowhere' ], 1, qr/invalid locale name.*error: /s, 'init with a wrong locale');
succeeds([ 'init', member_options(1), '--data-checksums', '--password-file', "$directory/password" ], qr/Member 1/, 'init without LANG');
is($cluster->query(1, q{SELECT current_setting('server_encoding') || ' ' || current_setting('data_checksums')}),
	'UTF8 on', 'the database has UTF8 and checksums');
like(slurp_file("$data{1}.superuser.pgpass"), qr/:secret$/, 'the password has no byte order mark and no CR');
succeeds([ 'list', '-d', $cluster->connection(1), 'pgraft' ], qr/node1/, 'list with the name of the cluster');
refused([ 'list', '-d', $cluster->connection(1), 'other' ], 1, qr/cluster "pgraft", not to "other"/, 'list with another name');

refused([ $_, '-D', $directory ], 1, qr/is not a data directory/, "$_ without data") for qw(start stop);
succeeds([ 'start', @server ], qr/already running/, 'start of a running server');
succeeds([ 'stop', @server, '--timeout', '1.5min' ], qr/is stopped/, 'stop');
ok(!runs(), 'stop has waited for the server');
succeeds([ 'stop', @server ], qr/is stopped/, 'stop of a stopped server');

open(my $lock, '<', "$data{1}.lock") or die "could not open the lock: $!";
flock($lock, LOCK_EX) or die "could not take the lock: $!";
refused([ $_, @server ], 1, qr/is working on/, "$_ during a repair") for qw(start stop);
close($lock);
append_to_file("$data{1}/start.conf", "# auto\ndisabled\n");
refused([ 'start', @server ], 1, qr/is disabled/, 'start of a disabled cluster');
chmod(0, "$data{1}/start.conf") or die "could not change the mode: $!";
refused([ 'start', @server ], 1, qr/could not open file ".*start\.conf"/, 'start with an unreadable start.conf');
unlink("$data{1}/start.conf");
my $unlogged = "$data{1}/base/pgsql_tmp.pgraft";
append_to_file($unlogged, "1\n");
chmod(0, $unlogged) or die "could not change the mode: $!";
refused([ 'start', @server ], 1, qr{could not open file "base/pgsql_tmp.pgraft"}, 'start with an unreadable list of unlogged tables');
unlink($unlogged);
for my $case ([ "work_mem = 'much'", qr/invalid value for parameter "work_mem"/ ],
	[ "logging_collector = on\nhba_file = 'nowhere'", qr/could not open .*nowhere/ ])
{
	append_to_file("$data{1}/postgresql.auto.conf", "$case->[0]\n");
	refused([ 'start', @server ], 1, qr/could not start the server(?:(?!ready to accept).)*$case->[1]/s, 'a failed start shows its own log');
	truncate("$data{1}/postgresql.auto.conf", 0) or die "could not truncate postgresql.auto.conf: $!";
}
append_to_file("$data{1}/postgresql.auto.conf", "session_preload_libraries = '$ENV{PGRAFT_PRELOAD}/pgraft_fatal_login.so'\n");
refused([ 'start', @server ], 1, qr/has started, but stopped again.*The server has logged/s, 'start of a server that dies after it accepts connections');
$cluster->wait_until('that server has exited', sub { !runs() });
truncate("$data{1}/postgresql.auto.conf", 0) or die "could not truncate postgresql.auto.conf: $!";
system_or_bail('cp', '-a', $data{1}, "$directory/copy");
append_to_file("$directory/copy/postgresql.conf", "data_directory = '$data{1}'\n");
refused([ $_, '-D', "$directory/copy" ], 1, qr/belongs to the data directory ".*\/data1"/, "$_ of a copy with the original's configuration") for qw(start run);
ok(!runs(), 'the original server stays stopped after a command on its copy');
succeeds([ 'start', @server ], qr/is running/, 'start');
ok(runs(), 'start has waited for the server');

$cluster->start_run(1);
$cluster->wait_until('the supervisor has the server', sub { -e $cluster->run_log(1) && $cluster->said(1) =~ /taking over/ });
succeeds([ 'stop', @server ], qr/Stopping "pgraftctl run".*is stopped/s, 'stop under a supervisor');
$cluster->wait_until('the supervisor has exited', sub { !$cluster->supervised(1) });
ok(!runs(), 'a supervised server stays stopped after stop');

sub port_in_use { return (split(/\n/, slurp_file("$data{1}/postmaster.pid")))[3]; }

my $settings = slurp_file("$data{1}/pgraft.conf") =~ s/^port = .*\n//mr;
unlink("$data{1}/pgraft.conf");
append_to_file("$data{1}/pgraft.conf", $settings);
append_to_file("$data{1}.leave", "standby\n");
refused([ $_, @server ], 1, qr/has begun to leave.*leave -D/s, "$_ after an interrupted leave") for qw(start run rejoin);
unlink("$data{1}.leave");
$ENV{PGPORT} = $port{1};
succeeds([ 'start', @server ], qr/is running/, 'start of a server whose files name no port');
is(port_in_use(), $port{1}, 'PGPORT chooses the port of a server whose files name none');
delete $ENV{PGPORT};
$cluster->wait_until('the server is the primary', sub { (($cluster->try_query(1, 'SELECT pgraft_is_primary()'))[1] // '') eq 't' });

append_to_file("$data{1}.leave", 'stand');
refused([ 'leave', @server, '--yes' ], 1, qr/journal .*\.leave" is damaged at line 1/, 'leave with a damaged journal');
ok(-e "$data{1}/pgraft.conf", 'the server is still a member after a refused leave');
unlink("$data{1}.leave");
succeeds([ 'leave', @server, '--yes' ], qr/is now an ordinary PostgreSQL/, 'leave without PGPORT');
is(port_in_use(), $port{1}, 'the restarted server keeps its port');
done_testing();
