# Copyright (c) 2026, pgraft contributors

# A member writes snapshots of its own store.  A snapshot may take long, but no other
# operation waits for it.  It shows the store as it was at one index, although the store
# changes meanwhile.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

use constant T => 2;    # pgraft.election_timeout, in seconds
use constant KEYS => 1500;

my $cluster = PgraftCluster->new(
	disk_faults => 1,
	conf => "pgraft.election_timeout = 2s\npgraft.heartbeat_interval = 100ms\n"
	  . "pgraft.snapshot_interval = 1000000\npgraft.max_log_entries = 1000000\n"
	  . "pgraft.request_timeout = 60s\n");
$cluster->start;
$cluster->form;

my @record;
slow_snapshot_of($_) for 'leader', 'follower';
store_changes_meanwhile();
$cluster->wait_converged;
$cluster->check_record('at the end', @record);
large_entries();
log_of_the_last_start();
silent_member();
done_testing();

# 40 entries are far fewer than the settings say, but have the bytes of 10,000.
sub large_entries
{
	my $leader = $cluster->wait_leader;
	my $index = $cluster->query($leader, 'SELECT pgraft_get_applied_index()');

	$cluster->query($leader, "SELECT pgraft_kv_reset()");
	$cluster->query($leader, 'SELECT pgraft_snapshot()');
	$cluster->node($leader)->append_conf('postgresql.conf', "pgraft.snapshot_interval = 1000\npgraft.max_log_entries = 1000\n");
	$cluster->node($leader)->reload;
	$cluster->query($leader, "SELECT count(pgraft_kv_put('status', repeat('x', 1000000))) FROM generate_series(1, 40)");
	ok($cluster->wait_until('the log is cut', sub { $cluster->status($leader, "first_index > $index + 10") eq 't' }),
		'a few large entries lead to a snapshot, and are not kept');
	return;
}

# The log that a member finds at its start counts like any other.
sub log_of_the_last_start
{
	my $id = $cluster->wait_leader;

	$cluster->query($id, 'SELECT pgraft_snapshot()');
	$cluster->query($id, "SELECT count(pgraft_kv_put('status', repeat('x', 1000000))) FROM generate_series(1, 3)");
	my $index = $cluster->query($id, 'SELECT pgraft_snapshot()');
	$cluster->node($id)->stop('fast');
	$cluster->start($id);
	$cluster->wait_leader;
	$cluster->query($id, "SELECT count(pgraft_kv_put('status', repeat('x', 1000000))) FROM generate_series(1, 3)");
	$cluster->query($id, 'SELECT pgraft_snapshot()');
	cmp_ok($cluster->status($id, 'first_index'), '>=', $index - 2, 'the first snapshot after a start removes large entries from before the start');
	return;
}

# The leader begins to send a snapshot to a member that is frozen.
sub silent_member
{
	my $leader = $cluster->wait_leader;
	my ($silent) = grep { $_ != $leader } 1 .. 3;

	$cluster->node($leader)->append_conf('postgresql.conf', "pgraft.snapshot_interval = 1000\npgraft.max_log_entries = 1000\n");
	$cluster->node($leader)->reload;
	$cluster->wait_converged;
	$cluster->freeze($silent);
	my $put = sub { $cluster->query($leader, "SELECT count(pgraft_kv_put('status', repeat('x', 1000000))) FROM generate_series(1, $_[0])") };
	$cluster->wait_until('the member needs a snapshot',
		sub { $put->(5); $cluster->query($leader, "SELECT state FROM pgraft_stat_members() WHERE node_id = $silent") eq 'snapshot' });
	$put->(20);
	ok(eval { $cluster->wait_until('the log is cut', sub { $cluster->status($leader, 'first_index + 15 > last_index') eq 't' }, 10 * T) },
		'the log is not kept for a silent member, although no further snapshot is taken');
	$cluster->thaw($silent);
	$cluster->wait_converged;
	return;
}

