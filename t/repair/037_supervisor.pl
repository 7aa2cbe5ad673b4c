# Copyright (c) 2026, pgraft contributors

# pgraftctl run: three servers, each with a supervisor.  Killed postmasters are restarted.
# A primary with WAL that no other server has is rewound, or cloned if a rewind is
# impossible, without an operator.  The test also covers signals, systemd's socket and
# refused calls.  If a server was started with an open standard input and is killed, no
# process stays behind.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::UNIX;
use PgraftCtl qw(:DEFAULT %run);
use PostgreSQL::Test::Utils;
use Socket qw(SOCK_DGRAM);
use Test::More;
use Time::HiRes qw(time);

set_up('run');
$cluster->expect_failovers(crash => 'any', switchover => 'any');
my $reader;

my $notify = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => "$sockets/notify") or die "no socket: $!";
my $notified = '';

$cluster->{meanwhile} = \&notifications;

# ----------------------------------------------------------------
# what is refused
# ----------------------------------------------------------------

refused([ 'run' ], 2, qr/no data directory given/, 'run without a data directory');
refused([ 'run', '-D', $directory ], 1, qr/is not a data directory/, 'run in a directory that is not a data directory');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds(
		[ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->query(1, 'CREATE TABLE t (n int)');
$cluster->wait_stable;

# ----------------------------------------------------------------
# start, signals
# ----------------------------------------------------------------

# initdb makes checksums from 18 on; with them, every server can be rewound
my $checksums = $cluster->query(1, 'SHOW data_checksums') eq 'on';
for my $id (1 .. 3)
{
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$id});
	system_or_bail('pg_checksums', '--disable', '-D', $data{$id}) if $checksums;
	start_server($id);
	$cluster->wait_stable;
}
my $primary = $cluster->wait_stable;
$cluster->wait_until('systemd is told that server 1 is ready', sub { notifications() =~ /READY=1/ });
$cluster->wait_until('systemd is told the role of server 1', sub { notifications() =~ /STATUS=(primary|standby)/ });
refused([ 'run', '-D', $data{2} ], 1, qr/another "pgraftctl run".*is working on/, 'a second supervisor');
refused([ 'rejoin', '--yes', '-D', $data{2} ], 1, qr/That command repairs the server/, 'rejoin while a supervisor runs');

