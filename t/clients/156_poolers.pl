# Copyright (c) 2026, pgraft contributors

# Clients behind PgBouncer, with HAProxy before the servers, as docs/connect/poolers.md has them:
# no transaction fails in a switchover, and after the loss of the primary only those fail
# that it was working on, unless it dies during a login.  A pooler that is frozen holds up a
# switchover for a bounded time, and whoever becomes the primary lets the poolers continue.
# The recipe also works with TLS.
# Runs alone: the poolers must pause in time.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use List::Util qw(max sum0);
use PgraftCluster;
use PgraftPoolers;
use PgraftSession;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my @missing = PgraftPoolers::missing();
plan(skip_all => "there is no @missing") if @missing;

use constant {
	BENCH_SECONDS => 6,
	BOUND_SECONDS => 3,    # pgraft.pooler_timeout
	WRITERS => 3,
};

my $area = PostgreSQL::Test::Utils::tempdir();
my %port = map { $_ => free_port() } qw(write pool);
my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 3, tls => 1, conf => <<"CONF");
listen_addresses = '127.0.0.1'
pgraft.poolers = '@{[ PgraftPoolers::conninfo($area, $port{pool}) ]}'
pgraft.pooler_timeout = @{[ BOUND_SECONDS ]}s
CONF

PgraftPoolers::write_password($area, 'wrong');
$cluster->expect_failovers(crash => 4, switchover => 'any');
$cluster->form;
$cluster->require_tls('shop');
my $poolers = start_poolers();

application();
passwords();
switchovers();
one_member_lacks_them();
frozen();
killed_while_paused();
killed();
killed_during_login();
encrypted_checks();
given_up();
done_testing();

# ----------------------------------------------------------------
# Help
# ----------------------------------------------------------------

sub start_poolers
{
	return PgraftPoolers->new(
		directory => $area, source => $ENV{PGRAFT_SOURCE}, ports => \%port, authority => $cluster->certificates . '/ca.crt',
		members => [ map { [ $cluster->node($_)->port, $cluster->http_port($_) ] } 1 .. 3 ], @_);
}

# until pgraft_health says so on the primary
sub wait_health
{
	my ($status, $detail) = @_;
	my $said = '';

	my $agrees = eval {
		$cluster->wait_until("connection poolers are $status", sub {
			$said = $cluster->ask($cluster->wait_primary, "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = 'connection poolers'") // '';
			return $said =~ /^$status: $detail/;
		});
	};
	ok($agrees, "pgraft_health: connection poolers are $status") or diag($said);
	return;
}

