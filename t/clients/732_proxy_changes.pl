# Copyright (c) 2026, pgraft contributors

# Clients of "pgraftctl proxy" while the cluster changes.  Switchovers and a rolling restart fail no
# transaction, and the loss of the primary only those in flight.  Readers leave a standby that lags.
# A proxy that hangs or dies holds up a switchover for a bounded time.  A member is replaced,
# and another one removed.  Two proxies run at once.
# Runs alone: the proxy must pause in time.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::INET;
use IPC::Run;
use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use PgraftSession;
use PgraftSystem qw(free_port);
use PgraftWriter;
use Test::More;
use Time::HiRes qw(time);

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();

set_up('changes');
$cluster->expect_failovers(crash => 1, switchover => 'any', silent => 1);
my $login = 'user=client password=one';
my $proxy;

make_cluster();
readers();
newcomer();
planned_changes();
transaction_during_change();
session_mode();
killed_during_pause();
frozen_proxy();
lost_primary('freeze_all');
make_primary(1);
replace(lost_primary('kill9'));
remove_standby();
done_testing();

# A busy machine must cause no failover, and end no pause.
sub make_cluster
{
	$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
	$cluster->install_timers($data{1});
	$cluster->query(1, PgraftCluster::Writers::TABLE() . "; ALTER ROLE client PASSWORD 'one'; " . PgraftProxy::ROLE);
	$cluster->node(1)->append_conf('postgresql.conf', "pgraft.pooler_timeout = 10s\nshared_buffers = 16MB");
	$cluster->query(1, 'SELECT pg_reload_conf()');
	$proxy = start_proxy('front', '--directory', "$sockets/front", '--max-lag', 1);
	join_at($_, 1) for 2, 3;
	$cluster->wait_stable(repair => 1);
	return;
}

sub join_at
{
	my ($id, $at) = @_;

	$cluster->run('pgraftctl', 'join', member_options($id), '--from', "host=$sockets port=$port{$at}");
	return;
}

sub start_proxy
{
	my ($name, @options) = @_;

	return PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/$name.log", options => [ '--pool-mode', 'transaction', '--name', $name, @options ]);
}

sub ports { my @ids = @_; return join ' ', sort { $a <=> $b } @port{@ids}; }
sub others { my ($id) = @_; return grep { $_ != $id } 1 .. 3; }

