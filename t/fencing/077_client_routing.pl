# Copyright (c) 2026, pgraft contributors

# Clients find the primary themselves.  A standby names the primary.  A server that lost
# its lease refuses new clients with an error that makes libpq try the next host.  It ends
# its existing sessions if another primary can exist.  No client mistakes a switchover for a crash.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $connect_timeout = 10;
my $cluster = PgraftCluster->new(ha => 1, timers => { election => '1s' }, nodes => 3, conf => "wal_keep_size = 256MB\n");
$cluster->expect_failovers(crash => 2, silent => 1, switchover => 1);
$cluster->form;
$cluster->query($cluster->wait_primary, q{
	CREATE ROLE app LOGIN;
	CREATE ROLE watcher LOGIN IN ROLE pgraft_monitor;
	GRANT ALL ON writes TO app;
	CREATE SEQUENCE numbers;
	CREATE FUNCTION inserts(text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN INSERT INTO writes VALUES ($1, 1); END $$});
$cluster->query($cluster->wait_primary, 'CREATE DATABASE watched OWNER watcher');
$cluster->check_rows('with a role for applications');
owner_behind_group_rule();
standby();
slow_login();
lease_lost();
nobody_else();
switchover();
all_lost();
done_testing();

# ----------------------------------------------------------------
# words
# ----------------------------------------------------------------

# One connection to the first of these servers that takes it.
sub connects
{
	my ($user, $attributes, $sql, @ids) = @_;
	my $hosts = join(',', map { $cluster->node($_)->host } @ids);
	my $ports = join(',', map { $cluster->node($_)->port } @ids);
	my ($out, $error) = ('', '');

	IPC::Run::run([ 'psql', '-XAtq', '-v', 'VERBOSITY=verbose', '-d',
			"host=$hosts port=$ports dbname=postgres user=$user target_session_attrs=$attributes connect_timeout=$connect_timeout", '-c', $sql ],
		'<', \undef, '>', \$out, '2>', \$error);
	chomp($out, $error);
	return wantarray ? ($out, $error) : $out;
}

# psql looks at its connection only when it has something to ask, or waits for an answer.
sub ended
{
	my ($session, $what, $waits) = @_;

	$cluster->wait_until("$what ends", sub { !kill(0, $session->{pid}) });
	$session->say('SELECT 1') if !$waits;
	ok($session->heard(qr/57P01: .*(lost|closed)/s, 20), "$what gets SQLSTATE 57P01") or diag($session->{out});
	unlike($session->{out}, qr/crash/, "$what is not told of a crash");
	$session->end;
	return;
}

sub superuser { return $cluster->query($_[0], 'SELECT current_user'); }

# ----------------------------------------------------------------
# what a client sees
# ----------------------------------------------------------------

# A rule for a group, such as the members' own, makes PostgreSQL look up the memberships of each user.
sub owner_behind_group_rule
{
	my $primary = $cluster->wait_primary;
	my $node = $cluster->node($primary);
	my $file = $node->data_dir . '/pg_hba.conf';
	my $rules = "local all +pg_signal_backend reject\nhost all +pg_signal_backend all reject\n" . slurp_file($file);

	unlink($file) or die "could not remove $file: $!";
	append_to_file($file, $rules);
	my $loaded = $cluster->query($primary, 'SELECT pg_conf_load_time()');
	$node->reload;
	$cluster->wait_until('the rules are loaded', sub { $cluster->query($primary, 'SELECT pg_conf_load_time()') ne $loaded });
	my $owner = $cluster->session($primary, 'user=watcher dbname=watched');

	$owner->say(q{SELECT current_user, pg_has_role('pg_database_owner', 'MEMBER')});
	$owner->heard(qr/\|[tf]$/m, 10);
	like($owner->{out}, qr/^watcher\|t$/m, 'the owner of a database is a member of pg_database_owner behind a rule for a group');
	$owner->end;
	return;
}

sub standby
{
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } $cluster->ids;
	my $hint = 'HINT:  Connect to member ' . $primary . ' at host "' . $cluster->node($primary)->host . '", port ' . $cluster->node($primary)->port;
	my %statement = (
		'an insert' => q{INSERT INTO writes VALUES ('standby', 1)},
		'DDL' => 'CREATE TABLE late (n int)',
		'COPY' => 'COPY writes FROM STDIN',
		'a sequence' => q{SELECT nextval('numbers')},
		'a function' => q{SELECT inserts('standby')},
		'a row lock' => 'SELECT * FROM writes FOR UPDATE');

	for my $what (sort keys %statement)
	{
		my (undef, undef, $error) = $cluster->try_query($standby, $statement{$what});
		like($error, qr/ERROR:  25006: cannot execute .*\Q$hint\E/s, "a standby refuses $what and names the primary");
	}
	my (undef, undef, $error) = $cluster->try_query($standby, 'SELECT 1/0');
	unlike($error, qr/HINT/, 'other errors on a standby have no hint');
	(undef, undef, $error) = $cluster->try_query($primary, 'BEGIN READ ONLY; DELETE FROM writes');
	unlike($error, qr/HINT/, 'an error in a read-only transaction on the primary has no hint');
	return;
}

