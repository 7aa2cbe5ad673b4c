# Copyright (c) 2026, pgraft contributors

# Members are put back to snapshots of both their directories.  The others notice that: such a member does not
# vote or serve until it has caught up, and then rejoins.  If a majority has continued, all members report it,
# and no repair replaces either history.  Crashes, stops and clones never look like a rollback.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('rollback');
$cluster->expect_failovers(crash => 'any', operator => 'any', not_promoted => 1, switchover => 3, forced => 2);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->node(1)->append_conf('postgresql.conf', 'wal_keep_size = 256MB');
$cluster->node(1)->reload;
$cluster->query(1, 'CREATE TABLE paid (name text)');
join_member($_, 1) for 2, 3;

no_rollback();
standby_alone();
resumed_primary();
forced_primary();
majority_waits();
majority_with_primary();
majority_continues();
same_epoch();
done_testing();

sub join_member
{
	my ($id, $from) = @_;

	succeeds([ 'join', member_options($id), '--from', $cluster->connection($from) ], qr/Member $id/, "join of member $id");
	return;
}

# Returns the primary, and then the standbys.
sub roles
{
	my $primary = $cluster->wait_stable(repair => 1);

	return ($primary, grep { $_ != $primary } 1 .. 3);
}

sub has_row
{
	my ($id, $name) = @_;

	return $cluster->query($id, "SELECT count(*) FROM paid WHERE name = '$name'");
}

sub finding
{
	my ($code) = @_;

	return "SELECT status FROM pgraft_health WHERE code = '$code'";
}

# Copies both directories of a member, whose processes are stopped meanwhile if it runs.
sub take_snapshot
{
	my ($id) = @_;
	my @processes = $cluster->postmaster($id) ? $cluster->processes($id) : ();

	kill('STOP', @processes);
	for my $suffix ('', '.pgraft')
	{
		rmtree("$directory/snapshot$id$suffix");
		system_or_bail('cp', '-a', "$data{$id}$suffix", "$directory/snapshot$id$suffix");
	}
	kill('CONT', @processes);
	unlink("$directory/snapshot$id/postmaster.pid");
	return;
}

# The directories keep their inodes, as on a disk that was put back.
sub roll_back
{
	my ($id) = @_;

	for my $suffix ('', '.pgraft')
	{
		rmtree("$data{$id}$suffix", { keep_root => 1 });
		system_or_bail('cp', '-a', "$directory/snapshot$id$suffix/.", "$data{$id}$suffix");
	}
	return;
}

# Returns the flags and the committed index that a member has saved for another one.
sub saved_record
{
	my ($id, $other) = @_;
	my ($record) = grep { unpack('V', $_) == $other } unpack('(a64)*', slurp_file("$data{$id}.pgraft/marks"));
	my ($flags, $index) = $record ? unpack('x4 V x24 Q<', $record) : (0, 0);

	return { flags => $flags, index => $index };
}

# Commits a row, and waits until these members know that it was acknowledged, and have saved each other's marks.
sub commit
{
	my ($primary, $name, @ids) = @_;
	my $begin = $cluster->query($primary, "INSERT INTO paid VALUES ('$name') RETURNING pg_current_wal_insert_lsn()");

	$cluster->wait_recorded($primary, $begin, @ids);
	$cluster->query($primary, "SELECT pgraft_kv_put('$name', '$_')") for 1 .. 20;
	my $index = $cluster->status($primary, 'commit_index');

	for my $id (@ids)
	{
		$cluster->wait_until("member $id has the mark of $_", sub { saved_record($id, $_)->{index} >= $index }) for grep { $_ != $id } @ids;
	}
	return;
}

sub no_rollback
{
	my ($primary, $standby) = roles();

	commit($primary, 'ordinary', 1 .. 3);
	succeeds([ 'rejoin', '--force', '--yes', '-D', $data{$standby} ], qr/Done/, 'a clone needs no decision');
	$cluster->kill_all($_) for 1 .. 3;
	$cluster->start($_) for 1 .. 3;
	roles();
	unlike($cluster->node($_)->log_content, qr/rolled back/, "member $_ takes neither a clone nor a crash for a rollback") for 1 .. 3;
	return;
}

