# Copyright (c) 2026, pgraft contributors

# "pgraftctl restore-test" proves a good backup of an idle cluster, and health, the metrics and the status page show
# that.  For each kind of damage it fails, and health says so.  It leaves nothing behind.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use HTTP::Tiny;
use PgraftBackups;
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

require_pgbackrest();
set_up('restore_test');
$cluster->expect_failovers(crash => 'any');
my %options = ('repo1-cipher-type' => 'aes-256-cbc', 'repo1-cipher-pass' => 'right', 'repo1-bundle-limit' => '1MB', 'job-retry' => 0);
form_with_backups(1, %options);
reconfigure();
$cluster->query(1, $_) for 'INSERT INTO t SELECT generate_series(1, 50000)', 'CREATE INDEX hashed ON t USING hash (n)', 'CHECKPOINT';
$cluster->query(1, "SELECT pgraft_kv_put('key' || i, repeat('x', 1000)) FROM generate_series(1, 40) i");
my $http = free_port();
join_standby();
like(back_up(1), qr/^0 /, 'a backup');
my @segments = map { $cluster->query(1, "CREATE TABLE later$_ ()"); archive_all(1) } 1, 2;
is(test_health(2), '', 'health has no row before the first test');

proof();
late_failure();

# Each fault returns the function that removes it.
my @faults = (
	[ 'a truncated WAL segment', sub { damage(segment_file(), sub { truncate($_, (-s) / 2) }) }, qr/up to the present/ ],
	[ 'a missing WAL segment', sub { damage(segment_file(), sub { unlink }) }, qr/up to the present/ ],
	[ 'a missing file of the backup', sub { damage(backup_file('t'), sub { unlink }) }, qr/could not be restored/ ],
	[ 'a wrong passphrase', \&change_passphrase, qr/a repository could not be read/ ],
	[ 'a damaged page that pgBackRest has seen', sub { back_up_damaged('t') }, qr/has pages with wrong checksums/ ],
	[ 'a damaged page of a table', sub { back_up_damaged('t', 'checksum-page' => 'n') }, qr/did not pass pg_amcheck/ ],
	[ 'a damaged mirror of the store', sub { back_up_damaged('mirror', 'checksum-page' => 'n') }, qr/has a damaged mirror/ ],
	[ 'a damaged page that only checksums reveal', sub { back_up_damaged('hashed', 'checksum-page' => 'n') }, qr/did not pass pg_checksums/ ]);
for my $fault (@faults)
{
	my ($name, $cause, $finding) = @$fault;

	$cluster->query(1, q{SELECT pgraft_kv_delete('pgraft/backup/test/failed')});
	my $remove = $cause->();
	like(restore_test(2), qr/^1 .*the restore test has failed/s, "$name: the test fails");
	like(test_health(1), qr/^restore_test_failed .*on node2: .*$finding.*The last proof is from/, "$name: health says so");
	ok(!-e "$data{2}.restore-test", "$name: nothing is left");
	$remove->();
}
like(page('/'), qr/restore test has failed.*was restored in/, 'the status page shows a failure with the last proof');
like(back_up(1), qr/^0 /, 'a good backup');
like(restore_test(2), qr/^0 /, 'the test passes again');
like(test_health(1), qr/^ok /, 'that ends the finding');
done_testing();

# Turns on data checksums and prepared transactions.  Autovacuum would log a damaged page, and so repair it.
sub reconfigure
{
	my $has_checksums = $cluster->query(1, 'SHOW data_checksums') eq 'on';

	append_to_file("$data{1}/postgresql.conf", "max_prepared_transactions = 1\nautovacuum = off\n");
	system_or_bail(qw(pg_ctl stop -s -D), $data{1});
	system_or_bail(qw(pg_checksums --enable --no-sync -D), $data{1}) if !$has_checksums;
	system_or_bail(qw(pg_ctl start -s -D), $data{1}, '-l', "$data{1}.log");
	$cluster->wait_primary;
	return;
}

sub join_standby
{
	succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
	append_to_file("$data{2}/postgresql.auto.conf", "pgraft.http_port = $http\n");
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{2}, '-l', "$data{2}.log");
	$cluster->wait_stable(primary => 1, standbys => [2]);
	return;
}

