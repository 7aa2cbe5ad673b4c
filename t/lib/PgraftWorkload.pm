# PgraftWorkload.pm
#
# What else goes on in a database while the torture test does its harm: reports on
# standbys, new tables, VACUUM, NOTIFY and so on.  Each part is a client that does the
# acts below, one after the other (test/torture/torture_client.c); an act ends with a
# row in the table "writes", and that is judged as every other acknowledged row.  So an
# act that a healthy cluster refuses shows at once: the first must succeed before any
# fault begins.

package PgraftWorkload;

use strict;
use warnings FATAL => 'all';

use PgraftArchive;
use PgraftConsumers;

use constant {
	# VACUUM FULL and CREATE INDEX CONCURRENTLY wait for others; one that nobody waits
	# for any more must not keep others waiting
	ANSWER_MS => 5000,
	# a report takes as long as it takes
	REPORT_MS => 60_000,
	PAUSE_MS => 500,
	REPORT_PAUSE_MS => 4000,
	REPORTERS => 2,
};

# For the first member, before others are its clones.
sub configuration
{
	my ($lab) = @_;

	return "wal_level = logical\npgraft.local_slots = life\nallow_in_place_tablespaces = on\n" . PgraftArchive::configuration($lab);
}

# Name, what it is, its acts: each line a statement, an empty line ends an act.
my @parts = (
	[ 'reports', 'long queries and locks on standbys, which replay has to wait for', undef ],
	[ 'ddl', 'tables, indexes and schemas come and go', <<'SQL' ],
BEGIN; DROP TABLE IF EXISTS made; CREATE TABLE made AS SELECT i AS id, md5(i::text) AS text FROM generate_series(1, 2000) i; ALTER TABLE made ADD PRIMARY KEY (id); COMMIT
ALTER TABLE made ADD more int DEFAULT 7, ALTER id TYPE bigint
INSERT INTO writes VALUES ('@', 1)

DROP INDEX IF EXISTS made_slowly
CREATE INDEX CONCURRENTLY made_slowly ON made (text)
INSERT INTO writes VALUES ('@', 1)

BEGIN; DROP SCHEMA IF EXISTS short_lived CASCADE; CREATE SCHEMA short_lived; CREATE TABLE short_lived.one (id serial); CREATE VIEW short_lived.two AS TABLE short_lived.one; INSERT INTO writes VALUES ('@', 1); COMMIT
SQL
	[ 'vacuum', 'updates, VACUUM, VACUUM FULL, REINDEX CONCURRENTLY', <<'SQL' ],
UPDATE counters SET n = n + 1
VACUUM counters
INSERT INTO writes VALUES ('@', 1)

DELETE FROM counters WHERE id % 10 = 0
INSERT INTO counters SELECT i * 10 FROM generate_series(1, 200) i
VACUUM FULL counters
REINDEX TABLE CONCURRENTLY counters
INSERT INTO writes VALUES ('@', 1)

VACUUM (FREEZE, ANALYZE) writes
INSERT INTO writes VALUES ('@', 1)
SQL
	[ 'notify', 'LISTEN, NOTIFY and transactions that write nothing', <<'SQL' ],
LISTEN life
NOTIFY life, '@'
SELECT txid_current()
INSERT INTO writes VALUES ('@', 1)
SQL
	[ 'temporary', 'transactions that write temporary tables alone', <<'SQL' ],
CREATE TEMPORARY TABLE IF NOT EXISTS scratch (id int, text text)
INSERT INTO scratch SELECT i, '@' FROM generate_series(1, 500) i
UPDATE scratch SET id = id + 1
DELETE FROM scratch
INSERT INTO writes VALUES ('@', 1)
SQL
	[ 'unlogged', 'transactions that write an unlogged table alone', <<'SQL' ],
INSERT INTO passing SELECT i, '@' FROM generate_series(1, 500) i
DELETE FROM passing
INSERT INTO writes VALUES ('@', 1)
SQL
	# one that was in use when its primary died can never be dropped: PostgreSQL leaves the
	# files of a transaction that did not end
	[ 'tablespaces', 'tablespaces come and go, a table moves between them', <<'SQL' ],
DROP TABLE IF EXISTS elsewhere
CREATE TABLESPACE "@" LOCATION ''
CREATE TABLE elsewhere TABLESPACE "@" AS SELECT i FROM generate_series(1, 2000) i
ALTER TABLE elsewhere SET TABLESPACE pg_default
ALTER TABLE elsewhere SET TABLESPACE "@"
ALTER TABLE elsewhere SET TABLESPACE pg_default
DROP TABLESPACE "@"
INSERT INTO writes VALUES ('@', 1)
SQL
	[ 'objects', 'large objects', <<'SQL' ],
BEGIN; SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE random() < 0.3; SELECT lo_from_bytea(0, decode(repeat(md5('@'), 1000), 'hex')); INSERT INTO writes VALUES ('@', 1); COMMIT
SQL
	[ 'copy', 'COPY of rows that are larger than a page, and larger records', <<'SQL' ],
TRUNCATE copied
COPY copied FROM PROGRAM 'head -c 200000 /dev/urandom | base64 -w 20000'
COPY copied FROM PROGRAM 'head -c 60000 /dev/urandom | base64 -w 1500'
BEGIN; SELECT pg_logical_emit_message(true, 'life', repeat('@', 20000)); INSERT INTO writes VALUES ('@', 1); COMMIT
SQL
	[ 'logical', 'a logical slot is made where it is missing, and read', <<'SQL' ],
SELECT pg_create_logical_replication_slot('life', 'test_decoding') WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = 'life')
SELECT count(*) FROM pg_logical_slot_get_changes('life', NULL, 1000)
INSERT INTO writes VALUES ('@', 1)
SQL
);

