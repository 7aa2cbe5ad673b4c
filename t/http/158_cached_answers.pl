# Copyright (c) 2026, pgraft contributors

# The process that talks to HTTP clients repeats answers to health checks without the worker, but
# never one that has become untrue.  GET in HTTP/1.1 always asks the worker, so it tells the truth here.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(children);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 3);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;
my @stopped;

without_worker($primary, 'HEAD /primary HTTP/1.1', 'Host: db');
without_worker($primary, 'OPTIONS / HTTP/1.0', 'content-length: 0');
without_worker($standby, 'GET /replica HTTP/1.0');
always_fresh($_) for 'GET /replica HTTP/1.1', 'GET /patroni HTTP/1.0', 'HEAD /replica?lag=1GB HTTP/1.0';
same_beginning();
isolated();
other_requests();
follows('a reload', $standby, '/replica', 503, sub { set($standby, q{pgraft.http_tags = 'noloadbalance'}) });
follows('another reload', $standby, '/replica', 200, sub { set($standby, q{pgraft.http_tags = ''}) });
follows('a change of the mode', $standby, '/async', 200, sub { set($primary, 'pgraft.synchronous_mode = async') });

# while paused, the primary keeps its role without a lease
$cluster->query($primary, 'SELECT pgraft_pause()');
follows('the end of the lease', $primary, '/primary', 503, sub { stop($primary, 'pgraft consensus') });
follows('a new lease', $primary, '/primary', 200, \&go_on);
follows('a fence', $primary, '/primary', 503, sub { stop($primary, 'pgraft ha'); $cluster->kill9($_) for $standby, $other });
go_on();
done_testing();

sub check { my ($id, $path, %options) = @_; return $cluster->status_of($id, $path, method => 'HEAD', %options); }
sub stop { push @stopped, $cluster->worker_pid(@_); return kill('STOP', @stopped); }
sub go_on { return kill('CONT', splice(@stopped)); }

sub set
{
	my ($id, $setting) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', "$setting\n");
	$cluster->node($id)->reload;
	return;
}

sub send_lines
{
	my ($id, $seconds, @lines) = @_;
	my $socket = $cluster->http_connect($id);

	syswrite($socket, join("\r\n", @lines, '', ''));
	return PgraftCluster::Http::parse_answer(PgraftCluster::Http::read_all($socket, $seconds));
}

# Returns the worker's answer, and the next one while the worker stands still.
sub ask_twice
{
	my ($id, @lines) = @_;

	go_on();
	push @stopped, $cluster->worker_pid($id, 'pgraft http');
	my $first = send_lines($id, 10, @lines);
	kill('STOP', @stopped);
	return ($first, send_lines($id, 0.3, @lines));
}

sub without_worker
{
	my ($id, @lines) = @_;
	my @answers;

	$cluster->wait_until("$lines[0] is answered while the worker stands still", sub { @answers = ask_twice($id, @lines); $answers[1]{status} == 200 }, 20);
	$cluster->wait_until("$lines[0] is not answered any more", sub { send_lines($id, 0.3, @lines)->{status} == 0 }, 20);
	go_on();
	$_->{head} = [ sort map { s/^Date: \w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT$/Date/r } split /\r\n/, $_->{head} ] for @answers;
	is_deeply($answers[1], $answers[0], "$lines[0] gets the same answer without the worker, for a short time");
	return;
}

sub always_fresh
{
	my ($line) = @_;

	is(join(' ', map { $_->{status} } ask_twice($standby, $line, 'Host: db')), '200 0', "$line needs the worker each time");
	go_on();
	return;
}

sub same_beginning
{
	my @lines = ('HEAD / HTTP/1.0', 'Cookie: ' . 'x' x 2000);

	is(join(' ', map { send_lines($standby, 10, @lines, "Accept: $_")->{status} } 'text/html', '*/*', 'text/html'),
		'200 503 200', 'requests that only begin alike have their own answers');
	return;
}

sub isolated
{
	my ($child) = children($cluster->worker_pid($primary, 'pgraft http'));

	unlike(slurp_file("/proc/$child/maps"), qr/^\S+ .w.s /m, 'the process that talks to clients has no writable shared memory');
	return;
}

sub other_requests
{
	my $lines = sub { return [ sort map { s/^Date: \w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT$/Date/r =~ s/Length: \d+/Length/r } split /\r\n/, $cluster->http($standby, @_)->{head} ] };

	is_deeply($lines->($_, method => 'HEAD'), $lines->($_), "HEAD $_ has the header lines of GET") for qw(/primary /replica);
	for my $case ([ 'tag_zone=b', 503 ], [ 'lag=much', 400 ], [ 'replication_state=in+archive+recovery', 503 ])
	{
		my ($query, $status) = @$case;

		is(join(' ', map { check($standby, $_) } '/replica', "/replica?$query", '/replica'), "200 $status 200", "the query $query has an answer of its own");
	}
	is(check($standby, '/') . ' ' . check($standby, '/', head => "Accept: text/html\r\n"), '503 200', 'a browser has an answer of its own');

	my $socket = $cluster->http_connect($standby);
	syswrite($socket, "HEAD /replica HTTP/1.0\r\n\r\n" . 'x' x 20_000);
	like(PgraftCluster::Http::read_all($socket, 10), qr{^HTTP/1\.1 200 }, 'a client that sends more than its request gets the answer');
	return;
}

# HEAD is asked all the time, so that there is an old answer to repeat.
sub follows
{
	my ($what, $id, $path, $code, $change) = @_;

	$cluster->wait_until("$path is not $code before $what", sub { check($id, $path) != $code });
	$change->();
	$cluster->wait_until("GET $path is $code after $what", sub { check($id, $path); return $cluster->status_of($id, $path) == $code });
	is(check($id, $path), $code, "HEAD $path is $code at once after $what");
	return;
}

END { go_on(); }
