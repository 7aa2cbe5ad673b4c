# Copyright (c) 2026, pgraft contributors

# Standbys get older data than they have confirmed.  Nobody is promoted below the floor, or below its own
# report.  With the floor disabled the election is wrong, but the old primary keeps its data, and both commands
# of its hint work.  A standby that cannot write its position file confirms nothing.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;
use Text::ParseWords qw(shellwords);

set_up('old_data');
$cluster->expect_failovers(crash => 'any', not_promoted => 1, operator => 1);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->node(1)->append_conf('postgresql.conf', 'wal_keep_size = 256MB');
$cluster->node(1)->reload;
$cluster->query(1, 'CREATE TABLE paid (name text)');
commit_row(1, 'without standbys');
succeeds([ 'join', member_options($_), '--from', $cluster->connection(1) ], qr/Member $_/, "join of member $_") for 2, 3;

unwritable_position();
old_report();
below_floor();
go_back();
discard();
done_testing();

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

sub take_snapshot
{
	my ($id) = @_;

	$cluster->stop($id);
	rmtree("$directory/snapshot$id");
	system_or_bail('cp', '-a', $data{$id}, "$directory/snapshot$id");
	system_or_bail('cp', "$data{$id}.pgraft/position", "$directory/position$id");
	$cluster->start($id);
	return;
}

# The consensus log stays, because no voter may be rolled back.
sub roll_back
{
	my ($id) = @_;

	$cluster->stop($id, 'immediate');
	rmtree($data{$id});
	rename("$directory/snapshot$id", $data{$id}) or die "could not rename the snapshot: $!";
	system_or_bail('cp', "$directory/position$id", "$data{$id}.pgraft/position");
	return;
}

# Commits a row.  The primary records that just after the acknowledgement, so this waits for the record.
sub commit_row
{
	my ($primary, $name) = @_;
	my $begin = $cluster->query($primary, "INSERT INTO paid VALUES ('$name') RETURNING pg_current_wal_insert_lsn()");

	$cluster->wait_recorded($primary, $begin, $primary);
	return;
}

# Commits a row, and waits until the cluster has recorded a later commit.
sub commit_below_floor
{
	my ($primary, $name) = @_;

	$cluster->query($primary, "INSERT INTO paid VALUES ('$name')");
	my $end = $cluster->query($primary, 'SELECT pg_current_wal_insert_lsn()');
	$cluster->query($primary, "INSERT INTO paid VALUES ('later')");
	$cluster->wait_until("member $_ knows the floor",
		sub { $cluster->ask($_, "SELECT 1 FROM pg_stat_pgraft_ha WHERE recorded_lsn > '$end'") })
	  for 1 .. 3;
	return;
}

sub unwritable_position
{
	my ($primary, $standby) = roles();
	my $file = "$data{$standby}.pgraft/position";
	my $finding = "SELECT count(*) FROM pgraft_health WHERE code = 'position_unwritable'";

	chmod(0400, $file) or die "could not change the mode: $!";
	$cluster->query($primary, "INSERT INTO paid VALUES ('noticed')");
	$cluster->eventually_is($primary, $finding, 1, 'health shows a standby that cannot write its position');
	$cluster->query($primary, "INSERT INTO paid VALUES ('unrecorded')");
	my $end = $cluster->query($primary, 'SELECT pg_current_wal_flush_lsn()');
	my $confirmed = "SELECT flush_lsn >= '$end' FROM pg_stat_replication WHERE application_name = 'node$standby'";

	$cluster->wait_until('that standby has the commit', sub { has_row($standby, 'unrecorded') });
	is($cluster->query($primary, $confirmed), 'f', 'it does not confirm what it cannot record');
	chmod(0600, $file) or die "could not change the mode: $!";
	$cluster->eventually_is($primary, $finding, 0, 'the finding ends with its cause');
	$cluster->query($primary, "INSERT INTO paid VALUES ('recorded')");
	$cluster->eventually_is($primary, $confirmed, 't', 'the standby confirms again');
	return;
}

# The standby with the most WAL reports, and gets old data before the other one does.
sub old_report
{
	my ($primary, $replaced, $other) = roles();

	take_snapshot($replaced);
	roles();
	commit_below_floor($primary, 'reported');
	$cluster->wait_replayed($_) for $replaced, $other;
	$cluster->pause_at($other, 'report');
	kill('STOP', $cluster->query($primary, "SELECT pid FROM pg_stat_replication WHERE application_name = 'node$other'"));
	commit_row($primary, 'only copy');
	$cluster->kill_all($primary);
	$cluster->wait_until('the first standby has reported',
		sub { $cluster->ask($other, "SELECT 1 FROM pgraft_ha_member_list() WHERE node_id = $replaced AND reported") });
	roll_back($replaced);
	$cluster->start($replaced);
	$cluster->pause_at($other);
	my $new = $cluster->wait_primary(not => $primary);

	is($cluster->query($new, "SELECT count(*) > 0 FROM pgraft_history WHERE new_primary = $replaced AND NOT promoted"),
		't', 'a member that is chosen for WAL that it no longer has declines');
	is(has_row($new, 'reported'), 1, 'the new primary has the commits up to the floor');
	$cluster->start($primary);
	$cluster->wait_until('the old primary keeps the last commit', sub { hint($primary) });
	$cluster->wait_until('the old primary has reported that',
		sub { $cluster->ask($new, "SELECT 1 FROM pgraft_health WHERE code = 'primary_lacks_commits'") });
	succeeds([ 'rejoin', '--allow-data-loss', '--yes', '-D', $data{$primary} ], qr/Keeping its data in/, 'rejoin without a supervisor');
	return;
}

