# Copyright (c) 2026, pgraft contributors

# A transaction, an LSN and a restore point are targets, also after earlier restores.  What the archive lacks or has
# twice is refused while the member has its data.  The manual's recipe brings a dropped table back.  No setting of the
# member bends or delays its recovery, and a scratch server shows values as the cluster does.

use strict;
use warnings FATAL => 'all';

use IPC::Run ();
use PgraftBackups;
use PgraftCtl;
use PgraftManual ();
use PostgreSQL::Test::Utils;
use Test::More;

my $ROWS = "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t";

require_pgbackrest();
set_up('restore_targets');
$cluster->expect_failovers(crash => 'any', operator => 'any');
form_with_backups(1, 'compress-type' => 'none');
my $scratch = "$sockets/scratch";
my $origins = sql('SHOW server_version_num') >= 180000 ? 'max_active_replication_origins' : 'max_replication_slots';

restart_with(max_connections => 150, $origins => 30, timezone => 'Asia/Tokyo', lc_monetary => 'C.utf8', 'shop.tenant' => 'north');
sql($_) for 'CREATE DATABASE shop', 'CREATE DATABASE old';
in_shop('CREATE TABLE prices AS SELECT 7 AS n');
like(back_up(1), qr/^0 /, 'the first backup');
next_second(1);
dropped_table();
dropped_database();
member();
done_testing();

END
{
	local $? = 0;
	pgraftctl(qw(scratch remove), $scratch) if $scratch;
}

sub sql
{
	my ($statement) = @_;

	return $cluster->query(1, $statement);
}

sub in_shop
{
	my ($statement) = @_;

	return join('', run_command([ qw(psql -XAtq -d shop -h), $sockets, '-p', $port{1}, '-c', $statement ]));
}

sub restart_with
{
	my (%settings) = @_;

	append_to_file("$data{1}/postgresql.auto.conf", join('', map { "$_ = '$settings{$_}'\n" } sort keys %settings));
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_primary;
	return;
}

# Inserts a row, and returns its transaction.
sub insert
{
	my ($n) = @_;

	return sql("INSERT INTO t VALUES ($n) RETURNING pg_current_xact_id()");
}

sub opened
{
	my ($name, @target) = @_;

	succeeds([ qw(scratch open), $scratch, '-D', $data{1}, @target ], qr/is running/, $name);
	return;
}

sub restore_to
{
	my (@target) = @_;

	return [ qw(restore --yes -D), $data{1}, @target ];
}

sub restored
{
	my ($target, $rows, $said, $name) = @_;

	succeeds(restore_to(@$target), qr/$said.*is the primary/s, $name);
	is(sql($ROWS), $rows, "$name: the rows are those of the target");
	return;
}

# Runs the manual's commands, with the options that the first one prints.
sub dropped_table
{
	my $page = slurp_file("$ENV{PGRAFT_SOURCE}/docs/operate/restore.md");
	my $file = in_shop("SELECT pg_relation_filenode('prices')");
	local @ENV{qw(HOME PGHOST PGPORT)} = ($sockets, $sockets, $port{1});

	in_shop($_) for 'INSERT INTO prices VALUES (8)', 'DROP TABLE prices';
	like(back_up(1), qr/^0 /, 'a backup after the DROP');
	my ($list) = run_command([ qw(sh -ec), PgraftManual::block_with($page, qr/pgraftctl drops/) ]);
	like($list, qr/^2\S+ \S+ +\d+ +shop +files $file$/m, 'the list has the DROP, with its database and its file');

	my ($options) = $list =~ /restore with: (.*)/;
	my ($said, $error) = run_command([ qw(sh -ec), PgraftManual::block_with($page, qr/scratch open .*--target-xid/) =~ s/--target-xid.*/$options/r ]);
	like($said, qr/to transaction \d+ \(left out\).*is removed/s, "the manual's recipe runs") or diag($error);
	is(in_shop('SELECT sum(n) FROM prices'), 15, 'the table is back, with its last row');
	return;
}

# DROP DATABASE deletes its files before it commits.
sub dropped_database
{
	my $has_old = sub { join('', run_command([ qw(psql -XAtq -p 5499 -d old -h), $scratch, '-c', 'SELECT 1' ])) };
	my $time = next_second(1);

	my $within = drop_around_commits();
	my (undef, $list) = pgraftctl(qw(drops -D), $data{1}, '--since', $time);
	my ($xid) = $list =~ /\Atime.*\n\S+ \S+ +(\d+) .* the database\nFor/ or diag($list);
	refused([ qw(scratch open), $scratch, '-D', $data{1}, '--target-time', $within ],
		1, qr/lies within a DROP DATABASE.*use: --target-xid $xid /s, 'a time within the DROP, after another commit');
	for my $target ([ '--target-time', $time ], [ '--target-xid', $xid ])
	{
		opened("a target before DROP DATABASE, by $target->[0]", @$target);
		is($has_old->(), 1, "$target->[0]: the database can be used");
	}
	is(scratch_query($scratch, "SELECT current_setting('timezone'), current_setting('lc_monetary'), current_setting('shop.tenant')"),
		'Asia/Tokyo|C.utf8|north', 'the scratch server shows values as the cluster does');
	return;
}

