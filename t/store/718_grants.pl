# Copyright (c) 2026, pgraft contributors

# Grants by prefix hold on other members, also on one that lags, and a revoke works in a full store.  Ordinary
# privileges keep their meaning through an update, a dump and pg_upgrade.  sql/kv_grants.sql has the rules.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftInit;
use PgraftSession;
use PostgreSQL::Test::Utils;
use Test::More;

# what three roles get from pgraft_kv_exists, pgraft_kv_get and the view
use constant RIGHTS => 'app: t own own | direct: t secret own,secret | nobody: t 42501 42501';

my $cluster = PgraftCluster->new(small => 1, conf => "pgraft.max_store_size = 1MB\npgraft.request_timeout = 60s\n");
$cluster->start;
$cluster->form;
my $leader = $cluster->wait_leader;
my ($follower) = grep { $_ != $leader } 1 .. 3;

$cluster->query($_, 'CREATE ROLE app') for 1 .. 3;
$cluster->query(1, q{SELECT pgraft_kv_put('app/own', 'own'), pgraft_kv_put('secret', 'secret')});
lagging();
waiting();
full_store();
catalogs();
done_testing();

sub grant { return $cluster->query($leader, q{SELECT pgraft_kv_grant('app/', 'app', 'write')}); }
sub revoke { return $cluster->query($leader, q{SELECT pgraft_kv_revoke('app/', 'app')}); }

sub session_of_app
{
	my $session = $cluster->session($follower);

	$session->say('SET ROLE app');
	$session->heard(qr/SET/, 100) or die "no role: $session->{out}\n";
	return $session;
}

# Sends a statement, and returns when it waits for the cluster or has ended.
sub send_to
{
	my ($session, $sql) = @_;

	$session->say("$sql;\n\\echo :SQLSTATE done\n");
	$cluster->wait_until("$sql has begun", sub {
		$session->heard(qr/done/, 0)
		  || $cluster->ask($follower, "SELECT 1 FROM pg_stat_activity WHERE pid = $session->{pid} AND wait_event_type = 'Extension'");
	});
	return;
}

# The rows, or the SQLSTATE of an error.
sub answer
{
	my ($session) = @_;

	$session->heard(qr/done\n/, 100);
	my ($rows, $state) = $session->{out} =~ /\A(.*?)\n?(\w{5}) done\n/s or return $session->{out};
	return $state eq '00000' ? $rows : $state;
}

# The follower cannot apply a change of the grants before the calls have begun.
sub lagging
{
	my $after = $cluster->query($leader, 'SELECT pgraft_kv_revision() - 2');
	my @calls = (
		q{SELECT pgraft_kv_put('app/own', 'own') > 0},
		q{SELECT failed_key IS NULL FROM pgraft_kv_write('{"key": "app/own", "value": "own"}')},
		q{SELECT pgraft_kv_exists('app/own')},
		qq{SELECT count(*) > 1 FROM pgraft_kv_changes('', $after)},
		qq{CALL pgraft_kv_wait('', $after)});
	my @sessions = map { session_of_app() } @calls;

	for my $round ([ 'grant', \&grant, qr/\A(\d+\|)?t\z/ ], [ 'revoke', \&revoke, qr/\A42501\z/ ])
	{
		my ($name, $change, $expected) = @$round;

		$cluster->wait_converged;
		$cluster->suspend($follower, $cluster->worker_pid($follower, 'pgraft consensus'));
		$change->();
		send_to($sessions[$_], $calls[$_]) for 0 .. $#calls;
		$cluster->thaw($follower);
		like(answer($sessions[$_]), $expected, "a $name holds on a lagging member: $calls[$_]") for 0 .. $#calls;
	}
	$_->end for @sessions;
	return;
}

sub waiting
{
	my $session = session_of_app();

	grant();
	$cluster->query($leader, q{SELECT pgraft_kv_grant('flags/', 'app', 'read')});
	my $after = $cluster->query($leader, 'SELECT pgraft_kv_revision()');
	send_to($session, "CALL pgraft_kv_wait('', $after, '1 hour')");
	$cluster->query($follower, q{SELECT pgraft_kv_put('secret', 'secret')});
	revoke();
	my $hidden = $cluster->query($follower, q{SELECT pgraft_kv_put('app/own', 'own')});
	$cluster->wait_converged;
	ok(!$session->heard(qr/done/, 0), 'hidden changes do not end a wait, also after a revoke during it');
	$cluster->query($leader, q{SELECT pgraft_kv_put('flags/1', ''), pgraft_kv_delete('flags/1')});
	like(answer($session), qr/\|t\z/, 'a visible change ends a wait');
	send_to($session, "SELECT revision > $hidden, key FROM pgraft_kv_changes('', $after, 1) WHERE kind <> 'position'");
	is(answer($session), 't|flags/1', "the visible change is the first one in the reader's feed");

	grant();
	send_to($session, "CALL pgraft_kv_wait('app/', NULL, '1 hour')");
	revoke();
	$cluster->query($leader, q{SELECT pgraft_kv_put('app/own', 'own')});
	ok($session->heard(qr/WARNING:  42501/, 100), 'a wait warns when it loses its whole prefix');
	$session->end;

	$session = session_of_app();
	for my $loss ([ 'its grant', \&grant, \&revoke ],
		[ 'its role', map { my $sql = $_; sub { $cluster->query($follower, $sql) } } 'GRANT pgraft_reader TO app', 'REVOKE pgraft_reader FROM app' ])
	{
		my ($name, $give, $take) = @$loss;

		for my $call (qw(watch stream))
		{
			$give->();
			$cluster->wait_converged;
			send_to($session, "CALL pgraft_kv_$call('app/', " . $cluster->query($leader, 'SELECT pgraft_kv_revision()') . ", '1 hour')");
			$take->();
			$cluster->query($leader, q{SELECT pgraft_kv_put('app/own', 'own')});
			is(answer($session), '42501', "a $call fails when it loses $name");
		}
	}
	$session->end;
	return;
}

