# PgraftPeer.pm
#
# Three PostgreSQL servers under some tool for high availability, for benchmarks.  Each server is on
# a "machine": a network namespace with all the processes in it.  This class has the faults, which are
# the same for all tools.  A class in PgraftPeer/ adds what one tool needs:
#
#	form()				creates and starts {lab}, a PgraftCluster, with TABLE on its primary
#	boot($id)			starts what runs on a machine
#	is_ready()			whether the tool says that it could replace the primary now
#	switch_over($from, $to)

package PgraftPeer;

use strict;
use warnings FATAL => 'all';

use List::Util qw(min sum0);
use PgraftBench;
use PgraftCluster;
use POSIX ();
use Time::HiRes qw(time sleep stat);

use constant SERVERS => (1, 2, 3);

# The machine of etcd or of the monitor.  No fault hits it.
use constant ARBITER => 4;

use constant TABLE => 'CREATE TABLE notes (written numeric); GRANT INSERT ON notes TO client';
use constant CLIENT_RULE => 'host postgres client 10.77.0.0/24 trust';
use constant WAIT_SECONDS => 240;    # seconds

# the timeouts of pgraft_connection_string()
use constant TIMEOUTS => 'connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1 keepalives_count=3';
use constant INSERT => 'INSERT INTO notes VALUES (extract(epoch FROM clock_timestamp()))';

# Options: area, name (for files), numbers (as in PgraftCluster), disk_faults (for hang_disk()), parameters
# (a hash of PostgreSQL's settings), and those of the tool's class.
sub new
{
	my ($class, %options) = @_;

	return bless {%options}, $class;
}

# Places for servers that the tool creates itself.
sub place_servers
{
	my ($self) = @_;
	my $lab = $self->{lab} =
	  PgraftCluster->new(area => $self->{area}, network => $self->{area}{network}, %$self{qw(name numbers)}, plain => 1, nodes => ARBITER);

	$lab->{answer_seconds} = 10;
	$lab->{wait_seconds} = WAIT_SECONDS;
	$lab->make_disk($_, $lab->node($_), $lab->node($_)->data_dir) for $self->{disk_faults} ? SERVERS : ();
	return $lab;
}

# Returns the option "parameters" as text for postgresql.conf.
sub conf
{
	my ($self) = @_;

	return join '', map { "$_ = '$self->{parameters}{$_}'\n" } sort keys %{ $self->{parameters} || {} };
}

# Returns a connection string for these servers, or for all.  The primary is the first host, so after a fault each new
# connection tries the failed server first.
sub connection
{
	my ($self, $primary, @ids) = @_;
	my @servers = map { $self->{lab}->node($_) } $primary, grep { $_ != $primary } @ids ? @ids : SERVERS;

	return sprintf 'host=%s port=%s dbname=postgres user=client sslmode=disable target_session_attrs=read-write %s',
	  join(',', map { $_->{address} } @servers), join(',', map { $_->port } @servers), TIMEOUTS;
}

# Starts a client that repeats a statement, with a pause in milliseconds.  It uses these servers, or all.
sub start_client
{
	my ($self, $primary, $pause, $statement, @ids) = @_;
	my $lab = $self->{lab};

	return $lab->launch_writer(
		'writer',
		program => PgraftBench::program($lab->{area}, 'session'), options => [ $pause, $statement ],
		string => $self->connection($primary, @ids), servers => [], ports => { map { $lab->node($_)->port => $_ } $lab->ids });
}

# Returns how many of one client's acknowledged INSERTs the primary lacks.  A row holds the time of its
# INSERT, and client and servers have the same clock.
sub lost
{
	my ($self, $primary, @acknowledged) = @_;
	my @rows = split /\n/, $self->{lab}->query($primary, "SELECT written FROM notes WHERE written >= $acknowledged[0]{start} - 1 ORDER BY 1");
	my $lost = 0;

	for my $statement (@acknowledged)
	{
		shift @rows while @rows && $rows[0] < $statement->{start};
		$lost++ if !@rows || $rows[0] > $statement->{end};
	}
	return $lost;
}

