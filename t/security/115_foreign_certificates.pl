# Copyright (c) 2026, pgraft contributors

# Access to the members' port with a certificate that their CA has signed: an
# application's certificate, and a lost member's.  SECURITY.md says what each can do.

use strict;
use warnings FATAL => 'all';

use IO::Handle;
use IPC::Run;
use PgraftChecksum qw(crc32c);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# of include/pgraft/wire.h
use constant { HELLO => 1, PING => 3, MESSAGE => 5, REQUEST => 6, PROMOTE => 7, ANNOUNCEMENT => 16, HEADER => 56, BULK => 1, INVITE => 2 };
use constant { CLOSED => -1, ACCEPTED => 0, REMOVED => 4, BUSY => 5, UNPROVEN => 6 };
use constant { HEARTBEAT => 7, FAR_TERM => 1_000_000, DATED_TERM => 1 << 33, LAST_TERM => 1 << 60, LATER => 1 << 40 };

$SIG{PIPE} = 'IGNORE';

# a slow machine must not cause an election
my $cluster = PgraftCluster->new(nodes => 3, tls => 1, timers => { election => '10s' }, conf => "pgraft.heartbeat_interval = 100ms\n");
$cluster->start;
$cluster->form;
$cluster->wait_converged;
my $certificates = $cluster->certificates;
$cluster->make_certificates($certificates, 'app');

my $leader = $cluster->wait_leader;
my ($target, $other) = grep { $_ != $leader } $cluster->ids;
my $app = { name => 'app', id => 77, incarnation => LATER };

# A member is told what it has to name; that is how this test learns it.
my $uid = 1;
$uid = handshake(member($other), member($target))->{uid};
isnt($uid, 0, 'a member with a wrong handshake is told the right identity');

# each part needs the cluster that the part before has left
for my $part (\&strangers, \&stolen_key, \&repeated_request, \&restarted_newcomer, \&removed_member, \&unknown_leader, \&revoked_member, \&high_term)
{
	$part->() if Test::More->builder->is_passing;
}
done_testing();

sub strangers
{
	my $term = $cluster->query($leader, 'SELECT pgraft_get_term()');
	my $answer = handshake($app, member($target), then => heartbeat(FAR_TERM));

	is($answer->{status}, UNPROVEN, 'an application that introduces itself as a new member is refused');
	is("$answer->{uid} $answer->{incarnation}", '0 0', 'an application learns no identity from the refusal');
	like(unpack('H*', $answer->{body}), qr/^0+$/, 'an application learns no name or address from the refusal');
	is(handshake(member($other, name => 'app'), member($target), then => heartbeat(FAR_TERM))->{status},
		CLOSED, 'an application that introduces itself as a member is refused');
	is(handshake($app, member($target, incarnation => LATER), flags => INVITE)->{status}, UNPROVEN, 'an application cannot invite a member');
	is($cluster->query($target, 'SELECT pgraft_get_term()'), $term, 'the strangers did not change the term');
	return;
}

sub stolen_key
{
	my $term = $cluster->query($leader, 'SELECT pgraft_get_term()');
	my ($thief, $follower, $leading) = map { member($_) } $other, $target, $leader;

	is(handshake({ %$leading, name => "node$other" }, $follower)->{status}, CLOSED, 'a member cannot introduce itself as another member');
	is(handshake($thief, $follower, then => heartbeat(LAST_TERM))->{status}, ACCEPTED, 'a member whose handshake is correct is accepted');
	is(handshake($thief, { %$follower, incarnation => LATER }, flags => INVITE)->{status}, BUSY, 'a member that hears its leader refuses an invitation') or return;
	is(handshake($thief, { %$leading, incarnation => LATER }, flags => INVITE)->{status}, BUSY, 'a leader refuses an invitation') or return;
	$cluster->query($leader, "SELECT pgraft_kv_put('still', 'here')");
	is($cluster->query($target, "SELECT pgraft_kv_get('still')"), 'here', 'the target is still a member');
	is($cluster->query($target, 'SELECT pgraft_get_term()'), $term, 'one message does not use up all terms');
	return;
}

