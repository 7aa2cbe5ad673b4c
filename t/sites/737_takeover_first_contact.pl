# Copyright (c) 2026, pgraft contributors

# The old site turns standby sites off during the cut, and its connections to the new site stay blocked.
# It still stops when the new site connects to it.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use Test::More;

form_sites([1], [2]);
$cluster->expect_failovers(operator => 1);
$cluster->cut_link;
$cluster->query(1, $_) for 'ALTER SYSTEM SET pgraft.standby_sites = off', 'SELECT pg_reload_conf()';
is((ctl_at(2, failover_command(2, 'west')))[0], 0, 'the takeover succeeds') or die 'no takeover';
$cluster->eventually_is(2, q{SELECT action, node_id, takeover FROM pgraft_changes c JOIN pgraft_history h ON h.epoch = began_epoch}, 'take_over|2|t',
	'the takeover is recorded once, with its epoch');
is($cluster->query(1, 'SELECT pgraft_is_primary()'), 't', 'the old site accepts writes before the contact');

$cluster->{network}->drop($cluster->number(2), qw(-p tcp --dport), $cluster->{ports}{2}, PgraftNamespaces::sent_by($cluster->number(1)));
$cluster->heal_link;
$cluster->eventually_logs(1, qr/has stopped, because another site has taken over/, 'the old site stops when the new one connects to it')
  or die 'the old site has not stopped';
is($cluster->ask(1, 'INSERT INTO marks VALUES (1) RETURNING n') // '', '', 'the old site acknowledges no write after the contact');
done_testing();