append_to_file("$data{2}/pgraft.conf", "log_min_duration_statement = 12345\nwal_log_hints = off\n");
kill('HUP', $run{2});
$cluster->wait_ok('SIGHUP reloads the server', sub { ($cluster->ask(2, 'SHOW log_min_duration_statement') // '') eq '12345ms' });

$cluster->stop_run(2, 'TERM');
like(control(2), qr/cluster state: +shut down/, 'SIGTERM shut the server down');
$cluster->start_run(2);
$cluster->wait_stable;
$cluster->wait_until('server 2 is started with its settings', sub { ($cluster->ask(2, 'SHOW wal_log_hints') // '') eq 'off' });
$cluster->stop_run(1, 'INT');
like(control(1), qr/cluster state: +shut down/, 'SIGINT shuts the server down');
like(notifications(), qr/STOPPING=1/, 'systemd is told that the server stops');
$primary = $cluster->wait_primary(not => 1);
start_server(1);
$cluster->wait_stable(primary => $primary);

# ----------------------------------------------------------------
# killed
# ----------------------------------------------------------------

my ($standby) = grep { $_ != $primary } 1 .. 3;
my $killed = $cluster->postmaster($standby);
kill('KILL', $killed);
$cluster->wait_until('the killed server is started again', sub { ($cluster->postmaster($standby) // $killed) != $killed });
$cluster->wait_stable(primary => $primary, standbys => [$standby]);

# ----------------------------------------------------------------
# WAL that nobody else has
# ----------------------------------------------------------------

# server 3 can be rewound, server 2 cannot since it writes no hint bits
for my $id (3, 2)
{
	make_primary($id);
	$cluster->wait_stable(primary => $id);
	# if it were back before the others have chosen, it would be the primary again
	kill('STOP', $run{$id});
	diverge($id);
	my $new = $cluster->wait_primary(not => $id);
	kill('CONT', $run{$id});
	is($cluster->query($new, "INSERT INTO t VALUES ($id) RETURNING n"), $id, 'another server is the primary');
	$cluster->wait_until("server $id is a standby of it",
		sub { ($cluster->ask($new, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$id' AND state = 'streaming'") // 0) == 1 });
	$cluster->wait_until('with the same rows', sub { ($cluster->ask($id, 'SELECT max(n) FROM t') // '') eq $cluster->query($new, 'SELECT max(n) FROM t') });
	is($cluster->query($id, "SELECT current_setting('port') || ' ' || current_setting('pgraft.node_id')"), "$port{$id} $id", 'the repaired server keeps its own settings');
	like($cluster->said($id), $id == 3 ? qr/cannot stream from.*Rewinding/s : qr/cannot stream from.*Cloning/s, 'the supervisor reports what it does');
	unlike($cluster->said($id), qr{\d+/\d+ kB \(\d+%\)}, 'the supervisor prints no progress into a log file');
	is_deeply([ glob("$data{$id}/pgsql_tmp*") ], [], 'the repair leaves no temporary files');
}
unlike($cluster->said(3), qr/Cloning/, 'a server that can be rewound is not cloned');

# ----------------------------------------------------------------
# an interrupted rewind, with another member's configuration beside the data
# ----------------------------------------------------------------

$cluster->stop_run(3, 'TERM');
mkdir("$data{3}/pgsql_tmp.rewind") or die "could not make a directory: $!";
rename("$data{3}/$_", "$data{3}/pgsql_tmp.rewind/$_") or die "could not rename: $!" for qw(base global PG_VERSION pg_xact);
append_to_file("$data{3}/pgsql_tmp.rewind/pgraft.conf", slurp_file("$data{1}/pgraft.conf"));
append_to_file("$data{3}.pgraft/rejoin", "begun\n");
$cluster->start_run(3);
$cluster->wait_ok('an interrupted rewind is followed by a clone that keeps the own settings', sub { ($cluster->ask(3, "SELECT current_setting('pgraft.node_id') || ' ' || own_role FROM pg_stat_pgraft_ha") // '') =~ /^3 standby/ });
$cluster->wait_stable(primary => $cluster->wait_primary(not => 3), standbys => [3]);

# ----------------------------------------------------------------
# an open standard input
# ----------------------------------------------------------------

# a standby, which has nothing that others have not
make_primary(2);
$cluster->wait_stable(primary => 2);
$cluster->stop_run(1, 'TERM');
my $input = '';
$reader = IPC::Run::start([ 'postgres', '-D', $data{1} ], '<', \$input, '>&', "$directory/postgres.log");
$cluster->wait_stable(primary => $cluster->wait_primary(not => 1), standbys => [1]);
make_primary(1);
$cluster->wait_stable(primary => 1);
my @receivers = map { $cluster->walreceiver($_) } 2, 3;
kill('STOP', @receivers);
my $writer = IPC::Run::start([ 'psql', '-XAtq', '-d', $cluster->connection(1), '-c', 'INSERT INTO t VALUES (9)' ], '<', \'', '>&', \my $answer);
my $backend = $cluster->wait_until('a commit waits', sub { $cluster->ask(1, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'") });
kill('KILL', $cluster->postmaster(1));
$cluster->wait_ok('a session that waits when its postmaster is killed ends, whatever the standard input of the server is', sub { !kill(0, $backend) });
$writer->finish;
unlike($answer, qr/INSERT/, 'the client of the killed server got no acknowledgement');
kill('CONT', @receivers);
$cluster->stop_run($_, 'TERM') for 2, 3;
$reader->finish;
done_testing();

# ----------------------------------------------------------------
# tools
# ----------------------------------------------------------------

# systemd listens to server 1
sub start_server
{
	my ($id) = @_;

	$cluster->start_run($id, $id == 1 ? (NOTIFY_SOCKET => "$sockets/notify") : ());
	return;
}

sub notifications
{
	my $select = IO::Select->new($notify);

	while ($select->can_read(0))
	{
		$notify->recv(my $text, 1024);
		$notified .= "$text\n";
	}
	return $notified;
}

sub control
{
	my ($id) = @_;

	IPC::Run::run([ 'pg_controldata', $data{$id} ], '>', \my $out);
	return $out;
}

sub make_primary
{
	my ($id) = @_;

	$cluster->wait_until("server $id becomes the primary",
		sub {
			return 1 if ($cluster->ask($id, 'SELECT pgraft_is_primary()') // '') eq 't';
			$cluster->ask($id, "SELECT pgraft_switchover($id)");
			return 0;
		});
	return;
}

# Kills the primary when it has more WAL than standbys got: more than what a
# socket holds for them
sub diverge
{
	my ($id) = @_;
	my @standbys = map { $cluster->walreceiver($_) } grep { $_ != $id } 1 .. 3;

	kill('STOP', @standbys);
	my $competitor = IPC::Run::start([ 'psql', '-XAtq', '-d', $cluster->connection($id), '-c', 'INSERT INTO t SELECT g FROM generate_series(1000, 600000) g' ],
		'<', \'', '>&', \my $ignored);
	$cluster->wait_until('WAL is written that standbys do not have',
		sub { ($cluster->ask($id, 'SELECT min(pg_current_wal_flush_lsn() - flush_lsn) > 24000000 FROM pg_stat_replication') // '') eq 't' });
	kill('KILL', $cluster->postmaster($id));
	kill('CONT', @standbys);
	$competitor->finish;
	return;
}
