# Copyright (c) 2026, pgraft contributors

# Nobody sees what a failover could lose.  While the only standby confirms nothing, logical
# replication clients get no new commit, and no transaction commits a number of a sequence
# whose WAL record the standby lacks.  Everything else is answered.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# another session writes the WAL record of each sequence, and does not commit
my %held = (
	plain => "SELECT nextval('plain')",
	block => "BEGIN; SELECT nextval('block'); COMMIT",
	savepoint => "BEGIN; SAVEPOINT a; SELECT nextval('savepoint'); ROLLBACK TO a; COMMIT",
	by_name => "SELECT nextval(lower('BY_NAME'))",
	code => q{DO $$ DECLARE n bigint; BEGIN n := nextval('code'); COMMIT; END $$},
	holdable => "DECLARE c CURSOR WITH HOLD FOR SELECT nextval('holdable')",
	with_id => "SELECT nextval('with_id'), txid_current()",
	identity => 'INSERT INTO unlogged DEFAULT VALUES RETURNING n',
	was_set => "SELECT nextval('cached')",
	current => "BEGIN; SELECT nextval('current'); ROLLBACK; SELECT currval('current')",
	from_c => "SELECT next_id('from_c')",
	from_c_and_view => "SELECT next_id('from_c_and_view'), count(last_value) FROM pg_sequences",
	from_c_in_code_and_view => "SELECT code_id('from_c_in_code_and_view'), count(last_value) FROM pg_sequences",
	code_and_view => "SELECT code_next('code_and_view'), count(last_value) FROM pg_sequences",
	sql_and_view => "SELECT sql_next('sql_and_view'), count(last_value) FROM pg_sequences",
	from_c_many_locks => "BEGIN; SELECT count(*) FROM wide; SELECT next_id('from_c_many_locks'); COMMIT",
	late => "SELECT nextval('late')",
	many_locks => "BEGIN; SELECT count(*) FROM wide; SELECT nextval('many_locks'); COMMIT",
);
my %free = (
	'a confirmed sequence' => "SELECT nextval('confirmed')",
	'a temporary sequence' => 'INSERT INTO t_serial DEFAULT VALUES',
	'an unlogged sequence' => "SELECT nextval('unlogged_numbers')",
	'a read of all sequences' => 'SELECT count(last_value) FROM pg_sequences',
	'a read of all sequences with a function in PL/pgSQL' => 'SELECT code_half(max(last_value)) FROM pg_sequences',
	'a read of all sequences with a function in SQL' => 'SELECT sql_half(max(last_value)) FROM pg_sequences',
	'a copy of all sequences' => 'COPY (SELECT last_value FROM pg_sequences) TO STDOUT',
	'a read of one sequence' => 'SELECT last_value FROM plain',
	'a rollback' => "BEGIN; SELECT nextval('plain'); ROLLBACK",
	'synchronous_commit = local' => "BEGIN; SET LOCAL synchronous_commit = local; SELECT nextval('plain'); COMMIT",
);

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => <<'CONF');
wal_level = logical
max_prepared_transactions = 2
autovacuum = off
checkpoint_timeout = 1h
pgraft.synchronous_mode = strict
CONF
$cluster->form;
my $node = $cluster->node(1);
$cluster->query(1, "CREATE SEQUENCE $_") for qw(plain block savepoint by_name code holdable with_id current confirmed cancelled many_locks),
  grep { /^from_c|_and_view$/ } keys %held;

# stands in for a function in C that calls nextval() itself
$cluster->query(1, "CREATE FUNCTION next_id(regclass) RETURNS bigint LANGUAGE internal STRICT AS 'nextval_oid'");

# the SET clauses prevent inlining
$cluster->query(1, q{
	CREATE FUNCTION code_id(s regclass) RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN next_id(s); END';
	CREATE FUNCTION code_next(s regclass) RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN nextval(s); END';
	CREATE FUNCTION code_half(n bigint) RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN n / 2; END';
	CREATE FUNCTION sql_next(s regclass) RETURNS bigint LANGUAGE sql SET work_mem = '1MB' AS 'SELECT nextval(s)';
	CREATE FUNCTION sql_half(n bigint) RETURNS bigint LANGUAGE sql SET work_mem = '1MB' AS 'SELECT n / 2'});

# a query of this table fills all fast-path slots, so the next lock goes to the main lock table
$cluster->query(1, join(';', 'CREATE TABLE wide ()', map { "CREATE TABLE wide$_ () INHERITS (wide)" } 1 .. 200));
$cluster->query(1, q{
	CREATE SEQUENCE cached CACHE 10;
	CREATE UNLOGGED SEQUENCE unlogged_numbers;
	CREATE UNLOGGED TABLE unlogged (n int GENERATED ALWAYS AS IDENTITY (SEQUENCE NAME identity));
	ALTER SEQUENCE identity SET LOGGED;
	CREATE TABLE rows (v text);
	CREATE PUBLICATION everything FOR TABLE rows});
$cluster->query(1, "SELECT pg_create_logical_replication_slot('$_', 'test_decoding', twophase => true)") for qw(stream gone peek get);
$cluster->query(1, "SELECT pg_create_logical_replication_slot('binary', 'pgoutput')");

my $directory = PostgreSQL::Test::Utils::tempdir();
my %reader = (stream => reader('stream'), gone => reader('gone'), binary => reader('binary', qw(-o proto_version=1 -o publication_names=everything)));
my %session = map { $_ => $cluster->session(1) } keys %held, keys %free, qw(logger cancelled peek get);

