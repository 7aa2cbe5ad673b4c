# Copyright (c) 2026, pgraft contributors

# "pgraftctl upgrade" brings a cluster to a new major version of PostgreSQL: the primary by
# pg_upgrade, the standbys by a new copy or in place.  "--check" changes nothing.  After kill -9 the old
# server can be had back.  A server with the old data never becomes the primary, and says what
# it needs.
#
# With one PostgreSQL on the machine the new version is another installation of the same one,
# which pg_upgrade accepts.  "make test-upgrade" runs the test with two versions.

use strict;
use warnings FATAL => 'all';

use File::Basename qw(basename dirname);
use IO::Select;
use IO::Socket::UNIX;
use PgraftCtl qw(:DEFAULT %run upgrade_programs);
use PgraftEventually;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my ($old_bin, $new_bin) = upgrade_programs();
plan skip_all => 'the tested programs are not in a directory of their own' if !$new_bin;
$ENV{PATH} = "$old_bin:$ENV{PATH}";

set_up('upgrade');
$cluster->expect_failovers(crash => 'any', operator => 'any');
my ($old_major, $new_major) = map { `$_/postgres --version` =~ /PostgreSQL\) (\d+)/ } $old_bin, $new_bin;
my %new_data = map { $_ => "$data{$_}-$new_major" } 1 .. 3;
note("from PostgreSQL $old_major to $new_major");

make_cluster();
look_first();
foresees_failure();
leaves_alone();
killed_and_undone();
upgrade_primary();
old_data_never_wins();
upgrade_standbys();
adopted_server_leaves();
done_testing();

sub make_cluster
{
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
	for my $id (2, 3)
	{
		succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
			qr/Member $id/, "join of member $id");
	}
	$cluster->query(1, "CREATE TABLE kept AS SELECT 1 AS n");
	$cluster->query(1, "CREATE ROLE clerk LOGIN PASSWORD 'secret'");
	$cluster->query(1, "SELECT pgraft_kv_put('kept', 'value')");
	$cluster->query(1, "ALTER SYSTEM SET work_mem = '5MB'");
	succeeds([ 'config', 'set', '-h', $sockets, '-p', $port{1}, 'max_files_per_process=900' ], qr/needs a restart/, 'config set');
	append_to_file("$data{1}/pg_hba.conf", "host kept clerk 192.0.2.1/32 scram-sha-256\n");
	append_to_file("$data{1}/postgresql.conf", "vacuum_defer_cleanup_age = 0\n") if $old_major == 15 && $new_major > 15;
	append_to_file("$data{1}/postgresql.conf", "my.paths = '$data{1}/moves $data{1}.stays'\n");
	$cluster->wait_stable(primary => 1);
	move_away($_, 'pg_wal', "$directory/wal$_") for 1, 2;
	make_tablespace() if $old_major != $new_major;
	return;
}

# Leaves a link.  The server's processes are stopped meanwhile, so that they miss no file.
sub move_away
{
	my ($id, $name, $place) = @_;
	my ($postmaster) = slurp_file("$data{$id}/postmaster.pid") =~ /^(\d+)/;

	kill('STOP', $postmaster);
	my @children = split(' ', slurp_file("/proc/$postmaster/task/$postmaster/children"));
	kill('STOP', @children);
	my $moved = rename("$data{$id}/$name", $place) && symlink($place, "$data{$id}/$name");
	kill('CONT', @children, $postmaster);
	$moved or die "could not move $name: $!";
	return;
}

# Each member has it at another place.  pg_upgrade accepts tablespaces only between two versions.
sub make_tablespace
{
	system_or_bail('psql', '-Xq', '-h', $sockets, '-p', $port{1}, '-d', 'postgres',
		'-c', 'SET allow_in_place_tablespaces = on', '-c', "CREATE TABLESPACE own LOCATION ''");
	for my $id (1 .. 3)
	{
		my $oid = $cluster->wait_until("server $id has the tablespace", sub { $cluster->ask($id, "SELECT oid FROM pg_tablespace WHERE spcname = 'own'") });

		move_away($id, "pg_tblspc/$oid", "$directory/space$id");
	}
	$cluster->query(1, 'ALTER TABLE kept SET TABLESPACE own');
	return;
}

