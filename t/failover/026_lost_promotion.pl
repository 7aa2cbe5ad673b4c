# Copyright (c) 2026, pgraft contributors

# A promoted server dies before any standby has followed it.  Another one is promoted, with
# the next timeline number, and the first server returns.  The cluster must not mistake it for a
# standby of the second, and a rewind must suffice.
# The test tries this with a promotion that the cluster knew of, with one that was never reported, and with a server
# that returns in time and wins.
# A server that cannot be promoted gives way to another one with the same WAL.
# In the end promoted servers die one after the other, without waiting for the previous
# one to return.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 'any', not_promoted => 'any');
$cluster->form;
my @writers = map { $cluster->start_sql_writer("w$_") } 1 .. 2;
$cluster->wait_writes($_, 20) for @writers;

lose_promotion('told', 'follow');
lose_promotion('untold', 'promoted');
wins_late();
gives_way();
die_in_turn();

$cluster->wait_writes($_, 20) for @writers;
$cluster->check_same_rows('in the end', map { $_->stop } @writers);
my $primary = $cluster->wait_primary;
is($cluster->query($primary, "SELECT string_agg(name, ' ' ORDER BY name) FROM writes WHERE name ~ '^(told|untold)'"), '',
	'rows that no standby had were only on the lost timelines');
done_testing();

