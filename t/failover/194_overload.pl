# Copyright (c) 2026, pgraft contributors

# Overload moves no primary: all its connection slots are in use, or its consensus worker gets no
# processor while its standbys still hear from it.  Each lasts for longer than its timeout.
# Runs alone: the failover and stall timeouts are 2 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, timers => { election => '1s', failover => '2s', stall => '2s' }, conf => "max_connections = 8\n");
my $worker;

END { kill('CONT', $worker) if $worker; }

$cluster->form;
$cluster->let_primary_lead;
my $client = $cluster->session(1);
my @idle;

while (($cluster->try_query(1, 'SELECT 1'))[0])
{
	push @idle, eval { $cluster->session(1) } // last;
}
like(($cluster->try_query(1, 'SELECT 1'))[2], qr/too many clients/, 'all connection slots are in use');
outlast_timeout('full connection slots', sub { });
$_->end for @idle;

$cluster->set_timers(stall => 'never');
$worker = $cluster->worker_pid(1);
kill('STOP', $worker) == 1 or die "could not stop the worker: $!";
outlast_timeout('a starved worker', sub { kill('CONT', $worker); undef $worker; });
$client->end;
done_testing();

# The client's transaction is open for one and a half timeouts.
sub outlast_timeout
{
	my ($what, $relieve) = @_;

	$client->say("BEGIN; INSERT INTO writes SELECT '$what', 1 FROM pg_sleep(3.2)");
	$client->heard(qr/^INSERT|ERROR|LOST/m, 60) or die "no answer: $client->{out}";
	$relieve->();
	$client->say('COMMIT');
	ok($client->heard(qr/^COMMIT$/m, 30), "$what: an open transaction commits");
	is($cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha'), 1, "$what: the primary stays");
	return;
}
