# Copyright (c) 2026, pgraft contributors

# A failover waits only for the end of the WAL.  It does not wait for reports that block
# replay, for an archive that does not answer, or for a configured replay delay.  The
# promoted server cancels the queries that block it, and also gets rid of a session that
# ignores SIGTERM.  The other standby cancels its report, because commits need it.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(children);
use PostgreSQL::Test::Utils;
use Test::More;

my $directory = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<"CONF");
max_standby_streaming_delay = -1
max_standby_archive_delay = -1
restore_command = 'test ! -e "$directory/lost" || sleep 600; false'
wal_keep_size = 256MB
CONF
$cluster->expect_failovers(crash => 'any');
$cluster->form;
is($cluster->query(1, 'SHOW restore_command'), qq{test ! -e "$directory/lost" || sleep 600; false}, 'restore_command is shown as it was set');

# ----------------------------------------------------------------
# a report on each standby, and an archive that is lost with the primary
# ----------------------------------------------------------------

my $old = $cluster->wait_primary;
my @standbys = grep { $_ != $old } $cluster->ids;
my %report;

$cluster->query($old, 'CREATE TABLE t AS SELECT generate_series(1, 10000) id');
for my $id (@standbys)
{
	$cluster->wait_until("server $id has the table", sub { ($cluster->ask($id, "SELECT to_regclass('t') IS NOT NULL") // '') eq 't' });
	$report{$id} = $cluster->session($id);
	$report{$id}->say('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t; SELECT pg_sleep(600);');
	ok($report{$id}->heard(qr/^10000$/m, 20), "a report runs on server $id");
}
$cluster->query($old, 'DELETE FROM t');
$cluster->query($old, 'VACUUM t');
for my $id (@standbys)
{
	$cluster->wait_until("replay waits for the report on server $id",
		sub { ($cluster->ask($id, "SELECT count(*) FROM pg_stat_activity WHERE wait_event LIKE 'RecoveryConflict%'") // 0) == 1 });
}
append_to_file("$directory/lost", '');
$cluster->kill_all($old);
my $new = $cluster->wait_primary(not => $old, seconds => 30);
my ($other) = grep { $_ != $new } @standbys;

ok($report{$new}->heard(qr/canceling statement due to conflict with recovery|LOST/, 20), "the report on server $new was cancelled");
is($cluster->query($new, 'SELECT count(*) FROM t'), 0, 'the promoted server has applied the DELETE');
ok($report{$other}->heard(qr/canceling statement due to conflict with recovery|LOST/, 20), "the report on server $other, the only standby, was cancelled");
$cluster->wait_streaming($other);
is($cluster->query($new, "INSERT INTO writes VALUES ('after the reports', 1) RETURNING value"), 1, 'the promoted server acknowledges rows');
$report{$_}->end for @standbys;
unlink("$directory/lost");
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);

# ----------------------------------------------------------------
# a client on each standby does not read the rows that it has asked for
# ----------------------------------------------------------------

$old = $cluster->wait_primary;
@standbys = grep { $_ != $old } $cluster->ids;
$cluster->query($old, 'INSERT INTO t SELECT generate_series(1, 10000)');
my @stopped;
for my $id (@standbys)
{
	$cluster->wait_until("server $id has the rows", sub { ($cluster->ask($id, 'SELECT count(*) FROM t') // 0) == 10000 });
	open(my $dump, '-|', 'psql', '-XAtq', '-d', $cluster->node($id)->connstr('postgres'),
		'-c', "COPY (SELECT repeat('x', 1000) FROM t, generate_series(1, 10)) TO STDOUT") or die "could not start psql: $!";
	push @stopped, $dump;
	$cluster->wait_until("a session of server $id waits for its client",
		sub { ($cluster->ask($id, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'ClientWrite' AND query LIKE 'COPY%'") // 0) == 1 });
}
$cluster->query($old, 'DELETE FROM t');
$cluster->query($old, 'VACUUM t');
for my $id (@standbys)
{
	$cluster->wait_until("replay waits for the client of server $id",
		sub { ($cluster->ask($id, "SELECT count(*) FROM pg_stat_activity WHERE wait_event LIKE 'RecoveryConflict%'") // 0) == 1 });
}
$cluster->kill_all($old);
$new = $cluster->wait_primary(not => $old, seconds => 30);
is($cluster->query($new, 'SELECT count(*) FROM t'), 0, 'a client that does not read holds up no promotion');
close($_) for @stopped;
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);

# ----------------------------------------------------------------
# one standby replays late on purpose
# ----------------------------------------------------------------

$old = $cluster->wait_primary;
my ($late, $prompt) = grep { $_ != $old } $cluster->ids;
delay($late, '1h');
$cluster->wait_until('no commit waits for the standby that is late',
	sub { ($cluster->ask($old, 'SHOW synchronous_standby_names') // '') eq qq{ANY 1 ("node$prompt")} });
$cluster->wait_until('the change of the sync set has ended', sub { $cluster->ask($old, 'SELECT count(*) FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL') });
my ($ok, undef, $error) = $cluster->try_query($old, "SELECT pgraft_switchover($late)");
like($error, qr/the target is a delayed standby/, 'a switchover to a delayed standby is refused with the reason');
$cluster->query($old, "INSERT INTO writes SELECT 'row ' || i, i FROM generate_series(1, 100) i");
$cluster->wait_until('the late standby holds a commit back',
	sub { $cluster->ask($late, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay'") });
$cluster->kill_all($old);
is($cluster->wait_primary(not => $old, seconds => 30), $prompt, 'the standby without a delay becomes the primary');
is($cluster->query($prompt, "SELECT count(*) FROM writes WHERE name LIKE 'row %'"), 100, 'the new primary has all rows');

# PostgreSQL asks for more WAL only when it has replayed what there is.  Nobody waits for it.
is($cluster->query($prompt, "INSERT INTO writes VALUES ('without the late one', 1) RETURNING value"), 1, 'no commit waits for a standby that does not replay');
$cluster->query($late, 'SELECT pg_wal_replay_pause()');
my $hint = $cluster->wait_until('the standby says why it receives no WAL',
	sub { $cluster->ask($late, "SELECT hint FROM pgraft_health WHERE check_name = 'own server' AND detail LIKE '%receives no WAL%'") });
my ($command) = $hint =~ /^Replay is paused.*"(SELECT [^"]*)"/;
ok($command, 'the hint names the command that ends the pause') or diag($hint);
$cluster->query($late, $command) if $command;
$hint = $cluster->query($late, "SELECT hint FROM pgraft_health WHERE check_name = 'own server'");
like($hint, qr/^Replay is delayed/, 'the hint names a delay of replay');
delay($late, 0);
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);

# ----------------------------------------------------------------
# all standbys do, and on each a session that cannot be ended is in the way of replay
# ----------------------------------------------------------------

my @late = grep { $_ != $prompt } $cluster->ids;
my %deaf;
$cluster->query($prompt, 'INSERT INTO t SELECT generate_series(1, 10000)');
for my $id (@late)
{
	$cluster->wait_until("server $id has the rows again", sub { ($cluster->ask($id, 'SELECT count(*) FROM t') // 0) == 10000 });
	$deaf{$id} = $cluster->session($id);
	$deaf{$id}->say(q{BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t; COPY (SELECT 1) TO PROGRAM 'trap "" TERM; exec sleep 600';});
	ok($deaf{$id}->heard(qr/^10000$/m, 20), "server $id has a session that ignores SIGTERM");
}
delay($_, '1h') for @late;
$cluster->wait_until('the cluster knows that all standbys are late',
	sub { ($cluster->ask($prompt, 'SELECT count(*) FROM pgraft_ha_member_list() WHERE delayed AND synchronous') // 0) == 2 });
$cluster->query($prompt, 'DELETE FROM t');
$cluster->query($prompt, 'VACUUM t');
$cluster->query($prompt, "INSERT INTO writes VALUES ('late', 1)");
$cluster->kill_all($prompt);
$new = $cluster->wait_primary(not => $prompt, seconds => 30);
is($cluster->query($new, "SELECT count(*) FROM writes WHERE name = 'late'"), 1, 'if all standbys are delayed, one of them is promoted without its delay');
is($cluster->query($new, 'SELECT count(*) FROM t'), 0, 'a session that ignores SIGTERM holds up no promotion');
kill('KILL', map { children($_->{pid}) } values %deaf);
$_->end for values %deaf;
delay($_, 0) for @late;
$cluster->start_node($prompt);
$cluster->wait_stable(repair => 1);
done_testing();

sub delay
{
	my ($id, $time) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', "recovery_min_apply_delay = '$time'\n");
	$cluster->node($id)->reload;
	return;
}
