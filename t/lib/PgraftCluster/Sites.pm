# PgraftCluster/Sites.pm
#
# Methods of PgraftCluster: two sites, and the link between them (PgraftLink).  The cluster needs the
# options network => 1 and sites, as in { east => [ 1, 2, 3 ], west => [ 4, 5 ] }.  The option
# round_trip is in seconds, and its default is 0.08.

package PgraftCluster::Sites;

use strict;
use warnings FATAL => 'all';

use PgraftLink;

sub members_at { my ($self, $site) = @_; return @{ $self->{sites}{$site} }; }

# Returns the name of a member's site, or '' if it has none.
sub site_of
{
	my ($self, $id) = @_;
	my ($site) = grep { grep { $_ == $id } $self->members_at($_) } keys %{ $self->{sites} || {} };

	return $site // '';
}

# Returns the number of the bridge for a site, and creates the link if that is needed.
sub bridge_of
{
	my ($self, $site) = @_;

	return 0 if $site eq $self->site_of(1);
	$self->{network}{link} ||= PgraftLink->new($self->built('bench/link_delay'), $self->{round_trip} // 0.08);
	return 1;
}

# Sets pgraft.site and pgraft.standby_sites on all members, and waits until the primary knows the sites.
sub enable_standby_sites
{
	my ($self) = @_;

	for my $id ($self->ids)
	{
		$self->query($id, $_)
		  for "ALTER SYSTEM SET pgraft.site = '" . $self->site_of($id) . "'", 'ALTER SYSTEM SET pgraft.standby_sites = on', 'SELECT pg_reload_conf()';
	}
	$self->{standby_sites} = 1;
	$self->wait_until(
		'each member has announced its site',
		sub { $self->ask($self->wait_primary, "SELECT bool_and(coalesce(tags, '') LIKE '%site=%') FROM pg_stat_pgraft_ha_members") eq 't' });
	return;
}

# Returns those of @ids for which the commits of $primary can wait.
sub near_members
{
	my ($self, $primary, @ids) = @_;

	return grep { !$self->{standby_sites} || $self->site_of($_) eq $self->site_of($primary) } @ids;
}

# Waits until one of these members of a standby site streams from the primary, and the others from that one.
# Returns the relay, and then the others.
sub wait_relay
{
	my ($self, @ids) = @_;
	my $streaming = sub {
		my $names = $self->ask($_[0], "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'") // '';
		return grep { $names =~ /^node$_$/m } @ids;
	};
	my $relay = $self->wait_until(
		"one of the servers (@ids) is the relay of the others",
		sub {
			my @direct = $streaming->($self->wait_primary);
			return @direct == 1 && $streaming->($direct[0]) == @ids - 1 ? $direct[0] : 0;
		});

	return ($relay, grep { $_ != $relay } @ids);
}

sub cut_link { my ($self) = @_; return $self->{network}{link}->cut; }
sub heal_link { my ($self) = @_; return $self->{network}{link}->heal; }

# Limits the link to a number of bytes per second.  undef removes the limit.
sub throttle_link { my ($self, $rate) = @_; return $self->{network}{link}->throttle($rate); }

# Returns how many bytes the link has carried to a site.
sub link_bytes { my ($self, $site) = @_; return $self->{network}{link}->bytes_to($self->bridge_of($site)); }

1;
