# Copyright (c) 2026, pgraft contributors

# "join" succeeds although its source has become a standby after the copy.  "remove" of the primary drops the
# login role on its successor, even if the demotion ends its session before the answer.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use Test::More;

set_up('switchover');
$cluster->expect_failovers(switchover => 1, crash => 1);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'join', member_options(2), '--from', $cluster->connection(1) ], qr/Member 2/, 'join');

my $join = IPC::Run::start([ 'pgraftctl', 'join', member_options(3), '--from', $cluster->connection(1) ], '>&', \my $said);
$cluster->wait_until('the copy is complete', sub { -e "$data{3}/postmaster.pid" });
$join->signal('STOP');
succeeds([ 'switchover', 2, '--yes', '-d', $cluster->connection(2) ], qr/./, 'switchover');
$cluster->eventually_is(1, 'SELECT status FROM pg_stat_wal_receiver', 'streaming', 'the source is a standby');
$join->signal('CONT');
ok($join->finish, 'join succeeds after a switchover') or diag($said);

$cluster->wait_stable(primary => 2);
$cluster->query(2, <<'SQL');
ALTER FUNCTION pgraft_remove_node RENAME TO remove_at_once;
CREATE FUNCTION pgraft_remove_node(int) RETURNS boolean LANGUAGE sql AS 'SELECT public.remove_at_once($1); SELECT pg_sleep(600) IS NULL'
SQL
succeeds([ 'remove', 2, '--yes', '-d', $cluster->connection(2) ], qr/Removed/, 'remove of the primary');
is($cluster->query($cluster->wait_primary(not => 2), q{SELECT to_regrole('pgraft_node2') IS NULL}), 't', 'the removed primary has no login role');
done_testing();