# From version 17 on, libpq would obey a connect_timeout of 1.
sub slow_login
{
	my $string = $cluster->query($cluster->wait_primary, 'SELECT pgraft_connection_string()');
	my $slow = "$string dbname=postgres user=app options='-c post_auth_delay=1'";

	$cluster->wait_ok('the timeouts of pgraft_connection_string() admit a login that takes a second',
		sub { IPC::Run::run([ 'psql', '-Xc', 'SELECT', '-d', $slow ], '<', \undef, '>&', \my $said) });
	return;
}

# The workers of the primary stand still, so nobody tells it that it was replaced.
sub lease_lost
{
	my $old = $cluster->wait_primary;
	my $superuser = superuser($old);
	my $session = $cluster->session($old);

	$cluster->silence_primary('freeze_workers');
	my $new = $cluster->wait_primary(not => $old);
	my @order = ($old, $new);
	my ($out, $error) = connects('app', 'any', 'SELECT 1', $old);

	like($error, qr/this server is not the primary of its cluster now/, 'a server without a lease refuses an application');
	is(connects('app', 'any', 'SHOW port', @order), $cluster->node($new)->port, 'libpq tries the next host');
	is(connects('app', 'read-write', 'SHOW port', @order), $cluster->node($new)->port, 'libpq finds the next host with target_session_attrs=read-write');
	is(connects($superuser, 'read-write', 'SHOW port', @order), $cluster->node($new)->port, 'an application that connects as a superuser also finds the primary');
	is(connects($_, 'any', 'SELECT accepts_writes FROM pg_stat_pgraft_ha', $old), 'f', "$_ may look at the server") for $superuser, 'watcher';
	$cluster->thaw($old);
	ended($session, 'a session from before');
	$cluster->wait_stable(repair => 1);
	return;
}

