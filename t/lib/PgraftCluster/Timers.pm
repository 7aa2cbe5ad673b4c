# PgraftCluster/Timers.pm
#
# Methods of PgraftCluster: the timeouts of a test's servers.  On a busy machine any process can
# pause for seconds, so no timeout expires unless the test asks for it.  A crash is still detected
# at once.  The clusters of the demo, the benchmarks and the torture test have the product's defaults.

package PgraftCluster::Timers;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use PgraftSystem qw(append slurp);

# This outlasts every test.
use constant NEVER => '10min';

my %setting = (
	failover => 'pgraft.failover_timeout',
	stall => 'pgraft.stall_timeout',
	silence => 'pgraft.developer_silence_timeout',
	election => 'pgraft.election_timeout');

# The election timeout must expire whenever a cluster starts, so it is only long.  A lease lasts for half of it.
my %default = (failover => NEVER, stall => NEVER, silence => NEVER, election => '3s');

# Returns the lines of postgresql.conf for these timers.  One whose value is undef gets no line.
sub lines_for
{
	my (%timers) = @_;

	$setting{$_} or croak "there is no timer \"$_\"" for keys %timers;
	return join('', map { "$setting{$_} = $timers{$_}\n" } grep { defined $timers{$_} } sort keys %timers);
}

# Returns the lines of postgresql.conf for the timers of this cluster, with these exceptions.
sub timers_conf
{
	my ($self, %exceptions) = @_;

	return lines_for($self->{area} ? () : $self->{ha} ? %default : (election => $default{election}), %{ $self->{timers} }, %exceptions);
}

# Gives the timers to a first member that "pgraftctl init" or "adopt" has created, and thereby to its
# clones.  The test's own lines come later in the file, and override them.  The election timeout
# stays as it is, because a change needs a restart.
sub install_timers
{
	my ($self, $data) = @_;
	my $file = "$data/postgresql.conf";
	my ($lines, $conf) = ($self->timers_conf(election => undef), slurp($file));

	return if index($conf, $lines) >= 0;
	append("$file.new", $lines . $conf);
	chmod((stat $file)[2] & oct(777), "$file.new");
	rename("$file.new", $file) or croak "could not replace \"$file\": $!";
	kill('HUP', $1) if slurp("$data/postmaster.pid") =~ /^(\d+)/;
	return;
}

# Changes timers other than the election timeout on all servers, and waits until they are in force.
# The value 'never' stops a timer again.  The cluster must have a primary and a majority.
sub set_timers
{
	my ($self, %timers) = @_;

	$_ = NEVER for grep { $_ eq 'never' } values %timers;
	$self->{timers} = { %{ $self->{timers} }, %timers };
	$self->write_timers($_, %timers) for grep { -d $self->node($_)->data_dir } $self->ids;
	$self->wait_timers(\%timers, grep { defined $self->node($_)->pid } $self->awake);
	return;
}

# Adds timers to the settings of one server, and signals it if it runs.
sub write_timers
{
	my ($self, $id, %timers) = @_;
	my $node = $self->node($id);

	$node->append_conf('postgresql.conf', lines_for(%timers));
	kill('HUP', $node->pid // ());
	return;
}

# Waits until the primary has read these timers, and these servers know its values.
sub wait_timers
{
	my ($self, $timers, @ids) = @_;
	my $primary = $self->wait_primary;

	for my $name (sort keys %$timers)
	{
		my $ms = "extract(epoch FROM interval '$timers->{$name}') * 1000";

		$self->wait_until("the primary has read its $name timer",
			sub { $self->ask($primary, "SELECT 1 FROM pg_settings WHERE name = '$setting{$name}' AND setting::int = $ms") });
		next if $name eq 'silence';
		for my $id (@ids)
		{
			$self->wait_until("server $id knows the $name timer",
				sub { $self->ask($id, "SELECT 1 FROM pg_stat_pgraft_ha WHERE ${name}_timeout >> strikes = $ms") });
		}
	}
	return;
}

1;
