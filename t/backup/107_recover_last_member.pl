# Copyright (c) 2026, pgraft contributors

# In HA mode the last remaining member becomes a cluster and its primary, whether it was
# the primary or a standby.  Its commits do not wait for lost members.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

survivor('primary');
survivor('strict primary');
survivor('standby');
done_testing();

sub survivor
{
	my ($role) = @_;
	my $cluster = PgraftCluster->new(ha => 1, nodes => 2, name => $role =~ tr/ /_/r,
		conf => $role =~ /strict/ ? "pgraft.synchronous_mode = strict\n" : '');

	$cluster->expect_failovers(crash => 'any', operator => 1);
	$cluster->form;
	my $primary = $cluster->wait_primary;
	my ($standby) = grep { $_ != $primary } 1, 2;
	my ($left, $lost) = $role =~ /primary/ ? ($primary, $standby) : ($standby, $primary);
	$cluster->wait_stable;
	$cluster->query($primary, 'CREATE TABLE kept AS SELECT 1 AS a');

	# A machine without power closes no connection, so the survivor still believes in its leader.
	$cluster->freeze_all($lost);
	recover_without_executor($cluster, $left) if $role eq 'primary';
	command_ok([ 'pgraftctl', 'recover', '--yes', '-D', $cluster->node($left)->data_dir ],
		"the last remaining member, a $role, becomes a cluster");
	is($cluster->query($left, 'SELECT sync_standbys, next_sync_standbys FROM pg_stat_pgraft_ha'), '0|',
		"the $role: once the command returns, a restart needs no report of a lost member");
	$cluster->kill_frozen($lost);
	is($cluster->wait_primary, $left, "the $role is the primary");
	my ($ok, undef, $error) = $cluster->try_query($left, 'INSERT INTO kept VALUES (2)', 10);
	ok($ok, "the $role: a commit waits for no standby") or diag($error);
	is($cluster->query($left, 'SELECT sum(a) FROM kept'), 3, "the $role has its data after recover");
	is($cluster->query($left, 'SHOW synchronous_standby_names'), '', "the $role: synchronous_standby_names is empty");
	$cluster->node($left)->stop('fast');
	$cluster->start_node($left);
	is($cluster->wait_primary, $left, "the $role is the primary after a restart");
	$cluster->start_node($lost);
	$cluster->wait_until("the $role: health names the cluster that was before",
		sub { ($cluster->ask($left, "SELECT status FROM pgraft_health WHERE check_name = 'cluster identity'") // '') eq 'critical' });
	$cluster->kill_all($lost);

	my ($source, $other) = map { $cluster->node($_) } $left, $lost;
	command_fails_like([ 'pgraftctl', 'join', '-D', $other->data_dir, '--node-id', $lost, '--port', $cluster->port($lost),
		'--pg-port', $other->port, '--socket-directory', $other->host, '--from', 'host=' . $source->host . ' port=' . $source->port ],
		qr/belongs to a member of another cluster.*hint: .*empty/s, "the $role: no member restarts the former cluster");
	$source->stop('immediate');
	return;
}

# Only "pgraft ha" takes the lost member out of the sync set.
sub recover_without_executor
{
	my ($cluster, $id) = @_;
	my $executor = $cluster->worker_pid($id, 'pgraft ha');

	kill('STOP', $executor);
	command_fails_like([ 'pgraftctl', 'recover', '--yes', '--timeout', 2, '-D', $cluster->node($id)->data_dir ],
		qr/did not become its primary in time/, 'recover is not done while the sync set has the lost member');
	kill('CONT', $executor);
	return;
}
