# Copyright (c) 2026, pgraft contributors

# A successor serves only after the old primary's lease has ended, also if the epoch begins at once: for a
# firewall that rejects connections, for a forced failover, and for the removal of the primary.  A primary
# whose server ends says so, and its successor does not wait.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

use constant LEASE_SECONDS => 5;

my $cluster = PgraftCluster->new(ha => 1, timers => { election => 2 * LEASE_SECONDS . 's' }, network => 1, nodes => 3);
$cluster->expect_failovers(crash => 4, operator => 1);
$cluster->form;

end_server('kill -9 of the postmaster', sub { $cluster->kill9(@_) });
end_server('a fast shutdown', sub { $cluster->node(@_)->stop });
depose('a firewall that rejects', sub { $cluster->reject(@_) });
depose(
	'a forced failover',
	sub {
		my ($old, @others) = @_;

		$cluster->cut($old, @others);
		$cluster->query($others[0], "SELECT pgraft_failover($others[0], true)");
	});
depose(
	'the removal of the primary',
	sub {
		my ($old, @others) = @_;

		$cluster->cut($old, @others);
		$cluster->query($others[0], "SET pgraft.force_removal = on; SELECT pgraft_remove_node($old)");
	});
done_testing();

sub end_server
{
	my ($what, $end) = @_;
	my $old = $cluster->wait_stable(repair => 1);
	my $began = time();

	$end->($old);
	$cluster->wait_primary(not => $old);
	cmp_ok(time() - $began, '<', LEASE_SECONDS - 0.5, "$what: the successor serves before the lease would have expired");
	$cluster->start($old);
	return;
}

# The primary follows, so that the others need no election.
sub depose
{
	my ($what, $depose) = @_;

	$cluster->heal;
	my $old = $cluster->wait_stable(repair => 1);
	my @others = grep { $_ != $old } $cluster->ids;
	my $session = $cluster->session($old);
	my $accepts_writes = sub {
		$session->say('SELECT accepts_writes FROM pg_stat_pgraft_ha');
		return $session->heard(qr/^[tf]$/m, 20) && $session->{out} =~ /^t$/m;
	};

	$cluster->query($old, "SELECT pgraft_transfer_leadership($others[0])");
	$cluster->wait_until("$what: the old primary has a lease", $accepts_writes);
	$depose->($old, @others);
	$cluster->wait_primary(not => $old);
	$accepts_writes->();
	like($session->{out}, qr/^f$/m, "$what: the old primary is fenced when its successor serves");
	$session->end;
	return;
}
