# Copyright (c) 2026, pgraft contributors

# Tests the checks of the torture test (t/lib/PgraftTortureChecks.pm) with handmade records.
# Good records pass, and each kind of wrong answer is detected.  Two databases of one
# server stand for two members.

use strict;
use warnings FATAL => 'all';

use File::Basename qw(dirname);
use PgraftProgress;
use PgraftServer;
use PgraftTortureChecks;
use PgraftTortureTakeover;
use PgraftWriter;
use PostgreSQL::Test::Utils;
use Test::More;

my @databases = ('postgres', 'other');
my $node = PgraftServer->new('judged');
$node->init('plain');
$node->append_conf('postgresql.conf', "max_prepared_transactions = 10\nfsync = off\n");
$node->start;
$node->safe_psql('postgres', 'CREATE DATABASE other');
$node->safe_psql($_, <<'SQL') for @databases;
CREATE EXTENSION amcheck;
CREATE VIEW pgraft_history AS SELECT 1 AS epoch, false AS loss_accepted;
CREATE TABLE writes (name text PRIMARY KEY, value bigint, epoch bigint);
CREATE TABLE pairs (name text, part int, PRIMARY KEY (name, part));
CREATE SEQUENCE numbers;
CREATE TABLE registers (key text PRIMARY KEY, value text)
SQL

# ----------------------------------------------------------------
# Rows: outcome, kind, name, value, sent, answered, server, SQLSTATE
# ----------------------------------------------------------------

my $two_epochs = "ack sql s1.a-0 0 10ms 20ms 0 00000\nack sql s1.a-1 1 30ms 40ms 1 00000\n";
good('rows of two primaries, one after the other', "INSERT INTO writes VALUES ('s1.a-0', 0, 1), ('s1.a-1', 1, 2)",
	set => $two_epochs . "unknown sql s1.a-2 2 50ms 60ms 1 08006\nrefused sql s1.a-3 3 70ms 80ms 1 25006\n");
bad('an acknowledged row is lost', qr/lacks acknowledged rows: 1, .*s1.a-1/, "INSERT INTO writes VALUES ('s1.a-0', 0, 1)", set => $two_epochs);
bad('a refused row is there', qr/has refused rows: 1/, "INSERT INTO writes VALUES ('s1.a-0', 0, 1)",
	set => "refused sql s1.a-0 0 10ms 20ms 0 25006\n");
bad('the old primary acknowledges after the new one', qr/two servers acknowledged at a time.*after an acknowledgement of epoch 2/,
	"INSERT INTO writes VALUES ('s1.a-0', 0, 2), ('s1.a-1', 1, 1)", set => $two_epochs);
bad('two servers are primary of one epoch', qr/two servers acknowledged at a time.*whose primary was server 1/,
	"INSERT INTO writes VALUES ('s1.a-0', 0, 1), ('s1.a-1', 1, 1)", set => $two_epochs);

# ----------------------------------------------------------------
# Sequences and logical decoding
# ----------------------------------------------------------------

my $drawn = "ack number 34 0 10ms 20ms 0 00000\nack number 68 0 30ms 40ms 0 00000\n";
good('numbers grow across a failover', "SELECT setval('numbers', 100)", numbers => "${drawn}ack number 100 0 50ms 60ms 1 00000\n");
bad('the next primary repeats a number', qr/went back behind committed numbers: 1, .*68 .* server 2, after 68/, "SELECT setval('numbers', 100)",
	numbers => "${drawn}ack number 68 0 50ms 60ms 1 00000\n");
bad('it would repeat one', qr/would give out committed numbers again: 1, for example 68/, "SELECT setval('numbers', 67)", numbers => $drawn);

my $decoded = "ack change s1.a-0 0 10ms 10ms 0 00000\n";
good('the consumer got a row that is there', "INSERT INTO writes VALUES ('s1.a-0', 0, 1)", changes => $decoded);
bad('it got a row that is lost', qr/lacks rows that the logical consumer got: 1, .*s1.a-0/, '', changes => $decoded);

# ----------------------------------------------------------------
# Two-phase commit
# ----------------------------------------------------------------

my $insert = "INSERT INTO pairs VALUES ('s1.t-0', 1), ('s1.t-0', 2)";
my $prepare = "BEGIN; $insert; PREPARE TRANSACTION 's1.t-0'";
my $prepared = "ack prepare s1.t-0 0 10ms 20ms 0 00000\n";
my $wrong = qr/two-phase transactions in another state than clients were told: 1, for example s1.t-0 is/;
my %state = (prepared => $prepare, committed => $insert, absent => 'SELECT 1');

