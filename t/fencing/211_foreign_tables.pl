# Copyright (c) 2026, pgraft contributors

# SQLSTATE 25006 means that nothing was done, also on foreign tables.  Transactions reach a
# foreign table in different ways, and the lease ends before they commit.  A transaction that
# waits for the WAL record of a sequence is refused then, too.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use Test::More;

my $local = 'INSERT INTO local VALUES (1)';
my $gate = 'pg_advisory_xact_lock_shared(7)';

# each begins in a new session, which has not loaded or connected postgres_fdw yet
my %open = (
	insert => "BEGIN; $local; INSERT INTO remote VALUES (1)",
	copy => "BEGIN; $local; COPY remote FROM STDIN;\n2\n\\.\nSELECT 1",
	truncate => "BEGIN; $local; TRUNCATE emptied",
	partition => "BEGIN; $local; INSERT INTO parted VALUES (3)",
	savepoint => "BEGIN; $local; SAVEPOINT a; INSERT INTO remote VALUES (4); RELEASE a",
	loaded => "LOAD 'postgres_fdw'; BEGIN; $local; INSERT INTO remote VALUES (5)",
	second => "SELECT count(*) FROM remote; BEGIN; $local; INSERT INTO remote VALUES (6)",
	prepare => "BEGIN; $local; INSERT INTO remote VALUES (7)",
);

# these stop at a lock on the remote server, within their last statement or their commit
my %running = (
	autocommit => "WITH l AS ($local) INSERT INTO parted VALUES (100)",
	block => "DO \$\$ BEGIN $local; WITH r AS (INSERT INTO parted VALUES (101)) INSERT INTO local VALUES (1); COMMIT; END \$\$",
	deferred => "BEGIN; INSERT INTO deferred VALUES (102); COMMIT",
);

my $other = PgraftServer->new('other');
$other->init('plain');
$other->append_conf('postgresql.conf', "max_connections = 30\n");
$other->start;
$other->safe_psql('postgres', qq{
	CREATE TABLE remote (n int);
	CREATE TABLE emptied AS SELECT 1 AS n;
	CREATE FUNCTION stops() RETURNS trigger LANGUAGE plpgsql AS \$\$ BEGIN PERFORM $gate; RETURN NEW; END \$\$;
	CREATE TRIGGER stops BEFORE INSERT ON remote FOR EACH ROW WHEN (NEW.n >= 100) EXECUTE FUNCTION stops()});

my $cluster = PgraftCluster->new(ha => 1, nodes => 2, timers => { failover => 0, election => '1s' }, conf => "max_prepared_transactions = 2\npgraft.synchronous_mode = strict\n");
$cluster->form;
$cluster->query(1, qq{
	CREATE EXTENSION postgres_fdw;
	CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '@{[ $other->host ]}', port '@{[ $other->port ]}', dbname 'postgres');
	CREATE USER MAPPING FOR CURRENT_USER SERVER other;
	CREATE FOREIGN TABLE remote (n int) SERVER other;
	CREATE FOREIGN TABLE emptied (n int) SERVER other;
	CREATE TABLE parted (n int) PARTITION BY RANGE (n);
	CREATE FOREIGN TABLE part PARTITION OF parted DEFAULT SERVER other OPTIONS (table_name 'remote');
	CREATE TABLE local (n int);
	CREATE SEQUENCE numbers;
	CREATE TABLE deferred (n int);
	CREATE FUNCTION forwards() RETURNS trigger LANGUAGE plpgsql AS \$\$ BEGIN INSERT INTO remote VALUES (NEW.n); RETURN NULL; END \$\$;
	CREATE CONSTRAINT TRIGGER later AFTER INSERT ON deferred DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION forwards()});
$cluster->query(1, "BEGIN; $local; INSERT INTO remote VALUES (0); COMMIT");

my %session = map { $_ => $cluster->session(1) } keys %open, keys %running, 'number';
my $holder = $cluster->session(1, 'host=' . $other->host . ' port=' . $other->port);
begin($holder, 'SELECT pg_advisory_lock(7)');
begin($session{$_}, $open{$_}) for sort keys %open;
$session{$_}->say($running{$_}) for keys %running;
$other->poll_query_until('postgres', "SELECT count(*) = @{[ scalar keys %running ]} FROM pg_stat_activity WHERE wait_event = 'advisory'")
  or die 'the statements do not wait on the remote server';

my $receiver = $cluster->walreceiver(2);
kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
begin($session{number}, "BEGIN; SELECT nextval('numbers'); ROLLBACK");
$session{number}->say("SELECT nextval('numbers')");
$cluster->wait_until('the number waits', sub { $cluster->ask(1, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") });

$cluster->freeze_workers(1);
$cluster->wait_until('the lease has ended', sub { ($cluster->ask(1, 'SELECT pgraft_is_primary()') // '') eq 'f' });
$session{$_}->say($_ eq 'prepare' ? "PREPARE TRANSACTION 'p'" : 'COMMIT') for keys %open;
$holder->end;
for my $name (sort keys %session)
{
	ok($session{$name}->heard(qr/ERROR:  25006/, 20), "$name: the commit is refused") or diag($session{$name}{out});
}
is($other->safe_psql('postgres', "SELECT string_agg(n::text, ' ' ORDER BY n) FROM remote"), '0', 'the foreign table has only the committed row');
is($other->safe_psql('postgres', 'SELECT count(*) FROM emptied'), 1, 'the other foreign table was not truncated');
$cluster->thaw(1);
kill('CONT', $receiver);
$_->end for values %session;
done_testing();

sub begin
{
	my ($session, $sql) = @_;

	$session->say("$sql;\nSELECT 'done'");
	die "$sql: $session->{out}" if !$session->heard(qr/^done/m, 20) || $session->{out} =~ /ERROR/;
	return;
}
