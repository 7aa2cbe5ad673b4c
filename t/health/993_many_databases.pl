# Copyright (c) 2026, pgraft contributors

# A healthy cluster with 200 databases, PostGIS and TimescaleDB has no finding, and its members stay fit through
# a switchover and a failover.  A defect in its last database is still found.  Runs only with "make test-extensions".

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

use constant DATABASES => 200;

plan skip_all => 'runs only with "make test-extensions"' if !$ENV{PGRAFT_EXTENSIONS};

my $FINDINGS = "SELECT coalesce(string_agg(concat_ws(' ', node_id, code), ','), '') FROM pgraft_health_findings()";

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<'CONF');
shared_preload_libraries = 'pgraft, timescaledb'
timescaledb.telemetry_level = off
max_worker_processes = 32
shared_buffers = 64MB
CONF
$cluster->expect_failovers(switchover => 1, crash => 1);
$cluster->form;
$cluster->query(1, "CREATE DATABASE db$_ STRATEGY file_copy") for 1 .. DATABASES;
$cluster->node(1)->safe_psql('db1', 'CREATE EXTENSION postgis; CREATE EXTENSION postgis_raster; CREATE EXTENSION postgis_topology');
$cluster->node(1)->safe_psql('db2', "CREATE EXTENSION timescaledb; CREATE TABLE t (at timestamptz NOT NULL); SELECT create_hypertable('t', 'at')");
$cluster->wait_replayed;

is($cluster->query(2, 'SELECT pgraft_switchover(2)'), 2, 'a switchover passes the check of its target');
$cluster->wait_stable(primary => 2);
is_healthy(2, 'after a switchover');

$cluster->kill9(2);
my $primary = $cluster->wait_primary(not => 2);
$cluster->start_node(2);
$cluster->wait_stable(repair => 1);
is_healthy($primary, 'after a failover');

my $oid = $cluster->query(2, "SELECT oid FROM pg_database WHERE datname = 'db" . DATABASES . "'");
unlink($cluster->node(2)->data_dir . "/base/$oid/PG_VERSION") or die "could not remove a file: $!";
like(($cluster->try_query(2, 'SELECT pgraft_switchover(2)'))[2], qr/member 2 is unfit/, 'the check before a switchover reaches the last database');
is($cluster->query($primary, $FINDINGS), '2 database_unusable', 'and that is the only finding');
done_testing();

sub is_healthy
{
	my ($id, $when) = @_;

	$cluster->eventually_is($id, $FINDINGS, '', "health has no finding $when");
	unlike($cluster->node($_)->log_content, qr/cannot serve as the primary/, "member $_ has found no defect $when") for $cluster->ids;
	return;
}
