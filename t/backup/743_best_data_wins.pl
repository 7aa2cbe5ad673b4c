# Copyright (c) 2026, pgraft contributors

# Commands that can lose commits look for them first.  A restore without a target refuses to end at a gap in
# the archive, and saves a member that has more.  A forced failover replays the archive, but follows no
# foreign timeline, and waits only for a while.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use IPC::Run;
use PgraftCtl;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

use constant LAST_EPOCH => 'SELECT kind, loss_accepted, archive_replay FROM pgraft_history ORDER BY epoch DESC LIMIT 1';

set_up('best');
$cluster->expect_failovers(crash => 'any', operator => 'any');
my $archive = "$directory/archive";
mkdir($archive) or die "could not create \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf",
	"archive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\nrestore_command = 'cp \"$archive/%f\" \"%p\"'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
$cluster->query(1, 'CREATE TABLE t (n int)');
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/Member $_/, "join of member $_")
  for 2, 3;
$cluster->wait_stable(primary => 1);
restore_to_gap();
restore_beside_stopped();
force_with_archive();
done_testing();

# Inserts a row on member 1, and returns the name of its segment once that is archived.
sub archived_row
{
	my ($n) = @_;

	$cluster->query(1, "INSERT INTO t VALUES ($n)");
	my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("row $n is archived", sub { -e "$archive/$file" });
	return $file;
}

sub stop { my (@ids) = @_; system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$_}) for @ids; return; }

sub restore_to_gap
{
	system_or_bail('pg_basebackup', '-d', $cluster->connection(1), '-D', "$directory/backup", '-c', 'fast', '--no-sync');
	my @files = map { archived_row($_) } 1 .. 4;

	stop(1);
	my $other = $cluster->wait_primary;
	rmtree($data{1});
	system_or_bail('cp', '-a', "$directory/backup", $data{1});
	append_to_file("$data{1}/recovery.signal", '');

	# the next primary may archive a file again that was removed
	append_to_file("$data{1}/postgresql.conf", "restore_command = 'test %f != $files[1] && cp \"$archive/%f\" \"%p\"'\n");
	refused([ 'restore', '--yes', '-D', $data{1} ], 1, qr/ended at a gap: the archive lacks $files[1], but has $files[2].*--allow-data-loss/s,
		'restore without a target');
	is($cluster->query($other, 'INSERT INTO t VALUES (5); SELECT sum(n) FROM t'), 15, 'the other members keep their data, and their primary');

	my ($status, undef, $warnings) = pgraftctl('restore', '--yes', '--allow-data-loss', '-D', $data{1});
	is($status, 0, 'restore --allow-data-loss') or diag($warnings);
	my ($saved) = $warnings =~ /member (\d) has \d+ bytes of later WAL/;
	ok(defined $saved, 'the command names a member that has more');
	is($cluster->query(1, LAST_EPOCH), 'restore|t|', 'the history has the loss');

	# as if they had stopped before they saw the new primary
	$cluster->wait_until("member $_ has stopped streaming",
		sub { ($cluster->ask($_, 'SHOW pgraft.member_state') // '') =~ /role=(rewind|reclone)/ })
	  for 2, 3;
	ok(unlink("$data{$saved}.pgraft/given_up"), 'that member has recorded that it is to be saved');
	stop($saved);
	unlink("$data{$saved}.pgraft/$_") for 'given_up', 'rejoin';
	succeeds([ 'rejoin', '--yes', '-D', $data{$_} ], qr/Done/, "rejoin of member $_") for $saved, 5 - $saved;
	like(join(' ', map { glob("$data{$_}.before-epoch-*") } 2, 3), qr/^\Q$data{$saved}\E\.before-epoch-\d+$/, 'only that member is saved');
	$cluster->wait_stable(primary => 1);
	return;
}

# The archive lacks only the last row, and the members that have it are stopped.
sub restore_beside_stopped
{
	rmtree([ "$directory/backup", glob("$directory/*.before-epoch-*") ]);
	system_or_bail('pg_basebackup', '-d', $cluster->connection(1), '-D', "$directory/backup", '-c', 'fast', '--no-sync');
	archived_row(0);
	$cluster->query(1, 'INSERT INTO t VALUES (100)');
	$cluster->wait_stable(primary => 1);
	stop(3, 2, 1);
	rmtree($data{1});
	system_or_bail('cp', '-a', "$directory/backup", $data{1});
	append_to_file("$data{1}/recovery.signal", '');

	my $command = IPC::Run::start([ qw(pgraftctl restore --yes --timeout 180 -D), $data{1} ], '>&', \my $said);
	$cluster->wait_until('the command asks for the others', sub { $command->pump_nb; $said =~ /Start the other members now/ });
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{2}, '-l', "$data{2}.log");
	ok($command->finish, 'restore while a member is stopped') or diag($said);
	like($said, qr/member 3 does not answer.*each member that may have more is saved/s, 'the command names that member');
	$cluster->wait_until('member 2 has stopped streaming', sub { ($cluster->ask(2, 'SHOW pgraft.member_state') // '') =~ /role=(rewind|reclone)/ });
	succeeds([ 'rejoin', '--yes', '-D', $data{$_} ], qr/Keeping its data in/, "member $_ is saved before its repair") for 2, 3;
	$cluster->wait_stable(primary => 1);
	return;
}

sub force_with_archive
{
	stop(3);
	archived_row(10);

	# a drill has begun a timeline after the first of these rows
	my ($timeline, $fork) = split(/\|/, $cluster->query(1, 'SELECT timeline_id, pg_current_wal_lsn() FROM pg_control_checkpoint()'));
	my $history = slurp_file(sprintf('%s/%08X.history', $archive, $timeline));
	archived_row(20);
	stop(1, 2);
	append_to_file(sprintf('%s/%08X.history', $archive, $timeline + 1), "$history$timeline\t$fork\tno recovery target specified\n");

	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{3}, '-l', "$data{3}.log");
	succeeds([ 'failover', 3, '--allow-data-loss', '--yes', '-D', $data{3} ], qr//, 'a forced failover to the member that was away');
	is($cluster->query(3, 'SELECT sum(n) FROM t'), 31, 'it has the rows of the archive');
	is($cluster->query(3, LAST_EPOCH), 'forced_failover|t|complete', 'the history says so');

	$cluster->query(3, $_) for "ALTER SYSTEM SET restore_command = 'sleep 600'", 'SELECT pg_reload_conf()';
	my ($status, undef, $warnings) = pgraftctl('failover', 3, '--allow-data-loss', '--yes', '-D', $data{3});
	is($status, 0, 'an archive that hangs does not prevent a forced failover');
	like($warnings, qr/the archive did not answer/, 'the command names that archive');
	is($cluster->query(3, LAST_EPOCH), 'forced_failover|t|timed_out', 'the history does too');
	return;
}
