# Copyright (c) 2026, pgraft contributors

# A standby is promoted manually, records that it needs a rewind, and loses power.  Then
# the cluster fails over to a timeline with the same number, so pg_rewind would do
# nothing. pgraftctl rejoin cannot ask the stopped server, and clones it.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(switchover => 1);
$cluster->form;

my $primary = $cluster->wait_primary;
my ($apart, $successor) = grep { $_ != $primary } $cluster->ids;
my $node = $cluster->node($apart);
my $verdict = $node->data_dir . '.pgraft/rejoin';

$cluster->query($primary, "INSERT INTO writes VALUES ('before', 1)");
system_or_bail('pg_ctl', 'promote', '-s', '-W', '-D', $node->data_dir);
$cluster->wait_until('the server that was promoted manually must be rewound',
	sub { ($cluster->ask($apart, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'rewind' });
my $epoch = $cluster->query($apart, 'SELECT epoch FROM pg_stat_pgraft_ha');
my $timeline = $cluster->query($apart, 'SELECT timeline FROM pg_stat_pgraft_ha');
is(slurp_file($verdict), "rewind epoch $epoch timeline $timeline\n", 'the repair request names the epoch');
$cluster->kill_all($apart);

# no process of before is there after a loss of power
unlink($node->data_dir . '/postmaster.pid') or die "could not remove the lock file: $!";

is($cluster->query($successor, "SELECT pgraft_switchover($successor)"), $successor, 'another server becomes the primary');

# no majority gives a lease while the old primary becomes a standby
$cluster->wait_streaming($primary);
$cluster->query($successor, "INSERT INTO writes VALUES ('after', 1)");
is($cluster->query($successor, 'SELECT timeline FROM pg_stat_pgraft_ha'), $timeline, 'the new primary has a timeline with the same number');
is(slurp_file($verdict), "rewind epoch $epoch timeline $timeline\n", 'the stopped server still has its request for a rewind');

my $conf = $node->data_dir . '/postgresql.conf';
my $settings = slurp_file($conf);
my $out = '';
my $error = '';
IPC::Run::run([ 'pgraftctl', 'rejoin', '--yes', '--no-start', '-D', $node->data_dir ], '>', \$out, '2>', \$error);
is($?, 0, 'rejoin succeeds with a stale repair request') or diag($error);
like($out, qr/^Cloning/m, 'rejoin clones the server');
unlike($out, qr/Rewinding/, 'rejoin does not use pg_rewind');
like($error, qr/epoch $epoch\b.*cloning/s, 'rejoin gives the reason for the clone');
ok(!-e $verdict, 'rejoin removes the repair request');

# it lies in the data directory, so the clone brings the other server's
unlink($conf);
append_to_file($conf, $settings);
$cluster->start_node($apart);
$cluster->wait_stable(repair => 1);
is($cluster->query($apart, "SELECT string_agg(name, ' ' ORDER BY name) FROM writes"), 'after before', 'the cloned server has the rows of the cluster');
done_testing();