# The standbys are held up before $step, so that nobody follows who is promoted.
sub lose_promotion
{
	my ($what, $step) = @_;
	my $old = $cluster->wait_primary;
	my @standbys = grep { $_ != $old } $cluster->ids;
	my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');

	# nor may it continue alone
	$cluster->pause_at($_, $step, 'sync_begin') for @standbys;
	$cluster->kill_all($old);
	my $lost = $step eq 'follow' ? $cluster->wait_primary(not => $old) : $cluster->wait_paused('promoted', @standbys);
	my ($third) = grep { $_ != $lost } @standbys;
	is($cluster->query($lost, 'SELECT pg_is_in_recovery()'), 'f', "$what: server $lost is out of recovery");
	my $timeline = $cluster->query($lost, 'SELECT timeline_id FROM pg_control_checkpoint()');
	if ($step eq 'follow')
	{
		my $session = $cluster->session($lost);

		$session->say("INSERT INTO writes VALUES ('$what', 1)");
		$cluster->wait_until('the row waits for a standby',
			sub { ($cluster->ask($lost, "SELECT wait_event = 'SyncRep' FROM pg_stat_activity WHERE pid = $session->{pid}") // '') eq 't' });
		unlike($session->{out}, qr/^INSERT/m, "$what: server $lost acknowledges nothing that only it has");
		$session->end;
	}
	my ($lost_file) = lost_history($lost);
	$cluster->kill_all($lost);

	$cluster->pause_at($third);
	$cluster->start_node($old);
	my $new = $cluster->wait_primary(not => $lost);
	my ($new_file) = lost_history($new);
	is(hex(substr($new_file, 0, 8)), hex(substr($lost_file, 0, 8)) + 1, "$what: the next promoted server, $new, skips that timeline");
	$cluster->follows_or_rewound((grep { $_ != $new && $_ != $lost } $cluster->ids)[0]);
	$cluster->wait_writes($writers[0], 20);


	# or its state from before would be mistaken for the result
	$cluster->wait_until("$what: the first one is missed",
		sub { ($cluster->ask($new, "SELECT state <> 'streaming' FROM pgraft_ha_member_list() WHERE node_id = $lost") // '') eq 't' });
	$cluster->pause_at($lost);
	$cluster->start_node($lost);
	$cluster->wait_until("$what: the first one is judged",
		sub { ($cluster->ask($new, "SELECT state FROM pgraft_ha_members() WHERE node_id = $lost") // '') =~ /^(reclone|rewind|streaming)$/ });
	is($cluster->query($new, "SELECT state FROM pgraft_ha_members() WHERE node_id = $lost"), 'rewind',
		"$what: the lost primary needs a rewind, and no clone");
	is($cluster->query($new, q{SELECT code FROM pgraft_health WHERE check_name = 'fault tolerance'}), 'no_spare_member',
		"$what: until then, the cluster cannot lose its other standby");
	$cluster->wait_stable(repair => 1);
	$cluster->wait_writes($writers[0], 20);
	return;
}

# the history file of the newest timeline that a server has
sub lost_history
{
	my ($id) = @_;
	my @files = sort map { m{([0-9A-F]{8}\.history)$} } glob($cluster->node($id)->data_dir . '/pg_wal/*.history');

	return $files[-1];
}

# It promoted itself and died before it told anybody; when it is back in time, it
# has the newest WAL and is promoted once more.
sub wins_late
{
	my $old = $cluster->wait_primary;
	my @standbys = grep { $_ != $old } $cluster->ids;

	$cluster->pause_at($_, 'promoted') for @standbys;
	$cluster->kill_all($old);
	my $early = $cluster->wait_paused('promoted', @standbys);
	my ($third) = grep { $_ != $early } @standbys;
	$cluster->kill_all($early);
	$cluster->pause_at($_) for @standbys;
	$cluster->start_node($early);
	is($cluster->wait_primary, $early, 'a server that died before it reported its promotion is promoted again');
	is($cluster->follows_or_rewound($third), 'standby', 'the standby that waited follows the promoted server');
	$cluster->wait_writes($writers[0], 20);
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# The old primary could be chosen when it is back.  But the report of a standby with the same
# WAL and that of the third server suffice, and would be there first each time.
sub gives_way
{
	my $old = $cluster->wait_primary;
	my ($best, $third) = grep { $_ != $old } $cluster->ids;
	my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');
	my $chosen = "SELECT count(*) FROM pgraft_history WHERE epoch > $epoch AND new_primary = $best";
	my $receiver = $cluster->walreceiver($third);

	kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
	$cluster->query($old, "INSERT INTO writes VALUES ('only on two servers', 1)");
	$cluster->pause_at($best, 'promote');
	$cluster->kill_all($old);
	$cluster->wait_sealed($epoch, $third);
	kill('CONT', $receiver);
	$cluster->wait_paused('promote', $best);

	# if it leads after its restart, it continues in the same epoch
	while ($cluster->query($best, $chosen) < 3)
	{
		$cluster->kill_all($best);
		$cluster->pause_at($best, 'promote');
		$cluster->start_node($best);
		$cluster->wait_paused('promote', $best);
	}
	$cluster->start_node($old);
	$cluster->wait_until("server $old takes part", sub { ($cluster->ask($old, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'sealed' });
	$cluster->pause_at($old, 'report');
	my $last = $cluster->query($third, 'SELECT epoch FROM pg_stat_pgraft_ha');
	$cluster->kill_all($best);
	$cluster->start_node($best);
	$cluster->wait_sealed($last, $best);
	$cluster->pause_at($old);
	is($cluster->wait_primary, $old, 'the old primary is promoted');
	is($cluster->query($old, $chosen), 3, 'a server that could not be promoted lets others report first');
	$cluster->pause_at($best);
	$cluster->wait_stable(repair => 1);
	return;
}

# Two servers are up at any time; the primary among them dies at once.
sub die_in_turn
{
	my $dead = $cluster->wait_primary;

	$cluster->pause_at($_, 'sync_begin') for $cluster->ids;
	$cluster->kill_all($dead);
	for my $round (1 .. 4)
	{
		my $primary = $cluster->wait_primary;

		$cluster->kill_all($primary);
		$cluster->start_node($dead);
		$dead = $primary;
	}
	$cluster->start_node($dead);
	ok($cluster->wait_primary, 'there is a primary after several primaries died in turn');
	$cluster->wait_stable(repair => 1);
	$cluster->pause_at($_) for $cluster->ids;
	return;
}