# Rolls both standbys back after a commit, and starts them without the primary.
sub lose_standbys
{
	my ($commit) = @_;
	my ($primary, @standbys) = roles();

	for my $id (@standbys)
	{
		take_snapshot($id);
		roles();
	}
	$commit->($primary);
	$cluster->pause_at($_, 'report') for @standbys;
	$cluster->kill_all($primary);
	roll_back($_) for @standbys;
	$cluster->start($_) for @standbys;
	return ($primary, @standbys);
}

sub below_floor
{
	my ($primary, $standby) = lose_standbys(sub { commit_below_floor($_[0], 'floor') });

	$cluster->wait_until('the failover waits at the floor',
		sub { ($cluster->ask($standby, "SELECT detail FROM pgraft_health WHERE code = 'reports_missing'") // '') =~ /may have been rolled back/ });
	is($cluster->query($standby, 'SELECT phase FROM pg_stat_pgraft_ha'), 'sealing', 'standbys below the floor choose nobody');
	$cluster->node($_)->append_conf('postgresql.conf', "pgraft.developer_disable = 'floor'") for 1 .. 3;
	$cluster->start($primary);
	is($cluster->wait_primary, $primary, 'the old primary ends the wait');
	is(has_row($primary, 'floor'), 1, 'it has the commit');
	return;
}

# Returns the two commands in the hint of a server that keeps its data, or nothing.
sub hint
{
	my ($id) = @_;
	my $hint = $cluster->ask($id, "SELECT hint FROM pgraft_health WHERE code = 'needs_decision' AND status = 'critical'");
	my @commands = map { [ shellwords($_), '--yes' ] } ($hint // '') =~ /"pgraftctl ([^"]*)"/g;

	return @commands == 2 ? \@commands : undef;
}

# Lets the cluster choose a primary without the last commit.  Returns the old primary, the new one, and the hint.
sub elect_wrongly
{
	my ($name) = @_;
	my ($old) = lose_standbys(sub { commit_row($_[0], $name) });
	my $new = $cluster->wait_primary(not => $old);

	is(has_row($new, $name), 0, "$name: without the floor, the new primary lacks an acknowledged commit");
	$cluster->start_run($old);
	$cluster->wait_until('the supervisor refuses the repair', sub { $cluster->said($old) =~ /primary lacks acknowledged commits/ });
	$cluster->eventually_is($new, "SELECT status FROM pgraft_health WHERE code = 'primary_lacks_commits'",
		'critical', "$name: the primary shows a critical finding");
	$cluster->eventually_is($old, "SELECT count(*) FROM paid WHERE name = '$name'", 1, "$name: the old primary keeps the commit");
	ok(-e "$data{$old}.pgraft/given_up", "$name: any later repair must save the data");
	return ($old, $new, $cluster->wait_until('the old primary has a hint', sub { hint($old) }));
}

sub go_back
{
	my ($old, $new, $commands) = elect_wrongly('kept');

	$cluster->stop_run($old, 'TERM');
	unlink($cluster->run_log($old));
	refused([ 'rejoin', '--force', '--yes', '-D', $data{$old} ], 1, qr/primary lacks acknowledged commits.*--allow-data-loss/s,
		'a forced rejoin of the stopped server');
	$cluster->start($old);
	$cluster->eventually_is($old, "SELECT count(*) FROM pgraft_health WHERE code = 'primary_lacks_commits'", 1, 'the finding survives a restart');
	my ($status, undef, $warnings) = pgraftctl(@{ $commands->[0] });

	is($status, 0, 'the first command of the hint succeeds');
	like($warnings, qr/member $old has WAL up to/, 'it shows what the old primary has');
	unlike($warnings, qr/You lose less/, 'it does not advise the member that lacks the commit');
	is($cluster->wait_primary(not => $new), $old, 'the old primary is the primary again');
	is(has_row($old, 'kept'), 1, 'the cluster has the commit');
	ok(!-e "$data{$old}.pgraft/given_up", 'a later repair need not save the data');
	return;
}

sub discard
{
	my ($old, $new, $commands) = elect_wrongly('discarded');

	succeeds($commands->[1], qr/supervisor now saves/, 'the second command of the hint');
	$cluster->wait_stable(primary => $new);
	my ($copy) = $cluster->said($old) =~ /Keeping its data in "(.*before-epoch-\d+)"/;

	ok($copy && -e "$copy/global/pg_control", 'the supervisor has saved the old data');
	is(has_row($old, 'discarded'), 0, 'the member has the data of the primary');
	$cluster->eventually_is($new, "SELECT count(*) FROM pgraft_health WHERE code = 'primary_lacks_commits'", 0, 'the finding has ended');
	is($cluster->query($new, "SELECT string_agg(code, ' ' ORDER BY epoch) FROM pgraft_history_steps WHERE event = 'loss'"),
		'refuted none refuted possible refuted', 'each failover that has lost a commit stays refuted, and no other one');
	like((pgraftctl('history', '-d', $cluster->connection($new)))[1], qr/proof refuted/, 'pgraftctl history shows that');
	$cluster->stop_run($old, 'TERM');
	return;
}
