# Copyright (c) 2026, pgraft contributors

# Two data members and a witness.  If the standby's large packets vanish, the primary continues alone.  If the
# primary's do, it must not: the standby takes over, as when that machine is lost.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftNamespaces;
use Test::More;

my $LARGE_COMMIT = q{INSERT INTO t SELECT g FROM generate_series(1, 1000) g};

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, network => 1);
$cluster->expect_failovers(silent => 1);
$cluster->form;
my $witness = $cluster->add_witness(3);
PgraftNamespaces::run(PgraftNamespaces::inside($_, qw(ip link set eth0 gso_max_segs 1))) for 1 .. 3;
$cluster->query(1, 'CREATE TABLE t (n int)');
$cluster->wait_stable(primary => 1);
$cluster->set_timers(silence => '2s', failover => 0);

set_mtu(2, 1400);
ok(($cluster->try_query(1, $LARGE_COMMIT))[0], "the primary commits without a standby whose large packets are lost");
set_mtu(2, 1500);
$cluster->wait_stable(primary => 1);

set_mtu(1, 1400);
ok(!($cluster->try_query(1, $LARGE_COMMIT))[0], 'a primary whose own large packets are lost does not commit alone');
is($cluster->wait_primary(not => 1), 2, 'the standby takes over');
is($cluster->query(2, "$LARGE_COMMIT; SELECT count(*) FROM t"), 2000, 'it has the acknowledged rows, and accepts more');
set_mtu(1, 1500);
$witness->stop('immediate');
done_testing();

# Changes the port of the switch, so that the server learns nothing.
sub set_mtu
{
	my ($id, $bytes) = @_;

	return PgraftNamespaces::run(qw(ip link set), "member$id", 'mtu', $bytes);
}
