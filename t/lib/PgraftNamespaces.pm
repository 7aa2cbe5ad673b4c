# PgraftNamespaces.pm
#
# A network of its own for tests and benchmarks: each server in a network
# namespace with an address of its own, all on one bridge, on which clients have
# an address, too.  Servers are cut off as a pulled cable or a bad switch would do
# it: nobody notices anything but silence.
#
# No privilege is needed where the kernel lets an unprivileged user make
# namespaces: the program runs itself again inside new user, network and mount
# namespaces (run_again), and everything goes away with its last process.

package PgraftNamespaces;

use strict;
use warnings FATAL => 'all';

use constant CLIENTS => 254;
use constant CLIENTS_MAC => '02:00:00:00:00:fe';

my @unshare = qw(unshare --user --map-current-user --keep-caps --net --mount --propagation slave);

# Why this machine cannot do it; undef when it can.  To be called by the user who
# will run the servers.
sub refusal
{
	local $ENV{PATH} = "$ENV{PATH}:/usr/sbin:/sbin";
	for my $program (qw(unshare nsenter ip iptables))
	{
		return "$program is not installed" if !grep { -x "$_/$program" } split /:/, $ENV{PATH};
	}
	my $trial = 'mount -t tmpfs tmpfs /run && ip netns add trial && '
	  . 'ip link add trial0 type veth peer name eth0 netns trial && '
	  . 'nsenter --net=/run/netns/trial iptables -w -A INPUT -s 10.77.0.1 -j DROP';
	my $said = `@unshare sh -c '$trial' 2>&1`;
	return $? == 0 ? undef : "this machine allows no user namespace with a network: $said";
}

# Does not return: perl runs with these arguments in the new namespaces.
sub run_again
{
	my (@arguments) = @_;

	exec(@unshare, $^X, @arguments) or die "could not run unshare: $!\n";
}

# The bridge, without servers.  Only after run_again().
sub new
{
	my ($class) = @_;
	my $self = bless { members => {} }, $class;

	$ENV{PATH} = "$ENV{PATH}:/usr/sbin:/sbin";
	run(qw(mount -t tmpfs tmpfs /run));
	run(qw(ip link set lo up));
	# without an address of its own, it would lose that of a port that is unplugged
	run(qw(ip link add bridge0 address), CLIENTS_MAC, qw(type bridge));
	run(qw(ip address add), address(CLIENTS) . '/24', qw(dev bridge0));
	run(qw(ip link set bridge0 up));
	# what a server that was taken off the bridge still sends
	run(qw(iptables -w -A INPUT -i member+ -j DROP));
	return $self;
}

sub run
{
	my @command = @_;

	system(@command) == 0 or die "failed: @command\n";
	return;
}

sub address { my ($number) = @_; return "10.77.0.$number"; }

# Creates the namespace for a server with that number (1 to 253), unless it exists.  $site is 1 for a
# server behind a PgraftLink.
sub add
{
	my ($self, $number, $site) = @_;

	return if $self->{members}{$number};
	$self->{members}{$number} = $site ? 'bridge1' : 'bridge0';
	run(qw(ip route add), address($number), qw(dev bridge1)) if $site;
	run('ip', 'netns', 'add', "member$number");
	run('ip', 'link', 'add', "member$number", 'type', 'veth', 'peer', 'name', 'eth0', 'netns', "member$number");
	run('ip', 'link', 'set', "member$number", 'master', $self->{members}{$number}, 'up');
	run(inside($number, qw(ip link set lo up)));
	run(inside($number, qw(ip address add), address($number) . '/24', qw(dev eth0)));
	run(inside($number, qw(ip link set eth0 up)));
	return;
}

# the command, to be run where that server lives
sub inside
{
	my ($number, @command) = @_;
	return ('nsenter', "--net=/run/netns/member$number", @command);
}

# Returns the pids of all processes that run where that server lives.
sub processes
{
	my ($number) = @_;
	my $place = 'net:[' . (stat "/run/netns/member$number")[1] . ']';

	opendir(my $all, '/proc') or die "could not read /proc: $!\n";
	return grep { /^\d+$/ && (readlink("/proc/$_/ns/net") // '') eq $place } readdir($all);
}

# Nobody hears the server any more, clients included, nor does it hear anybody.
sub unplug
{
	my ($self, $number) = @_;

	run('ip', 'link', 'set', "member$number", 'nomaster');
	return;
}

# Drops the packets that arrive at $to and match these options of iptables.  CLIENTS is a number, too.
sub drop
{
	my ($self, $to, @match) = @_;

	run($to == CLIENTS ? () : inside($to), qw(iptables -w -A INPUT), @match, qw(-j DROP));
	return;
}

# Returns the options for drop() that match what these numbers send.
sub sent_by
{
	my (@from) = @_;

	return ('-s', join(',', map { address($_) } @from));
}

# Nothing that the numbers @from send arrives at $to.
sub deafen
{
	my ($self, $to, @from) = @_;

	$self->drop($to, sent_by(@from)) if @from;
	return;
}

# $to answers each TCP packet of the numbers @from with a reset.
sub reject
{
	my ($self, $to, @from) = @_;

	run(inside($to), qw(iptables -w -A INPUT -p tcp), sent_by(@from), qw(-j REJECT --reject-with tcp-reset));
	return;
}

# Drops all packets to these servers, or ends that.  One process does it, so all change at once.
sub drop_all
{
	my ($self, $drops, @numbers) = @_;

	open(my $tc, '|-', qw(tc -batch -)) or die "could not run tc: $!\n";
	print $tc $drops ? "qdisc add dev member$_ root pfifo limit 0\n" : "qdisc del dev member$_ root\n" for @numbers;
	close($tc) or die "tc failed\n";
	return;
}

# What arrives at the server is heard again, and so is it by all.
sub heal
{
	my ($self, @numbers) = @_;

	for my $number (@numbers)
	{
		run('ip', 'link', 'set', "member$number", 'master', $self->{members}{$number});
		run(inside($number, qw(iptables -w -F INPUT)));
	}
	return;
}

# Returns shell commands that mount a directory on /tmp.  What is staged for the test may lie in the
# old /tmp, and so may the libraries of its original.  Both stay visible.
sub replace_tmp
{
	my ($directory) = @_;
	my $area = $ENV{PGRAFT_SOURCE} =~ s{/[^/]+$}{}r;
	my @below = map { m{^/tmp(/.*)} } $area, `pg_config --bindir` =~ m{^\Q$ENV{PGRAFT_STAGE}\E(/.*)/bin$};

	return join ' && ', (map { ("mkdir -p '$directory$_'", "mount --rbind '/tmp$_' '$directory$_'") } @below), "mount --rbind '$directory' /tmp";
}

1;
