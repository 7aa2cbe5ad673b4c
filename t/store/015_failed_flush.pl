# Copyright (c) 2026, pgraft contributors

# A flush fails.  The kernel may have dropped the data, so the member stops and never
# flushes that file again.  The other members continue, and no acknowledged write is
# missing.  Incomplete writes only make a member slower.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(
	disk_faults => 1,
	conf => "pgraft.heartbeat_interval = 100ms\n"
	  . "pgraft.snapshot_interval = 1000000\npgraft.max_log_entries = 1000000\n");
$cluster->start;
$cluster->form;

my @record;
flush_fails('follower');
flush_fails('leader');
snapshot_fails();
writes_are_short();
$cluster->wait_converged;
$cluster->check_record('at the end', @record);
done_testing();

sub flush_fails
{
	my ($who) = @_;
	my $leader = $cluster->wait_leader;
	my $failing = $who eq 'leader' ? $leader : ($leader % 3) + 1;
	my @others = grep { $_ != $failing } 1 .. 3;
	my $offset = -s $cluster->node($failing)->logfile;
	my $term = $cluster->query($leader, 'SELECT pgraft_get_term()');
	my $stuck = $cluster->start_writer("stuck-$who", $failing, @others);
	my $free = $cluster->start_writer("free-$who", @others);

	$cluster->wait_writes($_, 20) for $stuck, $free;
	my $failed_at = time();
	$cluster->disk($failing, fail_syncs => 1);
	$cluster->wait_until("the $who has stopped", sub { $cluster->failure($failing) =~ /^failed/ });
	like($cluster->failure($failing), qr/could not fdatasync file "log-\d+": Input\/output error/, "the status of the $who names the failed flush");
	my $new = $cluster->wait_leader(not => $failing);
	note(sprintf 'server %d leads, seen %.0f ms after the failure', $new, (time() - $failed_at) * 1000) if $who eq 'leader';
	is($new, $leader, 'a failed flush on a follower does not change the leader') if $who eq 'follower';
	$cluster->wait_writes($_, 20) for $stuck, $free;
	is($cluster->query($new, 'SELECT pgraft_get_term()'), $term, 'a failed flush on a follower does not change the term') if $who eq 'follower';

	my ($ok, undef, $err) = $cluster->try_query($failing, "SELECT pgraft_kv_put('x', 'y')");
	ok(!$ok && $err =~ /could not fdatasync file/, 'a command on the stopped member fails with the reason') or diag($err);
	is($cluster->query($failing, 'SELECT count(*) > 0 FROM pg_class'), 't', 'PostgreSQL on the stopped member works');
	my $log = slurp_file($cluster->node($failing)->logfile, $offset);
	is(scalar(() = $log =~ /LOG: +could not fdatasync file/g), 1, 'the log reports the failure once');
	like($log, qr/pgraft stopped taking part in the cluster.*HINT: /s, 'the log says that other members continue');
	is($cluster->disk_count($failing, 'failed'), 1, 'exactly one flush was made to fail');
	is($cluster->disk_count($failing, 'retried'), 0, 'the file whose flush failed is not flushed again');

	# the way back is a restart
	$cluster->node($failing)->stop('fast');
	$cluster->start($failing);
	$cluster->wait_until('the stopped member takes part again', sub { $cluster->failure($failing) =~ /^running/ });
	push @record, $stuck->stop, $free->stop;
	$cluster->wait_converged;
	$cluster->check_record("the ${who}'s flush failed", @record);
	$cluster->disk($failing, failed => 0, retried => 0);
	return;
}

# the log still has everything, so that costs nothing
sub snapshot_fails
{
	my $id = $cluster->wait_leader;

	$cluster->disk($id, fail_snapshots => 1);
	my ($ok, undef, $err) = $cluster->try_query($id, 'SELECT pgraft_snapshot()');
	ok(!$ok && $err =~ /snapshot/, 'a snapshot that cannot be flushed fails') or diag($err);
	is($cluster->disk_count($id, 'failed'), 1, 'the error names the failed flush');
	like($cluster->failure($id), qr/^running/, 'the member whose snapshot failed continues');
	is($cluster->query($id, "SELECT pgraft_kv_put('after', 'snapshot') > 0"), 't', 'the member whose snapshot failed accepts commands');
	cmp_ok($cluster->query($id, 'SELECT pgraft_snapshot()'), '>', 0, 'the next snapshot succeeds');
	is($cluster->disk_count($id, 'retried'), 0, 'the next snapshot uses another file');
	$cluster->disk($id, failed => 0);
	return;
}

sub writes_are_short
{
	my $leader = $cluster->wait_leader;
	my $writer = $cluster->start_writer('short', 1 .. 3);

	$cluster->disk($_, short_writes => 1) for 1 .. 3;
	$cluster->wait_writes($writer, 50);
	for my $id (1 .. 3)
	{
		ok($cluster->wait_until("server $id writes", sub { $cluster->disk_count($id, 'shortened') > 0 }), "writes of server $id are cut short");
	}
	$cluster->kill9(1 .. 3);
	push @record, $writer->stop;
	$cluster->disk($_, short_writes => 0) for 1 .. 3;
	$cluster->start(1 .. 3);
	$cluster->wait_leader;
	return;
}