sub writer
{
	my ($name, $through) = @_;

	return PgraftWriter->new(
		program => $cluster->built('bench/writer'), file => "$directory/$name", prefix => $name,
		options => [ '--table', 'writes', '--pause', 5, '--connect-timeout', 120_000, '--answer-timeout', 120_000 ],
		servers => [ [ 1, ($through // $proxy)->connection('write', $login) ] ]);
}

sub wait_writes
{
	my @writers = @_;
	my %goal = map { $_ => $_->acknowledged + 5 } @writers;

	$cluster->wait_until('all clients write', sub { !grep { $_->acknowledged < $goal{$_} } @writers });
	return;
}

sub failures { my ($writer) = @_; return scalar grep { $_->{outcome} ne 'ack' } $writer->stop; }

# Returns the value of an expression in a session, or "LOST".
sub value
{
	my ($session, $expression) = @_;

	$session->say("SELECT 'is ' || $expression");
	$session->heard(qr/^is .*\n|LOST/m, 60);
	return $session->{out} =~ /^is (.*)$/m ? $1 : 'LOST';
}

sub switch_over
{
	my ($target) = others($cluster->wait_stable(repair => 1));

	$cluster->run('pgraftctl', 'switchover', '--yes', $target, '-d', $cluster->connection($target));
	return $target;
}

sub make_primary
{
	my ($id) = @_;

	$cluster->run('pgraftctl', 'switchover', '--yes', $id, '-d', $cluster->connection($id)) if $cluster->wait_stable(repair => 1) != $id;
	return;
}

# Returns the old primary, and the running command.
sub begin_switchover
{
	my ($old) = @_;

	$old //= $cluster->wait_stable(repair => 1);
	my ($target) = others($old);
	my $run = IPC::Run::start([ 'pgraftctl', 'switchover', '--yes', $target, '-d', $cluster->connection($target) ],
		'<', \'', '>&', \my $out, IPC::Run::timeout(60));

	return ($old, $run);
}

sub readers
{
	eventually(sub { $proxy->leads_to('readers') }, ports(2, 3), 'readers get the members that join');

	# the kernel chooses a PgBouncer for each client
	my %sessions;
	eventually(sub {
		my $session = PgraftSession->new($proxy->connection('read', $login));

		$session->say('BEGIN');
		my $server = value($session, 'inet_server_port()');
		$sessions{$server} ? $session->end : ($sessions{$server} = $session);
		return join(' ', sort keys %sessions);
	}, join(' ', sort @port{ 2, 3 }), 'readers are spread over the standbys');
	my @sessions = values %sessions;

	$cluster->query(1, "INSERT INTO writes VALUES ('fresh', 1)");
	for my $session (@sessions)
	{
		$session->say('CALL pgraft_wait_replayed()');
		is(value($session, "count(*) FROM writes WHERE name = 'fresh'"), 1, 'a transaction through the proxy can read its own writes');
	}
	$_->end for @sessions;

	$cluster->query(2, 'SELECT pg_wal_replay_pause()');
	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'fill', repeat('x', 2000000))");
	eventually(sub { $proxy->leads_to('readers') }, ports(3), 'readers leave a standby that lags');
	$cluster->query(2, 'SELECT pg_wal_replay_resume()');
	eventually(sub { $proxy->leads_to('readers') }, ports(2, 3), 'readers return to a standby that has caught up');
	like((pgraftctl('status', '-d', $cluster->connection(2)))[1], qr/^Proxies: front\.$/m, 'status names the proxy');
	return;
}

# PgBouncer reads a database's first client, and answers the proxy before it has begun a login.  That looks
# like a client of a database that does not exist.
sub newcomer
{
	my ($pgbouncer) = grep { PgraftSystem::slurp("/proc/$_/cmdline") =~ /primary\.ini/ } $proxy->programs('pgbouncer');
	my $client = IO::Socket::INET->new("127.0.0.1:$proxy->{ports}{write}") or die "could not connect: $!";
	my $startup = pack('N', 3 << 16) . "user\0client\0database\0template1\0\0";
	my $answer = '';

	# the refusal of TLS shows that the connection was accepted
	syswrite($client, pack('NN', 8, 80877103));
	sysread($client, my $refusal, 1);
	kill('STOP', $pgbouncer);
	syswrite($client, pack('N', 4 + length $startup) . $startup);
	$cluster->wait_until('the proxy waits for PgBouncer', sub {
		$cluster->query(1, "SELECT bool_and(state = 'idle' AND state_change < now() - interval '0.2 s') FROM pg_stat_activity WHERE usename = 'pgraft_proxy'") eq 't';
	});
	kill('CONT', $pgbouncer);
	sysread($client, $answer, 200) if IO::Select->new($client)->can_read(60);
	like($answer =~ tr/ -~//cdr, qr/^R.*SCRAM/, 'a client that has just arrived is not turned away');
	return;
}

# A client of pgbench ends at its first error.
sub planned_changes
{
	my $out = '';

	PgraftSystem::append("$directory/read.sql", "BEGIN;\nSELECT pg_sleep(0.03);\nSELECT count(*) FROM writes WHERE name = '';\nCOMMIT;\n");
	my $readers = IPC::Run::start([ 'pgbench', '-n', '-c', 3, '-T', 600, '-f', "$directory/read.sql", $proxy->connection('read', $login) ],
		'<', \'', '>&', \$out);
	my $second = start_proxy('second');
	my @writers = ((map { writer("planned$_") } 1 .. 2), writer('planned3', $second));

	wait_writes(@writers);
	my $primary = switch_over();
	wait_writes(@writers);
	succeeds([ 'restart', '--rolling', '--yes', '-d', $cluster->connection($primary) ], qr/Done/, 'a rolling restart');
	wait_writes(@writers);
	is_deeply([ map { failures($_) } @writers ], [ 0, 0, 0 ], 'no write through two proxies fails in a switchover and a rolling restart');
	$readers->pump_nb;
	ok($readers->pumpable, 'the readers still run after a switchover and a rolling restart');
	unlike($out, qr/error|abort/i, 'no read fails in a switchover and a rolling restart');
	$readers->kill_kill;
	return;
}

# test_ctl_routing has the logins that are under way during a change.
sub transaction_during_change
{
	my $old = $cluster->wait_stable(repair => 1);
	my $late = PgraftSession->new($proxy->connection('write', $login));

	$cluster->pause_at($old, 'drained');
	my (undef, $run) = begin_switchover($old);
	$cluster->wait_paused('drained', $old);
	$late->say("SELECT 'done'");
	$cluster->wait_until('PgBouncer has the next transaction', sub { $late->pump; $late->{lost} || $proxy->console('SHOW CLIENTS') =~ /\|waiting\|/ });
	$cluster->pause_at($old);
	ok($run->finish, 'a switchover does not wait for a new transaction');
	$late->heard(qr/^done$|LOST/m, 60);
	is($late->{out}, "done\n", 'a transaction that begins during a switchover waits for the new primary');
	$late->end;
	return;
}

sub session_mode
{
	# The proxy waits only for young sessions, so nothing may delay the switchover once they exist.
	# wait_stable() can: standbys replay an open transaction's last record only when it has been flushed.
	my $old = $cluster->wait_stable(repair => 1);
	my $second = start_proxy('second', '--pool-mode', 'session');
	my ($idle, $busy) = map { PgraftSession->new($second->connection('write', $login)) } 1 .. 2;

	$busy->say("BEGIN; INSERT INTO writes VALUES ('session', 1)");
	$busy->heard(qr/INSERT 0 1/, 60);
	my (undef, $run) = begin_switchover($old);
	$cluster->eventually_is($old, "SELECT string_agg(name || ' ' || state, ', ' ORDER BY name) FROM pg_stat_pgraft_proxies",
		'front paused, second working', 'a switchover waits for a transaction of the second proxy');
	$busy->say('COMMIT');
	ok($run->finish, 'the switchover continues after the commit that it waited for');
	unlike(PgraftSystem::slurp("$data{$old}.log"), qr/although proxy/, 'a switchover does not wait for an idle session');
	is($cluster->query($cluster->wait_stable(repair => 1), "SELECT count(*) FROM writes WHERE name = 'session'"), 1,
		'the transaction that the switchover waited for is on the new primary');
	$_->end for $idle, $busy;
	return;
}

sub killed_during_pause
{
	my $session = PgraftSession->new($proxy->connection('write', $login));
	my @programs = $proxy->programs('pgbouncer');

	$session->say('BEGIN');
	value($session, '1');
	my ($old, $run) = begin_switchover();
	eventually(sub { $proxy->leads_to('primary') }, '', 'the proxy pauses for a switchover');
	$proxy->stop('KILL');
	ok($run->finish, 'the switchover continues when the proxy is killed');
	eventually(sub { scalar grep { PgraftSystem::slurp("/proc/$_/stat") =~ /\) [^Z]/ } @programs }, 0, 'the PgBouncers of a killed proxy end');
	$session->end;

	$proxy->start;
	eventually(sub { $proxy->leads_to('primary') }, ports($cluster->wait_stable(repair => 1)), 'the restarted proxy finds the new primary');
	return;
}

sub frozen_proxy
{
	my $old = $cluster->wait_stable(repair => 1);

	$cluster->query($old, "ALTER SYSTEM SET pgraft.pooler_timeout = '500ms'");
	$cluster->query($old, 'SELECT pg_reload_conf()');
	$cluster->eventually_is($_, 'SELECT name, state FROM pg_stat_pgraft_proxies', 'front|working', "member $_ sees the proxy")
	  for 1 .. 3;
	kill('STOP', $proxy->{pid});
	my $new = switch_over();
	like(PgraftSystem::slurp("$data{$old}.log"), qr/although proxy "front"/, 'a switchover gives up on a frozen proxy');
	$cluster->eventually_is($new, "SELECT code FROM pgraft_health WHERE check_name = 'proxies'", 'proxy_silent',
		'health reports a frozen proxy as silent');
	kill('CONT', $proxy->{pid});
	eventually(sub { $proxy->leads_to('primary') }, ports($new), 'a frozen proxy finds the new primary when it resumes');
	return;
}

# No client has a timeout that could help it.  Earlier failures have no limit: if the fault cuts a
# login, PgBouncer refuses transactions until its next login has succeeded.
sub lost_primary
{
	my ($fault) = @_;
	my $old = $cluster->wait_stable(repair => 1);
	my ($idle, $busy) = map { PgraftSession->new($proxy->connection('write', $login)) } 1 .. 2;
	my @writers = map { writer("$fault$_") } 1 .. 3;

	$busy->say('BEGIN');
	value($busy, '1');
	wait_writes(@writers);
	$fault eq 'kill9' ? $cluster->kill_primary : $cluster->silence_primary($fault);
	is(value($busy, 'pg_sleep(30)::text'), 'LOST', "$fault: a transaction in flight is cut");
	my $new = $cluster->wait_primary(not => $old);
	my $promoted_at = time();
	wait_writes(@writers);
	wait_writes(@writers);
	for my $writer (@writers)
	{
		my $outcomes = join '', map { $_->{outcome} eq 'ack' ? '+' : '-' } grep { $_->{start} > $promoted_at } $writer->stop;

		like($outcomes, qr/^-*\++$/, "$fault: nothing fails after a client's first commit on the new primary");
	}
	is(value($idle, 'inet_server_port()'), $port{$new}, "$fault: an idle client keeps its connection");
	$_->end for $idle, $busy;
	return $old if $fault eq 'kill9';
	$cluster->thaw($old);
	return $old;
}

sub replace
{
	my ($id) = @_;
	my $primary = $cluster->wait_primary(not => $id);
	my $old_port = $port{$id};

	($data{$id}, $port{$id}) = ("$directory/replacement", free_port());
	join_at($id, $primary);
	eventually(sub { $proxy->leads_to('readers') }, ports(others($primary)), 'readers get a member that was replaced');
	like($proxy->said, qr/:$old_port is no longer a member/, 'the proxy forgets the old address of a replaced member');
	$proxy->stop;
	$proxy->start;
	eventually(sub { $proxy->leads_to('primary') }, ports($primary), 'the proxy starts, even if the server in --from is gone');
	make_primary($id);
	my $session = PgraftSession->new($proxy->connection('write', $login));
	is(value($session, 'inet_server_port()'), $port{$id}, 'writers follow the replaced member when it becomes the primary');
	$session->end;
	return;
}

sub remove_standby
{
	my $primary = $cluster->wait_stable(repair => 1);
	my ($gone, $left) = others($primary);
	my $writer = writer('removal');

	eventually(sub { $proxy->leads_to('readers') }, ports($gone, $left), 'readers use both standbys');
	$cluster->run('pgraftctl', 'remove', '--yes', $gone, '-d', $cluster->connection($primary));
	eventually(sub { $proxy->leads_to('readers') }, ports($left), 'readers leave a member that was removed');
	is($proxy->ask('read', $login, 'SELECT inet_server_port()'), $port{$left}, "reader $_ gets the remaining standby") for 1 .. 4;
	wait_writes($writer);
	is(failures($writer), 0, 'no write fails while a member is removed');
	return;
}
