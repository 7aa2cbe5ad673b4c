# Copyright (c) 2026, pgraft contributors

# Each "pgraftctl kv" command and "lock" passes over a first host that cannot serve it, whatever the reason is.  A
# write whose outcome is unknown is not repeated.  A server that cannot become a member gets its true reason.
# Hosts of different clusters are refused.

use strict;
use warnings FATAL => 'all';

use PgraftBackground;
use PgraftCluster;
use PgraftCtl qw(pgraftctl refused);
use Test::More;

my $cluster = PgraftCluster->new(nodes => 2);
my $file = $cluster->tempdir . '/dump';

$cluster->start;
$cluster->form;
$cluster->query($_, 'CREATE ROLE app LOGIN; CREATE ROLE boss LOGIN IN ROLE pgraft_admin, pgraft_writer') for 1, 2;
$cluster->query(1, "SELECT pgraft_kv_grant('k/', 'app', 'write')");
$cluster->make_node(3, "pgraft.request_timeout = 200ms\n");
$cluster->start_node(3);

all_commands_work('lacks the roles');
$cluster->query(3, 'CREATE ROLE app LOGIN; CREATE ROLE boss LOGIN');
all_commands_work('lacks the extension');
$cluster->query(3, 'CREATE EXTENSION pgraft; GRANT pgraft_admin, pgraft_writer TO boss');
all_commands_work('is no member');
own_cluster();
names();
$cluster->query(1, 'SELECT pgraft_remove_node(3)');
$cluster->eventually_is(3, 'SELECT pgraft_get_worker_state()', 'removed', 'the first host is removed');
all_commands_work('was removed');
refused([ 'kv', 'get', at(3), 'k/a' ], 1, qr/removed from its cluster.*hint: Connect to a member/s, 'a removed host alone');
refused([ 'kv', 'get', at(3, 1, 2), qw(-U app other) ], 1, qr/permission denied to read "other"/, 'a key that no member allows');
$cluster->stop(3, 'fast');
all_commands_work('is down');
failing_writes();
done_testing();

sub at
{
	my (@ids) = @_;

	return ('-h', join(',', map { $cluster->node($_)->host } @ids), '-p', join(',', map { $cluster->node($_)->port } @ids));
}

