# Copyright (c) 2026, pgraft contributors

# The relay of a standby cluster shows its lag: 0 when idle, bytes and seconds while it gets no WAL, and
# unknown if the source is silent or has lost WAL.  It confirms no commit of the source, and delays no VACUUM.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSource;
use PgraftSystem qw(append);
use PostgreSQL::Test::Utils;
use Test::More;

use constant LAG => 'SELECT lag_bytes, lag FROM pg_stat_pgraft_source';
use constant SUMMARY => "SELECT substring(detail FROM 'This server .* the source[.]') FROM pgraft_health WHERE check_name = 'source'";
use constant SENDER => "FROM pg_stat_replication WHERE application_name = 'pgraft_cluster_pgraft' AND state = 'streaming'";
use constant FILLER => "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 1500000))";

set_up('lag');
$cluster->expect_failovers(operator => 1);
my $source = plain_primary('source', "autovacuum = off\nwal_level = logical");
my $frozen;

END { kill('CONT', $frozen) if $frozen; }

succeeds([ 'init', member_options(1), '--source', address_of($source->port) ], qr/is the relay/, 'init');
append("$data{1}/postgresql.auto.conf", $cluster->http_conf(1) . "hot_standby_feedback = on\nwal_receiver_status_interval = 1\nwal_receiver_timeout = 0\n");
succeeds([ 'restart', '--rolling', '--yes', '-D', $data{1} ], qr/no more members to restart/, 'a rolling restart without a primary');

no_effect_on_source();
is_idle('an idle source');
behind();
restored();
done_testing();

sub metrics { return join(' ', map { $cluster->metric(1, "pgraft_source_lag_$_") // 'absent' } qw(bytes seconds)); }
sub codes { return join(' ', map { $cluster->status_of(1, $_) } qw(/readiness /read-only?lag=1kB /read-only /standby-leader)); }

# Tests that a function comes to return a text that matches.
sub comes_to
{
	my ($function, $pattern, $name) = @_;
	my $text;

	eval { $cluster->wait_until($name, sub { ($text = $function->()) =~ $pattern }) } or diag($@);
	return like($text, $pattern, $name);
}

sub is_idle
{
	my ($when) = @_;

	$cluster->eventually_is(1, LAG, '0|00:00:00', "$when: the view shows no lag");
	$cluster->eventually_is(1, SUMMARY, 'This server is 0 bytes and 0.0 s behind the source.', "$when: health shows no lag");
	comes_to(\&metrics, qr/^0 0(\.0+)?$/, "$when: the metrics show no lag");
	comes_to(\&codes, qr/^200 200 200 200$/, "$when: the relay is ready");
	return;
}

# A walreceiver sends feedback as soon as it streams, so before it reports the replay of a later row.
sub no_effect_on_source
{
	$source->safe_psql('postgres', "ALTER SYSTEM SET synchronous_standby_names = '*'; ALTER SYSTEM SET synchronous_commit = local");
	$source->restart;
	for my $value (qw(b c))
	{
		my $lsn = $source->safe_psql('postgres', "INSERT INTO t VALUES ('$value'); SELECT pg_current_wal_flush_lsn()");

		ok($source->poll_query_until('postgres', "SELECT replay_lsn >= '$lsn' " . SENDER), "the source sees the replay of row $value");
	}
	is($source->safe_psql('postgres', 'SELECT sync_state ' . SENDER), 'async', 'the relay is not a synchronous standby of a source that takes any');
	is($source->safe_psql('postgres', 'SELECT backend_xmin IS NULL ' . SENDER), 't', 'the relay does not hold back VACUUM on the source');
  SKIP:
	{
		skip('PostgreSQL synchronizes slots from version 17 on', 1) if $cluster->query(1, 'SHOW server_version_num') < 170000;
		$cluster->eventually_is(1, 'SHOW sync_replication_slots', 'off', "the relay leaves the source's slots alone");
	}
	return;
}

sub behind
{
	$frozen = $source->safe_psql('postgres', 'SELECT pid ' . SENDER);
	kill('STOP', $frozen) or die "could not stop the walsender: $!";
	$source->safe_psql('postgres', FILLER . "; INSERT INTO t VALUES ('d')");
	$cluster->eventually_is(1, "SELECT lag_bytes > 1500000, lag BETWEEN '1s' AND now() - pg_postmaster_start_time() FROM pg_stat_pgraft_source",
		't|t', 'the view shows the lag in bytes and in seconds');
	comes_to(\&metrics, qr/^\d{7,} [1-9]/, 'the metrics show the lag in bytes and in seconds');
	comes_to(\&codes, qr/^503 503 200 200$/, 'a relay that lags is not ready');
	kill('CONT', $frozen);
	undef $frozen;
	is_idle('after catching up');
	return;
}

# The source returns to a snapshot, and writes other WAL on the same timeline.
sub restored
{
	my $data = $source->data_dir;

	$source->stop;
	$cluster->eventually_is(1, LAG, '|', 'the view shows the lag behind a silent source as unknown');
	comes_to(\&metrics, qr/^absent absent$/, 'an unknown lag has no sample');
	comes_to(\&codes, qr/^503 503 200 200$/, 'a relay without a stream is not ready');
	system_or_bail('cp', '-a', $data, "$data.snapshot");
	$source->start;
	$source->safe_psql('postgres', FILLER . "; INSERT INTO t VALUES ('e')");
	all_have('abcde', 'WAL from after the snapshot arrives', 1);
	$source->stop;
	rename($data, "$data.lost") && rename("$data.snapshot", $data) || die "could not restore the snapshot: $!";
	$source->start;
	findings_are(1, 'source_forked', 'source_forked', 'health reports a source that has lost WAL');
	is($cluster->query(1, LAG) . metrics(), '|absent absent', 'the lag behind that source is unknown');

	my $position = $cluster->query(1, 'SELECT pg_last_wal_replay_lsn()');

	$source->safe_psql('postgres', "INSERT INTO t VALUES ('f'); " . FILLER . '; ' . FILLER);
	is($cluster->query(1, "SELECT lsn > '$position' FROM pg_stat_pgraft_source"), 't', "the source passes the cluster's position");

	# each round creates the slot again, so the first is complete when the second has done that
	for my $round (1, 2)
	{
		$cluster->wait_until('the slot is dropped', sub { ($source->execute("SELECT pg_drop_replication_slot('pgraft_cluster_pgraft')", seconds => 60))[0] });
		ok($source->poll_query_until('postgres', 'SELECT count(*) = 1 FROM pg_replication_slots'), "the relay polls the source, round $round");
	}
	is($cluster->query(1, LAG) . metrics(), '|absent absent', 'the lag stays unknown');
	findings_are(1, 'source_forked', 'source_forked', 'health still reports the loss');
	$cluster->eventually_is(1, 'SELECT count(*) FROM pg_stat_wal_receiver WHERE status = \'streaming\'', 0, 'the relay takes no WAL from that source');
	append("$data/standby.signal", '');
	$source->restart;
	succeeds([ 'promote', '--allow-data-loss', '--yes', '-D', $data{1} ], qr/is the primary/, "promote although the source has more of its own WAL");
	$cluster->eventually_is(1, q{SELECT DISTINCT claimed_command FROM pgraft_changes WHERE action = 'promote'}, 'pgraftctl promote', 'promote is recorded');
	all_have('abcde', 'the promoted cluster has the rows that the source lost', 1);
	return;
}
