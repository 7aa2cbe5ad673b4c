# PgraftCluster/Writers.pm
#
# Methods of PgraftCluster: clients that write and keep a record, sessions that stay open, and the
# tests that compare the members' data with what the clients were told.

package PgraftCluster::Writers;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use PgraftSession;
use PgraftSql;
use PgraftSystem qw(append slurp spawn);
use PgraftWriter;
use Test::More;

use constant TABLE => 'CREATE TABLE writes (name text PRIMARY KEY, value bigint); CREATE ROLE client LOGIN; GRANT SELECT, INSERT ON writes TO client';

# Returns a PgraftSession on a server.  $login is added to its connection string.
sub session
{
	my ($self, $id, $login) = @_;

	return PgraftSession->new($self->node($id)->connstr('postgres') . ' ' . ($login || ''));
}

# Nobody can read the view until the function that is returned is called.
sub lock_view
{
	my ($self, $id, $view) = @_;
	my $session = $self->session($id);

	$session->say("BEGIN; LOCK $view");
	$session->heard(qr/^LOCK TABLE$/m, $self->{wait_seconds}) or croak "could not lock $view: $session->{out}";
	return sub { $self->query($id, "SELECT pg_terminate_backend($session->{pid})"); $session->end; };
}

# Returns a connection string for clients.  Those of an area come through the network, if there is one.
sub client_connection
{
	my ($self, $id) = @_;
	my $node = $self->node($id);

	return $self->connection($id) . ' connect_timeout=2' if !$self->{network} || !$self->{area};
	return "host=$node->{address} port=$node->{port} dbname=postgres user=client sslmode=disable connect_timeout=2";
}

# Starts a PgraftWriter with these options.  It ends with the cluster at the latest.
sub launch_writer
{
	my ($self, $prefix, %options) = @_;
	my $writer = PgraftWriter->new(program => $self->built('bench/writer'), file => $self->tempdir . "/$prefix", prefix => $prefix, %options);

	push @{ $self->{writers} }, $writer;
	return $writer;
}

# Starts a client that writes keys, and tries the servers in the order given.  In a test it also
# writes log entries, and makes pauses, because several clients would take all processors.
sub start_writer
{
	my ($self, $prefix, @servers) = @_;

	return $self->launch_writer(
		$prefix,
		options => [ $self->{area} ? () : ('--log-every', 5, '--pause', 5) ],
		servers => [ map { [ $_, $self->client_connection($_) ] } @servers ? @servers : $self->ids ]);
}

