# PgraftWalk/Machines.pm
#
# Methods of PgraftWalk: its machines, which of them are members, and what is typed on them.  ids() has all
# machines, also the empty ones.  {services} has those that start their server at a boot: with "run" or "start".

package PgraftWalk::Machines;

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use PgraftSystem qw(append slurp);
use PgraftWalk::Job;
use PgraftWalk::Rules qw(pick);
use POSIX ();
use Time::HiRes qw(time);

use constant SUPERVISED_SHARE => 0.7;

# Completes the layout after form().
sub set_up_machines
{
	my ($self) = @_;
	my $passwords = slurp($self->{passfile});

	# the first machine can be lost
	append($self->{passfile} = "$self->{directory}/pgpass", $passwords);
	chmod(0600, $self->{passfile});
	$self->{nodes} = { %{ $self->{nodes} }, %{ $self->{left} } };
	$self->prepare_member($_) for $self->ids;
	$self->make_member($self->{witness}, 1, '--role', 'witness') if $self->{witness};
	$self->install_service($_) for 1 .. $self->{servers}, $self->{witness} // ();

	# they would be two thirds of each copy
	$self->query($self->wait_primary, $_) for map { ("ALTER DATABASE $_ IS_TEMPLATE false", "DROP DATABASE $_ (FORCE)") } qw(template0 template1);
	return;
}

# ----------------------------------------------------------------
# Members, as of the last read_members()
# ----------------------------------------------------------------