# what the client was told of its second step, and the states that this allows
for my $case (
	[ 'no second step', '', 'prepared' ],
	[ 'COMMIT PREPARED acknowledged', "ack commit s1.t-0 0 30ms 40ms 0 00000\n", 'committed' ],
	[ 'ROLLBACK PREPARED acknowledged', "ack rollback s1.t-0 0 30ms 40ms 0 00000\n", 'absent' ],
	[ 'COMMIT PREPARED refused', "refused commit s1.t-0 0 30ms 40ms 0 25006\n", 'prepared' ],
	[ 'COMMIT PREPARED of unknown outcome', "unknown commit s1.t-0 0 30ms 40ms 0 08006\n", 'prepared', 'committed' ],
	[ 'ROLLBACK PREPARED of unknown outcome', "unknown rollback s1.t-0 0 30ms 40ms 0 08006\n", 'prepared', 'absent' ])
{
	my ($what, $second, @allowed) = @$case;

	for my $is (sort keys %state)
	{
		my @records = ('two-phase' => $prepared . $second);

		if (grep { $_ eq $is } @allowed)
		{
			good("$what, and the transaction is $is", $state{$is}, @records);
		}
		else
		{
			bad("$what, but the transaction is $is", qr/$wrong $is/, $state{$is}, @records);
		}
	}
}
good('the client was killed during COMMIT PREPARED', $insert, 'two-phase killed' => $prepared);
bad('half of a transaction', qr/halves of transactions: 1/, "INSERT INTO pairs VALUES ('s1.t-0', 1)",
	'two-phase' => $prepared . "ack commit s1.t-0 0 30ms 40ms 0 00000\n");

# ----------------------------------------------------------------
# Registers: client, sent, answered, operation, key, new, expected, result, server, epoch
# ----------------------------------------------------------------

# server 1 sets "one" in epoch 1, server 2 sets "two" in epoch 2, which begins at 100 ms
my $changes = "a 10ms 20ms cas s1.r0 one first-s1.r0 ok 0 1\nb 100ms 110ms cas s1.r0 two one ok 1 2\n";
good('reads of the newest value', '', registers => $changes . "c 30ms 40ms read s1.r0 - - one 0 1\nc 120ms 130ms read s1.r0 - - two 1 2\n");
my $lab = good('the deposed primary reads within its lease', '', registers => "${changes}c 600ms 605ms read s1.r0 - - one 0 1\n");
is_deeply([ @{ $lab->{total} }{qw(stale stalest)} ], [ 1, 0.49 ], 'the stale read is counted with its duration');
bad('it reads after its lease', qr/answered reads after their lease: 1, .*server 1 in epoch 1, stale by 510.0 ms/, '',
	registers => "${changes}c 620ms 625ms read s1.r0 - - one 0 1\n");
bad('it reads what it had replaced itself', qr/NOT LINEARIZABLE/, '', registers => "${changes}c 200ms 205ms read s1.r0 - - first-s1.r0 0 1\n");
bad('a stale read of the newest primary', qr/stale reads of a server that no other had replaced: 1, .*server 2/, '',
	registers => "${changes}c 120ms 125ms read s1.r0 - - one 1 2\n");
bad('a lost update', qr/NOT LINEARIZABLE/, '', registers => "${changes}c 120ms 130ms cas s1.r0 three one ok 1 2\n");
bad('the deposed primary changes a register', qr/two servers acknowledged at a time/, '',
	registers => "${changes}c 120ms 130ms cas s1.r0 three two ok 0 1\n");

# ----------------------------------------------------------------
# Members against each other
# ----------------------------------------------------------------

$lab = lab("INSERT INTO writes VALUES ('s1.a-0', 0, 1), ('s1.a-1', 1, 2); $insert", set => $two_epochs, 'two-phase' => $prepared . "ack commit s1.t-0 0 30ms 40ms 0 00000\n");
like(join(', ', PgraftTortureChecks::judge($lab)), qr/^2 rows, 1 two-phase transactions, .*all members the same$/, 'equal members are reported as equal');
is(eval { PgraftTortureChecks::earlier_segments($lab); 1; }, 1, 'a complete earlier segment is accepted') or diag($@);
$node->safe_psql('other', "DELETE FROM pairs WHERE part = 2");
ok(!eval { PgraftTortureChecks::earlier_segments($lab); 1; }, 'a half transaction of an earlier segment is detected');
like($@, qr/server 2 differs in two-phase transactions of an earlier segment: 1, for example s1.t-0/, 'the half transaction is named');
ok(!eval { PgraftTortureChecks::judge($lab); 1; }, 'a missing row on one member is detected');
like($@, qr/^table pairs differs: on 1: 2\|.*on 2: 1\|/, 'the table with the missing row is named');
$node->safe_psql('other', 'CREATE TABLE more (a int)');
ok(!eval { PgraftTortureChecks::judge($lab); 1; }, 'an additional table on one member is detected');
like($@, qr/^the list of tables differs/, 'the difference between the lists of tables is named');
$lab->{said} = "pgraft member 1 was rolled back\n";
ok(!eval { PgraftTortureChecks::no_rollback($lab); 1; }, 'a report of a rollback is detected');
like($@, qr/^server 1 reports a false rollback/, 'the server that reports it is named');

