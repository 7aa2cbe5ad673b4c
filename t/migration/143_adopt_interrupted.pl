# Copyright (c) 2026, pgraft contributors

# "pgraftctl adopt" that is killed at any step leaves an ordinary server, or one whose next
# start makes it a member.  The next call finishes, or "--undo" takes everything back.  If
# the server does not start as a member, the same happens by itself.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

# all steps of an adoption that begins by undoing another one, and more
use constant MOST_STEPS => 40;

set_up('adopt_interrupted');
$cluster->expect_failovers(crash => 'any');
$ENV{PGUSER} = $user;
my @adopt = ('adopt', '-D', $data{1}, '--port', $consensus_port{1}, '--yes');

system_or_bail('initdb', '-D', $data{1}, '-A', 'trust', '--no-sync');
append_to_file("$data{1}/postgresql.conf", "port = $port{1}\nunix_socket_directories = '$sockets'\nlisten_addresses = ''\n");
append_to_file("$data{1}/postgresql.auto.conf", "shared_preload_libraries = 'auto_explain'\nmax_worker_processes = '5'\n");
system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log", '-o', '--max_worker_processes=5 --work_mem=777');
$cluster->query(1, 'CREATE TABLE kept AS SELECT 1 AS n');
my $before = fingerprint();

still_managed();
does_not_start();
killed_and_undone();
killed_until_it_is_a_member();
port_of_the_command_line();
files_of_the_administrator();
edited_after_minimal_wal();
done_testing();

