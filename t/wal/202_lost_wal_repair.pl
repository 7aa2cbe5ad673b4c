# Copyright (c) 2026, pgraft contributors

# A standby loses WAL while the primary works.  It does not take over in a switchover.  It also
# finds the damage without any election, when its replay gets there.  After a new clone it counts
# again.  A backup that is newer than all confirmed WAL is no loss.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftLostWal;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftLostWal->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 1, switchover => 2);
$cluster->form;

newer_backup();
replay_meets_damage();
switchover_target();
done_testing();

# As with most backup tools, its WAL is in the archive only.
sub newer_backup
{
	my ($primary, $restored) = $cluster->roles;
	my $source = $cluster->node($primary);
	my $node = $cluster->node($restored);
	my $data = $node->data_dir;
	my $area = PostgreSQL::Test::Utils::tempdir();

	$node->stop('fast');
	$cluster->commit_row('backed up');
	system_or_bail('pg_basebackup', '-d', $source->connstr, '-D', "$area/data", '-c', 'fast', '-X', 'none', '--no-sync');
	my $current = $cluster->query($primary, 'SELECT pg_walfile_name(pg_current_wal_insert_lsn())');
	system_or_bail('cp', (grep { m{/([0-9A-F]{24}|\w+\.history)$} && $1 lt $current } glob($source->data_dir . '/pg_wal/*')), $area);
	system_or_bail('cp', glob("$data/*.conf"), "$area/data");
	rmtree($data);
	system_or_bail('cp', '-a', "$area/data", $data);
	$node->append_conf('postgresql.conf', "restore_command = 'cp $area/%f %p'\n");
	my $size = -s $node->logfile;
	$cluster->start_node($restored);
	$cluster->wait_streaming($restored);
	unlike(slurp_file($node->logfile, $size), qr/older than the WAL that it has confirmed/, 'a newer backup has lost no WAL');
	$cluster->wait_stable(repair => 1);
	return;
}

# The primary's copy has the same damage, so PostgreSQL cannot repair it by streaming it again.
sub replay_meets_damage
{
	my ($primary, $damaged, $other) = $cluster->roles;

	$cluster->query($damaged, 'ALTER SYSTEM SET recovery_min_apply_delay = 3600000');
	$cluster->query($damaged, 'SELECT pg_reload_conf()');
	$cluster->wait_until('the delay is in force', sub { $cluster->query($damaged, 'SHOW recovery_min_apply_delay') eq '1h' });

	# replay waits at this commit, and cannot read ahead as far as the damage
	$cluster->query($primary, "INSERT INTO writes VALUES ('before the delay', 1)");
	my $place = $cluster->commit_row('delayed');
	my $end = $cluster->query($primary, 'SELECT pg_current_wal_flush_lsn()');
	$cluster->wait_until('the standbys have confirmed the commit',
		sub { $cluster->query($primary, "SELECT count(*) FROM pg_stat_replication WHERE flush_lsn >= '$end'") == 2 });
	$cluster->query($primary, 'SELECT pg_switch_wal(); CHECKPOINT');
	$cluster->wait_replayed($other);
	$cluster->damage($_, $place, 'garbage') for $primary, $damaged;
	$cluster->query($damaged, 'ALTER SYSTEM RESET recovery_min_apply_delay');
	$cluster->query($damaged, 'SELECT pg_reload_conf()');

	$cluster->names_loss($damaged, $primary, 'a delayed standby');
	is($cluster->follows_or_rewound($damaged), 'reclone', 'the delayed standby is cloned');
	$cluster->wait_stable(repair => 1);
	is($cluster->query($damaged, "SELECT pgraft_switchover($damaged)"), $damaged, 'the new clone can take over');
	is($cluster->has_row($cluster->wait_primary, 'delayed'), 1, 'the promoted clone has the commit');
	$cluster->wait_stable(repair => 1);
	return;
}

# The target crashes after it has confirmed the last WAL, and comes back with less.
sub switchover_target
{
	my ($primary, $target, $other) = $cluster->roles;
	my $epoch = $cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my $session = $cluster->session($other);

	$cluster->pause_at($primary, 'drained');
	my $place = $cluster->commit_row('handed over');
	$session->say("SELECT pgraft_switchover($target)");
	$cluster->wait_paused('drained', $primary);
	$cluster->pause_at($target, 'report');
	$cluster->pause_at($primary);
	$cluster->wait_paused('report', $target);
	$cluster->kill_all($target);
	$cluster->damage($target, $place, 'zeros');
	$cluster->pause_at($target);
	$cluster->start_unready($target);
	$cluster->wait_phase($other, $epoch, 'steady');
	$session->end;

	my $new = $cluster->wait_primary;
	isnt($new, $target, 'a target that has lost WAL does not take over');
	is($cluster->has_row($new, 'handed over'), 1, 'the primary has the commit');
	$cluster->names_loss($target, $new, 'a switchover target');
	return;
}
