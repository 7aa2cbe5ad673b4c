# Copyright (c) 2026, pgraft contributors

# pgraftctl restart and reinit reach each member from any other one.  A rolling restart
# loses no row that a client was told to have.  A broken standby gets a new copy of the
# data.  HTTP clients can ask a server for the same.

use strict;
use warnings FATAL => 'all';

use List::Util qw(any);
use PgraftCtl qw(:DEFAULT %run);
use PgraftEventually;
use PgraftWriter;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $login = 'admin:a secret';

set_up('restart');
$cluster->expect_failovers(crash => 'any', switchover => 'any');
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');

# The tools and the servers inherit it, but members must log in with their own passwords.
($ENV{PGPASSWORD}) = slurp_file("$data{1}.superuser.pgpass") =~ /([^:\n]+)$/;
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/streams from the primary/, "join of member $_") for 2, 3;
$cluster->query(1, 'CREATE TABLE writes (name text, value bigint)');
$cluster->query(1, 'CREATE TABLE kept AS SELECT generate_series(1, 100)');
$cluster->query(1, 'VACUUM kept');
$cluster->wait_stable;

usage();
just_started();
busy_worker();
edit_during_reload();
rolling();
supervised();
broken_standby();
idle_primary();
by_http();
maintenance();
silent_standby();
last_of_majority();
no_primary();
done_testing();

# A server that has just started, such as the old primary after a switchover, knows no members for a moment.
sub just_started
{
	my $primary = $cluster->wait_stable;

	$cluster->query($primary, q{CREATE SEQUENCE looks; ALTER FUNCTION pgraft_ha_member_list RENAME TO known_members;
		CREATE FUNCTION pgraft_ha_member_list() RETURNS SETOF pgraft_ha_member_list_row LANGUAGE sql
		AS $$SELECT * FROM public.known_members() WHERE (SELECT nextval('public.looks')) > 2$$});
	succeeds([ 'restart', '--yes', '--rolling', '--pending', at($primary) ], qr/^Done/m, 'restart through a server that has just started');
	$cluster->query($primary, 'ALTER SEQUENCE looks RESTART');
	succeeds([ 'config', 'show', at($primary), 'work_mem' ], qr/work_mem/, 'config show through that server');
	$cluster->query($primary, 'DROP FUNCTION pgraft_ha_member_list; ALTER FUNCTION known_members RENAME TO pgraft_ha_member_list');
	return;
}

# A rolling restart must not skip a member whose HA worker has not read the new settings yet.
sub busy_worker
{
	my ($id) = standbys();
	my $present = $cluster->query($id, 'SHOW max_files_per_process');
	my $answer = sub {
		my ($via) = @_;

		return $cluster->wait_until("member $id answers", sub { $cluster->ask($via, "SELECT pending_restart FROM pgraft_node_task($id)") });
	};

	$cluster->suspend($id, $cluster->worker_pid($id, 'pgraft ha'));
	for my $step ([ $present + 1, 't', 'new' ], [ $present, 'f', 'withdrawn' ])
	{
		my ($value, $pending, $kind) = @$step;

		$cluster->query($id, $_) for "ALTER SYSTEM SET max_files_per_process = $value", 'SELECT pg_reload_conf()';
		$cluster->wait_until('sessions have read the change',
			sub { $cluster->query($id, 'SELECT bool_or(pending_restart) FROM pg_settings') eq $pending });

		# like pgraftctl, which first asks whether the member works
		$answer->($id);
		is($answer->($_), $pending, "member $_ knows of a $kind change while the HA worker of member $id is busy") for 1 .. 3;
	}
	$cluster->thaw($id);
	$cluster->wait_stable;
	return;
}

