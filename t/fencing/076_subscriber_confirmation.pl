# Copyright (c) 2026, pgraft contributors

# A cluster subscribes to another server's table.  It confirms a row only after its
# standbys have it, because the publisher would forget a row that a failover loses.  While
# standbys confirm, the publisher learns of it at once, also with synchronous commits.  The
# next primary continues with the first copy of a table.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PgraftServer;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 256MB\nshared_buffers = 32MB\nbgwriter_lru_maxpages = 0\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my @others = grep { $_ != $old } $cluster->ids;
my $publisher = PgraftServer->new('publisher');
my $sent = "SELECT pg_current_wal_lsn() <= %s_lsn FROM pg_stat_replication WHERE application_name = 's'";

$publisher->init('plain', allows_streaming => 'logical');
$publisher->start;
$publisher->safe_psql('postgres', 'CREATE TABLE rows (n int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE rows; INSERT INTO rows VALUES (1)');
$cluster->query($old, 'CREATE TABLE rows (n int PRIMARY KEY)');
$cluster->query($old, "CREATE SUBSCRIPTION s CONNECTION 'host=" . $publisher->host . ' port=' . $publisher->port . " dbname=postgres' PUBLICATION p");
$cluster->wait_until('the table is copied',
	sub { ($cluster->ask($old, "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel") // '') eq 't' });

# a commit of the publisher that waits for this subscriber
$publisher->safe_psql('postgres', "ALTER SYSTEM SET synchronous_standby_names = 's'");
$publisher->reload;
$publisher->poll_query_until('postgres', "SELECT count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'")
  or die 'the subscriber is not synchronous';

# A worker that confirmed only in its next round would sleep for a second first.  A busy machine
# delays some commits as long, but not all.
for my $level ('on', 'remote_apply')
{
	my $prompt = 0;

	eventually(sub {
		my $since = time();

		$publisher->safe_psql('postgres', "SET synchronous_commit = $level; INSERT INTO rows SELECT min(n) - 1 FROM rows");
		return $prompt = time() - $since < 0.6 ? $prompt + 1 : 0;
	}, 3, "synchronous_commit = $level: commits in a row do not wait for the worker's next round");
}
$publisher->safe_psql('postgres', 'ALTER SYSTEM RESET synchronous_standby_names');
$publisher->reload;

# an idle subscription keeps up with WAL that is not for it
$publisher->safe_psql('postgres', 'CREATE TABLE elsewhere (n int); INSERT INTO elsewhere SELECT generate_series(1, 1000)');
ok($publisher->poll_query_until('postgres', sprintf($sent, 'flush')), 'an idle subscription confirms everything');

# the last commits of a worker may be in memory alone when the next one begins
$cluster->query($old, "ALTER SYSTEM SET wal_writer_delay = '10s'");
$cluster->query($old, 'SELECT pg_reload_conf()');
my $worker = $cluster->query($old, "SELECT pid FROM pg_stat_subscription WHERE subname = 's'");
$publisher->safe_psql('postgres', 'INSERT INTO rows VALUES (50)');
my $row = $publisher->safe_psql('postgres', 'SELECT pg_current_wal_lsn()');
$cluster->wait_until('the row is applied', sub { ($cluster->ask($old, 'SELECT count(*) FROM rows WHERE n = 50') // -1) == 1 });
my $commit = $cluster->query($old, 'SELECT pg_current_wal_insert_lsn()');
$cluster->query($old, "SELECT pg_terminate_backend($worker)");
$cluster->wait_until('another worker has said what it has', sub {
	($cluster->ask($old, "SELECT pid <> $worker FROM pg_stat_subscription WHERE subname = 's'") // '') eq 't' &&
	  $publisher->safe_psql('postgres', "SELECT write_lsn >= '$row' FROM pg_stat_replication WHERE application_name = 's'") eq 't' });
my $confirmed = $publisher->safe_psql('postgres', "SELECT confirmed_flush_lsn >= '$row' FROM pg_replication_slots WHERE slot_name = 's'");
my $flushed = $cluster->query($old, "SELECT pg_current_wal_flush_lsn() >= '$commit'");
ok($confirmed eq 'f' || $flushed eq 't', "the subscription confirms only flushed rows (confirmed: $confirmed, flushed: $flushed)");
$cluster->query($old, 'ALTER SYSTEM RESET wal_writer_delay');
$cluster->query($old, 'SELECT pg_reload_conf()');

# a table whose first copy begins just before the primary is lost
$cluster->query($old, 'ALTER SYSTEM SET max_sync_workers_per_subscription = 0');
$cluster->query($old, 'SELECT pg_reload_conf()');
$publisher->safe_psql('postgres', 'CREATE TABLE late (n int PRIMARY KEY); INSERT INTO late SELECT generate_series(1, 1000); ALTER PUBLICATION p ADD TABLE late');
$cluster->query($old, 'CREATE TABLE late (n int PRIMARY KEY)');
$cluster->query($old, 'ALTER SUBSCRIPTION s REFRESH PUBLICATION');

my @receivers = map { $cluster->walreceiver($_) } @others;
kill('STOP', @receivers) == 2 or die 'could not stop the walreceivers';
$publisher->safe_psql('postgres', 'INSERT INTO rows SELECT generate_series(101, 110)');
my $inserted = $publisher->safe_psql('postgres', 'SELECT pg_current_wal_lsn()');
$cluster->wait_until('the rows are applied', sub { ($cluster->ask($old, 'SELECT count(*) FROM rows WHERE n > 100') // -1) == 10 });
$publisher->safe_psql('postgres', 'INSERT INTO elsewhere VALUES (0)');
ok($publisher->poll_query_until('postgres', sprintf($sent, 'write')), 'the subscriber has received the later rows');
is($publisher->safe_psql('postgres', "SELECT flush_lsn < '$inserted' AND replay_lsn < '$inserted' AND confirmed_flush_lsn < '$inserted'
	FROM pg_stat_replication, pg_replication_slots WHERE application_name = 's' AND slot_name = 's'"),
	't', 'the subscriber confirms no row that only this server has');
$cluster->query($old, 'ALTER SYSTEM RESET max_sync_workers_per_subscription');
$cluster->query($old, 'SELECT pg_reload_conf()');
$cluster->wait_until('the copy has begun, and waits for the standbys or has made its slot', sub {
	$publisher->safe_psql('postgres', "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'pg_%_sync_%'") == 1 ||
	  ($cluster->ask($old, "SELECT count(*) FROM pg_stat_subscription JOIN pg_stat_activity USING (pid) WHERE relid IS NOT NULL AND wait_event = 'SyncRep'") // 0) == 1 });
my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');
$cluster->kill_all($old);
$cluster->wait_sealed($epoch, @others);
kill('CONT', @receivers);

my $new = $cluster->wait_primary(not => $old);
$publisher->safe_psql('postgres', 'INSERT INTO rows VALUES (200)');
$cluster->wait_until('the new primary subscribes', sub { ($cluster->ask($new, 'SELECT count(*) FROM rows WHERE n = 200') // -1) == 1 });
is($cluster->query($new, 'SELECT count(*) FROM rows'), $publisher->safe_psql('postgres', 'SELECT count(*) FROM rows'),
	'the new primary has every row');
ok($publisher->poll_query_until('postgres', sprintf($sent, 'flush')), 'the new primary confirms all rows');
$cluster->wait_until('the new primary copies the table whose copy was interrupted',
	sub { ($cluster->ask($new, "SELECT count(*) FROM late, pg_subscription_rel WHERE srrelid = 'late'::regclass AND srsubstate = 'r'") // 0) == 1000 });
is($publisher->safe_psql('postgres', 'SELECT count(*) FROM pg_replication_slots'), 1, 'the interrupted copy leaves no slot on the publisher');
done_testing();
