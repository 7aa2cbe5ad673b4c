# PgraftEtcdApi.pm
#
# Three members that serve etcd's JSON API.  They are Debian's etcd, or pgraft with the adapter of
# test/etcd before each member.  Member 1 has etcd's default port, which some clients have built in.
#
# "use PgraftEtcdApi" skips the test unless "make test-etcd-clients" runs it, and else moves the test
# into a network namespace of its own.  Like PgraftNetwork, it must come before the other modules.

package PgraftEtcdApi;

use strict;
use warnings FATAL => 'all';

use Test::More;

BEGIN { plan(skip_all => '"make test-etcd-clients" runs this test') if !$ENV{PGRAFT_ETCD_CLIENTS} && !$^C; }

use PgraftNetwork;

use HTTP::Tiny;
use JSON::PP qw(decode_json encode_json);
use List::Util qw(first);
use MIME::Base64 qw(encode_base64);
use PgraftCluster;
use PgraftEventually qw(poll);
use PgraftSystem qw(slurp spawn);
use PostgreSQL::Test::Utils ();

use constant STORES => qw(etcd pgraft);
use constant MEMBERS => 1 .. 3;

# Debian's modules are for Debian's Python, which need not be the first in PATH.
use constant PYTHON => '/usr/bin/python3';

# The pids of etcd or of the adapters.  Only one store runs at a time.
my %servers;

END { kill('KILL', values %servers); }

sub address { my ($id) = @_; return '127.0.0.1:' . (2378 + $id); }
sub url { my ($id) = @_; return 'http://' . address($id); }
sub peer_url { my ($id) = @_; return 'http://127.0.0.1:' . (2390 + $id); }

# Starts one of STORES, and returns when each member has taken a write.
sub new
{
	my ($class, $store) = @_;
	my $self = bless { store => $store }, $class;

	# Neither a proxy nor the user's own etcd or Patroni may come into play.
	delete @ENV{ grep { /_proxy$|^(ETCD|PATRONI|TOOZ)/i } keys %ENV };
	PgraftNamespaces::run(qw(ip link set lo up));
	if ($store eq 'pgraft')
	{
		# a lease lasts at least two election timeouts, and the clients ask for short ones
		$self->{cluster} = PgraftCluster->new(small => 1, timers => { election => '1s' }, conf => "max_connections = 100\n");
		$self->{cluster}->start;

		# The clients of member 1 then talk to a follower, which is the harder case.
		$self->{cluster}->form(2);
	}
	$self->serve($_) for MEMBERS;
	$self->wait_serving($_) for MEMBERS;
	return $self;
}

sub log_file { my ($self, $name) = @_; return "$PostgreSQL::Test::Utils::log_path/$self->{store}_$name.log"; }

sub serve
{
	my ($self, $id) = @_;
	my $cluster = $self->{cluster};
	my @command =
	  $cluster
	  ? (PYTHON, $cluster->source('test/etcd/adapter.py'), $cluster->connection($id), $id, map { url($_) } MEMBERS)
	  : ('etcd', "--name=member$id", "--data-dir=$PostgreSQL::Test::Utils::tmp_check/etcd$id",
		'--initial-cluster=' . join(',', map { "member$_=" . peer_url($_) } MEMBERS),
		map({ "--$_-client-urls=" . url($id) } qw(listen advertise)),
		map({ "--$_-peer-urls=" . peer_url($id) } qw(listen initial-advertise)));

	$servers{$id} = spawn($self->log_file("member$id"), @command);
	return;
}

sub wait_serving
{
	my ($self, $id) = @_;

	poll(sub { $self->call($id, 'kv/put', key => encode_base64('ready', '')) }) or die "member $id of $self->{store} takes no write";
	return;
}

# Returns the answer of a member, or undef after an error.
sub call
{
	my ($self, $id, $path, %request) = @_;
	my $response = HTTP::Tiny->new(timeout => 10)->post(url($id) . "/v3/$path", { content => encode_json(\%request) });

	return $response->{success} ? decode_json($response->{content}) : undef;
}

# Returns etcd's KeyValue for a key, or an empty hash if there is no such key.
sub entry
{
	my ($self, $key) = @_;
	my $answer = poll(sub { $self->call((sort keys %servers)[0], 'kv/range', key => encode_base64($key, '')) });

	return $answer ? $answer->{kvs}[0] // {} : die "$self->{store} does not answer";
}

sub leads
{
	my ($self, $id) = @_;
	my $status = $self->call($id, 'maintenance/status');

	return $status && ($status->{leader} // '') eq $status->{header}{member_id};
}

# Kills all processes of the leader, and returns its id.
sub kill_leader
{
	my ($self) = @_;
	my $id = poll(sub { first { $self->leads($_) } keys %servers }) or die "$self->{store} has no leader";

	$self->{cluster}->kill_all($id) if $self->{cluster};
	end_server($id);
	return $id;
}

sub end_server
{
	my ($id) = @_;

	kill('KILL', $servers{$id});
	waitpid(delete $servers{$id}, 0);
	return;
}

sub restart
{
	my ($self, $id) = @_;

	$self->{cluster}->start($id) if $self->{cluster};
	$self->serve($id);
	$self->wait_serving($id);
	return;
}

# Stops the store.  Clients retry after errors, so this also tests that the adapters met none.
sub finish
{
	my ($self) = @_;

	end_server($_) for keys %servers;
	return if !$self->{cluster};
	is(slurp($self->log_file("member$_")), '', "pgraft: adapter $_ met no unexpected request or error") for MEMBERS;
	$self->{cluster}->shut_down;
	return;
}

1;
