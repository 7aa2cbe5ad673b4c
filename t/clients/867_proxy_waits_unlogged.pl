# Copyright (c) 2026, pgraft contributors

# The waits of a proxy count neither as slow statements nor in pg_stat_statements.  All other statements do,
# also in a session or transaction that has waited in that way.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftPoolers;
use PgraftProxy;
use PgraftSystem qw(slurp);
use PostgreSQL::Test::Utils;
use Test::More;

my @missing = PgraftPoolers::missing();
plan(skip_all => "there is no @missing") if @missing;

my $cluster = PgraftCluster->new(ha => 1, nodes => 1, conf => <<'CONF');
listen_addresses = '127.0.0.1'
pgraft.postgres_address = '127.0.0.1'
shared_preload_libraries = 'pgraft, pg_stat_statements, auto_explain'
log_min_duration_statement = 100ms
auto_explain.log_min_duration = 100ms
log_statement = none
CONF
my $wait = q{SELECT pgraft_proxy_watch('test', 'primary', false, 0)};

$cluster->form;
$cluster->query(1, PgraftProxy::ROLE . q{; CREATE EXTENSION pg_stat_statements; CREATE ROLE shop LOGIN PASSWORD 'one'});
my $proxy = PgraftProxy->new(from => '127.0.0.1:' . $cluster->node(1)->port, log => "$PostgreSQL::Test::Utils::log_path/867_proxy.log");

$cluster->wait_until('a client gets through', sub { $proxy->ask('write', 'user=shop password=one') eq 'shop' });
$proxy->wait_for_roles($cluster, 1) for 1 .. 2;
$proxy->ask('write', 'user=shop password=one', 'SELECT pg_sleep(0.15) AS of_client');
is($cluster->query(1, q{SELECT coalesce(sum(calls), 0) FROM pg_stat_statements WHERE query ~ '^SELECT \S*proxy_watch'}), 0, 'pg_stat_statements has no wait');
is($cluster->query(1, q{SELECT calls FROM pg_stat_statements WHERE query ~ 'AS of_client$'}), 1, "it has the client's statement");

my $log = slurp($cluster->node(1)->logfile);

unlike($log, qr/(execute <unnamed>|Query Text): SELECT \S*proxy_watch/, 'the log has no wait');
like($log, qr/duration: .* AS of_client/, "it has the client's slow statement");
like($cluster->query(1, "BEGIN; $wait; SHOW log_min_duration_statement; COMMIT"), qr/^100ms$/m, 'a wait hides nothing of a longer transaction');
like(PgraftProxy::output('psql', '-XAt', '-d', $cluster->connection(1), '-c', $wait, '-c', 'SHOW pg_stat_statements.track'),
	qr/^top$/m, 'a wait hides nothing of the rest of its session');
done_testing();
