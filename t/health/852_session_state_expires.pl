# Copyright (c) 2026, pgraft contributors

# The finding about session state expires an hour after its last cause, and only then does the warning
# appear again.  The sessions declare themselves pooled, as a proxy's do.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 1, small => 1, clocks => 1);
$cluster->form;

sub warnings_of_listen { return ($cluster->try_query(1, "SET pgraft.proxy_pool_mode = 'transaction'; LISTEN jobs"))[2]; }
sub status { return $cluster->query(1, "SELECT status FROM pgraft_health WHERE check_name = 'session state'"); }

like(warnings_of_listen(), qr/WARNING: .*LISTEN/, 'the first LISTEN gets a warning');
$cluster->set_clock(1, 3000);
is(warnings_of_listen(), '', 'a LISTEN within the hour gets no warning');
$cluster->set_clock(1, 6000);
is(status(), 'warning', 'the second LISTEN has prolonged the finding');
$cluster->set_clock(1, 6700);
is(status(), '', 'the finding expires an hour after the last LISTEN');
like(warnings_of_listen(), qr/WARNING: .*LISTEN/, 'a LISTEN after the expiry gets a warning again');
done_testing();
