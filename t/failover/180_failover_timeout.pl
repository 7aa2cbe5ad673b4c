# Copyright (c) 2026, pgraft contributors

# The failover timeout.  Without a lease, clients wait and continue.  The wait can be cancelled
# and is bounded, and a primary that is alone is not demoted.  A silent primary is replaced after
# the failover timeout, which then doubles.
# Runs alone: the failover timeout is 1 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, timers => { election => '1s' }, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(silent => 1);
$cluster->form;
$cluster->let_primary_lead;
$cluster->query(1, 'CREATE TABLE t (v text); CREATE UNLOGGED TABLE cache AS SELECT 1 AS n; CREATE ROLE app LOGIN; GRANT ALL ON t TO app');
# the standbys pause
my ($open, $reader, $cancelled) = map { $cluster->session(1, 'user=app') } 1 .. 3;
begin_work('standbys');
$cluster->freeze_all($_) for 2, 3;
$cluster->eventually_is(1, 'SELECT pgraft_is_primary()', 'f', 'the lease ends while the standbys pause, and a superuser can look');
$open->say('COMMIT');
$_->say("SELECT 'read', count(*) FROM t") for $reader, $cancelled;
$cluster->eventually_is(1, "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' AND wait_event_type = 'Extension'",
	3, 'a COMMIT and two statements wait');
$cluster->query(1, "SELECT pg_cancel_backend($cancelled->{pid})");
ok($cancelled->heard(qr/57014/, 20), 'a waiting statement can be cancelled');
$cluster->thaw($_) for 2, 3;
ok($open->heard(qr/^COMMIT$/m, 30), 'the COMMIT succeeds when the standbys return');
ok($reader->heard(qr/^read\|/m, 30), 'a waiting statement continues when the standbys return');

# the primary pauses until the others have another leader
$cluster->let_primary_lead;
begin_work('primary');
$cluster->freeze_all(1);
$cluster->eventually_is(2, 'SELECT pgraft_get_leader() IN (2, 3)', 't', 'the others elect a leader');
$cluster->query(2, "SELECT pgraft_kv_put('written', 'without the primary')");
$cluster->thaw(1);
$open->say('COMMIT');
ok($open->heard(qr/^COMMIT$/m, 30), 'a transaction outlives a pause of the primary');
is($cluster->query(2, 'SELECT max(epoch) FROM pgraft_history'), 1, 'no pause has begun an epoch');

# the standbys stay away
$cluster->set_timers(failover => '1s');
$cluster->wait_stable;
my $idle = $cluster->session(1, 'user=app');
$cluster->freeze_all($_) for 2, 3;
$cluster->eventually_logs(1, qr/pgraft terminates \d+ sessions/, 'sessions end when another primary can exist');
$idle->say('SELECT 1');
ok($idle->heard(qr/LOST/, 20), 'an idle session has ended');
like(($cluster->try_query(1, 'SELECT count(*) FROM t'))[2], qr/not the primary/, 'statements are refused after the wait');
$cluster->thaw($_) for 2, 3;
$cluster->eventually_is(1, 'SELECT count(*) FROM cache', 1, 'the primary continues, with its unlogged table');
is($cluster->query(1, 'SELECT max(epoch) FROM pgraft_history'), 1, 'a primary that was alone has not been demoted');

# the primary stays silent
$cluster->wait_stable;
$cluster->freeze_all(1);
my $next = $cluster->wait_primary(not => 1);
is($cluster->query($next, 'SELECT cause, duration >= 1000 FROM pgraft_history WHERE epoch = 2'),
	'silent|t', 'the history has the cause, and its duration includes the failover timeout');
$cluster->eventually_is($next, 'SELECT strikes, failover_timeout FROM pg_stat_pgraft_ha', '1|2000',
	'the failover timeout is longer after a failover');
$cluster->thaw(1);
$_->end for $open, $reader, $cancelled, $idle;
done_testing();

sub begin_work
{
	my ($what) = @_;

	$open->say("BEGIN; INSERT INTO t VALUES ('$what')");
	$open->heard(qr/^INSERT/m, 30) or die "no open transaction: $open->{out}";
	return;
}