sub leaves_alone
{
	my @check = ('upgrade', '--check', '-D', $data{1}, '--to', $new_bin);
	my $foreign = "$new_data{1}.upgrade-work";
	my $length = -s "$data{1}/postgresql.conf";

	mkdir($foreign);
	append_to_file("$foreign/site.conf", "long_gone = 1\n");
	refused(\@check, 1, qr/could not create directory/, "upgrade with somebody else's directory in the way");
	ok(rename("$foreign/site.conf", "$directory/site.conf"), 'a refused upgrade leaves the files of a foreign directory alone');

	append_to_file("$data{1}/postgresql.conf", "include '$directory/site.conf'\n");
	refused(\@check, 1, qr/cannot use the settings.*long_gone/s, 'upgrade with an unknown setting in a file that is not copied');
	is(slurp_file("$directory/site.conf"), "long_gone = 1\n", 'a refused upgrade does not change a file that is not copied');
	truncate("$data{1}/postgresql.conf", $length) or die "could not truncate postgresql.conf: $!";

	mkdir("$directory/$_") for 'volume', 'volume/pgsql_tmp.member.pgraft';
	append_to_file("$directory/volume/PG_VERSION", "$old_major\n");
	refused([ 'upgrade', '-D', "$directory/volume", '--to', $new_bin ], 1, qr/own files are inside/, 'upgrade of a member that has a volume for its data only');
	return;
}

sub names { return join(' ', sort(glob("$directory/*"))); }

sub look_first
{
	my $before = names();
	my @check = ('upgrade', '--check', '-D', $data{1});
	my $common = "$data{1}/pgraft.cluster.conf";
	my $length = -s $common;

	append_to_file($common, "stats_temp_directory = 'gone'\n");
	refused([ @check, '--to', $new_bin ], 1, qr/stats_temp_directory.*config set --reset/s, 'upgrade with a setting of all members that is gone');
	truncate($common, $length) or die "could not truncate $common: $!";

	refused([ @check, '--to', $new_bin, '--new-data', "$directory/new data" ], 1, qr/without spaces/, 'upgrade to a path that needs quotes');
	refused([ @check, '--to', $directory ], 1, qr/no program "postgres"/, 'upgrade to a directory without PostgreSQL');
	refused([ 'upgrade', '-D', $data{2}, '--to', $new_bin ], 1, qr/has not been upgraded yet.*member 1 first/s, 'upgrade that begins with a standby');
	succeeds([ @check, '--to', $new_bin ], qr/PostgreSQL $new_major, with the same port.*All checks passed/s, 'upgrade --check');
	is(names(), $before, 'upgrade --check leaves no file');
	is($cluster->query(1, 'SELECT pgraft_is_primary()'), 't', 'the server works as before');
	return;
}

# A newer minor release of the old version can write what the new version does not know.
sub foresees_failure
{
	my @upgrade = ('upgrade', '-D', $data{1}, '--to', $new_bin);
	my $start = $cluster->query(1, 'SELECT pg_postmaster_start_time()');
	my $before = names();

	$cluster->query(1, q{CREATE DATABASE "it's a=b"});
	system_or_bail('psql', '-Xq', '-h', $sockets, '-p', $port{1}, '-d', q{dbname='it\'s a=b'}, '-c', 'CREATE TABLE odd (n int)',
		'-c', "UPDATE pg_attribute SET attoptions = attoptions || '{too_new=1}' WHERE attrelid = 'odd'::regclass AND attnum = 1");
	$cluster->query(1, q{ALTER DATABASE "it's a=b" SET default_transaction_read_only = on});    # no obstacle
	refused([ @upgrade, '--yes' ], 1, qr/too_new.*cannot restore the schema of database "it's a=b".*newest minor release/s,
		'upgrade with a table that the new version refuses');
	is($cluster->query(1, 'SELECT pg_postmaster_start_time()'), $start, 'the server was not stopped');
	is(names(), $before, 'the dry run leaves no file');
	succeeds([ @upgrade, '--check', '--no-trial' ], qr/All checks passed/, 'upgrade --check without the dry run');
	$cluster->query(1, q{DROP DATABASE "it's a=b"});
	return;
}

# Kills the command before it gives a file or directory this name.
sub killed_before
{
	my ($path) = @_;

	local $ENV{LD_PRELOAD} = "$ENV{PGRAFT_PRELOAD}/pgraft_kill.so";
	local $ENV{PGRAFT_KILL_TO} = $path;
	IPC::Run::run([ 'pgraftctl', 'upgrade', '--yes', '--no-trial', '-D', $data{1}, '--to', $new_bin ], '<', \'', '>>', "$directory/killed.log", '2>&1');
	is($? & 127, 9, 'upgrade is killed before it makes "' . basename($path) . '"');
	return;
}