my $log = "$lab->{directory}/log";
append_to_file($log, "LOG:  the data of this server is older than the WAL that it has confirmed\n");
is(judge_damage(0), '1 losses of WAL noticed', 'a loss of WAL that the member has logged is accepted');
like(judge_damage(-s $log), qr/^damaged WAL went unnoticed: 1, for example zeros on server 2/,
	'an earlier log message does not excuse a later loss of WAL');
$node->safe_psql('postgres', 'CREATE OR REPLACE VIEW pgraft_history AS SELECT 1 AS epoch, true AS loss_accepted');
like(judge_damage(0), qr/^epochs with possible loss: 1/, 'a failover with possible loss is detected');

$node->safe_psql('postgres', <<'SQL');
CREATE FUNCTION same(text) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN $1; END';
CREATE INDEX spoilt ON writes (same(name));
CREATE OR REPLACE FUNCTION same(text) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN $1 || 1; END'
SQL
ok(!eval { PgraftTortureChecks::indexes($lab); 1; }, 'an index that lacks rows is detected');
like($@, qr/pg_amcheck/, 'pg_amcheck reports the broken index');
$node->stop;

# ----------------------------------------------------------------
# Progress: the states of members 1, 2, ..., of which 1 is the primary
# ----------------------------------------------------------------

my %states = (h => 'healthy', u => 'unreplicated', i => 'impaired');
for my $case (
	[ 'the primary is lost', 1, 'ihh', 1, [ 1, 1 .. 3 ] ],
	[ 'no majority is left', 0, 'hii', 1, [ 1, 1 .. 3 ] ],
	[ 'no standby receives WAL', 0, 'huu', 1, [ 1, 1 .. 3 ] ],
	[ 'the only standby receives no WAL', 1, 'hu', 1, [ 1, 1, 2 ] ],
	[ 'the primary sends no WAL, and can resign', 1, 'uhh', 1, [ 1, 1 .. 3 ] ],
	[ 'the lost primary committed alone', 0, 'ihh', 1, [ 0, 1 ] ],
	[ 'a standby that hangs may have the only copy', 0, 'iuh', 1, [ 1, 1 .. 3 ] ],
	[ 'two of five are lost, and commits had three copies', 1, 'iihhh', 1, [ 2, 1 .. 5 ] ],
	[ 'a pending set has fewer copies', 0, 'iihhh', 1, [ 2, 1 .. 5 ], [ 1, 1 .. 5 ] ],
	[ 'a primary without replication commits alone', 1, 'uhh', 1, [ 0, 1 ] ],
	[ 'a member without replication is not promoted yet', 0, 'uhh', 0, [ 0, 1 ] ])
{
	my ($what, $expected, $letters, $steady, @sets) = @$case;
	my %members = map { $_ => $states{ substr($letters, $_ - 1, 1) } } 1 .. length($letters);

	is(PgraftProgress::could_proceed(\%members, { primary => 1, steady => $steady, sets => \@sets }), $expected, "could proceed: $what");
}
my %moved = (primary => 1, steady => 1, sets => [ [ 1, 1, 3, 4 ] ], voters => [ 3, 4 ], candidates => [ 1, 2 ]);
for my $state (qw(healthy impaired))
{
	is(PgraftProgress::could_proceed({ 1 => 'impaired', 2 => $state, 3 => 'healthy', 4 => 'healthy' }, \%moved), $state eq 'healthy' ? 1 : 0,
		"could proceed: the votes are at another site, and the only other candidate is $state");
}
is_deeply([ map { PgraftProgress::bound(4, @$_) } [ 0, 1 ], [ 0, 2 ], [ 1, 1 ], [ 5, 2 ] ], [ 18, 26, 22, 78 ],
	'backoff steps double the timeout up to 8 times');
