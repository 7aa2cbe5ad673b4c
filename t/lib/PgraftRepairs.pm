# PgraftRepairs.pm
#
# For tests of repairs, with the members of PgraftCtl: standbys whose WAL the primary has removed.

package PgraftRepairs;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use PgraftCtl;

our @EXPORT = qw(outrun);

# Settings with which a primary soon removes WAL.
use constant SETTINGS => "max_slot_wal_keep_size = 8MB\nwal_keep_size = 0\nmin_wal_size = 8MB\nwal_retrieve_retry_interval = 200ms\n";

# Lets the primary remove WAL that these standbys lack, and waits until they know it.  They keep their votes.
sub outrun
{
	my ($primary, @ids) = @_;
	my $slots = join ', ', map { "'pgraft_node$_'" } @ids;
	my @receivers = map { $cluster->walreceiver($_) } @ids;

	kill('STOP', @receivers);
	$cluster->wait_until(
		"the WAL that the servers (@ids) need is gone",
		sub {
			$cluster->query($primary, $_)
			  for ("SET synchronous_commit = local; SELECT pg_logical_emit_message(false, 'x', repeat('x', 4000000)), pg_switch_wal()") x 3, 'CHECKPOINT';
			return $cluster->query($primary, "SELECT count(*) FROM pg_replication_slots WHERE slot_name IN ($slots) AND wal_status <> 'lost'") == 0;
		});
	kill('CONT', @receivers);
	for my $id (@ids)
	{
		$cluster->wait_until("server $id must be cloned", sub { ($cluster->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'reclone' });
	}
	return;
}

1;
