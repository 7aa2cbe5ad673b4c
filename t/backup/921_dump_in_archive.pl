# Copyright (c) 2026, pgraft contributors

# A restore takes the newest dump before its target, even if that is newer than its backup.  Dumps are
# encrypted and expired with the rest of the repository.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my ($release) = `pgbackrest version 2>&1` =~ /(\d+\.\d+)/ or plan skip_all => 'there is no pgbackrest; "scripts/install-deps backup" installs it';
my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => "pgBackRest $release knows no PostgreSQL after 15" if $major > 15 && $release < 2.46;

set_up('dump_in_archive');
$cluster->expect_failovers(crash => 1);
my %options = (STANZA => 'main', REPO1_PATH => "$directory/repository", LOCK_PATH => "$directory/lock", LOG_LEVEL_FILE => 'off',
	COMPRESS_TYPE => 'lz4', START_FAST => 'y', CONFIG => '/dev/null', REPO1_BUNDLE => 'y', REPO1_RETENTION_FULL => 1,
	REPO1_CIPHER_TYPE => 'aes-256-cbc', REPO1_CIPHER_PASS => 'passphrase',
	PG1_PATH => $data{1}, PG1_SOCKET_PATH => $sockets, PG1_PORT => $port{1});
local @ENV{ map { "PGBACKREST_$_" } keys %options } = values %options;

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
system_or_bail(qw(pgbackrest stanza-create));
append_to_file("$data{1}/postgresql.conf", "archive_mode = on\narchive_command = 'pgbackrest archive-push %p'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;

save('first');
system_or_bail(qw(pgbackrest backup));
my $early = next_second();
save('second');
my $late = next_second();
save('third');
$cluster->query(1, 'CREATE TABLE after_all_targets ()');
system_or_bail(qw(pgbackrest check));

is(restored('early', $early), 'first', 'a dump from after the target is ignored');
is(restored('late', $late), 'second', 'a dump between the backup and the target is used');
is(restored('end'), 'third', 'without a target, the last dump is used');

my $copies = "$directory/repository/archive/main/*/*/*.dump";
is_deeply([ map { substr slurp_file($_), 0, 8 } glob $copies ], [ ('Salted__') x 2 ], 'the archived dumps are encrypted');
system_or_bail(qw(pgbackrest backup --type=full));
is_deeply([ glob $copies ], [], 'the archived dumps expire with their WAL');
done_testing();

sub save
{
	my ($value) = @_;

	$cluster->query(1, "SELECT pgraft_kv_put('key', '$value')");
	succeeds([ qw(dump save --archive -D), $data{1} ], qr/^$/, "the $value dump");
	return;
}

# Backups and dumps are chosen by whole seconds.
sub next_second
{
	return $cluster->query(1, "SELECT t FROM date_trunc('second', now() + '1 s') t, pg_sleep_until(t)");
}

# Returns the key's value in the dump that a restore leaves.
sub restored
{
	my ($name, $target) = @_;
	local %ENV = (%ENV, $target ? (PGBACKREST_TYPE => 'time', PGBACKREST_TARGET => $target) : ());

	succeeds([ 'restore-backup', '-D', "$directory/$name" ], qr/is restored/, "the restore \"$name\"");
	return (slurp_file("$directory/$name/pgraft.dump") =~ /"value" : "(\w+)"/)[0];
}
