# Copyright (c) 2026, pgraft contributors

# A member that is removed before it has any configuration learns of its removal, while it
# runs and after a restart.  So does a member that knows two addresses of its only peer.

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use PgraftCluster;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

use constant LEARNER => 3;
use constant STATE => 'SELECT pgraft_get_worker_state()';

my $cluster = PgraftCluster->new(nodes => 3, small => 1, disk_faults => 1);
my $learner = $cluster->node(LEARNER);
my $directory = $learner->data_dir . '.pgraft';
my $kill_order = $cluster->tempdir . '/kill';

$cluster->{environment}{ +LEARNER }{LD_PRELOAD} .= ' ' . $cluster->built('preload/pgraft_kill.so');
$cluster->{environment}{ +LEARNER }{PGRAFT_KILL_FILE} = $kill_order;
$cluster->start;
$cluster->query($_, 'CREATE EXTENSION pgraft') for $cluster->ids;
$cluster->query(1, 'SELECT pgraft_init()');

removed_while_running();
removed_while_down();
two_addresses();
next_leader();
done_testing();

sub removed_while_running
{
	join_without_log();

	# it cannot store the leader's term, so it asks for no entries
	$cluster->stop(1, 'fast');
	start_learner();
	$cluster->disk(LEARNER, no_space => 1);
	$cluster->start(1);
	$cluster->eventually_is(LEARNER, 'SELECT pgraft_get_leader(), last_index, worker_state FROM pg_stat_pgraft',
		'1|0|running', 'a new member with an empty log follows its leader');
	remove_learner();
	$cluster->eventually_is(LEARNER, STATE, 'removed', 'a running member with an empty log learns of its removal');
	$cluster->disk(LEARNER, no_space => 0);
	return;
}

sub removed_while_down
{
	join_without_log();
	remove_learner();
	start_learner();
	$cluster->eventually_is(LEARNER, STATE, 'removed', 'a member that restarts with an empty log learns of its removal');
	return;
}

sub two_addresses
{
	add_learner();
	$cluster->stop(LEARNER, 'fast');
	remove_learner();
	$learner->append_conf('postgresql.conf', "pgraft.initial_cluster = 'node1=127.0.0.1:" . free_port() . "'");
	start_learner();
	$cluster->eventually_is(LEARNER, STATE, 'removed', 'a member that knows two addresses of its peer learns of its removal');
	return;
}

sub next_leader
{
	join_without_log();
	is(inviter(), 1, 'the identity file names the leader that has invited the member');
	$cluster->add(1, 2);
	$cluster->query(1, 'SELECT pgraft_transfer_leadership(2)');
	start_learner();
	$cluster->wait_converged;
	is(inviter(), 2, 'the identity file names the leader that the joining member has followed since');
	is($cluster->query(LEARNER, STATE), 'running', 'a member that is merely new is not told that it was removed');
	return;
}

# Leaves the learner down, with a membership and an empty log.  It dies as soon as it has followed
# the invitation of member 1.
sub join_without_log
{
	add_learner();
	$cluster->stop($_, 'fast') for LEARNER, 1;
	remove_tree($directory);

	# as if it had never had a log, which would be a rollback
	unlink($cluster->node(1)->data_dir . '.pgraft/marks') or die "could not remove the leader's marks: $!";
	append_to_file($kill_order, '/creating');
	$cluster->start(LEARNER, 1);
	$cluster->wait_until('the learner dies', sub { !-e $kill_order && !-e $learner->data_dir . '/postmaster.pid' });
	return;
}

sub add_learner
{
	$cluster->query(1, sprintf("SELECT pgraft_add_node(%d, '127.0.0.1', %d, role => 'learner')", LEARNER, $cluster->port(LEARNER)));
	$cluster->wait_converged(1, LEARNER);
	return;
}

sub remove_learner
{
	return $cluster->query(1, 'SELECT pgraft_remove_node(' . LEARNER . ')');
}

sub start_learner
{
	$cluster->start(LEARNER);
	$cluster->wait_until('the learner has opened its log', sub { ($cluster->ask(LEARNER, STATE) // '') =~ /^(running|removed)$/ });
	return;
}

# Returns the id of the inviter in the learner's identity file, or 0.
sub inviter
{
	return unpack('x256 V', slurp_file("$directory/identity") . "\0" x 4);
}
