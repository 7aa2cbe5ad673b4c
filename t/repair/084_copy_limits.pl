# Copyright (c) 2026, pgraft contributors

# A copy needs inodes as it needs space.  On a disk that compresses, it needs only what its data
# takes there.  Old data is not removed for a copy that compresses too little to take its place.

use strict;
use warnings FATAL => 'all';

use Digest::SHA qw(sha512);
use PgraftCtl;
use PgraftSystem qw(append);
use Test::More;

set_up('limits');
my @from = ('--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");
my @join = ('join', member_options(2), @from);
my $table = "$data{1}/base/1/99999";
my @rejoin = ('rejoin', '--yes', '--force', '-D', $data{2});

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'join', member_options(3), @from ], qr/Member 3/, 'join of member 3');
append($table, "\0" x (80 << 20));
append("$directory/inodes", "500\n");

like(limited({ PGRAFT_INODES => "$directory/inodes" }, @join), qr/^1 .*does not fit.*needs \d+ inodes\.  500 are free/s,
	'a copy is refused for a lack of inodes');
like(limited({ PGRAFT_FREE_MB => 60 }, @join), qr/^1 .*does not fit.*The copy needs 1\d\d MB/s, 'a copy of over 100 MB does not fit into 60 MB');
like(limited({ PGRAFT_FREE_MB => 60, PGRAFT_COMPRESSES => 1 }, @join), qr/^0 /, 'it fits if the disk compresses');
$cluster->wait_stable(primary => 1, standbys => [2]);

like(limited({ PGRAFT_FREE_MB => 25, PGRAFT_COMPRESSES => 1 }, @rejoin), qr/^0 .*removing the old data first/s,
	'a compressed copy takes the place of the same data');
$cluster->wait_stable(primary => 1, standbys => [2]);

# The new table is smaller than the old one, until both are compressed.  Empty page headers have no checksum.
unlink($table) or die "could not remove \"$table\": $!";
append($table, join('', map { "\0" x 64 . join('', map { sha512($_) } $_ * 127 .. $_ * 127 + 126) } 1 .. 7000));
like(limited({ PGRAFT_FREE_MB => 20, PGRAFT_COMPRESSES => 1 }, @rejoin), qr/^1 .*does not fit.*Compressed, the copy needs/s,
	'a copy that does not compress is refused');
ok(-e "$data{2}/global/pg_control", 'the old data stays');
done_testing();

# Runs pgraftctl with limits, and returns its exit status and its messages.
sub limited
{
	my ($limits, @command) = @_;

	local %ENV = (%ENV, %$limits, LD_PRELOAD => join(' ', map { $cluster->built("preload/pgraft_$_.so") } qw(limits small_disk)));
	my ($status, undef, $error) = pgraftctl(@command);
	return "$status $error";
}
