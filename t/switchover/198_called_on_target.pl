# Copyright (c) 2026, pgraft contributors

# pgraft_switchover() is called on its target, while the primary removes rows.  The call's
# snapshot does not hold up the replay that the switchover waits for.  A statement that also
# reads a table keeps its snapshot.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => <<'CONF');
max_standby_streaming_delay = -1
CONF
$cluster->expect_failovers(switchover => 2);
$cluster->form;
$cluster->query(1, 'CREATE TABLE t AS SELECT generate_series(1, 1000) id');

my $call = begin_switchover(1, 2, 'SELECT pgraft_switchover(2)');
$cluster->query(1, 'DELETE FROM t');
$cluster->query(1, 'VACUUM t');
my $lsn = $cluster->query(1, 'SELECT pg_current_wal_flush_lsn()');
$cluster->wait_until('the target replays the removal of the rows',
	sub { ($cluster->ask(2, "SELECT pg_last_wal_replay_lsn() >= '$lsn'") // '') eq 't' });
$cluster->pause_at(1);
ok($call->heard(qr/^2$/m, 60), 'the call returns the new primary');
$call->end;
$cluster->wait_stable(repair => 1);

$call = begin_switchover(2, 3, 'SELECT pgraft_switchover(3), (SELECT count(*) FROM t)');
is($cluster->query(3, "SELECT backend_xmin IS NOT NULL FROM pg_stat_activity WHERE pid = $call->{pid}"),
	't', 'a statement that reads a table keeps its snapshot');
$cluster->pause_at(2);
is($cluster->wait_primary(not => 2), 3, 'a switchover called by a statement that reads a table ends at the target');
$call->end;
done_testing();

# Begins a switchover that stays in its first phase until the primary's pause ends.  Returns the session that waits.
sub begin_switchover
{
	my ($primary, $target, $statement) = @_;
	my $session = $cluster->session($target);

	$cluster->pause_at($primary, 'drain');
	$session->say($statement);
	$cluster->wait_until('the switchover has begun',
		sub { ($cluster->ask($target, 'SELECT phase FROM pg_stat_pgraft_ha') // '') eq 'draining' });
	return $session;
}
