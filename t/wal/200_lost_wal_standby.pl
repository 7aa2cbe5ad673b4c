# Copyright (c) 2026, pgraft contributors

# The only standby that has a commit loses its WAL, and the primary dies.  The standby does not
# count, whatever the damage looks like, and whether or not it was restarted.  It counts again
# when its files are put back.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use PgraftLostWal;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftLostWal->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 'any');
$cluster->form;
my ($primary, $damaged, $behind) = $cluster->roles;
my $wal = $cluster->node($damaged)->data_dir . '/pg_wal';
my $intact = PostgreSQL::Test::Utils::tempdir();

$cluster->let_primary_lead;
$cluster->pause_replay($damaged);
$cluster->kill_all($behind);
my $first = $cluster->commit_row('first');
$cluster->query($primary, 'SELECT pg_switch_wal()');
my $last = $cluster->commit_row('last');
my ($first_segment, $last_segment) = map { /^(\w+)/ } $first, $last;
copy("$wal/$_", $intact) or die "could not copy $_: $!" for $first_segment, $last_segment;

$cluster->damage($damaged, $last, 'garbage');
$cluster->kill_all($primary);
$cluster->start_node($behind);
$cluster->cluster_waits($damaged, $behind, 'without a restart');

after_crash("$_ in the last commit", $last, $_) for 'length', 'zeros', 'truncated';
after_crash('the last segment deleted', $last, 'deleted');
after_crash('the header of a segment damaged', "$last_segment|0", 'garbage');
after_crash('the segment of the checkpoint deleted', $first, 'deleted');

# it is chosen first, and the same epoch may continue after its restart
repair();
$cluster->pause_at($damaged, 'promote');
$cluster->start_node($damaged);
$cluster->wait_paused('promote', $damaged);
$cluster->kill_all($damaged);
$cluster->pause_at($damaged);
$cluster->damage($damaged, $last, 'deleted');
$cluster->start_unready($damaged);
$cluster->cluster_waits($damaged, $behind, 'a segment deleted after the choice');

repair();
$cluster->start_node($damaged);
is($cluster->wait_primary, $damaged, 'the standby is promoted when its WAL is intact again');
is($cluster->has_row($damaged, $_), 1, "the promoted standby has the $_ commit") for 'first', 'last';
$cluster->wait_until('health is rid of the loss',
	sub { ($cluster->ask($behind, "SELECT count(*) FROM pgraft_health WHERE code = 'lost_wal'") // 1) == 0 });
is($cluster->query($damaged, 'SELECT count(*) FROM pgraft_history WHERE loss_accepted'), 0, 'the history records no loss');
done_testing();

sub repair
{
	$cluster->kill_all($damaged);
	copy("$intact/$_", $wal) or die "could not copy $_: $!" for $first_segment, $last_segment;
	return;
}

sub after_crash
{
	my ($what, $place, $form) = @_;

	repair();
	$cluster->damage($damaged, $place, $form);
	$cluster->start_unready($damaged);
	$cluster->cluster_waits($damaged, $behind, $what);
	return;
}
