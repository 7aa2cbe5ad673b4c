# Copyright (c) 2026, pgraft contributors

# A relay does not pass on WAL that the next primary lacks, and one that does not replay holds nobody up
# after a failover.  Neither does one that is promoted by hand.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

my @west = (4, 5, 6);
my $cluster = PgraftCluster->new(ha => 1, small => 1, network => 1, nodes => 6, sites => { east => [ 1, 2, 3 ], west => \@west });
$cluster->expect_failovers(crash => 2);
$cluster->form;
$cluster->enable_standby_sites;
$cluster->throttle_link(PgraftLink::ORDINARY_RATE);

# Only the relay gets the last row, and writes it to its data files.
my $old = $cluster->wait_stable;
my ($relay, @cascaded) = $cluster->wait_relay(@west);
my @others = grep { $_ != $old && $_ != $relay } $cluster->ids;
my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');
my @receivers = map { $cluster->walreceiver($_) } @others;
kill('STOP', @receivers) == @receivers or die 'could not stop the walreceivers';
$cluster->query($old, $_) for "SET synchronous_commit = off; INSERT INTO writes VALUES ('behind the fork', 1)", 'CHECKPOINT';
$cluster->wait_replayed_from($old, $relay);
$cluster->query($relay, 'CHECKPOINT');
is(rows($relay), 'behind the fork', 'the relay has a row that no other standby has');

$cluster->kill_all($old);
$cluster->wait_until('all standbys are sealed',
	sub { !grep { ($cluster->ask($_, "SELECT epoch > $epoch AND open_epoch IS NULL FROM pg_stat_pgraft_ha") // '') ne 't' } @others });
kill('CONT', @receivers);
my $primary = $cluster->wait_primary(not => $old);
$cluster->query($primary, "INSERT INTO writes VALUES ('after the fork', 1)");
$cluster->eventually_is($relay, 'SELECT own_role FROM pg_stat_pgraft_ha', 'rewind', 'the old relay must be rewound');
$cluster->wait_relay(@cascaded);
$cluster->wait_replayed_from($primary, @cascaded);
for my $id (@cascaded)
{
	is(rows($id), 'after the fork', "server $id has only the new primary's row");
	unlike($cluster->node($id)->log_content, qr/cannot stream from|it has WAL up to/, "server $id has received no WAL from behind the fork");
}
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);

# The relay's replay is paused.
$cluster->wait_stable;
($relay, @cascaded) = $cluster->wait_relay(@west);
$cluster->query($relay, 'SELECT pg_wal_replay_pause()');
$cluster->query($primary, "INSERT INTO writes VALUES ('during the pause', 1)");
$cluster->wait_replayed_from($primary, @cascaded);
is(rows($relay), 'after the fork', 'a paused relay passes on WAL that it does not replay');

$cluster->kill_all($primary);
$primary = $cluster->wait_primary(not => $primary);
my $promoted_at = time();
$cluster->query($primary, "INSERT INTO writes VALUES ('second failover', 1)");
$cluster->wait_replayed_from($primary, @cascaded);
note(sprintf 'the others follow after %.1f s', time() - $promoted_at);
cmp_ok(time() - $promoted_at, '<', 10, 'the others follow the next primary within 10 s of its promotion');

# Somebody promotes the relay by hand.
($relay, @cascaded) = $cluster->wait_relay(@cascaded);
system('pg_ctl', 'promote', '-s', '-W', '-D', $cluster->node($relay)->data_dir) == 0 or die 'could not promote the relay';
$cluster->eventually_is($relay, 'SELECT own_role FROM pg_stat_pgraft_ha', 'rewind', 'a relay that was promoted by hand must be rewound');
$cluster->query($primary, "INSERT INTO writes VALUES ('after the promotion', 1)");
$cluster->eventually_is($cascaded[0], "SELECT count(*) FROM writes WHERE name = 'after the promotion'", 1, "its member does not turn to that relay's timeline");
done_testing();

sub rows { my ($id) = @_; return $cluster->query($id, "SELECT string_agg(name, ', ' ORDER BY name) FROM writes"); }
