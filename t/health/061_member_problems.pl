# Copyright (c) 2026, pgraft contributors

# Each server shows its own problems and those of the cluster: a standby that cannot log
# in to the primary or lags, a server that was promoted manually, and a primary without a
# majority.  A role that may only monitor can see all of them.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;
$cluster->query($primary, 'CREATE ROLE watcher; GRANT pgraft_monitor TO watcher');
$cluster->check_rows('with a role that watches');

cheap();
lag();
no_login();
by_hand();
no_majority();
just_started();
done_testing();

sub watch
{
	my ($id, $sql) = @_;

	return $cluster->ask($id, "SET ROLE watcher; $sql") // '';
}

sub health
{
	my ($id, $check, $status, $detail) = @_;
	my $found = '';

	$cluster->wait_ok("\"$check\" is $status on server $id", sub {
		$found = watch($id, "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = '$check'");
		return $found =~ /^$status: / && substr($found, length($status) + 2) =~ $detail;
	});
	note($found);
	return;
}

# It is asked often: a plan that looks expensive is compiled each time.
sub cheap
{
	my ($cost) = $cluster->query($primary, 'EXPLAIN SELECT * FROM pgraft_health') =~ /\.\.(\d+)/;

	cmp_ok($cost, '<', $cluster->query($primary, 'SHOW jit_above_cost'), 'pgraft_health is too cheap for a JIT compilation');
	return;
}

sub lag
{
	my $lags = 'SELECT string_agg(coalesce((lag_bytes > 100000)::text, \'-\'), \' \' ORDER BY node_id) FROM pg_stat_pgraft_ha_members';
	my %expected = map { $_ => 'false' } $standby, $other;
	my $receiver = $cluster->walreceiver($other);

	$expected{$primary} = '-';
	$cluster->wait_until('the primary knows what each standby lacks',
		sub { watch($primary, $lags) eq join(' ', map { $expected{$_} } $cluster->ids) });
	%expected = map { $_ => $_ == $standby ? 'false' : '-' } $cluster->ids;
	$cluster->wait_until('a standby knows what it lacks itself',
		sub { watch($standby, $lags) eq join(' ', map { $expected{$_} } $cluster->ids) });

	kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
	$cluster->query($primary, q{SELECT pg_logical_emit_message(true, 'test', repeat('x', 200000))});
	%expected = ($primary => '-', $standby => 'false', $other => 'true');
	$cluster->wait_ok('pg_stat_pgraft_ha_members shows the lag of each standby',
		sub { watch($primary, $lags) eq join(' ', map { $expected{$_} } $cluster->ids) });
	kill('CONT', $receiver);
	return;
}

sub no_login
{
	my $conf = $cluster->node($standby);

	health($standby, 'own server', 'ok', qr/^The role of this server is standby\.$/);
	$conf->append_conf('postgresql.conf', "primary_conninfo = 'user=nobody_of_that_name'\n");
	$conf->reload;
	health($standby, 'own server', 'warning', qr/receives no WAL/);
	health($standby, 'primary', 'ok', qr/^node$primary is the primary/);
	health($primary, 'members', 'warning', qr/^1 of 2 standbys stream from the primary; missing: node$standby \(not streaming\)/);
	$conf->append_conf('postgresql.conf', "primary_conninfo = 'application_name=node$standby'\n");
	$conf->reload;
	health($standby, 'own server', 'ok', qr/^The role of this server is standby\.$/);
	health($primary, 'members', 'ok', qr/^2 of 2/);
	return;
}

# Before the server has demoted itself.
sub by_hand
{
	# the failover timeout bounds the wait for a lease
	$cluster->set_timers(failover => 0);
	$cluster->pause_at($standby, 'demote');
	$cluster->node($standby)->promote;
	my ($ok, undef, $error) = $cluster->try_query($standby, q{INSERT INTO writes VALUES ('by hand', 1)});
	ok(!$ok, 'a server that was promoted manually accepts no writes');
	like($error, qr/25006.*DETAIL:  The cluster has not made this server the primary since it started\./s, 'the refusal names the reason');
	$cluster->pause_at($standby);
	$cluster->wait_stable(repair => 1);
	$cluster->set_timers(failover => 'never');
	return;
}

# While paused it stays as it is; otherwise it soon becomes a standby.
sub no_majority
{
	$primary = $cluster->wait_primary;
	my @others = grep { $_ != $primary } $cluster->ids;

	health($primary, $_, 'ok', qr/./) for 'leader', 'primary', 'fence';
	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->kill9(@others);
	health($primary, 'leader', 'critical', qr/does not know of a leader/);
	health($primary, 'primary', 'critical', qr/does not accept writes/);
	health($primary, 'fence', 'critical', qr/refuses writes/);
	$cluster->start_node($_) for @others;
	$cluster->wait_until('the pause is over', sub { defined $cluster->ask($primary, 'SELECT pgraft_resume()') });
	$cluster->wait_stable(repair => 1);
	return;
}

# It has not lost what it has not looked for yet.
sub just_started
{
	my $node = $cluster->node($primary = $cluster->wait_primary);
	my $advice = "SELECT count(*) FROM pgraft_health WHERE hint ~ 'pgraftctl recover|--allow-data-loss'";

	$cluster->kill9(grep { $_ != $primary } $cluster->ids);
	$node->append_conf('postgresql.conf', "pgraft.election_timeout = 10min\n");
	$node->restart;
	health($primary, $_, 'warning', qr/has just started/) for 'leader', 'primary', 'fault tolerance';
	is(watch($primary, $advice), 0, 'a server that has just started is not told to give up the others');
	is(watch($primary, "SELECT string_agg(check_name, ' ') FROM pgraft_health WHERE status = 'critical'"), '',
		'no check is critical on a server that has just started');

	$node->append_conf('postgresql.conf', "pgraft.election_timeout = 1s\n");
	$node->restart;
	health($primary, $_, 'critical', qr/no contact with a majority|does not know of a leader|phase/) for 'leader', 'fault tolerance';
	$cluster->wait_until('somebody must look', sub { watch($primary, $advice) });
	cmp_ok(watch($primary, 'SELECT extract(epoch FROM now() - started_at) FROM pg_stat_pgraft'), '>=', 10,
		'recover is named only after ten election timeouts');
	return;
}
