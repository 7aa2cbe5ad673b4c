# Copyright (c) 2026, pgraft contributors

# Health reports each kind of ID that runs out, and names what holds the oldest one.  pg_resetwal stands in
# for billions of transactions.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $ROW = "SELECT concat_ws(' ', status, detail, hint) FROM pgraft_health WHERE check_name = 'transaction IDs'";

# {reset} has the options of pg_resetwal, and {file} the segment that the next ID needs.
my @rows = (
	{
		reset => [ '-m', '1200000000,1' ], file => segment('pg_multixact/offsets', 1_200_000_000 / 65536),
		expected => qr/^warning 55 % of the multixact IDs .*vacuumdb --all/
	},
	{
		reset => [ '-O', 2_800_000_000 ], file => segment('pg_multixact/members', 2_800_000_000 / 52352), before => 19,
		expected => qr/65 % of the multixact members/
	},
	{
		reset => [ '-x', 1_200_000_000 ], file => segment('pg_xact', 1_200_000_000 / 1048576),
		expected => qr/^warning .*55 % of the transaction IDs .* the prepared transaction \d+.*vacuumdb --all/
	},
	{
		reset => [ '-x', 2_120_000_000 ], file => segment('pg_xact', 2_120_000_000 / 1048576),
		expected => qr/^critical .*98 % of the transaction IDs .* the prepared transaction \d+/
	});

set_up('wraparound');
create_database();
my ($major) = slurp_file("$data{1}/PG_VERSION") =~ /(\d+)/;

# a member would notice that its WAL was reset, so each row gets a cluster of its own
for my $row (grep { $major < ($_->{before} // $major + 1) } @rows)
{
	# a start fills pg_subtrans from the prepared transaction on, which takes up to 8 GB and a minute
	if ($row != $rows[0])
	{
		system_or_bail('pg_ctl', 'stop', '-D', $data{1});
		system_or_bail('rm', '-r', $data{1});
	}
	$data{1} = "$directory/after@{ $row->{reset} }" =~ tr/ ,//dr;
	system_or_bail('cp', '-a', "$directory/data1", $data{1});
	system_or_bail('pg_resetwal', @{ $row->{reset} }, $data{1});
	system_or_bail('truncate', '-s', '256K', "$data{1}/$row->{file}");
	succeeds([ 'init', member_options(1), '--password-file', "$directory/password", '--timeout', 240 ], qr/is the primary/, 'init');
	like($cluster->query(1, $ROW), $row->{expected}, "health after pg_resetwal @{ $row->{reset} }");
}

$cluster->query(1, "ROLLBACK PREPARED 'old'");
unlike($cluster->query(1, $ROW), qr/prepared transaction/, 'a holder that has ended is not named');
$cluster->query(1, 'ALTER DATABASE template0 ALLOW_CONNECTIONS true');
system_or_bail('vacuumdb', '--all', '-h', $sockets, '-p', $port{1});
$cluster->eventually_is(1, "SELECT status FROM pgraft_health WHERE check_name = 'transaction IDs'", 'ok', 'vacuum ends the finding');
done_testing();

sub segment { my ($folder, $number) = @_; return sprintf('%s/%04X', $folder, $number); }

# A prepared transaction holds the oldest transaction ID and the oldest multixact.
sub create_database
{
	my @control = ('pg_ctl', '-D', $data{1}, '-l', "$directory/plain.log", '-o', "-p $port{1} -k $sockets");

	system_or_bail('initdb', '-D', $data{1}, '-A', 'trust', '--no-sync', '--wal-segsize=1');
	append_to_file("$data{1}/postgresql.conf", "max_prepared_transactions = 2\nautovacuum = off\n");
	system_or_bail(@control, 'start');
	system_or_bail('psql', '-h', $sockets, '-p', $port{1}, '-d', 'postgres', '-c', 'CREATE TABLE t AS SELECT 0 AS n',
		'-c', "BEGIN; SELECT FROM t FOR SHARE; SAVEPOINT s; UPDATE t SET n = 1; PREPARE TRANSACTION 'old'");
	system_or_bail(@control, 'stop');
	append_to_file("$directory/password", "secret\n");
	chmod(0600, "$directory/password");
	return;
}
