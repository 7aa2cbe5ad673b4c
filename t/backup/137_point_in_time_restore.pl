# Copyright (c) 2026, pgraft contributors

# A table was dropped.  The whole cluster is stopped, one member is restored to the moment
# before, and started first, as in a container.  "pgraftctl restore" waits for the others, and they
# follow it.  Then the same happens while the other members work.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use IPC::Run;
use PgraftCtl qw(:DEFAULT %run);
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('restore');
$cluster->expect_failovers(crash => 'any', operator => 3);
my $archive = "$directory/archive";
mkdir($archive) or die "could not make \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf",
	"wal_level = logical\narchive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\nrestore_command = 'cp \"$archive/%f\" \"%p\"'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->wait_stable(primary => 1);
refused([ 'restore', '--yes', '-D', $data{1} ], 1, qr/was not restored to a point in time.*recovery\.signal/s, 'restore of a server that was not restored');

$cluster->query(1, "SET application_name = pgraftctl; ALTER ROLE pgraft_node1 PASSWORD 'older'");
drop_table('first');
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$_}) for 2, 3, 1;
restore_member('first');

$cluster->start_run(1);
$cluster->wait_until('recovery has ended', sub { $cluster->said(1) =~ /archive recovery complete/ });
like($cluster->said(1), qr/but no restore is ordered.*run "pgraftctl restore -D/s, 'the supervisor names the command');
my $command = IPC::Run::start([ qw(pgraftctl restore --yes --timeout 180 -D), $data{1} ], '>&', \my $said);
$cluster->wait_until('the command asks for the others', sub { $command->pump_nb; $said =~ /Start the other members now/ });
$cluster->start_run($_) for 2, 3;
ok($command->finish, 'restore while the other members are stopped') or diag($said);
everywhere('first');
ok(can_log_in(), 'the restored member has its role');
is(join(' ', glob("$directory/*.before-*")), '', 'a primary has archived the newest commits, so no member saves its data');

drop_table('second');
$cluster->stop_run(1, 'TERM');
$cluster->wait_primary;
restore_member('second');

# The server is to die after a successful start, so restore_command reports a missing segment only once pgraftctl
# has logged in.  Prefetching would ask for that segment before the server accepts connections.
append_to_file("$data{1}/postgresql.conf", <<"CONF");
recovery_target_name = 'misspelt'
recovery_prefetch = off
log_connections = on
restore_command = 'cp $archive/%f %p || { echo %f | grep -q history || until grep -q "authorized.*pgraftctl" $data{1}.log; do sleep 0.1; done; false; }'
CONF
refused([ 'restore', '--yes', '-D', $data{1} ], 1, qr/has logged:.*startup process failure.*recovery has failed.*restore the backup again.*run: pgraftctl rejoin --force/s,
	'restore to a target that the archive lacks');
is($cluster->query($cluster->wait_primary, 'CREATE TABLE after_failure (); SELECT 1'), 1, 'a restore that failed gives the writes back');
like(slurp_file("$data{1}/postgresql.conf"), qr/^recovery_target_name = 'misspelt'/m, 'a restore that failed keeps its target');
succeeds([ 'rejoin', '--force', '--yes', '-D', $data{1} ], qr/Done/, 'rejoin after a restore that failed');
isnt($cluster->wait_stable, 1, 'the member is a standby again');
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
announces("recovery_target_name = ''", qr/no recovery target, so recovery ends at the first WAL file that the archive lacks/, 'no target');
announces("recovery_target_tme = '2030-01-31'", qr/recovery target is unknown/, 'an error in the configuration');
restore_member('second');
succeeds([ 'restore', '--yes', '-D', $data{1} ], qr/ends at recovery_target_name = 'second'.*is the primary, with the restored data/s, 'restore while the other members work');
everywhere('second');
is($cluster->query(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'second'"), 0, 'a restore keeps no logical slot');
like(slurp_file($cluster->node(1)->logfile) . $cluster->said(1), qr/dropped the logical replication slot "second".*\n.*may have received commits/,
	'the restored primary logs why it dropped the copy that its archive brought');
ok(!-e "$data{1}.pgraft/restored", 'the restore request is removed when the restore is complete');
before_the_roles();
$cluster->stop_run(2, 'TERM');
done_testing();

# At the target no member had its present role.  Member 2 has a supervisor, and member 3 has none.
sub before_the_roles
{
	my $advice = qr/To create it again, run: (pgraftctl join .*)/;

	$cluster->stop_run(3, 'TERM');
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{3}, '-l', "$data{3}.log");
	$cluster->wait_stable(primary => 1);
	$cluster->query(1, "SET application_name = pgraftctl; ALTER ROLE pgraft_node$_ PASSWORD 'older'") for 1, 2, 3;
	drop_table('third');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	restore_member('third');
	succeeds([ 'restore', '--yes', '-D', $data{1} ], qr/is the primary/, 'restore to a time with other passwords');
	ok(can_log_in(), 'the restored member can log in');
	$cluster->wait_until('the supervisor names a command', sub { $cluster->said(2) =~ $advice });
	command_ok([ 'sh', '-c', ($cluster->said(2) =~ $advice)[0] ], 'the command of the supervisor works as printed');
	my (undef, undef, $error) = pgraftctl('rejoin', '--yes', '--timeout', 5, '-D', $data{3});
	like($error, $advice, 'rejoin names the same command as the supervisor');
	command_fails_like([ 'sh', '-c', ($error =~ $advice)[0] ], qr/can log in.*run: pgraftctl rejoin/s, 'join makes the role, and leaves the data alone');
	succeeds([ 'rejoin', '--yes', '-D', $data{3} ], qr/Done/, 'rejoin with the new role');
	everywhere('third');
	return;
}

# Checks what restore says of the target before it asks for confirmation, which it does not get.
sub announces
{
	my ($setting, $expected, $name) = @_;

	restore_member('second');
	append_to_file("$data{1}/postgresql.conf", "$setting\n");
	like((pgraftctl('restore', '-D', $data{1}))[1], $expected, "restore announces $name");
	return;
}

sub can_log_in
{
	return run_log([ 'psql', '-Xw', '-c', 'IDENTIFY_SYSTEM', "host=127.0.0.1 port=$port{1} user=pgraft_node1 passfile=$data{1}.pgpass replication=true" ]);
}

# A backup is older than the table's end.
sub drop_table
{
	my ($table) = @_;

	$cluster->query(1, "CREATE TABLE $table AS SELECT 1 AS n");
	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', "$directory/$table", '-c', 'fast', '-X', 'none', '--no-sync');
	if ($table eq 'second')
	{
		$cluster->query(1, "SELECT pg_create_logical_replication_slot('second', 'pgoutput')");
		$cluster->wait_until('the slot is in the WAL', sub { $cluster->ask(2, 'SHOW pgraft.ready_slots') });
	}
	$cluster->query(1, "SELECT pg_create_restore_point('$table')");
	$cluster->query(1, "DROP TABLE $table");
	my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("$file is archived", sub { -e "$archive/$file" });
	return;
}

sub restore_member
{
	my ($table) = @_;

	rmtree($data{1});
	system_or_bail('cp', '-a', "$directory/$table", $data{1});
	append_to_file("$data{1}/postgresql.conf", "recovery_target_xid = ''\n  Recovery_Target_Name '$table'\r\n");
	append_to_file("$data{1}/postgresql.auto.conf", "recovery_target_action = promote\n");
	append_to_file("$data{1}/recovery.signal", '');
	return;
}

# A later backup must not contain the target.
sub without_target
{
	my $loaded = $cluster->query(1, 'SELECT pg_conf_load_time()');

	$cluster->wait_until('the files have no recovery target',
		sub { $cluster->query(1, "SELECT count(*) FROM pg_file_settings WHERE name ILIKE 'recovery_target%'") == 0 });
	$cluster->query(1, 'SELECT pg_reload_conf()');
	$cluster->wait_until('the server has read its files', sub { $cluster->query(1, "SELECT pg_conf_load_time() > '$loaded'") eq 't' });
	is($cluster->query(1, "SELECT string_agg(coalesce(name, error), ' ') FROM pg_file_settings WHERE error IS NOT NULL"), '',
		'PostgreSQL does not miss the recovery target');
	return;
}

sub everywhere
{
	my ($table) = @_;

	$cluster->wait_until('the restored server is the primary', sub { ($cluster->ask(1, 'SELECT pgraft_is_primary()') // '') eq 't' });
	$cluster->wait_stable(primary => 1);
	is($cluster->query(1, "INSERT INTO $table VALUES (2) RETURNING n"), 2, "the table \"$table\" is there again and accepts writes");
	$cluster->wait_ok("server $_ has the restored table \"$table\"", sub { ($cluster->ask($_, "SELECT sum(n) FROM $table") // '') eq '3' }) for 2, 3;
	without_target();
	return;
}
