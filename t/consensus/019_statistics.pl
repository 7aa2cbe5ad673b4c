# Copyright (c) 2026, pgraft contributors

# The leader shows how far followers lag, in entries, bytes and time.  A reset sets the
# network counters to zero.

use strict;
use warnings FATAL => 'all';

use IO::Socket::INET;
use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(nodes => 3);
$cluster->start;
$cluster->form;
my $leader = $cluster->wait_leader;
my ($slow, $other) = grep { $_ != $leader } $cluster->ids;

sub member
{
	my ($column, $id, $at) = @_;
	return $cluster->query($at || $leader, "SELECT $column FROM pg_stat_pgraft_members WHERE node_id = $id");
}

# ----------------------------------------------------------------
# Lag
# ----------------------------------------------------------------
$cluster->query($leader, q{SELECT pgraft_kv_put('before', 'x')});
$cluster->wait_ok('no member lags',
	sub { $cluster->query($leader, 'SELECT count(*) FROM pg_stat_pgraft_members WHERE lag_entries = 0 AND lag_bytes = 0 AND lag_time = 0') == 3 });
$cluster->freeze($slow);
my $started = time();
$cluster->query($leader, q{SELECT count(pgraft_kv_put('key' || i, repeat('v', 1000))) FROM generate_series(1, 100) AS i});
$cluster->query($leader, 'SELECT pg_sleep(1)');
# the view is renewed from time to time: one that counts this entry is from after the sleep
$cluster->query($leader, q{SELECT pgraft_kv_put('after', 'x')});
$cluster->wait_until('the view has seen it', sub { member('lag_entries >= 101', $slow) eq 't' });
my ($entries, $bytes, $ms) = split /\|/, member('lag_entries, lag_bytes, lag_time', $slow);
my $most = (time() - $started) * 1000 + 1;
cmp_ok($bytes, '>=', 100 * 1000, 'the frozen follower lacks the bytes written since');
cmp_ok($bytes, '<', 100 * 1000 + 100 * 200 + 10_000, 'the lag of the frozen follower is not much larger than the written bytes');
cmp_ok($ms, '>=', 1000, 'the lag time of the frozen follower is at least the time that we waited');
cmp_ok($ms, '<=', $most, 'the lag time of the frozen follower is at most the time since the first write');
$cluster->eventually_is($leader, "SELECT lag_bytes FROM pg_stat_pgraft_members WHERE node_id = $other", 0, 'the other follower does not lag');
is(member('coalesce(lag_bytes, lag_time)', $other, $other), '', 'a follower does not know the lag of others');
$cluster->thaw($slow);
$cluster->wait_ok('the frozen follower catches up', sub { member('lag_bytes = 0 AND lag_time = 0', $slow) eq 't' });

# ----------------------------------------------------------------
# Counters of the network
# ----------------------------------------------------------------
cmp_ok($cluster->status($leader, 'connections_accepted'), '>=', 2, 'the connections of both other members were accepted');
my $rejected = $cluster->status($leader, 'connections_rejected');
my $socket = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $cluster->port($leader)) or die "could not connect: $!";
print $socket "GET / HTTP/1.0\r\n\r\n" . ('x' x 4096);
$cluster->wait_ok('a refused connection is counted', sub { $cluster->status($leader, 'connections_rejected') > $rejected });
close($socket);

my $sent = $cluster->query($leader, "SELECT sum(bytes_sent) FROM pg_stat_pgraft_network");
cmp_ok($sent, '>', 200_000, 'sent bytes are counted');
$cluster->query($leader, 'SELECT pgraft_reset_stats()');
$cluster->wait_ok('pgraft_reset_stats() resets the counters of messages',
	sub { $cluster->query($leader, 'SELECT sum(bytes_sent) FROM pg_stat_pgraft_network') < 100_000 });
is($cluster->query($leader, 'SELECT connections_accepted + connections_rejected FROM pg_stat_pgraft'), 0, 'pgraft_reset_stats() resets the counters of connections');
is($cluster->query($leader, 'SELECT sum(connects) FROM pg_stat_pgraft_network'), 0, 'pgraft_reset_stats() resets the counters of each peer');

done_testing();
