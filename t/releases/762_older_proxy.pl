# Copyright (c) 2026, pgraft contributors

# A proxy of an older release and one of this release serve clients during a rolling upgrade of the
# members.  The new proxy then starts with the directory of the old one.  "make test-older" runs this.
# Runs alone: the proxies must pause in time.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftPoolers;
use PgraftProtocol;
use PgraftProxy;
use PgraftRelease;
use PgraftWriter;
use Test::More;

plan(skip_all => 'this test needs a build of an older release') if !$ENV{PGRAFT_OLDER};
my @missing = PgraftPoolers::missing();
plan(skip_all => "there is no @missing") if @missing;

set_up('older_proxy');
$cluster->expect_failovers(switchover => 2);
my $older = PgraftRelease::install((PgraftRelease::supported())[0]);
my $login = 'user=client password=one';

$cluster->run("$older/pgraftctl", 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->query(1, $_) for "ALTER SYSTEM SET pgraft.pooler_timeout = '10s'", 'SELECT pg_reload_conf()',
  PgraftCluster::Writers::TABLE() . "; ALTER ROLE client PASSWORD 'one'; " . PgraftProxy::ROLE;
$cluster->run("$older/pgraftctl", 'join', member_options($_), '--from', "host=$sockets port=$port{1}") for 2, 3;
$cluster->wait_stable(primary => 1);

my %proxies = map {
	$_ => PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/$_.log",
		options => [ '--pool-mode', 'transaction', '--name', $_, '--directory', "$sockets/$_" ],
		program => $_ eq 'old' ? "$older/pgraftctl" : undef)
} qw(old new);
eventually(sub { $proxies{$_}->ask('write', $login) }, 'client', "the $_ proxy serves a client") for qw(old new);
my %writers = map {
	$_ => PgraftWriter->new(program => $cluster->built('bench/writer'), file => "$directory/$_", prefix => $_,
		options => [ '--table', 'writes', '--pause', 5, '--connect-timeout', 120_000, '--answer-timeout', 120_000 ],
		servers => [ [ 1, $proxies{$_}->connection('write', $login) ] ])
} qw(old new);

like($proxies{new}->said, qr/runs an older pgraft, so its "pg_hba.conf" does not apply/, 'the new proxy says that older servers give it no rules');
upgrade($_) for 3, 2;
switch_to(2);
upgrade(1);
$cluster->query(2, 'ALTER EXTENSION pgraft UPDATE');
switch_to(3);
is(scalar(grep { $_->{outcome} ne 'ack' } $writers{$_}->stop), 0, "no write through the $_ proxy has failed") for qw(old new);
eventually(sub { $proxies{old}->ask('read', $login, 'SELECT pg_is_in_recovery()') }, 't', 'the old proxy leads readers to an upgraded standby');
like(PgraftProxy::output('pg_dump', '-d', $proxies{new}->connection('write', $login)), qr/needs its own session/,
	'the new proxy refuses pg_dump in transaction mode');

# only the new proxy can list its clients, and apply the rules to them
my $rules = "host all client 127.0.0.2/32 reject\n";
is($cluster->query(3, "SELECT string_agg(proxy, ',') FROM pgraft_refused_clients('$rules') WHERE address IS NULL"), 'old',
	'the server names the old proxy as one that does not list its clients');
$cluster->run('pgraftctl', 'hba', 'add', '-d', $cluster->connection(3), $rules);
my $log_in = sub {
	return eval { PgraftProtocol->new($proxies{ $_[0] }{ports}{write}, 'one', user => 'client', from => '127.0.0.2')->query('SELECT 1') } // $@;
};
eventually(sub { $log_in->('new') =~ /login rejected/ ? 'refused' : 'admitted' }, 'refused', 'the new proxy applies a rule');
is($log_in->('old'), 1, 'the old proxy works as before');

my $proxy = $proxies{old};
$proxy->stop;
$cluster->stop(1);
delete $proxy->{program};
$proxy->start;
is($proxy->ask('write', $login, 'SELECT inet_server_port()'), $port{3}, 'the new release finds the members that the old proxy remembered');
done_testing();

sub wait_writes
{
	my %goal = map { $_ => $writers{$_}->acknowledged + 5 } keys %writers;

	$cluster->wait_until('both clients write', sub { !grep { $writers{$_}->acknowledged < $goal{$_} } keys %writers });
	return;
}

sub upgrade
{
	my ($id) = @_;

	$cluster->run('pg_ctl', 'stop', '-s', '-D', $data{$id});
	$cluster->run('pg_ctl', 'start', '-s', '-D', $data{$id}, '-l', "$data{$id}.log");
	$cluster->wait_stable;
	wait_writes();
	return;
}

sub switch_to
{
	my ($id) = @_;

	$cluster->run('pgraftctl', 'switchover', '--yes', $id, '-d', $cluster->connection($id));
	$cluster->wait_stable(primary => $id);
	wait_writes();
	return;
}
