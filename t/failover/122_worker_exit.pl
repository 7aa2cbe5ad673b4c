# Copyright (c) 2026, pgraft contributors

# The consensus worker ends while PostgreSQL continues.  The other members take the broken
# connections for the end of the server, so the fence must close before the lease ends.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 1, timers => { election => '10s' });
$cluster->form;

my $session = $cluster->session(1);

# looks again and again, until the worker is there no more
$session->say(q{DO $$
DECLARE
	ended boolean;
	open boolean;
BEGIN
	RAISE NOTICE 'looks';
	LOOP
		SELECT s.worker_state = 'stopped', h.accepts_writes INTO ended, open FROM pgraft_stat() s, pgraft_stat_ha() h;
		EXIT WHEN ended;
	END LOOP;
	RAISE NOTICE 'the fence is %', CASE WHEN open THEN 'open' ELSE 'closed' END;
END $$});
ok($session->heard(qr/looks/, 10), 'a session watches the fence');

# no next worker may start before the session has looked
my $worker = $cluster->worker_pid(1);
kill('STOP', $cluster->node(1)->{_pid});
kill('TERM', $worker) == 1 or die 'could not end the worker';
ok($session->heard(qr/the fence is/, 10), 'the session sees that the consensus worker has ended');
kill('CONT', $cluster->node(1)->{_pid});
like($session->{out}, qr/the fence is closed/, 'the end of the worker closes the fence') or diag($session->{out});
$session->end;
$cluster->wait_ok('the next worker has a lease', sub { ($cluster->ask(1, 'SELECT accepts_writes FROM pg_stat_pgraft_ha') // '') eq 't' });
is($cluster->query(1, "INSERT INTO writes VALUES ('after', 1) RETURNING value"), 1, 'writes continue with the next worker');
done_testing();