# What the servers do themselves; other processes have to be there for it.
push @parts,
  [ 'sequences', 'clients draw numbers in transactions that write nothing, and none gets one twice' ],
  [ 'consumer', 'a logical replication client streams the changes, and sees no row that is lost' ],
  [ 'slots', 'a subscriber and pg_recvlogical follow the primary, and get all rows' ],
  [ 'archiving', 'the archive has every segment, and a restore of the first base backup has every row' ],
  [ 'streaming', 'pg_receivewal follows the primary, and gets the segments that the archive has' ],
  [ 'subscription', 'the cluster subscribes to a server outside, and lacks none of its rows' ];

my $reports = <<'SQL';
BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM counters; SELECT pg_sleep(6 * random()); SELECT sum(n) FROM counters; COMMIT

BEGIN; LOCK TABLE copied, counters, made IN ACCESS SHARE MODE; SELECT pg_sleep(6 * random()); COMMIT

SELECT count(*), pg_sleep(6 * random()) FROM writes
SQL

our $prepare = <<'SQL';
CREATE TABLE counters (id int PRIMARY KEY, n int DEFAULT 0);
INSERT INTO counters SELECT i FROM generate_series(1, 2000) i;
CREATE TABLE copied (text text);
ALTER TABLE copied ALTER text SET STORAGE EXTERNAL;
CREATE TABLE made (id int);
CREATE SEQUENCE numbers;
CREATE UNLOGGED TABLE passing (id int, text text)
SQL

# [name, what it is] of all
sub list { return map { [ $_->[0], $_->[1] ] } @parts; }

# The clients of these parts, to be started with those of the torture test.
sub start
{
	my ($lab, @names) = @_;

	PgraftArchive::start_receiver($lab) if grep { $_ eq 'streaming' } @names;
	PgraftArchive::take_backup($lab) if grep { $_ eq 'archiving' } @names;
	for my $part (grep { my $name = $_->[0]; $_->[2] && grep { $_ eq $name } @names } @parts)
	{
		my ($name, undef, $acts) = @$part;

		start_one($lab, 'set', $name, $acts, servers($lab, 'read-write', $lab->ids), '--pause', PAUSE_MS, '--answer-timeout', ANSWER_MS);
	}
	start_reports($lab) if grep { $_ eq 'reports' } @names;
	start_feed($lab) if grep { $_ eq 'subscription' } @names;
	start_observer($lab, 'numbers', '', '--pause', 25) if grep { $_ eq 'sequences' } @names;
	start_consumer($lab) if grep { $_ eq 'consumer' } @names;
	start_followers($lab) if grep { $_ eq 'slots' } @names;
	return;
}

