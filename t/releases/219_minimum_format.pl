# Copyright (c) 2026, pgraft contributors

# A new cluster begins at the minimum format version, and stored data rises to it before anything else happens.  A
# member that meets a release below it says so at once, and does not work with it.
#
# This script plays the old members.  "make test-older" also tries real releases.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::INET;
use PgraftChecksum qw(crc32c);
use PgraftCluster;
use PgraftEventually qw(eventually);
use PgraftFixture;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

# of include/pgraft/wire.h, shmem.h and raft.h
use constant { HELLO => 1, HELLO_REPLY => 2, PING => 3, PONG => 4, MESSAGE => 5, REQUEST => 6, REPLY => 7, HEADER => 56 };
use constant { ANNOUNCEMENT => 16, NO_QUESTION => 0xFFFFFFFF, HEARTBEAT => 7, FAR_TERM => 1_000_000 };

use constant FORMATS => 'SELECT DISTINCT cluster_level FROM pgraft_releases()';
use constant FAILURE => 'SELECT failure FROM pg_stat_pgraft';

my ($cluster, @address);

new_cluster();
stored_data();
played_members();
if ($ENV{PGRAFT_OLDER})
{
	real_release($_, qr/member \d runs a release.*too old.*Stop all members/s, '') for qw(1.0 1.5);
	real_release('1.6', qr/the cluster has format version 0.*too old.*pgraft.hold_level" off/s, "pgraft.hold_level = on\n");
}
done_testing();

sub new_cluster
{
	$cluster = PgraftCluster->new(nodes => 2, name => 'new', conf => "pgraft.hold_level = on\n");
	$cluster->node($_)->append_conf('postgresql.conf', "pgraft.initial_cluster = '" . join(',', map { "node$_=127.0.0.1:" . $cluster->port($_) } 1, 2) . "'")
	  for 1, 2;
	$cluster->start_node(1);
	$cluster->query(1, 'CREATE EXTENSION pgraft; SELECT pgraft_init()');
	is($cluster->query(1, q{SELECT pgraft_lock('job', 'me') IS NOT NULL}), 't', 'a lock works although a member of a new cluster is absent');
	is($cluster->query(1, FORMATS), 8, 'a new cluster has the minimum format version, whatever pgraft.hold_level says');
	$cluster->start_node(2);
	$cluster->query(2, 'CREATE EXTENSION pgraft');
	$cluster->wait_voters(2);
	is($cluster->query(1, FORMATS), 8, 'pgraft.hold_level keeps a new cluster at the minimum');
	$cluster->query($_, 'ALTER SYSTEM SET pgraft.hold_level = off; SELECT pg_reload_conf()') for 1, 2;
	$cluster->eventually_is(1, 'SELECT min(cluster_level) = max(level) AND max(level) > 8 FROM pgraft_releases()', 't', 'the format version rises without it');
	$cluster->node($_)->stop for 2, 1;
	return;
}

# A member that reads only format version 7 leads, and cannot raise it.
sub stored_data
{
	$cluster = PgraftFixture::restore((grep { $_->{sql_version} eq '1.5' } PgraftRelease::all())[0], 'member');
	my $node = $cluster->node(1);

	$node->append_conf('postgresql.conf', "pgraft.hold_level = on\npgraft.developer_level = 7");
	$cluster->start;
	$cluster->wait_until('the member leads', sub { ($cluster->ask(1, 'SELECT pgraft_is_leader()') // '') eq 't' });
	like(($cluster->try_query(1, q{SET pgraft.request_timeout = 1000; SELECT pgraft_kv_put('early', 'x')}))[2], qr/57P03.*Nothing was changed/s,
		'a leader below the minimum proposes no write');
	is($cluster->query(1, 'SELECT loaded FROM pg_stat_pgraft_ha'), 'f', 'nor does it act on its cluster document');
	$node->stop;

	$node->adjust_conf('postgresql.conf', 'pgraft.developer_level', undef);
	$cluster->start;
	$cluster->eventually_is(1, FORMATS, 8, 'stored data rises to the minimum although pgraft.hold_level is on');
	$cluster->eventually_is(1, 'SELECT pgraft_is_primary()', 't', 'the member then becomes the primary');
	$node->stop;
	return;
}

sub played_members
{
	$cluster = PgraftCluster->new(ha => 1, nodes => 2);
	$cluster->form;

	my @incarnations = split /\n/, $cluster->query(1, 'SELECT incarnation FROM pg_stat_pgraft_members ORDER BY node_id');
	@address = (unpack('x16 Q<', slurp_file($cluster->node(1)->data_dir . '.pgraft/identity')), 2, 1, reverse @incarnations);
	$cluster->node(2)->stop;

	my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', LocalPort => $cluster->port(2), Listen => 5, ReuseAddr => 1, Timeout => 60)
	  or die "could not listen: $!";
	my $inbound = $listener->accept or die "the member did not connect: $!";
	receive($inbound, HELLO);
	send_frame($inbound, HELLO_REPLY, hello(1));
	receive($inbound, REQUEST);

	# release 1.0 announces nothing, and 1.6 with pgraft.hold_level announces less than it can read
	my $process = 1;
	for my $row ([ '1.0', undef, 0 ], [ '1.5.0', 7, 0 ], [ '1.6.0', 0, 1 ])
	{
		my ($release, $format, $fits) = @$row;
		my $offset = -s $cluster->node(1)->logfile;
		my $outbound = play(++$process, $release, $format);
		my $warnings = () = slurp_file($cluster->node(1)->logfile, $offset) =~ /WARNING: +member 2 runs a release/g;

		is($warnings, $fits ? 0 : 1, "release $release: the server log has " . ($fits ? 'no' : 'one') . ' warning');
		$cluster->eventually_is(1, q{SELECT count(*) FROM pgraft_health WHERE detail ~ 'too old.*on that member' AND status <> 'ok'},
			$fits ? 0 : 1, "release $release: pgraft_health " . ($fits ? 'does not complain' : 'says what to do'));
		$cluster->eventually_is(1, 'SELECT pgraft_get_term() >= ' . FAR_TERM, $fits ? 't' : 'f',
			"release $release: its messages are " . ($fits ? 'heard' : 'ignored'));
		close($outbound);
	}
	close($_) for $inbound, $listener;
	$cluster->node(1)->stop;
	return;
}

sub hello { my ($process) = @_; return pack('CCS<Q<(C/a)3', 0, 0, $cluster->port(2), $process, 'pgraft', 'node2', '127.0.0.1'); }

# Connects as a new process of member 2, and claims to lead in a far term.  Returns the socket once all that was read.
sub play
{
	my ($process, $release, $format) = @_;
	my $socket = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $cluster->port(1)) or die "could not connect: $!";

	send_frame($socket, HELLO, hello($process));
	receive($socket, HELLO_REPLY);
	if (defined $format)
	{
		my $data = pack('L<Z*L<3', $format, $release, 1000, 64, 64);

		send_frame($socket, REQUEST, pack('Q<L<L<Q<', NO_QUESTION, ANNOUNCEMENT, length($data), 64 << 20) . $data);
	}
	send_frame($socket, MESSAGE, pack('CCS<S<S<Q<Q<', HEARTBEAT, 0, 0, 1 | 1 << 4, 0, FAR_TERM, 1)) for 1, 2;
	send_frame($socket, PING, pack('Q', 1));
	receive($socket, PONG);
	return $socket;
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

# Upgrades the standbys of a running cluster that is too old, and then stops and starts all members.
sub real_release
{
	my ($version, $advice, $conf) = @_;
	my ($release) = grep { $_->{sql_version} eq $version } PgraftRelease::all();

	# the database must have the SQL objects of the release before it is a member
	$cluster = PgraftCluster->new(ha => 1, nodes => 3, name => "real_$release->{name}",
		timers => { map { $_ => undef } qw(failover stall silence) }, conf => "wal_keep_size = 512MB\n$conf");
	$cluster->expect_failovers(map { $_ => 'any' } qw(unknown crash silent worker_hangs));
	$cluster->node(1)->append_conf('postgresql.auto.conf', 'pgraft.mode = consensus');
	$cluster->start_node(1);
	$cluster->query(1, "DROP EXTENSION pgraft; CREATE EXTENSION pgraft VERSION '$version'");
	$cluster->query(1, 'ALTER SYSTEM RESET pgraft.mode');
	$cluster->node(1)->stop;
	{
		local $ENV{PATH} = PgraftRelease::install($release) . ":$ENV{PATH}";
		$cluster->form;
	}
	my $writer = $cluster->start_sql_writer('w');
	$cluster->wait_writes($writer, 50);

	$cluster->node(3)->stop;
	$cluster->start_node(3);
	eventually(sub { $cluster->ask(3, FAILURE) }, $advice, "release $version: an upgraded member says what is too old");
	$cluster->eventually_logs(3, $advice, "release $version: so does its log");
	like(($cluster->try_query(3, q{SET pgraft.request_timeout = 200; SELECT pgraft_kv_put('a', 'b')}))[2], $advice, "release $version: so does a write there");
	$cluster->wait_writes($writer, 50);
	is($cluster->query(3, 'SELECT count(*) FROM pg_stat_wal_receiver WHERE status = \'streaming\''), 0, "release $version: it does not stream");

	# a majority of this release goes on without a primary that it does not hear
	if ($release->{upgrade} ne 'rolling')
	{
		$cluster->node(2)->stop;
		$cluster->start_node(2);
		$cluster->wait_ok("release $version: an upgraded majority has the minimum", sub { ($cluster->ask(2, 'SHOW pgraft.member_state') // '') =~ /format=[89]/ });
		$cluster->wait_writes($writer, 50);
	}
	else
	{
		for my $id (1 .. 3)
		{
			$cluster->node($id)->append_conf('postgresql.conf', 'pgraft.hold_level = off');
			$cluster->node($id)->reload;
		}
		$cluster->wait_ok("release $version: the advice lets the upgraded member stream", sub { $cluster->wait_streaming(3); 1 });
	}
	unlike(slurp_file($cluster->node($_)->logfile), qr/[0-9a-f]{64}/, "release $version: server $_ has logged no secret") for 1 .. 3;

	$cluster->node($_)->stop for 1, 3, 2;
	$cluster->start_node($_) for 1 .. 3;
	my $primary = $cluster->wait_primary;
	$cluster->wait_stable(repair => 1);
	$cluster->wait_writes($writer, 50);
	$cluster->query($primary, 'ALTER EXTENSION pgraft UPDATE');
	$cluster->check_same_rows("release $version: after the full stop", $writer->stop);
	ok($cluster->wait_converged, "release $version: all members have the same state");
	is($cluster->query($_, FAILURE), '', "release $version: member $_ no longer complains") for 1 .. 3;
	$cluster->node($_)->stop for 1 .. 3;
	return;
}
