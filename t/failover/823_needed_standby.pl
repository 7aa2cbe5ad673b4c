# Copyright (c) 2026, pgraft contributors

# A query that blocks replay keeps its standby from streaming from a new primary, or after a broken
# connection.  It is cancelled if commits need that standby, and otherwise continues.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 4, conf => <<'CONF');
max_standby_streaming_delay = -1
max_standby_archive_delay = -1
wal_keep_size = 256MB
pgraft.synchronous_mode = strict
pgraft.synchronous_standbys = 1
CONF
$cluster->expect_failovers(crash => 1);
$cluster->form;

my $old = $cluster->wait_stable;
my ($new, $free, $blocked) = grep { $_ != $old } $cluster->ids;
$cluster->query($old, 'CREATE TABLE t ()');
$cluster->wait_replayed;
my $report = $cluster->session($blocked);
$report->say("BEGIN; SELECT 'began', count(*) FROM t; SELECT pg_sleep(600);");
ok($report->heard(qr/^began/m, 20), 'a report runs on a standby');
$cluster->query($old, 'ALTER TABLE t ADD n int');
$cluster->wait_until('the report blocks replay', sub { $cluster->ask($blocked, 'SELECT 1 FROM pg_locks WHERE NOT granted') });

# a clean shutdown leaves all standbys with the same WAL
$cluster->query($new, $_) for 'ALTER SYSTEM SET pgraft.failover_priority = 100', 'SELECT pg_reload_conf()';
$cluster->eventually_is($old, "SELECT priority FROM pgraft_ha_member_list() WHERE node_id = $new", 100, 'the successor is known');
$cluster->stop($old, 'fast');
is($cluster->wait_primary(not => $old), $new, 'a standby without a report is promoted');
is($cluster->query($new, "INSERT INTO writes VALUES ('with the free standby', 1) RETURNING value"), 1, 'commits have a standby');
$cluster->eventually_is($new, 'SELECT sync_members FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL', "{$new,$free}",
	'the blocked standby leaves the sync set');
is($cluster->query($blocked, "SELECT count(*) FROM pg_stat_activity WHERE pid = $report->{pid} AND wait_event = 'PgSleep'"), 1,
	'the report continues while another standby confirms commits');

my $receiver = $cluster->walreceiver($free);
kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
$cluster->query($new, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name = 'node$free'");
ok($report->heard(qr/conflict with recovery|LOST/, 30), 'the report is cancelled when no other standby streams');
is($cluster->query($new, "INSERT INTO writes VALUES ('with the blocked standby', 1) RETURNING value"), 1, 'commits continue with that standby');
kill('CONT', $receiver);
$report->end;
done_testing();
