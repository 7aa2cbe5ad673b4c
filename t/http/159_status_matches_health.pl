# Copyright (c) 2026, pgraft contributors

# The status page and the metrics say what pgraft_health says.  The time without a primary
# counts from the loss of the last one, whatever happens meanwhile.
# Runs alone: it asserts on durations.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, http => 1, timers => { election => '1s' }, conf => "pgraft.max_store_size = 8MB\n");

$cluster->expect_failovers(crash => 1, not_promoted => 'any');
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;

is_well('at first');
settings();
maintenance();
full_store();
is_well('after all was repaired');
promotions_fail();
majority_is_lost();
done_testing();

sub page_of
{
	my ($id) = @_;
	return $cluster->http($id, '/', head => "Accept: text/html\r\n")->{text};
}

sub problems_of
{
	my ($id) = @_;
	return join(' ', $cluster->http($id, '/metrics')->{text} =~ /^pgraft_problem\{.*kind="(\w+)"/mg);
}

# The machine's disk may be nearly full.
sub is_well
{
	my ($when) = @_;

	for my $id ($cluster->ids)
	{
		eventually(sub { problems_of($id) =~ s/\w*disk ?//gr }, '', "$when: server $id has no metric of a problem");
		eventually(sub { join("\n", grep { !/of the disk/ } page_of($id) =~ /^<li><strong.*/mg) }, '', "$when: the page of server $id names no trouble");
	}
	return;
}

# On the page of another member than the one that has the fault.
sub both_say
{
	my ($check, $text, $what) = @_;

	$cluster->eventually_is($standby, "SELECT status FROM pgraft_health WHERE check_name = '$check'", 'warning', "pgraft_health names $what");
	eventually(sub { page_of($other) }, qr/Warning:<\/strong> $text/, "the page names $what");
	return;
}

sub settings
{
	my $node = $cluster->node($standby);

	$cluster->query($standby, 'ALTER SYSTEM SET max_locks_per_transaction = 33');
	$node->reload;
	both_say('settings', "node$standby has a setting that is pending restart", 'a pending restart');
	like(problems_of($standby), qr/\brestart\b/, 'a pending restart has its metric');
	$node->restart;
	both_say('settings', "On node$standby max_locks_per_transaction is 33", "a value that is not the primary's");
	$cluster->query($standby, 'ALTER SYSTEM RESET max_locks_per_transaction');
	$node->restart;
	$cluster->wait_stable;
	return;
}

sub maintenance
{
	$cluster->query($primary, "SELECT pgraft_maintain_node($standby, true)");
	both_say('maintenance', "node$standby is in maintenance", 'a member in maintenance');
	$cluster->query($primary, "SELECT pgraft_maintain_node($standby, false)");
	return;
}

sub full_store
{
	$cluster->query($primary, q{SELECT count(pgraft_kv_put('key' || i, repeat('x', 500000))) FROM generate_series(1, 14) i});
	both_say('key-value store', 'Keys and values use [67] of 8 MB', 'a store that is nearly full');
	$cluster->query($primary, 'SELECT pgraft_kv_reset()');
	return;
}

# Each attempt is an epoch of its own.
sub promotions_fail
{
	my $epoch = $cluster->metric($standby, 'pgraft_epoch');

	$cluster->wait_stable;
	$cluster->pause_at($_, 'promote') for $standby, $other;
	$cluster->kill_all($primary);
	$cluster->wait_until("server $_ knows of the failover", sub { $cluster->metric($_, 'pgraft_epoch') > $epoch }) for $standby, $other;
	my $since = time();
	$cluster->wait_until('a promotion is given up', sub { $cluster->metric($standby, 'pgraft_epoch') > $epoch + 1 });
	my $waited = time() - $since;
	cmp_ok($cluster->metric($standby, 'pgraft_without_primary_seconds'), '>=', $waited,
		'the time without a primary keeps counting in the next attempt');
	like(page_of($standby), qr/node$primary<\/th><td[^>]*>was the primary</, 'the page does not call the lost primary a standby');
	unlike(page_of($standby), qr/>0 bytes</, 'the page shows no distance from a primary that is not there');

	$cluster->pause_at($_) for $standby, $other;
	my $old = $primary;
	$primary = $cluster->wait_primary(not => $old);
	($standby) = grep { $_ != $primary && $_ != $old } $cluster->ids;
	cmp_ok($cluster->metric($primary, 'pgraft_last_failover_duration_seconds'), '>=', $waited, 'the duration of a failover includes the attempts that failed');
	return;
}

# A leader has heard no other leader for as long as it has led.
sub majority_is_lost
{
	$cluster->wait_until('the primary leads', sub { $cluster->metric($primary, 'pgraft_leader') });
	$cluster->query($primary, 'SELECT pgraft_pause()');
	my $led_since = $cluster->metric($primary, 'patroni_dcs_last_seen');
	$cluster->wait_until('it has led for some seconds', sub { $cluster->metric($primary, 'patroni_dcs_last_seen') >= $led_since + 3 });
	my $since = time();
	$cluster->wait_until('it still has its lease', sub { $cluster->metric($primary, 'patroni_primary') });
	$cluster->kill_all($standby);
	$cluster->wait_until('it leads no more', sub { ($cluster->ask($primary, 'SELECT pgraft_get_state()') // 'leader') ne 'leader' });
	cmp_ok($cluster->metric($primary, 'patroni_dcs_last_seen'), '>=', $led_since + 2, 'the time of the last majority does not go back');
	cmp_ok($cluster->metric($primary, 'pgraft_without_primary_seconds'), '<', time() - $since + 1.5, 'the time without a primary begins with the loss');
	return;
}