# If a file is edited during a reload, only some processes read the new text.  Here the consensus worker alone does.
sub edit_during_reload
{
	my ($id) = standbys();
	my $present = $cluster->query($id, 'SHOW max_files_per_process');

	$cluster->query($id, $_) for 'ALTER SYSTEM SET max_files_per_process = ' . ($present + 1), 'SELECT pg_reload_conf()';
	$cluster->wait_until("member $id reports a pending restart", sub { $cluster->query(1, 'SHOW pgraft.pending_restarts') eq $id });
	$cluster->query($id, "ALTER SYSTEM SET max_files_per_process = $present");
	kill('HUP', $cluster->worker_pid($id));
	$cluster->wait_until('the worker has read the edit', sub { ($cluster->ask($id, "SELECT pending_restart FROM pgraft_node_task($id)") // '') eq 'f' });
	succeeds([ 'restart', '--yes', '--rolling', '--pending', at(1) ], qr/^Done/m, 'restart after an edit during a reload');
	$cluster->query($id, 'SELECT pg_reload_conf()');
	return;
}

sub usage
{
	refused([ 'restart', '--yes', at(2) ], 2, qr/wrong number of arguments: "pgraftctl restart ID"/, 'restart of nobody');
	refused([ 'restart', '--yes', '--pending', at(2), 3 ], 2, qr/--pending needs --rolling/, 'restart --pending of one member');
	refused([ 'restart', '--yes', '--rolling', at(2), 3 ], 2, qr/cannot be used together/, 'restart --rolling of one member');
	refused([ 'restart', '--yes', at(2), 'node1' ], 1, qr/member 1 is the primary.*--rolling/s, 'restart of the primary');
	refused([ 'reinit', '--yes', at(2), 1 ], 1, qr/member 1 is the primary/, 'reinit of the primary');
	refused([ 'reinit', at(2), 3 ], 1, qr/replaces all data.*Use --yes/s, 'reinit without a confirmation');
	return;
}

# Only a restart opens the port of the HTTP service.  Server 2 runs with arguments of its own.
sub rolling
{
	my $password_file = PostgreSQL::Test::Utils::tempdir() . '/http_password';

	append_to_file($password_file, "$login\n");
	chmod(0600, $password_file);
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{2}, '-l', "$directory/own.log", '-o', '-c work_mem=5432kB');
	$cluster->wait_stable(primary => 1);
	append_to_file("$data{$_}/pgraft.conf", "pgraft.http_port = @{[ $cluster->http_port($_) ]}\npgraft.http_password_file = '$password_file'\n") for 1 .. 3;
	$cluster->query($_, 'SELECT pg_reload_conf()') for 1 .. 3;
	$cluster->wait_until("server $_ knows that a setting waits", sub { ($cluster->ask(1, "SELECT pending_restart FROM pgraft_node_task($_)") // '') eq 't' })
	  for 1 .. 3;
	$cluster->wait_until('list marks all members', sub { (pgraftctl('list', at(3)))[1] =~ /Pending restart(?:.*\| \* ){3}/s });

	my %before = map { $_ => $cluster->postmaster($_) } 1 .. 3;
	my $writer = PgraftWriter->new(
		program => $ENV{PGRAFT_WRITER},
		file => PostgreSQL::Test::Utils::tempdir() . '/writes',
		prefix => 'w',
		options => [ '--table', 'writes', '--connect-timeout', 200, '--answer-timeout', 5000, '--pause', 3 ],
		servers => [ map { [ $_, $cluster->connection($_) . ' target_session_attrs=read-write' ] } 1 .. 3 ]);
	$cluster->wait_until('rows are written', sub { $writer->acknowledged > 10 });
	my ($status, $said, $error) = pgraftctl('restart', '--rolling', '--pending', '--yes', at(3));
	unlike((pgraftctl('list', at(3)))[1], qr/Pending restart/, 'no restart is shown as pending when the command has ended');
	my $count = $writer->acknowledged;
	$cluster->wait_until('rows are written after the restart', sub { $writer->acknowledged > $count + 10 });
	my @record = $writer->stop;

	is($status, 0, 'a rolling restart exits with code 0') or diag($error);
	like($said, qr/\ARestarting member 2 .*Restarting member 3 .*\nMember [23] is now the primary.*Restarting member 1 .*Done: there are no more members to restart/s,
		'the standbys are restarted first, and the primary after a switchover') or diag($said);
	is_deeply([ grep { $cluster->postmaster($_) == $before{$_} } 1 .. 3 ], [], 'each server was restarted');
	$cluster->wait_until('list marks no member', sub { (pgraftctl('list', at(3)))[1] =~ /\A(?!.*Pending restart).*Leader/s });
	is($cluster->query(2, 'SHOW work_mem'), '5432kB', 'a server keeps the arguments that it was started with');
	like(slurp_file("$directory/own.log"), qr/ready to accept.*ready to accept/s, 'a restarted server keeps its log file');

	my %found = map { $_ => 1 } split /\n/, $cluster->query($cluster->wait_primary, 'SELECT name FROM writes');
	my %outcomes;
	$outcomes{"$_->{outcome} $_->{state}"}++ for @record;
	is(scalar(grep { $_->{outcome} eq 'ack' && !$found{ $_->{name} } } @record), 0, 'no acknowledged row is lost');
	note("answers to the writer: " . join(', ', map { "$_: $outcomes{$_}" } sort keys %outcomes));
	cmp_ok(scalar(grep { $_->{outcome} eq 'unknown' } @record), '<=', 1, 'only the switchover can leave a row of unknown outcome');

	%before = map { $_ => $cluster->postmaster($_) } 1 .. 3;
	succeeds([ 'restart', '--rolling', '--pending', '--yes', at(1) ], qr/(Member [123] needs no restart\.\n){3}Done/, 'a second rolling restart with --pending');
	is_deeply({ map { $_ => $cluster->postmaster($_) } 1 .. 3 }, \%before, 'no server was restarted without need');
	return;
}

# Its supervisor restarts the server, and does not take that for a crash.
sub supervised
{
	my ($id) = standbys();

	$cluster->start_run($id);
	$cluster->wait_until('the supervisor looks after the server', sub { $cluster->said($id) =~ /taking over/ });
	my $before = $cluster->postmaster($id);
	my $begin = time();
	succeeds([ 'restart', '--yes', at($id), "node$id" ], qr/^Done: member $id was restarted/, 'restart of a server with a supervisor, which we are connected to');
	note(sprintf 'that took %.1f s', time() - $begin);
	isnt($cluster->postmaster($id), $before, 'the supervised server was restarted');
	like($cluster->said($id), qr/requested the task "restart".*starting the server/s, 'the supervisor has performed the restart');
	unlike($cluster->said($id), qr/not running, trying again/, 'the supervisor does not report a requested restart as a crash');
	succeeds([ 'reinit', '--yes', at($cluster->wait_primary), $id ], qr/^Done: member $id has a new copy/, 'reinit of a server with a supervisor');
	like($cluster->said($id), qr/task "reinit".*Cloning/s, 'the supervisor copies the data');
	$cluster->stop_run($id, 'TERM');
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{$id}, '-l', "$data{$id}.log");
	$cluster->wait_stable;
	return;
}

# The lost table is one that no WAL changes any more: replay would notice its absence.
sub broken_standby
{
	my ($id) = standbys();
	my $primary = $cluster->wait_primary;
	my $file = $cluster->query($id, "SELECT pg_relation_filepath('kept')");

	$cluster->query($primary, 'CHECKPOINT');
	$cluster->wait_stable(primary => $primary, standbys => [$id]);
	$cluster->query($id, 'CHECKPOINT');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$id});
	unlink("$data{$id}/$file") or die "could not remove the file of a table: $!";
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{$id}, '-l', "$data{$id}.log");
	$cluster->wait_stable(primary => $primary, standbys => [$id]);
	is($cluster->ask($id, 'SELECT count(*) FROM kept'), undef, 'a standby has lost a table');
	succeeds([ 'reinit', '--yes', at($primary), "node$id" ], qr/^Done: member $id has a new copy/, 'reinit of a broken standby');
	is($cluster->query($id, 'SELECT count(*) FROM kept'), 100, 'the standby has all rows again');
	return;
}

# The WAL ends with a segment, as after a base backup, so the primary has nothing to send.
sub idle_primary
{
	my ($id) = standbys();
	my $primary = $cluster->wait_primary;
	my $is_ready = sub {
		my $end = $cluster->query($primary, 'SELECT pg_current_wal_lsn() FROM pg_switch_wal()');

		$cluster->wait_stable(primary => $primary, standbys => [$id]);
		system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{$id}, '-l', "$data{$id}.log");
		$cluster->wait_until('the standby is ready', sub { $cluster->status_of($id, '/readiness') == 200 });
		return $cluster->query($primary, 'SELECT pg_current_wal_lsn()') eq $end;
	};

	# PostgreSQL writes a record of its own now and then
	ok((any { $is_ready->() } 1 .. 5), 'a standby of an idle primary becomes ready without new WAL');
	return;
}

