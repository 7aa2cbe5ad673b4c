# Copyright (c) 2026, pgraft contributors

# pgraftctl lock passes everything through to its command, and waits without polling.  The command and its
# children end before the lease, whatever happens to pgraftctl or its server.
# Runs alone: leases of a few seconds must be renewed in time.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftBackground;
use PgraftCluster;
use PgraftCtl qw(pgraftctl refused);
use PgraftEventually qw(eventually);
use PgraftSystem qw(free_port slurp spawn);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 1, timers => { election => '1s' });
$cluster->start;
$cluster->form;
$cluster->query(1, 'CREATE ROLE app LOGIN IN ROLE pgraft_writer');
$cluster->query(1, 'ALTER ROLE app SET default_transaction_read_only = on');
my @at = ('-h', $cluster->node(1)->host, '-p', $cluster->node(1)->port, '-d', 'postgres');
my @lock = ('lock', @at, '-U', 'app');

# Ignores SIGTERM, as do a child in its group and a child in another session.  Prints all three and the guard.
my @stubborn = ('sh', '-c', 'trap "" TERM; sleep 300 & a=$!; setsid sleep 300 & b=$!; trap "echo TERM" TERM;'
	  . 'echo $$ $a $b $PPID; while ! wait; do :; done');
my $pids = qr/^(\d+) (\d+) (\d+) (\d+)$/m;

usage();
passes_through();
waits();
same_holder();
once_per_period();
pooler(\&loses_lock);
silent_server();
inherited_child();
terminal();
unknown_outcome();
late_grant();
done_testing();

sub living
{
	my (@pids) = @_;

	return scalar grep { slurp("/proc/$_/stat") =~ /\) [^Z]/ } @pids;
}

sub holder_of { my ($key) = @_; return $cluster->ask(1, "SELECT pgraft_kv_get('$key')"); }

sub usage
{
	refused([ @lock, 'k', '--' ], 2, qr/wrong number of arguments/, 'no command');
	refused([ @lock, 'k', 'echo', '-n' ], 2, qr/"--" must come before the command/, 'a command without dashes');
	refused([ @lock, qw(-n -t 1 k -- true) ], 2, qr/cannot be used together/, 'two limits');
	refused([ @lock, qw(--ttl 500ms k -- true) ], 1, qr/out of range.*election_timeout/s, 'a short ttl');
	refused([ @lock, qw(k -- /no/such/program) ], 127, qr/^pgraftctl: error: could not execute/, 'a missing program');
	refused([ @lock, '-E', $_, qw(k -- true) ], 2, qr/from 0 to 255/, "the exit code '$_'") for '', 256;
	return;
}

sub passes_through
{
	my @environment = ('PGPORT=1', 'PGOPTIONS=', "PATH=$ENV{PATH}");

	IPC::Run::run([ 'env', '-i', @environment, 'pgraftctl', @lock, qw(k -- env) ], '>', \my $out);
	like($out, qr/\A\Q@{[ join("\n", @environment) ]}\E\nPGRAFT_FENCE=\d+\n\z/, 'the environment gets only the fencing number');
	IPC::Run::run([ 'pgraftctl', @lock, qw(k -- sh -c), 'cat; printf "<%s>" "$@"; exit 7', 'sh', '', 'a $b', '--', '--help' ],
		'<', \'input', '>', \$out);
	is(($? >> 8) . $out, '7input<><a $b><--><--help>', 'input, arguments and the exit status pass through');
	is(holder_of('k'), '', 'the lock is released when the command has ended');

	my $job = PgraftBackground->new(@lock, qw(--holder me k -- perl -e),
		'$| = 1; $SIG{USR1} = sub { print "USR1\n" }; print "$ENV{PGRAFT_FENCE}\n"; sleep 1 while 1');
	my ($fence) = $job->prints(qr/^(\d+)$/m);
	is($cluster->query(1, 'SELECT lease, keys FROM pgraft_leases') . holder_of('k'), "$fence|{k}me", 'the fencing number is that of the lease');
	$job->signal('USR1');
	$job->prints(qr/USR1/);
	$job->signal('TERM');
	is($job->finish, 143, 'signals reach the command');

	refused([ @lock, qw(--ttl 1h k -- sh -c), 'psql -X "$@" -c "SELECT pgraft_release($PGRAFT_FENCE)" >/dev/null', 'sh', @at ],
		76, qr/was lost before its release/, 'a lock that is lost after the last renewal');

	my ($status, $child) = pgraftctl(@lock, qw(k -- sh -c), 'setsid sleep 300 & echo $!');
	is($status . living($child + 0), '00', 'a process that the command leaves behind ends before the release');
	return;
}

