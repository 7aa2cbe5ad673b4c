# PgraftCluster/Faults.pm
#
# Methods of PgraftCluster: disks and clocks that misbehave.  The libraries in test/preload do that.
# A server gets them at its next start_node().

package PgraftCluster::Faults;

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use File::Basename qw(basename dirname);
use PgraftSystem qw(append);

# What a test may do to the disk of a member, and what it can count; the order of
# the fields of struct Control in test/preload/pgraft_disk_faults.c.
my @disk_fields = qw(stall delay_ms fail_syncs no_space short_writes stall_snapshots fail_snapshots
  waiting syncs failed retried refused shortened stall_wal no_room fail_syncfs latency_ms startup_syncs stall_checkpoints
  read_delay_ms file_system_syncs);

my %disk_states = (
	healthy => {},
	hung => { stall => 1 },
	slow => { delay_ms => 3000 },
	hung_wal => { stall_wal => 1 },
	full => { no_space => 2, no_room => 1 });

# A healthy one, whose faults disk() can switch on; it holds what lies below
# $directory (the consensus directory).
sub make_disk
{
	my ($self, $id, $node, $directory) = @_;
	my $control = $self->tempdir . '/control';

	append($control, "\0" x 4096);
	$self->{disk}{$id} = $control;
	$self->{environment}{$id} = {
		LD_PRELOAD => $self->built('preload/pgraft_disk_faults.so'),
		PGRAFT_FAULT_DIRECTORY => $directory || abs_path(dirname($node->data_dir)) . '/' . basename($node->data_dir) . '.pgraft',
		PGRAFT_FAULT_CONTROL => $control,
	};
	return;
}

# Sets faults of the disk of server $id, as in disk(1, stall => 1).
sub disk
{
	my ($self, $id, %fault) = @_;

	open(my $out, '+<:raw', $self->{disk}{$id}) or die "could not open \"$self->{disk}{$id}\": $!";
	for my $name (keys %fault)
	{
		my ($position) = grep { $disk_fields[$_] eq $name } 0 .. $#disk_fields;

		sysseek($out, 8 * $position, 0);
		syswrite($out, pack('q<', $fault{$name})) == 8 or die "could not set \"$name\": $!";
	}
	close($out);
	return;
}

# Puts the disk of a server into one of %disk_states, and ends its other faults.
sub disk_state
{
	my ($self, $id, $state) = @_;

	return $self->disk($id, (map { $_ => 0 } map { keys %$_ } values %disk_states), %{ $disk_states{$state} });
}

# one of the counters, or a fault as it is set now
sub disk_count
{
	my ($self, $id, $name) = @_;
	my ($position) = grep { $disk_fields[$_] eq $name } 0 .. $#disk_fields;

	open(my $in, '<:raw', $self->{disk}{$id}) or die "could not open \"$self->{disk}{$id}\": $!";
	seek($in, 8 * $position, 0);
	read($in, my $bytes, 8) == 8 or die "could not read \"$name\": $!";
	return unpack('q<', $bytes);
}

# Calls $start, which starts a pgraftctl that copies a server into $data.  Its pg_basebackup
# cannot end until the function that is returned is called, so a test cannot miss it.
sub hold_copy
{
	my ($self, $data, $start) = @_;

	$self->make_disk('copy', undef, abs_path($data) . '/pgsql_tmp.half');
	$self->disk('copy', stall => 1);
	my %faults = %{ $self->{environment}{copy} };
	local %ENV = (%ENV, %faults, LD_PRELOAD => join(' ', $faults{LD_PRELOAD}, $ENV{LD_PRELOAD} // ()));
	$start->();
	return sub { $self->disk('copy', stall => 0) };
}

# Sets the wall clock of a server, running or not, $seconds ahead of ours.
sub set_clock
{
	my ($self, $id, $seconds) = @_;

	if (!$self->{clock}{$id})
	{
		$self->{clock}{$id} = $self->tempdir . '/clock';
		append($self->{clock}{$id}, pack('q<', 0));
		$self->{environment}{$id} = {
			LD_PRELOAD => $self->built('preload/pgraft_clock.so'),
			PGRAFT_CLOCK_CONTROL => $self->{clock}{$id},
		};
	}
	open(my $out, '+<:raw', $self->{clock}{$id}) or die "could not open \"$self->{clock}{$id}\": $!";
	syswrite($out, pack('q<', $seconds * 1_000_000)) == 8 or die "could not set the clock of server $id: $!";
	close($out);
	return;
}

1;
