# Copyright (c) 2026, pgraft contributors

# The upgrade from the first release needs a full stop.  A member that meets one of that release says so at
# once and does not work with it, and no server logs a member's secret.
#
# This script plays the old member.  "make test-older" also upgrades a cluster of the real release.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::INET;
use PgraftChecksum qw(crc32c);
use PgraftCluster;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

# of include/pgraft/wire.h, shmem.h and raft.h
use constant { HELLO => 1, HELLO_REPLY => 2, PING => 3, PONG => 4, MESSAGE => 5, REQUEST => 6, REPLY => 7, HEADER => 56 };
use constant { HAS_ROOM => 16, NOT_LEADER => 4, HEARTBEAT => 7, FAR_TERM => 1_000_000 };

my $advice = qr/member \d runs a release of pgraft that is too old.*Stop all members/s;
my ($cluster, @address);

played_member();
real_release() if $ENV{PGRAFT_OLDER};
done_testing();

sub played_member
{
	$cluster = PgraftCluster->new(ha => 1, nodes => 2, conf => "pgraft.hold_level = on\n");
	$cluster->form;

	# the first release ends a connection at the first value that is no number, and logs that value
	my ($first) = $cluster->query(2, 'SELECT conninfo FROM pg_stat_wal_receiver') =~ /pgraft\.standby=(\S+)/i;
	like($first, qr/^[a-z_]+$/, 'an old primary stops before it reads the secret');

	my @incarnations = split /\n/, $cluster->query(1, 'SELECT incarnation FROM pg_stat_pgraft_members ORDER BY node_id');
	@address = (unpack('x16 Q<', slurp_file($cluster->node(1)->data_dir . '.pgraft/identity')), 2, 1, reverse @incarnations);
	$cluster->node(2)->stop;

	my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', LocalPort => $cluster->port(2), Listen => 5, ReuseAddr => 1, Timeout => 60)
	  or die "could not listen: $!";
	my $hello = pack('CCS<Q<(C/a)3', 0, 0, $cluster->port(2), 4711, 'pgraft', 'node2', '127.0.0.1');
	my $inbound = $listener->accept or die "the member did not connect: $!";
	receive($inbound, HELLO);
	send_frame($inbound, HELLO_REPLY, $hello);
	receive($inbound, REQUEST);

	# the answer to that request is lost, because there is no connection for it yet
	my $outbound = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $cluster->port(1)) or die "could not connect: $!";
	my $heartbeat = pack('CCS<S<S<Q<Q<', HEARTBEAT, 0, 0, 1 | 1 << 4, 0, FAR_TERM, 1);
	send_frame($outbound, HELLO, $hello);
	receive($outbound, HELLO_REPLY);
	send_frame($outbound, MESSAGE, $heartbeat);
	my ($token, $kind) = (0, 0);
	($token, $kind) = unpack('Q<L<', receive($inbound, REQUEST)) while $kind != HAS_ROOM;
	send_frame($outbound, REPLY, pack('Q<L<L<Q<Q<', $token, NOT_LEADER, 0, 0, 0));
	send_frame($outbound, MESSAGE, $heartbeat);
	send_frame($outbound, PING, pack('Q', 1));
	receive($outbound, PONG);

	like(slurp_file($cluster->node(1)->logfile), qr/WARNING: +$advice/, 'the server log says what to do about a member of the first release');
	$cluster->eventually_is(1, q{SELECT detail ~ 'too old.*Stop all members' FROM pgraft_health WHERE check_name = 'worker' AND status <> 'ok'},
		't', 'pgraft_health says what to do about a member of the first release');
	cmp_ok($cluster->query(1, 'SELECT pgraft_get_term()'), '<', FAR_TERM, 'the messages of the old member are ignored');

	close($_) for $inbound, $outbound, $listener;
	$cluster->start_node(2);
	$cluster->wait_streaming(2);
	$cluster->eventually_is(1, 'SELECT failure FROM pg_stat_pgraft', '', 'the warning ends when the member is upgraded');
	$cluster->node($_)->stop for 2, 1;
	return;
}

