# Copyright (c) 2026, pgraft contributors

# A takeover is killed at each step, and repeated.  The old site acknowledges commits after it, so its
# supervisors do not rewind it.  The operator chooses the old site, and so undoes the takeover.  Member 4 has
# missed those commits and follows the new site, so it must not be chosen.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftEventually;
use PgraftTakeover;
use Test::More;

form_sites([ 1, 2, 4 ], [3]);
$cluster->expect_failovers(crash => 'any', not_promoted => 'any', operator => 'any');
mark(1, 1);
$cluster->wait_stable;
$cluster->stop(4, 'fast');
$cluster->query(1, "SELECT pg_create_restore_point('WAL that member 4 lacks')");
$cluster->query(1, 'CHECKPOINT');
$cluster->wait_replayed_from(1, 2, 3);
$cluster->cut_link;

interrupt_takeover();
my $west_revision = write_at_both_sites();
old_site_waits();
undo();
done_testing();

# Kills the command, and then the command and the server before each step of the promotion.
sub interrupt_takeover
{
	my %next = (report => 'promote', promote => 'promoted', promoted => '');

	$cluster->pause_at(3, 'report');
	my $command = $cluster->launch(3, 'pgraftctl', failover_command(3, 'west'));

	$cluster->wait_until('the command has warned', sub { $cluster->said(3) =~ /may still accept writes/ });
	end_command($command);
	for my $step (qw(report promote promoted))
	{
		$command = $cluster->launch(3, 'pgraftctl', failover_command(3, 'west'));
		$cluster->wait_paused($step, 3);
		end_command($command);
		$cluster->kill_all(3);
		$cluster->node(3)->append_conf('postgresql.conf', "pgraft.developer_pause_at = '$next{$step}'\n");
		$cluster->start_node(3);
	}
	my ($status) = ctl_at(3, failover_command(3, 'west'));

	is($status, 0, 'repeating the command completes a takeover that was killed at each step') or die 'no takeover';
	$cluster->wait_primary(not => 1);
	cmp_ok(timeline_of(3), '>', timeline_of(1) + 16, 'the interrupted takeover still skips timelines');
	return;
}

sub end_command
{
	my ($pid) = @_;

	kill('KILL', $pid);
	waitpid($pid, 0);
	return;
}

sub write_at_both_sites
{
	mark(1, 2);
	mark(3, 3);
	$cluster->query(3, "SELECT pgraft_kv_put('fence', 'west')");

	# the new cluster knows nothing of this epoch
	$cluster->stop(1, 'immediate');
	$cluster->start_node(1);
	$cluster->wait_stable(primary => $cluster->wait_primary(not => 3), standbys => [ 1, 2 ]);
	return $cluster->query(3, "SELECT mod_revision FROM pgraft_kv_list('fence')");
}

sub old_site_waits
{
	$cluster->start_run($_) for 1 .. 3;
	$cluster->heal_link;
	wait_role('rewind', 1, 2);
	$cluster->start_node(4);
	$cluster->wait_until('member 4 follows the new site', sub { marks(4) eq '1 3' });
	for my $id (1, 2)
	{
		$cluster->eventually_logs($id, qr/may have commits from after the takeover.*\n.*failover $id --allow-data-loss/, "member $id logs how to continue");
	}

	# a supervisor that has released the member would repair it at its next poll, before this one
	$cluster->stop(2, 'fast');
	$cluster->wait_until('the supervisor has started member 2 again', sub { $cluster->said(2) =~ /starting the server/ });
	wait_role('rewind', 2);
	for my $id (1, 2)
	{
		eventually(sub { $cluster->said($id) }, qr/is not repaired automatically/, "the supervisor of member $id says why it waits");
		unlike($cluster->said($id), qr/Rewinding|Cloning/, "the supervisor does not repair member $id");
		is(marks($id), '1 2', "member $id still has the commit from after the takeover");
	}
	is($cluster->query(1, "SELECT code FROM pgraft_health_findings() WHERE code LIKE 'needs%'"), 'needs_decision', 'health asks for a decision');
	is($cluster->query(3, 'SELECT max(lost_commits) FROM pgraft_history'), 1, 'the history has the loss before any repair');
	return;
}

sub undo
{
	my ($status, $output) = ctl_at(3, failover_command(3, 'east'));

	is($status, 0, 'a failover to the old site succeeds');
	like($output, qr/await a decision after a takeover: 1, 2\b.*member [12] is the primary/s, 'the undo chooses among the held members') or die 'no undo';
	$cluster->start_run(4);
	my $primary = $cluster->wait_stable;
	my ($copy) = glob($cluster->node(3)->data_dir . '.before-epoch-*');

	is($cluster->site_of($primary), 'east', 'the old site has the primary again');
	is(marks($_), '1 2', "member $_ has the old site's rows") for 1 .. 4;
	unlike($cluster->said($_), qr/Cloning/, "member $_ is not cloned") for 1, 2;
	like($cluster->said(3), qr/Cloning .* beside its old data/, 'the only member of the standby site is copied while it runs');
	is(marks_in_copy($copy), '1 3', 'the site that had taken over keeps a copy of its rows');
	$cluster->query($primary, "SELECT pgraft_kv_put('fence', 'east')");
	cmp_ok($cluster->query($primary, "SELECT mod_revision FROM pgraft_kv_list('fence')"), '>', $west_revision, 'fencing numbers rise when a takeover is undone');
	return;
}
