# PgraftReceiver.pm
#
# A pg_receivewal with a slot, for the tests of permanent slots.

package PgraftReceiver;

use strict;
use warnings FATAL => 'all';

use IPC::Run ();
use PostgreSQL::Test::Utils;

sub new
{
	my ($class, $cluster, $slot) = @_;

	return bless { cluster => $cluster, slot => $slot, directory => PostgreSQL::Test::Utils::tempdir() }, $class;
}

# Connects to a server, and waits until the slot there is in use.
sub start
{
	my ($self, $id) = @_;

	$self->{run} = IPC::Run::start([ $self->command($id) ], '2>>', "$self->{directory}/log");
	$self->{cluster}->wait_until(sub { 'the receiver streams: ' . $self->said }, sub { $self->slot($id, 'active') eq 't' });
	return;
}

sub command
{
	my ($self, $id) = @_;

	return ('pg_receivewal', qw(--no-loop --synchronous -D), $self->{directory}, '-S', $self->{slot}, '-d', $self->{cluster}->connection($id));
}

sub stop
{
	my ($self) = @_;

	return $self->{run}->kill_kill(grace => 1);
}

# Completes a segment on the primary, and waits until the receiver has it.
sub catch_up
{
	my ($self, $primary) = @_;
	my $segment = $self->write_segments($primary, 1);

	return $self->{cluster}->wait_until(sub { "$segment arrives: " . $self->said }, sub { -e "$self->{directory}/$segment" });
}

# Writes a row into each of $n segments, and returns the name of the last one.
sub write_segments
{
	my ($self, $primary, $n) = @_;
	my $segment;

	for (1 .. $n)
	{
		$self->{cluster}->query($primary, "INSERT INTO writes VALUES (gen_random_uuid()::text, 1)");
		$self->{rows}++;
		$segment = $self->{cluster}->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	}
	return $segment;
}

# Lets the primary, and then each standby, remove the WAL that no slot retains.
sub remove_wal
{
	my ($self, $primary) = @_;
	my $cluster = $self->{cluster};
	my $start = $cluster->query($primary, 'SELECT pg_current_wal_lsn()');

	$self->write_segments($primary, 3);
	for my $id ($cluster->running)
	{
		$cluster->wait_until("the slots of members advance on server $id",
			sub { $cluster->ask($id, "SELECT bool_and(restart_lsn > '$start') FROM pg_replication_slots WHERE slot_name ~ '^pgraft_node'") eq 't' });
	}
	$cluster->query($primary, 'CHECKPOINT');
	$cluster->wait_replayed;
	$cluster->query($_, 'CHECKPOINT') for grep { $_ != $primary } $cluster->running;
	return;
}

# Returns an expression over the slot's row in pg_replication_slots, or '' if the server has no such slot.
sub slot
{
	my ($self, $id, $expression) = @_;

	return $self->{cluster}->query($id, "SELECT $expression FROM pg_replication_slots WHERE slot_name = '$self->{slot}'");
}

sub said
{
	my ($self) = @_;

	return -e "$self->{directory}/log" ? slurp_file("$self->{directory}/log") : '';
}

1;
