# Copyright (c) 2026, pgraft contributors

# A leader that failed to hand leadership to a silent primary has no lease in that term,
# because its message may still arrive.  If this leader becomes the primary itself, it
# must accept writes.
# Runs alone: the leadership must stay where it is put, with an election timeout of 1 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, timers => { failover => 0, election => '1s' });
$cluster->expect_failovers(silent => 1);
$cluster->form;
is($cluster->wait_primary, 1, 'server 1 is the primary');

# of two members that have the same, the first in the document is promoted
$cluster->wait_replayed;
$cluster->query(1, 'SELECT pgraft_transfer_leadership(2)');
$cluster->wait_until('server 2 leads', sub { ($cluster->ask(2, 'SELECT pgraft_is_leader()') // '') eq 't' });
my $term = $cluster->query(2, 'SELECT pgraft_get_term()');
my $epoch = $cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha');

# it does not hear that it is to lead
my $worker = $cluster->worker_pid(1);
kill('STOP', $worker) == 1 or die 'could not stop the worker';
my ($given_back) = $cluster->try_query(2, 'SELECT pgraft_transfer_leadership(1)', 20);
ok(!$given_back, 'the leadership cannot be given back to a stopped worker');
is($cluster->wait_primary(not => 1, seconds => 30), 2, 'the leader is promoted and accepts writes');
my ($inserted, $error) = $cluster->try_query(2, "INSERT INTO writes VALUES ('void lease', 1)", 20);
ok($inserted, 'the promoted leader acknowledges a row') or diag($error);
cmp_ok($cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha'), '>', $epoch, 'the new primary belongs to a newer epoch');
cmp_ok($cluster->query(2, 'SELECT pgraft_get_term()'), '>', $term, 'the new primary belongs to a newer term');

kill('CONT', $worker);
$cluster->wait_stable(repair => 1);
is($cluster->query($cluster->wait_primary, "SELECT count(*) FROM writes WHERE name = 'void lease'"), 1, 'the new primary has the acknowledged row');
done_testing();
