# PgraftRepairs.pm
#
# For tests of repairs, with the members of PgraftCtl: standbys whose WAL the primary has removed, and backups.

package PgraftRepairs;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use PgraftCtl qw(:DEFAULT %run);
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(outrun remove_needed_wal);
our @EXPORT_OK = qw(init_with_archive history_file take_backup join_options supervise has_sum);
our %EXPORT_TAGS = (backups => \@EXPORT_OK);

# Settings with which a primary soon removes WAL.
use constant SETTINGS => "max_slot_wal_keep_size = 8MB\nwal_keep_size = 0\nmin_wal_size = 8MB\nwal_retrieve_retry_interval = 200ms\n";

# Lets the primary remove WAL that these standbys lack, and waits until they know it.  They keep their votes.
sub outrun
{
	my ($primary, @ids) = @_;

	remove_needed_wal($primary, @ids);
	for my $id (@ids)
	{
		$cluster->wait_until("server $id must be cloned", sub { ($cluster->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'reclone' });
	}
	return;
}

# Holds back the walreceivers of these standbys until the primary has removed the WAL that they need next.
# The other standbys keep their slots, unless the test has stopped their walreceivers.
sub remove_needed_wal
{
	my ($primary, @ids) = @_;
	my $slots = join ', ', map { "'pgraft_node$_'" } @ids;
	my @receivers = map { $cluster->walreceiver($_) } @ids;
	my @others = grep { slurp_file('/proc/' . $cluster->walreceiver($_) . '/status') !~ /^State:\s+T/m } split /\n/,
	  $cluster->query($primary, "SELECT substr(slot_name, 12) FROM pg_replication_slots WHERE active AND slot_name ~ '^pgraft_node' AND slot_name NOT IN ($slots)");
	my $write_until_none = sub {
		my ($what, $rows) = @_;

		$cluster->wait_until(
			$what,
			sub {
				write_segment($primary, @others) for 1 .. 3;
				$cluster->query($primary, 'CHECKPOINT');
				return $cluster->query($primary, "SELECT count(*) FROM $rows") == 0;
			});
	};

	kill('STOP', @receivers);
	$write_until_none->("the slots of the servers (@ids) are lost", "pg_replication_slots WHERE slot_name IN ($slots) AND wal_status <> 'lost'");

	# a standby that streams without its slot keeps its walsender
	$cluster->wait_until('their walsenders have exited', sub {
		$cluster->query($primary, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_replication WHERE 'pgraft_' || application_name IN ($slots)") == 0;
	});

	# the sockets can hold more than a segment, from whose end a standby would continue
	my $last_sent = $cluster->query($primary, 'SELECT pg_walfile_name(pg_current_wal_lsn())');
	$write_until_none->('the WAL that they need is gone', "pg_ls_waldir() WHERE name = '$last_sent'");
	kill('CONT', @receivers);
	return;
}

# Writes a segment of WAL, and waits until the slots of these standbys have passed it.
sub write_segment
{
	my ($primary, @ids) = @_;
	my $end = $cluster->query($primary,
		"SET synchronous_commit = local; SELECT pg_switch_wal() FROM pg_logical_emit_message(false, 'x', repeat('x', 4000000))");

	for my $id (@ids)
	{
		$cluster->wait_until("server $id has the segment",
			sub { $cluster->query($primary, "SELECT restart_lsn >= '$end' FROM pg_replication_slots WHERE slot_name = 'pgraft_node$id'") eq 't' });
	}
	return;
}

# Creates member 1 with a table t.  The arguments replace archive_command and restore_command.
sub init_with_archive
{
	my ($push, $get) = @_;

	mkdir("$directory/archive") or die "could not create the archive: $!";
	$push //= archive_command("$directory/archive");
	$get //= "cp $directory/archive/%f %p";
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
	append_to_file("$data{1}/postgresql.conf", SETTINGS . "archive_mode = on\narchive_command = '$push'\nrestore_command = '$get'\n");
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->query($cluster->wait_primary, 'CREATE TABLE t (n int)');
	return;
}

# Returns the path of a timeline's history file in that archive.
sub history_file { my ($number) = @_; return sprintf('%s/archive/%08X.history', $directory, $number); }

# Takes a base backup of a member, and returns the command that restores it.
sub take_backup
{
	my ($id, $name) = @_;

	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{$id}, '-D', "$directory/$name", qw(-c fast --no-sync));
	return "cp -a '$directory/$name/.' \"\$PGDATA\"";
}

# Returns the options with which a server joins member 1.
sub join_options
{
	my ($id) = @_;

	return (member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");
}

# Starts "pgraftctl run" with these options.
sub supervise
{
	my ($id, @options) = @_;

	$run{$id} = $cluster->launch($id, 'pgraftctl', 'run', @options);
	return;
}

# Tests that the rows of t reach that sum on a member.
sub has_sum
{
	my ($id, $sum, $name) = @_;

	return ok($cluster->wait_until($name, sub { ($cluster->ask($id, 'SELECT sum(n) FROM t') // '') eq $sum }), $name);
}

1;
