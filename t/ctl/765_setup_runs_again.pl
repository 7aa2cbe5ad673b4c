# Copyright (c) 2026, pgraft contributors

# The commands that have set up a cluster run again.  On its members they change nothing, whichever is the
# primary.  On a machine that has lost everything they create no second cluster.  If the first one hangs
# meanwhile, the second stops when its leader connects.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('again');
$cluster->expect_failovers(switchover => 1, crash => 'any');
my @from = ('--from', join(' ', "host=$sockets,$sockets", "port=$port{1},$port{2}"));

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'join', member_options($_), @from ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1);
$cluster->query(2, 'SELECT pgraft_switchover(2)');
$cluster->wait_stable(primary => 2);

on_members();
refused_login();
on_a_new_machine();
done_testing();

sub postmasters { return join(' ', map { (split /\n/, slurp_file("$data{$_}/postmaster.pid"))[0] } 1 .. 3); }

sub on_members
{
	my $before = postmasters();

	succeeds([ 'init', member_options(1) ], qr/already exists/, 'init on a standby');
	succeeds([ 'init', member_options(1), '--no-start' ], qr/already exists/, 'init --no-start on a running member');
	succeeds([ 'join', member_options(2), @from ], qr/Member 2 .* is the primary/, 'join on the primary');
	succeeds([ 'join', member_options(3), @from ], qr/Member 3 .* streams/, 'join on a standby');
	refused([ 'join', member_options(2), @from, '--name', 'other' ], 1, qr/is the primary of this cluster, with other settings/,
		'join with other options on the primary');
	is(postmasters(), $before, 'no server was restarted');
	return;
}

sub refused_login
{
	$cluster->query(2, $_) for 'CREATE DATABASE shop', 'CREATE ROLE watcher LOGIN PASSWORD \'one\' IN ROLE pgraft_monitor',
	  'REVOKE CONNECT ON DATABASE postgres FROM PUBLIC';
	system_or_bail('sed', '-i', '1i local all watcher trust', "$data{2}/pg_hba.conf");
	$cluster->query(2, 'SELECT pg_reload_conf()');
	$cluster->wait_until('the role can log in',
		sub { run_log([ 'psql', '-XqAt', '-h', $sockets, '-p', $port{2}, '-U', 'watcher', '-c', '', 'shop' ]) });
	refused([ 'status', '-h', $sockets, '-p', $port{2}, '-U', 'watcher' ], 1, qr/permission denied for database "postgres"(?!.*CREATE EXTENSION)/s,
		'status by a role that may not connect to the database with the extension');
	return;
}

# The command of --with kills "join", when it has restored a first file, and then another.
sub interrupted_restore
{
	for my $file (qw(backup_label PG_VERSION))
	{
		pgraftctl('join', member_options(1), @from, '--with', "touch \"\$PGDATA/$file\"; kill -9 \$PPID");
		is_deeply([ glob("$data{1}/*") ], ["$data{1}/$file"], "join begins its restore in an empty directory, and gets to $file");
	}
	refused([ 'start', '-D', $data{1} ], 1, qr/restore .* was interrupted/, 'start of half a restore');
	refused([ 'init', member_options(1) ], 1, qr/restore .* was interrupted/, 'init of half a restore');

	rename("$data{1}.filling", "$data{1}.filled") or die "could not rename: $!";
	refused([ 'init', member_options(1) ], 1, qr/has begun to join/, 'init with the data of an unfinished join');
	rename("$data{1}.filled", "$data{1}.filling") or die "could not rename: $!";
	return;
}

sub accepts_writes { return ($cluster->try_query(1, 'INSERT INTO orders VALUES (1)', 3))[0]; }

# Runs init for member 1 while the others hang.  Only member 2 continues, so the old cluster has no majority.
sub create_second_cluster
{
	$cluster->freeze_all($_) for 2, 3;
	succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init beside a cluster that hangs');
	$cluster->query(1, 'CREATE TABLE orders AS SELECT 42 AS id');
	$cluster->thaw(2);
	$cluster->eventually_is(1, "SELECT count(*) FROM pgraft_health WHERE code = 'rival'", 1, 'the new cluster reports the old one');
	ok(accepts_writes(), 'a caller without a majority does not stop the new cluster');
	return;
}

sub remove_second_cluster
{
	succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop of the second cluster');
	system_or_bail('rm', '-r', glob("$data{1}*"));
	return;
}

# Lets the old cluster elect a leader.
sub restore_majority
{
	$cluster->thaw(3);
	$cluster->wait_until('the old cluster has a leader', sub { ($cluster->try_query(2, "SELECT pgraft_kv_put('led', 'yes')"))[0] });
	return;
}

