# PgraftConsumers.pm
#
# Two consumers of the table "writes" that follow the primary: a subscriber and pg_recvlogical.
# For the tests of logical slots that fail over, and for the torture test.

package PgraftConsumers;

use strict;
use warnings FATAL => 'all';

use Exporter qw(import);
use PgraftSystem qw(slurp spawn);

our @EXPORT_OK = qw(set_failover slot_sql);

use constant SLOTS => qw(subscriber recvlogical);

# For the subscriber, which would otherwise reconnect only after five seconds.
use constant CONF => "wal_retrieve_retry_interval = 200ms\nwal_receiver_status_interval = 1\nwal_receiver_timeout = 5s\n";

# Runs a command again and again, in a process group of its own.  The loop of pg_recvlogical is not
# enough: it exits if the server stops while a connection is being set up.
use constant SUPERVISOR => ('setsid', 'sh', '-c', 'while kill -0 $PPID; do "$@"; sleep 1; done', 'sh');

my $names = 'SELECT name FROM writes';
my %running;

sub has_failover_option { my ($cluster, $id) = @_; return $cluster->query($id, 'SHOW server_version_num') >= 170000; }

# Returns the statement that creates a logical slot which PostgreSQL's own synchronization copies, too.
# $arguments are those of the SQL function.
sub slot_sql
{
	my ($cluster, $id, $arguments) = @_;

	return "SELECT pg_create_logical_replication_slot($arguments" . (has_failover_option($cluster, $id) ? ', failover => true)' : ')');
}

# Sets whether a slot fails over.  Only one slot at a time can be local.
sub set_failover
{
	my ($cluster, $id, $slot, $fails_over) = @_;
	my $change = $fails_over ? 'RESET pgraft.local_slots' : "SET pgraft.local_slots = unused, $slot";

	return $cluster->query($id, "ALTER SYSTEM $change; SELECT pg_reload_conf()");
}

# Creates both slots, and starts their consumers.  Options: cluster, subscriber (a running PgraftServer),
# file (for the output of pg_recvlogical), and members (a list of PgraftServer).
sub new
{
	my ($class, %options) = @_;
	my $self = bless {%options}, $class;
	my $cluster = $self->{cluster};
	my $primary = $cluster->wait_primary;
	my $conninfo = sprintf('host=%s port=%s dbname=postgres target_session_attrs=read-write connect_timeout=2',
		join(',', map { $_->host } @{ $self->{members} }), join(',', map { $_->port } @{ $self->{members} }));

	$cluster->query($primary, "CREATE PUBLICATION consumed FOR TABLE writes (name) WITH (publish = 'insert')");
	$cluster->query($primary, slot_sql($cluster, $primary, "'recvlogical', 'pgoutput'"));
	$self->{earlier} = { map { $_ => 1 } split /\n/, $cluster->query($primary, $names) };
	$self->{pid} = spawn("$self->{file}.log", SUPERVISOR, $self->{subscriber}->program('pg_recvlogical'), '-d', $conninfo, '-f', $self->{file},
		qw(-S recvlogical --start -s 1 -F 1 -o proto_version=1 -o publication_names=consumed));
	$running{ $self->{pid} } = $$;

	# without a key, a row that comes twice is stored twice
	$self->on_subscriber($_) for 'CREATE TABLE writes (name text)', "CREATE SUBSCRIPTION subscriber CONNECTION '$conninfo' PUBLICATION consumed";
	$cluster->wait_until('the subscriber has copied the table',
		sub { $self->on_subscriber("SELECT count(*) FROM pg_subscription_rel WHERE srsubstate IN ('s', 'r')") });
	return $self;
}

sub on_subscriber { my ($self, $sql) = @_; return $self->{subscriber}->safe_psql('postgres', $sql); }

# Returns the name of each row that the consumer of this slot has got, as often as it got it.
sub rows
{
	my ($self, $slot) = @_;

	return split /\n/, $self->on_subscriber($names) if $slot eq 'subscriber';

	# an Insert message of pgoutput with one column of text
	return (-e $self->{file} ? slurp($self->{file}) : '') =~ /I.{4}N\0\x01t\0\0\0.([^\n]+)\n/gs;
}

# Waits until a consumer has all rows of the primary.  Returns what is wrong with its rows, or ''.
sub faults
{
	my ($self, $slot) = @_;
	my $cluster = $self->{cluster};
	my %committed = map { $_ => 1 } split /\n/, $cluster->query($cluster->wait_primary, $names);
	my (%times, %wrong);
	my $is_complete = sub {
		%times = ();
		$times{$_}++ for $self->rows($slot);
		$wrong{lacks} = [ grep { !$times{$_} && !($slot eq 'recvlogical' && $self->{earlier}{$_}) } sort keys %committed ];
		return !@{ $wrong{lacks} };
	};

	eval { $cluster->wait_until("the consumer of slot \"$slot\" has all rows", $is_complete) } or $is_complete->();
	$wrong{'has lost commits with'} = [ grep { !$committed{$_} } sort keys %times ];
	$wrong{'has duplicates of'} = [ grep { $times{$_} > 1 } sort keys %times ] if $slot eq 'subscriber';
	return join('; ', map { "$slot $_ " . @{ $wrong{$_} } . " rows, such as $wrong{$_}[0]" } grep { @{ $wrong{$_} } } sort keys %wrong);
}

# Ends both consumers, and removes all that new() has created.
sub remove
{
	my ($self) = @_;
	my $cluster = $self->{cluster};
	my $slots = "FROM pg_replication_slots WHERE slot_name IN ('subscriber', 'recvlogical')";

	kill('-KILL', $self->{pid});
	waitpid($self->{pid}, 0);
	delete $running{ $self->{pid} };
	unlink($self->{file});
	$self->on_subscriber($_)
	  for 'ALTER SUBSCRIPTION subscriber DISABLE', 'ALTER SUBSCRIPTION subscriber SET (slot_name = NONE)', 'DROP SUBSCRIPTION subscriber', 'DROP TABLE writes';
	$cluster->wait_until('the slots are dropped', sub { defined $cluster->ask($cluster->wait_primary, "SELECT pg_drop_replication_slot(slot_name) $slots") });
	$cluster->query($cluster->wait_primary, 'DROP PUBLICATION consumed');
	return;
}

END { kill('-KILL', grep { $running{$_} == $$ } keys %running); }

1;
