# Copyright (c) 2026, pgraft contributors

# The new site removes the members of the old one, which it believes lost.  The old site still stops at its
# first contact.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use Test::More;

form_sites([ 1, 3 ], [2]);
$cluster->expect_failovers(operator => 1, crash => 'any');
$cluster->cut_link;
is((ctl_at(2, failover_command(2, 'west')))[0], 0, 'the takeover succeeds') or die 'no takeover';
$cluster->query(2, "SELECT pgraft_remove_node($_)") for 1, 3;
is($cluster->query(1, 'SELECT pgraft_is_primary()'), 't', 'the old site accepts writes before the contact');

$cluster->heal_link;
$cluster->eventually_logs($_, qr/has stopped, because another site has taken over/, "removed member $_ stops at its first contact")
  or die 'the old site has not stopped'
  for 1, 3;
is($cluster->ask(1, 'INSERT INTO marks VALUES (1) RETURNING n') // '', '', 'the old site acknowledges no write after the contact');
is($cluster->query(2, 'INSERT INTO marks VALUES (2) RETURNING n'), 2, 'the new site continues');
done_testing();
