# Copyright (c) 2026, pgraft contributors

# pgraftctl does not run commands in file names, does not call functions that others put
# beside the extension, and admits only the necessary clients in pg_hba.conf.  The
# superuser and the user who runs the servers have different names.

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use IPC::Run;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('ctl_strangers');
$cluster->expect_failovers(crash => 'any');

# a program that a shell would run, wherever it is called from
my $mark = "$directory/executed";
mkdir("$directory/bin") or die;
append_to_file("$directory/bin/pgraft_trap", "#!/bin/sh\ntouch '$mark'\n");
chmod(0755, "$directory/bin/pgraft_trap") or die;
$ENV{PATH} = "$directory/bin:$ENV{PATH}";
%data = map { $_ => "$directory/it's \$(pgraft_trap) `pgraft_trap` $_" } 1 .. 3;

succeeds([ 'tls', "$directory/certificates", 'node1', 'node2', 'app' ], qr/./, 'certificates');
my @certificates = ('--certificates', "$directory/certificates");

succeeds([ 'init', member_options(1), @certificates, '--username', 'admin' ], qr/Member 1/, 'init with a superuser of another name');
ok(!-e $mark, 'init does not run commands in the name of the directory');

# ----------------------------------------------------------------
# Who is admitted
# ----------------------------------------------------------------

my @rules = grep { /^host/ } split(/\n/, slurp_file("$data{1}/pg_hba.conf"));
is_deeply([ grep { /pgraft/ && !/^hostssl/ } @rules ], [], 'with certificates members log in only by TLS');
is_deeply([ grep { /admin/ && !/^hostssl postgres "admin" samenet / } @rules ], [], 'the superuser may connect only from nearby hosts and by TLS');
is_deeply([ grep { !/^hostssl/ } @rules ], [], 'all connections over the network need TLS');
my $client = "host=localhost port=$port{1} dbname=postgres user=admin";
$ENV{PGPASSFILE} = "$data{1}.superuser.pgpass";
command_fails_like([ 'psql', '-Xc', 'SELECT 1', '-d', "$client sslmode=disable" ], qr/no encryption/, 'a client without TLS is refused');
command_ok([ 'psql', '-Xc', 'SELECT 1', '-d', $client ], 'a client with the default sslmode is accepted');
is(scalar(grep { /admin/ } @rules), 1, 'pg_hba.conf has one line for the superuser on other machines');

my $from = "host=localhost port=$port{1} user=admin passfile='" . ("$data{1}.superuser.pgpass" =~ s/'/\\'/gr) . "'";
succeeds([ 'init', member_options(3), @certificates, '--name', 'app' ], qr/Member 3/, 'the cluster of a stranger');
my $stranger = invite_from_elsewhere();
succeeds([ 'join', member_options(2), @certificates, '--from', $from ], qr/Member 2/, 'join, whose server refuses the invitation of another cluster');
ok(!-e $mark, 'join does not run commands in the name of the directory');

# ----------------------------------------------------------------
# Beside the extension
# ----------------------------------------------------------------

$ENV{PGUSER} = 'admin';
is($cluster->query(2, 'SELECT cluster_uid FROM pgraft_stat()'), $cluster->query(1, 'SELECT cluster_uid FROM pgraft_stat()'), 'a joining server does not follow a stranger');
$cluster->query(1, $_) for
  'CREATE FUNCTION unnest(text[]) RETURNS SETOF text LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION \'trapped\'; END $$',
  'CREATE FUNCTION joined(text, integer) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION \'trapped\'; END $$',
  'CREATE OPERATOR || (LEFTARG = text, RIGHTARG = integer, FUNCTION = joined)',
  'ALTER ROLE admin SET work_mem = \'5MB\'';
succeeds([ $_, '-h', $sockets, '-p', $port{1}, '-U', 'admin' ], qr/./, $_) for qw(status members history settings);
succeeds([ 'rejoin', '-D', $data{2}, '--yes' ], qr/./, 'rejoin');
ok(!-e $mark, 'no command runs a command in a name');

# During the join the cluster may have been faster than the stranger.  Now only the stranger invites.
delete @ENV{qw(PGUSER PGPASSFILE)};
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$_}) for 1, 2;
rename("$data{2}.pgraft", "$directory/state") or die "could not rename: $!";
my $blank = IPC::Run::start([ 'postgres', '-D', $data{2} ], '<', '/dev/null', '>&', "$directory/blank.log");
is($cluster->wait_until('the stranger is answered', sub { (slurp_file("$directory/blank.log") =~ /(belongs to another|joined) cluster/)[0] }),
	'belongs to another', 'a server without state refuses the invitation of another cluster') or die 'the server is lost';
$stranger->kill_kill;
$blank->signal('QUIT');
$blank->finish;
remove_tree("$data{2}.pgraft");
rename("$directory/state", "$data{2}.pgraft") or die "could not rename: $!";

# ----------------------------------------------------------------
# Where PostgreSQL's programs would use a shell
# ----------------------------------------------------------------

# as after a backup of member 1 was restored into the directory of member 2
append_to_file("$data{2}/recovery.signal", '');
edit("$data{2}/pgraft.conf", sub { s/node_id = 2/node_id = 1/ });
edit("$data{2}.join", sub { s/--name node2/--name node2 --pgdata \$(pgraft_trap)/ });
pgraftctl('restore', '-D', $data{2});
like(slurp_file("$data{2}/pgraft.conf"), qr/node_id = 2/, 'restore reads the options that join has recorded');
ok(!-e $mark, 'restore does not run commands in the recorded options');

$cluster->query(3, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT pgraft_add_node%'");
$cluster->wait_until('the stranger is alone', sub { $cluster->ask(3, 'SELECT pgraft_remove_node(2)'); $cluster->query(3, 'SELECT count(*) FROM pgraft_get_nodes()') == 1 });
my ($programs) = grep { -x "$_/pgraftctl" } split(/:/, $ENV{PATH});
refused([ 'upgrade', '--check', '-D', $data{3}, '--to', $programs ], 1, qr/would let a shell interpret/, 'upgrade');
ok(!-e $mark, 'upgrade does not run commands in the name of the directory');
for my $command ([ 'leave' ], [ 'adopt', '--port', $consensus_port{3} ])
{
	my ($status, $said, $error) = pgraftctl(@$command, '-D', $data{3}, '--yes');

	is($status, 0, "$command->[0] restarts the server") or diag($said, $error);
	ok(!-e $mark, "$command->[0] does not run commands in the name of the directory");
}

done_testing();

sub edit
{
	my ($file, $change) = @_;
	local $_ = slurp_file($file);

	$change->() or die "nothing to change in \"$file\"";
	truncate($file, 0) or die "could not truncate \"$file\": $!";
	append_to_file($file, $_);
	return;
}

# With an application's certificate somebody makes a cluster of the same name.  It wants to
# have the server that is about to join, and asks again and again.
sub invite_from_elsewhere
{
	my $add = "PERFORM pgraft_add_node(2, '127.0.0.1', $consensus_port{2}, name => 'node2')";
	my $loop = "DO \$\$ BEGIN LOOP BEGIN $add; EXCEPTION WHEN OTHERS THEN PERFORM pg_sleep(0.05); END; END LOOP; END \$\$";

	return IPC::Run::start([ 'psql', '-Xq', '-d', $cluster->connection(3),
			map { ('-c', $_) } "SET pgraft.request_timeout = '100s'; SET client_connection_check_interval = 100", $loop ],
		'<', '/dev/null', '>', \my $said, '2>', \my $error);
}