# The consumer and its writer still reach a primary that is cut off from the network.
sub start_consumer
{
	my ($lab) = @_;

	start_one($lab, 'set', 'producer', "INSERT INTO writes VALUES ('\@', 1)\n", servers($lab, 'read-write', $lab->ids), '--pause', 25);
	start_observer($lab, 'changes', 'replication=database', '--answer-timeout', ANSWER_MS);
	return;
}

# A client in that mode of torture_client, which PgraftTortureChecks judges.
sub start_observer
{
	my ($lab, $mode, $login, @options) = @_;
	my $servers = [ map { [ $_, $lab->connection($_) . " target_session_attrs=read-write $login" ] } $lab->ids ];
	my $client = start_client($lab, $mode, $mode, $servers, '--mode', $mode, @options);

	$lab->wait_until("the client for $mode gets some", sub { $client->acknowledged > 0 });
	return;
}

# Each goes from one standby to the next.  Between two reports there is time for a
# standby that has to catch up to do so.
sub start_reports
{
	my ($lab) = @_;
	my @ids = $lab->ids;

	for my $n (1 .. REPORTERS)
	{
		push @ids, shift @ids;
		start_one($lab, 'reports', "reports$n", $reports, servers($lab, 'standby', @ids),
			'--read-only', '--pause', REPORT_PAUSE_MS, '--answer-timeout', REPORT_MS);
	}
	return;
}

# Returns the server outside the cluster, which is created when it is needed first.
sub outside_server
{
	my ($lab) = @_;

	if (!$lab->{publisher})
	{
		$lab->{publisher} = PgraftCluster->new(area => $lab->{area}, network => $lab->{network}, name => 'publisher', plain => 1, nodes => 1);
		$lab->{publisher}->start_plain("wal_level = logical\n" . PgraftConsumers::CONF);
	}
	return $lab->{publisher}->node(1);
}

# They use the sockets, so they still reach a primary that is cut off from the network.
sub start_followers
{
	my ($lab) = @_;
	my %places = (%{ $lab->{left} }, %{ $lab->{nodes} });

	$lab->{followers} = PgraftConsumers->new(cluster => $lab, subscriber => outside_server($lab), file => "$lab->{directory}/recvlogical",
		members => [ map { $places{$_} } sort keys %places ]);
	$lab->{followers}{logged} = { map { $_ => -s $places{$_}->logfile || 0 } keys %places };
	await_copies($lab);
	return;
}