# pg_upgrade has linked all files by then, and the settings are at their new place.
sub killed_and_undone
{
	killed_before("$new_data{1}.pgraft");
	is($cluster->query(2, 'SELECT n FROM kept'), 1, 'a standby answers after the killed upgrade');

	# the watchdog does the same, and one of the two is first
	succeeds([ 'upgrade', '--undo', '-D', $data{1} ], qr/runs as before|no unfinished upgrade/, 'upgrade --undo');
	is($cluster->query(1, 'INSERT INTO kept VALUES (2) RETURNING n'), 2, 'the old server accepts writes again');
	is($cluster->query(1, 'SELECT paused FROM pg_stat_pgraft_ha'), 'f', 'the cluster is no longer paused');
	$cluster->wait_stable(primary => 1);
	is(join(' ', glob("$new_data{1}* $directory/wal1-*")), '', 'nothing of the new server is left');
	return;
}

# The first call is killed when only the data has to get its name.  The supervisor has the old
# server back at once, and later continues with the new one.
sub upgrade_primary
{
	$cluster->query(1, $_) for "ALTER SYSTEM SET pgraft.synchronous_mode = 'strict'", 'SELECT pg_reload_conf()';
	$cluster->start_run(1, NOTIFY_SOCKET => "$sockets/notify");
	$cluster->wait_until('the supervisor has taken over the server', sub { $cluster->said(1) =~ /taking over/ });
	killed_before($new_data{1});
	$cluster->wait_until('the supervisor has started the old server again', sub { ($cluster->ask(1, 'SELECT pgraft_is_primary()') // '') eq 't' });
	{
		# the operator's variables for psql mislead no connection and no program
		local @ENV{qw(PGHOST PGHOSTADDR PGPORT PGSERVICE PGDATABASE PGTARGETSESSIONATTRS PGOPTIONS)} =
		  ('127.0.0.1,127.0.0.2', '127.0.0.2', '1,2', 'missing', 'missing', 'standby', '-c role=missing');
		succeeds([ 'upgrade', '--yes', '-D', $data{1}, '--to', $new_bin ], qr/runs PostgreSQL $new_major.*is the primary/s, 'upgrade in mode strict');
	}
	$cluster->query(1, $_) for 'ALTER SYSTEM RESET pgraft.synchronous_mode', 'SELECT pg_reload_conf()';
	is($cluster->query(1, 'SHOW my.paths'), "$new_data{1}/moves $data{1}.stays", 'only the paths of what has moved are changed');
	eventually(sub { $cluster->said(1) }, qr/runs PostgreSQL $new_major now, and its data is in/, 'the supervisor says where the server is now');
	is($cluster->query(1, "SELECT current_setting('server_version_num')::int / 10000"), $new_major, 'the server has the new version');
	is($cluster->query(1, 'SELECT pgraft_is_primary()'), 't', 'the upgraded server is the primary');
	is($cluster->query(1, 'INSERT INTO kept SELECT 3 RETURNING (SELECT sum(n) FROM kept)'), 3,
		'the upgraded server has the rows, and accepts writes');
	is($cluster->query(1, "SELECT pgraft_kv_get('kept')"), 'value', 'the upgrade keeps the key-value store');
	is($cluster->query(1, 'SHOW work_mem'), '5MB', 'the upgrade keeps the settings of ALTER SYSTEM');
	is($cluster->query(1, 'SHOW max_files_per_process'), 900, 'the upgrade keeps the shared settings');
	is($cluster->query(1, "SELECT count(*) FROM pg_hba_file_rules WHERE user_name = '{clerk}'"), 1, 'the upgrade keeps pg_hba.conf');
	is($cluster->query(1, "SELECT count(*) FROM pg_authid WHERE rolname = 'clerk' AND rolpassword LIKE 'SCRAM%'"), 1,
		'the upgrade keeps the passwords of roles');
	is($cluster->query(1, "SELECT string_agg(node_id::text, ' ' ORDER BY node_id) FROM pgraft_get_nodes()"), '1 2 3',
		'the upgrade keeps the members');
	like(slurp_file("$new_data{1}/postgresql.conf"), qr/^# not a setting of PostgreSQL $new_major: vacuum_defer/m,
		'the upgrade comments out an unknown setting')
	  if $old_major == 15 && $new_major > 15;
	isnt(system('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log"), 0, 'the old data cannot be started by accident');
	rename("$data{1}.upgrade", "$new_data{1}.upgrade") or die "could not move the note: $!";
	succeeds([ 'upgrade', '--undo', '-D', $new_data{1} ], qr/no unfinished upgrade/, 'upgrade where the new data has the state file of the old');
	$data{1} = $new_data{1};
	return;
}

sub old_data_never_wins
{
	my $epoch = $cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha');

	for my $id (2, 3)
	{
		$cluster->wait_until("server $id says what it needs",
			sub { ($cluster->ask($id, "SELECT hint FROM pgraft_health WHERE check_name = 'own server'") // '') =~ /pgraftctl upgrade -D .* --to BINDIR/ });
	}
	my $notify = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => "$sockets/notify") or die "could not create a socket: $!";
	$cluster->stop_run(1, 'TERM');
	ok(!-e "$data{1}/postmaster.pid", 'the supervisor looks after the new server');
	ok(scalar IO::Select->new($notify)->can_read(0), 'the supervisor of the new server still reports to systemd');
	$cluster->wait_until('the others look for another primary',
		sub { ($cluster->ask(2, "SELECT epoch > $epoch AND phase = 'sealing' FROM pg_stat_pgraft_ha") // '') eq 't' });
	refused([ 'failover', '-h', $sockets, '-p', $port{2} ], 1, qr/\S/, 'failover to a server with the old data');
	is($cluster->query($_, 'SELECT pg_is_in_recovery()'), 't', "server $_ is not a primary") for 2, 3;
	system_or_bail("$new_bin/pg_ctl", 'start', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
	is($cluster->wait_primary, 1, 'the upgraded server is the primary again');
	return;
}

# The primary has no majority while the first standby is copied, as in a cluster of two members.
sub upgrade_standbys
{
	{
		$cluster->make_disk('full', undef, $directory);
		$cluster->disk('full', no_room => 1);
		local %ENV = (%ENV, %{ $cluster->{environment}{full} });
		refused([ 'upgrade', '--check', '--transfer=copy', '-D', $data{2}, '--to', $new_bin ], 1, qr/does not fit/, 'upgrade of a standby without space');
	}
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
	for my $id (2, 3)
	{
		succeeds([ 'upgrade', '--yes', $id == 2 ? '--transfer=copy' : (), '-D', $data{$id}, '--to', $new_bin ], qr/streams from the primary/, "upgrade of standby $id");
		$data{$id} = $new_data{$id};
		system_or_bail('pg_ctl', 'start', '-s', '-D', $data{3}, '-l', "$data{3}.log") if $id == 2;
	}
	$cluster->wait_stable(primary => 1);
	is($cluster->query($_, 'SELECT sum(n) FROM kept'), 6, "server $_ has the rows") for 2, 3;
	like(readlink("$data{$_}/pg_wal"), qr{/wal$_-$new_major$}, "server $_ has its new WAL directory alongside the old one") for 1, 2;
	is(readlink((glob("$data{2}/pg_tblspc/*"))[0]), "$directory/space2", 'a standby keeps the place of its tablespace') if $old_major != $new_major;
	return;
}

sub adopted_server_leaves
{
	my $old = $data{4} = "$directory/adopted";
	my ($port, $consensus) = map { free_port() } 1, 2;

	system_or_bail('initdb', '--no-sync', '--auth=trust', '-D', $old);
	append_to_file("$old/postgresql.conf", "port = $port\nunix_socket_directories = '$sockets'\n");
	append_to_file("$old/postgresql.auto.conf", "max_wal_senders = '3'\n");
	my %before = map { $_ => slurp_file("$old/$_") } qw(postgresql.conf postgresql.auto.conf pg_hba.conf);

	system_or_bail('pg_ctl', 'start', '-s', '-D', $old, '-l', "$old.log");
	succeeds([ 'adopt', '--yes', '-D', $old, '--port', $consensus ], qr/is the primary/, 'adopt');
	succeeds([ 'upgrade', '--yes', '--no-trial', '-D', $old, '--to', $new_bin ], qr/Done/, 'upgrade of an adopted server');
	$data{4} = "$old-$new_major";
	succeeds([ 'leave', '--yes', '-D', $data{4} ], qr/ordinary PostgreSQL/, 'leave after the upgrade');
	ok(slurp_file("$data{4}/$_") eq $before{$_}, "$_ is as before the adoption") for sort keys %before;
	is(join(' ', glob("$old*.adopt")), '', 'no record of the adoption is left');
	return;
}
