# Copyright (c) 2026, pgraft contributors

# An old backup replaces a standby's data, then a primary's, then all servers' data.  The
# consensus directory beside the data shows that newer data existed.  Such a server is not
# counted in an election and must be cloned.  If no newer data is left, the cluster waits
# until an operator makes one of the servers the primary.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 'any', operator => 1);
$cluster->form;
my %backup;

backups();
standby_restored();
primary_restored();
all_restored();
done_testing();

# of each server, with its own settings
sub backups
{
	my $primary = $cluster->wait_primary;

	$cluster->query($primary, "INSERT INTO writes VALUES ('before', 1)");
	$cluster->wait_replayed;
	for my $id ($cluster->ids)
	{
		my $node = $cluster->node($id);

		$node->backup("old$id");
		$backup{$id} = $node->backup_dir . "/old$id";
	}
	return;
}

sub restore
{
	my ($id) = @_;
	my $data = $cluster->node($id)->data_dir;

	rmtree($data);
	system('cp', '-a', $backup{$id}, $data) == 0 or die 'could not restore the backup';
	return;
}

# until every server has noted that its WAL went beyond here
sub insert_and_note
{
	my ($name) = @_;
	my $primary = $cluster->wait_primary;

	$cluster->query($primary, "INSERT INTO writes VALUES ('$name', 1)");
	my $lsn = $cluster->query($primary, 'SELECT pg_current_wal_lsn()');
	for my $id ($cluster->running)
	{
		my $file = $cluster->node($id)->data_dir . '.pgraft/position';

		$cluster->wait_until(
			"server $id notes its position",
			sub {
				my ($noted) = -e $file ? slurp_file($file) =~ m{lsn ([0-9A-F]+/[0-9A-F]+)} : ();
				return $noted && $cluster->query($primary, "SELECT '$noted'::pg_lsn >= '$lsn'::pg_lsn") eq 't';
			});
	}
	return;
}

# The only standby that has a row is replaced by an old backup, and the primary dies.
sub standby_restored
{
	my $primary = $cluster->wait_primary;
	my ($restored, $away) = grep { $_ != $primary } $cluster->ids;
	my $logged = -s $cluster->node($restored)->logfile;

	$cluster->kill_all($away);
	insert_and_note('confirmed');
	$cluster->kill_all($restored);
	restore($restored);
	$cluster->kill_all($primary);
	$cluster->start_node($restored);
	$cluster->start_node($away);
	$cluster->wait_ok('a standby whose data was replaced with an old backup reports the missing WAL',
		sub { slurp_file($cluster->node($restored)->logfile, $logged) =~ /the data of this server is older than the WAL that it has confirmed.*HINT:  "pgraftctl rejoin/s });
	$cluster->wait_until('the other has reported',
		sub { ($cluster->ask($away, "SELECT h.phase <> 'steady' AND m.reported FROM pg_stat_pgraft_ha h, pgraft_ha_member_list() m WHERE m.node_id = $away") // '') eq 't' });
	is($cluster->query($away, "SELECT phase, (SELECT reported FROM pgraft_ha_member_list() WHERE node_id = $restored) FROM pg_stat_pgraft_ha"),
		'sealing|f', 'a restored server is not counted, so no server is promoted');
	$cluster->start_node($primary);
	isnt($cluster->wait_primary, $restored, 'there is a primary when the server with all data returns');
	is($cluster->follows_or_rewound($restored), 'reclone', 'the restored standby is cloned');
	$cluster->wait_stable(repair => 1);
	is($cluster->query($_, "SELECT count(*) FROM writes WHERE name = 'confirmed'"), 1, "server $_ has the confirmed row")
	  for $cluster->wait_primary, $restored;
	return;
}

sub primary_restored
{
	my $primary = $cluster->wait_primary;

	insert_and_note('primary');
	$cluster->kill_all($primary);
	restore($primary);
	my $new = $cluster->wait_primary(not => $primary);
	$cluster->start_node($primary);
	is($cluster->follows_or_rewound($primary), 'reclone', 'a primary whose data was replaced is cloned');
	$cluster->wait_stable(repair => 1);
	is($cluster->query($primary, "SELECT count(*) FROM writes WHERE name = 'primary'"), 1, 'the cloned former primary has the confirmed row');
	return;
}

sub all_restored
{
	insert_and_note('all');
	my $epoch = $cluster->query($cluster->wait_primary, 'SELECT epoch FROM pg_stat_pgraft_ha');
	$cluster->kill_all($_) for $cluster->ids;
	restore($_) for $cluster->ids;
	my %logged = map { $_ => -s $cluster->node($_)->logfile } $cluster->ids;
	$cluster->start_node($_) for $cluster->ids;
	$cluster->wait_ok('if all servers were restored, each reports the missing WAL and names the next step',
		sub { return !grep { slurp_file($cluster->node($_)->logfile, $logged{$_}) !~ /the data of this server is older.*pgraft_failover\($_, true\)/s } $cluster->ids });
	$cluster->wait_phase($_, $epoch, 'sealing') for 1, 2;
	is($cluster->query(1, 'SELECT count(*) FROM pgraft_ha_member_list() WHERE reported'), 0, 'no restored server is counted');

	is($cluster->query(2, 'SELECT pgraft_failover(2, true)'), 2, 'an operator can accept the loss of data after all servers were restored');
	is($cluster->wait_primary, 2, 'the server that the operator chose is the primary');
	is($cluster->query(2, "SELECT string_agg(name, ' ') FROM writes"), 'before', 'the new primary has the data of the backup');
	$cluster->wait_stable(repair => 1);
	$cluster->query(2, "INSERT INTO writes VALUES ('after', 1)");
	$cluster->wait_ok("server $_ follows the new primary", sub { ($cluster->ask($_, "SELECT count(*) FROM writes WHERE name = 'after'") // -1) == 1 }) for $cluster->ids;
	return;
}
