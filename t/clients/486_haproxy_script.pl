# Copyright (c) 2026, pgraft contributors

# deploy/haproxy/primary.lua finds the primary although HAProxy was held up for longer than the
# script's pause, as on a busy machine.  HAProxy 2.6 loses the timer of core.msleep() in that case.
# The test itself plays the only member, which is down at first.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::INET;
use IPC::Run;
use PgraftEventually qw(poll);
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

$ENV{PATH} .= ':/usr/sbin:/sbin';
plan(skip_all => 'there is no haproxy') if !grep { -x "$_/haproxy" } split /:/, $ENV{PATH};

my $area = PostgreSQL::Test::Utils::tempdir();
my %port = map { $_ => free_port() } qw(front http postgres closed);

# Holds up the second pause for 0.3 s, in few instructions, so that HAProxy does not interrupt it.
append_to_file("$area/hold_up.lua", <<'LUA');
local pauses = 0

local function held_up(pause)
	return function(ms)
		pauses = pauses + 1
		if pauses == 2 then
			local finish = os.clock() + 0.3

			while os.clock() < finish do
				string.rep("a", 3000):find(".-b")
			end
			io.stderr:write("held up\n")
		end
		return pause(ms)
	end
end

core.msleep = held_up(core.msleep)
act.wake_time = held_up(act.wake_time)
LUA

# The checks of the other thread keep HAProxy's clock running meanwhile.
append_to_file("$area/haproxy.cfg", <<"CONF");
global
    maxconn 20
    nbthread 2
    tune.lua.session-timeout 0
    lua-load $area/hold_up.lua
    lua-load $ENV{PGRAFT_SOURCE}/deploy/haproxy/primary.lua

defaults
    mode tcp
    timeout connect 1m
    timeout client 1h
    timeout server 1h

listen primary
    bind 127.0.0.1:$port{front}
    tcp-request inspect-delay 1h
    tcp-request content lua.find_primary node1=127.0.0.1:$port{http}
    server node1 127.0.0.1:$port{postgres}

backend checked
    server-template down 8 127.0.0.1:$port{closed} check inter 50ms
CONF

my $postgres = listener($port{postgres});
my $haproxy = IPC::Run::start([ 'haproxy', '-db', '-f', "$area/haproxy.cfg" ], '>&', "$area/haproxy.log");
my $client = poll(sub { IO::Socket::INET->new("127.0.0.1:$port{front}") })
  or die 'HAProxy does not listen: ' . slurp_file("$area/haproxy.log");

ok(poll(sub { slurp_file("$area/haproxy.log") =~ /^held up$/m }), 'HAProxy is held up in a pause of the script');
ok(!is_ready($postgres), 'the client waits while no member answers');

my $http = listener($port{http});
local $SIG{PIPE} = 'IGNORE';
ok(poll(sub { answer_as_primary(); return is_ready($postgres) }), 'the client reaches the primary when there is one');
done_testing();

END
{
	local $? = $?;
	$haproxy->kill_kill(grace => 1) if $haproxy;
}

sub listener
{
	my ($port) = @_;

	return IO::Socket::INET->new(Listen => 20, LocalAddr => "127.0.0.1:$port", ReuseAddr => 1) // die "could not listen: $!";
}

sub is_ready
{
	my ($socket, $seconds) = @_;
	my @ready = IO::Select->new($socket)->can_read($seconds // 0);

	return scalar @ready;
}

# Answers each request at once, because the script waits for only 0.2 s.
sub answer_as_primary
{
	while (is_ready($http, 0.2))
	{
		my $asker = $http->accept or next;

		sysread($asker, my $request, 100);
		syswrite($asker, "HTTP/1.0 200 OK\r\n\r\n");
	}
	return;
}
