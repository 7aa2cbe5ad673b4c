# Copyright (c) 2026, pgraft contributors

# With a relay, WAL crosses the link to a standby site once.  The relay is replaced without an epoch,
# and neither its loss nor a failover leaves a member or a slot behind.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use Test::More;

my @west = (4, 5, 6);
my $cluster = PgraftCluster->new(ha => 1, small => 1, http => 1, network => 1, nodes => 6, sites => { east => [ 1, 2, 3 ], west => \@west });
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
$cluster->enable_standby_sites;
$cluster->throttle_link(PgraftLink::ORDINARY_RATE);
my ($relay, @cascaded) = $cluster->wait_relay(@west);
my $primary = $cluster->wait_stable;
my $writer = $cluster->start_sql_writer('w', pause => 20, answer_timeout => 5000, servers => [ 1, 2, 3 ]);

# The link.  A busy machine can starve the relay, and its replacement fetches a segment again.
my ($lsn, $ratio);
$cluster->wait_until(
	'a burst of WAL crosses the link without a change of the relay',
	sub {
		($relay, @cascaded) = $cluster->wait_relay(@west);
		my $changes = upstream_changes();
		my $bytes = $cluster->link_bytes('west');

		$lsn = $cluster->query($primary, 'SELECT pg_current_wal_lsn()');
		$cluster->query($primary, "SELECT count(pg_logical_emit_message(true, 'filler', repeat('x', 100000))) FROM generate_series(1, 80)");
		$cluster->wait_replayed;
		$ratio = ($cluster->link_bytes('west') - $bytes) / $cluster->query($primary, "SELECT pg_current_wal_lsn() - '$lsn'");
		return upstream_changes() == $changes;
	});
note(sprintf 'the link has carried %.2f times the WAL', $ratio);
cmp_ok($ratio, '<=', 1.2, 'the link carries at most 1.2 times the WAL for three far members');

# What the cluster shows
is($cluster->query($primary, 'SELECT sync_members FROM pg_stat_pgraft_ha'), '{1,2,3}', 'no commit waits for a far member');
is($cluster->query($primary, "SELECT state, tags FROM pg_stat_pgraft_ha_members WHERE node_id = $cascaded[0]"),
	"streaming|nofailover,nosync,relay=$relay,site=west", 'the primary shows the state and the relay of a cascaded member');
$cluster->eventually_is($primary, "SELECT replay_lsn > '$lsn', replay_lag_bytes < 1000000 FROM pg_stat_pgraft_ha_members WHERE node_id = $cascaded[0]",
	't|t', 'the primary shows the position and the lag of a cascaded member');
ok($cluster->wait_until('a cascaded member has no lag', sub { $cluster->status_of($cascaded[0], '/replica?lag=1MB') == 200 }), 'a cascaded member serves readers');
my ($shown) = grep { $_->{name} eq "node$cascaded[0]" } @{ $cluster->json_of($primary, '/cluster')->{members} };
like("$shown->{state} $shown->{lag}", qr/^streaming \d+$/, '/cluster shows the state and the lag of a cascaded member');

# The relay is lost.
my $before = $cluster->query($primary, 'SELECT epoch, sync_generation FROM pg_stat_pgraft_ha');
my $written = $writer->count;
$cluster->kill_all($relay);
$cluster->wait_writes($writer, 20);
$cluster->wait_relay(@cascaded);
$cluster->wait_replayed;
is($cluster->query($primary, 'SELECT epoch, sync_generation FROM pg_stat_pgraft_ha'), $before, 'the relay is replaced without an epoch or a new sync set');
is(scalar(grep { $_->{outcome} ne 'ack' } $writer->record($written)), 0, 'no commit fails or times out while the relay is replaced');
$cluster->eventually_is($primary, "SELECT state FROM pgraft_ha_member_list() WHERE node_id = $relay", 'lagging', 'the lost relay is not called streaming');
$cluster->start_node($relay);
isnt(($cluster->wait_relay(@west))[0], $relay, 'the old relay returns as a cascaded member');

# The primary is lost.
my $old = $cluster->kill_primary;
$primary = $cluster->wait_primary(not => $old);
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);
($relay, @cascaded) = $cluster->wait_relay(@west);
unlike($cluster->node($_)->log_content, qr/cannot stream from/, "server $_ needs no repair") for @west;

$lsn = $cluster->query($primary, 'SELECT pg_current_wal_lsn()');
my $switch = "SELECT pg_logical_emit_message(true, 'filler', ''), pg_switch_wal()";
$cluster->query($primary, $_) for $switch, 'CHECKPOINT', $switch, $switch;
$cluster->wait_replayed;
$cluster->query($_, 'CHECKPOINT') for grep { $_ != $primary } $cluster->ids;
my $slots = "SELECT count(*) FILTER (WHERE restart_lsn > '$lsn'), count(*) FROM pg_replication_slots";
$cluster->eventually_is($_, $slots, '6|6', "no slot stays behind on server $_") or die 'slots stay behind' for $cluster->ids;

# A member cannot reach its relay.
($relay, @cascaded) = $cluster->wait_relay(@west);
$cluster->cut($cascaded[0], $relay);
$cluster->eventually_is($primary, "SELECT state FROM pg_stat_replication WHERE application_name = 'node$cascaded[0]'",
	'streaming', 'a member that cannot reach its relay streams from the primary');
is(($cluster->wait_relay($relay, $cascaded[1]))[0], $relay, 'the relay stays');
$cluster->heal;

# A switchover to a cascaded member
$cluster->wait_stable;
my @record = $writer->stop;
$cluster->query($old, "SELECT pgraft_switchover($cascaded[1])");
is($cluster->wait_primary(not => $primary), $cascaded[1], 'a cascaded member takes over in a switchover');
$cluster->wait_relay(1, 2, 3);
$cluster->check_rows('in the end', @record);
done_testing();

sub upstream_changes { return scalar(() = $cluster->node($primary)->log_content =~ /is to stream from/g); }
