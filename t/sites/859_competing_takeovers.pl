# Copyright (c) 2026, pgraft contributors

# Two members take over without contact, and both write.  When they meet, exactly one remains the
# primary.  The other one is rewound on an operator's command, and keeps a copy.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use Test::More;

form_sites([1], [ 2, 3 ]);
$cluster->expect_failovers(operator => 2);
mark(1, 1);
$cluster->wait_stable;
$cluster->cut_link;
$cluster->cut(2, 3);

my @commands = map { $cluster->launch($_, 'pgraftctl', failover_command($_, 'west')) } 2, 3;
is(waitpid($_, 0) && $?, 0, 'a takeover without contact to the other one succeeds') for @commands;
like($cluster->said(2), qr/Member 3 \(node3\) does not answer/, 'the command names the member of the site that it cannot compare');
mark($_, $_) for 3, 2;
$cluster->query($_, "SELECT pgraft_kv_put('fence', '$_')") for 3, 2;
cmp_ok(timeline_of(3), '>=', timeline_of(2) + 16, 'two takeovers use different timelines');
cmp_ok(revision(3), '>', revision(2), 'the takeover that wins has the greater fencing numbers');

$cluster->start_run(1);
$cluster->heal;
$cluster->heal_link;
wait_role('rewind', 2);
$cluster->wait_until('member 1 follows the winner', sub { marks(1) eq '1 3' });
wait_role('standby', 1);
is(join(' ', grep { $cluster->query($_, 'SELECT pgraft_is_primary()') eq 't' } 1 .. 3), '3', 'of two takeovers exactly one wins');
is(marks(2), '1 2', 'the member that has lost keeps its data until an operator decides');

my ($status, $output) = ctl_at(2, 'rejoin', '--yes', '-D', $cluster->node(2)->data_dir);
is($status, 0, 'rejoin repairs the member that has lost');
like($output, qr/may have acknowledged commits after another site had taken over.*Rewinding/s, 'rejoin warns, and rewinds');
unlike($output, qr/Cloning/, 'the member that has lost is not cloned');
$cluster->wait_stable(primary => 3);
is(marks($_), '1 3', "member $_ has the winner's rows") for 1 .. 3;
is(marks_in_copy(glob($cluster->node(2)->data_dir . '.before-epoch-*')), '1 2', 'the member that has lost keeps a copy of its rows');
done_testing();

sub revision { my ($id) = @_; return $cluster->query($id, "SELECT mod_revision FROM pgraft_kv_list('fence')"); }
