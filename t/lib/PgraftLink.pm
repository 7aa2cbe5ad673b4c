# PgraftLink.pm
#
# A second site for PgraftNamespaces: another bridge, and a link to the first one that has a delay
# and can be throttled or cut.  The sites are numbered 0 and 1.  Clients reach both without the link.
#
#	bridge0 - link0 = wire0 - bench/link_delay.c - wire1 = link1 - bridge1

package PgraftLink;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use JSON::PP qw(decode_json);
use PgraftNamespaces;

use constant ORDINARY_RATE => 12_500_000;	# 100 Mbit/s

my @between = qw(nsenter --net=/run/netns/link);

sub run { my @command = @_; return PgraftNamespaces::run(@command); }

# Creates the bridge and the link.  $program is link_delay, and the round trip is in seconds.
sub new
{
	my ($class, $program, $round_trip) = @_;
	my $self = bless {}, $class;

	run(qw(ip link add bridge1 address), PgraftNamespaces::CLIENTS_MAC, qw(type bridge));
	run(qw(ip address add), PgraftNamespaces::address(PgraftNamespaces::CLIENTS) . '/32', qw(dev bridge1));
	run(qw(ip link set bridge1 up));
	run('sh', '-c', 'echo 1 >/proc/sys/net/ipv4/conf/all/arp_filter');
	run(qw(ip netns add link));
	for my $site (0, 1)
	{
		run(qw(ip link add), "link$site", qw(gso_max_segs 1 type veth peer name), "wire$site", qw(netns link));
		run(qw(ip link set), "link$site", 'master', "bridge$site", 'up');
		run(@between, qw(ip link set), "wire$site", 'up');
	}
	run(qw(iptables -w -A INPUT -i link+ -j DROP));

	# each process exits when its pipe is closed
	for my $from (0, 1)
	{
		open($self->{pipes}[$from], '|-', @between, $program, "wire$from", 'wire' . (1 - $from), $round_trip * 500)
		  or croak "could not run $program: $!";
	}
	return $self;
}

# Drops all packets in both directions, until heal() is called.
sub cut { return run(qw(ip link set link0 nomaster)); }
sub heal { return run(qw(ip link set link0 master bridge0)); }

# Limits each direction to a number of bytes per second.  undef removes the limit.
sub throttle
{
	my ($self, $rate) = @_;

	run(@between, qw(tc qdisc replace dev), "wire$_", 'root', $rate ? ('tbf', 'rate', "${rate}bps", qw(burst 4k latency 200ms)) : 'pfifo_fast')
	  for 0, 1;
	return;
}

# Returns how many bytes the link has carried to a site, with the headers of all protocols.
sub bytes_to
{
	my ($self, $site) = @_;

	open(my $ip, '-|', qw(ip -json -statistics link show), "link$site") or croak "could not run ip: $!";
	my $text = join '', <$ip>;
	close($ip) or croak 'ip failed';
	return decode_json($text)->[0]{stats64}{rx}{bytes};
}

1;
