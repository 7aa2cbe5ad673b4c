# Copyright (c) 2026, pgraft contributors

# Unlogged tables keep their rows after an orderly restart of the primary.  They are empty
# after a crash and on another primary, as in PostgreSQL.  Each time they can be used,
# with all their indexes, and pgraft leaves no file behind.

use strict;
use warnings FATAL => 'all';

use File::Find;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\nautovacuum_naptime = 1s\nallow_in_place_tablespaces = on\n");
$cluster->expect_failovers(crash => 7, switchover => 1);
$cluster->form;
my $id = $cluster->wait_primary;

$cluster->query($id, 'CREATE DATABASE other');
$cluster->query($id, "CREATE TABLESPACE apart LOCATION ''");
make('postgres', 'pg_default');
make('other', 'apart');
$cluster->query($id, 'SELECT pgraft_pause()');

$cluster->node($id)->restart;
$cluster->wait_primary;
has_rows($_, 1000, 'after a restart') for qw(postgres other);
killed_before('promote', 1000);
killed_before('promoted', 0);
fill($_) for qw(postgres other);
$cluster->kill9($id);
$cluster->start_node($id);
$cluster->wait_primary;
has_rows($_, 0, 'after a crash') for qw(postgres other);
fill($_) for qw(postgres other);

# another server takes over, and gives it back
$cluster->query($id, 'SELECT pgraft_resume()');

# before its first checkpoint it would start as a fenced primary, and need a rewind
$cluster->wait_stable(primary => $id);
$cluster->node($id)->stop('fast');
my $next = $cluster->wait_primary(not => $id);
isnt($next, $id, 'another server is the primary');
$cluster->start_node($id);
$cluster->wait_streaming($id);
is($cluster->query($next, "SELECT count(*) FROM sessions"), 0, 'unlogged tables are empty on another primary');
is($cluster->query($id, "SELECT pgraft_switchover($id)"), $id, 'the first server is the primary again');
has_rows($_, 0, 'when it comes back to the first server') for qw(postgres other);
fill($_) for qw(postgres other);
done_testing();

# It is shut down in order, and killed before that step of the promotion that follows.
sub killed_before
{
	my ($step, $rows) = @_;

	# before its first checkpoint a primary continues in the same epoch, without a promotion
	$cluster->wait_stable(primary => $id);
	$cluster->pause_at($id, $step);
	$cluster->node($id)->restart;
	$cluster->wait_paused($step, $id);
	$cluster->kill9($id);
	$cluster->pause_at($id);
	$cluster->start_node($id);
	$cluster->wait_primary;
	has_rows($_, $rows, "when it was killed before the step \"$step\"") for qw(postgres other);
	return;
}

sub ask
{
	my ($database, $sql) = @_;

	# what is not logged needs no standby
	return $cluster->node($id)->safe_psql($database, "SET synchronous_commit = local; $sql");
}

sub make
{
	my ($database, $where) = @_;

	ask($database, "SET default_tablespace = $where;
		CREATE UNLOGGED TABLE sessions (n int PRIMARY KEY, place point, filler text);
		CREATE INDEX ON sessions USING gist (place)");
	fill($database);
	return;
}

sub fill
{
	my ($database) = @_;

	ask($database, "INSERT INTO sessions SELECT i, point(i, i), repeat('x', 100) FROM generate_series(1, 1000) i");
	ask($database, 'VACUUM sessions');
	is(ask($database, 'SELECT count(*) FROM sessions'), 1000, "$database: rows can be inserted");
	return;
}

# in the table and by each index
sub has_rows
{
	my ($database, $n, $when) = @_;

	is(ask($database, 'SET enable_indexscan = off; SET enable_bitmapscan = off; SET enable_indexonlyscan = off;
			SELECT count(*) FROM sessions'), $n, "$database: $n rows $when");
	is(ask($database, "SET enable_seqscan = off; SELECT count(*) FROM sessions WHERE n > 0"), $n, "$database: the primary key finds the same rows");
	is(ask($database, "SET enable_seqscan = off; SELECT count(*) FROM sessions WHERE place <@ box '(0,0),(2000,2000)'"), $n,
		"$database: the GiST index finds the same rows");
	$cluster->wait_until('no file of pgraft is left', sub { !left_files() });
	return;
}

sub left_files
{
	my @found;

	find({ no_chdir => 1, wanted => sub { push @found, $_ if /pgsql_tmp\.pgraft/ } }, $cluster->node($id)->data_dir);
	return scalar @found;
}