# A member repeats a request whose answer is on its way.  The cluster has changed meanwhile.
sub repeated_request
{
	my $role = "SELECT role FROM pgraft_get_nodes() WHERE node_id = $target";
	my $promote = sub {
		handshake(member($other), member($leader), then => pack('QLLQ', $_[0], PROMOTE, 0, $target), kind => REQUEST);
		$cluster->query($leader, "SELECT pgraft_kv_put('after', 'the request')");
		$cluster->wait_converged;
		return $cluster->query($leader, $role);
	};
	my $demote = "SELECT pgraft_change_members('[{\"action\": \"demote\", \"node_id\": $target}]')";

	$cluster->query($leader, $demote);
	$cluster->wait_until('the leader carries out the request', sub { $promote->(1) eq 'voter' });
	$cluster->query($leader, $demote);
	is($promote->(1), 'learner', 'a request that was answered is not carried out again');
	$cluster->wait_until('the leader carries out a new request', sub { $promote->(2) eq 'voter' });
	return;
}

sub restarted_newcomer
{
	my $new = { id => 5, incarnation => 50 };
	my $invite = sub { handshake(member($leader), $new, flags => INVITE)->{status} };

	$cluster->make_node(5);
	$cluster->start(5);
	$cluster->wait_until('the newcomer follows the invitation', sub { $invite->() == ACCEPTED });
	$cluster->node(5)->stop;
	$cluster->start(5);
	$cluster->wait_until('the newcomer listens', sub { handshake($app, $new)->{status} != CLOSED });
	my @early = map { dial($_, $new, flags => BULK | INVITE) } $app, member($leader, name => 'app');
	is($invite->(), ACCEPTED, 'a newcomer that restarts before its first entry admits the leader');
	handshake(member($leader), $new, then => heartbeat(FAR_TERM));
	ok(!is_open($early[0]), 'an application that has invited a newcomer keeps no connection');
	ok(!is_open($early[1]), 'an application keeps no connection under the id of a member');
	hang_up($_) for @early;
	is(handshake($app, $new, flags => INVITE)->{status}, UNPROVEN, 'an application cannot invite a newcomer that hears its leader');
	$cluster->drop_node(5);
	return;
}

sub removed_member
{
	my $old = member($other);

	# the member's own server would take the place of this connection
	$cluster->node($other)->stop;
	my $open = dial($old, member($leader));
	ok(is_open($open), 'a member has a connection');
	my $later = { %$old, incarnation => LATER };
	my $claim = dial($later, member($target), flags => BULK);
	is(handshake($later, member($target))->{status}, ACCEPTED, 'a member may claim that it was added again');
	$cluster->query($leader, "SELECT pgraft_remove_node($other)");
	ok(eval { $cluster->wait_until('the connection ends', sub { !is_open($open) }, 10) }, 'the removal of a member ends its open connections');
	hang_up($open);
	is(handshake($old, member($leader))->{status}, REMOVED, 'a removed member is refused, and is told why') or return;
	$cluster->query($leader, "SELECT pgraft_kv_put('after', 'the removal')");
	$cluster->query($target, "SELECT pgraft_kv_get('after')");
	is(handshake($later, member($target))->{status}, UNPROVEN, 'a removed member that has claimed a later incarnation is refused') or return;
	ok(!is_open($claim), 'the connection of a removed member under a later incarnation ends');
	hang_up($claim);

	$cluster->start($other);
	$cluster->wait_until('the member knows that it was removed', sub { $cluster->failure($other) =~ /^removed/ });
	is(handshake($app, $old, flags => INVITE)->{status}, UNPROVEN, 'an application cannot speak to a removed member');
	is(handshake($app, { %$old, incarnation => LATER }, flags => INVITE)->{status}, UNPROVEN, 'an application cannot invite a removed member');
	return;
}

