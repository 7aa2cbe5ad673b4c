# PgraftProduction.pm
#
# The cluster of docs/deploy/production.md in network namespaces, without systemd: three members with TLS, each
# with a proxy and keepalived.  Their command line and configuration come from deploy/apply.  The pool mode
# and the application's connection string come from the page, unless POOL_MODE overrides the mode.

package PgraftProduction;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use PgraftCluster;
use PgraftNamespaces;
use PgraftProxy;
use PgraftSystem qw(append slurp spawn);
use Time::HiRes qw(time);

use constant PASSWORD => 'change-me';
use constant ROLE => "CREATE ROLE shop LOGIN PASSWORD '" . PASSWORD . "'";

my @setups;

# Returns a running setup.  The options are those of PgraftCluster, with area and network, and also proxy_options,
# more words for each proxy, advert_interval, as in a cluster file, and templates, instead of deploy/apply.
# The option numbers also shifts the virtual IP.
# {cluster} is the PgraftCluster, and {login} has the parameters for libpq.
sub new
{
	my ($class, %options) = @_;
	my $cluster = PgraftCluster->new(%options, ctl => 1, prepare => join('; ', PgraftProxy::ROLE, ROLE, $options{prepare} // ()));
	my $self = bless { cluster => $cluster, secrets => "$cluster->{directory}/proxy", owner => $$ }, $class;
	my $page = slurp($cluster->source('docs/deploy/production.md'));
	my ($string) = $page =~ /^(host=.*)$/m or croak 'the production page has no connection string';

	push @setups, $self;
	$self->{mode} = $ENV{POOL_MODE} // ($page =~ /^proxy\.pool_mode = '?(\w+)/m)[0] // 'session';
	$self->{login} = { $string =~ /(\w+)=(\S+)/g, password => PASSWORD, sslrootcert => "$cluster->{directory}/front/ca.crt" };
	$self->{login}{host} =~ s/(\d+)$/$cluster->number($1)/e;
	$self->{templates} = $options{templates} // $cluster->source('deploy/apply');
	$self->{proxy_options} = join(' ', '', '--pool-mode', $self->{mode}, $options{templates} ? () : ('--virtual-ip', $self->{login}{host}), @{ $options{proxy_options} // [] });
	$cluster->form;
	$self->ctl('hba', 'add', 'hostssl all shop,pgraft_proxy 10.77.0.0/24 scram-sha-256');
	$self->write_files($options{advert_interval} // 0.5);
	$self->start_services($_) for $cluster->ids;
	$self->wait_ready;
	return $self;
}

# Runs a command of pgraftctl on the primary of the stable cluster.
sub ctl
{
	my ($self, @words) = @_;
	my $cluster = $self->{cluster};

	return $cluster->run("$cluster->{bindir}/pgraftctl", @words, '--yes', '-d', $cluster->connection($cluster->wait_stable(repair => 1)));
}

# Returns the application's connection string, with these parameters changed.
sub connection
{
	my ($self, %changes) = @_;
	my %login = (%{ $self->{login} }, %changes);

	return join ' ', map { "$_=$login{$_}" } sort keys %login;
}

# Returns a file of deploy/apply with its placeholders filled in.
sub template
{
	my ($self, $name, %values) = @_;

	return slurp("$self->{templates}/$name") =~ s{\{(\w+)\}}{$values{$1} // croak "$name needs a value for $1"}ger;
}

# Writes the proxies' secrets and keepalived's configuration.
sub write_files
{
	my ($self, $advert_interval) = @_;
	my $cluster = $self->{cluster};
	my $directory = $cluster->{directory};
	my $keepalived = $self->template('keepalived.conf',
		advert_interval => $advert_interval, interface => 'eth0', router_id => $cluster->number(100), virtual_ip => "$self->{login}{host}/24");

	$cluster->run("$cluster->{bindir}/pgraftctl", 'tls', "$directory/front", "front=$self->{login}{host}");
	append("$directory/password", PgraftProxy::PASSWORD);
	$cluster->run(qw(install -D -m 600 -t), $self->{secrets}, map { "$directory/$_" } qw(password tls/ca.crt front/front.crt front/front.key));

	# a user namespace has no second user who could run the check
	$keepalived =~ s/^ *(?:enable_script_security|(?:script_)?user .*)\n//mg;
	$keepalived =~ s{/usr/share/pgraft/apply}{$self->{templates}}g;
	append("$directory/keepalived$_.conf", $keepalived =~ s{/run/pgraft-proxy}{$directory/tracked$_/proxy}gr) for $cluster->ids;
	$self->{tracks_files} = $keepalived =~ /^track_file/m;
	return;
}

# Starts the proxy and keepalived of a machine.
sub start_services
{
	my ($self, $id) = @_;
	my $cluster = $self->{cluster};
	my $directory = $cluster->{directory};
	my $members = join ',', map { $cluster->address($_) . ':' . $cluster->node($_)->port } $cluster->ids;
	my $unit = $self->template('proxy-unit.conf', name => "node$id", proxy_options => $self->{proxy_options});
	my ($command) = ($unit =~ s/\\\n//gr) =~ /^ExecStart=(pgraftctl .*)/m;

	# if setgroups() fails, as in a user namespace, keepalived passes its checks without running them
	my $groups = $cluster->built('preload/pgraft_groups.so');

	$command =~ s{%S/pgraft-proxy}{$directory/proxy$id};
	$command =~ s{/etc/pgraft/apply/proxy}{$self->{secrets}}g;
	$command =~ s{\$MEMBERS}{$members};
	unlink("$directory/keepalived$id.log");
	$cluster->run('sh', '-ec', 'rm -rf "$0"; mkdir "$0"', "$directory/tracked$id");
	$self->{services}{$id} = [
		spawn("$directory/proxy$id.log", $cluster->at($id), split ' ', "$cluster->{bindir}/$command"),
		spawn("$directory/keepalived$id.log", $cluster->at($id), 'env', "LD_PRELOAD=$groups", qw(no_proxy=* keepalived --dont-fork --log-console --no-syslog --vrrp),
			'--use-file', "$directory/keepalived$id.conf", '--pid', "$directory/keepalived$id.pid",
			map { ("--${_}_pid", "$directory/$_$id.pid") } qw(vrrp bfd checkers))
	];
	return;
}

# Returns the ids of the machines that have the virtual IP.
sub holders
{
	my ($self) = @_;

	return grep { slurp("/proc/$self->{services}{$_}[0]/net/fib_trie") =~ / \Q$self->{login}{host}\E$/m } keys %{ $self->{services} };
}

# Waits until one machine has the virtual IP and each other one could take it.  Returns the id of that machine.
sub wait_ready
{
	my ($self) = @_;
	my $cluster = $self->{cluster};

	for my $id ($cluster->ids)
	{
		$cluster->wait_until("machine $id passes its checks", sub { $self->passes_checks($id) });
	}
	return $cluster->wait_until('one machine has the virtual IP', sub { my @ids = $self->holders; @ids == 1 && $ids[0] });
}

# Returns whether keepalived knows that the proxy is ready.  Up to release 1.5, each check was a script.
sub passes_checks
{
	my ($self, $id) = @_;
	my $directory = $self->{cluster}{directory};
	my $prefix = "$directory/tracked$id/proxy";
	my %last = slurp("$directory/keepalived$id.log") =~ /VRRP_Script\((\w+)\) (\w+)/g;

	return -e "$prefix.failures" && slurp("$prefix.down") . slurp("$prefix.refused") eq "0\n0\n" if $self->{tracks_files};
	return 2 == grep { $_ eq 'succeeded' } values %last;
}

# Moves the primary to the machine with the virtual IP, and returns its id.
sub move_primary_to_virtual_ip
{
	my ($self) = @_;
	my $cluster = $self->{cluster};
	my $id = $self->wait_ready;

	$cluster->query($id, "SELECT pgraft_switchover($id)") if $cluster->wait_stable(repair => 1) != $id;
	$cluster->wait_stable(repair => 1, primary => $id);
	$cluster->let_primary_lead;
	return $id;
}

# Cuts a machine off and kills its processes, as a loss of power does.  Returns the time just before that.
sub lose_machine
{
	my ($self, $id) = @_;
	my $cluster = $self->{cluster};
	my $now = time();

	$cluster->cut($id);
	$cluster->wait_until("machine $id has no processes", sub { !kill('KILL', PgraftNamespaces::processes($cluster->number($id))) });
	waitpid($_, 0) for @{ delete $self->{services}{$id} };
	$cluster->run($cluster->at($id), qw(ip address flush dev eth0 to), $self->{login}{host});
	return $now;
}

sub restore_machine
{
	my ($self, $id) = @_;
	my $cluster = $self->{cluster};

	$cluster->heal;
	$cluster->start($id);
	$self->start_services($id);
	$cluster->wait_stable(repair => 1);
	return;
}

sub stop
{
	my ($self) = @_;
	my @pids = map { @$_ } values %{ delete $self->{services} // {} };
	local $? = 0;

	kill('TERM', @pids);
	waitpid($_, 0) for @pids;
	return $self->{cluster}->leave;
}

END { $_->stop for grep { $_->{owner} == $$ } @setups; }

1;
