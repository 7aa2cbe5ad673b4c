# Copyright (c) 2026, pgraft contributors

# A standby keeps a prepared transaction whose state file is newer than the checkpoint at which its recovery
# begins: after a rewind, and after a restore whose WAL is only in the archive.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('prepared');
$cluster->expect_failovers(crash => 2, switchover => 2);
my $archive = "$directory/archive";

mkdir($archive) or die "could not create \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "max_prepared_transactions = 5\nwal_keep_size = 128MB\narchive_mode = on\n"
	  . "archive_command = '@{[ archive_command($archive) ]}'\nrestore_command = 'cp \"$archive/%f\" \"%p\"'\n");
$cluster->node(1)->restart;
$cluster->wait_primary;
succeeds([ 'join', member_options($_), '--from', "host=$sockets port=$port{1}" ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1);
$cluster->query(1, 'CREATE TABLE orders (name text)');

after_rewind();

# With assertions, PostgreSQL stops before pgraft can know a checkpoint from the archive.
my $stops = $cluster->query(1, "SELECT current_setting('debug_assertions')::bool AND current_setting('server_version_num')::int >= 170000");
after_restore() if $stops ne 't';
done_testing();

# Prepares a transaction, and gives it a state file.
sub prepare
{
	my ($id, $name) = @_;

	$cluster->query($id, $_) for "BEGIN; INSERT INTO orders VALUES ('$name'); PREPARE TRANSACTION '$name'", 'CHECKPOINT';
	return;
}

sub commits_on
{
	my ($id, $name) = @_;

	$cluster->wait_stable;
	$cluster->query($id, "SELECT pgraft_switchover($id)");
	$cluster->wait_stable(primary => $id);
	is($cluster->query($id, 'SELECT gid FROM pg_prepared_xacts'), $name, "the $name member has the prepared transaction as the primary");
	$cluster->try_query($id, "COMMIT PREPARED '$name'");
	is($cluster->query($id, "SELECT count(*) FROM orders WHERE name = '$name'"), 1, "the $name member commits it");
	return;
}

sub after_rewind
{
	my @senders = split /\n/, $cluster->query(1, 'SELECT pid FROM pg_stat_replication');

	kill('STOP', @senders);
	$cluster->query(1, "SET synchronous_commit = local; INSERT INTO orders VALUES ('lost')");
	$cluster->kill_all(1);
	prepare($cluster->wait_primary(not => 1), 'rewound');
	succeeds([ 'rejoin', '--yes', '-D', $data{1} ], qr/Rewinding(?!.*Cloning)/s, 'rejoin');
	commits_on(1, 'rewound');
	return;
}

# A backup gets such a file if a checkpoint happens while it is taken.
sub after_restore
{
	my $backup = "$directory/backup";

	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', $backup, qw(-c fast -X none --no-sync));
	prepare(1, 'restored');
	system_or_bail('cp', '-a', "$data{1}/pg_twophase", $backup);
	succeeds([ 'stop', '-D', $data{3} ], qr/stopped/, 'stop of member 3');
	system_or_bail('rm', '-r', $data{3}, "$data{3}.pgraft");
	succeeds([ 'join', member_options(3), '--from', "host=$sockets port=$port{1}", '--with', "cp -a '$backup/.' \"\$PGDATA\"" ],
		qr/Member 3/, 'join from the backup');
	commits_on(3, 'restored');
	return;
}
