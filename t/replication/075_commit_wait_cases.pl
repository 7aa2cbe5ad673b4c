# Copyright (c) 2026, pgraft contributors

# A commit waits for standbys in the same cases as in PostgreSQL.  A long list of
# transactions runs on a healthy primary, and each gets an answer.  Then no standby
# confirms anything.  Transactions that a failover could not lose still get an answer, and
# the others wait until standbys confirm again.
#
# A read of a catalog page may set hint bits or prune the page.  That writes WAL, and then
# PostgreSQL itself waits.  So these transactions run once more on the healthy primary,
# and nothing touches the pages after that.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

# %d is the round: 1 and 2 = healthy, 3 = no standby confirms
my %free = (
	'NOTIFY' => 'NOTIFY jobs',
	'NOTIFY in a block' => "BEGIN; SELECT pg_notify('jobs', '%d'); NOTIFY jobs; COMMIT",
	'LISTEN' => 'LISTEN jobs; UNLISTEN *',
	'LISTEN and NOTIFY' => 'BEGIN; LISTEN jobs; NOTIFY jobs; COMMIT',
	'txid_current()' => 'SELECT txid_current() IS NULL',
	'a savepoint with an id' => 'BEGIN; SAVEPOINT a; SELECT pg_current_xact_id() IS NULL; RELEASE a; COMMIT',
	'a temporary table' => 'INSERT INTO t_kept VALUES (%d); UPDATE t_kept SET n = 0; DELETE FROM t_kept',
	'an unlogged table' => 'INSERT INTO unlogged VALUES (%d); UPDATE unlogged SET n = 0',
	'COPY into an unlogged table' => "COPY unlogged FROM STDIN;\n%d\n\\.\nSELECT 1",
	'a block that commits' => 'DO $$ BEGIN INSERT INTO unlogged VALUES (%d); COMMIT; INSERT INTO unlogged VALUES (%d); END $$',
	'a read' => 'SELECT count(*) FROM writes',
	'a rollback' => "BEGIN; INSERT INTO writes VALUES ('rollback', 1); ROLLBACK",
	'synchronous_commit = local' => "BEGIN; SET LOCAL synchronous_commit = local; INSERT INTO writes VALUES ('local %d', 1); COMMIT",
	'synchronous_commit = off' => "SET synchronous_commit = off; INSERT INTO writes VALUES ('off %d', 1)",
);
my %held = (
	'an insert' => "INSERT INTO writes VALUES ('insert %d', 1)",
	'an insert with remote_apply' => "SET synchronous_commit = remote_apply; INSERT INTO writes VALUES ('apply %d', 1)",
	'NOTIFY after an insert' => "BEGIN; INSERT INTO writes VALUES ('notify %d', 1); NOTIFY jobs; COMMIT",
	'a temporary table and an insert' => "BEGIN; INSERT INTO t_kept VALUES (%d); INSERT INTO writes VALUES ('both %d', 1); COMMIT",
	# its rows are deleted under a lock that standbys must know of
	'a temporary table that is emptied' => 'CREATE TEMP TABLE t_emptied_%d (n int) ON COMMIT DELETE ROWS; INSERT INTO t_emptied_%d VALUES (%d)',
	'a deferred trigger that writes' => 'INSERT INTO deferred VALUES (%d)',
	'a table' => 'CREATE TABLE made_%d (n int)',
	'a temporary table that is dropped' => 'BEGIN; CREATE TEMP TABLE t_dropped (n int) ON COMMIT DROP; COMMIT',
	'DISCARD ALL' => 'CREATE TEMP TABLE t_discarded (n int); DISCARD ALL',
	'a sequence' => "SELECT setval('numbers', %d)",
	'a row lock' => "BEGIN; SELECT 1 FROM writes WHERE name = 'row' FOR UPDATE; COMMIT",
	'a large object' => "SELECT lo_from_bytea(0, 'x') = 0",
	'PREPARE TRANSACTION' => "BEGIN; INSERT INTO writes VALUES ('prepare %d', 1); PREPARE TRANSACTION 'later %d'",
	'an empty PREPARE TRANSACTION' => "BEGIN; PREPARE TRANSACTION 'empty %d'",
	'COMMIT PREPARED' => "COMMIT PREPARED 'commit %d'",
	'ROLLBACK PREPARED' => "ROLLBACK PREPARED 'rollback %d'",
	'a procedure that commits' => 'CALL inserts_and_commits(%d)',
	'CREATE DATABASE' => 'CREATE DATABASE made_%d STRATEGY file_copy',
);