sub by_http
{
	my ($id) = standbys();
	my $primary = $cluster->wait_primary;
	my $before = $cluster->postmaster($id);
	my $ask = sub { my $answer = $cluster->http(shift, shift, method => 'POST', login => $login, seconds => 60, @_); return "$answer->{status} $answer->{text}"; };

	is($cluster->http($id, '/restart', method => 'POST')->{status}, 401, 'nobody restarts a server without a password');
	like($ask->($primary, '/restart', body => '{}'), qr/^503 member $primary is the primary/, 'POST /restart of the primary');
	like($ask->($id, '/restart', body => '{"role": "replica"}'), qr/^202 it has begun/, 'POST /restart of a standby');
	$cluster->wait_until('the standby was restarted', sub { ($cluster->postmaster($id) // $before) != $before && defined $cluster->ask($id, 'SELECT 1') });
	$cluster->wait_stable(primary => $primary, standbys => [$id]);
	$cluster->wait_until('the restart is recorded as done', sub { ($cluster->ask($primary, "SELECT state FROM pgraft_node_task($id)") // '') eq 'done' });
	my $answer;
	$cluster->wait_until('the restarted standby has heard all members', sub { ($answer = $ask->($id, '/reinitialize')) !~ /^503 .* is needed/ });
	is($answer, "200 reinitialize started\n", 'POST /reinitialize of a standby');
	$cluster->wait_ok('the standby has a new copy', sub { ($cluster->ask($primary, "SELECT works AND kind = 'reinit' AND state = 'done' FROM pgraft_node_task($id)") // '') eq 't' });
	return;
}

# Of the two standbys, the one that a switchover would not choose otherwise.
sub maintenance
{
	my ($id, $other) = standbys();
	my $primary = $cluster->wait_primary;
	my $counts = sub { return $cluster->ask($primary, "SELECT synchronous FROM pgraft_ha_member_list() WHERE node_id = $id") // ''; };

	refused([ 'maintenance', at($id), $id ], 2, qr/maintenance ID on\|off/, 'maintenance without on or off');
	like(($cluster->try_query($id, "SELECT pgraft_maintain_node($primary, true)"))[2], qr/member $primary is the primary/, 'the SQL function refuses the primary');
	is($cluster->status_of($id, '/replica', method => 'HEAD'), 200, 'load balancers send readers before the maintenance');
	succeeds([ 'maintenance', at($other), "node$id", 'on' ], qr/^Member $id is in maintenance until "pgraftctl maintenance $id off/, 'maintenance on');
	$cluster->wait_until('commits do not wait for the member', sub { $counts->() eq 'f' });
	eventually(sub { $cluster->status_of($id, '/replica', method => 'HEAD') }, 503, 'load balancers send no readers to a member in maintenance');
	is($cluster->status_of($other, '/replica'), 200, 'load balancers still send readers to the standby that is not in maintenance');
	$cluster->wait_until('all members show it', sub { ($cluster->ask($other, "SELECT detail FROM pgraft_health WHERE check_name = 'maintenance'") // '') =~ /node$id is in maintenance/ });
	refused([ 'switchover', '--yes', at($primary), $id ], 1, qr/is in maintenance/, 'switchover to a member in maintenance');
	succeeds([ 'maintenance', at($other), $other, 'on' ], qr/is in maintenance/, 'maintenance of both standbys');
	refused([ 'switchover', '--yes', at($primary) ], 1, qr/each standby is delayed, in maintenance/, 'switchover without a candidate');
	succeeds([ 'maintenance', at($other), $other, 'off' ], qr/has ended/, 'one standby returns');
	succeeds([ 'switchover', '--yes', at($primary) ], qr/member $other is the primary/, 'a switchover chooses another member');
	succeeds([ 'maintenance', at($id), $id, 'off' ], qr/^The maintenance of member $id has ended/, 'maintenance off');
	$cluster->wait_stable(primary => $other, standbys => [$id]);
	eventually(sub { $cluster->status_of($id, '/replica') }, 200, 'readers come back after the maintenance');

	# A member announces at most one change per second, so the cluster learns of one of these two late.
	succeeds([ 'maintenance', at($other), $id, 'on' ], qr/is in maintenance/, 'a short maintenance begins');
	refused([ 'switchover', '--yes', at($other), $id ], 1, qr/is in maintenance/, 'switchover right after "maintenance on"');
	succeeds([ 'maintenance', at($other), $id, 'off' ], qr/has ended/, 'the short maintenance ends');
	succeeds([ 'switchover', '--yes', at($other), $id ], qr/member $id is the primary/, 'switchover right after "maintenance off"');
	return;
}

# The new connection of a restarted member needs the slot that the old one holds.
sub silent_standby
{
	my ($id) = standbys();
	my $primary = $cluster->wait_primary;
	my $sender = $cluster->query($primary, "SELECT pid FROM pg_stat_replication WHERE application_name = 'node$id'");
	my $receiver = $cluster->query($id, 'SELECT pid FROM pg_stat_wal_receiver');
	my $before = '';

	kill('STOP', $receiver);
	$cluster->wait_until('the socket is full',
		sub {
			$cluster->query($primary, "SELECT pg_logical_emit_message(true, 'fill', repeat('x', 4000000))");
			my $last = $before;
			return ($before = $cluster->query($primary, "SELECT sent_lsn FROM pg_stat_replication WHERE pid = $sender")) eq $last;
		});
	is($cluster->ask($primary, "SELECT pg_terminate_backend($sender, 20000)"), 't', 'a walsender ends although its member reads nothing');
	kill('CONT', $receiver);
	return;
}

sub last_of_majority
{
	my $primary = $cluster->wait_stable;
	my ($id, $other) = standbys();

	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$other});
	$cluster->wait_until('the primary misses the member',
		sub { ($cluster->ask($primary, "SELECT state = 'unreachable' AND NOT synchronous FROM pgraft_ha_members() WHERE node_id = $other") // '') eq 't' });
	refused([ $_, '--yes', at($primary), $id ], 1, qr/member $id is needed/, "$_ while another member is missing") for qw(reinit restart);
	succeeds([ 'rejoin', '--yes', '--force', '-D', $data{$other}, '--from', "host=127.0.0.1 port=$port{$primary} user=$user" ],
		qr/^Done/m, 'rejoin as the superuser, with the password from the environment');
	return;
}

# What the last server has may be all that there is.
sub no_primary
{
	my $primary = $cluster->wait_stable;
	my ($id, $other) = standbys();

	succeeds([ 'pause', at($id) ], qr/Paused/, 'pause');
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$primary});
	$cluster->wait_until('the others miss the primary', sub { ($cluster->ask($id, "SELECT state FROM pgraft_ha_members() WHERE node_id = $primary") // '') eq 'unreachable' });
	$cluster->eventually_is($id, "SELECT count(*) FROM pg_stat_pgraft_ha_members WHERE state = 'unknown'", 0, 'the view keeps "unknown" for a lost majority, as the preStop hook expects');
	for my $command ('status', 'list')
	{
		like((pgraftctl($command, at($id)))[1], qr/\| node$_ +(\|[^|]+){2}\| unknown /, "without a primary, $command does not show member $_ as streaming") for $id, $other;
	}
	refused([ 'reinit', '--yes', at($id), $other ], 1, qr/no primary whose data member $other could copy/, 'reinit without a primary');
	refused([ 'restart', '--yes', '--force', at($id), $primary ], 1, qr/does not answer/, 'restart of a server that does not run');

	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$other});
	$cluster->wait_until('the member has no leader', sub { ($cluster->ask($id, 'SELECT pgraft_get_leader() IS NULL') // '') eq 't' });
	succeeds([ 'maintenance', '--timeout', 8, at($id), $id, 'on' ], qr/is in maintenance/, 'maintenance without a majority');
	return;
}

sub standbys { my $primary = $cluster->wait_stable; return grep { $_ != $primary } 1 .. 3; }
sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }
