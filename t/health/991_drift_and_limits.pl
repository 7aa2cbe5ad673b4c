# Copyright (c) 2026, pgraft contributors

# Health and "pgraftctl check" agree on differences.  Health shows a standby that accepts no connections.
# Copies keep group access.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $FINDINGS = "SELECT coalesce(string_agg(concat_ws(' ', node_id, code), ','), '') FROM pgraft_health_findings()"
  . " WHERE check_name IN ('fitness', 'member progress')";

set_up('drift and limits');
$cluster->expect_failovers(switchover => 2);
create_cluster();
group_access();
differences();
closed_standby();
done_testing();

sub create_cluster
{
	system_or_bail('initdb', '-D', $data{1}, '-A', 'trust', '--no-sync', '--allow-group-access', '--data-checksums', '--wal-segsize=1');
	append_to_file("$directory/password", "secret\n");
	chmod(0600, "$directory/password");
	succeeds([ 'init', member_options(1), '--password-file', "$directory/password" ], qr/is the primary/, 'init');
	succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user password=secret" ],
		qr/streams from the primary/, "join of member $_") for 2, 3;
	$cluster->wait_stable(primary => 1);
	$cluster->query(1, 'CREATE TABLE t (n int)');
	return;
}

sub group_access
{
	succeeds([ 'reinit', '-D', $data{1}, '--yes', 3 ], qr/Done/, 'reinit');
	for my $id (2, 3)
	{
		is($cluster->query($id, 'SHOW data_directory_mode'), '0750', "member $id allows group access");
		is((run_command([ 'find', $data{$id}, '!', '-perm', '-g+r' ]))[0], '', "the group can read all files of member $id");
	}
	return;
}

sub differences
{
	my $rules = slurp_file("$data{2}/pg_hba.conf");
	my @check = ('check', '-D', $data{1});

	# the same rules, from version 16 on through an include
	append_to_file("$data{2}/pg_hba.conf", "# only a comment\n");
	if ($cluster->query(1, 'SHOW server_version_num') >= 160000)
	{
		rename("$data{2}/pg_hba.conf", "$data{2}/rules.conf");
		append_to_file("$data{2}/pg_hba.conf", "include rules.conf\n");
	}
	$cluster->query(2, "ALTER SYSTEM SET work_mem = '5MB'");
	$cluster->query(2, 'SELECT pg_reload_conf()');
	$cluster->wait_until('check finds a harmless difference', sub { (pgraftctl(@check))[1] =~ /work_mem/ });
	unlike((pgraftctl(@check))[1], qr/endangers/, 'check does not call it dangerous');
	is($cluster->query(2, 'SELECT pgraft_switchover(2)'), 2, 'a switchover has the member check itself');
	$cluster->wait_stable(primary => 2);
	is($cluster->query(2, $FINDINGS), '', 'and health has no finding');
	$cluster->query(1, 'SELECT pgraft_switchover(1)');
	$cluster->wait_stable(primary => 1);

	append_to_file("$data{2}/pg_hba.conf", "host shop shop 10.0.0.0/8 scram-sha-256\n");
	$cluster->query(2, 'SELECT pg_reload_conf()');
	$cluster->eventually_is(1, $FINDINGS, '2 member_differs', 'health reports other rules');
	like(join(' ', pgraftctl(@check)), qr/^1 .*host shop shop.*endangers a failover \(health code member_differs\)/s, 'check names the same code');
	unlink("$data{2}/pg_hba.conf");
	append_to_file("$data{2}/pg_hba.conf", $rules);
	$cluster->query(2, 'SELECT pg_reload_conf()');

	succeeds([ 'stop', '-D', $data{3} ], qr//, 'stop');
	system_or_bail('pg_checksums', '--disable', '--no-sync', '-D', $data{3});
	succeeds([ 'start', '-D', $data{3} ], qr//, 'start without checksums');
	$cluster->eventually_is(1, $FINDINGS, '3 member_differs', 'health reports a member without checksums');
	like((pgraftctl(@check))[1], qr/data_checksums.*off on member 3.*member_differs/, 'and so does check');
	succeeds([ 'reinit', '-D', $data{1}, '--yes', 3 ], qr/Done/, 'the command of the hint');
	$cluster->eventually_is(1, $FINDINGS, '', 'cures it');
	return;
}

sub closed_standby
{
	my $job = $cluster->session(1);

	$job->say('BEGIN; ' . 'SAVEPOINT s; INSERT INTO t VALUES (1); ' x 70 . "SELECT 'open'");
	ok($job->heard(qr/^open$/m, 60), 'a transaction has 70 savepoints');
	$cluster->query(1, $_) for 'INSERT INTO t VALUES (2)', 'CHECKPOINT';
	$cluster->wait_replayed;
	$cluster->query(2, 'CHECKPOINT');
	refused([ 'restart', '-D', $data{1}, '--yes', '--timeout', 12, 2 ], 3, qr/accepts no connections.*subtransactions: transaction \d+ of process \d+/s,
		'a restart during a transaction with many savepoints');
	is($cluster->query(1, $FINDINGS), '2 no_connections', 'health shows the standby');
	unlike(join(' ', pgraftctl('restart', '-D', $data{1}, '--yes', '--timeout', 8, 3)), qr/is needed|another member/, 'the restart of another member is not refused');

	my ($cure) = $cluster->query(1, "SELECT hint FROM pgraft_health WHERE check_name = 'member progress'") =~ /"(SELECT [^"]+)"/;
	$cluster->query(1, $cure);
	$cluster->wait_until('both standbys accept connections', sub { $cluster->query(1, 'CHECKPOINT'); $cluster->ask(2, 'SELECT 1') && $cluster->ask(3, 'SELECT 1') });
	$cluster->eventually_is(1, $FINDINGS, '', 'the hint cures it');
	return;
}
