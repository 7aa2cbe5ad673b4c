# Copyright (c) 2026, pgraft contributors

# "run", "rejoin" and "reinit" restore a backup with --with.  Such a member is not counted in a failover until it
# has the commits that it had confirmed.  A delayed one leaves the archive, although it never reaches its end.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT %run);
use PgraftRepairs qw(:DEFAULT :backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('from_backup');
$cluster->expect_failovers(crash => 'any');
init_with_archive();
my $restore = take_backup(1, 'backup');
my $delta = "test -d \"\$PGDATA/base\" && echo 'has old files'; rm -rf \"\$PGDATA\"/* && $restore";

succeeds([ 'join', join_options(2), '--max-rate', '1024M' ], qr/Member 2/, 'join with a rate');
supervise(3, join_options(3), '--delta', '--with', $delta);
$cluster->wait_stable(primary => 1);
like($cluster->said(3), qr/Restoring a backup/, 'the first join of "run" uses the backup');

append_to_file("$data{3}/own.txt", 'mine');
$cluster->query(1, 'INSERT INTO t VALUES (1)');
succeeds([ 'reinit', '-D', $data{1}, 3, '--yes' ], qr/Done/, 'reinit');
$cluster->eventually_is(1, q{SELECT DISTINCT claimed_command FROM pgraft_changes WHERE action = 'reinit'}, 'pgraftctl reinit', 'reinit is recorded');
like($cluster->said(3), qr/has old files/, 'reinit uses the delta restore of the supervisor');
is(slurp_file("$data{3}/own.txt"), 'mine', 'the member keeps its own files');
has_sum(3, 1, 'the member has what was written after the backup');
unlike($cluster->said(3), qr/Cloning/, 'the primary was not copied');
refused([ 'reinit', '-D', $data{1}, 3, '--yes', '--with', 'true' ], 2, qr/only on the machine of that member/, 'a command for another member');
refused([ 'run', '-D', $data{2}, '--delta' ], 2, qr/--delta needs --with/, '--delta alone');
refused([ 'run', '-D', $data{2}, '--max-rate', $_ ], 2, qr/invalid transfer rate/, "the rate $_") for '31', '1G', '1025M';
delayed_member();

# Only members 1 and 2 have the next commit, and member 2 then loses it.
$cluster->wait_stable(primary => 1);
my $sender = $cluster->query(1, "SELECT pid FROM pg_stat_replication WHERE application_name = 'node3'");
kill('STOP', $sender);
$cluster->query(1, 'INSERT INTO t VALUES (2)');
$cluster->pause_at(2, 'follow');
succeeds([ 'rejoin', '-D', $data{2}, '--force', '--yes', '--timeout', 10, '--with', $restore ], qr/Restoring.*has not caught up/s, 'rejoin');
$cluster->eventually_is(1, "SELECT count(*) FROM pgraft_health WHERE code = 'restoring'", 1, 'health names the restored member');
like(($cluster->try_query(1, 'SELECT pgraft_reinit_node(3)'))[2], qr/the data of member 3 is needed/, 'it does not count as a copy');
$cluster->kill_all(1);
like(
	$cluster->wait_until('member 2 reacts to the failover', sub { ($cluster->ask(2, 'SELECT h::text FROM pg_stat_pgraft_ha h') // '') =~ /(not counted.*)/ && $1 }),
	qr/its restored backup has not caught up/,
	'the restored member does not report');
$cluster->pause_at(2);
succeeds([ 'start', '-D', $data{1} ], qr/running/, 'start of the old primary');
my $primary = $cluster->wait_stable;
has_sum($_, 3, "member $_ has the acknowledged commit") for 1 .. 3;

$cluster->kill_all($primary);
has_sum($cluster->wait_primary(not => $primary), 3, 'both restored members count in the next failover');
$cluster->stop_run(3, 'TERM');
done_testing();

# Lets member 3 have a delay, and twice need WAL that only the archive has, while the archive keeps growing.
sub delayed_member
{
	my $next = $cluster->query(1, "SELECT pg_walfile_name(pg_current_wal_lsn())");
	my $commit = "SELECT pg_logical_emit_message(true, 'fill', 'x')";

	$cluster->wait_until('the primary has removed WAL that the backup needs', sub {
		$cluster->query(1, $_) for "$commit, pg_switch_wal()", 'CHECKPOINT';
		return !-e "$data{1}/pg_wal/$next";
	});
	$cluster->wait_stable(primary => 1);
	$cluster->query(1, $_) for 'ALTER SYSTEM SET archive_timeout = 1', 'SELECT pg_reload_conf()';
	$cluster->query(3, "ALTER SYSTEM SET recovery_min_apply_delay = '3s'");
	$cluster->query(1, 'SELECT pgraft_reinit_node(3)');
	$cluster->wait_ok('a delayed member streams after its repair from a backup', sub {
		$cluster->query(1, $commit);
		return $cluster->said(3) =~ /has old files.*has old files/s &&
		  $cluster->ask(3, "SELECT count(*) FROM pg_stat_wal_receiver WHERE latest_end_lsn IS NOT NULL");
	});
	remove_needed_wal(1, 3);
	$cluster->wait_ok('it streams again after it has lost its slot', sub {
		$cluster->query(1, $commit);
		return $cluster->query(1, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node3' AND state = 'streaming'");
	});
	unlike($cluster->said(3), qr/Cloning/, 'it needed no clone');
	$cluster->query(1, $_) for 'ALTER SYSTEM RESET archive_timeout', 'SELECT pg_reload_conf()';
	$cluster->query(3, $_) for 'ALTER SYSTEM RESET recovery_min_apply_delay', 'SELECT pg_reload_conf()';
	return;
}