sub full_store
{
	grant();
	for my $bytes (100000, 2000, 0)
	{
		$cluster->try_query($leader, "SELECT count(pgraft_kv_put('fill/$bytes/' || i, repeat('x', $bytes))) FROM generate_series(1, 100) i");
	}
	like(($cluster->try_query($leader, q{SELECT pgraft_kv_grant('more/', 'app', 'read')}))[2], qr/53400/, 'a full store takes no grant');
	is(revoke(), 't', 'a revoke works in a full store');
	$cluster->query($leader, q{SELECT pgraft_kv_delete_prefix('fill/')});
	grant();
	return;
}

# The extension ends up in a schema that PUBLIC may not use, and that it was not created in.
sub catalogs
{
	my $node = $cluster->node($leader);
	my $dump = $cluster->tempdir . '/dump.sql';

	$cluster->query($leader, $_) for 'CREATE ROLE direct', 'CREATE ROLE nobody', 'CREATE DATABASE updated', 'CREATE DATABASE restored';
	$node->safe_psql('updated', q{
		REVOKE ALL ON SCHEMA public FROM PUBLIC;
		CREATE EXTENSION pgraft VERSION '1.1';
		GRANT EXECUTE ON FUNCTION pgraft_kv_exists TO PUBLIC;
		GRANT EXECUTE ON FUNCTION pgraft_kv_list TO direct;
		GRANT SELECT ON pgraft_kv TO direct;
		ALTER EXTENSION pgraft UPDATE;
		GRANT EXECUTE ON FUNCTION pgraft_kv_get TO direct;
		CREATE SCHEMA moved;
		ALTER EXTENSION pgraft SET SCHEMA moved;
		GRANT USAGE ON SCHEMA moved TO app, direct, nobody});
	is(rights($node, 'updated'), RIGHTS, 'privileges from before and after an update give all keys');

	my $released = join('', map { slurp_file("$ENV{PGRAFT_SOURCE}/test/releases/extension/pgraft--$_.sql") } '1.0', '1.1');
	my @opened = split /\n/, $node->safe_psql('updated', q{SELECT prosrc FROM pg_proc, aclexplode(proacl) WHERE grantor = 'pgraft_grantor'::regrole});
	ok(@opened && !grep({ $released =~ /'$_'/ } @opened), 'an older library, which checks no key, has none of the opened functions');

	$node->run('pg_dump', '-f', $dump, '-d', $node->connstr('updated'));
	$node->safe_psql('restored', slurp_file($dump));
	is(rights($node, 'restored'), RIGHTS, 'a dump keeps the difference between full and prefix privileges');

	$cluster->query($leader, 'DROP DATABASE restored');
	upgrade($node);
	is(rights($node, 'updated'), RIGHTS, 'pg_upgrade keeps the difference between full and prefix privileges');
	return;
}

sub rights
{
	my ($node, $database) = @_;
	my @lines;

	for my $role (qw(app direct nobody))
	{
		my $key = $role eq 'app' ? 'app/own' : 'secret';
		my $sql = join('', map { "$_;\n\\if :ERROR\n\\echo :SQLSTATE\n\\endif\n" } "SET ROLE $role",
			q{SELECT moved.pgraft_kv_exists('secret')}, "SELECT moved.pgraft_kv_get('$key')", q{SELECT string_agg(value, ',') FROM moved.pgraft_kv});

		push @lines, "$role: " . ($node->psql($database, "\\unset ON_ERROR_STOP\n$sql"))[1] =~ tr/\n/ /r;
	}
	return join(' | ', @lines);
}

# To the same major version.  The new data directory takes the old one's place, beside the consensus directory.
sub upgrade
{
	my ($node) = @_;
	my $data = $node->data_dir;
	my ($bindir) = run_command([ 'pg_config', '--bindir' ]);

	$cluster->stop($leader);
	PgraftInit::copy_template('plain', "$data.new");
	chdir($cluster->tempdir) or die "could not enter the directory: $!\n";
	$node->run('pg_upgrade', '--no-sync', '-b', $bindir, '-d', $data, '-D', "$data.new", '-p', $node->port, '-P', $node->port,
		'-s', $node->host, '-o', '-c shared_preload_libraries=');
	rename("$data/postgresql.conf", "$data.new/postgresql.conf") or die "could not move the settings: $!\n";
	rename($data, "$data.old") && rename("$data.new", $data) or die "could not move the data: $!\n";
	$cluster->start_node($leader);
	$cluster->wait_converged;
	return;
}
