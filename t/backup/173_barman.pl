# Copyright (c) 2026, pgraft contributors

# Barman, configured as docs/operate/backups.md says, takes a backup and gets the WAL of two primaries.
# The lost primary is restored from the old backup to a time after the failover, and the
# others take over its data.  A script that runs the command here takes the place of ssh.
# Runs only with "make test-neighbours".

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftMoving qw(only_on_request);
use PostgreSQL::Test::Utils;
use Test::More;

only_on_request();
set_up('barman');
$cluster->expect_failovers(crash => 'any', operator => 1);
my $manual = slurp_file("$ENV{PGRAFT_SOURCE}/docs/operate/backups.md");
my ($archive, $restore) = $manual =~ /^\| Barman \| `(.*?)` \| `(.*?)` \|$/m;

configure_barman();
make_cluster();
archive(1);
barman('check', 'main');
backup(1);

$cluster->query(1, 'CREATE TABLE precious AS SELECT 1 AS n');
$cluster->wait_until("server $_ has the table", sub { defined $cluster->ask($_, 'TABLE precious') }) for 2, 3;
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{1});
my $primary = $cluster->wait_primary(not => 1);
$cluster->query($primary, 'INSERT INTO precious VALUES (2)');
my $before = $cluster->query($primary, 'SELECT now()');
$cluster->query($primary, 'DROP TABLE precious');
archive($primary);
barman('check', 'main');
backup($primary);

system_or_bail('rm', '-r', $data{1});
barman('recover', '--get-wal', '--remote-ssh-command', 'ssh postgres@member', '--target-time', $before, '--target-action', 'promote', 'main', 'first', $data{1});
system_or_bail('sh', '-c', ($manual =~ /^    (sed .*BARMAN.*)/m)[0] =~ s/DIR/$data{1}/r);
succeeds([ 'restore', '--yes', '-D', $data{1} ], qr/is the primary, with the restored data/, 'restore to a time after the failover');
$cluster->query(1, $_) for 'ALTER SYSTEM RESET restore_command', 'SELECT pg_reload_conf()';
$cluster->wait_stable(primary => 1);
is($cluster->query(1, 'SELECT sum(n) FROM precious'), 3, 'the restored server has the rows from before and after the failover');
$cluster->wait_until("server $_ has them", sub { ($cluster->ask($_, 'SELECT sum(n) FROM precious') // '') eq '3' }) for 2, 3;
is($cluster->query(1, 'SHOW restore_command'), $restore, 'the restored server can read the archive');
is($cluster->query(1, 'SHOW archive_command'), $archive, 'the restored server archives') or die 'no archive';
backup(1);
barman('check', 'main');
$cluster->stop_run($_, 'TERM') for 2, 3;
done_testing();

sub barman { return command_ok([ 'barman', @_ ], "barman $_[0] succeeds"); }

sub configure_barman
{
	my ($server) = $manual =~ /^## Barman\n.*?^(    \[main\]\n.*?)\n$/ms;

	$server =~ s/^ +//gm;
	$server =~ s/host=\S+/'host=127.0.0.1,127.0.0.1,127.0.0.1 port=' . join(',', @port{ 1 .. 3 })/ge;
	append_to_file("$directory/.barman.conf",
		"[barman]\nbarman_user = $user\nbarman_home = $directory/home\nlog_file = $directory/barman.log\n"
		  . "immediate_checkpoint = true\ncheck_timeout = 180\n$server\n");
	append_to_file("$directory/.pgpass", "*:*:*:barman:secret\n*:*:*:streaming_barman:secret\n");
	append_to_file("$directory/ssh", qq{#!/bin/sh\nwhile [ "\$1" = "\${1#*\@}" ]; do shift; done\nshift\nexec sh -c "\$*"\n});
	chmod(0700, "$directory/ssh", "$directory/.pgpass");
	$ENV{HOME} = $directory;
	$ENV{PATH} = "$directory:$ENV{PATH}";
	return;
}

sub make_cluster
{
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
	$cluster->query(1, "CREATE USER barman SUPERUSER PASSWORD 'secret'; CREATE USER streaming_barman REPLICATION PASSWORD 'secret'");
	append_to_file("$data{1}/postgresql.conf", "archive_mode = on\narchive_command = '$archive'\nrestore_command = '$restore'\n");
	system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_primary;
	for my $id (2, 3)
	{
		succeeds([ 'join', member_options($id), '--from', "host=$sockets port=$port{1} user=$user" ], qr/Member $id/, "join of member $id");
		$cluster->start_run($id);
	}
	$cluster->wait_stable(primary => 1);
	return;
}

# "barman cron" would run archive-wal.
sub archive
{
	my ($id) = @_;

	$cluster->query($id, "SELECT pg_create_restore_point('more WAL')");
	my $file = $cluster->query($id, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("server $id archives $file", sub { -e "$data{$id}/pg_wal/archive_status/$file.done" || !-e "$data{$id}/pg_wal/$file" });
	barman('archive-wal', 'main');
	return;
}

sub backup
{
	my ($id) = @_;

	archive($id);
	barman('backup', '--wait', '--wait-timeout', 180, 'main');
	return;
}
