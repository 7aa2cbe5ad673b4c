# Copyright (c) 2026, pgraft contributors

# The host name of each PostgreSQL server has two addresses, and the consensus uses neither name.  When only
# PostgreSQL's port is silent at one address, replication and pgraftctl go to the other.  No timeout of
# PostgreSQL helps here.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;

use PgraftCluster;
use PgraftNamespaces;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

use constant RECEIVER => q{SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'};

# pg_basebackup would wait so long for a silent address.
use constant CONNECT_SECONDS => 30;

package TwoAddresses    ## no critic (RequireFilenameMatchesPackage)
{
	use parent -norequire, 'PgraftCluster';

	sub configure
	{
		my ($self, $id) = @_;

		PgraftNamespaces::run(PgraftNamespaces::inside($id, qw(ip address add), PgraftNamespaces::address(10 + $id) . '/24', qw(dev eth0)));
		return $self->SUPER::configure($id,
			"pgraft.postgres_address = 'db$id.test'\nlisten_addresses = '*'\nwal_receiver_timeout = 0\nwal_sender_timeout = 0\n");
	}
}

my $hosts = PostgreSQL::Test::Utils::tempdir() . '/hosts';
append_to_file($hosts, join('', "127.0.0.1 localhost\n", map { PgraftNamespaces::address($_) . sprintf(" db%d.test\n", $_ % 10) } 1 .. 3, 11 .. 13));
PgraftNamespaces::run(qw(mount --bind), $hosts, '/etc/hosts');

my $cluster = TwoAddresses->new(ha => 1, small => 1, nodes => 3, network => 1);
$cluster->form;
my $port = $cluster->node(1)->port;
my %receiver = map { $_ => $cluster->query($_, RECEIVER) } 2, 3;

# The resolver sorts the addresses by their likeness to the caller's, so all standbys begin with this one.
my ($first, $second) = map { PgraftNamespaces::address($_) } 1, 11;

drop($first, '--syn', PgraftNamespaces::sent_by(3));
drop($first, PgraftNamespaces::sent_by(2));
follows(2, $second, 'a standby leaves the address whose port is silent');
is($cluster->query(3, RECEIVER), $receiver{3}, 'a stream that works stays, although probes of its address fail');

$cluster->stop(3);
my $began = time();
$cluster->run($cluster->at(3), qw(pgraftctl rejoin --yes --force -D), $cluster->node(3)->data_dir, '--from', "host=db1.test port=$port");
cmp_ok(time() - $began, '<', CONNECT_SECONDS, 'a clone does not wait for the silent address');
follows(3, $second, 'a new walreceiver uses the address that answers');

$cluster->heal;
drop($second);
follows($_, $first, "standby $_ returns when the other address is silent") for 2, 3;
done_testing();

# Drops the packets for the primary's PostgreSQL port at one address.
sub drop
{
	my ($address, @match) = @_;

	return $cluster->{network}->drop(1, '-d', $address, qw(-p tcp --dport), $port, @match);
}

# Waits until a standby streams from that address, and has confirmed new WAL.
sub follows
{
	my ($id, $address, $name) = @_;
	my $since = time();
	my $lsn = $cluster->query(1, q{SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'test', '')});

	$cluster->wait_ok($name, sub {
		$cluster->ask(1, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$id' AND flush_lsn >= '$lsn'") eq '1'
		  && $cluster->ask($id, "SELECT count(*) FROM pg_stat_wal_receiver WHERE conninfo LIKE '%hostaddr=$address %'") eq '1';
	});
	note(sprintf('that took %.1f s', time() - $since));
	return;
}