# The role has only a grant on a prefix.
sub waits
{
	my @granted = ('lock', @at, '-U', 'granted');

	$cluster->query(1, "CREATE ROLE granted LOGIN; SELECT pgraft_kv_grant('k', 'granted', 'write')");
	refused([ @granted, qw(elsewhere -- true) ], 1, qr/permission denied/, 'a key without a grant');
	my $lease = $cluster->query(1, "SELECT pgraft_lock('k', 'other' || chr(27), '1h')");
	my $waiting = "SELECT query_start FROM pg_stat_activity WHERE query LIKE 'CALL%' AND state = 'active' AND now() > query_start + '1s'";

	refused([ @granted, qw(-n k -- true) ], 75, qr/lock "k" is taken/, '--no-wait');
	refused([ @granted, qw(-t 200ms -E 9 k -- true) ], 9, qr/lock "k" is taken/, '--timeout');
	refused([ @lock, qw(-n k -- true) ], 75, qr/holder is "other\?"/, 'the error names the holder');
	$cluster->query(1, "SELECT pgraft_kv_put('plain', 'v')");
	refused([ @lock, qw(-n plain -- true) ], 75, qr/key is not a lock/, 'a key without a lease');
	is(join('', pgraftctl(@granted, qw(-n -E 0 k -- echo ran))), '0', 'with exit code 0 a conflict is silent');

	my $job = PgraftBackground->new(@granted, qw(k -- printenv PGRAFT_FENCE));
	ok($cluster->wait_until('it waits', sub { $cluster->ask(1, $waiting) }), 'a waiter sleeps in one call');
	is($job->output, '', 'the command does not run while it waits for the lock');
	$cluster->query(1, "SELECT pgraft_release($lease)");
	is($job->finish, 0, 'the waiter gets the lock');
	cmp_ok($job->output, '>', $lease, 'the waiter gets a greater fencing number');
	return;
}

# An earlier run with the same text has sent its release, which comes late.
sub same_holder
{
	my $earlier = PgraftBackground->new(@lock, qw(--ttl 1h --holder me same -- sh -c), 'echo $PGRAFT_FENCE; exec sleep 300');
	my ($lease) = $earlier->prints(qr/^(\d+)$/m);

	$earlier->signal('KILL');
	$earlier->finish;
	refused([ @lock, qw(-n --holder me same -- true) ], 75, qr/holder is "me"/, "a run does not continue an earlier run's lease");
	$cluster->query(1, "SELECT pgraft_release($lease)");
	refused([ @lock, '--holder', '', qw(same -- true) ], 1, qr/must not be empty/, 'an empty holder');

	$cluster->query(1, "SELECT pgraft_lock('k', 'other', '1h')");
	$cluster->query(1, "SELECT pgraft_kv_grant('other/', 'granted', 'read')");
	my $since = $cluster->query(1, 'SELECT now()');
	my $waiter = PgraftBackground->new('lock', @at, qw(-U granted k -- true));
	$cluster->wait_until('it waits', sub { $cluster->ask(1, "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'CALL%' AND query_start > '$since'") });
	$cluster->query(1, "SELECT pgraft_kv_revoke('k', 'granted'), pgraft_release(lease) FROM pgraft_leases WHERE keys = '{k}'");
	like($waiter->finish . $waiter->errors, qr/\A1pgraftctl: error: permission denied/, 'a waiter fails when it loses its grant');
	return;
}

# The test moves the time of the last start, instead of waiting for the next period.
sub once_per_period
{
	my @hourly = ('lock', @at, qw(-U granted --once-per 1h));
	my $set = sub { $cluster->query(1, "SELECT pgraft_kv_put('cron.last-start', $_[0])") };
	my $started_at = sub { $set->("(1000 * extract(epoch FROM now() + '$_[0]'))::bigint::text") };

	$cluster->query(1, "SELECT pgraft_kv_grant('cron', 'granted', 'write')");
	my @jobs = map { PgraftBackground->new(@hourly, @$_, qw(-E 0 cron -- echo ran)) } [], [], ['-n'], ['-n'];
	is(join('', map { $_->finish } @jobs) . join('', map { $_->output . $_->errors } @jobs), "0000ran\n", 'of four machines one runs the job');
	refused([ @hourly, qw(cron -- true) ], 75, qr/already run in this period/, 'a machine that comes later');
	is(holder_of('cron'), '', 'a machine that comes later leaves the lock free');
	$started_at->('-40 min');
	is(join('', pgraftctl(@hourly, qw(-E 0 cron -- echo ran))), '0', 'most of the period later the job is not due');
	$started_at->('-55 min');
	is(join('', pgraftctl(@hourly, qw(cron -- echo ran))), "0ran\n", 'the next run may come a little early');

	$started_at->('-1 day');
	my $killed = PgraftBackground->new(@hourly, qw(--ttl 1h cron -- sh -c), 'echo $PGRAFT_FENCE; exec sleep 300');
	my ($lease) = $killed->prints(qr/^(\d+)$/m);
	$killed->signal('KILL');
	$killed->finish;
	$cluster->query(1, "SELECT pgraft_release($lease)");
	refused([ @hourly, qw(cron -- true) ], 75, qr/already run/, 'a run that was killed counts');

	$started_at->('1 day');
	refused([ @hourly, qw(-E 0 cron -- true) ], 1, qr/in the future.*clocks/s, 'a wrong clock');
	$set->("'other'");
	refused([ @hourly, qw(-E 0 cron -- true) ], 1, qr/does not have the time/, 'a key with another use');
	refused([ @lock, qw(--once-per 0 cron -- true) ], 2, qr/invalid value for option "--once-per"/, 'an empty period');
	return;
}

