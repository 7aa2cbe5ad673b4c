# Copyright (c) 2026, pgraft contributors

# pgraft respects the settings of administrators: read-only sessions after a gap in the
# lease, the connection options of a standby, and the number of connections on the next
# primary.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# the host and the service's address are those of an earlier life
$ENV{PGSERVICEFILE} = PostgreSQL::Test::Utils::tempdir() . '/services';
append_to_file($ENV{PGSERVICEFILE}, "[old]\nhostaddr=127.0.0.2\ntarget_session_attrs=standby\n");
my $uri = 'postgresql://192.0.2.1:1/postgres?service=old&connect_timeout=7&target_session_attrs=read-only&options=-c%20geqo%3Doff';
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "primary_conninfo = '$uri'\n");
$cluster->expect_failovers(crash => 'any');
$cluster->form;
my $primary = $cluster->wait_ok('standbys follow with a URI in primary_conninfo', sub { $cluster->wait_stable });
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;

connection_string();
room_for_clients();
read_only_transactions();
read_only_sessions();
member_passwords();
done_testing();

sub connection_string
{
	my $node = $cluster->node($standby);
	my $used = $cluster->query($standby, 'SELECT conninfo FROM pg_stat_wal_receiver');
	my $offset = -s $node->logfile;

	like($used, qr/connect_timeout=7/, 'the parameters of the URI are used');
	like($used, qr/geqo=off .*pgraft\.standby=$standby:\*+/, 'the "options" of the URI are used together with those of pgraft');
	my (undef, undef, $error) = $cluster->try_query($standby, "ALTER SYSTEM SET primary_conninfo = 'user=standby password=top secret'");
	like($error, qr/22023: invalid value for parameter "primary_conninfo".*libpq cannot read it: missing "=" after "secret"/s,
		'a value that libpq cannot read is refused with the reason');
	unlike($error, qr/top/, 'the error does not show the rest of the value');
	$node->append_conf('postgresql.conf', "primary_conninfo = 'postgresql://[::1/postgres'\n");
	$node->reload;
	$cluster->wait_until('the log says what is wrong in the file',
		sub { slurp_file($node->logfile, $offset) =~ /invalid value for parameter "primary_conninfo"\n.*libpq cannot read it: end of string/ });
	is($cluster->query($standby, 'SHOW primary_conninfo'), $uri, 'a refused value does not replace the previous one');
	$node->append_conf('postgresql.conf', "primary_conninfo = '$uri'\n");

	$node->stop('fast');
	{
		# the shell's variables mislead neither pgraftctl nor the walreceiver
		local $ENV{PGHOSTADDR} = '127.0.0.2';
		command_ok([ 'pgraftctl', 'rejoin', '--yes', '--no-start', '-D', $node->data_dir ], 'pgraftctl connects with the URI');
		local $ENV{PGTZ} = 'Nowhere';
		$cluster->start_node($standby);
	}
	$cluster->wait_streaming($standby);
	return;
}

sub settings
{
	my ($id, $status) = @_;
	my $row = '';

	$cluster->wait_until("\"settings\" is $status on server $id", sub {
		$row = $cluster->ask($id, "SELECT concat_ws(': ', status, detail, hint) FROM pgraft_health WHERE check_name = 'settings'") // '';
		return $row =~ /^$status/ && ($status eq 'ok' || $row =~ /node$standby .*node$other /);
	});
	note($row);
	return $row;
}

# Whoever takes over would have as many connections as before.
sub room_for_clients
{
	settings($primary, 'ok');
	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->query($primary, 'ALTER SYSTEM SET max_connections = 120');
	$cluster->node($primary)->restart;
	is($cluster->wait_primary, $primary, 'the primary has more connections than the others');
	$cluster->query($primary, 'SELECT pgraft_resume()');
	for my $id ($primary, $standby)
	{
		my $row = settings($id, 'warning');

		for my $lesser ($standby, $other)
		{
			like($row, qr/On node$lesser max_connections is 100, but on the primary it is 120/, "server $id reports the lower setting of member $lesser");
		}
		like($row, qr/"pgraftctl config set max_connections=120"/, "server $id advises one value for all members");
	}

	# a standby may begin its recovery again, with more shared memory, at this moment
	$cluster->wait_until('the cluster takes the value', sub { defined $cluster->ask($primary, "SELECT pgraft_set_settings('{max_connections}', '{120}')") });
	for my $id ($standby, $other)
	{
		$cluster->wait_until("server $id has read the value",
			sub { $cluster->ask($id, "SELECT 1 FROM pg_file_settings WHERE name = 'max_connections' AND setting = '120'") });
	}
	for my $id ($standby, $other)
	{
		$cluster->node($id)->restart;
		$cluster->wait_streaming($id);
	}
	$cluster->wait_ok('the command in the hint solves the problem', sub { settings($_, 'ok') for $cluster->ids; 1 });
	return;
}

