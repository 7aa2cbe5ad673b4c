# Copyright (c) 2026, pgraft contributors

# pgBackRest archives the WAL of three members and takes a backup.  After a failover the new
# primary continues with the same archive.  The lost primary is restored from the old backup
# to a point after the failover, and the others take over its data.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

plan skip_all => 'there is no pgbackrest; "scripts/install-deps backup" installs it' if system('pgbackrest version >/dev/null 2>&1') != 0;
my ($release) = `pgbackrest version` =~ /(\d+\.\d+)/;
my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => "pgBackRest $release knows no PostgreSQL after 15" if $major > 15 && $release < 2.46;

set_up('pgbackrest');
$cluster->expect_failovers(crash => 'any', operator => 1);
my $conf = "$directory/pgbackrest.conf";

# in the data directory, whichever member's it is
my $archive = "pgbackrest --config=$conf --stanza=main --pg1-path=\"\$PWD\"";
append_to_file($conf, <<"CONF");
[global]
repo1-path=$directory/repository
repo1-retention-full=1
log-path=$directory
lock-path=$directory/lock
spool-path=$directory/spool
log-level-console=warn
log-level-file=off
compress-type=none
start-fast=y
[main]
pg1-socket-path=$sockets
CONF
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf",
	"archive_mode = on\narchive_command = '$archive archive-push %p'\nrestore_command = '$archive archive-get %f \"%p\"'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
pgbackrest(1, 'stanza-create');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
	$cluster->start_run($id);
}
$cluster->wait_stable(primary => 1);
pgbackrest(1, 'backup');

$cluster->query(1, 'CREATE TABLE precious AS SELECT 1 AS n');
$cluster->wait_until("server $_ has the table", sub { defined $cluster->ask($_, 'SELECT * FROM precious') }) for 2, 3;
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{1});
my $primary = $cluster->wait_primary(not => 1);
$cluster->query($primary, 'INSERT INTO precious VALUES (2)');
$cluster->query($primary, "SELECT pg_create_restore_point('before')");
$cluster->query($primary, 'DROP TABLE precious');
my $file = $cluster->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
$cluster->wait_ok('the new primary continues to use the same archive', sub { ($cluster->ask($primary, "SELECT last_archived_wal >= '$file' COLLATE \"C\" FROM pg_stat_archiver") // '') eq 't' });

pgbackrest(1, '--delta', '--type=name', '--target=before', '--target-action=promote', 'restore');
succeeds([ 'restore', '--yes', '-D', $data{1} ], qr/is the primary, with the restored data/, 'restore to a point after the failover');
$cluster->wait_stable(primary => 1);
is($cluster->query(1, 'SELECT sum(n) FROM precious'), 3, 'the restored server has the rows from before and after the failover');
$cluster->wait_until("server $_ has them", sub { ($cluster->ask($_, 'SELECT sum(n) FROM precious') // '') eq '3' }) for 2, 3;
pgbackrest(1, '--type=full', 'backup');
$cluster->stop_run($_, 'TERM') for 2, 3;
done_testing();

sub pgbackrest
{
	my ($id, @arguments) = @_;

	command_ok([ 'pgbackrest', "--config=$conf", '--stanza=main', "--pg1-path=$data{$id}", ($arguments[-1] eq 'restore' ? () : "--pg1-port=$port{$id}"), @arguments ],
		"pgbackrest $arguments[-1] succeeds");
	return;
}