# The member that was away has worked with the standby since the snapshot.  Only the primary has the last commit.
sub standby_alone
{
	my ($primary, $standby, $away) = roles();

	take_snapshot($standby);
	commit($primary, 'witnessed', 1 .. 3);
	$cluster->stop($away);
	commit($primary, 'last', $primary, $standby);
	$cluster->kill_all($_) for $primary, $standby;
	roll_back($standby);
	$cluster->start($_) for $standby, $away;
	$cluster->eventually_is($_, finding('rolled_back'), 'critical', "member $_ reports the rollback") for $standby, $away;
	my $prevotes = $cluster->status($away, 'prevotes');

	$cluster->wait_until('elections have failed', sub { $cluster->status($away, 'prevotes') >= $prevotes + 2 });
	is($cluster->query($away, finding('rolled_back')), 'critical', 'the two elect no leader');
	$cluster->stop($standby, 'immediate');
	$cluster->start($standby);
	$cluster->eventually_is($standby, finding('rolled_back'), 'critical', 'a restart does not end that');
	$cluster->start($primary);
	is(has_row($cluster->wait_stable, 'last'), 1, 'the third member ends the wait, and no server needs a repair');
	$cluster->wait_until('the standby counts again', sub { !-e "$data{$standby}.pgraft/old_wal" });
	is($cluster->query($standby, finding('rolled_back')), '', 'the finding has ended');
	return;
}

# Before its first checkpoint, a primary starts again as the primary of its epoch, like one from a memory snapshot.
# Makes such a primary in a paused cluster, and returns the members like roles().
sub resumable_primary
{
	my ($old, $primary, $other) = roles();

	$cluster->pause_at($primary, 'checkpoint');
	$cluster->query($other, "SELECT pgraft_switchover($primary)");
	$cluster->wait_streaming($_) for $old, $other;
	$cluster->query($primary, 'SELECT pgraft_pause()');
	return ($primary, $other, $old);
}

sub resume_snapshot
{
	my ($id) = @_;

	roll_back($id);
	$cluster->node($id)->append_conf('postgresql.conf', "pgraft.developer_pause_at = ''");
	return;
}

sub resumed_primary
{
	my ($primary, $other) = resumable_primary();

	take_snapshot($primary);
	commit($primary, 'resumed', 1 .. 3);
	$cluster->kill_all($primary);
	resume_snapshot($primary);
	$cluster->start_run($primary);
	$cluster->wait_until('the primary is demoted', sub { $cluster->said($primary) =~ /demotes this server.*it was rolled back/ });
	$cluster->query($other, 'SELECT pgraft_resume()');
	my $new = $cluster->wait_primary(not => $primary);

	is(has_row($new, 'resumed'), 1, 'a primary that was rolled back during a pause loses no commit');
	$cluster->eventually_is($primary, "SELECT count(*) FROM paid WHERE name = 'resumed'", 1, 'its supervisor clones it');
	like($cluster->said($primary), qr/member $primary was rolled back/, 'its log has the cause');
	unlike($cluster->said($primary), qr/accepts writes/, 'it has never served its old data');
	$cluster->stop_run($primary, 'TERM');
	$cluster->start($primary);
	return;
}

# The operator wants the snapshot's data.
sub forced_primary
{
	my ($primary, @others) = resumable_primary();

	take_snapshot($primary);
	commit($primary, 'unwanted', 1 .. 3);
	$cluster->kill_all($primary);
	resume_snapshot($primary);
	$cluster->start($primary);
	$cluster->eventually_is($primary, "SELECT count(*) > 0 FROM pgraft_health WHERE code = 'lost_wal'", 't', 'the primary gives up its role');
	succeeds([ 'failover', $primary, '--allow-data-loss', '--yes', '-d', $cluster->connection($primary) ], qr/primary/, 'a forced failover to it');
	ok(!-e "$data{$primary}.pgraft/old_wal", 'the forced member counts in failovers again');
	like($cluster->query($primary, 'SHOW pgraft.member_state'), qr/promoted_behind=[1-9]/, 'it tells repairs that its WAL is from a snapshot');
	$cluster->query($primary, 'SELECT pgraft_resume()');
	succeeds([ 'rejoin', '--allow-data-loss', '--force', '--yes', '-D', $data{$_} ], qr/Done/, "member $_ gives up the other history") for @others;
	is(has_row($cluster->wait_stable(primary => $primary), 'unwanted'), 0, 'the cluster continues from the snapshot');
	return;
}

# Rolls both standbys back after a commit.  Returns the members like roles(), all of them stopped.
sub lose_majority
{
	my ($name) = @_;
	my ($primary, @standbys) = roles();

	take_snapshot($_) for @standbys;
	commit($primary, $name, 1 .. 3);
	$cluster->kill_all($_) for @standbys, $primary;
	roll_back($_) for @standbys;
	return ($primary, @standbys);
}

