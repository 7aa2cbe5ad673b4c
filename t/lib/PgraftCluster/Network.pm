# PgraftCluster/Network.pm
#
# Methods of PgraftCluster: servers that each have a network namespace (PgraftNamespaces), and cuts
# between them.  A cut drops the packets at the receiver, so the sender only notices that nobody
# answers.  No cut affects the servers' Unix sockets.

package PgraftCluster::Network;

use strict;
use warnings FATAL => 'all';

use PgraftNamespaces;

use constant MEMBERS_PORT => 7001;

# Servers without pgraft can share a network with a cluster.
use constant PLAIN_NUMBERS => 100;

# Returns the last part of a server's address.
sub number { my ($self, $id) = @_; return $id + ($self->{numbers} // ($self->{plain} ? PLAIN_NUMBERS : 0)); }

sub address
{
	my ($self, $id) = @_;

	return $self->{network} ? PgraftNamespaces::address($self->number($id)) : '127.0.0.1';
}

sub connect_to_network
{
	my ($self, $id, $node) = @_;

	$self->{network}->add($self->number($id), $self->bridge_of($self->site_of($id)));
	$node->{address} = $self->address($id);
	$self->{ports}{$id} = MEMBERS_PORT;
	return;
}

# Nothing that @from send arrives at $to any more.
sub deafen
{
	my ($self, $to, @from) = @_;

	return $self->{network}->deafen($self->number($to), map { $self->number($_) } @from);
}

# A firewall on $to resets the connections of @from, and refuses new ones.
sub reject
{
	my ($self, $to, @from) = @_;

	return $self->{network}->reject($self->number($to), map { $self->number($_) } @from);
}

# Of what @from send to $to, only what belongs to the consensus is lost.
sub deafen_consensus
{
	my ($self, $to, @from) = @_;

	$self->{network}->drop($to, '-p', 'tcp', $_, MEMBERS_PORT, PgraftNamespaces::sent_by(@from)) for qw(--dport --sport);
	return;
}

# Cuts a server off from the members @from, both ways.  Without any, it is cut off from clients, too.
sub cut
{
	my ($self, $id, @from) = @_;

	return $self->{network}->unplug($self->number($id)) if !@from;
	$self->deafen($_, $id) for @from;
	return $self->deafen($id, @from);
}

# No replication and no probe passes between this server and the other members.
sub block_postgres_port
{
	my ($self, $id) = @_;
	my @others = grep { $_ != $id } $self->ids;
	my $block = sub {
		my ($to, @from) = @_;
		$self->{network}->drop($to, qw(-p tcp --dport), $self->node($to)->port, PgraftNamespaces::sent_by(@from));
	};

	$block->($id, @others);
	$block->($_, $id) for @others;
	return;
}

# Nobody of one group hears anybody of another; who is in none hears all.
sub split_into
{
	my ($self, @groups) = @_;

	for my $i (0 .. $#groups)
	{
		my @others = map { @{ $groups[$_] } } grep { $_ != $i } 0 .. $#groups;
		$self->deafen($_, @others) for @{ $groups[$i] };
	}
	return;
}

# Only neighbours of the list hear each other; $ring: also the first and the last.
sub chain
{
	my ($self, $ring, @ids) = @_;

	for my $i (0 .. $#ids)
	{
		my @near = grep { $_ >= 0 && $_ <= $#ids } $i - 1, $i + 1;
		@near = map { $_ % @ids } $i - 1, $i + 1 if $ring;
		$self->deafen($ids[$i], map { $ids[$_] } grep { my $j = $_; $j != $i && !grep { $_ == $j } @near } 0 .. $#ids);
	}
	return;
}

# Each packet is lost with this probability, everywhere.
sub lose
{
	my ($self, $probability) = @_;

	$self->{network}->drop($_, qw(-m statistic --mode random --probability), $probability) for $self->ids;
	return;
}

# Ends all cuts.
sub heal { my ($self) = @_; return $self->{network}->heal(map { $self->number($_) } $self->ids); }

1;
