# Copyright (c) 2026, pgraft contributors

# Health names a standby whose postmaster hangs, and a primary that flaps.  History, page and
# metrics have the cause of a failover, and the timeouts in force.
# Runs alone: the failover timeout is 1 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, http => 1, timers => { election => '1s', failover => '1s', stall => '3s' }, conf => "wal_keep_size = 512MB\n");
my $row = q{SELECT concat_ws(' ', status, code, detail) FROM pgraft_health WHERE check_name = };

$cluster->expect_failovers(silent => 2);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby) = grep { $_ != $primary } $cluster->ids;
my ($postmaster) = slurp_file($cluster->node($standby)->data_dir . '/postmaster.pid') =~ /^(\d+)/;

kill('STOP', $postmaster) == 1 or die 'could not stop the postmaster';
eventually(sub { $cluster->ask($primary, "$row 'member progress'") }, qr/^warning postmaster_hangs node$standby has/, 'a hung postmaster of a standby is a warning');
kill('CONT', $postmaster);
eventually(sub { $cluster->ask($primary, "$row 'member progress'") }, qr/^ok/, 'the warning about a hung postmaster ends');

my $old = silence_primary();
like($cluster->query($primary, "$row 'flapping'"), qr/^ok One recent failover.* after 2\.0 s/, 'one failover does not count as flapping');
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);
silence_primary();
like($cluster->query($primary, "$row 'flapping'"), qr/^warning flapping .* after 4\.0 s.* after 12\.0 s/,
	'two failovers count as flapping, and health names the raised timeouts');
is($cluster->query($primary, 'SELECT strikes, failover_timeout, stall_timeout FROM pg_stat_pgraft_ha'), '2|4000|12000', 'the view has the timeouts in force');
is(join(' ', map { 0 + $cluster->metric($primary, "pgraft_$_") } qw(failover_strikes failover_timeout_seconds stall_timeout_seconds)),
	'2 4 12', 'the metrics have the timeouts in force');
is($cluster->query($primary, 'SELECT cause FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 'silent', 'the history has the cause of the failover');
is($cluster->metric($primary, 'pgraft_last_failover_info', 'cause="silent"'), 1, 'pgraft_last_failover_info has the cause of the failover');
like($cluster->http($primary, '/', head => "Accept: text/html\r\n")->{text}, qr/>the primary was silent</,
	'the status page has the cause of the failover');
done_testing();

# Returns the old primary, which is killed once it has been replaced.
sub silence_primary
{
	my $silent = $primary;

	$cluster->freeze_all($silent);
	$primary = $cluster->wait_primary(not => $silent);
	$cluster->kill_frozen($silent);
	return $silent;
}
