# Copyright (c) 2026, pgraft contributors

# The power is cut during a rewind and a clone, and right after each.  The supervisor brings the member
# back without an operator.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftPowerCuts;
use PostgreSQL::Test::Utils;
use Test::More;

PgraftPowerCuts::begin('repairs');
form_cluster(1 .. 3);

at_each_cut(
	'a rewind',
	sub {
		my ($step, $name) = @_;
		my $id = diverge();
		my $before = length $cluster->said($id);
		my $rewind = sub {
			boot($id);
			return sub { substr($cluster->said($id), $before) =~ /Rewinding.*starting the server/s };
		};
		my $steps = cut_during($id, $step, $rewind, $id);

		boot($id);
		check_rows($name, 1 .. 3);
		return $steps;
	});

at_each_cut(
	'a clone',
	sub {
		my ($step, $name) = @_;
		my $primary = $cluster->wait_stable;
		my $id = $primary % 3 + 1;

		# a request that has survived the last cut is carried out after the boot
		$cluster->wait_until('the member has no task', sub { ($cluster->ask($primary, "SELECT state FROM pgraft_node_task($id)") // 'begun') !~ /asked|begun/ });
		$cluster->wait_stable;
		my $reinit = [ 'reinit', '--yes', '-D', $data{$primary}, $id ];
		my $steps = cut_during($id, $step, $step > 0 ? sub { reinit($primary, $id) } : $reinit, $step > 0 ? $id : (1 .. 3));

		boot(1 .. 3);
		check_rows($name, 1 .. 3);
		return $steps;
	});
done_testing();

# Begins a clone without a client that could be cut off, and returns a test for its end.
sub reinit
{
	my ($primary, $id) = @_;
	my $before = length $cluster->said($id);

	$cluster->query($primary, "SELECT pgraft_reinit_node($id)");
	return sub { substr($cluster->said($id), $before) =~ /Cloning.*ready to accept/s };
}

# Lets the primary lose power with a checkpoint that nobody else has, and returns its id.
sub diverge
{
	my $id = $cluster->wait_stable;
	my @senders = split /\n/, $cluster->query($id, 'SELECT pid FROM pg_stat_replication');

	kill('STOP', @senders) == 2 or die 'could not stop the walsenders';
	$cluster->query($id, $_) for 'SET synchronous_commit = local; CREATE TABLE lost AS SELECT 1 AS n', 'CHECKPOINT';
	power_off($id);
	write_row($cluster->wait_primary(not => $id));
	return $id;
}
