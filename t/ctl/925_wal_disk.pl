# Copyright (c) 2026, pgraft contributors

# "init" and "join" put the WAL where a link in the empty data directory leads, and leave lost+found alone.

use strict;
use warnings FATAL => 'all';

use File::Path qw(make_path);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('wal_disk');
my @from = ('--from', "host=$sockets port=$port{1}");
my @restore = ('join', member_options(3), @from, '--with');

for my $id (1 .. 3)
{
	make_path("$data{$id}/lost+found", "$directory/wal$id/lost+found");
	symlink("$directory/wal$id", "$data{$id}/pg_wal") or die "could not create a link: $!\n";
}

my $foreign = "$directory/wal1/000000010000000000000007";
append_to_file($foreign, 'WAL');
refused([ 'init', member_options(1) ], 1, qr/neither empty/, 'init with the WAL of another database');
ok(unlink($foreign), 'that WAL is left alone');

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
uses_disk(1, 'a new database');
succeeds([ 'join', member_options(2), @from ], qr/Member 2/, 'join');
uses_disk(2, 'a clone');

# like other backup tools, this one refuses a directory that is not empty
my $backup = "pg_basebackup -h '$sockets' -p $port{1} -c fast --no-sync -D \"\$PGDATA\"";
refused([ @restore, "$backup; exit 7" ], 1, qr/exit code 7/, 'a failed restore');
succeeds([ @restore, "$backup && echo \"test.target = '\$PGDATA'\" >>\"\$PGDATA/postgresql.auto.conf\"" ], qr/Member 3/, 'a restore');
uses_disk(3, 'a restored backup');
is($cluster->query(3, 'SHOW test.target'), $data{3}, 'the restored settings name the data directory');
done_testing();

sub uses_disk
{
	my ($id, $what) = @_;
	my @segments = glob("$directory/wal$id/0*");

	ok(-l "$data{$id}/pg_wal" && @segments, "$what has its WAL on the other disk");
	ok(-d "$data{$id}/lost+found" && -d "$directory/wal$id/lost+found", "$what keeps lost+found on both disks");
	return;
}
