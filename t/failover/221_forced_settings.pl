# Copyright (c) 2026, pgraft contributors

# What pgraft needs for failovers has no other effect.  wal_retrieve_retry_interval is an hour
# here.  A failing subscription and a standby with a full disk wait for so long, but standbys
# find a new primary, and one that refused them, without it.  primary_conninfo follows reloads.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCluster;
use PgraftServer;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<'CONF');
wal_retrieve_retry_interval = 1h
wal_keep_size = 256MB
wal_level = logical
hot_standby_feedback = off
primary_conninfo = ''
CONF
$cluster->make_disk(1, $cluster->node(1), abs_path($cluster->node(1)->data_dir) . '/pg_wal');
$cluster->expect_failovers(crash => 1);
$cluster->form;
is($cluster->query(1, 'SHOW wal_retrieve_retry_interval'), '1h', "wal_retrieve_retry_interval keeps the administrator's value");
is($cluster->query(2, "SELECT coalesce(current_setting('sync_replication_slots', true), 'off')"), 'off', 'without feedback, no slots are synchronised');

# ---- a failover

$cluster->node(1)->stop('fast');
my $primary = $cluster->wait_primary(not => 1);
my $other = 5 - $primary;
$cluster->wait_streaming($other);
$cluster->start_node(1);
$cluster->wait_ok('both standbys follow the new primary', sub { $cluster->wait_stable });

# ---- a subscription that fails

my $conflict = qr/duplicate key|conflict=insert_exists/;
my $publisher = PgraftServer->new('publisher');
$publisher->init('plain', allows_streaming => 'logical');
$publisher->start;
$publisher->safe_psql('postgres', 'CREATE TABLE rows (n int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE rows');
$cluster->query($primary, 'CREATE TABLE rows AS SELECT 1 AS n; ALTER TABLE rows ADD PRIMARY KEY (n)');
$cluster->query($primary,
	"CREATE SUBSCRIPTION s CONNECTION 'host=" . $publisher->host . ' port=' . $publisher->port . " dbname=postgres' PUBLICATION p WITH (copy_data = false)");
$publisher->safe_psql('postgres', 'INSERT INTO rows VALUES (1)');
$cluster->eventually_logs($primary, $conflict, 'the subscription fails with a conflict');

# ---- a full disk

my $full = qr/No space left on device/;
$cluster->disk(1, no_space => 2);
$cluster->wait_until(
	'the standby needs a new segment',
	sub {
		$cluster->query($primary, "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'a', 'b'); SELECT pg_switch_wal()");
		return count_in_log(1, $full) > 0;
	});

# ---- a primary that refuses a standby; its attempts are the clock for the other two

reload_with($other, "primary_conninfo = 'user=nobody_here'");
$cluster->wait_until('the refused standby tries again and again', sub { count_in_log($other, qr/role "nobody_here" does not exist/) >= 24 });
cmp_ok(count_in_log(1, $full), '<=', 8, 'the standby with the full disk has given up after some attempts');
cmp_ok(count_in_log($primary, $conflict), '<=', 2, 'the subscription waits for the interval');

reload_with($other, "primary_conninfo = ''");
$cluster->wait_ok('primary_conninfo follows a reload, and may become empty', sub { $cluster->wait_streaming($other) });

$cluster->disk(1, no_space => 0);
reload_with(1, 'wal_retrieve_retry_interval = 1s');
$cluster->wait_ok('the standby follows when its disk has space again', sub { $cluster->wait_streaming(1) });
done_testing();

sub reload_with
{
	my ($id, $line) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', $line);
	$cluster->node($id)->reload;
	return;
}

sub count_in_log
{
	my ($id, $pattern) = @_;

	return scalar(() = slurp_file($cluster->node($id)->logfile) =~ /$pattern/g);
}
