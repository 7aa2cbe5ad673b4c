# PgraftPeer/Patroni.pm
#
# Patroni as a PgraftPeer, in its quorum commit mode, with one etcd.  The option "dcs" is a hash for its
# dynamic configuration.

package PgraftPeer::Patroni;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftPeer';
use HTTP::Tiny;
use JSON::PP qw(decode_json encode_json);
use PgraftSystem qw(append);

use constant { API_PORT => 8008, ETCD_PORT => 2379 };

# Copies the newest Patroni and etcd into the area, and returns their versions.  Patroni's Python
# modules are those of the installed package.
sub fetch
{
	my ($class, $area) = @_;
	my $scripts = "$PgraftArea::source/scripts";
	my $cache = ($ENV{XDG_CACHE_HOME} || "$ENV{HOME}/.cache") . '/pgraft/patroni';

	chomp(my $etcd = $ENV{ETCD} || `'$scripts/newest-etcd'`);
	die "there is no etcd\n" if !-x $etcd;
	PgraftSystem::run("$scripts/unpack-newest", $cache, 'patroni');
	PgraftSystem::run('cp', '-R', "$cache/usr/lib/python3/dist-packages", "$area->{directory}/python");
	PgraftSystem::run('cp', $etcd, "$area->{directory}/etcd");
	my ($patroni) = `@{[ command($area) ]} --version` =~ / (\d\S*)$/ or die "Patroni does not run; try \"scripts/install-deps neighbours\"\n";
	return "Patroni $patroni with etcd " . (`'$etcd' --version` =~ /(\d\S*)/)[0];
}

sub command { my ($area) = @_; return ('env', "PYTHONPATH=$area->{directory}/python", qw(/usr/bin/python3 -m patroni)); }

sub form
{
	my ($self) = @_;
	my $lab = $self->place_servers;
	my $etcd = $lab->address(PgraftPeer::ARBITER) . ':' . ETCD_PORT;

	$lab->launch(PgraftPeer::ARBITER, "$self->{area}{directory}/etcd", "--data-dir=$lab->{directory}/etcd",
		"--listen-client-urls=http://$etcd", "--advertise-client-urls=http://$etcd");
	append("$lab->{directory}/patroni$_.yml", encode_json($self->configuration($_, $etcd))) for PgraftPeer::SERVERS;
	$self->boot(1);
	$self->wait_until('Patroni has a leader', sub { grep { $_->{role} eq 'leader' && $_->{state} eq 'running' } $self->members });
	$lab->query(1, 'CREATE ROLE client LOGIN; ' . PgraftPeer::TABLE);
	$self->boot($_) for 2, 3;
	return;
}

sub configuration
{
	my ($self, $id, $etcd) = @_;
	my $lab = $self->{lab};
	my $node = $lab->node($id);
	my ($api, $sql) = map { "$node->{address}:$_" } API_PORT, $node->port;
	my @rules = ('local all all trust', 'local replication all trust', 'host all all 10.77.0.0/24 trust', 'host replication all 10.77.0.0/24 trust');

	return {
		scope => 'bench',
		name => "node$id",
		etcd3 => { host => $etcd },
		restapi => { listen => $api, connect_address => $api },
		watchdog => { mode => 'off' },
		bootstrap => {
			dcs => {
				synchronous_mode => 'quorum',
				postgresql => { use_pg_rewind => JSON::PP::true, pg_hba => \@rules, parameters => $self->{parameters} || {} },
				%{ $self->{dcs} || {} },
			},
		},
		postgresql => {
			listen => $sql,
			connect_address => $sql,
			data_dir => $node->data_dir,
			bin_dir => $lab->{bindir},
			pgpass => "$lab->{directory}/pgpass$id",
			use_unix_socket => JSON::PP::true,
			basebackup => { checkpoint => 'fast' },
			parameters => { unix_socket_directories => $node->host },
			authentication => { superuser => { username => scalar getpwuid($>) }, replication => { username => 'replicator' } },
		},
	};
}

sub boot
{
	my ($self, $id) = @_;
	my $lab = $self->{lab};

	$lab->{run}{$id} = $lab->launch($id, command($self->{area}), "$lab->{directory}/patroni$id.yml");
	return;
}

sub request
{
	my ($self, $id, $method, $path, %options) = @_;
	my $address = $self->{lab}->address($id);

	return HTTP::Tiny->new(no_proxy => $address)->request($method, "http://$address:" . API_PORT . $path, \%options);
}

sub members
{
	my ($self) = @_;
	my $answer = $self->request(1, GET => '/cluster');

	return $answer->{success} ? @{ decode_json($answer->{content})->{members} } : ();
}

sub is_ready
{
	my ($self) = @_;

	return join(',', sort map { "$_->{role} $_->{state}" } $self->members) eq 'leader running,quorum_standby streaming,quorum_standby streaming';
}

# "patronictl switchover" sends this request.
sub switch_over
{
	my ($self, $from, $to) = @_;
	my $answer = $self->request($from, POST => '/switchover', content => encode_json({ leader => "node$from", candidate => "node$to" }));

	die "Patroni did not switch over: $answer->{content}\n" if !$answer->{success};
	return;
}

1;
