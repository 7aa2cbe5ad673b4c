# Copyright (c) 2026, pgraft contributors

# The fence in every kind of backend, while only the workers are stopped: old and new
# sessions, transactions that began before and commit later, procedures and blocks that
# commit inside, COPY in both directions, functions that write, parallel queries, and a
# logical subscription.  The fence also covers statements that touch no table and need no
# transaction id: sequences, large objects, locks, notifications.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $refused = qr/ERROR:  25006/;
my $cluster = PgraftCluster->new(
	ha => 1,
	nodes => 3,
	conf => "wal_keep_size = 256MB\nwal_level = logical\nmax_prepared_transactions = 10\n"
	  . "pgraft.election_timeout = 1s\n");
$cluster->expect_failovers(silent => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my $node = $cluster->node($old);
$cluster->query($old, q{
	CREATE TABLE wide AS SELECT g AS n, repeat('x', 100) AS filler FROM generate_series(1, 20000) g;
	CREATE TABLE replicated (n int PRIMARY KEY);
	CREATE SEQUENCE numbers;
	SELECT nextval('numbers');
	SELECT lo_from_bytea(4711, 'x');
	CREATE FUNCTION inserts(text) RETURNS void LANGUAGE sql AS $$ INSERT INTO writes VALUES ($1, 1) $$;
	CREATE PROCEDURE takes_lock(INOUT n bigint) LANGUAGE plpgsql AS $$
		DECLARE granted text; BEGIN granted := pg_advisory_lock_shared(7); n := 1; END $$;
	CREATE PROCEDURE inserts_and_commits(text) LANGUAGE plpgsql AS $$
		BEGIN INSERT INTO writes VALUES ($1, 1); PERFORM pg_advisory_lock_shared(7); COMMIT; END $$});

# a publisher that is no member; what it publishes goes into this primary
my $publisher = PgraftServer->new('publisher');
$publisher->init('plain', allows_streaming => 'logical');
$publisher->start;
$publisher->safe_psql('postgres', 'CREATE TABLE replicated (n int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE replicated');
$cluster->query($old, "CREATE SUBSCRIPTION s CONNECTION 'host=" . $publisher->host . ' port=' . $publisher->port . " dbname=postgres' PUBLICATION p");
$publisher->safe_psql('postgres', 'INSERT INTO replicated VALUES (1)');
$cluster->wait_until('the subscription applies', sub { ($cluster->ask($old, 'SELECT count(*) FROM replicated') // -1) == 1 });

# ----------------------------------------------------------------
# begun before the fence closes
# ----------------------------------------------------------------

my %session = map { $_ => $cluster->session($old) } qw(holder locker notifier table idle open prepared prepare block call copy cursor numbers locks waiter caller);
$session{holder}->say("SELECT 'held' FROM pg_advisory_lock(7)");
ok($session{holder}->heard(qr/^held/m, 10), 'a session holds a lock for which others wait');
$session{open}->say("BEGIN; INSERT INTO writes VALUES ('open', 1)");
$session{locker}->say("BEGIN; SELECT 'locked' FROM pg_advisory_xact_lock(8)");
$session{notifier}->say("BEGIN; SELECT 'notified' FROM pg_notify('a', 'b')");
$session{table}->say('BEGIN; LOCK TABLE wide IN SHARE MODE');
$session{prepared}->say("BEGIN; INSERT INTO writes VALUES ('prepared', 1); PREPARE TRANSACTION 'fenced'");
$session{prepare}->say("BEGIN; INSERT INTO writes VALUES ('prepare', 1)");
$session{copy}->say("BEGIN; COPY writes FROM STDIN;\ncopy\t1\n\\.\nSELECT 'copied'");
$session{cursor}->say("BEGIN; INSERT INTO writes VALUES ('cursor', 1); SAVEPOINT a");
$session{numbers}->say("BEGIN; DECLARE c CURSOR FOR SELECT 'number', nextval('numbers') FROM generate_series(1, 100); FETCH c");
$session{locks}->say("BEGIN; DECLARE c CURSOR FOR SELECT 'lock', pg_try_advisory_lock(g) FROM generate_series(100, 200) g; FETCH c");
my %begun = (numbers => qr/^number/m, locks => qr/^lock/m, open => qr/^INSERT 0 1/m, prepared => qr/^PREPARE TRANSACTION/m, prepare => qr/^INSERT 0 1/m, copy => qr/^copied/m, cursor => qr/^SAVEPOINT/m,
	locker => qr/^locked/m, notifier => qr/^notified/m, table => qr/^LOCK TABLE/m);
for my $name (sort keys %begun)
{
	ok($session{$name}->heard($begun{$name}, 20), "$name: the transaction has begun") or diag($session{$name}{out});
}
$session{block}->say(q{DO $$ BEGIN INSERT INTO writes VALUES ('block', 1); PERFORM pg_advisory_lock_shared(7); COMMIT; END $$});
$session{call}->say("CALL inserts_and_commits('call')");
$session{waiter}->say('BEGIN; SELECT pg_advisory_lock_shared(7)');
$session{caller}->say('BEGIN; CALL takes_lock(NULL)');
$cluster->wait_until('block, procedures and query wait for the lock',
	sub { ($cluster->ask($old, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'advisory'") // -1) == 4 });

my $logged = -s $node->logfile;
$cluster->silence_primary('freeze_workers');
my $new = $cluster->wait_primary(not => $old);
isnt($new, $old, 'another server becomes the primary while the workers of the old one are stopped');
$cluster->query($new, "INSERT INTO writes VALUES ('new', 1)");
is($cluster->query($old, 'SELECT pg_is_in_recovery()'), 'f', 'the old primary has not been demoted yet');

# ----------------------------------------------------------------
# what is refused
# ----------------------------------------------------------------

my %late = (
	idle => "INSERT INTO writes VALUES ('idle', 1)",
	open => 'COMMIT',
	numbers => 'FETCH 40 FROM c',
	locks => 'FETCH 40 FROM c',
	locker => 'COMMIT',
	notifier => 'COMMIT',
	table => 'COMMIT',
	holder => "SELECT 'alone'",
	prepared => "COMMIT PREPARED 'fenced'",
	prepare => "PREPARE TRANSACTION 'late'",
	copy => 'COMMIT',
	cursor => 'RELEASE SAVEPOINT a; COMMIT');
for my $name (sort keys %late)
{
	$session{$name}->say($late{$name});
	ok($session{$name}->heard($refused, 10), "$name: \"$late{$name}\" is refused") or diag($session{$name}{out});
}
$session{holder}->say('SELECT pg_advisory_unlock(7)');
for my $name (qw(block call))
{
	ok($session{$name}->heard($refused, 10), "$name: a commit inside the routine is refused without a lease") or diag($session{$name}{out});
}
for my $name (qw(waiter caller))
{
	ok($session{$name}->heard($refused, 10), "$name: a lock that is granted after the lease is refused") or diag($session{$name}{out});
}

# each in a new session
my %statement = (
	'an insert' => "INSERT INTO writes VALUES ('late', 1)",
	'a read' => 'SELECT count(*) FROM writes',
	'a read for update' => 'SELECT * FROM writes FOR UPDATE',
	'a parallel read' => 'SET parallel_setup_cost = 0; SET min_parallel_table_scan_size = 0; SELECT count(*) FROM wide',
	'a read by EXPLAIN ANALYZE' => 'EXPLAIN ANALYZE SELECT * FROM writes',
	'a read by a cursor' => 'BEGIN; DECLARE c CURSOR FOR SELECT * FROM writes; FETCH c',
	'a read by EXECUTE' => 'PREPARE p AS SELECT * FROM writes; EXECUTE p',
	'COPY to the client' => 'COPY writes TO STDOUT',
	'COPY of a query' => 'COPY (SELECT * FROM writes) TO STDOUT',
	'COPY from the client' => "COPY writes FROM STDIN;\nlate copy\t1\n\\.\n",
	'a function that writes' => "SELECT inserts('late function')",
	'a function in FROM' => "SELECT * FROM inserts('late function in from')",
	'a block' => q{DO $$ BEGIN INSERT INTO writes VALUES ('late block', 1); COMMIT; END $$},
	'a procedure' => "CALL inserts_and_commits('late call')",
	'a writing CTE' => "WITH w AS (INSERT INTO writes VALUES ('late cte', 1) RETURNING *) SELECT * FROM w",
	'a sequence' => 'SELECT nextval(\'numbers\')',
	'a sequence that is set' => "SELECT setval('numbers', 1)",
	'an advisory lock' => 'SELECT pg_advisory_lock(9)',
	'an advisory lock that is tried for' => 'SELECT pg_try_advisory_xact_lock_shared(9)',
	'a lock on a table' => 'BEGIN; LOCK TABLE writes IN SHARE MODE; COMMIT',
	'a large object that is read' => 'SELECT lo_get(4711)',
	'a large object on the fast path' => '\\lo_export 4711 /dev/null',
	'a notification' => 'NOTIFY a',
	'a notification by a function' => "SELECT pg_notify('a', 'b')",
	'LISTEN' => 'LISTEN a',
	'a message in the WAL at once' => "SELECT pg_logical_emit_message(false, 'p', 'x')",
	'a transaction id' => 'SELECT pg_current_xact_id()',
	'a large object' => "SELECT lo_from_bytea(0, 'x')",
	'a message in the WAL' => "SELECT pg_logical_emit_message(true, 'p', 'x')",
	'TRUNCATE' => 'TRUNCATE writes',
	'DDL' => 'CREATE TABLE late (n int)',
	'a temporary table' => 'CREATE TEMP TABLE late (n int)',
	'CREATE INDEX' => 'CREATE INDEX ON wide (n)',
	'CREATE DATABASE' => 'CREATE DATABASE late',
	'ALTER ROLE' => "ALTER ROLE CURRENT_USER SET work_mem = '4MB'",
	'GRANT' => 'GRANT SELECT ON writes TO PUBLIC',
	'ROLLBACK PREPARED' => "ROLLBACK PREPARED 'fenced'");
for my $what (sort keys %statement)
{
	my ($ok, $out, $error) = $cluster->try_query($old, $statement{$what});

	like($error, $refused, "$what is refused without a lease");
	ok(!$ok, "$what fails without a lease") or diag($out);
}

# it reaches no executor hook: any transaction of it is refused, here or when it began
# to wait for the next one (and then the new primary's has the slot)
$publisher->safe_psql('postgres', 'INSERT INTO replicated VALUES (2)');
$cluster->wait_ok(
	'a subscription applies nothing without a lease',
	sub {
		my $log = slurp_file($node->logfile);
		my $late = substr($log, $logged);
		return grep { $late =~ /\[$_\] ERROR:  cannot execute statement because this server is not the primary/ }
			$log =~ /\[(\d+)\] LOG:  logical replication apply worker for subscription "s" has started/g;
	});

# ----------------------------------------------------------------
# afterwards
# ----------------------------------------------------------------

$cluster->thaw($old);
$cluster->wait_stable(repair => 1);
my $primary = $cluster->wait_primary;
my $late = $cluster->query($primary, "SELECT coalesce(string_agg(name, ', ' ORDER BY name), '') FROM writes WHERE name <> 'new'");
is($late, '', 'no refused write is in the table');
$_->end for values %session;
done_testing();
