# Copyright (c) 2026, pgraft contributors

# A removal does not take the majority or the only copy of commits, unless the operator insists.  The hints
# then lead back to a working cluster.  The database has the SQL objects of release 1.4.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('needed');
$cluster->expect_failovers(map { $_ => 'any' } qw(crash operator));
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, q{DROP EXTENSION pgraft; CREATE EXTENSION pgraft VERSION '1.4'; CREATE TABLE t (n int)});
succeeds([ 'join', member_options(2), '--from', $cluster->connection(1) ], qr/Member 2/, 'join');
succeeds([ 'join', member_options(3), '--from', $cluster->connection(1), '--role', 'witness' ], qr/witness/, 'join of a witness');

stop(2);
$cluster->query(1, 'INSERT INTO t VALUES (1)');
refused([ removal(3, 3) ], 1, qr/without a working majority.*need member 2.*remove 3 --force/s, 'remove of a needed voter');
for my $call ('pgraft_remove_node(3)', map { qq{pgraft_change_members('[{"action": "$_", "node_id": 3}]')} } qw(remove demote))
{
	like(($cluster->try_query(1, "SELECT $call"))[2], qr/55000.*working majority.*SET pgraft.force_removal = on/s, "$call is refused");
}
is($cluster->query(1, 'INSERT INTO t VALUES (2) RETURNING n'), 2, 'writes continue after the refusals');

$cluster->freeze_all(1);
succeeds([ 'start', '-D', $data{2} ], qr/./, 'start of the standby');
$cluster->eventually_is(2, q{SELECT hint ~ 'no automatic failover' FROM pgraft_health WHERE code = 'primary_silent'},
	't', 'the health check promises no failover while the silent primary has the only copy');
$cluster->kill_frozen(1);
advice('reports_missing');
my ($status, undef, $error) = pgraftctl(removal(3, 1));
is($status, 1, 'remove of the only copy fails');
like($error, qr/Member 1 may have the only copy of acknowledged commits/, 'the refusal names the member with the commits');

# the command waits for a primary, to drop the login role
my ($insist) = $error =~ /"(pgraftctl remove [^"]*)"/;
my $removal = IPC::Run::start([ 'sh', '-c', $insist ], '>&', \my $said);
$cluster->eventually_is(2, q{SELECT detail ~ 'member 1 \(was removed' FROM pgraft_health WHERE code = 'reports_missing'},
	't', 'the health check says that the awaited member was removed');
command_ok([ 'sh', '-c', advice('reports_missing') . ' --yes' ], 'the advised failover succeeds');
ok($removal->finish, 'the command in the refusal succeeds without a primary') or diag($said);
$cluster->eventually_is(2, 'INSERT INTO t VALUES (3) RETURNING n', 3, 'the cluster accepts writes after the advised failover');
done_testing();

sub removal
{
	my ($through, $id) = @_;
	return ('remove', $id, '--yes', '-h', $sockets, '-p', $port{$through});
}

sub stop
{
	my ($id) = @_;
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$id});
	return;
}

# Waits until member 2 advises a failover for that finding, and returns the command.
sub advice
{
	my ($code) = @_;
	my $command;

	$cluster->wait_until('a failover is advised',
		sub { ($command) = ($cluster->ask(2, "SELECT hint FROM pgraft_health WHERE code = '$code'") // '') =~ /"(pgraftctl failover [^"]*)"/; return $command; });
	return $command;
}