# Starts a client that inserts into "writes", on whichever of the servers accepts that.  Options:
# servers (all), and pace, a list for the program that replaces the pauses of tests.
sub start_sql_writer
{
	my ($self, $prefix, %options) = @_;
	my $login = ' target_session_attrs=read-write' . ($self->{area} ? " options='-c client_min_messages=error'" : '');

	# each retry starts a server process, and more rows only make it long to compare them
	my $pace = $options{pace} || [ '--retry-pause', $options{retry_pause} || 100, '--pause', $options{pause} // 3 ];

	return $self->launch_writer(
		$prefix,
		options => [
			'--table', 'writes', '--connect-timeout', $options{connect_timeout} || 200,
			'--answer-timeout', $options{answer_timeout} || 1000, @$pace
		],
		servers => [ map { [ $_, $self->client_connection($_) . $login ] } @{ $options{servers} || [ $self->ids ] } ]);
}

# One connection string for all servers, as applications have it: TCP with TLS,
# with the password that "pgraftctl init" made.
sub application_string
{
	my ($self) = @_;
	my @servers = map { $self->node($_) } $self->ids;

	return 'host=' . join(',', map { $_->{address} } @servers)
	  . ' port=' . join(',', map { $_->{port} } @servers)
	  . ' dbname=postgres user=' . getpwuid($>) . " passfile=$servers[0]{data}.superuser.pgpass"
	  . " sslmode=verify-ca sslrootcert=$self->{directory}/tls/ca.crt target_session_attrs=read-write";
}

# until the writer got $n more acknowledgements, counted from now
sub wait_writes
{
	my ($self, $writer, $n) = @_;
	my $goal = $writer->acknowledged + $n;

	return $self->wait_until("$n more writes of $writer->{prefix} are acknowledged",
		sub { return $writer->acknowledged >= $goal });
}

# Starts a client whose history is judged in the end (test/history/client.c).  It tries the servers
# in the order given.
sub start_recorder
{
	my ($self, $name, @servers) = @_;

	return spawn_recorder($self, $name, [ '--pause', 5 ], @servers);
}

# The same for a client that writes several keys, takes locks of $ttl seconds and follows the changes.
sub start_store_recorder
{
	my ($self, $name, $ttl, @servers) = @_;

	return spawn_recorder($self, $name, [ '--pause', 20, '--ttl', $ttl * 1000 ], @servers);
}

sub spawn_recorder
{
	my ($self, $name, $options, @servers) = @_;
	my $file = $self->tempdir . "/$name.history";
	my $pid = spawn(undef, $self->built('history/history_client'), '--output', $file, '--name', $name,
		'--seed', int(rand(1 << 30)), @$options, map { $self->client_connection($_) } @servers ? @servers : $self->ids);

	push @{ $self->{recorders} }, { pid => $pid, file => $file, name => $name };
	return;
}

# Operations recorded so far, of all recorders; with a pattern only those that match
sub recorded
{
	my ($self, $pattern) = @_;
	my $n = 0;

	for my $recorder (@{ $self->{recorders} })
	{
		open(my $in, '<', $recorder->{file}) or next;
		$n += grep { !$pattern || $_ =~ $pattern } <$in>;
	}
	return $n;
}

# Ends the recorders, and tests that all they saw is linearizable.  Returns the number of operations.
sub judge_history
{
	my ($self, $what) = @_;
	my $all = $self->tempdir . '/all.history';
	my $check = $self->built('history/check_history');

	kill('TERM', map { $_->{pid} } @{ $self->{recorders} });
	for my $recorder (@{ delete $self->{recorders} })
	{
		waitpid($recorder->{pid}, 0);
		croak "the recorder $recorder->{name} wrote no history" if !-e $recorder->{file};
		append($all, slurp($recorder->{file}));
	}
	my $n = slurp($all) =~ tr/\n//;
	my $said = qx($check $all);
	is($?, 0, "$what: the history is linearizable") or diag($said);
	note("$n operations: $said");
	return $n;
}

# Returns how many of the acknowledged keys and log entries a server lacks.
sub lost
{
	my ($self, $id, @record) = @_;
	my $missing = 0;

	for my $kind (qw(kv log))
	{
		my @acked = grep { $_->{kind} eq $kind && $_->{outcome} eq 'ack' } @record;
		$missing += $self->count_wrong($id, $kind, splice(@acked, 0, 4000)) while @acked;
	}
	return $missing;
}

# Every acknowledged key and log entry is on every member; refused ones on none.
sub check_record
{
	my ($self, $what, @record) = @_;

	for my $id ($self->running)
	{
		my $extra = 0;

		is($self->lost($id, @record), 0, "$what: server $id has everything that was acknowledged");
		my @refused = grep { $_->{kind} eq 'kv' && $_->{outcome} eq 'refused' } @record;
		$extra = $self->query($id,
			'SELECT count(*) FROM (VALUES '
			  . join(',', map { "('$_->{name}')" } @refused)
			  . ") AS v(k) WHERE pgraft_kv_exists(k, 'local')")
		  if @refused;
		is($extra, 0, "$what: server $id has nothing that was refused");
	}
	return;
}

sub count_wrong
{
	my ($self, $id, $kind, @entries) = @_;
	my $values = join(',', map { "('$_->{name}','$_->{value}')" } @entries);

	return $self->query($id, "SELECT count(*) FROM (VALUES $values) AS v(k, val)
		WHERE pgraft_kv_get(k, 'local') IS DISTINCT FROM val") if $kind eq 'kv';
	return $self->query($id, "SELECT count(*) FROM (VALUES $values) AS v(data, index)
		WHERE NOT EXISTS (SELECT FROM pgraft_log_get_entry(v.index::bigint) AS e
			WHERE e.data_text = v.data)");
}

# Every acknowledged row is on every running server once these have replayed
# what the primary has; every row was at least tried.
sub check_rows
{
	my ($self, $what, @record) = @_;
	my %tried = map { $_->{name} => $_->{outcome} } @record;
	local $PgraftSql::kept = $PgraftSql::kept || {};

	$self->wait_replayed;
	for my $id ($self->running)
	{
		next if $self->{frozen}{$id};
		my %found = map { $_ => 1 } split /\n/, $self->query($id, 'SELECT name FROM writes');
		my @lost = grep { $tried{$_} eq 'ack' && !$found{$_} } keys %tried;
		my @refused = grep { $tried{$_} eq 'refused' && $found{$_} } keys %tried;
		is(scalar @lost, 0, "$what: server $id has every acknowledged row") or diag("for example $lost[0]");
		is(scalar @refused, 0, "$what: server $id has no refused row") or diag("for example $refused[0]");
	}
	return;
}

1;