sub send_frame
{
	my ($socket, $type, $body) = @_;
	my $header = pack('a4CCS<L<L<Q<L<L<Q<Q<L<', 'PGRF', 1, $type, 0, length($body), crc32c($body), @address, 0);

	syswrite($socket, $header . pack('L<', crc32c($header)) . $body) or die "could not send: $!";
	return;
}

# Returns the payload of the next frame of that type.
sub receive
{
	my ($socket, $wanted) = @_;
	my ($type, $length, $body) = (0, 0, '');

	while ($type != $wanted)
	{
		($type, $length) = unpack('x5 C x2 L<', read_bytes($socket, HEADER));
		$body = read_bytes($socket, $length);
		send_frame($socket, PONG, $body) if $type == PING;
	}
	return $body;
}

sub read_bytes
{
	my ($socket, $length) = @_;
	my $bytes = '';

	while (length($bytes) < $length)
	{
		IO::Select->new($socket)->can_read(60) or die 'the member sent nothing';
		sysread($socket, $bytes, $length - length($bytes), length($bytes)) or die 'the member closed the connection';
	}
	return $bytes;
}

# One member has a snapshot, and the others replay the log.
sub real_release
{
	my $path = $ENV{PATH};

	# the database must have the SQL objects of the release before it is a member
	$cluster = PgraftCluster->new(ha => 1, nodes => 3, name => 'real', timers => { map { $_ => undef } qw(failover stall silence) },
		conf => "wal_keep_size = 512MB\n");
	$cluster->expect_failovers(unknown => 'any', crash => 'any');
	$cluster->node(1)->append_conf('postgresql.auto.conf', 'pgraft.mode = consensus');
	$cluster->start_node(1);
	$cluster->query(1, q{DROP EXTENSION pgraft; CREATE EXTENSION pgraft VERSION '1.0'});
	$cluster->query(1, 'ALTER SYSTEM RESET pgraft.mode');
	$cluster->node(1)->stop;
	{
		local $ENV{PATH} = PgraftRelease::install((PgraftRelease::all())[0]) . ":$path";
		$cluster->form;
	}
	my $writer = $cluster->start_sql_writer('w');
	$cluster->wait_writes($writer, 50);
	$cluster->query(2, 'SELECT pgraft_switchover(2)');
	$cluster->wait_stable;
	$cluster->query(1, 'SELECT pgraft_snapshot()');

	$cluster->node(3)->stop;
	$cluster->start_node(3);
	$cluster->eventually_logs(3, $advice, 'an upgraded member says that the others are too old');
	command_like([ 'pgraftctl', 'status', '-d', $cluster->node(3)->connstr('postgres') ], $advice,
		'pgraftctl status names the members that are too old, also with the old SQL objects');
	$cluster->wait_writes($writer, 50);

	# a standby that has not heard of the old release tries the primary
	my $secret = 'f00d' x 16;
	my $options = "-c PGRAFT.STANDBY=upgrade -c pgraft.standby=3:$secret";
	command_fails_like([ 'psql', '-Xc', 'IDENTIFY_SYSTEM', '-d', $cluster->node(2)->connstr('postgres') . " replication=true options='$options'" ],
		qr/invalid value .*"upgrade"/, 'the old primary refuses an upgraded standby');
	unlike(slurp_file($cluster->node($_)->logfile), qr/[0-9a-f]{64}/, "server $_ has logged no secret") for 1 .. 3;

	$cluster->node($_)->stop for 1, 3, 2;
	$cluster->start_node($_) for 1 .. 3;
	my $primary = $cluster->wait_primary;
	$cluster->wait_stable;
	$cluster->wait_writes($writer, 50);
	$cluster->query($primary, 'ALTER EXTENSION pgraft UPDATE');
	$cluster->check_same_rows('after the full stop', $writer->stop);
	ok($cluster->wait_converged, 'all members have the same state');
	return;
}
