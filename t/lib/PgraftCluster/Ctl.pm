# PgraftCluster/Ctl.pm
#
# Methods of PgraftCluster: members that pgraftctl creates, as a user would, and their supervisors.
#
# form() takes these options of the cluster: prepare (SQL for the database), later (ids that may
# join, and need certificates), initdb (the first server has initdb's defaults, such as WAL segments
# of 16 MB), and tell (a function that gets the seconds and the words of each command).

package PgraftCluster::Ctl;

use strict;
use warnings FATAL => 'all';

use PgraftSystem qw(slurp spawn);
use POSIX ();
use Test::More;
use Time::HiRes qw(time);

sub form_with_ctl
{
	my ($self) = @_;
	my $first = $self->node(1);

	$self->timed($first->program('pgraftctl'), 'tls', "$self->{directory}/tls", map { "node$_" } $self->ids, @{ $self->{later} || [] })
	  if $self->{tls};
	$first->run('initdb', '-D', $first->data_dir, '-A', 'trust') if $self->{initdb};
	$self->make_member(1);
	$self->prepare_first_member;
	$self->query(1, PgraftCluster::Writers::TABLE());
	$self->query(1, $self->{prepare}) if $self->{prepare};
	$self->age_first_server;
	$self->make_member($_, 1) for 2 .. $self->{wanted};
	return;
}

# Runs "pgraftctl join" at server $from, or without one "pgraftctl init".  @options are added.
sub make_member
{
	my ($self, $id, @arguments) = @_;
	my @command = $self->prepare_member($id, @arguments);

	return $self->timed($self->at($id), $self->node($id)->program('pgraftctl'), @command);
}

# Prepares a machine for make_member(), and returns the arguments of pgraftctl.
sub prepare_member
{
	my ($self, $id, $from, @options) = @_;
	my $node = $self->node($id);

	if ($self->{disk_faults} && !$self->{disk}{$id})
	{
		$self->make_disk($id, $node, $node->data_dir);
		$self->{environment}{$id}{PGRAFT_FAULT_BESIDE} = '.pgraft';
	}
	symlink($node->logfile, $node->data_dir . '.log') if $self->{power};
	push @options, '--address', $node->{address} if $self->{network};
	push @options, '--certificates', "$self->{directory}/tls" if $self->{tls};
	if ($from)
	{
		my $other = $self->node($from);

		push @options, '--from',
		  "host=$other->{address} port=$other->{port} user=" . getpwuid($>) . " passfile=$self->{passfile}";
	}
	$self->{passfile} //= $node->data_dir . '.superuser.pgpass';
	return ($from ? 'join' : 'init', '-D', $node->data_dir,
		'--node-id', $id, '--port', $self->port($id), '--pg-port', $node->port, '--socket-directory', $node->host, @options);
}

# Gives the first member what the others then have as its clones.  Clients need no password.
sub prepare_first_member
{
	my ($self) = @_;
	my $node = $self->node(1);

	$node->append_conf('pg_hba.conf', 'host postgres client 10.77.0.0/24 trust');

	# initdb has given the superuser no password, and "pgraftctl join" logs in as that role
	$node->append_conf('pg_hba.conf', 'host all ' . getpwuid($>) . ' 10.77.0.0/24 trust') if $self->{initdb};
	$self->query(1, 'SELECT pg_reload_conf()');
	my $conf = $self->timers_conf . $self->{conf};

	return if $conf eq '';
	$node->append_conf('postgresql.conf', $conf);
	$self->expect_failovers(crash => 1);
	$self->stop(1);
	$self->start(1);
	$self->wait_primary;
	return;
}

sub timed
{
	my ($self, @command) = @_;
	my $begun = time();

	$self->run(@command);
	$self->{tell}->(time() - $begun, @command) if $self->{tell};
	return;
}

# Lets pgraftctl repair a server that has WAL which nobody else has.  {rejoined} lists these servers.
sub rejoin
{
	my ($self, $id) = @_;
	my $node = $self->node($id);

	$self->run($self->at($id), $node->program('pgraftctl'), 'rejoin', '--yes', '-D', $node->data_dir);
	push @{ $self->{rejoined} }, $id;
	return;
}

# ----------------------------------------------------------------
# Supervisors
# ----------------------------------------------------------------

# In an area, all that concerns a server is in one log.
sub run_log
{
	my ($self, $id) = @_;

	return $self->{area} ? $self->node($id)->logfile : "$self->{directory}/run$id.log";
}

# Starts a command where the server lives, and returns its pid.
sub launch
{
	my ($self, $id, @command) = @_;

	return spawn($self->run_log($id), $self->at($id), @command);
}

# Starts "pgraftctl run", with these additions to the environment.
sub start_run
{
	my ($self, $id, %environment) = @_;
	my $node = $self->node($id);
	local %ENV = (%ENV, %environment);

	$self->{run}{$id} = $self->launch($id, $node->program('pgraftctl'), 'run', '-D', $node->data_dir);
	return;
}

# Returns what the supervisors of a server have printed.
sub said { my ($self, $id) = @_; return slurp($self->run_log($id)); }

# Returns the pid of the server's supervisor, or 0 if it has none or that one has exited.
sub supervised
{
	my ($self, $id) = @_;
	my $pid = $self->{run}{$id} or return 0;

	return $pid if waitpid($pid, POSIX::WNOHANG()) == 0;
	delete $self->{run}{$id};
	return 0;
}

# Tests that a signal ends the supervisor with exit code 0.
sub stop_run
{
	my ($self, $id, $signal) = @_;

	kill($signal, $self->{run}{$id});
	$self->wait_until("the supervisor of server $id ends", sub { !$self->supervised($id) });
	is($?, 0, "SIG$signal ends the supervisor of server $id with exit code 0");
	return;
}

sub kill_run
{
	my ($self, $id) = @_;
	my $pid = $self->supervised($id) or return;

	kill('KILL', $pid);
	waitpid(delete $self->{run}{$id}, 0);
	return;
}

1;
