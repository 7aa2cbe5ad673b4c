# Copyright (c) 2026, pgraft contributors

# A primary that stopped right after its promotion resumes its epoch.  Its first commit must wait until the
# cluster has recorded it.  Otherwise a restore that began during the stop could discard that commit.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2);
$cluster->expect_failovers(switchover => 1);
$cluster->form;
$cluster->pause_at(2, 'checkpoint');
$cluster->wait_stable;
$cluster->query(2, 'SELECT pgraft_switchover(2)');
$cluster->wait_paused('checkpoint', 2);
$cluster->query(2, 'CREATE TABLE orders (n int)');
my $epoch = $cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha');

$cluster->stop($_) for 1, 2;
$cluster->pause_at(2);
$cluster->start($_) for 2, 1;
$cluster->wait_until('the cluster is stable', sub { !$cluster->instability(2, 1) });
is($cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch, 'the primary resumes its epoch');

my $session = $cluster->session(2);
my $announcer = $cluster->worker_pid(2, 'pgraft ha');
signal_announcer('STOP');
$session->say('INSERT INTO orders VALUES (1)');
my $state = $cluster->wait_until('the commit waits or has ended', sub {
	$cluster->query(2, "SELECT state FROM pg_stat_activity WHERE query ~ '^INSERT' AND (state = 'idle' OR wait_event_type = 'Extension')");
});
is($state, 'active', 'the first commit waits for its announcement');
signal_announcer('CONT');
ok($session->heard(qr/^INSERT 0 1$/m, $cluster->{wait_seconds}), 'and is then acknowledged');

signal_announcer('STOP');
$session->say('INSERT INTO orders VALUES (2), (3)');
ok($session->heard(qr/^INSERT 0 2$/m, $cluster->{wait_seconds}), 'a later commit does not wait');
signal_announcer('CONT');
$session->end;
done_testing();

sub signal_announcer
{
	my ($signal) = @_;

	kill($signal, $announcer) or die "could not send SIG$signal to process $announcer: $!";
	return;
}
