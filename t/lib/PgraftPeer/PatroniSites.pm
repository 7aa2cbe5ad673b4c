# PgraftPeer/PatroniSites.pm
#
# Patroni at two sites, for bench/sites: a cluster with an etcd of its own at each.  The one at west begins as
# a standby cluster.  The commands are the requests that "patronictl demote-cluster" and "promote-cluster" send.

package PgraftPeer::PatroniSites;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftPeer::Patroni';
use JSON::PP qw(decode_json encode_json);
use PgraftSystem qw(append);

use constant ETCD_PORT => PgraftPeer::Patroni::ETCD_PORT;

sub form
{
	my ($self) = @_;
	my $lab = $self->{lab} = PgraftCluster->new(
		area => $self->{area}, network => $self->{area}{network}, %$self{qw(name numbers sites)}, plain => 1, nodes => 6);

	$lab->{answer_seconds} = 10;
	for my $site (qw(east west))
	{
		my ($leader, @replicas) = $lab->members_at($site);
		my $etcd = $lab->address($leader) . ':' . ETCD_PORT;

		$lab->launch($leader, "$self->{area}{directory}/etcd", "--data-dir=$lab->{directory}/etcd-$site",
			"--listen-client-urls=http://$etcd", "--advertise-client-urls=http://$etcd");
		for my $id ($leader, @replicas)
		{
			my $configuration = $self->configuration($id, $etcd);

			$configuration->{bootstrap}{dcs}{standby_cluster} = $self->source('east') if $site eq 'west';
			append("$lab->{directory}/patroni$id.yml", encode_json($configuration));
		}
		$self->boot($leader);
		$self->wait_until("Patroni has a leader at $site", sub { $self->request($leader, GET => '/leader')->{success} && $lab->ask($leader, 'SELECT 1') });
		$lab->query($leader, 'CREATE ROLE client LOGIN; ' . PgraftPeer::TABLE) if $site eq 'east';
		$self->boot($_) for @replicas;
	}
	return;
}

# The first server of a site is its leader throughout.
sub leader_at { my ($self, $site) = @_; return ($self->{lab}->members_at($site))[0]; }

# Returns the section "standby_cluster" for a cluster that follows this site.
sub source
{
	my ($self, $site) = @_;
	my $node = $self->{lab}->node($self->leader_at($site));

	return { host => $node->{address}, port => $node->port };
}

# Returns the primary if it is at this site, and all other servers stream.
sub primary_at
{
	my ($self, $site, $other) = @_;

	return $self->states_at($site) eq 'leader running,quorum_standby streaming,quorum_standby streaming'
	  && $self->states_at($other) eq 'replica streaming,replica streaming,standby_leader streaming'
	  && $self->leader_at($site);
}

sub states_at
{
	my ($self, $site) = @_;
	my $answer = $self->request($self->leader_at($site), GET => '/cluster');

	return $answer->{success} ? join(',', sort map { "$_->{role} $_->{state}" } @{ decode_json($answer->{content})->{members} }) : '';
}

sub set_source
{
	my ($self, $site, $source) = @_;
	my $answer = $self->request($self->leader_at($site), PATCH => '/config', content => encode_json({ standby_cluster => $source }));

	die "Patroni did not change its configuration: $answer->{content}\n" if !$answer->{success};
	return;
}

sub switch_sites
{
	my ($self, $from, $to) = @_;

	$self->set_source($from, $self->source($to));
	$self->{lab}->wait_until("$from is a standby cluster", sub { $self->request($self->leader_at($from), GET => '/standby-leader')->{success} });
	return $self->take_over($to);
}

sub take_over { my ($self, $site) = @_; return $self->set_source($site, undef); }

1;
