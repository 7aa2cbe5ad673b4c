# Copyright (c) 2026, pgraft contributors

# The synchronous standbys. synchronous_standby_names has the right value on every member
# before a promotion.  With two data members and a witness, the primary continues alone
# when its standby is lost, after a committed change.  The lost standby is not promoted
# until it has caught up.  Without this mechanism (pgraft.developer_disable = 'sync') an
# acknowledged row is lost.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time usleep);

my $common = "wal_keep_size = 256MB\npgraft.election_timeout = 1s\n";
my $cluster = PgraftCluster->new(ha => 1, nodes => 2, name => 'two', conf => $common);
$cluster->expect_failovers(crash => 2);
$cluster->form;

my $witness = $cluster->add_witness(3);
two_members();
$cluster->shut_down;
$witness->stop('immediate');

$cluster = PgraftCluster->new(ha => 1, nodes => 3, name => 'three', conf => $common);
$cluster->expect_failovers(crash => 'any');
$cluster->form;
for my $id ($cluster->ids)
{
	my @others = grep { $_ != $id } $cluster->ids;
	my $names = sub { $cluster->query($id, 'SHOW synchronous_standby_names') };

	eventually($names, qr/^ANY 1 \(.*node$others[0]\b.*node$others[1]\b/,
		"server $id would wait for one of the other members as the primary");
	unlike($names->(), qr/node$id\b/, "server $id would not wait for itself");
}
lost_row(0);
$cluster->wait_stable;
$cluster->node($_)->stop('fast') for reverse $cluster->ids;
for my $id ($cluster->ids)
{
	$cluster->node($id)->append_conf('postgresql.conf', "pgraft.developer_disable = 'sync'\n");
	unlink($cluster->node($id)->data_dir . '/pgraft.auto.conf');
}
$cluster->start_node($_) for $cluster->ids;
$cluster->follows_or_rewound($_) for grep { $_ != $cluster->wait_primary } $cluster->ids;
lost_row(1);
done_testing();

# ----------------------------------------------------------------
# two data members
# ----------------------------------------------------------------

sub two_members
{
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } $cluster->ids;

	$cluster->eventually_is($standby, 'SHOW synchronous_standby_names', qq{ANY 1 ("node$primary")},
		'the standby would wait for the primary');

	# after kill9() the walreceiver could still confirm the commit
	$cluster->kill_all($standby);
	my $since = time();
	$cluster->query($primary, "INSERT INTO writes VALUES ('alone', 1)");
	note(sprintf 'alone, the primary goes on after %.0f ms', 1000 * (time() - $since));

	# both sets count until every process has the next one
	like($cluster->query($primary, q{SELECT sync_members, coalesce(next_sync_members, '{}') FROM pg_stat_pgraft_ha}), qr/\{$primary\}/,
		'a commit without the standby waited for a change of the sync set');
	is($cluster->query($primary, 'SHOW synchronous_standby_names'), '', 'synchronous_standby_names follows the new sync set');
	is($cluster->query($primary, 'SELECT pgraft_is_primary()'), 't', 'the change of the sync set does not change the primary');

	$cluster->kill_all($primary);
	$cluster->start_node($standby);
	$cluster->wait_until('the cluster has a leader and a newer epoch',
		sub { ($cluster->ask($standby, "SELECT epoch > 1 AND phase = 'sealing' AND pgraft_get_leader() IS NOT NULL FROM pg_stat_pgraft_ha") // '') eq 't' }, 20);
	is($cluster->query($standby, 'SELECT pgraft_wait_applied(pgraft_get_applied_index() + 1000000, 3000)'), 'f', 'the standby waits for three seconds');
	is($cluster->query($standby, "SELECT pg_is_in_recovery() AND phase = 'sealing' FROM pg_stat_pgraft_ha"), 't',
		'the standby that lacks a commit is not promoted');
	is($cluster->query($standby, "SELECT count(*) FROM writes WHERE name = 'alone'"), 0, 'the standby lacks the commit');

	$cluster->start_node($primary);
	is($cluster->wait_primary(seconds => 20), $primary, 'the server that has everything is the primary again');
	is($cluster->query($primary, "SELECT count(*) FROM writes WHERE name = 'alone'"), 1, 'the primary has the commit that the standby lacked');
	$cluster->wait_stable(repair => 1);
	$cluster->kill_all($primary);
	is($cluster->wait_primary(not => $primary, seconds => 20), $standby, 'once it has caught up, the standby is promoted');
	is($cluster->query($standby, "SELECT count(*) FROM writes WHERE name = 'alone'"), 1, 'the promoted standby has the commit');
	return;
}

# ----------------------------------------------------------------
# three data members
# ----------------------------------------------------------------

# No standby receives; a row is inserted; the primary dies.
sub lost_row
{
	my ($disabled) = @_;
	my $old = $cluster->wait_primary;
	my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my @others = grep { $_ != $old } $cluster->ids;
	my @receivers = map { $cluster->walreceiver($_) } @others;
	my $session = $cluster->session($old);

	kill('STOP', @receivers) == 2 or die 'could not stop the walreceivers';
	$session->say("INSERT INTO writes VALUES ('lost $disabled', 1)");
	my $acknowledged = $session->heard(qr/^INSERT 0 1/m, $disabled ? 10 : 2);
	is($acknowledged, $disabled, $disabled ? 'without sync, a row is acknowledged that no standby has' :
		'a row is not acknowledged before a standby has it');
	$cluster->kill_all($old);
	$session->end;

	# what lies in their sockets belongs to an epoch that is over
	$cluster->wait_sealed($epoch, @others);
	kill('CONT', @receivers);
	my $new = $cluster->wait_primary(not => $old, seconds => 20);
	is($cluster->query($new, "SELECT count(*) FROM writes WHERE name = 'lost $disabled'"), 0,
		$disabled ? 'without sync, the acknowledged row is lost' : 'the new primary lacks the unacknowledged row');
	$cluster->start_node($old);
	$cluster->follows_or_rewound($old) if !$disabled;
	return;
}