# Four election timeouts in one fsync: the log has nothing to do with that.
sub slow_snapshot_of
{
	my ($who) = @_;
	my $leader = $cluster->wait_leader;
	my ($follower) = grep { $_ != $leader } 1 .. 3;
	my $slow = $who eq 'leader' ? $leader : $follower;
	my $term = term($leader);
	my $before = campaigns();
	my $writer = $cluster->start_writer("slow_$who", $slow);

	$cluster->wait_writes($writer, 20);
	$cluster->disk($slow, stall_snapshots => 1);
	my $snapshot = background($slow, 'SELECT pgraft_snapshot()');
	$cluster->wait_until('the flush of the snapshot stalls', sub { $cluster->disk_count($slow, 'waiting') > 0 });
	my $until = time() + 4 * T;
	$cluster->wait_writes($writer, 5) while time() < $until;
	is($cluster->disk_count($slow, 'waiting'), 1, "the $who has been flushing a snapshot for four election timeouts");
	is(term($leader), $term, 'a slow snapshot does not change the term');
	is(campaigns(), $before, 'no member asks for votes during a slow snapshot');
	is($cluster->wait_leader, $leader, 'a slow snapshot does not change the leader');
	unlike(slurp_file($cluster->node($slow)->logfile), qr/waiting for its disk/, 'the log does not report a slow snapshot as a stalled disk');

	$cluster->disk($slow, stall_snapshots => 0);
	like(result($snapshot), qr/^\d+$/, 'the slow snapshot completes');
	push @record, $writer->stop;
	$cluster->wait_converged;
	$cluster->check_record("the $who wrote a snapshot", @record);
	return;
}

# Keys are overwritten, made and deleted while snapshots are being written.  The
# state hash in each says whether it is the state at its index; a member that is
# killed begins with it and refuses another.
sub store_changes_meanwhile
{
	my $leader = $cluster->wait_leader;

	$cluster->query($leader, sprintf q{SELECT count(pgraft_kv_put('key' || i, repeat('v', 20000))) FROM generate_series(1, %d) i}, KEYS);
	for my $round (1 .. 3)
	{
		my @clients = map { background($_, changes()) } 1 .. 3;

		$cluster->query($_, 'SELECT pgraft_snapshot()') for (1 .. 3) x 2;
		my @snapshots = map { background($_, 'SELECT pgraft_snapshot()') } 1 .. 3;
		$cluster->query(2, "SELECT pgraft_kv_delete_prefix('key$round')");
		result($_) for @snapshots, @clients;

		my $state = $cluster->wait_converged;
		my $id = $round;
		$cluster->kill9($id);
		$cluster->start($id);
		$cluster->wait_until('the restarted server runs', sub { ($cluster->ask($id, 'SELECT worker_state FROM pg_stat_pgraft') // '') eq 'running' });
		my ($from) = slurp_file($cluster->node($id)->logfile) =~ /.*opened its log: entries \d+ to \d+, snapshot at (\d+)/s;
		cmp_ok($from, '>', 0, "round $round: server $id began with the snapshot at $from");
		is((split /\|/, $cluster->wait_converged)[1], (split /\|/, $state)[1], 'the restarted server has the same state as the others');
	}
	return;
}

# what a client does to the store, differently each time
sub changes
{
	return join ';', map {
		sprintf q{SELECT count(pgraft_kv_put('key' || (random() * %1$d)::int, repeat('w', 1 + (random() * 30000)::int))) FROM generate_series(1, 60);
			SELECT count(pgraft_kv_delete('key' || (random() * %1$d)::int)) FROM generate_series(1, 20);
			SELECT count(pgraft_kv_put('new' || (random() * 1000000)::int, 'x')) FROM generate_series(1, 20)}, KEYS
	} 1 .. 5;
}

# ----------------------------------------------------------------

sub background
{
	my ($id, $sql) = @_;
	my %run = (out => '', err => '');

	$run{handle} = IPC::Run::start(
		[ 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-d', $cluster->node($id)->connstr('postgres'), '-c', $sql ],
		'>', \$run{out}, '2>', \$run{err}, IPC::Run::timeout(180));
	return \%run;
}

sub result
{
	my ($run) = @_;

	$run->{handle}->finish;
	is($run->{err}, '', 'no client saw an error');
	chomp $run->{out};
	return $run->{out};
}

sub term { my ($id) = @_; return $cluster->query($id, 'SELECT pgraft_get_term()'); }
sub campaigns { return join(' ', map { $cluster->status($_, 'elections, prevotes') } 1 .. 3); }
