# Copyright (c) 2026, pgraft contributors

# A member is copied with little more space than the database needs, so the old data is
# removed first.  If the copy would not fit even then, pgraftctl reports the sizes and
# changes nothing, and "pgraftctl run" keeps the server running for reads.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

die "PGRAFT_PRELOAD is not set: run the tests with make\n" if !$ENV{PGRAFT_PRELOAD};
set_up('space');
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', $from ], qr/Member $id/, "join of member $id");
}
$cluster->query(1, 'CREATE TABLE t (n int); INSERT INTO t VALUES (1)');
$cluster->wait_stable(primary => 1);

# enough for one database of this size, and not for two
append_to_file("$data{2}/conf.own", "# mine\n");
my ($status, $out, $error) = with_space(20, 'rejoin', '--yes', '--force', '-D', $data{2});
is($status, 0, 'a member is copied without space for two databases') or diag($error);
like($error, qr/not enough space for two copies .* removing the old data first/, 'the old data is removed first');
$cluster->wait_stable(primary => 1, standbys => [2]);
is($cluster->ask(2, 'SELECT n FROM t'), 1, 'the copied member has the rows');
ok(-e "$data{2}/conf.own", 'the copied member keeps its own files');

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
unlink("$data{2}.pgraft/rejoin");
$cluster->query(1, 'CREATE TABLE large AS SELECT g, repeat(md5(g::text), 20) FROM generate_series(1, 120000) g');
($status, $out, $error) = with_space(0, 'rejoin', '--yes', '--force', '-D', $data{2});
is($status, 1, 'a copy that cannot fit is refused');
like($error, qr/does not fit into ".*data2".*needs \d+ MB\.  0 MB are free, and the old data takes \d+ MB/s, 'the error names the required and the free space');
ok(-e "$data{2}/global/pg_control", 'a copy that does not fit removes no data');
system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{2}, '-l', "$data{2}.log");
$cluster->wait_stable(primary => 1, standbys => [2]);

# ----------------------------------------------------------------
# the same under supervision
# ----------------------------------------------------------------

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
$cluster->query(1, 'CREATE TABLE larger AS SELECT l.* FROM large l, generate_series(1, 3)');
append_to_file("$data{1}/pgraft.conf", "max_slot_wal_keep_size = 8MB\nmin_wal_size = 8MB\nmax_wal_size = 8MB\n");
system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{1});
$cluster->wait_until(
	'the WAL that server 2 needs is gone',
	sub {
		$cluster->query(1, 'INSERT INTO t VALUES (3)');
		$cluster->query(1, 'SELECT pg_switch_wal()');
		$cluster->query(1, 'CHECKPOINT');
		return ($cluster->query(1, "SELECT wal_status = 'lost' FROM pg_replication_slots WHERE slot_name = 'pgraft_node2'")) eq 't';
	});
{
	local $ENV{LD_PRELOAD} = "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so";
	local $ENV{PGRAFT_FREE_MB} = 0;
	$cluster->start_run(2);
}
$cluster->wait_until('the supervisor says that a copy does not fit', sub { $cluster->said(2) =~ /does not fit into/ });

# the supervisor can say that while the server is still starting
$cluster->eventually_is(2, 'SELECT max(n) FROM t', 1, 'the server still serves reads if a copy does not fit');
unlike($cluster->said(2), qr/Cloning/, 'run starts no copy that does not fit');
$cluster->stop_run(2, 'TERM');
unlink("$directory/run2.log");
$cluster->start_run(2);
$cluster->wait_stable(primary => 1, standbys => [2]);
is($cluster->ask(2, 'SELECT max(n) FROM t'), 3, 'the server is copied when there is space');
$cluster->stop_run(2, 'TERM');
done_testing();

sub with_space
{
	my ($megabytes, @command) = @_;

	local $ENV{LD_PRELOAD} = "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so";
	local $ENV{PGRAFT_FREE_MB} = $megabytes;
	return pgraftctl(@command);
}
