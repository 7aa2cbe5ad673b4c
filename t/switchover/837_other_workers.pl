# Copyright (c) 2026, pgraft contributors

# The background workers of another extension after a crash restart.  Preloaded ones run again after a demotion, also
# if they had finished or not yet started.  Health names those that a session has started, or that a real crash has ended.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

use constant WORKERS => "SELECT string_agg(backend_type, ', ' ORDER BY backend_type) FROM pg_stat_activity WHERE backend_type LIKE 'test %'";
use constant LOST => "SELECT coalesce(string_agg(substring(detail FROM '\".*\"'), ''), 'none') FROM pgraft_health_findings() WHERE code = 'workers_lost'";

my $cluster = PgraftCluster->new(ha => 1, small => 1,
	conf => "dynamic_library_path = '\$libdir:$ENV{PGRAFT_PRELOAD}'\nshared_preload_libraries = 'pgraft, pgraft_workers'\n");
$cluster->expect_failovers(switchover => 4, crash => 2);
$cluster->form;
$cluster->query(1, "CREATE FUNCTION start_worker() RETURNS boolean LANGUAGE c AS 'pgraft_workers'");
$cluster->query(1, 'SELECT start_worker()');
$cluster->eventually_is(1, WORKERS, 'test job, test scheduler', 'the workers run on the first primary');

my $logged = -s $cluster->node(1)->logfile;
switch_to(2);
$cluster->eventually_logs(1, qr/the test extension is set up/, 'a worker that had finished runs again with the new shared memory', $logged);
is($cluster->query(1, LOST), 'none', 'a standby has no warning');
restart_recovery(1);
switch_to(1);
$cluster->eventually_is(1, WORKERS, 'test scheduler', 'the preloaded worker runs once, after a demotion and a restart of recovery');
is($cluster->query(1, LOST), '"test job"', 'health names the worker that a session had started');
$cluster->query(1, 'SELECT start_worker()');
is($cluster->query(1, LOST), 'none', 'the warning ends when that worker is started');

$cluster->eventually_is(1, WORKERS, 'test job, test scheduler', 'both workers run');
$cluster->query(1, 'SELECT pgraft_pause()');
kill('KILL', $cluster->query(1, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'test scheduler'"));
$cluster->eventually_logs(1, qr/terminated by signal 9.*reinitializing/s, 'the worker crashes the server', $logged);
$cluster->wait_stable(primary => 1);
$cluster->query(1, 'SELECT pgraft_resume()');
switch_to($_) for 2, 1;
like($cluster->query(1, LOST), qr/"test scheduler"/, 'a worker that has crashed the server is named, and is not started again');
done_testing();

sub switch_to
{
	my ($id) = @_;

	$cluster->query($id, "SELECT pgraft_switchover($id)");
	$cluster->wait_stable(primary => $id);
	return;
}

# A standby restarts its recovery when the primary gets more prepared transactions than it has memory for.
sub restart_recovery
{
	my ($id) = @_;
	my $offset = -s $cluster->node($id)->logfile;

	$cluster->query(2, 'SELECT pgraft_pause()');
	$cluster->node(2)->append_conf('postgresql.conf', 'max_prepared_transactions = 50');
	$cluster->stop(2, 'fast');
	$cluster->start(2);
	$cluster->wait_primary;
	$cluster->query(2, 'SELECT pgraft_resume()');
	$cluster->eventually_logs($id, qr/pgraft restarts the recovery.*reinitializing/s, 'the standby restarts its recovery', $offset);
	$cluster->wait_stable(primary => 2);
	return;
}
