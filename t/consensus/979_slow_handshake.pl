# Copyright (c) 2026, pgraft contributors

# With a long election timeout, a member waits longer for a handshake, and for the answer to a ping.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::INET;
use PgraftCluster;
use Test::More;

# More than a handshake and a ping may take with the default timeout.
use constant SLOW_SECONDS => 7;

my $cluster = PgraftCluster->new(nodes => 2, small => 1, timers => { election => '60s' });
$cluster->start;
$cluster->form;
$cluster->eventually_is(1, 'SELECT connected FROM pg_stat_pgraft_network', 't', 'the members are connected');

$cluster->freeze(2);
my $caller = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $cluster->port(1)) or die "could not connect: $!\n";
ok(!IO::Select->new($caller)->can_read(SLOW_SECONDS), 'a connection whose handshake is slow stays open');
is($cluster->query(1, 'SELECT connected FROM pg_stat_pgraft_network'), 't', 'a slow member stays connected');
$cluster->thaw(2);
done_testing();
