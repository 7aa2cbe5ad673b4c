# Copyright (c) 2026, pgraft contributors

# A new member accepts its invitation, but its answer does not reach the leader in time.
# So the leader undoes the membership.  The supervisor must join again, and not start a removed member.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $directory = $PostgreSQL::Test::Utils::tmp_check;
my $sockets = PostgreSQL::Test::Utils::tempdir_short();
my $cluster = PgraftCluster->new(ctl => 1, network => 1, nodes => 0, later => [3], directory => $directory);

END
{
	local $? = 0;
	$cluster->shut_down if $cluster && $cluster->{owner} == $$;
}

add_machine($_) for 1, 2;
$cluster->{wanted} = 2;
$cluster->form;
$cluster->wait_stable(primary => 1);
$cluster->let_primary_lead;

add_machine(3);
my (undef, @options) = $cluster->prepare_member(3, 1);

# the server's part of a TLS handshake is one larger packet
$cluster->{network}->drop(1, qw(-p tcp --tcp-flags PSH PSH), $_, $cluster->port(3), qw(-m length --length 0:600),
	PgraftNamespaces::sent_by(3))
  for qw(--sport --dport);
$cluster->{run}{3} = $cluster->launch(3, 'pgraftctl', 'run', @options);
$cluster->wait_until('the first attempt fails', sub { $cluster->said(3) =~ /could not be reached/ });
like($cluster->said(3), qr/member 3 opened its log/, 'the server had accepted an invitation');

$cluster->heal;
$cluster->eventually_is(1, 'SELECT state FROM pgraft_ha_members() WHERE node_id = 3', 'streaming',
	'it becomes a member when the leader can reach it');
done_testing();

sub add_machine
{
	my ($id) = @_;

	$cluster->{nodes}{$id} = PgraftServer->at(data => "$directory/server$id", host => $sockets, port => free_port(), foreign => 1);
	return $cluster->connect_to_network($id, $cluster->node($id));
}
