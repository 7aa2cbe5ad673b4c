# PgraftSql.pm
#
# Sends SQL to a server from within this process.  A psql for each statement takes more
# processor time than the server needs for the answer.
#
# This module speaks PostgreSQL's protocol through the server's Unix socket.  The answer
# is what "psql -XAtq -v ON_ERROR_STOP=1 -v VERBOSITY=verbose" prints, without the excerpt
# of a wrong statement.  Passwords, TCP and the commands of psql are left to psql.

package PgraftSql;

use strict;
use warnings FATAL => 'all';

use Errno;
use Fcntl;
use Socket qw(AF_UNIX SOCK_STREAM MSG_NOSIGNAL pack_sockaddr_un);
use Time::HiRes qw(time usleep);

use constant PROTOCOL => 3 << 16;

# Connections for the looks of a loop, by socket.  A loop says
# "local $PgraftSql::kept = $PgraftSql::kept || {}": they end with it.
our $kept;

# The statements of a script, as psql takes it apart; none if it has a command of psql.
sub statements
{
	my ($script) = @_;
	my @statements = ('');

	return $script if $script !~ /[;\\]/;
	while ($script =~ m{\G(?:
			[eE]'(?:[^'\\]|\\.|'')*+' | '(?:[^']|'')*+' | "[^"]*+" | (\$\w*\$).*?\1 |
			--[^\n]*+ | /\*.*?\*/ | (?: \w++(?!') | [^\w'"\$;\\/-]++ )++ | . )}gsx)
	{
		my $part = $&;

		return if $part eq '\\';
		$statements[-1] .= $part;
		push @statements, '' if $part eq ';';
	}
	return grep { /[^\s;]/ } @statements;
}

# Executes statements, up to the first that fails: (success, output, errors).  Gives up
# after {seconds}, or when there is no connection after {connect_seconds}.  The database is
# "postgres" unless {database} names another.  Returns nothing when psql must do it.
sub run
{
	my ($at, @statements) = @_;
	my $until = time() + $at->{seconds};
	my ($ok, @lines, @errors) = (1);

	return if !@statements || $at->{host} !~ m{^/};
	my $path = "$at->{host}/.s.PGSQL.$at->{port}";
	my $database = $at->{database} || 'postgres';
	my $keep = $kept && $database eq 'postgres' && @statements == 1 && leaves_nothing($statements[0]);
	my $connection = $keep && delete $kept->{$path};

	if (!$connection || !$connection->is_idle)
	{
		$connection = PgraftSql->connect($path, $database, time() + ($at->{connect_seconds} || $at->{seconds}), \@errors)
		  // return (0, '', join("\n", @errors));
		return if $connection->{password};
	}
	for my $statement (@statements)
	{
		$ok = $connection->execute($statement, $until, \@lines, \@errors);
		last if !$ok;
	}
	$kept->{$path} = $connection if $keep && !$connection->{lost};
	return ($ok, join("\n", @lines), join("\n", @errors));
}

# Whether another statement can follow on the same connection as if on a new one.
# "SELECT 1" asks whether the server lets somebody in, which only a new one can tell.
sub leaves_nothing
{
	my ($statement) = @_;

	return $statement =~ /^\s*(?:SELECT|SHOW)\b/i && $statement !~ /^\s*SELECT\s+1\s*;?\s*$/i;
}

# ----------------------------------------------------------------
# A connection
# ----------------------------------------------------------------

# undef when there is none; {password} is set when the server asks for one
sub connect
{
	my ($class, $path, $database, $until, $errors) = @_;
	my $self = bless { in => '', owner => $$ }, $class;
	my %options = (
		user => $ENV{PGUSER} || scalar getpwuid($>),
		database => $database,
		application_name => $ENV{PGAPPNAME} || 'psql',
		$ENV{PGOPTIONS} ? (options => $ENV{PGOPTIONS}) : ());

	socket($self->{socket}, AF_UNIX, SOCK_STREAM, 0) or die "could not make a socket: $!\n";
	fcntl($self->{socket}, F_SETFL, O_NONBLOCK) or die "could not set a socket: $!\n";
	while (!CORE::connect($self->{socket}, pack_sockaddr_un($path)))
	{
		# a postmaster that was stopped accepts nobody
		if (!$!{EAGAIN} || time() > $until)
		{
			push @$errors, "connection to server on socket \"$path\" failed: $!";
			return;
		}
		usleep(10_000);
	}
	$self->transmit('', pack('N', PROTOCOL) . join("\0", %options) . "\0\0", $until);
	while (my ($type, $body) = $self->receive($until))
	{
		return $self if $type eq 'Z';
		if ($type eq 'E')
		{
			push @$errors, "connection to server on socket \"$path\" failed: " . report($body, 0);
			return;
		}
		if ($type eq 'R' && unpack('N', $body) != 0)
		{
			$self->{password} = 1;
			return $self;
		}
	}
	push @$errors, "connection to server on socket \"$path\" failed: server closed the connection unexpectedly" if time() < $until;
	return;
}

# A server that ended the connection says so before it is asked.
sub is_idle
{
	my ($self) = @_;

	while ($self->wait_for_socket(0, time()))
	{
		my ($type) = $self->receive(time() + 1);

		# it may tell of a changed setting
		return 0 if !defined $type || $type !~ /[SN]/;
	}
	return $self->{in} eq '';
}

# Whether the statement succeeded; adds what it printed.
sub execute
{
	my ($self, $statement, $until, $lines, $errors) = @_;
	my ($ok, $answered, $before) = (1, 0, scalar @$lines);

	$self->transmit('Q', "$statement\0", $until);
	while (!$answered && (my ($type, $body) = $self->receive($until)))
	{
		$answered = $type eq 'Z';
		push @$lines, row($body) if $type eq 'D';
		push @$lines, $body =~ s/\n\z//r if $type eq 'd';
		push @$errors, report($body, 1) if $type =~ /[EN]/;
		$ok = 0 if $type eq 'E';

		# COPY FROM STDIN gets nothing
		$self->transmit('c', '', $until) if $type eq 'G';
	}
	if (!$answered)
	{
		$ok = 0;
		$self->{lost} = 1;
		push @$errors, 'server closed the connection unexpectedly', 'connection to server was lost' if time() < $until;
	}

	# psql prints nothing of a statement that failed
	splice(@$lines, $before) if !$ok;
	return $ok;
}

sub row
{
	my ($body) = @_;
	my $at = 2;
	my @fields;

	for (1 .. unpack('n', $body))
	{
		my $length = unpack('l>', substr($body, $at, 4));

		$at += 4;
		push @fields, $length > 0 ? substr($body, $at, $length) : '';
		$at += $length if $length > 0;
	}
	return join('|', @fields);
}

# an error or a notice, as libpq words it
sub report
{
	my ($body, $verbose) = @_;
	my %field = map { (substr($_, 0, 1) => substr($_, 1)) } grep { $_ ne '' } split /\0/, $body;
	my $is_error = $field{V} !~ /NOTICE|WARNING|INFO|LOG|DEBUG/;
	my @lines = ("$field{S}:  " . ($verbose ? "$field{C}: " : '') . $field{M});
	my @more = ([ D => 'DETAIL' ], [ H => 'HINT' ], [ q => 'QUERY' ], $is_error ? [ W => 'CONTEXT' ] : ());

	push @more, [ s => 'SCHEMA NAME' ], [ t => 'TABLE NAME' ], [ c => 'COLUMN NAME' ], [ d => 'DATATYPE NAME' ],
	  [ n => 'CONSTRAINT NAME' ]
	  if $verbose;
	push @lines, map { "$_->[1]:  $field{ $_->[0] }" } grep { defined $field{ $_->[0] } } @more;
	push @lines, "LOCATION:  $field{R}, $field{F}:$field{L}" if $verbose && defined $field{F};
	return join("\n", @lines);
}

# ----------------------------------------------------------------
# Messages
# ----------------------------------------------------------------

sub transmit
{
	my ($self, $type, $body, $until) = @_;

	utf8::encode($body) if utf8::is_utf8($body);
	my $message = $type . pack('N', 4 + length($body)) . $body;
	while ($message ne '' && $self->wait_for_socket(1, $until))
	{
		my $sent = send($self->{socket}, $message, MSG_NOSIGNAL);

		# receive() then finds the end of the connection
		return if !defined $sent && !$!{EAGAIN} && !$!{EINTR};
		substr($message, 0, $sent // 0, '');
	}
	return;
}

# (type, body), or nothing when the connection or the time has ended
sub receive
{
	my ($self, $until) = @_;

	while (1)
	{
		if (length($self->{in}) >= 5)
		{
			my ($type, $length) = unpack('aN', $self->{in});

			if (length($self->{in}) > $length)
			{
				my $message = substr($self->{in}, 0, 1 + $length, '');
				return ($type, substr($message, 5));
			}
		}
		return if !$self->wait_for_socket(0, $until);
		my $n = sysread($self->{socket}, $self->{in}, 1 << 16, length($self->{in}));
		return if defined $n ? $n == 0 : !$!{EAGAIN} && !$!{EINTR};
	}
}

# until it can be read from or written to
sub wait_for_socket
{
	my ($self, $to_write, $until) = @_;
	my $bits = '';

	vec($bits, fileno($self->{socket}), 1) = 1;
	while (1)
	{
		my $left = $until - time();
		my $ready = $bits;
		my $n = select($to_write ? undef : $ready, $to_write ? $ready : undef, undef, $left > 0 ? $left : 0);

		return $n > 0 if $n >= 0 || !$!{EINTR};
	}
}

sub DESTROY
{
	my ($self) = @_;

	# the same connection is open in the children of this process
	send($self->{socket}, 'X' . pack('N', 4), MSG_NOSIGNAL) if $self->{socket} && $self->{owner} == $$;
	return;
}

1;
