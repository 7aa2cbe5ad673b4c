# Copyright (c) 2026, pgraft contributors

# "recover" on a running primary that archives begins a timeline above those of the lost members.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('recovered_primary');
$cluster->expect_failovers(operator => 2);
init_with_archive();
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1);
$cluster->query(1, 'INSERT INTO t VALUES (965)');
my $old = timeline();
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$_}) for 2, 3;

# as if they had been cut off first, and had promoted one of them
append_to_file(history_file($old + 1), "$old\t0/1000000\tno recovery target specified\n");

succeeds([ qw(failover 1 --allow-data-loss --yes -D), $data{1} ], qr/new cluster/, 'the command that status suggests');
my $new = timeline();
cmp_ok($new, '>', $old + 1, 'the primary has the latest timeline');
$cluster->wait_until('the archive has its history', sub { -e history_file($new) });
is($cluster->query(1, 'DELETE FROM t WHERE t = ROW(965) RETURNING *'), 965, 'it has its rows, and accepts writes');

succeeds([ qw(recover --yes -D), $data{1} ], qr/Done/, 'a repeated recover');
is(timeline(), $new, 'that keeps the timeline');

# as a command that is interrupted after its first step; the promotion can end the session
rmtree([ $data{2}, "$data{2}.pgraft" ]);
succeeds([ 'join', join_options(2) ], qr/Member 2/, 'a member joins the new cluster');
$cluster->wait_stable(primary => 1, standbys => [2]);
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{2});
$cluster->wait_until('pgraft_recover() creates a cluster',
	sub { ($cluster->ask(1, 'SELECT count(*) = 1 OR pgraft_recover() FROM pgraft_get_nodes()') // '') eq 't' });
$cluster->wait_primary;
cmp_ok(timeline(), '>', $new + 1, 'the server begins the timeline without any further command');
done_testing();

sub timeline { return hex $cluster->query(1, 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)'); }