# these sessions have used sequences before "late" exists
answered($session{'a temporary sequence'}, 'CREATE TEMP TABLE t_serial (n serial)', 'a session has a temporary table');
answered($session{late}, "SELECT nextval('confirmed'), nextval('confirmed'); SELECT nextval('confirmed')",
	'a session draws sequence values while the standby confirms');
$cluster->query(1, 'CREATE SEQUENCE late');
answered($session{"${_}_and_view"}, "SELECT ${_}_next('confirmed')", "a session has the plan of ${_}_next()") for qw(code sql);
answered($session{$_}, $free{$_}, "$_ is answered") for grep { !/rollback|local/ } sort keys %free;
$cluster->query(1, "INSERT INTO rows VALUES ('first')");
has_got($_, 'first') for sort keys %reader;

my $receiver = $cluster->walreceiver(2);
kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
check_sequences();
check_decoding(message => "SELECT pg_logical_emit_message(false, 'test', 'message')", 'stream');
answered($session{$_}, undef, "sequence \"$_\" is answered once the standby confirms") for sort keys %held;
check_decoding(commit => "INSERT INTO rows VALUES ('commit')", 'stream', 'binary');
check_decoding(prepare => "BEGIN; INSERT INTO rows VALUES ('prepare'); PREPARE TRANSACTION 'p'", 'stream');
check_decoding('COMMIT PREPARED' => "COMMIT PREPARED 'p'", 'stream');
$_->end for values %session;

$cluster->query(1, "SET synchronous_commit = off; INSERT INTO rows VALUES ('last')");
$node->stop('fast');
has_got($_, 'last') for qw(stream binary);
unlike(slurp_file($node->logfile), qr/is not the primary of its cluster now/, 'the shutdown has not waited for a lease');
$_->kill_kill(grace => 1) for values %reader;
done_testing();

sub check_sequences
{
	my @logged = grep { $_ ne 'was_set' } keys %held, 'cancelled';

	answered($session{logger}, 'BEGIN; SELECT ' . join(', ', map { "nextval('$_')" } @logged) . ", setval('cached', 100), nextval('cached')",
		'a transaction writes the records of the sequences and stays open');
	answered($session{$_}, $free{$_}, "$_ is answered while no standby confirms") for sort keys %free;
	$session{$_}->say("$held{$_};\nSELECT 'done'") for keys %held;
	ok(waits($session{$_}{pid}), "sequence \"$_\" waits for the standby") for sort keys %held;

	$session{cancelled}->say("SELECT nextval('cancelled')");
	waits($session{cancelled}{pid});
	$cluster->query(1, "SELECT pg_cancel_backend($session{cancelled}{pid})");
	ok($session{cancelled}->heard(qr/ERROR: +57014/, 15), 'a cancelled wait for a sequence is an error');
	answered($session{logger}, 'ROLLBACK', 'the transaction with the records rolls back');
	return;
}

# $word appears in the output of these slots, but only after the standby has confirmed.
sub check_decoding
{
	my ($word, $sql, @slots) = @_;
	my @functions = $word eq 'commit' ? qw(peek get) : ();

	kill('STOP', $receiver);
	answered($session{logger}, "SET synchronous_commit = local; $sql; INSERT INTO writes VALUES ('flushes $word', 1)", "$word is flushed");
	$session{$_}->say("SELECT data FROM pg_logical_slot_${_}_changes('$_', NULL, NULL)") for @functions;
	ok(waits($session{$_}{pid}), "pg_logical_slot_${_}_changes() waits for the standby") for @functions;
	for my $slot (@slots)
	{
		ok(waits("(SELECT active_pid FROM pg_replication_slots WHERE slot_name = '$slot')"), "$word: slot \"$slot\" waits for the standby");
		unlike(slurp_file("$directory/$slot"), qr/$word/, "$word: slot \"$slot\" has sent nothing");
	}
	if (my $gone = delete $reader{gone})
	{
		$gone->signal('KILL');
		$gone->finish;
		ok($cluster->wait_until('the slot is free', sub { $cluster->ask(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'gone' AND NOT active") }),
			'a waiting walsender notices that its client has gone');
	}
	kill('CONT', $receiver);
	has_got($_, $word) for @slots;
	ok($session{$_}->heard(qr/'commit'/, 15), "pg_logical_slot_${_}_changes() returns the commit once the standby has it") for @functions;
	return;
}

sub reader
{
	my ($slot, @options) = @_;

	append_to_file("$directory/$slot", '');
	return IPC::Run::start([ 'pg_recvlogical', '-d', $node->connstr('postgres'), '-S', $slot, '--start', '--no-loop', '-f', "$directory/$slot", @options ]);
}

sub has_got
{
	my ($slot, $word) = @_;

	return ok($cluster->wait_until("slot \"$slot\" sends \"$word\"", sub { slurp_file("$directory/$slot") =~ /$word/ }), "slot \"$slot\" has sent \"$word\"");
}

sub waits
{
	my ($pid) = @_;

	return $cluster->wait_until("process $pid waits", sub { $cluster->ask(1, "SELECT count(*) FROM pg_stat_activity WHERE pid = $pid AND wait_event = 'SyncRep'") });
}

sub answered
{
	my ($session, $sql, $what) = @_;

	$session->say("$sql;\nSELECT 'done'") if defined $sql;
	return ok($session->heard(qr/^done|LOST/m, 15) && $session->{out} !~ /LOST|ERROR/, $what) || diag($session->{out});
}