sub majority_waits
{
	my ($primary, @standbys) = lose_majority('waited');

	$cluster->start($primary);
	for my $id (@standbys)
	{
		$cluster->start($id);
		$cluster->eventually_is($id, finding('rolled_back'), 'critical', "member $id of the majority waits");
	}
	succeeds([ 'accept', '--yes', '-D', $data{ $standbys[0] } ], qr/Accepted/, 'accept on one of them');
	is(has_row($cluster->wait_stable, 'waited'), 1, 'the history of the intact member continues');
	return;
}

# The intact member has every commit, but its report alone cannot prove that.
sub majority_with_primary
{
	my ($primary, $standby, $intact) = roles();

	take_snapshot($_) for $standby, $primary;
	commit($primary, 'intact', 1 .. 3);
	$cluster->kill_all($_) for 1 .. 3;
	roll_back($_) for $standby, $primary;
	$cluster->start($intact);
	for my $id ($standby, $primary)
	{
		$cluster->start($id);
		$cluster->wait_until("member $id has noticed its rollback", sub { -e "$data{$id}.pgraft/rolled_back" });
	}
	succeeds([ 'accept', '--yes', '-D', $data{$standby} ], qr/Accepted/, 'accept on the standby');
	$cluster->eventually_is($intact, "SELECT hint ~ '^All members answer.*promote node$intact' FROM pgraft_health WHERE code = 'reports_missing'",
		't', 'the hint asks for no member to be started or switched off');
	succeeds([ 'failover', $intact, '--allow-data-loss', '--yes', '-d', $cluster->connection($intact) ], qr/primary/, 'the failover of that hint');
	is(has_row($cluster->wait_stable(repair => 1), 'intact'), 1, 'it loses nothing');
	return;
}

sub majority_continues
{
	my ($old, @standbys) = lose_majority('first history');

	$cluster->start($_) for @standbys;
	my $new = $cluster->wait_primary(not => $old);

	$cluster->query($new, "INSERT INTO paid VALUES ('second history')");
	$cluster->start($old);
	$cluster->eventually_is($_, finding('histories_differ'), 'critical', "member $_ reports the conflict") for 1 .. 3;
	like($cluster->query($_, "SELECT hint FROM pgraft_health WHERE code = 'histories_differ'"),
		qr/history of node$old,/, "the hint of member $_ names the same member") for $old, $new;
	$cluster->wait_until('both have saved the conflict', sub { saved_record($old, $new)->{flags} && saved_record($new, $old)->{flags} });
	refused([ 'rejoin', $_, '--yes', '-D', $data{$old} ], 1, qr/another history than the primary/, "rejoin $_ of that member")
	  for '--force', '--allow-data-loss';
	$cluster->stop($old);
	$cluster->start($old);
	$cluster->eventually_is($old, "SELECT count(*) FROM paid WHERE name = 'first history'", 1, 'it keeps its commits');
	is(has_row($new, 'second history'), 1, 'and so does the majority');

	$cluster->stop($old);
	$cluster->stop($new, 'immediate');
	$cluster->start($new);
	$cluster->eventually_is($new, finding('histories_differ'), 'critical', 'the finding outlasts a restart without contact');
	rename("$data{$old}$_", "$directory/aside$_") or die "could not rename: $!" for '', '.pgraft';
	join_member($old, $cluster->wait_primary);
	$cluster->eventually_is($_, finding('histories_differ'), '', "the operator's choice ends it on member $_") for 1 .. 3;
	return;
}

# The third member is stopped and never learns of the conflict.  The epochs are equal, and the primary has more WAL.
sub same_epoch
{
	my ($primary, $standby, $witness) = resumable_primary();
	my $epoch = 'SELECT max(epoch) FROM pgraft_history';
	my $before = $cluster->query($primary, $epoch);

	take_snapshot($_) for $standby, $primary;
	commit($primary, 'overwritten', 1 .. 3);
	$cluster->kill_all($_) for 1 .. 3;
	resume_snapshot($_) for $standby, $primary;
	$cluster->start($_) for $standby, $primary;
	$cluster->wait_primary;
	$cluster->query($primary, "INSERT INTO paid SELECT 'later' FROM generate_series(1, 10000)");
	is($cluster->query($primary, $epoch), $before, 'a majority continues in the epoch of its snapshots');
	refused([ 'rejoin', '--force', '--yes', '-D', $data{$witness} ], 1, qr/primary lacks acknowledged commits/, 'a repair from other WAL of that epoch');
	ok(-e "$data{$witness}.pgraft/diverged", 'the repair has compared the records');
	return;
}