# Waits until all members have ready copies of the followers' slots.  On a clone that needs a later
# restart position, which a checkpoint provides.  An orphaned prepared transaction holds that position back
# until the next comparison resolves it, so then this sets has_orphan instead.
sub await_copies
{
	my ($lab) = @_;
	my $ready = "SELECT count(*) FROM unnest(string_to_array(current_setting('pgraft.ready_slots'), ',')) s WHERE s IN ('subscriber', 'recvlogical')";
	my $exist = "SELECT count(*) FROM pg_replication_slots WHERE slot_name IN ('subscriber', 'recvlogical')";
	my $orphans = "SELECT count(*) FROM pg_prepared_xacts WHERE prepared < now() - interval '20 s'";
	my $prodded = time();

	$lab->{has_orphan} = 0;
	return if !$lab->{followers};
	$lab->wait_until(
		'all members have ready copies of the logical slots',
		sub {
			my $primary = $lab->wait_primary;
			my $slots = $lab->ask($primary, $exist) // return 0;

			return 1 if !grep { ($lab->ask($_, $ready) // -1) != $slots } $lab->ids;
			return $lab->{has_orphan} = 1 if $lab->ask($primary, $orphans);
			($prodded) = (time(), $lab->ask($primary, 'CHECKPOINT')) if time() > $prodded + 2;
			return 0;
		});
	return;
}

sub start_feed
{
	my ($lab) = @_;
	my $table = 'CREATE TABLE feed (id bigserial PRIMARY KEY, text text)';
	my $server = outside_server($lab);

	if (!$lab->{has_feed}++)
	{
		my $host = $lab->{network} ? $server->{address} : $lab->{publisher}{socket_directory};

		$lab->{publisher}->query(1, "$table; CREATE PUBLICATION feed FOR TABLE feed");
		$lab->query($lab->wait_primary, $table);
		$lab->query($lab->wait_primary, "CREATE SUBSCRIPTION feed CONNECTION 'host=$host port=$server->{port} dbname=postgres' PUBLICATION feed");
	}
	start_one($lab, 'feed', 'feed', "INSERT INTO feed (text) VALUES ('\@')\n", [ [ 1, $lab->{publisher}->connection(1) ] ], '--pause', 5);
	my $client = $lab->{clients}[-1];
	$lab->wait_until('the publisher gets rows', sub { $client->acknowledged > 0 });
	return;
}

sub servers
{
	my ($lab, $attributes, @ids) = @_;
	my $limit = $attributes eq 'standby' ? REPORT_MS : ANSWER_MS;

	return [ map { [ $_, $lab->connection($_) . " target_session_attrs=$attributes options='-c statement_timeout=$limit'" ] } @ids ];
}

sub start_one
{
	my ($lab, $kind, $name, $acts, $servers, @options) = @_;
	my $file = "$lab->{directory}/$name.acts";

	open(my $out, '>', $file) or die "could not write \"$file\": $!\n";
	print $out $acts;
	close($out);
	return start_client($lab, $kind, $name, $servers, '--mode', 'acts', '--acts', $file, '--seed', int(rand(1_000_000)), @options);
}

sub start_client
{
	my ($lab, $kind, $name, $servers, @options) = @_;
	my $prefix = "s$lab->{segment}.$name";
	my $client = PgraftWriter->new(
		program => "$lab->{programs}/torture/torture_client",
		file => "$lab->{directory}/$prefix",
		prefix => $prefix,
		options => [ '--connect-timeout', 500, @options ],
		servers => [ map { [ $_->[0], "$_->[1] application_name=$prefix" ] } @$servers ]);

	$client->{kind} = $kind;
	push @{ $lab->{clients} }, $client;
	push @{ $lab->{writers} }, $client;
	return $client;
}

# ----------------------------------------------------------------
# Judgement
# ----------------------------------------------------------------

# What PgraftTortureChecks does not look at.  Gives figures to print.
sub judge
{
	my ($lab) = @_;
	my %chosen = map { $_ => 1 } @{ $lab->{life} };
	my @figures;

	push @figures, same_objects($lab) if $chosen{objects};
	push @figures, PgraftArchive::check_archive($lab) if $chosen{archiving};
	push @figures, PgraftArchive::check_received($lab) if $chosen{streaming};
	push @figures, whole_feed($lab) if $chosen{subscription};
	push @figures, followed_rows($lab) if $lab->{followers};
	return @figures;
}

# Each follower has all rows and no other, unless a new primary has dropped its slot and logged why.
sub followed_rows
{
	my ($lab) = @_;
	my $followers = delete $lab->{followers};
	my %places = (%{ $lab->{left} }, %{ $lab->{nodes} });
	my @figures;

	for my $slot (PgraftConsumers::SLOTS)
	{
		if ($lab->query($lab->wait_primary, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = '$slot'"))
		{
			my $faults = $followers->faults($slot);

			die "$faults\n" if $faults ne '';
			push @figures, scalar(my @rows = $followers->rows($slot)) . " rows at $slot";
			next;
		}
		my ($why) = map { $places{$_}->log_content($followers->{logged}{$_}) =~ /dropped the logical replication slot "$slot"\n.*DETAIL: +(.*)\./ }
		  grep { -e $places{$_}->logfile } keys %places;
		push @figures, "no slot for $slot (" . ($why // die "the slot \"$slot\" is gone, and no member has logged why\n") . ')';
	}
	$followers->remove;
	return @figures;
}

sub same_objects
{
	my ($lab) = @_;
	my $said = PgraftTortureChecks::all_equal($lab, 'what is in large objects',
		"SELECT count(DISTINCT loid) || ' large objects', md5(string_agg(md5(data), '' ORDER BY loid, pageno)) FROM pg_largeobject");

	return (split /\|/, $said)[0];
}

# All that was published arrives, once.
sub whole_feed
{
	my ($lab) = @_;
	my $sql = 'SELECT count(*), md5(string_agg(id || text, \',\' ORDER BY id)) FROM feed';
	my $published = $lab->{publisher}->query(1, $sql);
	my $there = '';

	eval { $lab->wait_until('all is there', sub { ($there = $lab->ask($lab->wait_primary, $sql) // '') eq $published }) }
	  or die "the subscription has other rows than were published: $there instead of $published\n";
	return (split /\|/, $published)[0] . ' rows from outside';
}

1;
