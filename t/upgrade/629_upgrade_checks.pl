# Copyright (c) 2026, pgraft contributors

# A standby's upgrade checks the libraries of its own machine.  A witness goes back with its cluster.  A report
# that holds up the replay of a prepared standby does not cost it a copy.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use File::Path qw(remove_tree);
use PgraftCtl;
use PgraftEventually;
use PgraftUpgrade;
use PostgreSQL::Test::Utils;
use Test::More;

make_members('checks', "max_standby_streaming_delay = 10min\n");
missing_library();
witness_goes_back();
report_holds_replay();
done_testing();

sub missing_library
{
	my $library = "$directory/mine.so";
	my $libraries = $cluster->query(1, "SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'");

	copy("$libraries/plpgsql.so", $library) or die "could not copy a library: $!";
	$cluster->query(1, "CREATE FUNCTION mine() RETURNS language_handler LANGUAGE c AS '$library', 'plpgsql_call_handler'");
	unlink($library) or die "could not remove the library: $!";
	$cluster->eventually_is(2, "SELECT count(*) FROM pg_proc WHERE proname = 'mine'", 1, 'the standby has the function');
	refused([ upgrade_command(2, '--prepare') ], 1, qr/cannot load the library '\Q$library\E', which database "postgres" uses/, 'upgrade of a standby that lacks a library');
	$cluster->query(1, 'DROP FUNCTION mine');
	return;
}

sub witness_goes_back
{
	succeeds([ 'stop', '-D', $data{3} ], qr/is stopped/, 'stop of member 3');
	$cluster->query(1, 'SELECT pgraft_remove_node(3)');
	remove_tree(glob("$data{3}*"));
	succeeds([ 'join', member_options(3), '--role', 'witness', '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member 3/, 'join of a witness');
	succeeds([ upgrade_command(3) ], qr/is a witness/, 'upgrade of the witness');
	succeeds([ upgrade_command(1, '--no-trial', '--keep', 2) ], qr/is the primary/, 'upgrade of the primary');
	succeeds([ 'upgrade', '--back', '--yes', '-D', $old_data{$_->[0]} ], $_->[1], "upgrade --back on member $_->[0]")
	  for [ 2, qr/is the primary/ ], [ 3, qr/runs PostgreSQL $old_major.*is a witness/ ], [ 1, qr/streams from the primary/ ];
	remove_tree(@new_data{ 1, 3 }, $old_major != $new_major ? glob("$directory/space1/PG_${new_major}_*") : ());
	$cluster->eventually_is(2, "SELECT count(*) FROM pg_stat_pgraft_members WHERE health = 'unreachable'", 0, 'the witness runs without its new directory');
	return;
}

sub report_holds_replay
{
	my $prepared = start_job('', 'pgraftctl', upgrade_command(1, '--prepare'));

	await_output($prepared, qr/Waiting for the upgrade of the primary/);
	$cluster->query(2, 'CREATE TABLE read_long AS SELECT 1 AS n');
	$cluster->eventually_is(1, 'SELECT count(*) FROM read_long', 1, 'the standby has the table');
	my $report = start_job('', 'psql', '-XAt', '-d', $cluster->connection(1), '-c', 'SELECT pg_sleep(600) FROM read_long');
	eventually(sub { $cluster->query(1, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") }, 1, 'the report runs');
	$cluster->query(2, 'ALTER TABLE read_long ADD m int');
	succeeds([ upgrade_command(2, '--no-trial') ], qr/is the primary/, 'a second upgrade of the primary');
	$data{$_} = $new_data{$_} for 1, 2;

	my ($status, $said) = finish_job($prepared);
	is($status, 0, 'the prepared standby follows') or diag($said);
	unlike($said, qr/copy|Cloning/, 'it is converted in place');
	finish_job($report);
	return;
}
