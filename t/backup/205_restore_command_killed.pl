# Copyright (c) 2026, pgraft contributors

# A member is restored to the end of the archive, and its restore_command is killed, or is
# missing.  Recovery fails as in PostgreSQL, and the other member keeps its data.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('killed');
$cluster->expect_failovers(crash => 1, operator => 1, switchover => 1);
my $archive = "$directory/archive";
mkdir($archive) or die "could not make \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "archive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
succeeds([ 'join', member_options(2), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/Member 2/, 'join');
$cluster->wait_stable(primary => 1, standbys => [2]);
$cluster->query(1, 'CREATE TABLE t (n int)');
system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', "$directory/backup", '-c', 'fast', '-X', 'none', '--no-sync');
insert(1, 1);
my $second = insert(1, 2);
succeeds([ 'switchover', '--yes', '-d', $cluster->connection(1), 2 ], qr/./, 'switchover');
$cluster->wait_stable(primary => 2, standbys => [1]);
my $history = substr(insert(2, 3), 0, 8) . '.history';
$cluster->wait_stable(primary => 2, standbys => [1]);
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});

fails($second, 'sh -c "kill -KILL \$\$"', 'a command that is killed');
fails($second, "$directory/missing", 'a program that is missing');
fails($history, $archive, 'a program that cannot be executed, when the next timeline is looked for');
unlike(slurp_file("$data{2}.log"), qr/cannot stream from the primary/, 'the other member keeps its data');

# pg_wal may be on a disk of its own, and have this file from an earlier life of the server
restore_member('cp "' . $archive . '/%f" "%p"');
append_to_file("$data{1}/pg_wal/$history.forked", '');
succeeds([ 'restore', '--yes', '-D', $data{1} ], qr/is the primary, with the restored data/, 'a command that works');
is($cluster->query(1, 'SELECT sum(n) FROM t'), 6, 'a file that is not in the archive ends the restore, and no timeline is hidden from it');
done_testing();

# Returns the archived segment that has the row.
sub insert
{
	my ($id, $n) = @_;

	$cluster->query($id, "INSERT INTO t VALUES ($n)");
	my $file = $cluster->query($id, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("$file is archived", sub { -e "$archive/$file" });
	return $file;
}

sub restore_member
{
	my ($command) = @_;

	rmtree($data{1});
	system_or_bail('cp', '-a', "$directory/backup", $data{1});
	append_to_file("$data{1}/postgresql.conf", "restore_command = '" . ($command =~ s/\\/\\\\/gr) . "'\n");
	append_to_file("$data{1}/recovery.signal", '');
	return;
}

sub fails
{
	my ($file, $failure, $what) = @_;
	my $size = -s "$data{1}.log";

	restore_member(qq{if [ %f = $file ]; then $failure; else cp "$archive/%f" "%p"; fi});
	refused([ 'restore', '--yes', '-D', $data{1} ], 1, qr/recovery has failed, and the other members keep their data/, $what);
	like(slurp_file("$data{1}.log", $size), qr/FATAL: +could not restore file "$file"/, "$what: the log names the file")
	  or die "the restore has ended early\n";
	return;
}