is(PgraftProgress::judge(100, 130, 18, 10, 118, 200), 18, 'a stall counts only while commits could proceed');
for my $commits ([], [119], [111], [ 101, 125 ])
{
	eval { PgraftProgress::judge(100, 130, 18, @$commits) };
	like($@, qr/^no commit for \d+.0 s although commits could proceed/, "a stall is detected with commits at (@$commits)");
}

# ----------------------------------------------------------------
# Takeovers: server 1 has acknowledged a lost row between the positions 100 and 200
# ----------------------------------------------------------------

my %loss = (fork => 100, bytes => 100, commits => 1, saved => 100, old => [1],
	samples => [ { server => 1, start => 1, end => 2, lsn => 100 }, { server => 1, start => 5, end => 6, lsn => 200 } ]);
for my $case (
	[ 'a row within the reported loss is accepted', qr/^accepted/ ],
	[ 'an unknown loss excuses no row', qr/does not report/, commits => '' ],
	[ 'too low a count is detected', qr/more rows are lost/, commits => 0 ],
	[ 'a lost row before the fork is detected', qr/before the fork/, fork => 200 ],
	[ 'a lost row after the reported bytes is detected', qr/beyond the 0 bytes/, bytes => 0 ],
	[ 'a lost row of the new site is detected', qr/of the new site/, old => [2] ],
	[ 'a needless loss is detected', qr/was in reach/, saved => 200 ])
{
	my ($what, $expected, %changes) = @$case;
	my $row = { name => 'a', server => 1, start => 3, end => 4 };

	like(eval { PgraftTortureTakeover::check_loss({ %loss, %changes }, $row); 'accepted'; } // $@, $expected, "takeover: $what");
}
done_testing();

# The figure or the complaint for damage that came when the log had that length.
sub judge_damage
{
	my ($from) = @_;

	$lab->{damages} = [ { id => 2, what => 'zeros', log => $log, from => $from } ];
	return eval { (PgraftTortureChecks::lost_wal($lab))[0] } // $@;
}

sub good
{
	my ($what, $sql, %records) = @_;
	my $judged = lab($sql, %records);

	ok(eval { PgraftTortureChecks::judge_clients($judged, 1); 1; }, "the checks accept a good record: $what") or diag($@);
	return $judged;
}

sub bad
{
	my ($what, $complaint, $sql, %records) = @_;

	ok(!eval { PgraftTortureChecks::judge_clients(lab($sql, %records), 1); 1; }, "the checks reject a bad record: $what");
	like($@, $complaint, 'the complaint is the expected one');
	return;
}

# What members have, and what clients of these kinds noted.
sub lab
{
	my ($sql, %records) = @_;
	my $directory = PostgreSQL::Test::Utils::tempdir();
	my @clients;

	my $left = $node->safe_psql('postgres', 'SELECT gid FROM pg_prepared_xacts');
	$node->safe_psql('postgres', "ROLLBACK PREPARED '$_'") for split /\n/, $left;
	$node->safe_psql($_, 'TRUNCATE writes, pairs, registers') for @databases;
	$node->safe_psql($_, $sql) for $sql =~ /PREPARE/ ? 'postgres' : @databases;
	for my $kind (sort keys %records)
	{
		my $text = $records{$kind} =~ s/\b(\d+)ms\b/$1 * 1000/ger;

		$text =~ s/ /\t/g if $kind eq 'registers';
		PostgreSQL::Test::Utils::append_to_file("$directory/$kind", $text);
		push @clients,
		  bless {
			kind => $kind =~ s/ killed//r, killed => scalar($kind =~ /killed/), file => "$directory/$kind",
			ids => [ 1, 2 ], offset => 0, entries => [], acknowledged => 0, owner => 0 }, 'PgraftWriter';
	}
	return bless {
		clients => \@clients, directory => $directory, segment => 1, registers_since => 1,
		programs => dirname($ENV{PGRAFT_HISTORY}), bindir => (grep { -x "$_/postgres" } split /:/, $ENV{PATH})[0], socket_directory => $node->host }, 'HandmadeLab';
}

package HandmadeLab;

sub KEYS { return 3; }
sub ids { return (1, 2); }
sub wait_primary { return 1; }
sub wait_replayed { return; }
sub node { return $node; }
sub said { my ($self) = @_; return $self->{said} // "pgraft member 1 became leader\n"; }
sub query { my (undef, $id, $sql) = @_; return $node->safe_psql($databases[ $id - 1 ], $sql); }
sub ask { return query(@_); }
sub wait_until { my (undef, undef, $condition) = @_; 1 while !$condition->(); return; }

sub run
{
	my (undef, @command) = @_;

	PostgreSQL::Test::Utils::run_log(\@command) or die "failed: @command\n";
	return;
}
