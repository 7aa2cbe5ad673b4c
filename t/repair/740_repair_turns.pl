# Copyright (c) 2026, pgraft contributors

# Both standbys need a copy at once.  The second repair waits, so the primary keeps its majority.  When the
# first repairer hangs, the second member is copied while its server runs.  Without room for that, the
# repair waits for a standby that lags, but the second of two voters is stopped all the same.
# The primary may commit alone, so that its commits show that it has a majority.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT %run);
use PgraftRepairs;
use PostgreSQL::Test::Utils;
use Test::More;

use constant WAITS => q{SELECT detail FROM pgraft_health WHERE check_name = 'members'};

set_up('turns');
$cluster->expect_failovers(crash => 'any');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", PgraftRepairs::SETTINGS . "pgraft.commit_alone = on\n");
$cluster->query(1, 'SELECT pg_reload_conf(); CREATE TABLE t (n int)');
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/Member $_/, "join of member $_")
  for 2, 3;
$cluster->wait_stable(primary => 1);

# ----------------------------------------------------------------
# One after the other
# ----------------------------------------------------------------
outrun(1, 2, 3);
my $finish_first = $cluster->hold_copy($data{2}, sub { $cluster->start_run(2) });
$cluster->wait_until('the first copy is under way', sub { $cluster->disk_count('copy', 'waiting') });
my $first_disk = $cluster->{disk}{copy};
my $finish_second = $cluster->hold_copy($data{3}, sub { $cluster->start_run(3) });

$cluster->wait_until('the second repair waits', sub { $cluster->said(3) =~ /the repair waits for member 2, because the majority/ });
for my $id (1, 3)
{
	like($cluster->wait_until("member $id shows the wait", sub { ($cluster->ask($id, WAITS) // '') =~ /(node3 \(its repair waits.*)/ && $1 }),
		qr/waits for node2, because the majority needs its vote/, "the health of member $id says what the repair waits for");
}
ok(($cluster->try_query(1, 'INSERT INTO t VALUES (1)'))[0], 'the primary commits meanwhile');
like(($cluster->try_query(1, 'SELECT pgraft_switchover()'))[2], qr/switchover (may )?interrupts? the (copy for|repair of) member 2/,
	'a switchover names the repair');

# ----------------------------------------------------------------
# A repairer that hangs
# ----------------------------------------------------------------
kill('STOP', $run{2});
$cluster->wait_until('the second copy is under way', sub { $cluster->disk_count('copy', 'waiting') });
like($cluster->query(3, q{SELECT detail FROM pgraft_health WHERE check_name = 'own server'}), qr/its supervisor has begun the repair/,
	'the member needs no command');
like($cluster->said(3), qr/Cloning .* beside its old data/, 'the second member no longer waits');
ok(($cluster->try_query(1, 'INSERT INTO t VALUES (2)'))[0], 'the primary commits during that copy');

my $postmaster = $cluster->postmaster(3);
kill('KILL', $postmaster);
$cluster->wait_until('the server runs again', sub { ($cluster->postmaster(3) // $postmaster) != $postmaster && $cluster->ask(3, 'SELECT 1') });
ok(-d "$data{3}/pgsql_tmp.half", 'the supervisor restarts its server, and keeps the copy');
$cluster->wait_primary;
like($cluster->wait_until('the primary shows the repair', sub { ($cluster->ask(1, WAITS) // '') =~ /(node3 \(being.*)/ && $1 }),
	qr/being (cloned|repaired by its supervisor)/, 'the second member is not reported as down');
$finish_second->();
$cluster->wait_stable(primary => 1, standbys => [3]);
is($cluster->query(3, 'SELECT sum(n) FROM t'), 3, 'the second member has the copy');
is(scalar(() = $cluster->said(3) =~ /Cloning/g), 1, 'one copy was enough');

$cluster->{disk}{copy} = $first_disk;
$finish_first->();
kill('CONT', $run{2});
$cluster->wait_stable(primary => 1);

# A member streams before its supervisor has given the turn back.
$cluster->wait_until('the turn of member 2 has ended',
	sub { ($cluster->node(1)->log_content =~ /(may stop for its repair|repair of a member has ended) \(member 2\)/g)[-1] =~ /ended/ });

# ----------------------------------------------------------------
# No room, and the other standby lacks commits
# ----------------------------------------------------------------
$cluster->kill_run(3);
$cluster->wait_stable(primary => 1);
my $receiver = $cluster->walreceiver(2);
kill('STOP', $receiver);
$cluster->query(1, 'INSERT INTO t VALUES (4)');
outrun(1, 3);
$cluster->start_run(3, LD_PRELOAD => $cluster->built('preload/pgraft_small_disk.so'), PGRAFT_FREE_MB => 30);
like($cluster->wait_until('the repair without room waits', sub { ($cluster->ask(1, WAITS) // '') =~ /(node3 \(its repair waits.*)/ && $1 }),
	qr/waits for node2, because the cluster needs its copy/, 'a repair without room waits for the standby that lags');
is($cluster->query(3, 'SELECT max(n) FROM t'), 4, 'the member keeps its copy of the commit meanwhile');
$cluster->wait_until('the supervisor has seen the wait', sub { $cluster->said(3) =~ /needs this member's copy/ });
kill('CONT', $receiver);
$cluster->wait_stable(primary => 1);
like($cluster->said(3), qr/needs this member's copy.*removing the old data first/s, 'the repair begins when that standby has caught up');

# ----------------------------------------------------------------
# Two voters, and no room
# ----------------------------------------------------------------
$cluster->stop_run(2, 'TERM');
$cluster->query(1, 'SELECT pgraft_remove_node(2)');
$cluster->kill_run(3);
$cluster->wait_stable(primary => 1, standbys => [3]);
outrun(1, 3);

# as after a reboot, another process has the id of one that had begun a task
unlink("$data{3}.pgraft/task");
append_to_file("$data{3}.pgraft/task", "pgraft-task 1 id 1 kind reinit state begun pid $$ reason \n");
$cluster->start_run(3, LD_PRELOAD => $cluster->built('preload/pgraft_small_disk.so'), PGRAFT_FREE_MB => 30);
$cluster->wait_stable(primary => 1, standbys => [3]);
like($cluster->said(3), qr/no room for a second copy.*removing the old data first/s, 'the supervisor stops the server, and says why');
is($cluster->query(1, 'SELECT state FROM pgraft_node_task(3)'), 'failed', 'a task from before the supervisor does not stay open');
$cluster->stop_run(3, 'TERM');
done_testing();
