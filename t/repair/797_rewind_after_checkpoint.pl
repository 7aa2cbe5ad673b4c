# Copyright (c) 2026, pgraft contributors

# A primary that was cut off is rewound although its checkpoints have removed the last common one: with an archive, after a
# restartpoint of its own, after a second change of the primary, and in the modes strict and async.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

my $archive = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(ha => 1, small => 1,
	conf => "autovacuum = off\nwal_keep_size = 0\narchive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\n");
$cluster->expect_failovers(crash => 2, switchover => 1);
$cluster->form;
$cluster->query(1, 'CREATE TABLE t (v text)');

my $primary = cut_off(1, 'strict');
my $third = 5 - $primary;
fill($primary);
$cluster->eventually_is($third,
	"SELECT restart_lsn <= redo_lsn FROM pg_replication_slots, pg_control_checkpoint() WHERE slot_name = 'pgraft_node1'",
	't', 'the other standby also keeps the WAL for the rewind');
$cluster->query($primary, 'CHECKPOINT');
$cluster->wait_replayed($third);
$cluster->query($third, 'CHECKPOINT');
$cluster->query($third, "SELECT pgraft_switchover($third)");
$cluster->wait_stable(primary => $third, standbys => [$primary]);
$cluster->query($third, 'CHECKPOINT');
rewind(1, 'after a second change of the primary');

cut_off($third, 'async');
rewind($third, 'in mode async');
done_testing();

# Writes some segments, and a record that spans several.
sub fill
{
	my ($id) = @_;

	$cluster->query($id, $_)
	  for "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 13 * 1024 * 1024))", 'INSERT INTO t SELECT generate_series(1, 20000)';
	return;
}

# The standbys get no more WAL, two checkpoints end, and the primary dies.  Returns the new primary.
sub cut_off
{
	my ($id, $mode) = @_;
	my $data = $cluster->node($id)->data_dir;

	$cluster->wait_stable(primary => $id);
	$cluster->query($id, $_) for "ALTER SYSTEM SET pgraft.synchronous_mode = $mode", 'SELECT pg_reload_conf()';
	$cluster->wait_until("the mode is $mode", sub { $cluster->query($id, 'SELECT sync_mode FROM pg_stat_pgraft_ha') eq $mode });
	my $common = $cluster->query($id, 'SELECT pg_walfile_name(checkpoint_lsn) FROM pg_control_checkpoint()');
	fill($id);
	my $passed = $cluster->query($id, "SELECT checkpoint_lsn + pg_size_bytes(current_setting('wal_segment_size')) FROM pg_control_checkpoint()");
	$cluster->wait_until('the slots have passed the checkpoint, also in the cluster document', sub {
		!grep { $cluster->query($_, "SELECT bool_and(restart_lsn >= '$passed') FROM pg_replication_slots") ne 't' }
		  $mode eq 'strict' ? $cluster->ids : $id;
	});
	my @senders = split /\n/, $cluster->query($id, 'SELECT pid FROM pg_stat_replication');
	kill('STOP', @senders) == 2 or die 'could not stop the walsenders';
	$cluster->query($id, "SET synchronous_commit = local; INSERT INTO t VALUES ('own')");
	$cluster->query($id, 'CHECKPOINT');
	$cluster->wait_until('a checkpoint has removed the last common one', sub { $cluster->query($id, 'CHECKPOINT'); !-e "$data/pg_wal/$common" });
	$cluster->kill_all($id);
	return $cluster->wait_primary(not => $id);
}

# Starts a former primary, lets it make a restartpoint, and has it repaired.
sub rewind
{
	my ($id, $when) = @_;
	my $node = $cluster->node($id);
	my $marker = $node->data_dir . '/' . $cluster->query($cluster->wait_primary, "SELECT pg_relation_filepath('pg_am')");
	my $inode = (stat $marker)[1];

	# a clone cannot reuse the inode of an open file
	open(my $file, '<', $marker) or die "could not open $marker: $!";
	$cluster->start_node($id);
	$cluster->wait_until('the old primary needs a rewind', sub { ($cluster->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'rewind' });
	$cluster->query($id, 'CHECKPOINT');
	$cluster->follows_or_rewound($id);
	$cluster->wait_replayed($id);
	is((stat $marker)[1], $inode, "$when: the old primary is rewound, not cloned");
	close($file);
	is($cluster->query($id, "SELECT count(*) FROM t WHERE v = 'own'"), 0, "$when: it lacks the row that only it had");
	return;
}
