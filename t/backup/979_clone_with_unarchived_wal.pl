# Copyright (c) 2026, pgraft contributors

# A clone takes the WAL that the primary has not archived, so its promotion leaves no gap in the archive.  Without
# room for that WAL, the clone still succeeds, with a warning.  The WAL summarizer can read what the clone has taken.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

die "PGRAFT_PRELOAD is not set: run the tests with make\n" if !$ENV{PGRAFT_PRELOAD};
set_up('unarchived');
$cluster->expect_failovers(crash => 1, switchover => 3);
my $archive = "$directory/archive";
my $broken = "$directory/broken";
my @backlog;

mkdir($archive) or die "could not create \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "archive_mode = on\narchive_command = 'test ! -e $broken && cp %p $archive/%f'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
succeeds([ 'join', member_options(2), '--from', $cluster->connection(1) ], qr/Member 2/, 'join of member 2');
$cluster->wait_stable(primary => 1, standbys => [2]);

# the backlog spans three timelines
append_to_file($broken, '');
finish_segments(1, 2);
switch_over(2, 1);
finish_segments(2, 2);
switch_over(1, 2);
finish_segments(1, 1);
succeeds([ 'join', member_options(3), '--from', $cluster->connection(1) ], qr/Member 3/, 'join during the outage of the archive');
$cluster->wait_stable(primary => 1);
summarize_all(3) if $cluster->query(3, 'SHOW server_version_num') >= 170000;
pass_restartpoint(3, 1);
switch_over(3, 1, 2);
is_archived_by(3, 'after a switchover to a new member');

append_to_file($broken, '');
finish_segments(3, 4);
my ($status, $out, $error) = do
{
	local $ENV{LD_PRELOAD} = "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so";
	local $ENV{PGRAFT_FREE_MB} = 5;
	pgraftctl(qw(rejoin --yes --force -D), $data{1});
};
is($status, 0, 'a clone without room for the backlog succeeds') or diag($error);
like($error, qr/may lack WAL that the primary has not archived/, 'it warns of the missing WAL');
ok(!-e "$data{1}/pg_wal/$backlog[0]", 'it leaves out the oldest segment');
$cluster->wait_stable(primary => 3);

for my $id (1, 2)
{
	my @how = $id == 1 ? () : ('--with', 'pg_basebackup --checkpoint=fast -D "$PGDATA" -d "$PGRAFT_PRIMARY"');

	($status, $out, $error) = pgraftctl(qw(rejoin --yes --force -D), $data{$id}, @how);
	is($status, 0, "member $id is cloned again") or diag($error);
	ok(-e "$data{$id}/pg_wal/$backlog[0]", "member $id has the oldest unarchived segment");
	unlike($error, qr/warning/, 'a clone with room does not warn');
	$cluster->wait_stable(primary => 3);
}
$cluster->stop(3, 'immediate');
is_archived_by($cluster->wait_primary(not => 3), 'after a failover to a clone');
done_testing();

# Completes `n` segments on the primary, and adds them to the backlog.
sub finish_segments
{
	my ($id, $n) = @_;

	for (1 .. $n)
	{
		$cluster->query($id, "SELECT pg_logical_emit_message(true, 'fill', 'x')");
		push(@backlog, $cluster->query($id, 'SELECT pg_walfile_name(pg_switch_wal() - 1)'));
	}
	return;
}

# Switches over, and adds the new timeline's history file to the backlog.
sub switch_over
{
	my ($id, @standbys) = @_;

	succeeds([ qw(switchover --yes), $id, '-D', $data{$id} ], qr/./, "switchover to member $id");
	$cluster->wait_stable(primary => $id, standbys => \@standbys);
	push(@backlog, $cluster->query($id, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history'"));
	return;
}

# Starts the WAL summarizer of a standby, which begins with its oldest segment, and checks that it gets through.
sub summarize_all
{
	my ($id) = @_;

	$cluster->query($id, $_) for 'ALTER SYSTEM SET summarize_wal = on', 'SELECT pg_reload_conf()';
	$cluster->eventually_is($id, 'SELECT summarized_tli = timeline_id FROM pg_get_wal_summarizer_state(), pg_control_checkpoint()',
		't', "the summarizer of member $id reaches the current timeline");
	return;
}

# Makes a standby remove the WAL that it does not retain, once it has its slot for the primary.
sub pass_restartpoint
{
	my ($id, $primary) = @_;

	$cluster->eventually_is($id,
		"SELECT restart_lsn < redo_lsn FROM pg_replication_slots, pg_control_checkpoint() WHERE slot_name = 'pgraft_node$primary'",
		't', "member $id retains WAL from before its copy");
	finish_segments($primary, 1);
	$cluster->query($primary, 'CHECKPOINT');
	my $lsn = $cluster->query($primary, 'SELECT pg_current_wal_flush_lsn()');
	$cluster->eventually_is($id, "SELECT pg_last_wal_replay_lsn() >= '$lsn'", 't', "member $id has replayed the checkpoint");
	$cluster->query($id, 'CHECKPOINT');
	return;
}

# Ends the outage of the archive, and checks that the primary archives the whole backlog.
sub is_archived_by
{
	my ($id, $name) = @_;

	unlink($broken) or die "could not remove \"$broken\": $!";
	finish_segments($id, 1);
	$cluster->wait_until("member $id has archived its last segment", sub { -e "$archive/$backlog[-1]" }, 120);
	is(join(' ', grep { !-e "$archive/$_" } splice(@backlog)), '', "$name: the archive has the whole backlog");
	is($cluster->query($id, "SELECT count(*) FROM pgraft_health WHERE code = 'hole'"), 0, "$name: health reports no gap");
	return;
}