# Finds the primary, and reads the members from it.  Returns false if there is none.
sub read_members
{
	my ($self) = @_;

	for my $id ($self->{primary} // (), $self->data_machines)
	{
		my $rows = $self->ask($id, <<'SQL') or next;
SELECT n.node_id, n.role, m.tags, CASE WHEN sync_mode = 'strict' THEN wanted_sync_standbys ELSE 0 END
FROM pgraft_get_nodes() n LEFT JOIN pg_stat_pgraft_ha_members m USING (node_id), pg_stat_pgraft_ha h WHERE h.accepts_writes
SQL
		my @members = map { [ split /\|/ ] } split /\n/, $rows;

		$self->{roles} = { map { @$_[ 0, 1 ] } @members };
		$self->{tags} = { map { @$_[ 0, 2 ] } @members };
		$self->{view} = { strict_standbys => $members[0][3] };
		return $self->{primary} = $id;
	}
	return 0;
}

sub is_witness { my ($self, $id) = @_; return $id == ($self->{witness} // 0); }
sub data_machines { my ($self) = @_; return grep { !$self->is_witness($_) } $self->ids; }
sub members { my ($self) = @_; return grep { $self->{roles}{$_} } $self->ids; }
sub voters { my ($self) = @_; return grep { $self->{roles}{$_} ne 'learner' } $self->members; }
sub data_members { my ($self) = @_; return grep { $self->{roles}{$_} } $self->data_machines; }
sub standbys { my ($self) = @_; return grep { $_ != $self->{primary} } $self->data_members; }
sub is_restricted { my ($self, $id) = @_; return $self->{tags}{$id} || $self->{roles}{$id} eq 'learner'; }
sub restricted { my ($self) = @_; return grep { $self->is_restricted($_) } $self->data_members; }
sub candidates { my ($self) = @_; return grep { !$self->is_restricted($_) } $self->standbys; }

# Returns those of these standbys that must be in the sync set of a stable cluster.
sub near_members { my ($self, undef, @ids) = @_; return grep { !$self->is_restricted($_) } @ids; }

# Returns how many more members the cluster has than its layout.
sub surplus { my ($self) = @_; return $self->members - $self->{machines} + 1; }

# Returns a value for {nodes} with only these machines.
sub places { my ($self, @ids) = @_; return { map { $_ => $self->node($_) } @ids }; }

# ----------------------------------------------------------------
# Commands
# ----------------------------------------------------------------

# Adds a line with the time to steps.log.
sub note
{
	my ($self, $text) = @_;
	my $now = time();

	return append("$self->{directory}/steps.log", sprintf("%s.%03d %s\n", POSIX::strftime('%F %T', gmtime($now)), 1000 * ($now - int($now)), $text));
}

# Starts a command line on a machine, or with undef on the operator's own, and returns its PgraftWalk::Job.
# The environment names the machine's server, or else any member but {avoided}.
sub type
{
	my ($self, $machine, @words) = @_;
	my @hosts = grep { $self->{services}{$_} && $_ != ($self->{avoided} // 0) } $self->data_members;
	my $node = $self->node($machine // pick(@hosts) // $self->{primary});
	my $file = 'job' . ++$self->{typed};
	local %ENV = (%ENV, PATH => "$self->{bindir}:$ENV{PATH}", PGPASSFILE => $self->{passfile},
		PGHOST => $machine ? $node->host : $node->{address}, PGPORT => $node->port);

	$self->note("$file, " . ($machine ? 'on' : 'through') . " $node->{address}: @words");
	push @{ $self->{jobs} },
	  PgraftWalk::Job->new(file => "$self->{directory}/$file", machine => $machine, prefix => [ $machine ? $self->at($machine) : () ], words => \@words);
	return $self->{jobs}[-1];
}

# Starts a command of PgraftWalk::Commands.
sub give
{
	my ($self, $command) = @_;

	# an earlier attempt may have stopped that server
	local $self->{avoided} = $command->{job} && $command->{stops_member} ? $command->{demotes} // $command->{target} : undef;
	push @{ $command->{attempts} }, $command->{job} = $self->type($command->{machine}, @{ $command->{words} });
	return;
}

# Returns the arguments of a join.  It names all other members, because a second command can remove any of them.
sub join_arguments
{
	my ($self, $id) = @_;
	my @others = map { $self->node($_) } grep { $_ != $id } $self->data_members;
	my (undef, @options) = $self->prepare_member($id);

	push @others, splice(@others, 0, rand @others);
	return ('join', @options, '--from', 'host=' . join(',', map { $_->{address} } @others) . ' port=' . join(',', map { $_->port } @others));
}

# ----------------------------------------------------------------
# Services and faults
# ----------------------------------------------------------------

sub install_service
{
	my ($self, $id) = @_;

	$self->{services}{$id} //= rand() < SUPERVISED_SHARE || $self->{is_supervised} ? 'run' : 'start';
	return $self->run_services;
}

# Does what an init system does: restarts the supervisors that have exited, and once starts a server without
# a supervisor that a fault has stopped.
sub run_services
{
	my ($self) = @_;

	for my $id (sort keys %{ $self->{services} })
	{
		if ($self->{services}{$id} eq 'run')
		{
			$self->start_run($id) if !$self->supervised($id);
		}
		elsif (!$self->up($id) && delete $self->{needs_boot}{$id})
		{
			$self->start_server($id);
		}
	}
	return;
}

sub start_server { my ($self, $id) = @_; return $self->type($id, qw(pgraftctl start -D), $self->node($id)->data_dir); }

# Inflicts a fault on a machine, and returns its description.
sub inflict
{
	my ($self, $id) = @_;
	local $self->{victim} = $id;
	my ($name, $whom) = @{ PgraftFaults::inflict($self) };

	$self->{needs_boot}{$id} = 1 if $name =~ /^(kill|power|crash|fast|immediate)$/;
	$self->{had_fault} = 1;
	$self->note("fault: $name $whom");
	return "$name $whom";
}

sub end_fault
{
	my ($self) = @_;

	$self->note('the fault ends');
	$self->repair;
	return $self->run_services;
}

# Also ends the commands that run on the machine.
sub power_off
{
	my ($self, $id) = @_;

	$self->PgraftTorture::power_off($id);
	$self->kill_processes($id);
	$self->prepare_member($id);
	return;
}

# Kills all processes in the network namespace of a machine.
sub kill_processes
{
	my ($self, $id) = @_;

	$self->kill_run($id);
	return $self->wait_until("the processes of machine $id end", sub { !kill('KILL', PgraftNamespaces::processes($self->number($id))) });
}

# Leaves an empty machine with the same address.
sub lose_machine
{
	my ($self, $id) = @_;
	my $node = $self->node($id);

	$self->note("machine $id is erased");
	delete $self->{services}{$id};
	$self->kill_processes($id);
	remove_tree(grep({ !/\.log$/ } glob("$node->{data}*")), glob("$node->{host}/.s.PGSQL.$node->{port}*"), { safe => 0 });

	# or a power cut would bring the files back
	$self->run(qw(sync --file-system), $node->{disk}) if $self->{power};
	return;
}

# Erases the machines of removed members.
sub retire_machines
{
	my ($self) = @_;

	$self->lose_machine($_) for grep { !$self->{roles}{$_} && -e $self->node($_)->data_dir } $self->ids;
	$self->{needs_boot} = {};
	$self->{had_fault} = 0;
	return;
}

sub stall_checkpoints
{
	my ($self, $stall) = @_;

	$self->note($stall ? 'checkpoints stall' : 'checkpoints continue');
	$self->disk($_, stall_checkpoints => $stall) for $self->ids;
	return;
}

1;
