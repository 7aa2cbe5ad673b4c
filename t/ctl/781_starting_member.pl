# Copyright (c) 2026, pgraft contributors

# A server accepts sessions before it has read its consensus log.  Commands wait for that, and draw no
# conclusion from the empty views.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, disk_faults => 1);
$cluster->form;
my $node = $cluster->node(3);
my @login = ('-d', $node->connstr('postgres'));

$cluster->stop(3);
$cluster->disk(3, stall => 1);
$cluster->start(3);
$cluster->eventually_is(3, 'SELECT pgraft_get_worker_state()', 'starting', 'the disk keeps the worker from starting');

for my $command (['promote'], [ 'demote', '--source', 'host=127.0.0.1 port=' . $node->port ])
{
	command_checks_all([ 'pgraftctl', @$command, '--yes', '--timeout', 1, @login ],
		1, [qr/\A\z/], [qr/gave up waiting for this member to reach its cluster/], "$command->[0] does not guess the cluster's phase");
}

my $switchover = IPC::Run::start([ 'pgraftctl', 'switchover', 'node9', '--yes', @login ], '>&', \my $said);
$cluster->eventually_is(3, "SELECT count(*) FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND query ~ 'worker_state.. NOT IN'",
	1, 'a command that names a member waits');
$cluster->disk(3, stall => 0);
$switchover->finish;
like($said, qr/The members are: 1 .*, 2 .*, 3 /, 'it then knows the members');
command_like([ 'pgraftctl', 'promote', @login ], qr/Nothing to do/, 'promote knows the phase');
done_testing();
