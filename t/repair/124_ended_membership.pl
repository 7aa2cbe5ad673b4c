# Copyright (c) 2026, pgraft contributors

# "pgraftctl rejoin" on servers that no cluster counts: a removed server, and servers of
# an abandoned cluster.  It clones none of them, and names the command that makes them
# members again.  While it waits, it says for what.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('ended');
$cluster->expect_failovers(crash => 'any', operator => 1);
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";
my $roles = "SELECT status, detail, hint FROM pgraft_health WHERE check_name = 'login roles'";

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'join', member_options($_), '--from', $from ], qr/Member $_/, "join of member $_") for 2, 3;
removed();
stolen();
given_up();
done_testing();

sub removed
{
	$cluster->wait_stable(primary => 1);
	$cluster->query(1, 'SELECT pgraft_remove_node(3)');
	$cluster->wait_until('member 3 has heard of its removal', sub { ($cluster->ask(3, 'SHOW pgraft.member_state') // '') =~ /worker=removed/ });
	eventually(sub { $cluster->ask(1, $roles) }, qr/^warning.*pgraft_node3.*"DROP ROLE pgraft_node3"/, 'pgraft_health names the role that the removed member can log in with');
	no_member('rejoin of a removed member');
	stop(3);
	my $command = no_member('rejoin of a removed member that was stopped');
	run_as_printed($command, 3);
	is($cluster->query(1, 'SELECT count(*) FROM pgraft_get_nodes()'), 3, 'the removed server is a member again');
	eventually(sub { $cluster->ask(1, "SELECT count(*) FROM ($roles) r") }, 0, 'the role of the member that joined again is no longer reported');
	return;
}

# Dropping a role ends none of its sessions.
sub stolen
{
	my $sessions = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'thief'";

	$cluster->wait_stable(primary => 1);
	my @thieves = map {
		IPC::Run::start([ 'psql', '-X', '-c', 'SELECT pg_sleep(600)', '-d',
			"host=127.0.0.1 port=$port{$_} dbname=postgres user=pgraft_node3 passfile=$data{3}.pgpass application_name=thief" ], '>&', \my $said)
	} 1, 2;
	$cluster->wait_until("the thief has a session on server $_", sub { $cluster->query($_, $sessions) == 1 }) for 1, 2;
	succeeds([ 'remove', '3', '--yes', '-d', $cluster->connection(1) ], qr/Removed/, 'remove');
	is($cluster->query($_, $sessions), 0, "remove ends the sessions of the member's role on server $_") for 1, 2;
	$_->kill_kill(grace => 1) for @thieves;

	$cluster->wait_until('member 3 has heard of its removal', sub { ($cluster->ask(3, 'SHOW pgraft.member_state') // '') =~ /worker=removed/ });
	stop(3);
	run_as_printed(no_member('rejoin after pgraftctl remove'), 3);
	return;
}

sub no_member
{
	my ($what) = @_;
	my ($status, $said, $error) = pgraftctl('rejoin', '--yes', '-D', $data{3});

	is($status, 1, "$what: pgraftctl exits with code 1");
	like($error, qr/is no longer a member of its cluster/, "$what: the error says that the server is not a member");
	unlike($said, qr/Cloning|Done/, "$what: rejoin copies nothing");
	return command_in($error);
}

# The first member continues alone, and another one comes back.
sub given_up
{
	my ($status, $said, $error);

	$cluster->wait_stable(primary => 1);
	stop($_) for 2, 3;
	succeeds([ 'recover', '--yes', '-D', $data{1} ], qr/Done/, 'recover');
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{2}, '-l', "$data{2}.log");
	($status, $said, $error) = pgraftctl('rejoin', '--yes', '-D', $data{2});
	is($status, 1, 'rejoin of a member of an abandoned cluster: exit code 1');
	like($error, qr/another cluster has the same name, and its primary is at host=127.0.0.1 port=@{[ $port{1} ]}/, 'rejoin names the primary of the other cluster');
	like($error, qr/waiting for this server to report whether it streams from the primary: \d+ of at most 60 s/, 'rejoin reports that it waits for the role of the server');
	stop(2);
	($status, $said, $error) = pgraftctl('rejoin', '--yes', '-D', $data{2}, '--timeout', 3);
	is($status, 1, 'rejoin of a stopped member of an abandoned cluster: exit code 1');
	like($error, qr/waiting for this server to report whether it streams from the primary: \d+ of at most 3 s.*another cluster has the same name/s, 'rejoin of the stopped member names the other cluster');
	unlike($said, qr/Cloning|Done/, 'rejoin of the stopped member copies nothing');
	ok(!-e "$data{2}/postmaster.pid", 'the stopped member is stopped again');
	system_or_bail('rm', '-r', $data{2});
	run_as_printed(command_in($error), 2);
	is($cluster->query(1, 'SELECT count(*) FROM pgraft_get_nodes()'), 2, 'the server is a member of the other cluster');
	return;
}

sub command_in
{
	my ($error) = @_;
	my ($command) = $error =~ /run: (pgraftctl join .*)$/m;

	ok(defined $command, 'the error names the command that makes the server a member') or BAIL_OUT($error);
	return $command;
}

sub run_as_printed
{
	my ($command, $id) = @_;
	my $said = `$command 2>&1`;

	is($?, 0, 'the named command works as printed') or diag("$command: $said");
	$cluster->wait_ok("server $id is a standby again", sub { $cluster->query(1, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$id' AND state = 'streaming'") == 1 });
	return;
}

sub stop
{
	my ($id) = @_;
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$id});
	return;
}