# Sessions that begin without a lease are told that they are read-only.
sub read_only_sessions
{
	my @others = grep { $_ != $primary } $cluster->ids;
	my %login = (
		'nobody' => ['off', ''],
		'a role' => ['on', 'user=reader'],
		'a database' => ['on', 'dbname=archive'],
		'the client' => ['on', "options='-c default_transaction_read_only=on'"],
		'the session' => ['on', '']);
	my %session;

	$cluster->query($primary, 'CREATE ROLE reader LOGIN IN ROLE pgraft_monitor');
	$cluster->query($primary, 'ALTER ROLE reader SET default_transaction_read_only = on');
	$cluster->query($primary, 'CREATE DATABASE archive');
	$cluster->query($primary, 'ALTER DATABASE archive SET default_transaction_read_only = on');
	$cluster->wait_stable;
	$cluster->set_timers(failover => 0);
	$cluster->kill9(@others);
	$cluster->wait_until('the primary no longer waits for a lease',
		sub { (($cluster->try_query($primary, 'SHOW default_transaction_read_only'))[1] // '') eq 'on' });
	is($cluster->query($primary, 'SELECT accepts_writes FROM pg_stat_pgraft_ha'), 'f', 'the primary has no lease');
	$session{$_} = $cluster->session($primary, $login{$_}[1]) for sort keys %login;
	$session{'the session'}->say('SET default_transaction_read_only = on');
	$cluster->start_node($_) for @others;
	$cluster->wait_until('there is a lease again',
		sub { ($cluster->ask($primary, 'SELECT accepts_writes FROM pg_stat_pgraft_ha') // '') eq 't' });
	$cluster->set_timers(failover => 'never');
	for my $who (sort keys %login)
	{
		# an error does not bring the old value back
		$session{$who}->say("SELECT 1/0; SELECT 'it is ' || current_setting('default_transaction_read_only')");
		ok($session{$who}->heard(qr/^it is $login{$who}[0]$/m, 10), "$who: the session has the wanted default_transaction_read_only") or diag($session{$who}{out});
		$session{$who}->end;
	}
	return;
}

# A dump of another cluster's roles has roles of the same names.
sub member_passwords
{
	my $id = $cluster->wait_primary;
	my ($name) = split /\n/, $cluster->query($id, "SELECT name FROM pgraft_get_nodes() WHERE node_id <> $id ORDER BY 1");

	$cluster->query($id, qq{CREATE ROLE "pgraft_$name" LOGIN REPLICATION PASSWORD 'own'});
	my ($ok, undef, $error) = $cluster->try_query($id, qq{ALTER ROLE "pgraft_$name" PASSWORD 'restored'});
	ok(!$ok, 'a restored dump does not change the password with which a member logs in');
	like($error, qr/55006.*SET application_name/s, 'the refusal says how to change the password of a member');
	for my $statement (qq{DROP ROLE IF EXISTS "pgraft_$name"}, qq{ALTER ROLE "pgraft_$name" PASSWORD NULL},
		qq{ALTER ROLE "pgraft_$name" VALID UNTIL '2020-01-01'}, qq{ALTER ROLE "pgraft_$name" RENAME TO "another"})
	{
		(undef, undef, $error) = $cluster->try_query($id, $statement);
		like($error, qr/55006.*because a member of the cluster logs in with it/s, "\"$statement\" is refused");
	}
	($ok) = $cluster->try_query($id, qq{SET application_name = 'pgraftctl'; ALTER ROLE "pgraft_$name" PASSWORD 'wanted'});
	ok($ok, 'the command of the hint allows the change');
	return;
}

# On a standby every transaction is read-only.  What counts is whether somebody has asked for that.
sub read_only_transactions
{
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } $cluster->ids;

	for my $id ($primary, $standby)
	{
		for my $wish ('BEGIN READ ONLY', 'SET default_transaction_read_only = on; COMMIT')
		{
			like(($cluster->try_query($id, "$wish; SELECT pgraft_$_"))[2], qr/25006/, "\"$wish\" on server $id refuses pgraft_$_")
			  for "kv_put('asked', 'x')", 'resume()', 'remove_node(9)', "change_members('[]')", 'restart_node(9)';
		}
		is($cluster->query($id, "BEGIN; SET TRANSACTION READ ONLY; SELECT pgraft_connection_string() <> ''; COMMIT; SELECT pgraft_kv_put('asked', 'no') > 0"),
			"t\nt", "server $id answers questions in such a transaction, and accepts a put after it");
	}
	like(($cluster->try_query($primary, "BEGIN READ ONLY; COMMIT AND CHAIN; SELECT pgraft_kv_put('asked', 'x')"))[2], qr/25006/,
		'a chained transaction on the primary stays read-only');
	return;
}
