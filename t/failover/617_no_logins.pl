# Copyright (c) 2026, pgraft contributors

# A primary that cannot start sessions is replaced, but only by a standby that can.  The probe
# logs its failure once.  A primary whose logging collector hangs is replaced, too.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(no_sessions => 1, log_blocked => 1);
$cluster->form;
$cluster->wait_stable(primary => 1);
$cluster->node(3)->append_conf('postgresql.conf', "logging_collector = on\nlog_directory = '" . $cluster->tempdir . "'\n");
$cluster->stop(3, 'fast');
$cluster->start_node(3);
$cluster->wait_stable(primary => 1);
$cluster->set_timers(stall => '5s');

my $observer = $cluster->session(2);
$observer->say('SELECT 6 * 7');
$observer->heard(qr/^42$/m, $cluster->{wait_seconds}) or die 'the session does not start';

preload($_, 'missing') for 2, 3;
wait_locked_out(2, 3);
preload(1, 'missing');
wait_locked_out(1, 2, 3);

preload(3, '');
is($cluster->wait_primary(not => 1), 3, 'the standby that can start sessions takes over');
is($cluster->query(3, 'SELECT epoch, cause, duration >= 5000 FROM pgraft_history ORDER BY epoch DESC LIMIT 1'),
	'2|no_sessions|t', 'the history has the cause and the wait');
is($cluster->query(3, 'SELECT strikes FROM pg_stat_pgraft_ha'), 1, 'the failover counts as a backoff step');
is_deeply(
	[ sort $cluster->node(2)->log_content =~ /(session probe.*|library "missing" is not installed)/g ],
	[ 'library "missing" is not installed', 'session probe failed: library "missing" is not installed.' ],
	'all failed probes of a member make one entry in its log for its fitness, and one for its sessions');
$observer->end;
preload($_, '') for 1, 2;
$cluster->set_timers(stall => 'never');
$cluster->wait_stable(repair => 1);
$cluster->eventually_is(3, "SELECT status FROM pgraft_health WHERE check_name = 'member progress'", 'ok', 'the warnings about sessions end');

$cluster->set_timers(stall => '4s');
my $talker = $cluster->session(3);
$cluster->suspend(3, $cluster->worker_pid(3, 'logger'));
$talker->say(q{DO 'BEGIN RAISE LOG ''%'', repeat(''x'', 2000000); END'});
my $next = $cluster->wait_primary(not => 3);
is($cluster->query($next, 'SELECT cause FROM pgraft_history WHERE epoch = 3'), 'log_blocked', 'a primary whose log is blocked is replaced');
$cluster->thaw(3);
$talker->end;
$cluster->eventually_is(3, q{SELECT set_config('pgraft.recent_messages', 'on', true) ~ 'epoch 3, sealing'}, 't',
	'the messages for a report include those that the blocked log has lost');
done_testing();

sub preload
{
	my ($id, $library) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', "session_preload_libraries = '$library'\n");
	$cluster->node($id)->reload;
	return;
}

# Waits until health names just these members.
sub wait_locked_out
{
	my @ids = @_;
	my $named = join('.*', map { "node$_\\D" } @ids);

	$observer->say("DO 'BEGIN WHILE NOT EXISTS (SELECT FROM pgraft_health WHERE code = ''no_sessions'' AND detail ~ ''$named'') "
		  . "LOOP PERFORM pg_sleep(0.1); END LOOP; END'");
	$observer->say("SELECT 'named @ids'");
	ok($observer->heard(qr/^named @ids$/m, $cluster->{wait_seconds}), "health names the members that cannot start sessions: @ids")
	  or die 'the observer is still waiting';
	return;
}
