# Copyright (c) 2026, pgraft contributors

# Modes of synchronous replication, set on the primary.  With strict, commits wait until
# enough standbys are connected.  With async, commits wait for no standby.  A failover
# then takes a member that lacks at most a limit of the primary's last known WAL, and
# reports how much it lacks.  It never takes a member that lacks more.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<'CONF');
pgraft.election_timeout = 1s
pgraft.synchronous_standbys = 2
max_wal_size = 1GB
CONF
$cluster->expect_failovers(crash => 2);
$cluster->form;
wait_state(k => 2);
strict();
async_within();
async_beyond();
removed_in_strict();
done_testing();

# The same setting on all, as an administrator should have it.
sub set_on_all
{
	my ($setting) = @_;

	for my $id ($cluster->ids)
	{
		$cluster->node($id)->append_conf('postgresql.conf', $setting);
		$cluster->node($id)->reload if grep { $_ == $id } $cluster->running;
	}
	return;
}

# mode, k, and no change under way, as every running server sees it
sub wait_state
{
	my (%wanted) = @_;

	for my $id ($cluster->running)
	{
		for my $what (sort keys %wanted)
		{
			my $column = $what eq 'k' ? 'sync_standbys' : 'sync_mode';
			$cluster->wait_until("server $id has $what $wanted{$what}",
				sub { ($cluster->ask($id, "SELECT $column || (next_sync_standbys IS NULL)::text FROM pg_stat_pgraft_ha") // '') eq "$wanted{$what}true" });
		}
	}
	return;
}

sub wait_healthy
{
	my ($id) = @_;

	my $complaints = '';
	$cluster->wait_until("server $id has no problems",
		sub { ($complaints = $cluster->ask($id, "SELECT string_agg(check_name || ': ' || detail, ' ') FROM pgraft_health WHERE status <> 'ok'") // 'no answer') eq '' });
	is($cluster->query($id, 'SELECT count(*) > 10 AND count(*) = count(DISTINCT check_name) FROM pgraft_health'), 't',
		"all checks of server $id are ok");
	return;
}

# No standby receives anything until the caller lets them continue.
sub stop_receivers
{
	my ($primary) = @_;
	my @receivers = map { $cluster->walreceiver($_) } grep { $_ != $primary } $cluster->ids;

	kill('STOP', @receivers) == @receivers or die 'could not stop the walreceivers';
	return @receivers;
}

sub epoch
{
	my ($id) = @_;

	return $cluster->query($id, 'SELECT epoch FROM pg_stat_pgraft_ha');
}

# ----------------------------------------------------------------
# strict
# ----------------------------------------------------------------

sub strict
{
	my $primary = $cluster->wait_primary;
	my ($away, $other) = grep { $_ != $primary } $cluster->ids;

	set_on_all("pgraft.synchronous_mode = 'strict'");
	wait_state(mode => 'strict', k => 2);
	$cluster->node($away)->stop('fast');
	my $session = $cluster->session($primary);
	$session->say("INSERT INTO writes VALUES ('strict', 1)");
	$cluster->wait_until('a client waits',
		sub { ($cluster->ask($primary, 'SELECT waiting_clients FROM pg_stat_pgraft_ha') // '') eq '1' });
	$cluster->wait_until('the cluster knows that the standby is gone',
		sub { ($cluster->ask($other, "SELECT state FROM pgraft_ha_member_list() WHERE node_id = $away") // '') eq 'lagging' });
	is($cluster->query($other, 'SELECT pgraft_wait_applied(pgraft_get_applied_index() + 1000000, 5000)'), 'f',
		'no commit is acknowledged for five election timeouts');
	ok(!$session->heard(qr/INSERT 0 1/, 0), 'in mode strict a commit waits for all wanted standbys');
	is($cluster->query($primary, 'SELECT sync_standbys FROM pg_stat_pgraft_ha'), 2, 'in mode strict the sync set does not shrink');

	is($cluster->query($primary, "SELECT status FROM pgraft_health WHERE check_name = 'waiting commits'"), 'critical',
		'pgraft_health reports that commits wait');

	set_on_all("pgraft.synchronous_mode = 'quorum'");
	ok($session->heard(qr/INSERT 0 1/, 30), 'in mode quorum a commit needs only the connected standbys');
	$session->end;
	wait_state(mode => 'quorum', k => 1);
	is($cluster->query($primary, "SELECT status FROM pgraft_health WHERE check_name = 'synchronous standbys'"), 'warning',
		'pgraft_health reports too few standbys');
	$cluster->start_node($away);
	wait_state(k => 2);
	wait_healthy($primary);
	return;
}

# ----------------------------------------------------------------
# async
# ----------------------------------------------------------------

# Standbys stop receiving, the primary writes so much, says so, and dies.
sub lose_primary
{
	my ($primary, $name, $bytes) = @_;
	my ($other) = grep { $_ != $primary } $cluster->ids;
	my $epoch = epoch($primary);
	my @receivers = stop_receivers($primary);
	my $session = $cluster->session($primary);

	$session->say("INSERT INTO writes VALUES ('$name', 1)");
	ok($session->heard(qr/INSERT 0 1/, 30), "$name: in mode async a commit waits for no standby");
	$session->end;
	$cluster->query($primary, "SELECT pg_logical_emit_message(true, 'fill', repeat('x', $bytes))") if $bytes;
	my $lsn = $cluster->query($primary, 'SELECT pg_current_wal_flush_lsn()');
	$cluster->wait_until('the cluster knows the WAL position of the primary',
		sub { ($cluster->ask($other, "SELECT recorded_lsn >= '$lsn' FROM pg_stat_pgraft_ha") // '') eq 't' });
	$cluster->kill_all($primary);
	$cluster->wait_sealed($epoch, grep { $_ != $primary } $cluster->ids);
	kill('CONT', @receivers);
	return $other;
}

sub async_within
{
	my $old = $cluster->wait_primary;

	set_on_all("pgraft.synchronous_mode = 'async'");
	wait_state(mode => 'async', k => 0);
	$cluster->eventually_is($old, 'SHOW synchronous_standby_names', '', 'in mode async no commit waits for a standby');
	lose_primary($old, 'within the bound', 0);
	my $new = $cluster->wait_primary(not => $old, seconds => 60);
	is($cluster->query($new, "SELECT count(*) FROM writes WHERE name = 'within the bound'"), 0, 'a row that no standby had is lost');
	my $loss = $cluster->query($new, 'SELECT possible_loss FROM pgraft_history ORDER BY epoch DESC LIMIT 1');
	ok($loss > 0 && $loss <= 1024 * 1024, "the history shows the possible loss, $loss bytes");
	$cluster->start_node($old);
	is($cluster->follows_or_rewound($old), 'rewind', 'the old primary must be rewound');
	return;
}

sub async_beyond
{
	my $old = $cluster->wait_primary;
	my $bytes = 3 * 1024 * 1024;

	wait_state(mode => 'async', k => 0);
	my $other = lose_primary($old, 'beyond the bound', $bytes);
	for my $id (grep { $_ != $old } $cluster->ids)
	{
		$cluster->wait_until("server $id reports",
			sub { ($cluster->ask($other, "SELECT reported FROM pgraft_ha_member_list() WHERE node_id = $id") // '') eq 't' });
	}
	is($cluster->query($other, 'SELECT pgraft_wait_applied(pgraft_get_applied_index() + 1000000, 5000)'), 'f',
		'a wait of five election timeouts passes without the awaited index');
	is($cluster->query($other, 'SELECT phase FROM pg_stat_pgraft_ha'), 'sealing', 'a member that lacks more than the limit is not promoted');
	$cluster->start_node($old);
	is($cluster->wait_primary(seconds => 60), $old, 'the old primary is promoted when it returns');
	is($cluster->query($old, "SELECT count(*) FROM writes WHERE name = 'beyond the bound'"), 1, 'the old primary has all its rows');
	is($cluster->query($old, 'SELECT NOT loss_accepted FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 't',
		'the history shows no loss');

	set_on_all("pgraft.synchronous_mode = 'quorum'");
	wait_state(mode => 'quorum', k => 2);
	return;
}

# A member that was removed is not waited for less than before.
sub removed_in_strict
{
	my $primary = $cluster->wait_primary;
	my ($gone, $other) = grep { $_ != $primary } $cluster->ids;

	set_on_all("pgraft.synchronous_mode = 'strict'");
	wait_state(mode => 'strict', k => 2);
	$cluster->node($gone)->stop('fast');
	$cluster->query($other, "SELECT pgraft_remove_node($gone)");
	$cluster->wait_until('the cluster has forgotten the removed member',
		sub { ($cluster->ask($primary, 'SELECT count(*) FROM pgraft_ha_member_list()') // '') eq '2' });
	delete $cluster->{nodes}{$gone};
	my $session = $cluster->session($primary);
	$session->say("INSERT INTO writes VALUES ('strict, removed', 1)");
	$cluster->wait_until('a client waits',
		sub { ($cluster->ask($primary, 'SELECT waiting_clients FROM pg_stat_pgraft_ha') // '') eq '1' });
	is($cluster->query($other, 'SELECT pgraft_wait_applied(pgraft_get_applied_index() + 1000000, 3000)'), 'f',
		'a wait of three election timeouts passes without the awaited index');
	ok(!$session->heard(qr/INSERT 0 1/, 0), 'in mode strict a commit waits although a member was removed');
	set_on_all('pgraft.synchronous_standbys = 1');
	ok($session->heard(qr/INSERT 0 1/, 30), 'the commit succeeds when fewer standbys are wanted');
	$session->end;
	wait_state(mode => 'strict', k => 1);
	return;
}