# Holds DROP DATABASE at its checkpoint while another transaction commits.  Returns a time after that commit.
sub drop_around_commits
{
	my $checkpointer = sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");

	kill('STOP', $checkpointer) or die "could not stop the checkpointer: $!";
	my $drop = IPC::Run::start([ qw(psql -Xq -d postgres -h), $sockets, '-p', $port{1}, '-c', 'DROP DATABASE old' ]);
	my $time = eval {
		$cluster->wait_until('the DROP waits',
			sub { sql("SELECT count(*) FROM pg_stat_activity WHERE query ~ '^DROP DATABASE' AND wait_event ~ '^Checkpoint'") });
		sql('CREATE TABLE meanwhile ()');
		sql('SELECT clock_timestamp()');
	};
	kill('CONT', $checkpointer);
	$drop->finish or die 'could not drop the database';
	return $time // die 'could not commit during the DROP';
}

sub member
{
	restart_with(max_prepared_transactions => 2);
	sql($_) for "BEGIN; INSERT INTO t VALUES (0); PREPARE TRANSACTION 'p'", "ROLLBACK PREPARED 'p'", "SELECT pg_create_restore_point('twice')";
	my @xids = insert(1);
	my $lsn = sql('SELECT pg_current_wal_insert_lsn()');
	push(@xids, insert(2));
	my $damaged = archive_all(1);
	sql("SELECT pg_create_restore_point('$_')") for 'twice', "it''s done";
	my $subxid = sql('BEGIN; SAVEPOINT s; INSERT INTO t VALUES (3) RETURNING xmin; COMMIT');
	my $late = next_second(1);
	push(@xids, map { insert($_) } 4 .. 20);
	sql("SELECT pg_replication_origin_create('o' || i), pg_replication_origin_advance('o' || i, '1/0') FROM generate_series(1, 25) i");
	my $with_origins = insert(21);
	sql('SELECT pg_replication_origin_drop(roname) FROM pg_replication_origin');
	restart_with(max_connections => 40, max_prepared_transactions => 0, $origins => 20, recovery_min_apply_delay => '1h',
		recovery_target_inclusive => 'on', recovery_target_name => 'twice');

	refusals($damaged, $late, $with_origins);
	restored([ '--target-xid', $xids[1] ], '1', qr/transaction $xids[1] \(left out\)/, 'a transaction');
	restored([ '--target-name', "it's done" ], '1 2', qr/restore point.*which a restore has abandoned/, 'a point on the abandoned timeline');

	# this timeline uses the same ids again
	my $again = insert(30);
	$again = insert(30) while $again < $xids[2];
	refused(restore_to('--target-xid', $again), 1, qr/is ambiguous(.*use: --target-xid $again --target-timeline \d+\n){2}/s, 'a transaction of two timelines');
	restored([ '--target-lsn', $lsn ], '1', qr/LSN $lsn/, 'an LSN that all timelines share');
	return variables($subxid);
}

sub refusals
{
	my ($segment, $late, $with_origins) = @_;
	my $started = sql('SELECT pg_postmaster_start_time()');
	my ($path) = glob("$directory/repo1/archive/main/*/*/$segment-*");

	refused(restore_to(qw(--target-xid 99999)), 1, qr/has no end of transaction 99999.*nothing was modified/s, 'an unknown transaction');
	refused(restore_to(qw(--target-name never)), 1, qr/has no restore point "never"/, 'an unknown point');
	refused(restore_to(qw(--target-lsn F/0)), 1, qr{has no record at LSN F/0}, 'an LSN after the end');
	refused(restore_to(qw(--target-name twice)), 1, qr/is ambiguous(.*use: --target-lsn \S+ --target-inclusive){2}/s, 'a name of two points');
	refused(restore_to('--target-xid', $with_origins), 1, qr/needs 25 replication origins/, 'more origins than the member allows');
	refused(restore_to(qw(--target-xid 5 --target-name x)), 2, qr/only one of/, 'two targets');
	refused(restore_to($_->[0], $_->[1]), 2, qr/invalid value/, "@$_") for [qw(--target-xid 1e3)], [qw(--target-lsn 0/1x)];

	rename($path, "$directory/segment") or die "could not move a segment: $!";
	append_to_file($path, slurp_file("$directory/segment") =~ s/twice/thrice/r =~ s/.\z//sr);
	refused(restore_to('--target-time', $late), 1, qr/segment $segment is damaged.*nothing was modified/s, 'a damaged segment before the target');
	rename("$directory/segment", $path) or die "could not move the segment back: $!";
	is(sql('SELECT pg_postmaster_start_time()'), $started, 'no refusal has stopped the server');
	return;
}

# As in pgBackRest, the variables include the transaction.
sub variables
{
	my ($xid) = @_;
	my $timeline = sql("SELECT max(timeline) FROM pgraft_history WHERE epoch < (SELECT min(epoch) FROM pgraft_history WHERE kind = 'restore')");
	local @ENV{qw(PGBACKREST_TYPE PGBACKREST_TARGET PGBACKREST_TARGET_TIMELINE)} = ('xid', $xid, $timeline);

	succeeds([ qw(restore-backup -D), "$directory/copy" ], qr/transaction $xid \(included\).*is restored/s, 'a subtransaction in the variables');
	delete local @ENV{qw(PGBACKREST_TYPE PGBACKREST_TARGET PGBACKREST_TARGET_TIMELINE)};
	opened('an included subtransaction', '--target-xid', $xid, '--target-inclusive', '--target-timeline', $timeline);
	is(scratch_query($scratch, $ROWS), '1 2 3', 'its whole transaction is restored');
	return;
}
