# Copyright (c) 2026, pgraft contributors

# Prewarming is only a hint.  Tables and databases are truncated and dropped while their pages are loaded, a
# standby has smaller buffers, and a frozen worker delays neither a switchover for long nor a failover.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftPrewarm qw(buffered create_table drop_page_cache warmth);
use PgraftSystem qw(spawn);
use Test::More;

use constant LOADER => "FROM pg_stat_activity WHERE backend_type = 'pgraft prewarm loader'";

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => <<'CONF');
shared_buffers = 96MB
autovacuum = off
max_standby_streaming_delay = -1
pgraft.prewarm_rate = 2MB
CONF
$cluster->expect_failovers(switchover => 1, crash => 1);
$cluster->form;
my @changes = (
	[ truncated => 'TRUNCATE truncated', 'INSERT INTO truncated VALUES (1)' ],
	[ shrunk => 'DELETE FROM shrunk WHERE n > 1', 'VACUUM shrunk' ],
	[ dropped => 'DROP TABLE dropped' ]);
$cluster->query(1, 'CREATE EXTENSION pg_buffercache; CREATE EXTENSION pg_prewarm;' . join '', map { create_table($_->[0], 1200) } @changes);
$cluster->query(1, 'CREATE DATABASE doomed STRATEGY file_copy');
my $doomed = $cluster->session(1);
$doomed->say("\\c doomed\nCREATE EXTENSION pg_prewarm;" . create_table('hot', 1200) . "\n\\c postgres\nSELECT 'created'");
$doomed->heard(qr/^created$/m, 60) or die $doomed->{out};
$doomed->end;
$cluster->eventually_is(1, warmth(1, 'pages > 4800'), 't', 'the primary lists the pages of both databases');

# member 2 fills its buffers, and member 3 its page cache
$cluster->node(3)->append_conf('postgresql.conf', 'shared_buffers = 2MB');
restart(3, sub { drop_page_cache($cluster, 3) });
restart(2);
for my $change (@changes)
{
	my ($table, @statements) = @$change;

	$cluster->eventually_is(2, 'SELECT (' . buffered($table) . ') BETWEEN 1 AND 1199', 't', "a part of table $table is loaded");
	$cluster->query(1, $_) for @statements;
	$cluster->wait_replayed;
}
$cluster->eventually_is(2, 'SELECT datname ' . LOADER, 'doomed', 'the other database is being loaded');
$cluster->query(1, 'DROP DATABASE doomed');
$cluster->wait_replayed;
is($cluster->query(2, buffered('shrunk')), 1, 'no buffer lies beyond the end of the shrunk table');
is($cluster->query(2, 'SELECT count(*) FROM pg_buffercache WHERE reldatabase NOT IN (SELECT oid FROM pg_database UNION SELECT 0)'),
	0, 'nor does one belong to the dropped database');
$cluster->query(1, "INSERT INTO shrunk SELECT n, repeat('y', 500) FROM generate_series(2, 3000) n");
$cluster->wait_replayed;
for my $id (2, 3)
{
	is($cluster->query($id, 'SELECT count(*), (SELECT count(*) FROM truncated) FROM shrunk'), '3000|1', "member $id has the right rows");
	unlike($cluster->node($id)->log_content, qr/PANIC|terminated by signal|could not read block/, 'and has not failed');
	$cluster->eventually_is(1, warmth($id, 'state, warm_percent >= 99'), 'idle|t', 'and becomes warm again');
}

my $frozen = freeze_worker(2);
my $calls = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pgraft_switchover%' AND pid <> pg_backend_pid()";
my $command = spawn(undef, 'pgraftctl', 'switchover', 2, '--yes', '-h', $cluster->node(3)->host, '-p', $cluster->node(3)->port);
$cluster->wait_until('the switchover waits', sub { $cluster->ask(3, $calls) });
kill('TERM', $command);
waitpid($command, 0);
$cluster->wait_until('its session ends', sub { ($cluster->ask(3, $calls) // 1) == 0 });
is($cluster->query(3, 'SELECT phase, primary_id FROM pg_stat_pgraft_ha'), 'steady|1', 'an interrupt during the wait cancels a switchover');

my $call = $cluster->session(3);
$call->say('SELECT pgraft_switchover(2)');
ok($call->heard(qr/^2$/m, 60), 'a switchover does not depend on the worker of its target');
like($call->{out}, qr/no longer waits for member 2 to prewarm/, 'and says that it has stopped waiting');
$call->end;
kill('CONT', $frozen);
$cluster->wait_stable;

$cluster->query(2, "SELECT pg_prewarm('shrunk')");
$cluster->node(1)->append_conf('postgresql.conf', 'pgraft.failover_priority = 10');
$frozen = freeze_worker(1);
$cluster->kill9(2);
is($cluster->query($cluster->wait_primary(not => 2), 'INSERT INTO truncated VALUES (2) RETURNING n'), 2, 'nor does a failover');
$cluster->eventually_is(1, 'SELECT count(*) ' . LOADER, 0, 'and no loader remains');
kill('CONT', $frozen);
done_testing();

# Restarts a standby with empty buffers, and optionally does something while it is stopped.
sub restart
{
	my ($id, $meanwhile) = @_;

	$cluster->query($cluster->wait_primary, 'CHECKPOINT');
	$cluster->wait_replayed;
	$cluster->stop($id);
	$meanwhile->() if $meanwhile;
	$cluster->start($id);
	$cluster->wait_stable;
	return;
}

# Freezes a standby's "pgraft prewarm" while its loader runs, and returns the pid.
sub freeze_worker
{
	my ($id) = @_;

	restart($id);
	$cluster->wait_until('the table is being loaded', sub { $cluster->ask($id, buffered('shrunk')) });
	my ($pid) = $cluster->output('pgrep', '-P', $cluster->postmaster($id), '-f', 'pgraft prewarm *$');
	chomp($pid);
	kill('STOP', $pid) or die "could not freeze process $pid: $!";
	return $pid;
}
