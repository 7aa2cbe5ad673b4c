# Copyright (c) 2026, pgraft contributors

# A standby is copied again from the primary, and the primary dies before the copy has
# followed it.  A server that was away for long returns.  Only the copy has all
# acknowledged rows, so it must become the primary.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;

my $primary = $cluster->wait_primary;
my ($copied, $away) = grep { $_ != $primary } $cluster->ids;

$cluster->kill_all($away);
$cluster->query($primary, "INSERT INTO writes VALUES ('confirmed', 1)");
$cluster->kill_all($copied);
replace_by_copy($copied, $primary);
$cluster->kill_all($primary);
$cluster->start_node($copied);
$cluster->start_node($away);
is($cluster->wait_primary, $copied, 'the newly copied standby becomes the primary');
is($cluster->query($copied, "SELECT count(*) FROM writes WHERE name = 'confirmed'"), 1,
	'the newly copied standby has the acknowledged row');
done_testing();

# as pgraftctl does it: what the server knew of its old WAL is forgotten
sub replace_by_copy
{
	my ($id, $source) = @_;
	my $data = $cluster->node($id)->data_dir;
	my $settings = slurp_file("$data/postgresql.conf");

	# under this name a backup does not wait for standbys
	local $ENV{PGAPPNAME} = 'pgraftctl_copy_test';
	$cluster->node($source)->backup('fresh');
	rmtree($data);
	system('cp', '-a', $cluster->node($source)->backup_dir . '/fresh', $data) == 0 or die 'could not copy the backup';
	unlink("$data/postgresql.conf", "$data/pgraft.auto.conf");
	append_to_file("$data/postgresql.conf", $settings);
	unlink(map { "$data.pgraft/$_" } qw(ha_state promotion position rejoin));
	return;
}
