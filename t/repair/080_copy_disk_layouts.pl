# Copyright (c) 2026, pgraft contributors

# A member is copied on the disks that it has: with tablespaces, with WAL on another disk,
# with a data directory that is a link, and with its own files, which stay unchanged.  The
# test copies a second time, after an interruption at each step, and while the primary
# removes old WAL.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

die "PGRAFT_PRELOAD is not set: run the tests with make\n" if !$ENV{PGRAFT_PRELOAD};
set_up('copy');
$cluster->expect_failovers(crash => 1);
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";

# ----------------------------------------------------------------
# a newcomer needs WAL that the primary would have removed
# ----------------------------------------------------------------

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "max_wal_size = 8MB\nmin_wal_size = 8MB\nwal_keep_size = 0\nlogging_collector = on\n");
append_to_file("$data{1}/pgraft.conf", "log_filename = 'server.log'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
$cluster->query(1, 'CREATE TABLE t (n int)');
my ($join, $release_join) = start_held(\my $joined, 'join', member_options(2), '--from', $from);
$cluster->wait_until('the primary is copied', sub { program('pg_basebackup') });
is($cluster->query(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_copy2'"), 1, 'a replication slot keeps WAL for the new member');
$release_join->();
while ($join->pumpable)
{
	# each time all WAL goes that nobody holds
	$cluster->query(1, 'INSERT INTO t VALUES (1)');
	$cluster->query(1, 'SELECT pg_switch_wal()');
	$cluster->query(1, 'CHECKPOINT');
	$join->pump_nb;
}
$join->finish;
is($?, 0, 'a server joins although the primary has removed WAL during the copy') or diag($joined);
$cluster->wait_stable(primary => 1, standbys => [2]);
$cluster->wait_ok('the slot for the copy is dropped when the member follows', sub { $cluster->query(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'pgraft_copy%'") eq '0' });

# ----------------------------------------------------------------
# links, own files, a tablespace
# ----------------------------------------------------------------

# a third vote without data, for when server 2 is away: servers of one machine cannot
# share the directory of a tablespace, so server 2 gets a link to its own
system_or_bail('initdb', '-D', $data{3}, '-A', 'trust', '--no-sync');
append_to_file("$data{3}/postgresql.conf",
	"shared_preload_libraries = 'pgraft'\npgraft.node_id = 3\npgraft.port = $consensus_port{3}\nport = $port{3}\nunix_socket_directories = '$sockets'\n");
system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{3}, '-l', "$data{3}.log");
$cluster->query(1, "SELECT pgraft_add_node(3, '127.0.0.1', $consensus_port{3}, 'witness')");
$cluster->wait_until('the witness votes', sub { $cluster->ask(1, "SELECT count(*) FROM pgraft_get_nodes() WHERE role = 'witness'") });
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
my $space = "$directory/space";
mkdir($space) or die "could not make \"$space\": $!";
rename("$data{2}/pg_wal", "$directory/wal2") or die "could not rename: $!";
symlink("$directory/wal2", "$data{2}/pg_wal") or die "could not link: $!";
rename($data{2}, "$directory/volume") or die "could not rename: $!";
symlink("$directory/volume", $data{2}) or die "could not link: $!";
$cluster->query(1, "CREATE TABLESPACE fast LOCATION '$space'");
$cluster->query(1, 'CREATE TABLE s (n int) TABLESPACE fast; INSERT INTO s VALUES (1)');
mkdir("$directory/space2");
my ($oid) = $cluster->query(1, "SELECT oid FROM pg_tablespace WHERE spcname = 'fast'");
symlink("$directory/space2", "$data{2}/pg_tblspc/$oid") or die "could not link: $!";

mkdir("$data{2}/conf.d");
append_to_file("$data{2}/conf.d/own.conf", "work_mem = '5MB'\n");
append_to_file("$data{2}/postgresql.conf", "include_dir = 'conf.d'\n");
append_to_file("$data{2}/postgresql.auto.conf", "maintenance_work_mem = '77MB'\n");
append_to_file("$data{2}/pg_hba.conf", "# of member 2\n");
append_to_file("$data{2}/log/server.log", "THE ACCIDENT\n");
$cluster->query(1, "SELECT pg_replication_origin_create('publisher'), pg_replication_origin_advance('publisher', '7/7')");
for my $round ('first', 'second')
{
	succeeds([ 'rejoin', '--yes', '--force', '-D', $data{2} ], qr/Cloning.*Done/s, "$round copy");
	$cluster->wait_stable(primary => 1, standbys => [2]);
}
is($cluster->query(2, 'SELECT n FROM s'), 1, 'the copied member has the tablespace');
is($cluster->query(2, "SELECT pg_replication_origin_progress('publisher', false) = '7/7'"), 't', 'the copied member knows how far the subscriptions of the primary are');
is(readlink("$data{2}/pg_tblspc/$oid"), "$directory/space2", 'the tablespace is in its old place');
is(readlink("$data{2}/pg_wal"), "$directory/wal2", 'pg_wal is still on the other disk');
is(readlink($data{2}), "$directory/volume", 'the data directory is still a link');
is($cluster->query(2, 'SHOW work_mem') . $cluster->query(2, 'SHOW maintenance_work_mem') . $cluster->query(2, 'SHOW port'), "5MB77MB$port{2}", 'the copied member keeps its own settings, also those of ALTER SYSTEM');
like(slurp_file("$data{2}/pg_hba.conf"), qr/of member 2/, 'the copied member keeps its pg_hba.conf');
like(slurp_file("$data{2}/log/server.log"), qr/THE ACCIDENT/, 'the copied member keeps its server log');
nothing_left();

# ----------------------------------------------------------------
# interrupted
# ----------------------------------------------------------------

for my $moment ('while it copies', 'when the copy is complete')
{
	my $out = '';
	my ($run, $release) = do
	{
		# the first time without space for two copies, so the old data goes first
		local %ENV = (%ENV, $moment =~ /complete/ ? () : (LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so", PGRAFT_FREE_MB => 30));
		start_held(\$out, 'rejoin', '--yes', '--force', '-D', $data{2});
	};
	$cluster->wait_until('the primary is copied', sub { program('pg_basebackup') });
	if ($moment =~ /complete/)
	{
		$release->();
		$cluster->wait_until('the copy is complete', sub { !program('pg_basebackup') });
	}
	kill('KILL', $run->{KIDS}[0]{PID});
	$release->();
	$cluster->wait_until('no process of pg_basebackup is left', sub { !program('pg_basebackup') });
	eval { $run->finish };
	like($out, qr/removing the old data first/, 'the old data is removed first') if $moment !~ /complete/;
	$cluster->start_run(2);
	$cluster->wait_stable(primary => 1, standbys => [2]);
	is($cluster->query(2, 'SELECT n FROM s'), 1, "killed $moment: server 2 is a member again");
	is(readlink("$data{2}/pg_tblspc/$oid"), "$directory/space2", "killed $moment: the tablespace is in its old place");
	$cluster->stop_run(2, 'TERM');
	nothing_left();
}

# the old data is gone, and the new one is being moved to its place
system_or_bail('mkdir', "$data{2}/pgsql_tmp.moving");
rename("$data{2}/$_", "$data{2}/pgsql_tmp.moving/$_") or die "could not rename: $!" for qw(base global pg_xact);
# as a rewind leaves it, before the data directory got another path
symlink('/elsewhere/pg_wal', "$data{2}/pgsql_tmp.moving/pg_wal") or die "could not link: $!";
isnt(system("pg_ctl start -s -w -D $data{2} -l $directory/half.log 2>$directory/half.err"), 0, 'a server does not start with partly exchanged data');
$cluster->start_run(2);
$cluster->wait_stable(primary => 1, standbys => [2]);
unlike($cluster->said(2), qr/Cloning.*Cloning.*Cloning/s, 'a complete copy is not copied again');
nothing_left();
$cluster->stop_run(2, 'TERM');

# ----------------------------------------------------------------
# what cannot work
# ----------------------------------------------------------------

rename("$directory/wal2", "$directory/elsewhere") or die "could not rename: $!";
refused([ 'rejoin', '--yes', '-D', $data{2} ], 1, qr/is a link to a missing directory.*hint: Mount/s, 'rejoin while the disk of pg_wal is not mounted');
ok(-e "$data{2}/global/pg_control", 'a refused rejoin removes no data');
done_testing();

# Starts pgraftctl and holds its copy.  Returns the process, and a function that lets the copy continue.
sub start_held
{
	my ($output, @command) = @_;
	my $run;
	my $release = $cluster->hold_copy($data{2}, sub { $run = IPC::Run::start([ 'pgraftctl', @command ], '<', \'', '>&', $output); });

	return ($run, $release);
}

sub nothing_left
{
	is_deeply([ map { glob("$_/pgsql_tmp*") } $data{2}, "$directory/wal2", "$directory/space2" ], [], 'the copy leaves no temporary files');
	return;
}

# pid of one that runs
sub program
{
	my ($name) = @_;
	# others run tests, too
	return (grep {
			(readlink("/proc/$_/exe") // '') =~ m{/$name$} && (eval { slurp_file("/proc/$_/cmdline") } // '') =~ /\Q$directory\E/
	} map { m{(\d+)$} } glob('/proc/[0-9]*'))[0];
}