# Member 4 leads.  It was added after one member was removed, and while another one was away.
sub unknown_leader
{
	$cluster->query($leader, "SELECT pgraft_change_members('[{\"action\": \"demote\", \"node_id\": $target}]')");
	$cluster->node($target)->stop;
	$cluster->make_node(4);
	$cluster->start(4);
	$cluster->add($leader, 4);
	$cluster->query(4, 'CREATE EXTENSION pgraft');
	$cluster->let_lead(4, $leader);

	$cluster->start($target);
	ok(eval { $cluster->wait_until('the member follows', sub { ($cluster->ask($target, 'SELECT pgraft_get_leader()') // '') eq '4' }, 20) },
		'a member follows a new leader for which another member vouches') or return;
	ok(eval { $cluster->add(4, $other); $cluster->wait_converged }, 'a removed member is added again by a leader that it does not know') or diag($@);
	return;
}

# a certificate that is revoked while its member is connected
sub revoked_member
{
	my $connected = "SELECT bool_or(connected) FROM pg_stat_pgraft_network WHERE node_id = $other";

	is($cluster->query(4, $connected), 't', 'the member is connected');
	$cluster->node(4)->append_conf('postgresql.conf', "pgraft.ssl_crl_file = '" . $cluster->revoke("node$other") . "'");
	$cluster->query(4, 'SELECT pg_reload_conf()');
	ok(eval { $cluster->wait_until('the revoked member is cut off', sub { ($cluster->ask(4, $connected) // '') eq 'f' }, 20) },
		'the revocation of a certificate ends its open connections');
	is(handshake(member($other), member(4))->{status}, CLOSED, 'a revoked certificate is refused');
	$cluster->query(4, "SELECT pgraft_kv_put('without', 'it')");
	return;
}

# Members catch up with each other after an attack because the date limits their terms.
sub high_term
{
	handshake(member(4), member($target), then => heartbeat(DATED_TERM));
	ok(eval { $cluster->wait_until('the term rises', sub { $cluster->query($target, 'SELECT pgraft_get_term()') >= DATED_TERM }, 10) },
		'a member takes a term that the date allows');
	return;
}

# ----------------------------------------------------------------
# The protocol
# ----------------------------------------------------------------

# Returns the identity of a member, with the fields that are to be different.
sub member
{
	my ($id, %different) = @_;
	my $incarnation = $cluster->query($leader, "SELECT incarnation FROM pgraft_stat_members() WHERE node_id = $id");

	return { name => "node$id", id => $id, incarnation => $incarnation, %different };
}

# Sends a handshake, and returns the answer.  Options: flags; then, a message that follows the handshake;
# kind, the type of its frame.
sub handshake
{
	my $call = dial(@_);

	hang_up($call);
	return $call;
}

# Sends a handshake, and leaves the connection open.
sub dial
{
	my ($from, $to, %options) = @_;
	my $call = { from => $from, to => $to, input => IO::Handle->new, said => '', status => CLOSED, uid => 0, incarnation => 0, body => '' };
	my $hello = pack('CCSQ(C/a)3', $options{flags} // 0, 0, 26199, 1 + int(rand(1 << 30)), 'pgraft', $from->{name}, '127.0.0.1');

	$call->{client} = IPC::Run::start(
		[ 'openssl', 's_client', '-quiet', '-connect', '127.0.0.1:' . $cluster->port($to->{id}), '-CAfile', "$certificates/ca.crt",
			'-cert', "$certificates/$from->{name}.crt", '-key', "$certificates/$from->{name}.key" ],
		'<pipe', $call->{input}, '>', \$call->{said}, '2>', \my $errors, IPC::Run::timeout(120));
	binmode($call->{input});
	syswrite($call->{input}, frame($call, HELLO, $hello) . ($options{then} ? announcement($call) . frame($call, $options{kind} // MESSAGE, $options{then}) : ''));
	my $answer = receive($call) // return $call;
	@$call{qw(uid incarnation status body)} = unpack('x16 Q x8 Q x17 C a*', $answer);

	# the server reads frames in their order, so it has read the message afterwards
	is_open($call) if $options{then};
	return $call;
}

sub hang_up
{
	my ($call) = @_;

	close($call->{input});
	$call->{client}->kill_kill;
	return;
}

# Returns whether a ping is answered.
sub is_open
{
	my ($call) = @_;

	syswrite($call->{input}, frame($call, PING, pack('Q', 1)));
	return defined receive($call);
}

# Returns the next frame, or undef at the end of the connection.
sub receive
{
	my ($call) = @_;
	my $size = sub { HEADER + (length($call->{said}) >= HEADER ? unpack('x8 L', $call->{said}) : 0) };

	$call->{client}->pump while length($call->{said}) < $size->() && $call->{client}->pumpable;
	return length($call->{said}) >= $size->() ? substr($call->{said}, 0, $size->(), '') : undef;
}

sub frame
{
	my ($call, $kind, $body) = @_;
	my ($from, $to) = @$call{qw(from to)};
	my $header = pack('a4CCSLLQLLQQL', 'PGRF', 1, $kind, 0, length($body), 0, $uid, $from->{id}, $to->{id},
		$from->{incarnation}, $to->{incarnation}, 0);

	return $header . pack('L', crc32c($header)) . $body;
}

# A member is heard only after it has announced its format version and release.
sub announcement
{
	my ($call) = @_;
	my $data = pack('LZ*', 8, '1.6.0');

	return frame($call, REQUEST, pack('QLLQ', 0xFFFFFFFF, ANNOUNCEMENT, length($data), 0) . $data);
}

sub heartbeat
{
	my ($claimed) = @_;

	return pack('CCSSSQQ', HEARTBEAT, 0, 0, 1 | 1 << 4, 0, $claimed, 1);
}