my $cluster = PgraftCluster->new(ha => 1, nodes => 2, conf => "max_prepared_transactions = 10\nautovacuum = off\ncheckpoint_timeout = 1h\n");
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby) = grep { $_ != $primary } $cluster->ids;
$cluster->query($primary, q{
	CREATE UNLOGGED TABLE unlogged (n int);
	CREATE UNLOGGED TABLE deferred (n int);
	CREATE SEQUENCE numbers;
	INSERT INTO writes VALUES ('row', 1);
	CREATE FUNCTION inserts() RETURNS trigger LANGUAGE plpgsql AS
		$$ BEGIN INSERT INTO writes VALUES ('deferred ' || NEW.n, 1); RETURN NULL; END $$;
	CREATE CONSTRAINT TRIGGER later AFTER INSERT ON deferred DEFERRABLE INITIALLY DEFERRED
		FOR EACH ROW EXECUTE FUNCTION inserts();
	CREATE PROCEDURE inserts_and_commits(n int) LANGUAGE plpgsql AS
		$$ BEGIN INSERT INTO writes VALUES ('call ' || n, 1); COMMIT; END $$});
for my $name (map { ("commit $_", "rollback $_") } 1, 3)
{
	$cluster->query($primary, "BEGIN; INSERT INTO writes VALUES ('2PC $name', 1); PREPARE TRANSACTION '$name'");
}

my %session = map { $_ => $cluster->session($primary) } keys %free, keys %held;
for my $session (values %session)
{
	$session->say('CREATE TEMP TABLE t_kept (n int)');
	ok($session->heard(qr/^CREATE TABLE/m, 15), 'a session has a temporary table');
}
for my $what ((sort keys %held), (sort keys %free))
{
	say_round($what, 1);
	answered($what, 'is answered');
}
for my $what (sort keys %free)
{
	say_round($what, 2);
	answered($what, 'is answered again');
}
is($cluster->query($primary, 'SELECT guarded FROM pg_stat_pgraft_ha'), 0, 'no session was ended while standbys confirm');

my $receiver = $cluster->walreceiver($standby);
kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
for my $what (sort keys %free)
{
	say_round($what, 3);
	answered($what, 'is answered while no standby confirms');
}
say_round($_, 3) for sort keys %held;
for my $what (sort keys %held)
{
	my $waits = "SELECT count(*) FROM pg_stat_activity WHERE pid = $session{$what}{pid} AND wait_event = 'SyncRep'";

	ok($cluster->wait_until("$what waits", sub { $cluster->ask($primary, $waits) }), "$what waits for standbys");
}
kill('CONT', $receiver);
answered($_, 'is answered once they confirm') for sort keys %held;
is($cluster->query($primary, 'SELECT guarded FROM pg_stat_pgraft_ha'), 0, 'no session was ended while no standby confirms');
$_->end for values %session;
done_testing();

sub say_round
{
	my ($what, $round) = @_;
	my $sql = $free{$what} || $held{$what};

	$sql =~ s/%d/$round/g;
	$session{$what}->say("$sql;\nSELECT 'done'");
	return;
}

sub answered
{
	my ($what, $how) = @_;
	my $session = $session{$what};

	ok($session->heard(qr/^done|LOST/m, 15) && $session->{out} !~ /LOST|ERROR/, "$what $how") or diag($session->{out});
	return;
}