sub proof
{
	my ($label) = backups(1);
	my $began = time();

	like(restore_test(1, '--scheduled'), qr/^0 This member is not a standby/, 'the primary leaves a scheduled test to a standby');
	like(test_health(1), qr/^ok No test has passed yet/, 'health now expects a test');
	$cluster->query(1, q{BEGIN; LOCK later1; PREPARE TRANSACTION 'locks'});
	like(restore_test(2, '--scheduled'), qr/^0 .*The restore test has passed/s, 'a good backup passes, although a table is locked');
	like($cluster->query(1, q{SELECT pgraft_kv_get('pgraft/backup/test/proven')}), qr/^1 $label$/, 'the expiry learns of the proven backup');
	$cluster->query(1, q{ROLLBACK PREPARED 'locks'});
	ok(!-e "$data{2}.restore-test", 'nothing is left');

	my $proof = qr/backup $label was restored in [\d.]+ s, and checked by pg_amcheck and pg_checksums/;
	like(test_health($_), qr/^ok The last proof is from .*$proof/, "health on member $_ shows the proof") for 1, 2;
	like(page('/'), $proof, 'so does the status page');
	my %metrics = page('/metrics') =~ /^pgraft_restore_test_(\w+)\S* (\S+)$/mg;
	cmp_ok($metrics{timestamp_seconds}, '>=', $began, 'the metrics have its time');
	cmp_ok($metrics{seconds}, '>', 0, 'and its duration');
	return;
}

# While the stand-in for pgBackRest fails to read the repository, another test passes.
sub late_failure
{
	local $ENV{PATH} = "$directory/bin:$ENV{PATH}";

	mkdir("$directory/bin") or die "could not create a directory: $!";
	append_to_file("$directory/bin/pgbackrest", <<"END");
#!/bin/sh
psql -X -h $sockets -p $port{2} -d postgres -c "SELECT pgraft_kv_put('pgraft/backup/test/passed', '@{[ time() ]} 1 other pg_amcheck')" >/dev/null
exit 1
END
	chmod(0755, "$directory/bin/pgbackrest") or die "could not change a mode: $!";
	like(restore_test(2), qr/^1 .*a repository could not be read/s, 'a test fails before it has the lock');
	like(test_health(1), qr/^ok .*backup other/, 'a newer proof counts instead');
	return;
}

sub page
{
	my ($path) = @_;

	return HTTP::Tiny->new(http_proxy => undef)->get("http://127.0.0.1:$http$path", { headers => { Accept => 'text/html' } })->{content};
}

sub segment_file { return (glob("$directory/repo1/archive/main/*/*/$segments[0]-*"))[0]; }

sub relation_path { my ($name) = @_; return $cluster->query(1, "SELECT pg_relation_filepath('$name')"); }

sub backup_file { my ($name) = @_; return (glob("$directory/repo1/backup/main/2*/pg_data/" . relation_path($name) . '.*'))[0]; }

# Saves a file, and calls a function with its path in $_.  Returns the function that puts the contents back.
sub damage
{
	my ($path, $change) = @_;

	copy($path, "$directory/saved") or die "could not save \"$path\": $!";
	$change->() or die "could not change \"$path\": $!" for $path;
	return sub { copy("$directory/saved", $path) or die "could not restore \"$path\": $!" };
}

sub change_passphrase
{
	configure_backups(%options, 'repo1-cipher-pass' => 'wrong');
	return sub { configure_backups(%options) };
}

# Takes a backup while a page of a relation has four wrong bytes on the primary's disk.
sub back_up_damaged
{
	my ($relation, %more) = @_;
	my $overwrite = sub {
		open(my $file, '+<:raw', $_) or return 0;
		return sysseek($file, 2 * 8192 + 8000, 0) && syswrite($file, 'junk') && close($file);
	};

	$cluster->query(1, 'CHECKPOINT');
	my ($path) = $relation eq 'mirror' ? grep { -s } glob("$data{1}/global/999[01]") : "$data{1}/" . relation_path($relation);
	my $repair = damage($path, $overwrite);
	configure_backups(%options, %more);
	note(back_up(1));
	$repair->();
	return sub { configure_backups(%options) };
}
