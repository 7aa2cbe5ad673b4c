# Copyright (c) 2026, pgraft contributors

# After a full stop the databases may have the SQL objects of any release, and only a primary can update them.
# So the commands that lead to a primary work with those of release 1.0, and "recover" with those of 1.1,
# which has introduced it.  The primary then refuses other commands, with a hint that works.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $DOWNGRADE = q{SET client_min_messages = warning; DROP EXTENSION pgraft; CREATE EXTENSION pgraft VERSION '%s'};
my $TOO_OLD = qr/\Apgraftctl: error: the extension has version 1\.[0-5] in database "postgres"[^\n]*\npgraftctl: hint: Run: psql [^\n]*\n\z/;

set_up('old_objects');
$cluster->expect_failovers(crash => 'any', operator => 'any');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, 'CREATE TABLE t (n int)');
succeeds([ 'join', member_options($_), '--from', $cluster->connection(1) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1);

each_version();
my $primary = fail_over();
recover($primary);
load_dump($primary);
done_testing();

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }

sub downgrade
{
	my ($id, $version, @standbys) = @_;

	$cluster->query($id, sprintf($DOWNGRADE, $version));
	$cluster->eventually_is($_, q{SELECT extversion FROM pg_extension WHERE extname = 'pgraft'}, $version, "member $_ has the objects of $version")
	  for @standbys;
	return;
}

sub each_version
{
	downgrade(1, '1.6');
	succeeds([ $_, at(1) ], qr/node1/, "$_ with the objects of 1.6") for qw(status list history);
	for my $version (reverse map { "1.$_" } 0 .. 5)
	{
		downgrade(1, $version, 2);
		refused([ 'status', at(1) ], 1, $TOO_OLD, "status on a primary with the objects of $version");
		succeeds([ 'status', at(2) ], qr/node1 .* primary/, "status on a standby with the objects of $version");
	}
	refused([ @$_, at(1) ], 1, $TOO_OLD, "@$_ on the primary") for [qw(kv get a)], [qw(switchover --yes)];
	refused([ @$_, at(2) ], 1, qr/hint: This command needs newer SQL objects/, "@$_ on a standby") for ['list'], ['history'], [qw(kv watch)];
	return;
}

# Stops all members, and starts two of them in a paused cluster.  Returns the new primary.
sub fail_over
{
	$cluster->query(1, 'INSERT INTO t VALUES (1); SELECT pgraft_pause()');
	succeeds([ 'stop', '-D', $data{$_} ], qr/./, "stop of member $_") for 3, 2, 1;
	succeeds([ 'start', '-D', $data{$_} ], qr/./, "start of member $_") for 2, 3;
	$cluster->wait_until('the two members have a leader', sub { $cluster->ask(2, 'SELECT pgraft_get_leader() IN (2, 3)') eq 't' });
	succeeds([ 'status', at(2) ], qr/node3.*^warning: [^\n]*is paused/ms, 'status without a primary');
	succeeds([ 'members', at(2) ], qr/leader/, 'members without a primary');
	refused([ qw(failover 2 --allow-data-loss), at(2) ], 1, qr/member 2 has WAL up to.*Use --yes/s,
		'the survey of a forced failover');
	succeeds([ qw(failover --yes), at(2) ], qr/is the primary/, 'failover');
	return $cluster->wait_primary(not => 1);
}

# Loses the other members, and follows the hint of the first command afterwards.
sub recover
{
	my ($id) = @_;

	$cluster->query($id, q{ALTER EXTENSION pgraft UPDATE TO '1.1'});
	succeeds([ 'stop', '-D', $data{$_} ], qr/./, "stop of member $_") for 5 - $id, $id;
	succeeds([ qw(recover --yes -D), $data{$id} ], qr/Done/, 'recover');
	is($cluster->query($id, 'INSERT INTO t VALUES (2); SELECT sum(n) FROM t'), 3, 'the last member has the rows, and accepts writes');

	my ($command) = (pgraftctl('list', at($id)))[2] =~ /hint: Run: (.*)/;
	set_mode($id, 'strict');
	command_like([ qw(timeout 60 sh -c), $command ], qr/^ALTER EXTENSION$/m, 'the hint updates the extension although commits wait for a standby');
	set_mode($id, 'quorum');
	succeeds([ 'list', at($id) ], qr/Leader/, 'list after the update');
	return;
}

sub set_mode
{
	my ($id, $mode) = @_;

	$cluster->query($id, $_) for "ALTER SYSTEM SET pgraft.synchronous_mode = $mode", 'SELECT pg_reload_conf()';
	$cluster->eventually_is($id, 'SELECT sync_mode FROM pg_stat_pgraft_ha', $mode, "the cluster has mode $mode");
	return;
}

# A manual restore runs no replay of pgraftctl.
sub load_dump
{
	my ($id) = @_;

	$cluster->query($id, q{SELECT pgraft_kv_put('a', 'saved'), pgraft_kv_put('b', 'saved')});
	succeeds([ qw(dump save -D), $data{$id} ], qr/^$/, 'dump save');
	$cluster->query($id, q{SELECT pgraft_kv_put('a', 'later')});
	downgrade($id, '1.1');
	succeeds([ qw(dump load --as replacement --yes -D), $data{$id} ], qr/Updating the extension from version 1\.1.*Restored 2 keys/s, 'dump load');
	succeeds([ qw(kv get a), at($id) ], qr/^saved$/, 'kv get after the load');
	return;
}