sub switch
{
	my ($target, $name) = @_;
	my $old = $cluster->wait_primary;

	# after the last change the member that is asked may know of no primary yet
	$cluster->wait_stable;

	# a standby that is promoted may cancel the statement, and a leader that has just changed
	# may refuse it; without a target, the repeated statement could switch back
	$target //= $old % 3 + 1;
	$cluster->wait_ok($name // 'a switchover ends',
		sub {
			return defined $cluster->ask($old == 1 ? 2 : 1, "SELECT pgraft_switchover($target)")
			  || ($cluster->ask($old, 'SELECT pgraft_is_primary()') // 'f') ne 't';
		});
	my $new = $cluster->wait_primary(not => $old);

	# until then it refuses statements, or ends their sessions
	$cluster->wait_until('the old primary is a standby', sub { ($cluster->ask($old, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'standby' });
	return $new;
}

sub start_writers
{
	my ($prefix) = @_;
	my @writers = map {
		PgraftWriter->new(
			program => $ENV{PGRAFT_WRITER},
			file => "$area/$prefix$_",
			prefix => "$prefix$_",
			options => [ '--table', 'writes', '--connect-timeout', 20000, '--answer-timeout', 20000, '--pause', 3 ],
			servers => [ [ pool => $poolers->connection('pool') ] ])
	} 1 .. WRITERS;

	$cluster->wait_writes($_, 10) for @writers;
	return @writers;
}

# how many statements of each writer were not acknowledged
sub failures
{
	return map {
		my @record = $_->stop;
		@record - PgraftCluster::acknowledged(@record)
	} @_;
}

# Gives the pool at least that many server connections.
sub fill_pool
{
	my ($count) = @_;
	my @sessions = map { PgraftSession->new($poolers->connection('pool')) } 1 .. $count;

	for my $statement ('BEGIN', 'COMMIT')
	{
		for my $session (@sessions)
		{
			$session->say($statement);
			$session->heard(qr/^$statement$/m, 60) or die "$statement failed: $session->{out}\n";
		}
	}
	$_->end for @sessions;
	return;
}

sub console
{
	my ($command) = @_;
	my $said;

	IPC::Run::run([ 'psql', '-XAtwc', $command, PgraftPoolers::conninfo($area, $port{pool}) . ' dbname=pgbouncer' ], '>&', \$said)
	  or die "$command failed: $said\n";
	return $said;
}

# Whether a connection waits for accept() on a port.  0A is the state LISTEN.
sub has_backlog
{
	my ($port) = @_;
	my $hex = sprintf('%04X', $port);
	my ($waiting) = slurp_file('/proc/net/tcp') =~ /:$hex 0+:0+ 0A \w+:(\w+)/;

	return hex($waiting // 0) > 0;
}

sub log_of { my ($id, $from) = @_; return slurp_file($cluster->node($id)->logfile, $from // 0); }

# ----------------------------------------------------------------
# Tests
# ----------------------------------------------------------------

# The role and the database of docs/deploy/manual-setup.md
sub application
{
	my @psql = ('psql', '-XAtc', 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()',
		$poolers->connection('pool') . ' dbname=shop user=shop password=change-me connect_timeout=20');
	my $said;

	$cluster->query($cluster->wait_primary, $_) for "CREATE ROLE shop LOGIN PASSWORD 'change-me'", 'CREATE DATABASE shop OWNER shop';
	$cluster->wait_until('PgBouncer listens', sub { IPC::Run::run(\@psql, '>&', \$said) || $said !~ /Connection refused/ });
	is($said, "t\n", 'PgBouncer logs in to servers that require TLS');
	return;
}

sub passwords
{
	my $primary = $cluster->wait_primary;
	my ($status, $said, $errors) = $cluster->node($primary)->psql('postgres', "ALTER SYSTEM SET pgraft.poolers = 'host=127.0.0.1 password=secret'");

	like($errors, qr/A password does not belong here.*\.pgpass/s, 'a password in the setting is refused');
	unlike($errors, qr/secret/, 'the refusal does not show the password');
	wait_health('warning', qr/node1 is not allowed to pause 1 of the poolers.*node2 .*node3 /);
	like(log_of($primary), qr/pooler "127\.0\.0\.1:$port{pool}" refuses/, 'the server log names the pooler');
	PgraftPoolers::write_password($area, PgraftPoolers::PASSWORD);
	wait_health('ok', qr/No member/);
	return;
}

sub switchovers
{
	my @connection = ('-h', '127.0.0.1', '-p', $port{pool}, 'postgres');
	my ($said, $done, @latencies) = ('', 0);

	IPC::Run::run([ 'pgbench', '-i', '-q', @connection ], '>&', \$said) or die "pgbench -i failed: $said\n";

	# on a slow machine one run has time for one switchover only
	while ($done < 2)
	{
		my $bench = IPC::Run::start([ 'pgbench', '-n', '-c', 4, '-T', BENCH_SECONDS, '-l', "--log-prefix=$area/bench", @connection ], '>&', \$said);
		while ($bench->pumpable)
		{
			switch();
			$done++;
			$bench->pump_nb;
		}
		ok($bench->finish, 'pgbench succeeds during a switchover') or diag($said);
		unlike($said, qr/aborted|number of failed transactions: [1-9]/, 'no transaction fails in a switchover');
	}
	push @latencies, map { (split)[2] / 1e6 } split /\n/, slurp_file($_) for glob("$area/bench.*");
	note(sprintf('longest transaction: %.3f s', max(@latencies)));
	return;
}

# A member that could not let the poolers continue is no reason to refuse a switchover.
sub one_member_lacks_them
{
	my $primary = $cluster->wait_primary;
	my $target = $primary == 3 ? 2 : 3;
	my $size = -s $cluster->node($primary)->logfile;

	$cluster->query($target, $_) for "ALTER SYSTEM SET pgraft.poolers = ''", 'SELECT pg_reload_conf()';
	wait_health('warning', qr/node$target has no "pgraft.poolers"/);
	switch($target);
	like(log_of($primary, $size), qr/do not pause for this switchover, because member $target/, 'poolers do not pause if the next primary does not know them');
	$cluster->query($target, $_) for 'ALTER SYSTEM RESET pgraft.poolers', 'SELECT pg_reload_conf()';
	wait_health('ok', qr/No member/);
	return;
}

# The pooler gets the old primary's PAUSE when the new primary has said RESUME already.
sub frozen
{
	my $primary = $cluster->wait_primary;
	my $size = -s $cluster->node($primary)->logfile;
	my @writers = start_writers('frozen');

	$cluster->wait_stable;
	$poolers->signal('STOP', 'pgbouncer');
	switch(undef, 'a switchover ends while a pooler is frozen');
	$poolers->signal('CONT', 'pgbouncer');
	# it depends on when the pooler was asked last whether the primary knows already
	like(log_of($primary, $size), qr/although connection poolers have not paused within|pooler "127\.0\.0\.1:$port{pool}" does not answer/,
		'the primary notices that a pooler is frozen');
	$cluster->wait_ok('the clients of a frozen pooler continue when it resumes', sub { $cluster->wait_writes($_, 10) for @writers; 1 });
	$_->stop for @writers;
	wait_health('ok', qr/No member/);
	return;
}

sub killed_while_paused
{
	my $old = $cluster->wait_primary;
	my @writers = start_writers('paused');

	$cluster->pause_at($old, 'drained');
	my $session = $cluster->session($old == 1 ? 2 : 1);
	$session->say('SELECT pgraft_switchover()');
	$cluster->wait_paused('drained', $old);
	$cluster->kill_all($old);
	$cluster->wait_primary(not => $old);
	$cluster->wait_writes($_, 10) for @writers;
	is_deeply([ failures(@writers) ], [ (0) x WRITERS ], 'no statement fails if the primary dies while the poolers pause');
	$session->end;
	$cluster->pause_at($old);
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# No login may be under way, and PgBouncer remembers whether the last one failed.  So the pool gets a new
# connection for each writer, and the server is frozen first, at a moment when no connection is in the state "new".
sub killed
{
	my $old = $cluster->wait_primary;
	my $size = -s "$area/pgbouncer.log";

	console($_) for 'RECONNECT', 'WAIT_CLOSE';
	fill_pool(WRITERS);
	my @writers = start_writers('killed');

	$cluster->wait_until(
		'the primary is frozen between two logins',
		sub {
			$cluster->freeze_all($old);
			return 1 if console('SHOW SERVERS') !~ /\|new\|/;
			$cluster->thaw($old);
			return 0;
		});

	# A writer that has lost one connection can get another, but each is lost only once.
	$cluster->kill_frozen($old);
	$cluster->wait_writes($_, 10) for @writers;
	cmp_ok(sum0(failures(@writers)), '<=', WRITERS, 'after the loss of the primary only statements under way fail')
	  or diag(grep({ /\bS-0x/ } split(/^/, slurp_file("$area/pgbouncer.log", $size))), slurp_file("$area/haproxy.log"));
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# The limit that the manual names: after a failed login, PgBouncer refuses new transactions until one succeeds.
sub killed_during_login
{
	my $old = $cluster->wait_primary;
	my @others = grep { $_ != $old } 1 .. 3;
	my ($early, $late) = map { PgraftSession->new($poolers->connection('pool')) } 1 .. 2;

	# the postmaster accepts no connection, but the health checks still name it
	$cluster->suspend($old, $cluster->node($old)->pid);
	console('RECONNECT');
	$early->say("SELECT 'port ' || inet_server_port()");
	$cluster->wait_until('a login waits at the primary', sub { $early->pump; has_backlog($cluster->node($old)->port) });

	my $size = -s "$area/pgbouncer.log";
	$cluster->freeze_workers($_) for @others;
	$cluster->freeze_all($old);
	$cluster->kill_frozen($old);
	$cluster->wait_until('the login has failed', sub { slurp_file("$area/pgbouncer.log", $size) =~ /\bS-0x.* closing because/ });
	$late->say('SELECT');
	ok($late->heard(qr/\b08P01\b/, 60), 'if the primary dies during a login, PgBouncer refuses new transactions') or diag($late->{out});

	$cluster->thaw($_) for @others;
	my $port = $cluster->node($cluster->wait_primary(not => $old))->port;
	ok($early->heard(qr/^port $port$/m, 60), 'a transaction that was waiting runs on the new primary') or diag($early->{out});
	is_deeply([ failures(start_writers('login')) ], [ (0) x WRITERS ], 'no later transaction fails after the primary died during a login');
	$_->end for $early, $late;
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# HAProxy and its script ask by HTTPS.
sub encrypted_checks
{
	undef $poolers;

	# else "ok" below could be what the members said of the old pooler
	wait_health('warning', qr/node1 gets no answer.*node2 gets no answer.*node3 gets no answer/);
	$cluster->encrypt_http;
	$poolers = start_poolers(https => 1);
	$cluster->wait_until('the new pooler works', sub { IPC::Run::run([ 'psql', '-Xc', 'SELECT', $poolers->connection('pool') . ' connect_timeout=5' ], '>&', \my $said) });
	wait_health('ok', qr/No member/);
	my @writers = start_writers('encrypted');

	switch();
	$cluster->wait_writes($_, 10) for @writers;
	is_deeply([ failures(@writers) ], [ (0) x WRITERS ], 'with pgraft.http_ssl no statement fails in a switchover');
	return;
}

# The old primary serves again, and must let the poolers continue itself.
sub given_up
{
	my $primary = $cluster->wait_primary;
	my ($target, $other) = grep { $_ != $primary } 1 .. 3;
	my @writers = start_writers('given_up');

	$cluster->pause_at($primary, 'drained');
	my $session = $cluster->session($other);
	$session->say("SELECT pgraft_switchover($target)");
	$cluster->wait_paused('drained', $primary);
	$cluster->query($other, "SELECT pgraft_remove_node($target)");
	$cluster->wait_writes($_, 10) for @writers;
	is($cluster->wait_primary, $primary, 'a switchover is aborted after the poolers have paused');
	is_deeply([ failures(@writers) ], [ (0) x WRITERS ], 'no statement fails in a switchover that is aborted');
	$session->end;
	return;
}
