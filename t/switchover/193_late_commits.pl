# Copyright (c) 2026, pgraft contributors

# A switchover loses no acknowledged commit, whatever synchronous_commit is.  A session that has
# passed the fence and commits after the handover gets no answer.  Its wait for the lock that the
# handover holds is no hung disk.  An idle session with an advisory lock ends before the handover.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# without synchronous standbys, only the handover keeps a commit from being acknowledged
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<"CONF");
shared_preload_libraries = '$ENV{PGRAFT_PRELOAD}/pgraft_late_commit, pgraft'
wal_keep_size = 512MB
wal_writer_delay = 10s
CONF
my @levels = qw(off local on);
my %late;
my $hold = $cluster->node(1)->data_dir . '/late';

$cluster->make_disk(1, undef, abs_path($cluster->node(1)->data_dir) . '/base');
$cluster->expect_failovers(switchover => 1);
$cluster->form;
$cluster->query(1, 'ALTER DATABASE postgres SET synchronous_commit = off');
$cluster->node(1)->append_conf('postgresql.conf', "pgraft.synchronous_mode = async\n");
$cluster->pause_at(1, 'drained');
$cluster->wait_until('commits wait for no standby',
	sub { $cluster->query(1, 'SELECT sync_standbys, next_sync_members FROM pg_stat_pgraft_ha') eq '0|' });
append_to_file($hold, '');
for my $level (@levels)
{
	my $session = $late{$level} = $cluster->session(1, 'application_name=late');

	$session->say("SET synchronous_commit = $level; INSERT INTO writes VALUES ('late $level', 1)");
	$cluster->wait_until('a commit has passed the fence',
		sub { $session->pump; $cluster->query(1, "SELECT wait_event FROM pg_stat_activity WHERE pid = $session->{pid}") eq 'PgSleep' });
}
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 20);
my %idle = map { $_ => $cluster->session(1, "application_name=$_") } qw(dormant holder);
my $idle = "FROM pg_stat_activity WHERE application_name IN ('dormant', 'holder') AND state = 'idle' AND state_change < now() - interval '1 s'";
$idle{holder}->say("SELECT pg_advisory_lock(1), 'locked'");
$idle{holder}->heard(qr/locked/, 30) or die "could not take the lock: $idle{holder}{out}";
$cluster->wait_until('two sessions have been idle for a second', sub { $cluster->query(1, "SELECT count(*) $idle") == 2 });
my $operator = $cluster->session(2);
$operator->say('SELECT pgraft_switchover(2)');
$cluster->wait_paused('drained', 1);
$cluster->eventually_is(1, "SELECT application_name $idle", 'dormant', 'of the idle sessions, the holder of an advisory lock has ended');
$_->end for values %idle;
unlink($hold) or die "could not remove \"$hold\": $!";

# health names the oldest fault of a member
$cluster->wait_until('two commits wait for the lock',
	sub { ($cluster->ask(1, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'late' AND wait_event = 'WALWrite'") // 0) == 2 });
$cluster->disk(1, no_room => 1);
is($cluster->wait_until('the primary has a fault', sub { $cluster->ask(2, "SELECT code FROM pgraft_health WHERE check_name = 'member progress'") }),
	'no_space', 'a long wait for the lock of the handover is not mistaken for a hung disk');
$cluster->disk(1, no_room => 0);

# the end of the worker releases the lock
kill('TERM', $cluster->worker_pid(1, 'pgraft ha')) == 1 or die "could not end the worker: $!";
for my $level (@levels)
{
	$late{$level}->heard(qr/LOST|^INSERT/m, 30) or die "the session did not end: $late{$level}{out}";
	unlike($late{$level}{out}, qr/^INSERT/m, "synchronous_commit = $level: a commit after the handover is not acknowledged");
	delete($late{$level})->end;
}
$cluster->pause_at(1);
ok($operator->heard(qr/^2$/m, 60), 'the next worker completes the switchover') or diag($operator->{out});
$operator->end;
$cluster->wait_writes($writer, 20);
$cluster->node(1)->stop('immediate');
my @record = $writer->stop;

# the standby gets the new primary's last commits only once they are flushed
$cluster->query(2, 'CHECKPOINT');
$cluster->check_rows('synchronous_commit = off', @record);
done_testing();