sub port_of_the_command_line
{
	system_or_bail('sed', '-i', '/^port\|^unix_socket/d', "$data{1}/postgresql.conf");
	system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log", '-o', "-p $port{1} -k $sockets --ssl_crl_file=own.crl");
	succeeds([@adopt], qr/is the primary, on port @{[ $port{1} ]}\..*--from 'host=\Q$sockets\E port=@{[ $port{1} ]} /s, 'adopt of a server whose port is an option');
	command_like([ 'postgres', '-D', $data{1}, '-C', 'port' ], qr/^@{[ $port{1} ]}$/, 'a start without options has that port');
	command_like([ 'postgres', '-D', $data{1}, '-C', 'ssl_crl_file' ], qr/^own\.crl$/, 'a start without options has the same TLS files');
	return;
}

sub rewrite
{
	my ($path, $text) = @_;

	unlink($path);
	append_to_file($path, $text);
	return;
}

sub files_of_the_administrator
{
	succeeds([ 'leave', '-D', $data{1}, '--yes' ], qr/is now an ordinary PostgreSQL/, 'leave of a server whose port was an option');
	append_to_file("$data{1}/pgraft.conf", "work_mem = 9MB\n");
	refused([@adopt], 1, qr/pgraft\.conf" exists/, 'adopt beside a file with the name pgraft.conf');
	is(slurp_file("$data{1}/pgraft.conf"), "work_mem = 9MB\n", 'adopt does not change an existing file named pgraft.conf');
	unlink("$data{1}/pgraft.conf");
	return;
}

# leave refuses files with which the server would not start, and finds its lines in any spelling.
sub edited_after_minimal_wal
{
	my ($main, $automatic, $hba) = map { "$data{1}/$_.conf" } qw(postgresql postgresql.auto pg_hba);
	my @leave = ('leave', '-D', $data{1}, '--yes');

	rewrite($automatic, "  Shared_Preload_Libraries 'auto_explain'\r\n\twal_level=minimal\r\n max_wal_senders 0");
	system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
	succeeds([@adopt], qr/is the primary/, 'adopt of a server with minimal WAL and an edited file of ALTER SYSTEM');
	$cluster->query(1, "SELECT pg_create_physical_replication_slot('mine')");

	my ($text, $rules) = map { slurp_file($_) } $main, $hba;
	rewrite($main, "\xEF\xBB\xBF$text");
	refused([@leave], 1, qr/line 1 .* byte order mark/, 'leave with a byte order mark');
	rewrite($main, "$text\nssl = on\n");
	refused([@leave], 1, qr/server\.crt.*would not start again/s, 'leave with a certificate that is missing');
	rewrite($main, $text);
	rewrite($hba, "hots all all all trust\n$rules");
	refused([@leave], 1, qr/line 1 of .*pg_hba\.conf/, 'leave with a wrong rule');
	rewrite($hba, $rules);

	mkdir("$data{1}/conf.d");
	rewrite("$data{1}/conf.d/ha.conf", "\tINCLUDE '../pgraft.conf' # moved\r\n");
	rewrite($main, $text =~ s/^include = .*/include_dir 'conf.d'/mr =~ s/\n/\r\n/gr);
	append_to_file("$data{1}/pgraft.conf", "  PGRAFT.MODE ha\r\n  temp_buffers 9MB");
	succeeds([@leave], qr/is now an ordinary PostgreSQL/, 'leave after an editor has changed the files');
	is($cluster->query(1, "SELECT concat_ws(' ', current_setting('shared_preload_libraries'), current_setting('temp_buffers'), current_setting('wal_level'))"),
		'auto_explain 9MB replica', 'the server keeps an added setting, and the WAL level that its slot needs');
	unlike(slurp_file($main) . slurp_file("$data{1}/conf.d/ha.conf"), qr/^\s*(?:include.*)?pgraft/im, 'no line of pgraft is left');
	unlike(slurp_file($main), qr/(?<!\r)\n/, 'the file keeps its line ends');
	return;
}

sub fingerprint
{
	IPC::Run::run([ 'sh', '-c', "sha256sum '$data{1}'/*.conf" ], '>', \my $out) or die 'sha256sum failed';
	return $out;
}

sub still_managed
{
	my $session = IPC::Run::start([ 'psql', '-X', '-d', $cluster->connection(1) . ' application_name=Patroni', '-c', 'SELECT pg_sleep(600)' ], '<', \'', '>&', \my $ignored);
	my $pid = $cluster->wait_until('the session is there', sub { $cluster->ask(1, "SELECT pid FROM pg_stat_activity WHERE application_name = 'Patroni'") });

	refused([@adopt], 1, qr/Patroni still manages/, 'adopt while Patroni has a session');
	$cluster->query(1, "SELECT pg_terminate_backend($pid, 60000)");
	$session->finish;
	return;
}

# An ordinary server takes no notice of such a value.
sub does_not_start
{
	append_to_file("$data{1}/postgresql.conf", "pgraft.heartbeat_interval = '5s'\n");
	my $wrong = fingerprint();

	refused([@adopt], 1, qr/could not restart the server/, 'adopt of a server that does not start as a member');
	is($cluster->query(1, 'SHOW shared_preload_libraries'), 'auto_explain', 'the ordinary server runs again');
	is(fingerprint(), $wrong, 'a failed adopt restores the original configuration');
	is($cluster->query(1, "SELECT count(*) FROM pg_roles WHERE rolname ~ '^pgraft_'"), 0, 'a failed adopt leaves no role');
	is(join(' ', glob("$data{1}.*")), "$data{1}.log", 'a failed adopt leaves no file');
	system_or_bail('sed', '-i', '/^pgraft/d', "$data{1}/postgresql.conf");
	return;
}

# False when the command came to its end.
sub killed_at
{
	my ($step) = @_;

	local $ENV{LD_PRELOAD} = "$ENV{PGRAFT_PRELOAD}/pgraft_kill.so";
	local $ENV{PGRAFT_KILL_AT} = $step;
	IPC::Run::run([ 'pgraftctl', @adopt ], '<', \'', '>>', "$directory/killed.log", '2>&1');
	return ($? & 127) == 9;
}

sub is_to_be_a_member { return slurp_file("$data{1}/postgresql.conf") =~ /^include = 'pgraft.conf'/m; }

sub killed_and_undone
{
	my $step = 13;

	ok(killed_at($step), "adopt is killed at step $step");
	isnt(fingerprint(), $before, 'the killed adopt had changed the configuration');
	refused([ 'adopt', '--undo', '--check', '-D', $data{1} ], 2, qr/cannot be used together/, 'a dry run of --undo');
	succeeds([ 'adopt', '--undo', '-D', $data{1} ], qr/is back in its original state/, 'adopt --undo');
	is(fingerprint(), $before, 'adopt --undo restores the original configuration');
	is(join(' ', glob("$data{1}.*")), "$data{1}.log", 'adopt --undo leaves no file');
	return;
}

# Each call but the first begins with undoing the one before, and is killed in the middle of
# that, too.
sub killed_until_it_is_a_member
{
	my $step = 2;
	my $started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');
	my @wrong;

	while (!is_to_be_a_member() && $step < MOST_STEPS)
	{
		# the first six only make the record
		$step += $step < 6 ? 2 : 1;
		last if !killed_at($step);
		push @wrong, $step if !is_to_be_a_member() && !starts_as_before();
	}
	note("the step after which the next start is that of a member was followed by a kill at rename $step");
	is("@wrong", '', 'after each early kill of adopt the server would start as an ordinary one');
	is($cluster->query(1, 'SELECT pg_postmaster_start_time()'), $started, 'the killed calls of adopt have not restarted the server');

	system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_ok('a manual restart makes the server a member and the primary', sub { $cluster->wait_primary });
	succeeds([@adopt], qr/was interrupted|is the primary/, 'adopt after an interrupted adopt');
	is($cluster->query(1, "SELECT name FROM pg_settings WHERE source = 'command line'"), 'work_mem', 'only the option that repeated the files is gone');
	is($cluster->query(1, 'INSERT INTO kept VALUES (2) RETURNING n'), 2, 'the adopted server accepts writes');
	succeeds([ 'leave', '-D', $data{1}, '--yes', '--drop-extension' ], qr/is now an ordinary PostgreSQL/, 'leave');
	is(fingerprint(), $before, 'leave restores the original configuration');
	is($cluster->query(1, "SELECT count(*) FROM pg_roles WHERE rolname ~ '^pgraft_'"), 0, 'leave --drop-extension leaves no role');
	return;
}

# Without pgraft, or with pgraft and no cluster, and with its other libraries.
sub starts_as_before
{
	my %value;

	for my $name (qw(shared_preload_libraries port max_connections))
	{
		IPC::Run::run([ 'postgres', '-D', $data{1}, '-C', $name ], '>', \$value{$name}, '2>', \my $ignored) or return 0;
		chomp $value{$name};
	}
	return $value{shared_preload_libraries} =~ /^auto_explain/ && $value{port} == $port{1} && $value{max_connections} == 100;
}
