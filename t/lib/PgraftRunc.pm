# PgraftRunc.pm
#
# Runs containers of one image with runc.  Each has an overlay of the image, and an address on a bridge.
# A shared file /etc/hosts stands in for the name server.
#
# The process must be root, in network and mount namespaces of its own.  All files are in memory.

package PgraftRunc;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use PgraftCommands;
use Cwd qw(abs_path);
use File::Path qw(make_path);
use JSON::PP qw(decode_json encode_json);
use PgraftNamespaces;
use PgraftSystem qw(append exit_code slurp spawn);
use POSIX ();

use constant AREA => '/run/containers-test';

# $bundle is the image, as umoci unpacks it.
sub new
{
	my ($class, $bundle) = @_;
	my $self = bless {
		bundle => abs_path($bundle), network => PgraftNamespaces->new, prefix => 'pgraft-test-' . int(rand(1e9)),
		hosts => {}, running => {}, addresses => 0, starts => 0 }, $class;

	make_path(AREA);
	append(AREA . '/resolv.conf', "nameserver 127.0.0.1\n");
	append(AREA . '/hosts', '');
	$self->write_hosts;
	return $self;
}

sub image { my ($self) = @_; return decode_json(slurp("$self->{bundle}/config.json")); }

# Gives a host an address that was never used.  The first of its names is the canonical one.
sub connect_host
{
	my ($self, $host, @names) = @_;

	$self->{hosts}{$host} = { number => ++$self->{addresses}, names => \@names };
	$self->{network}->add($self->{addresses});
	$self->write_hosts;
	return;
}

sub disconnect_host
{
	my ($self, $host) = @_;

	$self->{network}->unplug(delete($self->{hosts}{$host})->{number});
	$self->write_hosts;
	return;
}

sub address { my ($self, $host) = @_; return PgraftNamespaces::address($self->{hosts}{$host}{number}); }

# The file is mounted and in use, so it is neither replaced nor truncated.
sub write_hosts
{
	my ($self) = @_;
	my $text = join '', "127.0.0.1 localhost\n",
	  map { $self->address($_) . " @{ $self->{hosts}{$_}{names} }\n" } sort keys %{ $self->{hosts} };

	open(my $out, '+<', AREA . '/hosts') or croak "could not open the hosts file: $!";
	syswrite($out, $text . "\n" x (4000 - length $text));
	close($out);
	return;
}

# Starts the container of a connected host.  What is not given is as in the image: command, environment (a
# hash), mounts (each [source, target, read-only]), uid, gid, groups, and the flags read_only,
# no_new_privileges, no_capabilities and seccomp.
sub start
{
	my ($self, $host, %wanted) = @_;
	my $directory = AREA . '/start' . ++$self->{starts};
	my $id = "$self->{prefix}-$self->{starts}";

	make_path(map { "$directory/$_" } qw(rootfs upper work));
	must(qw(mount -t overlay overlay -o),
		"lowerdir=$self->{bundle}/rootfs,upperdir=$directory/upper,workdir=$directory/work", "$directory/rootfs");
	append("$directory/config.json", encode_json($self->configuration($host, %wanted)));
	$self->{logs}{$host} = "$directory/log";
	$self->{running}{$host} = { id => $id, pid => spawn("$directory/log", qw(runc run --bundle), $directory, $id) };

	# a short command may be over by then
	wait_until("the container of $host has started",
		sub { $self->has_exited($host) || (attempt(qw(runc state), $id))[1] =~ /"status": "running"/ });
	return;
}

sub configuration
{
	my ($self, $host, %wanted) = @_;
	my $config = $self->image;
	my $process = $config->{process};
	my %environment = ((map { split /=/, $_, 2 } @{ $process->{env} }), %{ $wanted{environment} // {} });
	my @mounts = (@{ $wanted{mounts} // [] }, map { [ AREA . "/$_", "/etc/$_", 1 ] } qw(hosts resolv.conf));
	my %is_mounted = map { $_->[1] => 1 } @mounts;

	$config->{hostname} = $host;
	$config->{root} = { path => 'rootfs', readonly => truth($wanted{read_only}) };
	$config->{mounts} = [
		grep({ !$is_mounted{ $_->{destination} } } @{ $config->{mounts} }),
		map { { type => 'bind', source => $_->[0], destination => $_->[1], options => [ 'rbind', $_->[2] ? 'ro' : 'rw' ] } } @mounts ];
	$_->{path} = "/run/netns/member$self->{hosts}{$host}{number}" for grep { $_->{type} eq 'network' } @{ $config->{linux}{namespaces} };
	$config->{linux}{seccomp} = seccomp_profile() if $wanted{seccomp};

	$process->{terminal} = truth(0);
	$process->{args} = $wanted{command} // $process->{args};
	$process->{env} = [ map { "$_=$environment{$_}" } sort keys %environment ];
	$process->{user} = { uid => $wanted{uid} // $process->{user}{uid}, gid => $wanted{gid} // $process->{user}{gid},
		additionalGids => $wanted{groups} // [] };
	$process->{noNewPrivileges} = truth($wanted{no_new_privileges});
	$process->{capabilities} = { bounding => $wanted{no_capabilities} ? [] : $process->{capabilities}{bounding} };
	delete $process->{rlimits};
	return $config;
}

sub truth { my ($value) = @_; return $value ? JSON::PP::true : JSON::PP::false; }

# Returns the default profile of Podman and CRI-O, for a process without capabilities.
sub seccomp_profile
{
	my $profile = decode_json(slurp('/usr/share/containers/seccomp.json'));
	my $machine = must(qw(dpkg --print-architecture));

	$profile->{syscalls} = [
		grep { !$_->{includes}{caps} && grep { $_ eq $machine } @{ $_->{includes}{arches} // [$machine] } } @{ $profile->{syscalls} } ];
	return $profile;
}

sub has_exited
{
	my ($self, $host) = @_;
	my $container = $self->{running}{$host};

	$container->{status} //= $? if waitpid($container->{pid}, POSIX::WNOHANG()) > 0;
	return defined $container->{status};
}

# Sends the signal, if there is one, and returns the exit code of the container.
sub stop
{
	my ($self, $host, $signal) = @_;

	attempt(qw(runc kill), $self->{running}{$host}{id}, $signal) if defined $signal;
	wait_until("the container of $host has exited", sub { $self->has_exited($host) });
	return exit_code(delete($self->{running}{$host})->{status});
}

sub running { my ($self) = @_; my @hosts = sort keys %{ $self->{running} }; return @hosts; }

# Returns the words that run a command in a container, for attempt() and must().
sub inside
{
	my ($self, $host, @command) = @_;

	return (qw(runc exec), $self->{running}{$host}{id}, @command);
}

# Returns the log of a host's last container.
sub said { my ($self, $host) = @_; return slurp($self->{logs}{$host}); }

1;
