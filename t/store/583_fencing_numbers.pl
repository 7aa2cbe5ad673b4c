# Copyright (c) 2026, pgraft contributors

# Fencing numbers never go back: not in a cluster that is created on a member's data, not after a move by
# pg_dump, and not by an overflow.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

use constant LOCK => q{SELECT lease FROM pgraft_lock('job', 'me', '1 hour') lease WHERE pgraft_release(lease)};
use constant MAX_RAISE => 4_000_000_000_000_000_000;

my $cluster = PgraftCluster->new(nodes => 1, small => 1, conf => "wal_level = replica\nmax_wal_senders = 4\n");
$cluster->start;
$cluster->form;
my $old = $cluster->node(1);

$old->safe_psql('postgres', 'CREATE TABLE job (fence) AS ' . LOCK);
$old->backup('early');
logical_move();
physical_copies();
overflow();
done_testing();

sub fence
{
	my ($node) = @_;

	return $node->safe_psql('postgres', LOCK);
}

sub move_store
{
	my ($from, $to) = @_;
	my $file = $cluster->tempdir . '/store';

	unlink($file);
	system_or_bail(qw(pgraftctl kv dump -d), $from->connstr('postgres'), $file);
	system_or_bail(qw(pgraftctl kv restore --yes -d), $to->connstr('postgres'), $file);
	return;
}

# The store has no keys.
sub logical_move
{
	my $fresh = PgraftCluster->new(nodes => 1, small => 1, name => 'fresh');
	my ($raise) = slurp_file($cluster->source('docs/connect/key-value.md')) =~ /^```sql title="raise"\n(.*?)^```/ms;
	my ($dump) = run_command([ 'pg_dump', '-t', 'job', '-d', $old->connstr('postgres') ]);

	$fresh->start;
	$fresh->form;
	my $new = $fresh->node(1);
	$new->safe_psql('postgres', $dump);
	cmp_ok(fence($new), '>', fence($old), 'a cluster that pg_dump has filled continues above the old numbers');
	$old->safe_psql('postgres', 'UPDATE job SET fence = pgraft_kv_raise_revision(fence + 100000000000)');
	$new->safe_psql('postgres', 'UPDATE job SET fence = ' . $old->safe_psql('postgres', 'TABLE job'));
	$new->safe_psql('postgres', $raise);
	cmp_ok(fence($new), '>', fence($old), "the manual's query raises the numbers above those of a table");
	$old->safe_psql('postgres', 'SELECT pgraft_kv_raise_revision(pgraft_kv_revision() + 5000000000)');
	move_store($old, $new);
	cmp_ok(fence($new), '>', fence($old), 'a restore without keys raises the fencing numbers');
	$new->stop('immediate');
	return;
}

# Creates a cluster on a backup, after $prepare has changed its data directory.  Returns its server.
sub from_backup
{
	my ($name, $source, $backup, $prepare) = @_;
	my $copy = PgraftServer->new($name);

	$copy->init_from_backup($source, $backup);
	$copy->append_conf('postgresql.conf', 'pgraft.port = ' . free_port() . "\n");
	$prepare->($copy->data_dir) if $prepare;
	$copy->start;
	$copy->poll_query_until('postgres', "SELECT worker_state = 'blank' FROM pg_stat_pgraft") or die "$name does not start\n";
	$copy->safe_psql('postgres', 'SELECT pgraft_init()');
	$copy->poll_query_until('postgres', 'SELECT pgraft_lease($$1 hour$$) > 0') or die "$name has no leases\n";
	return $copy;
}

sub physical_copies
{
	move_store($old, $old);
	my $greatest = fence($old);
	my $copy = from_backup('copy', $old, 'early');
	my $first = fence($copy);

	cmp_ok($first, '>', $greatest, 'a cluster from a backup continues above a restore that came after the backup');
	cmp_ok($first, '<', 2**53, 'a double represents its numbers exactly');
	$copy->stop('immediate');

	my %files = ('a backup of an older release' => 'pgraft.epoch', 'a backup with a damaged file' => 'pgraft.revision');
	for my $name (sort keys %files)
	{
		$copy = from_backup($name =~ tr/ /_/r, $old, 'early', sub { unlink("$_[0]/pgraft.revision"); append_to_file("$_[0]/$files{$name}", '') });
		cmp_ok(fence($copy), '>', $greatest, "$name continues above the earlier fencing numbers");
		$copy->stop('immediate');
	}

	$old->safe_psql('postgres', 'SELECT pgraft_kv_raise_revision(3000000000000000000)');
	$greatest = fence($old);
	$old->backup('late');
	$copy = from_backup('raised', $old, 'late');
	cmp_ok(fence($copy), '>', $greatest, 'a revision that was raised beyond the clock counts, too');
	$copy->stop('immediate');
	return;
}

sub overflow
{
	my $before = fence($old);

	like(($cluster->try_query(1, "SELECT pgraft_kv_raise_revision($_)"))[2], qr/22023.*out of range/, "the revision cannot be raised to $_")
	  for MAX_RAISE + 1, '9223372036854775807';
	is(fence($old), $before + 2, 'a refused raise changes nothing');
	is($cluster->query(1, 'SELECT pgraft_kv_raise_revision(' . MAX_RAISE . ')'), MAX_RAISE, 'the greatest jump is accepted');
	move_store($old, $old);
	cmp_ok(fence($old), '>', MAX_RAISE, 'restores and locks work after the greatest jump');
	return;
}