sub all_commands_work
{
	my ($state) = @_;
	my @at = (at(3, 1, 2), qw(-U app));
	my $watch = PgraftBackground->new('kv', 'watch', @at, 'k/');
	my @results;

	$watch->prints(qr/position/);
	for my $command (
		[qw(kv put k/a 1)], [qw(kv cas --by-value k/a 1 2)], [qw(kv get k/a)], [qw(kv ls k/)], [ qw(kv dump --yes --prefix k/), $file ],
		[ qw(kv restore --yes -U boss), $file ], [qw(kv del k/a)], [qw(lock --no-wait k/lock -- echo ran)])
	{
		my ($status, $out, $error) = pgraftctl($command->[0], @at, @$command[ 1 .. $#$command ]);

		push @results, "$status " . $out =~ s/^\d+$|revision \d+/N/r =~ s/\n//r . $error;
	}
	is(join('|', @results), '0 N|0 N|0 N|0 k/a|0 Wrote 1 keys at N.|0 Restored 1 keys.|0 Deleted.|0 ran', "all commands work if the first host $state");
	ok($watch->prints(qr/\tput\tk\/a\t2$/m), "a watcher works if the first host $state");
	$watch->signal('TERM');
	$watch->finish;
	return;
}

sub error_of { my ($sql) = @_; return ($cluster->try_query(1, "SET pgraft.request_timeout = '10min'; $sql"))[2]; }
sub addition { my ($id, $name) = @_; return qq[{"action": "add", "node_id": $id, "address": "127.0.0.1", "port": @{[ $cluster->port($id) // $id ]}, "name": "$name"}]; }

# The refusals come long before the timeout.  The hint is then followed.
sub own_cluster
{
	my $port = $cluster->port(3);

	my $watch = PgraftBackground->new('kv', 'watch', at(1, 3, 2), 'k/');

	$watch->prints(qr/position/);
	$cluster->query(3, "SET pgraft.request_timeout = '1min'; SELECT pgraft_init()");
	refused([ 'lock', at(3, 1, 2), qw(-U app --no-wait k/lock -- echo ran) ], 1, qr/different clusters/, 'a lock with a first host of another cluster');
	refused([ 'kv', 'put', at(1, 2, 3), qw(k/a 1) ], 1, qr/different clusters/, 'a put with a last host of another cluster');
	$cluster->wait_until('the watcher loses its session',
		sub { $cluster->ask(1, "SELECT bool_or(pg_terminate_backend(pid, 10000)) FROM pg_stat_activity WHERE query ~ '^CALL'") });
	$cluster->query(2, "SELECT pgraft_kv_put('k/later', 'ours')");
	$cluster->query(2, "SELECT pgraft_kv_delete('k/later')");
	ok($watch->prints(qr/\tk\/later\tours$/m), 'a running command passes over a host that has become another cluster');
	$watch->signal('TERM');
	$watch->finish;
	like(error_of("SELECT pgraft_add_node(3, '127.0.0.1', $port)"), qr/08001.*belongs to another cluster/, 'a server with a cluster of its own is refused');
	like(error_of("SELECT pgraft_change_members('[" . addition(3, 'node3') . "]')"), qr/08001.*belongs to another cluster/, 'also in a list of changes');
	$cluster->stop(3, 'fast');
	$cluster->run('rm', '-r', $cluster->node(3)->data_dir . '.pgraft');
	$cluster->start_node(3);
	is($cluster->add(1, 3), 't', 'without its consensus directory it can be added');
	return;
}

sub names
{
	my $taken = qr/42710.*already has a member with that name/;

	like(error_of("SELECT pgraft_add_node(4, '127.0.0.1', 4, name => 'node2')"), $taken, 'a new member cannot have the default name of another');
	like(error_of("SELECT pgraft_update_node(3, '127.0.0.1', @{[ $cluster->port(3) ]}, 'node1')"), $taken, 'a member cannot be renamed to another');
	like(error_of("SELECT pgraft_change_members('[" . addition(4, 'x') . ',' . addition(5, 'x') . "]')"), $taken, 'two new members cannot have one name');
	is(error_of("SELECT pgraft_update_node(3, '127.0.0.1', @{[ $cluster->port(3) ]}, 'node4')"), '', 'a member can get a free name');
	like(error_of("SELECT pgraft_add_node(4, '127.0.0.1', 4)"), $taken, 'a new member cannot get a default name that is taken');

	# as an earlier release has allowed it
	$cluster->query(1, <<'SQL');
ALTER FUNCTION pgraft_get_nodes RENAME TO real_nodes;
CREATE FUNCTION pgraft_get_nodes(OUT node_id int, OUT name text) RETURNS SETOF record
	LANGUAGE sql AS $$ SELECT node_id, 'twin' FROM public.real_nodes() $$;
SQL
	refused([ 'remove', at(1), qw(--yes twin) ], 1, qr/several members have the name "twin".*number instead/s, 'an ambiguous name');
	$cluster->query(1, 'DROP FUNCTION pgraft_get_nodes; ALTER FUNCTION real_nodes RENAME TO pgraft_get_nodes');
	return;
}

# The first host fails each put with a code.  With one that leaves the outcome open, it has written first.
sub failing_writes
{
	$cluster->query(1, <<'SQL');
ALTER FUNCTION pgraft_kv_put(text, text) RENAME TO real_put;
CREATE FUNCTION pgraft_kv_put(key text, code text) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
	IF code ~ '^(40|57P01|57014|XX|gone)' THEN PERFORM public.real_put(key, code); END IF;
	IF code = 'gone' THEN PERFORM pg_terminate_backend(pg_backend_pid()); END IF;
	RAISE USING ERRCODE = code;
END $$;
SQL
	for my $row (
		[ '57P03', 0, 1 ], [ 53100, 0, 1 ], [ 53400, 0, 1 ], [ 55000, 0, 1 ], [ 22023, 1, '' ], [ '55P03', 1, '' ],
		[ 40003, 3, 1 ], [ 40001, 3, 1 ], [ 57014, 3, 1 ], [ '57P01', 3, 1 ], [ 'gone', 3, 1 ], [ 'XX000', 1, 1 ])
	{
		my ($code, $wanted, $version) = @$row;
		my ($status) = pgraftctl('kv', 'put', at(1, 2), $code, $code);

		is("$status " . $cluster->query(2, "SELECT version FROM pgraft_kv_entry('$code')"), "$wanted $version", "after $code a put has status $wanted, and is not written twice");
	}

	# a member that is cut off knows that only by a read
	$cluster->query(1, <<'SQL');
ALTER FUNCTION pgraft_kv_revision RENAME TO real_revision;
CREATE FUNCTION pgraft_kv_revision() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RAISE cannot_connect_now; END';
SQL
	is((pgraftctl('kv', 'put', at(1, 2), 'cut', 40003))[0], 0, 'a member that does not reach its leader gets no write');
	return;
}
