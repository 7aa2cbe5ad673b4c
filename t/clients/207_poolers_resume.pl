# Copyright (c) 2026, pgraft contributors

# A pooler that pgraft has paused is never left paused.  PgBouncer runs as several processes on
# one port, members name different poolers, pgraft.poolers changes during the pause, and the
# primary dies and is replaced by a member without poolers.
# Runs alone: the poolers must pause in time.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftEventually;
use PgraftPoolers;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

plan(skip_all => 'there is no pgbouncer') if grep { $_ eq 'pgbouncer' } PgraftPoolers::missing();
$ENV{PATH} .= ':/usr/sbin:/sbin';

my $area = PostgreSQL::Test::Utils::tempdir_short();
my %port = map { $_ => free_port() } qw(shared own);
my %place = (a => 'shared', b => 'shared', c => 'shared', d => 'own');
my @shared = qw(a b c);
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "pgraft.poolers = '@{[ conninfo('shared') ]}'\n");

append_to_file("$area/users", qq{"pgraft" ""\n});
my @running = map { start_pooler($_) } sort keys %place;
END { local $?; $_->kill_kill(grace => 1) for @running; }
$cluster->expect_failovers(crash => 1, switchover => 2);
$cluster->form;

several_processes();
other_poolers();
successor_has_none();
done_testing();

sub conninfo { my ($which) = @_; return "host=127.0.0.1 port=$port{$which} user=pgraft"; }

# Each process also has a socket of its own, by which the test looks at it.
sub start_pooler
{
	my ($name) = @_;

	mkdir("$area/$name") or die "could not make \"$area/$name\": $!";
	append_to_file("$area/$name/ini", <<"CONF");
[databases]
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = $port{ $place{$name} }
so_reuseport = 1
unix_socket_dir = $area/$name
auth_type = trust
auth_file = $area/users
admin_users = pgraft
CONF
	my $pooler = IPC::Run::start([ 'pgbouncer', "$area/$name/ini" ], '<', '/dev/null', '>&', "$area/$name/log");
	$cluster->wait_until("pooler $name listens", sub { -S "$area/$name/.s.PGSQL.$port{ $place{$name} }" });
	return $pooler;
}

# Those of the processes that are paused.  PgBouncer logs each command, and obeys the last one.
sub paused
{
	return join(' ', grep { (((slurp_file("$area/$_/log") =~ /(PAUSE|RESUME) command issued/g)[-1]) // '') eq 'PAUSE' } sort keys %place);
}

sub health_is
{
	my ($wanted, $name) = @_;

	eventually(sub { $cluster->ask($cluster->wait_primary, "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = 'connection poolers'") // '' },
		$wanted, $name);
	return;
}

# The others have heard that the member reaches all processes, when it no longer says that it reaches fewer.
sub wait_reached
{
	my ($id) = @_;

	set_poolers($id, conninfo('own'));
	health_is(qr/^warning: node$id reaches fewer than the 3 pooler processes[^;]*$/, "pgraft_health says that member $id lacks processes");
	set_poolers($id, conninfo('shared'));
	health_is(qr/^ok/, 'pgraft_health is ok once the member knows all processes of the pooler');
	return;
}

sub set_poolers
{
	my ($id, $value) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', "pgraft.poolers = '$value'\n");
	$cluster->node($id)->reload;
	return;
}

# Begins a switchover and holds it while the poolers are paused.  Returns the session that waits.
sub hold_switchover
{
	my ($old, $target) = @_;

	$cluster->wait_stable;
	$cluster->pause_at($old, 'drained');
	my $session = $cluster->session($target);
	$session->say("SELECT pgraft_switchover($target)");
	$cluster->wait_paused('drained', $old);
	return $session;
}

sub several_processes
{
	wait_reached(2);
	my $session = hold_switchover(1, 2);
	is(paused(), "@shared", 'all processes on one port pause');
	$cluster->pause_at(1);
	$cluster->wait_primary(not => 1);
	eventually(\&paused, '', 'all processes on one port resume');
	$session->end;
	return;
}

# Only the old primary knows the pooler, and it is told to forget it during the pause.
sub other_poolers
{
	set_poolers(2, conninfo('own'));
	health_is(qr/^warning: node2 reaches fewer[^;]*$/, 'the primary has another pooler');
	my $session = hold_switchover(2, 1);
	is(paused(), 'd', 'a pooler that only the old primary names pauses');
	set_poolers(2, '');
	$cluster->pause_at(2);
	$cluster->wait_primary(not => 2);
	eventually(\&paused, '', 'the old primary resumes its pooler, although it has restarted without poolers');
	eventually(sub { -e $cluster->node(2)->data_dir . '.pgraft/paused_poolers' ? 'there' : 'gone' }, 'gone',
		'the old primary forgets a pooler after it has resumed it');
	$session->end;
	return;
}

sub successor_has_none
{
	health_is(qr/^warning: node2 has no "pgraft.poolers"[^;]*$/, 'health warns that one member has no poolers');

	my $session = hold_switchover(1, 3);
	is(paused(), "@shared", 'the poolers pause for a switchover to a member that knows them');
	$cluster->node(3)->append_conf('postgresql.conf', "pgraft.primary_candidate = off\npgraft.poolers = ''\n");
	$cluster->node(3)->reload;
	$cluster->eventually_is(3, 'SHOW pgraft.poolers', '', 'no other member names the paused poolers any more');
	$cluster->kill_all(1);
	$cluster->wait_primary(not => 1);
	eventually(\&paused, '', 'the poolers resume after the death of the primary');
	$session->end;
	return;
}