# All cases run at once, each with its own key.
sub loses_lock
{
	my %fault = (
		stopped => sub { kill('STOP', $_[0]) },
		killed => sub { kill('KILL', $_[0]) },
		guard_killed => sub { kill('KILL', $_[1]) },
		both_stopped => sub { kill('STOP', @_) },
		both_killed => sub { kill('STOP', @_); kill('KILL', @_) },
		released => sub { $cluster->query(1, "SELECT pgraft_release(lease) FROM pgraft_leases WHERE keys = '{released}'") });
	my %job = map { $_ => PgraftBackground->new(@lock, '--ttl', 6, $_, '--', @stubborn) } keys %fault;
	my %pids = map { $_ => [ $job{$_}->prints($pids) ] } keys %fault;
	my %open = map { $_ => 1 } qw(stopped killed guard_killed both_stopped both_killed);

	$fault{$_}->($job{$_}{pid}, $pids{$_}[3]) for keys %fault;
	$cluster->wait_until('the leases end', sub {
		for my $name (grep { (holder_of($_) // '?') eq '' } keys %open)
		{
			# without pgraftctl and the guard, nobody can find the child in another session
			is(living(@{ $pids{$name} }[ 0, 1, $name =~ /both/ ? () : 2 ]), 0, "$name: the command is gone when the lock is free");
			delete $open{$name};
		}
		return !%open;
	});
	kill('KILL', $pids{both_killed}[2]);
	$job{$_}->signal('CONT') for qw(stopped both_stopped);
	is($job{$_}->finish . living(@{ $pids{$_} }), '760', "$_: exit code 76, and no process is left") for qw(stopped guard_killed both_stopped released);
	$job{$_}->finish for qw(killed both_killed);
	like($job{$_}->output, qr/^TERM$/m, "$_: SIGTERM comes first") for qw(stopped killed released);
	like($job{released}->errors, qr/could not be renewed.*released/s, 'the error says that the lock was released');
	return;
}

sub silent_server
{
	my $job = PgraftBackground->new(@lock, qw(--ttl 3 k --), @stubborn);
	my @pids = $job->prints($pids);

	$cluster->freeze_all(1);
	eventually(sub { living(@pids) }, 0, 'the command is killed while the server is silent');
	$cluster->thaw(1);
	is($job->finish, 76, 'the exit code says that the lock was lost');
	return;
}

sub inherited_child
{
	my $out = '';
	my $shell = IPC::Run::start([ 'sh', '-c', 'sleep 300 >&- 2>&- & exec "$@" $!', 'sh', 'pgraftctl', @lock, qw(inherited -- sh -c),
		'echo $0 $$ $PPID; exec sleep 300' ], '>&', \$out, IPC::Run::timeout(120));

	$shell->pump until $out =~ /\n/;
	my ($helper, $command, $guard) = $out =~ /\A(\d+) (\d+) (\d+)$/m or BAIL_OUT($out);
	kill('KILL', $guard);
	$shell->finish;
	is(living($command) . living($helper), '01', 'a child that pgraftctl had before the command is spared');
	kill('KILL', $helper) if living($helper);
	return;
}

# script(1) provides the terminal.
sub terminal
{
	my ($in, $out) = ('', '');

	# a shell starts its background jobs with SIGINT ignored, and pgraftctl leaves that as it is
	local $SIG{INT} = 'DEFAULT';
	local $ENV{SHELL} = '/bin/sh';
	local $ENV{PROGRAM} = '$| = 1; $SIG{INT} = sub { $n++ }; print "got ", scalar <STDIN>; sleep 1 until $n; print "again ", scalar <STDIN>; exit 40 + $n';
	my $script = IPC::Run::start([ 'script', '-qec', qq{exec pgraftctl @lock tty -- perl -e "\$PROGRAM"}, '/dev/null' ],
		\$in, \$out, IPC::Run::timeout(120));

	$in = "line\n";
	$script->pump until $out =~ /got line/;
	$in = "\cC";
	$script->pump until $out =~ /\^C/;
	$in = "more\n";
	$script->pump until $out =~ /again/;
	$script->finish;
	is($script->full_result(0) >> 8, 41, 'the command reads the terminal, and gets Ctrl-C once');

	local $ENV{PROGRAM} = '$| = 1; setpgrp; $SIG{INT} = sub { exit 42 }; print "runs\n"; sleep 60';
	$out = '';
	$script = IPC::Run::start([ 'script', '-qec', qq{exec pgraftctl @lock tty -- perl -e "\$PROGRAM"}, '/dev/null' ],
		\$in, \$out, IPC::Run::timeout(120));
	$script->pump until $out =~ /runs/;
	$in = "\cC";
	$script->pump until $out =~ /\^C/;
	$script->finish;
	is($script->full_result(0) >> 8, 42, 'Ctrl-C reaches a command that has its own process group');
	return;
}

# $meanwhile takes longer than a lease without renewals would last.
sub pooler
{
	my ($meanwhile) = @_;
	my ($program) = grep { -x } map { "$_/pgbouncer" } split(/:/, $ENV{PATH}), '/usr/sbin';

	$meanwhile->() if !$program;
  SKIP:
	{
		skip('PgBouncer is not installed', 4) if !$program;
		my ($directory, $port, $user) = (PostgreSQL::Test::Utils::tempdir_short(), free_port(), scalar getpwuid($>));
		my @pool = ('-h', $directory, '-p', $port, '-d', 'postgres');

		append_to_file("$directory/ini", "[databases]\npostgres = host=$at[1] port=$at[3] user=$user\n[pgbouncer]\n"
			  . "unix_socket_dir = $directory\nlisten_port = $port\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 1\n");
		my $pid = spawn("$directory/log", $program, "$directory/ini");
		eventually(sub { -S "$directory/.s.PGSQL.$port" }, 1, 'PgBouncer starts');
		is(join('', pgraftctl('lock', @pool, qw(pooled -- sh -c), 'pgraftctl kv ls "$@" pooled && psql -XAt "$@" -c "SHOW search_path"', 'sh', @pool)),
			qq{0pooled\n"\$user", public\n}, 'the lock works through a pooler, and changes no setting of its other clients');
		is(holder_of('pooled'), '', 'the lock is released through the pooler');

		my $holder = PgraftBackground->new('lock', @pool, qw(--ttl 5 pooled -- sh -c), 'echo runs; exec sleep 300');
		$holder->prints(qr/runs/);
		my $waiter = PgraftBackground->new('lock', @pool, qw(pooled -- true));
		$meanwhile->();
		$holder->signal('TERM');
		is($holder->finish . ' ' . $waiter->finish, '143 0', "a waiter leaves the pool's only connection to the holder");
		kill('TERM', $pid);
		waitpid($pid, 0);
	}
	return;
}

# The first call takes the lock, and then says that its outcome is unknown.
sub unknown_outcome
{
	$cluster->query(1, <<'SQL');
ALTER FUNCTION pgraft_lock RENAME TO real_lock;
CREATE FUNCTION pgraft_lock(key text, holder text, ttl interval) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
	IF public.pgraft_kv_exists(key) THEN RETURN public.real_lock(key, holder, ttl); END IF;
	PERFORM public.real_lock(key, holder, ttl);
	RAISE statement_completion_unknown;
END $$;
SQL
	is(join('', pgraftctl(@lock, qw(--no-wait unknown -- echo ran))), "0ran\n", 'after an unknown outcome the same holder asks again');
	return;
}

# The first call takes more than half the ttl.  On a slow machine such a short ttl can fail in other ways.
sub late_grant
{
	$cluster->query(1, <<'SQL');
CREATE OR REPLACE FUNCTION pgraft_lock(key text, holder text, ttl interval) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
	IF NOT public.pgraft_kv_exists(key) THEN PERFORM pg_sleep(0.55); END IF;
	RETURN public.real_lock(key, holder, '1h');
END $$;
SQL
	isnt((pgraftctl(@lock, qw(--ttl 1 --timeout 100ms late -- true)))[0], 75, 'a lock that is granted late does not count as taken');
	return;
}