# No other server can take over, so this one stays the primary without a lease.
sub nobody_else
{
	my $primary = $cluster->wait_primary;
	my $superuser = superuser($primary);
	my @others = grep { $_ != $primary } $cluster->ids;
	my $session = $cluster->session($primary);

	$cluster->set_timers(failover => 0);
	$cluster->kill9(@others);
	$cluster->wait_until('the lease ends', sub { ($cluster->ask($primary, 'SELECT pgraft_is_primary()') // '') eq 'f' });
	$session->say('SELECT count(*) FROM writes');
	ok($session->heard(qr/ERROR:  25006/, 30), 'a statement on a primary without a majority is refused after the wait');
	my (undef, $error) = connects('app', 'any', 'SELECT 1', $primary);
	like($error, qr/this server is not the primary of its cluster now/, 'a primary without a majority refuses an application');
	my $early = $cluster->session($primary);
	$early->say('SHOW transaction_read_only');
	ok($early->heard(qr/^on$/m, 10), 'a superuser is told that the server is read-only');
	my $owner = $cluster->session($primary, 'user=watcher dbname=watched');

	$cluster->start_node($_) for @others;
	$cluster->wait_primary;
	$cluster->wait_until('an application is let in again', sub { connects('app', 'read-write', 'SELECT 1', $primary) eq '1' });
	$early->say("SELECT 'again'; INSERT INTO writes VALUES ('early', 1)");
	ok($early->heard(qr/^INSERT 0 1/m, 10), 'the session of the superuser can write when there is a majority') or diag($early->{out});
	$session->say("INSERT INTO writes VALUES ('stayed', 1)");
	ok($session->heard(qr/^INSERT 0 1/m, 10), 'a session stays while no other primary can exist') or diag($session->{out});
	$owner->say(q{SELECT 'again'; CREATE TABLE public.owned (n int)});
	$owner->heard(qr/^CREATE TABLE|ERROR/m, 10);
	like($owner->{out}, qr/^CREATE TABLE/m, 'an owner that logged in without a lease has the privileges of pg_database_owner');
	$_->end for $early, $session, $owner;
	$cluster->wait_stable(repair => 1);
	$cluster->set_timers(failover => 'never');
	return;
}

# A session whose process stands still ends like the others.  One session cannot end before
# the server's processes are ended: it waits for a program that ignores SIGTERM.
sub switchover
{
	my $old = $cluster->wait_primary;
	my $node = $cluster->node($old);
	my $logged = -s $node->logfile;
	my %session = map { $_ => $cluster->session($old) } qw(idle open stopped deaf);

	$session{open}->say("BEGIN; INSERT INTO writes VALUES ('open', 1)");
	ok($session{open}->heard(qr/^INSERT/m, 10), 'a transaction is open');
	$session{deaf}->say(q{COPY (SELECT 1) TO PROGRAM 'trap "" TERM; exec sleep 600'});
	$cluster->wait_until('a session waits for its program',
		sub { ($cluster->ask($old, "SELECT query LIKE 'COPY%' AND state = 'active' FROM pg_stat_activity WHERE pid = $session{deaf}{pid}") // '') eq 't' });
	kill('STOP', $session{stopped}{pid}) == 1 or die 'could not stop the session';
	my $tool = IPC::Run::start([ 'pgraftctl', 'switchover', '--yes', '-h', $node->host, '-p', $node->port ], '<', \undef, '>&', \my $said);
	$cluster->wait_until('the server is demoted',
		sub { slurp_file($node->logfile, $logged) =~ /terminating any other active server processes/ });
	ok($tool->finish, 'pgraftctl switchover succeeds') or diag($said);
	unlike($said, qr/crash|abnormal/, 'pgraftctl switchover reports no crash');
	for my $what (sort keys %session)
	{
		ended($session{$what}, "$what: the session", $what eq 'deaf');
	}
	$cluster->wait_stable(repair => 1);
	return;
}

# All members lost their power in the middle of a promotion, and one is back: a primary
# that never had a lease.  Only the first clients wait to see whether it gets one.
sub all_lost
{
	my $old = $cluster->wait_primary;
	my $superuser = superuser($old);

	# The failover timeout bounds the wait for a lease.  A member that starts alone has it from its snapshot.
	$cluster->set_timers(failover => 0);
	$cluster->query($_, 'SELECT pgraft_snapshot()') for $cluster->ids;
	$cluster->pause_at($_, 'checkpoint') for $cluster->ids;
	$cluster->kill9($old);
	my $new = $cluster->wait_primary(not => $old);
	$cluster->wait_paused('checkpoint', $new);
	$cluster->kill9($cluster->running);
	$cluster->node($new)->append_conf('postgresql.conf', "pgraft.election_timeout = 6s\npgraft.developer_pause_at = ''\n");
	$cluster->start_node($new);
	like(slurp_file($cluster->node($new)->logfile), qr/starts this server as a fenced primary/, 'the server starts as a primary without a lease');
	$connect_timeout = 3;
	$cluster->wait_until('a superuser with a short timeout is let in', sub { connects($superuser, 'any', 'SELECT 1', $new) eq '1' });
	my $error;
	$cluster->wait_until('the wait for a lease is over',
		sub { ($error = (connects('app', 'any', 'SELECT 1', $new))[1]) !~ /timeout expired/ });
	like($error, qr/this server is not the primary of its cluster now/, 'an application with a short timeout is refused');
	return;
}
