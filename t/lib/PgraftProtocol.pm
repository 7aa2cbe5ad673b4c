# PgraftProtocol.pm
#
# A client that sends exactly the protocol messages that a test names, as a particular driver would.
# It logs in over TCP with SCRAM.

package PgraftProtocol;

use strict;
use warnings FATAL => 'all';

use parent qw(PgraftSql Exporter);

use Carp qw(croak);
use Digest::SHA qw(hmac_sha256 sha256);
use IO::Socket::INET;
use MIME::Base64 qw(decode_base64 encode_base64);

our @EXPORT_OK = qw(message parse describe bind_to DESCRIBE_PORTAL EXECUTE SYNC);

sub message { my ($type, $body) = @_; return $type . pack('N', 4 + length $body) . $body; }
sub parse { my ($name, $sql) = @_; return message('P', pack('Z*Z*n', $name, $sql, 0)); }
sub describe { my ($name) = @_; return message('D', "S$name\0"); }
sub bind_to { my ($name, @values) = @_; return message('B', pack('xZ*nn(N/a*)*', $name, 0, scalar @values, @values) . "\0\0"); }

use constant DESCRIBE_PORTAL => message('D', "P\0");
use constant EXECUTE => message('E', pack('xN', 0));
use constant SYNC => message('S', '');

sub deadline { return time() + 90; }

# Logs in at a port of 127.0.0.1.  %startup has the user, and any further startup parameters.
# Its entry "from" is the client's own address instead.
sub new
{
	my ($class, $port, $password, %startup) = @_;
	my $socket = IO::Socket::INET->new(PeerAddr => "127.0.0.1:$port", LocalAddr => delete $startup{from})
	  or croak "could not connect to port $port: $!";
	my $self = bless { socket => $socket, in => '', owner => $$, notices => '' }, $class;

	$self->transmit('', pack('N(Z*)*', PgraftSql::PROTOCOL, database => 'postgres', %startup) . "\0", deadline());
	$self->authenticate($password) if $self->challenge =~ /SCRAM/;
	croak "the login failed: $self->{error}" if $self->answer ne '';
	return $self;
}

# Returns the data of the next authentication request.
sub challenge
{
	my ($self) = @_;
	my ($type, $body) = $self->receive(deadline());

	croak 'the login failed: ' . ($body // 'no answer') if ($type // '') ne 'R';
	return substr($body, 4);
}

sub authenticate
{
	my ($self, $password) = @_;
	my $first = 'n=,r=nonce';

	$self->transmit('p', pack('Z*N/a*', 'SCRAM-SHA-256', "n,,$first"), deadline());
	my $challenge = $self->challenge;
	my %field = map { split /=/, $_, 2 } split /,/, $challenge;
	my $salted = my $round = hmac_sha256(decode_base64($field{s}) . pack('N', 1), $password);
	$salted ^= $round = hmac_sha256($round, $password) for 2 .. $field{i};
	my $key = hmac_sha256('Client Key', $salted);
	my $final = "c=biws,r=$field{r}";
	my $proof = $key ^ hmac_sha256("$first,$challenge,$final", sha256($key));
	$self->transmit('p', "$final,p=" . encode_base64($proof, ''), deadline());
	return;
}

# Sends messages in one write, and does not wait.
sub post
{
	my ($self, @messages) = @_;
	local $SIG{PIPE} = 'IGNORE';

	print { $self->{socket} } join '', @messages;
	return $self;
}

# Reads up to ReadyForQuery.  Returns the rows with commas between them, "ERROR" with the SQLSTATE, or "LOST".
sub answer
{
	my ($self) = @_;
	my ($code, @rows);

	while (my ($type, $body) = $self->receive(deadline()))
	{
		return $code ? "ERROR $code" : join(',', @rows) if $type eq 'Z';
		push @rows, PgraftSql::row($body) if $type eq 'D';
		$self->{notices} .= PgraftSql::report($body, 0) . "\n" if $type eq 'N';
		$self->{parameters}{ unpack('Z*', $body) } = (unpack('Z*Z*', $body))[1] if $type eq 'S';
		next if $type ne 'E' || $code;
		($code) = $body =~ /\0C(\w{5})\0/;
		$self->{error} = $body =~ tr/\0/\n/r;
	}
	return $code ? "ERROR $code" : 'LOST';
}

# Each of these is one round trip, and returns its answer.
sub exchange { my ($self, @messages) = @_; return $self->post(@messages, SYNC)->answer; }
sub query { my ($self, $sql) = @_; return $self->post(message('Q', "$sql\0"))->answer; }
sub prepare { my ($self, $name, $sql) = @_; return $self->exchange(parse($name, $sql), describe($name)); }
sub call { my ($self, $name, @values) = @_; return $self->exchange(bind_to($name, @values), EXECUTE); }

1;