# Creates the tables of pgbench, and waits until all servers have them on disk.  Option: frozen.
sub create_tables
{
	my ($self, $scale, %options) = @_;
	my $lab = $self->{lab};
	my $primary = $self->settled;

	$lab->query($primary, 'GRANT CREATE ON SCHEMA public TO client');
	$lab->run("$lab->{bindir}/pgbench", qw(-i -q -I), $options{frozen} ? 'dtgvp' : 'dtGvp', '-s', $scale,
		$self->connection($primary) =~ s/ connect_timeout.*//r);
	$self->checkpoint($self->settled);
	return;
}

sub checkpoint
{
	my ($self, $primary) = @_;

	$self->{lab}->query($primary, 'CHECKPOINT');
	$self->{lab}->wait_replayed_from($primary, SERVERS);
	$self->{lab}->query($_, 'CHECKPOINT') for grep { $_ != $primary } SERVERS;
	return;
}

# Returns the seconds of processor time that a machine has used, with its processes that have ended.
sub processor_time
{
	my ($self, $id) = @_;
	my @stats = map { [ split ' ', s/^.*\) //sr ] } map { PgraftBench::lines("/proc/$_/stat") } $self->processes($id);

	return sum0(map { @$_[ 11 .. 14 ] } @stats) / POSIX::sysconf(POSIX::_SC_CLK_TCK());
}

# Other clusters are being measured meanwhile, so this looks seldom.
sub wait_until
{
	my ($self, $what, $condition) = @_;

	return $self->{lab}->wait_until($what, sub { return $condition->() || do { sleep(0.3); 0 } }, WAIT_SECONDS);
}

# Waits until both standbys count for commits and the tool is ready for a fault.  Returns the primary.
sub settled
{
	my ($self) = @_;
	my $counting = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'";

	return $self->wait_until(
		'both standbys count for commits',
		sub {
			my ($primary) = grep { ($self->{lab}->ask($_, $counting) // 0) == 2 } SERVERS;

			return $primary && $self->is_ready($primary) && $primary;
		});
}

# Returns the time of the first promotion after $since.  A promotion writes the file of a new timeline,
# and the other servers copy it later.
sub promotion
{
	my ($self, $since) = @_;
	my %written;

	for my $file (map { glob($self->{lab}->node($_)->data_dir . '/pg_wal/*.history') } SERVERS)
	{
		push @{ $written{ $file =~ s{.*/}{}r } }, (stat $file)[9];
	}
	return min(grep { $_ > $since } map { min(@$_) } values %written);
}

# Undoes what the tool remembers of a fault, if anything.
sub forget { return; }

# ----------------------------------------------------------------
# Faults.  Each returns the function that repairs it, if it needs a repair.
# ----------------------------------------------------------------

sub kill_postmaster
{
	my ($self, $id) = @_;

	$self->{lab}->kill9($id);
	return;
}

# The machine loses power: nobody learns that its connections have ended.
sub lose_machine
{
	my ($self, $id) = @_;
	my $lab = $self->{lab};

	$lab->cut($id);
	kill('KILL', $self->freeze($id));
	waitpid(delete $lab->{run}{$id}, 0);
	return sub { $lab->heal; $self->boot($id); };
}

sub pause
{
	my ($self, $id, $seconds) = @_;
	my @frozen = $self->freeze($id);

	sleep($seconds - (time() - $self->{frozen_at}));
	kill('CONT', @frozen);
	return;
}

sub hang_disk
{
	my ($self, $id) = @_;

	$self->{lab}->disk_state($id, 'hung');
	return sub { $self->{lab}->disk_state($id, 'healthy') };
}

sub processes { my ($self, $id) = @_; return PgraftNamespaces::processes($self->{lab}->number($id)); }

# Stops all processes of a machine, and returns them.
sub freeze
{
	my ($self, $id) = @_;

	kill('STOP', $self->processes($id));
	$self->{frozen_at} = time();

	# the second round is for those that had just been started
	kill('STOP', my @frozen = $self->processes($id));
	return @frozen;
}

# Ends the tool first, or it would start the servers again.  PostgreSQL removes its shared memory.
sub shut_down
{
	my ($self) = @_;
	my $lab = $self->{lab} or return;

	for my $id ($lab->ids)
	{
		my @all = $self->freeze($id);

		kill('KILL', grep { (readlink("/proc/$_/exe") // '') !~ m{/postgres$} } @all);
		kill('CONT', @all);
	}
	return $lab->shut_down;
}

1;
