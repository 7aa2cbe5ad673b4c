# PgraftCluster/Http.pm
#
# Methods of PgraftCluster: the members' HTTP service, and a client for it that can be as slow and
# rude as a test wants.

package PgraftCluster::Http;

use strict;
use warnings FATAL => 'all';

use File::Temp ();
use IO::Select;
use IO::Socket::INET;
use IPC::Run ();
use JSON::PP qw(decode_json);
use MIME::Base64 qw(encode_base64);
use PgraftSystem qw(append free_port slurp);
use Test::More;
use Time::HiRes qw(time);

use constant ANSWER_SECONDS => 10;

sub http_port { my ($self, $id) = @_; return $self->{http}{$id} ||= free_port(); }

sub http_conf
{
	my ($self, $id) = @_;

	return "pgraft.http_port = @{[ $self->http_port($id) ]}\npgraft.http_listen_addresses = '@{[ $self->address($id) ]}'\n";
}

# As on servers that pgraftctl makes with certificates, $user logs in by TCP only with TLS.
sub require_tls
{
	my ($self, $user) = @_;
	my $directory = $self->certificates;

	for my $id ($self->ids)
	{
		my $node = $self->node($id);
		my $file = $node->data_dir . '/pg_hba.conf';
		my $others = slurp($file);

		unlink($file);
		$node->append_conf('pg_hba.conf', "hostnossl all $user all reject\nhostssl all $user all scram-sha-256\n$others");
		$node->append_conf('postgresql.conf', "ssl = on\nssl_cert_file = '$directory/node$id.crt'\nssl_key_file = '$directory/node$id.key'\n");
		$node->reload;
		$self->wait_until("server $id offers TLS", sub { ($self->ask($id, 'SHOW ssl') // '') eq 'on' });
	}
	return;
}

# Sets pgraft.http_ssl on all servers.
sub encrypt_http
{
	my ($self) = @_;

	for my $id ($self->ids)
	{
		$self->node($id)->append_conf('postgresql.conf', "pgraft.http_ssl = on\n");
		$self->node($id)->reload;
	}
	for my $id ($self->ids)
	{
		$self->wait_until("server $id encrypts HTTP", sub { $self->status_of($id, '/liveness', tls => []) == 200 });
	}
	return;
}

# An open connection, or undef when it is refused.
sub http_connect
{
	my ($self, $id) = @_;

	return IO::Socket::INET->new(PeerAddr => $self->{http_address} || $self->address($id), PeerPort => $self->http_port($id), Timeout => ANSWER_SECONDS);
}

# Sends a request and returns { status, head, text }; status 0: there was no answer.
# Options: method, head (more header lines), body, login (user:password), seconds; tls, a
# list of options of "openssl s_client".
sub http
{
	my ($self, $id, $path, %options) = @_;
	my $method = $options{method} || 'GET';
	my $head = $options{head} || '';
	my $body = $options{body};

	$head .= 'Content-Length: ' . length($body) . "\r\n" if defined $body;
	$head .= 'Authorization: Basic ' . encode_base64($options{login}, '') . "\r\n" if defined $options{login};
	my $request = "$method $path HTTP/1.1\r\nHost: localhost\r\n$head\r\n" . ($body // '');
	return parse_answer($self->speak_tls($id, $request, @{ $options{tls} })) if $options{tls};
	my $socket = $self->http_connect($id) or return { status => 0, head => '', text => '' };
	local $SIG{PIPE} = 'IGNORE';
	print $socket $request;
	return parse_answer(read_all($socket, $options{seconds} || ANSWER_SECONDS));
}

sub speak_tls
{
	my ($self, $id, $request, @options) = @_;
	my ($said, $errors) = ('', '');

	# no pipe: after a failed handshake, openssl exits without reading its input
	my $input = File::Temp->new;
	append($input->filename, $request);
	IPC::Run::run([ 'openssl', 's_client', '-connect', '127.0.0.1:' . $self->http_port($id), '-quiet', '-ign_eof', @options ],
		'<', $input->filename, '>', \$said, '2>', \$errors, IPC::Run::timeout(ANSWER_SECONDS * 6));
	return $said;
}

sub parse_answer
{
	my ($answer) = @_;
	my ($head, $text) = split /\r\n\r\n/, $answer, 2;

	return { status => 0, head => '', text => '' } if !defined $head || $head !~ m{^HTTP/1\.[01] (\d+)};
	return { status => $1, head => $head, text => $text // '' };
}

# what comes until the other side closes
sub read_all
{
	my ($socket, $seconds) = @_;
	my $end = time() + $seconds;
	my $select = IO::Select->new($socket);
	my $all = '';

	while (time() < $end && $select->can_read($end - time()))
	{
		sysread($socket, my $part, 65536) or last;
		$all .= $part;
	}
	return $all;
}

# The value of a metric of a server, undef if it has none; label: one more of its labels.
sub metric
{
	my ($self, $id, $name, $label) = @_;
	my $more = defined $label ? ",\Q$label\E" : '';

	return ($self->http($id, '/metrics')->{text} =~ /^$name\{scope="[^"]*",name="[^"]*"$more\} (\S+)$/m)[0];
}

sub status_of { my ($self, $id, $path, %options) = @_; return $self->http($id, $path, %options)->{status}; }

sub json_of { my ($self, $id, $path, %options) = @_; return decode_json($self->http($id, $path, %options)->{text}); }

# Until the paths have these codes on a server, as in wait_codes(1, '/primary' => 200).
sub wait_codes
{
	my ($self, $id, %codes) = @_;
	my %found;

	my $agree = eval {
		$self->wait_until("server $id answers as expected", sub {
			%found = map { $_ => $self->status_of($id, $_) } keys %codes;
			return !grep { $found{$_} != $codes{$_} } keys %codes;
		}, 20);
	};
	diag($@) if !$agree;
	return is_deeply(\%found, \%codes, "server $id: " . join(', ', map { "$_ $codes{$_}" } sort keys %codes));
}

1;