sub beside_hung_cluster
{
	my $stopped = "SELECT count(*) FROM pgraft_health WHERE code = 'created_by_mistake'";

	create_second_cluster();
	restore_majority();
	$cluster->eventually_is(1, $stopped, 1, 'a leader with a majority stops the new cluster');
	ok(!accepts_writes(), 'it accepts no writes');
	like(slurp_file("$data{1}.log"), qr/"pgraftctl init" has created this cluster at the address of member 1.*pgraftctl stop.*pg_dump.*join.*accept/s, 'the log names both ways on');
	like((pgraftctl('status', '-D', $data{1}))[1], qr/stopped\s+accepting\s+writes.*--node-id\s+1\s+--from\s+127.0.0.1.*accept\s+-D/s, 'so does status');

	$cluster->freeze_all($_) for 2, 3;
	my ($restart) = $cluster->query(1, "SELECT hint FROM pgraft_health WHERE code = 'created_by_mistake'") =~ /"(pgraftctl stop [^"]+)".*pg_dump/;
	ok(defined $restart && run_log([ 'sh', '-c', $restart ]), 'the hint begins with a restart');
	command_like([ 'pg_dump', '-h', $sockets, '-p', $port{1}, 'postgres' ], qr/^COPY public.orders .*\n42$/m, 'pg_dump then saves its data');
	$cluster->eventually_is(1, $stopped, 1, 'it stays stopped after a restart, without contact');
	ok(!accepts_writes(), 'it still accepts no writes');
	succeeds([ 'accept', '--yes', '-D', $data{1} ], qr/Accepted/, 'accept');
	$cluster->wait_until('the accepted cluster accepts writes', \&accepts_writes);
	ok(!-e "$data{1}/pg_replslot/pgraft.created", 'it is not stopped again');
	remove_second_cluster();

	# each of these would be stopped if it still had the mark
	for my $change (\&add_second_member, \&copy_directories, \&init_on_same_data)
	{
		succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
		ok(-s "$data{1}/pg_replslot/pgraft.created", 'a new cluster has the mark');
		my $name = $change->();
		$cluster->wait_ok("$name is never stopped", sub { !-e "$data{1}/pg_replslot/pgraft.created" });
		remove_second_cluster();
	}
	$cluster->thaw($_) for 2, 3;
	$cluster->wait_primary(not => 1);
	return;
}

sub add_second_member
{
	my @member = ('-D', "$data{1}_second", '--node-id', 5, '--port', free_port(), '--pg-port', free_port(), '--socket-directory', $sockets);

	succeeds([ 'join', @member, '--from', "host=$sockets port=$port{1}" ], qr/Member 5/, 'join of a second member');
	succeeds([ 'stop', '-D', "$data{1}_second" ], qr/stopped/, 'stop of the second member');
	return 'a cluster with a second member';
}

sub copy_directories
{
	succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop');
	rename("$data{1}.pgraft", "$data{1}.original") or die "could not rename: $!";
	system_or_bail('cp', '-a', "$data{1}.original", "$data{1}.pgraft");
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	return 'a copy';
}

sub init_on_same_data
{
	succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop');
	system_or_bail('rm', '-r', "$data{1}.pgraft", "$data{1}/pg_replslot/pgraft.member", "$data{1}/backup_label");
	succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init of an existing database');
	return 'a cluster from an existing database';
}

sub on_a_new_machine
{
	my $running = qr/a running cluster "pgraft" has member 1 at this address/;

	succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop');
	system_or_bail('rm', '-r', glob("$data{1}*"));
	refused([ 'init', member_options(1) ], 1, $running, 'init at the address of a lost member');
	refused([ 'init', member_options(1), '--node-id', 2 ], 1, $running, 'init with the number of the leader');
	ok(!-e $data{1}, 'init has created nothing');

	system_or_bail('initdb', '--no-sync', '-A', 'trust', '-D', $data{1});
	append_to_file("$data{1}/postgresql.conf", "port = $port{1}\nunix_socket_directories = '$sockets'\n");
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	refused([ 'adopt', '--yes', '-D', $data{1}, '--port', $consensus_port{1} ], 1, $running, 'adopt at the address of a lost member');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	system_or_bail('rm', '-r', glob("$data{1}*"));
	beside_hung_cluster();
	interrupted_restore();
	succeeds([ 'join', member_options(1), @from ], qr/Member 1 .* streams/, 'join in its place');
	return;
}
