# Copyright (c) 2026, pgraft contributors

# Without synchronous standbys, an answer that would wait for them still waits for the primary's own
# flush.  So the floor never passes the flushed WAL, and a crash leaves a primary.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 1, conf => "autovacuum = off\nbgwriter_lru_maxpages = 0\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
$cluster->query(1, "CREATE TABLE orders (id int PRIMARY KEY); SELECT pg_replication_origin_create('applied')");

my $writer = $cluster->query(1, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'");
my $insert = 'INSERT INTO orders VALUES (%d) ON CONFLICT DO NOTHING RETURNING pg_current_wal_insert_lsn()';

kill('STOP', $writer) == 1 or die 'could not stop the WAL writer';
my $lsn = $cluster->query(1, sprintf("BEGIN; SET LOCAL synchronous_commit = off; $insert; COMMIT", 1));
$cluster->query(1, sprintf($insert, 1));
is(is_flushed($lsn), 't', 'a retry flushes the asynchronous commit that it has found');

my $tool = $cluster->session(1);
$tool->say(sprintf("SET synchronous_commit = off; SELECT pg_replication_origin_session_setup('applied'); $insert", 2));
$tool->heard(qr/^INSERT 0 1/m, 30) or die "could not commit under an origin: $tool->{out}";
is(is_flushed($tool->{out} =~ m{^(\w+/\w+)$}m), 't', 'an asynchronous commit under an origin is flushed before its answer');

$cluster->kill_all(1);
$tool->end;
$cluster->start_node(1);
$cluster->eventually_is(1, 'SELECT count(*) FROM orders WHERE pgraft_is_primary()', 2, 'after a crash the server is the primary, and has both commits');
done_testing();

sub is_flushed
{
	my ($position) = @_;

	return $cluster->query(1, "SELECT pg_current_wal_flush_lsn() > '$position'");
}
