# Copyright (c) 2026, pgraft contributors

# Commands give the same result through any member, and when they are repeated.  A replacement keeps the
# attributes of its member, and is visible until it ends or is cancelled.

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

use constant REPLACED => q{SELECT count(*) FROM pgraft_health_findings() WHERE code = 'member_being_replaced' AND node_id = 2};
use constant ATTRIBUTES => q{SELECT concat_ws(' ', n.role, priority, current_setting('pgraft.member_tags')::json ->> '2')
	FROM pgraft_get_nodes() n JOIN pgraft_ha_member_list() USING (node_id) WHERE node_id = 2};
use constant LOGINS => q{SELECT count(*) FROM pg_roles WHERE rolname ~ '^pgraft_' AND rolreplication};

set_up('repeated');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ joining(3), '--role', 'witness' ], qr/witness/, 'join of a witness');
succeeds([ joining(2), '--role', 'learner', '--site', 'west' ], qr/Member 2/, 'join of a learner');
succeeds([ 'add', at(2), 3, '127.0.0.1', $consensus_port{3}, '--role', 'witness' ], qr/already added/, 'a repeated add');
refused([ 'add', at(2), 3, '127.0.0.1', $consensus_port{3} ], 1, qr/already has a member/, 'add with another role');
for my $id (2, 3)
{
	succeeds([ 'config', 'set', at($id), "work_mem=${id}MB" ], qr/Done/, "config set through member $id");
	succeeds([ 'hba', 'add', at($id), "host all user$id all reject" ], qr/Done/, "hba add through member $id");
}

my $attributes = 'learner 7 nofailover,noloadbalance,site=west';
$cluster->query(2, "ALTER SYSTEM SET pgraft.$_") for 'primary_candidate = off', 'readers = off', 'failover_priority = 7';
$cluster->query(2, 'SELECT pg_reload_conf()');
$cluster->eventually_is(1, ATTRIBUTES, $attributes, 'the cluster knows the attributes of member 2');
begin_replacement();
remove_tree(glob("$data{2}*"));
succeeds([ joining(2) ], qr/Member 2 .* streams/, 'a repeated join on yet another disk');
$cluster->eventually_is(1, ATTRIBUTES, $attributes, 'the replacement has the attributes of the lost member');
$cluster->eventually_is(3, REPLACED, 0, 'a replacement ends when the new member works');

begin_replacement();
succeeds([ 'remove', 'node2', '--yes', at(3) ], qr/Removed/, 'remove of a member that is being replaced');
is($cluster->query(3, REPLACED), 0, 'remove cancels the replacement');
is($cluster->query(1, LOGINS), 1, 'remove through a witness drops the login role');

succeeds([ joining(2) ], qr/Member 2/, 'join after the cancellation');
$cluster->eventually_is(1, ATTRIBUTES, 'voter 0', 'a new member inherits nothing from a cancelled replacement');
$cluster->query(1, 'SELECT pgraft_remove_node(2)');
$cluster->eventually_is(2, 'SELECT pgraft_get_worker_state()', 'removed', 'member 2 knows of its removal');
$cluster->eventually_is(1, 'SELECT count(*) FROM pg_stat_replication', 0, 'the removed member no longer streams');
$cluster->query(1, q{SELECT pg_create_physical_replication_slot('pgraft_cluster_dr')});
refused([ 'remove', 2, '--yes', at(1) ], 1, qr/there is no member/, 'remove of what may be a member of a standby cluster');
$cluster->query(1, q{SELECT pg_drop_replication_slot('pgraft_cluster_dr')});
succeeds([ 'remove', 2, '--yes', at(2) ], qr/Removed/, 'remove after a removal that has left the login role');
is($cluster->query(1, LOGINS), 1, 'remove through the removed member drops the login role');
refused([ 'remove', 2, '--yes', at(1) ], 1, qr/there is no member/, 'remove with nothing left to do');

lose_machine();
succeeds([ joining(2), '--name', 'db-two' ], qr/Member 2/, 'join with a name');
interrupt_removal();
done_testing();

sub at
{
	my ($id) = @_;
	return ('-h', $sockets, '-p', $port{$id});
}

sub joining
{
	my ($id) = @_;
	return ('join', member_options($id), '--from', $cluster->connection(1));
}

sub lose_machine
{
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{2});
	remove_tree(glob("$data{2}*"));
	return;
}

sub begin_replacement
{
	lose_machine();
	refused([ joining(2), '--with', 'false' ], 1, qr/error/, 'a replacement whose restore fails');
	$cluster->eventually_is(3, REPLACED, 1, 'the health checks show the unfinished replacement');
	return;
}

# A lock holds the command between the removal and DROP ROLE.
sub interrupt_removal
{
	local $SIG{INT} = 'DEFAULT';
	my $locks = q{SELECT count(*) FROM pg_locks WHERE relation = 'pg_authid'::regclass AND };
	my $session = $cluster->session(1);

	$session->say('BEGIN; LOCK pg_authid IN SHARE MODE');
	$cluster->eventually_is(1, "$locks mode = 'ShareLock'", 1, 'a session blocks changes of roles');
	my $removal = IPC::Run::start([ 'pgraftctl', 'remove', 2, '--yes', at(2) ], '>&', \my $said);
	$cluster->eventually_is(1, "$locks NOT granted", 1, 'remove through the member itself reaches the primary');
	$removal->signal('INT');
	$session->end;
	ok($removal->finish, 'remove completes its change after one Ctrl-C') or diag($said);
	is($cluster->query(1, LOGINS), 1, 'the interrupted remove has dropped the login role');
	return;
}
