# Copyright (c) 2026, pgraft contributors

# "restore --target-time" and "scratch" return the rows of their target, also after earlier restores, or refuse before
# they change anything.  A scratch server has the limits of its source, and touches nothing of a member.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $ROWS = "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t";

require_pgbackrest();
set_up('restore_command');
$cluster->expect_failovers(crash => 'any', operator => 'any', switchover => 'any');
form_with_backups(3);
$cluster->start_run($_) for 2, 3;
my $scratch = "$sockets/scratch";
my $before_backups = next_second(1);
like(back_up(1), qr/^0 .*The backup is complete/s, 'the first backup');
my @times = map { commit($_) } 1, 2;
like(back_up(1), qr/^0 /, 'a backup that the first restore abandons');
push(@times, commit(3));

refusals();
restores();
scratch_server();
done_testing();

END
{
	local $? = 0;
	pgraftctl(qw(scratch remove), $scratch) if $scratch;
}

# Inserts a row, and returns a time after it.
sub commit
{
	my ($n, $primary) = @_;

	$cluster->query($primary // 1, "INSERT INTO t VALUES ($n)");
	return next_second($primary // 1);
}

sub restore_to
{
	my ($time, @options) = @_;

	return [ qw(restore --yes -D), $data{1}, '--target-time', $time, @options ];
}

sub refusals
{
	my $started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');

	refused(restore_to('2999-01-01 00:00+00'), 1, qr/is in the future/, 'a future target');
	refused(restore_to($before_backups), 1, qr/no backup ended before the target: the earliest target is 2/, 'a target before all backups');
	refused(restore_to($times[0], '--backup', (backups(1))[1]), 1, qr/ended at .* after the target/, 'a backup after the target');
	refused(restore_to($times[0], '--backup', 'none'), 1, qr/has no backup "none"/, 'an unknown backup');
	refused([ qw(restore --backup x -D), $data{1} ], 2, qr/need --target-time/, 'a backup without a target');

	my ($segment) = glob("$directory/repo1/archive/main/*/*/" . archive_all(1) . '-*');
	rename($segment, "$directory/segment") or die "could not move a segment: $!";
	refused(restore_to(commit(4)), 1, qr/ends at a gap: the archive lacks.*nothing was modified/s, 'a gap before the target');
	rename("$directory/segment", $segment) or die "could not move the segment back: $!";
	chmod(0, "$directory/repo1") or die "could not lock the repository: $!";
	refused(restore_to($times[0], '--timeout', 1), 1, qr/would delete WAL that is not archived yet/, 'an archiver that lags');
	chmod(0750, "$directory/repo1") or die "could not unlock the repository: $!";
	archive_with("'true'");
	refused(restore_to($times[0]), 1, qr/the archive lacks.*would delete WAL that is not archived yet/s, 'an archiver that only seems to work');
	archive_with('DEFAULT');
	like(back_up(1), qr/^0 /, 'a backup after that gap');
	is($cluster->query(1, 'SELECT pg_postmaster_start_time()'), $started, 'no refusal has stopped the server');
	return;
}

sub archive_with
{
	my ($command) = @_;

	$cluster->query(1, $_) for "ALTER SYSTEM SET archive_command = $command", 'SELECT pg_reload_conf()';
	$cluster->eventually_is(1, "SELECT current_setting('archive_command') = 'true'", $command eq 'DEFAULT' ? 'f' : 't', "archive_command = $command");
	return;
}

sub restores
{
	my ($bundle) = glob("$directory/repo1/backup/main/*F/bundle/1");

	$cluster->query(1, "ALTER SYSTEM SET work_mem = '5MB'");
	rename($bundle, "$directory/bundle") or die "could not move a bundle: $!";
	refused(restore_to($times[0]), 1, qr/could not restore the backup.*Retry the command/s, 'a damaged backup');
	rename("$directory/bundle", $bundle) or die "could not move the bundle back: $!";
	is($cluster->query($cluster->wait_primary(not => 1), $ROWS), '1 2 3 4', 'the other members keep their data');
	interrupted();
	without_primary();
	unknown_primary();

	# member 1 is stopped, and the primary has not archived this commit
	my $unarchived = commit(6, $cluster->wait_primary(not => 1));
	restored($times[0], '1', qr/Recovery leads from backup/, 'the first restore');
	is($cluster->query(1, 'SHOW work_mem'), '5MB', 'the member keeps its own configuration');
	my $after_restore = commit(5);

	restored($times[2], '1 2 3', qr/which a restore has abandoned since/, 'a later target on the abandoned timeline');
	restored($unarchived, '1 2 3 4 6', qr/Recovery leads from backup/, 'a target that was not archived before the first restore');
	restored($after_restore, '1 5', qr/from backup @{[ (backups(1))[0] ]} /, 'a target whose newest backup is on another timeline');
	restored(after_a_crash(), '1 5 7', qr/Recovery leads from backup/, 'a target that a crash had left unarchived');
	return;
}

# The primary runs, but the command gets no superuser's session there.
sub unknown_primary
{
	my $primary = $cluster->wait_primary(not => 1);
	my $saved = "$data{1}.superuser.pgpass";

	$cluster->query($primary, "CREATE ROLE reader LOGIN PASSWORD 'secret'");
	$cluster->eventually_is(5 - $primary, "SELECT to_regrole('reader')", 'reader', 'the standby has the role');
	rename($saved, "$saved.hidden") or die "could not move the password file: $!";
	for my $row ([ 'missing', qr/member [23], which may be the primary/ ], [ 'reader', qr/member $primary, .* is not a superuser/ ])
	{
		local @ENV{qw(PGUSER PGPASSWORD)} = ($row->[0], 'secret');
		refused(restore_to($times[0]), 1, qr/$row->[1].*might delete WAL.*nothing was modified/s, "a restore as role $row->[0]");
	}
	rename("$saved.hidden", $saved) or die "could not move the password file back: $!";

	local $ENV{PGUSER} = 'missing';
	refused(restore_to($before_backups), 1, qr/\A[^\n]*no backup ended before the target/, 'the saved superuser reaches the primary');
	return;
}

# A primary would add a commit after the target.
sub without_primary
{
	my $primary = $cluster->wait_primary(not => 1);
	my $after_last_commit = next_second($primary);

	archive_all($primary);
	$cluster->stop_run($_, 'TERM') for 5 - $primary, $primary;
	refused(restore_to($after_last_commit), 1, qr/no primary could be asked.*has no commit after the target.*Choose an earlier one/s,
		'a target after the last commit');
	$cluster->start_run($_) for 2, 3;
	is($cluster->query($cluster->wait_primary(not => 1), $ROWS), '1 2 3 4', 'the other members keep their data again');
	return;
}

# All members crash with a commit that is not archived.  Returns a time after it.
sub after_a_crash
{
	archive_all(1);
	my $time = commit(7);

	$cluster->stop_run($_, 'TERM') for 2, 3;
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{1});
	my $command = IPC::Run::start([ 'pgraftctl', @{ restore_to($times[0], '--timeout', 180) } ], '>&', \my $said);
	$cluster->wait_until('the command asks for the others', sub { $command->pump_nb; $said =~ /Start the other members now|error:/ });
	ok(-e "$_/global/pg_control", 'without a primary, the member saves its data') for (glob("$data{1}.before-restore-*"))[0] // $directory;
	$cluster->start_run($_) for 2, 3;
	ok($command->finish, 'a restore that waits for its majority') or diag($said);
	$cluster->wait_stable(primary => 1);
	is($cluster->query(1, 'SELECT action, interface, role_name, claimed_command, began_epoch > epoch FROM pgraft_changes ORDER BY number DESC LIMIT 1'),
		'restore|file||pgraftctl restore|t', 'a restore without a primary is recorded');
	return $time;
}

# The recovery waits for a file, so that it cannot end before the signal.
sub interrupted
{
	my $path = "$data{1}/postgresql.auto.conf";
	my $before = slurp_file($path);
	my ($waits, $released) = map { "$directory/$_" } qw(waits released);

	append_to_file($path, "restore_command = 'if grep -q ^recovery_target_time postgresql.auto.conf; then touch $waits;"
		  . " until test -e $released; do sleep 0.1; done; fi; pgbackrest --pg1-path=\"\$PWD\" archive-get %f %p'\n");
	my $command = IPC::Run::start([ 'pgraftctl', @{ restore_to($times[0]) } ], '>&', \my $said);

	$cluster->wait_until('recovery has begun', sub { $command->pump_nb; -e $waits });
	$command->signal('INT');
	$command->finish;
	append_to_file($released, '');
	like($said, qr/the restore was cancelled/, 'Ctrl-C cancels a restore');
	ok(!-e "$data{1}/postmaster.pid", 'its server is stopped') or diag($said);
	is($cluster->query($cluster->wait_primary(not => 1), $ROWS), '1 2 3 4', 'the other members still have their data');
	unlink($path);
	append_to_file($path, $before);
	return;
}

sub restored
{
	my ($time, $rows, $said, $name) = @_;

	succeeds(restore_to($time), qr/$said.*is the primary, with the restored data/s, $name);
	$cluster->wait_stable(primary => 1);
	$cluster->eventually_is($_, $ROWS, $rows, "$name: member $_ has the rows of the target") for 1, 2, 3;
	return;
}

# One tablespace is in the backup, and replay creates the other.  The members share a machine, so only one stays.
sub scratch_server
{
	my $origins = $cluster->query(1, 'SHOW server_version_num') >= 180000 ? 'max_active_replication_origins' : 'max_replication_slots';

	for my $id (2, 3)
	{
		$cluster->stop_run($id, 'TERM');
		succeeds([ qw(remove --yes -D), $data{1}, $id ], qr/./, "the removal of member $id");
	}
	add_tablespace('early');
	$cluster->query(1, "SET client_min_messages = error; CREATE SUBSCRIPTION feed CONNECTION '' PUBLICATION p WITH (connect = false)");
	like(back_up(1), qr/^0 /, 'a backup with a tablespace');
	append_to_file("$data{1}/postgresql.auto.conf", "max_prepared_transactions = 2\n$origins = 40\n");
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_primary;
	$cluster->query(1, $_) for "BEGIN; INSERT INTO t VALUES (9); PREPARE TRANSACTION 'open'",
	  "SELECT pg_replication_origin_create('o' || i), pg_replication_origin_advance('o' || i, '1/0') FROM generate_series(1, 20) i";
	add_tablespace('late');
	my $time = next_second(1);
	$cluster->query(1, $_) for 'UPDATE early SET n = 2', 'DROP TABLE late', 'CHECKPOINT';

	my $files = sub { scalar `find $directory/early $directory/late $directory/repo1 -type f ! -name '0*-*' -printf '%p %T@\\n' | sort` };
	$cluster->eventually_is(1, "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.history.ready'", 0,
		'the member has archived its history file');
	my $before = $files->();
	configure_backups('tablespace-map' => "early=$directory/early");
	succeeds([ qw(scratch open), $scratch, '--target-time', $time, '-D', $data{1} ], qr/higher limits.*is running/s, 'scratch open');
	is(scratch_query($scratch, 'SELECT early.n, late.n FROM early, late'), '1|1', 'the scratch server has both tablespaces as of the target');
	is(scratch_query($scratch, 'SELECT gid, (SELECT count(*) FROM pg_replication_origin_status) FROM pg_prepared_xacts'), 'open|20',
		'it has the limits that were raised after the backup');
	is(scratch_query($scratch, "SELECT subenabled, subslotname, current_setting('archive_mode') FROM pg_subscription"), 'f||off',
		'it neither subscribes nor archives');
	is($files->(), $before, "it has no file in the member's tablespaces");
	is(scratch_query($scratch, 'DROP TABLE early, late') . scratch_query($scratch, 'CHECKPOINT'), '', 'its tables can be dropped');
	is($files->(), $before, "the member's tablespaces and the repository are untouched");

	succeeds([ qw(scratch open), $scratch, '-D', $data{1} ], qr/the end of the archive.*is running/s, 'a second scratch open');
	is(scratch_query($scratch, "SELECT n, to_regclass('late') FROM early"), '2|', 'it has the newest commits');
	refused([ qw(scratch open), $directory ], 1, qr/is not empty/, 'a directory with other files');
	refused([ qw(scratch remove), $data{1} ], 1, qr/is not that of a scratch server/, 'the removal of a member');
	succeeds([ qw(scratch remove), $scratch ], qr/is removed\.$/, 'scratch remove');
	ok(!-e $scratch, 'the directory is gone');
	return;
}

sub add_tablespace
{
	my ($name) = @_;

	mkdir("$directory/$name") or die "could not create a directory: $!";
	$cluster->query(1, $_) for "CREATE TABLESPACE $name LOCATION '$directory/$name'", "CREATE TABLE $name TABLESPACE $name AS SELECT 1 AS n";
	return;
}
