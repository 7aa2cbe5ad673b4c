# Copyright (c) 2026, pgraft contributors

# The processor time of a switchover grows with the idle sessions plus the advisory locks, not with their product.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

use constant {SESSIONS => 300, LOCKS => 300_000};

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "max_connections = 350\nmax_locks_per_transaction = 1000\n");
$cluster->expect_failovers(switchover => 3);
$cluster->form;
my $script = $cluster->tempdir('pgbench') . '/idle';
append_to_file($script, "\\sleep 600 s\n");

my $sessions = cost(1, 2, SESSIONS, 1);
my $locks = cost(2, 3, 1, LOCKS);
my $both = cost(3, 1, SESSIONS, LOCKS);
note "milliseconds with the sessions, the locks, and both: $sessions, $locks, $both";
cmp_ok($both, '<', 2 * ($sessions + $locks), 'sessions and locks together cost about their sum');
done_testing();

# Returns the processor milliseconds that "pgraft ha" takes for a switchover, up to the demotion.
sub cost
{
	my ($old, $new, $idle, $held) = @_;
	my $pool = IPC::Run::start([ 'pgbench', '-n', '-t', 1, '-c', $idle, '-f', $script, $cluster->connection($old) . ' application_name=pool' ],
		'&>', \my $output);
	my $holder = $cluster->session($old);
	my $worker = $cluster->worker_pid($old, 'pgraft ha');
	my $used = sub { (split ' ', slurp_file("/proc/$worker/schedstat"))[0] / 1e6 };

	$holder->say("SELECT count(pg_advisory_lock(n)) FROM generate_series(1, $held) n");
	$cluster->wait_until('the sessions are dormant', sub { $cluster->ask($old, <<"END") > $idle });
SELECT count(*) FROM pg_stat_activity WHERE state = 'idle' AND state_change < now() - interval '1 s'
AND (application_name = 'pool' OR pid = $holder->{pid} AND query LIKE '%advisory%')
END
	$cluster->pause_at($old, 'demote');
	my $before = $used->();
	$cluster->query($new, "SELECT pgraft_switchover($new)");
	my $cost = $used->() - $before;

	ok($cluster->wait_until('the holder has ended', sub { !kill(0, $holder->{pid}) }), 'the idle holder of advisory locks is terminated');
	$cluster->pause_at($old);
	$pool->kill_kill;
	$cluster->wait_stable(primary => $new);
	return int($cost);
}
