# Copyright (c) 2026, pgraft contributors

# The first hour with pgraftctl.  The commands that "init" prints work as printed, on one
# machine, for a superuser of any name, and for an existing database, whose administrator has other files and rules for
# who may connect.  A user who may not write to PostgreSQL's socket
# directory needs no option for that.  "run" starts a server whose old lock file names
# another process.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('first_hour');
$cluster->expect_failovers(crash => 'any');
$ENV{PGUSER} = $user;

any_superuser();
existing_database();
old_lock_file();
done_testing();

# The directories have blanks and quotes, too.
sub any_superuser
{
	my $role = 'The Boss: #1';
	my %old = %data;
	my $place = "$directory/it's \"mine\"";

	mkdir($place) or die "could not make \"$place\": $!";
	%data = map { $_ => "$place/data$_" } 1 .. 3;
	{
		local $ENV{PGUSER} = $role;
		refused([ 'init', member_options(1), '--username', q{O'Brien} ], 2, qr/must not contain a quote/, 'init with a superuser that initdb cannot make');
		my ($status, $said, $error) = pgraftctl('init', member_options(1), '--username', $role);
		is($status, 0, "init with the superuser $role") or BAIL_OUT($error);
		is($cluster->query(1, 'SELECT current_user'), $role, 'the user who owns the server is the superuser that init has created');
		my ($command) = $said =~ /^  (pgraftctl join .*)$/m;
		my $printed = `$command 2>&1`;
		is($?, 0, 'the command that init prints works for a superuser of another name') or diag($command, $printed);
		is($cluster->query(1, 'SELECT count(*) FROM pgraft_get_nodes()'), 2, 'the cluster with a superuser of another name has two members');
		($status, $said) = pgraftctl('list', '-d', "host=127.0.0.1 port=$port{1} passfile='" . "$data{1}.superuser.pgpass" =~ s/(['\\])/\\$1/gr . "'");
		is($status, 0, 'the password file has the password of the superuser') or diag($said);
		system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', "$place/data$_") for 2, 1;
	}
	%data = %old;
	return;
}

sub existing_database
{
	my ($status, $said, $error);

	system_or_bail('initdb', '-D', $data{1}, '-A', 'trust', '--no-sync');
	append_to_file("$data{1}/postgresql.conf", "port = $port{1}\nunix_socket_directories = '$sockets'\n");
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->query(1, 'CREATE TABLE kept AS SELECT 1 AS n');
	my $before = slurp_file("$data{1}/postgresql.conf");
	my @init = ('init', '-D', $data{1}, '--port', $consensus_port{1});
	refused([@init], 1, qr/is running.*hint: Stop the server .*pg_ctl stop/s, 'init of a database that is in use');
	is(slurp_file("$data{1}/postgresql.conf"), $before, 'a refused init does not change postgresql.conf');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});

	rename("$data{1}/postgresql.conf", "$directory/own.conf") or die "could not rename: $!";
	refused([@init], 1, qr/has its configuration elsewhere.*hint: Copy all files/s, 'init of a database without postgresql.conf');
	ok(!-e "$data{1}.join" && !-e "$data{1}/pgraft.conf", 'a refused init of a database without postgresql.conf leaves no files');
	append_to_file("$data{1}/postgresql.auto.conf", "shared_preload_libraries = 'auto_explain'\n");
	append_to_file("$directory/own.conf", "shared_preload_libraries = 'auto_explain'\n");
	symlink("$directory/own.conf", "$data{1}/postgresql.conf") or die "could not make a link: $!";
	append_to_file("$directory/own.conf", "hba_file = '$directory/own_hba.conf'\n#include = 'pgraft.conf'\n");
	append_to_file("$directory/own_hba.conf", "local all all trust\nhost all,replication all all reject\n");
	refused([@init], 1, qr/would start without pgraft.*postgresql.auto.conf" sets "shared_preload_libraries" to "auto_explain"/s, 'init against ALTER SYSTEM');
	system_or_bail('sed', '-i', '/^shared_preload/d', "$data{1}/postgresql.auto.conf");

	($status, $said, $error) = pgraftctl(@init);
	is($status, 0, 'init of a database that was stopped') or BAIL_OUT($error);
	like($error, qr/postgresql.conf" was a link to .* and is a file now/, 'init says that it replaced a link');
	like($said, qr/on port @{[ $port{1} ]}\./, 'init keeps the port of the database');
	is($cluster->query(1, 'INSERT INTO kept VALUES (2) RETURNING n'), 2, 'the database accepts writes');
	is($cluster->query(1, 'SHOW shared_preload_libraries'), 'auto_explain, pgraft', 'init keeps the libraries of the database');
	unlike($said, qr/passfile/, 'init does not name a password file that does not exist');
	my ($command) = $said =~ /^  (pgraftctl join .*)$/m;
	my $printed = `$command 2>&1`;
	is($?, 0, 'the command that init prints works as printed') or diag("$command\n$printed");
	($data{2}) = $command =~ /--pgdata (\S+)/;
	is($cluster->query(1, 'SELECT count(*) FROM pgraft_get_nodes()'), 2, 'the cluster has two members');
	return;
}

# As after the restart of a container, where the same process ids come again.
sub old_lock_file
{
	my $lock = "$data{2}/postmaster.pid";
	my $old = slurp_file($lock);
	my $sleep = IPC::Run::start([ 'sleep', '600' ]);
	my $pid = $sleep->{KIDS}[0]{PID};

	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'fast', '-D', $data{2});
	append_to_file($lock, $old =~ s/^\d+/$pid/r);
	$cluster->start_run(2);
	$cluster->wait_ok('"run" starts a server although its old lock file names another process',
		sub { (eval { slurp_file($lock) } // '') =~ /\A(?!$pid\b)\d+.*^ready/ms });
	unlike($cluster->said(2), qr/Is another postmaster/, 'run starts the server without complaints about another postmaster');
	$sleep->kill_kill;
	$cluster->stop_run(2, 'TERM');
	return;
}
