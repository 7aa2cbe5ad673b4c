# Copyright (c) 2026, pgraft contributors

# "run", "rejoin" and "reinit" restore a backup with --with.  Such a member is not counted in a failover until it
# has the commits that it had confirmed.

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
