# Copyright (c) 2026, pgraft contributors

# A primary that answers but cannot work is replaced: its disk hangs, its postmaster hangs, or
# nobody reaches its PostgreSQL port.  It stays while no other member has every acknowledged
# commit.  An unreachable standby is named beforehand, and is chosen last.
# Runs alone: the stall timeout is 2 s.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftNetwork;
use PgraftCluster;
use PgraftNamespaces;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, network => 1, nodes => 3, timers => { silence => '2s', stall => '2s' }, conf => "fsync = on\nwal_keep_size = 512MB\n");
$cluster->make_disk(1, $cluster->node(1), abs_path($cluster->node(1)->data_dir) . '/pg_wal');
$cluster->expect_failovers(disk_hangs => 1, postmaster_hangs => 1, unreachable => 1);
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 20);

my $stuck = $cluster->session(1);
$cluster->disk(1, stall => 1);
$stuck->say("INSERT INTO writes VALUES ('stuck', 1)");
my $primary = replaced(1, 'disk_hangs');
ok($stuck->heard(qr/LOST/, 30), 'a client that waits for the hung disk loses its connection');
$cluster->disk(1, stall => 0);
$stuck->end;
$cluster->wait_stable(repair => 1);

my $postmaster = $cluster->node($primary)->{_pid};
kill('STOP', $postmaster);
$cluster->{frozen}{$primary} = [$postmaster];
my $old = $primary;
$primary = replaced($old, 'postmaster_hangs');
$cluster->thaw($old);
$cluster->wait_stable(repair => 1);
$cluster->check_rows('after two resignations', $writer->stop);

# the standby with the highest priority is unreachable
my ($unreachable, $other) = grep { $_ != $primary } $cluster->ids;
$cluster->node($unreachable)->append_conf('postgresql.conf', "pgraft.failover_priority = 100\n");
$cluster->node($unreachable)->reload;
block_port($unreachable);
$cluster->eventually_is($primary, "SELECT status FROM pgraft_health WHERE detail ~ 'node$unreachable .* other members cannot reach'", 'warning', 'an unreachable standby is named');

# the primary is unreachable, too, and has a commit that no standby has
set_mode('async');
block_port($primary);
$cluster->query($primary, "INSERT INTO writes VALUES ('only here', 1)");
$cluster->eventually_is($other, "SELECT count(*) FROM pgraft_health WHERE code = 'port_unreachable' AND status = 'critical'",
	1, 'health is critical while the primary is unreachable');
$cluster->set_timers(stall => '1s');
$cluster->eventually_is($other, "SELECT state FROM pgraft_ha_member_list() WHERE node_id = $other", 'lagging', 'the standbys are shown as lagging');
is($cluster->query($other, 'SELECT max(epoch) FROM pgraft_history'), 3, 'an unhealthy primary stays while only it has a commit');

# with the commit on the standbys, it resigns in favour of the one that can be reached
$cluster->set_timers(stall => 'never');
PgraftNamespaces::run(PgraftNamespaces::inside($primary, qw(iptables -w -F)));
set_mode('quorum');
$cluster->wait_stable;
$cluster->eventually_is($primary, "SELECT count(*) FROM pgraft_health WHERE status = 'critical'", 0,
	'the health of the primary is no longer critical');
$cluster->set_timers(stall => '2s');
block_port($primary);
is(replaced($primary, 'unreachable'), $other, 'the unreachable standby is passed over');
is($cluster->query($other, "SELECT count(*) FROM writes WHERE name = 'only here'"), 1, 'the new primary has the commit');
done_testing();

sub replaced
{
	my ($unhealthy, $cause) = @_;
	my $next = $cluster->wait_primary(not => $unhealthy);

	is($cluster->query($next, 'SELECT cause, duration >= 1000 FROM pgraft_history ORDER BY epoch DESC LIMIT 1'),
		"$cause|t", "$cause: the primary is replaced, and the history has the cause and the wait");
	is($cluster->query($next, q{SELECT string_agg(concat_ws(' ', event, code, node_id, timeout >= 2000), ', ' ORDER BY step) FROM pgraft_history_steps
			WHERE last_epoch = (SELECT max(epoch) FROM pgraft_history) AND event IN ('evidence', 'loss')}),
		"evidence $cause $unhealthy t, loss none", "$cause: the timeline has the observer, the timeout and a proof");
	return $next;
}

sub block_port
{
	my ($id) = @_;

	PgraftNamespaces::run(PgraftNamespaces::inside($id, qw(iptables -w -p tcp -A), @$_, $cluster->node($id)->port, qw(-j DROP)))
	  for [qw(OUTPUT --sport)], [qw(INPUT --dport)];
	return;
}

sub set_mode
{
	my ($mode) = @_;

	$cluster->node($primary)->append_conf('postgresql.conf', "pgraft.synchronous_mode = $mode\n");
	$cluster->node($primary)->reload;
	$cluster->wait_until("the mode is $mode",
		sub { ($cluster->ask($primary, 'SELECT sync_mode, sync_standbys > 0, next_sync_members FROM pg_stat_pgraft_ha') // '') eq ($mode eq 'async' ? 'async|f|' : 'quorum|t|') });
	return;
}
