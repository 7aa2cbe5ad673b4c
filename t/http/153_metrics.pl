# Copyright (c) 2026, pgraft contributors

# What HTTP clients see of a failover: the new primary within milliseconds, never two of them,
# and metrics from which Prometheus can tell the story.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftEventually;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 3, tls => 1);
my $prometheus_port = free_port();
my $area = PostgreSQL::Test::Utils::tempdir();
my $prometheus;

$cluster->expect_failovers(crash => 1, silent => 1);
$cluster->form;
my $first = $cluster->wait_primary;
my ($standby) = grep { $_ != $first } $cluster->ids;

SKIP:
{
	skip('there is no Prometheus', 1) if !grep { -x "$_/prometheus" } split /:/, $ENV{PATH};
	start_prometheus();
}
format_is_right();
values_are_true();
$cluster->wait_until('Prometheus has the first primary', sub { ((eval { ask_prometheus('sum(patroni_primary)') })[0] // '') eq ' 1' }) if $prometheus;
killed();
frozen();
SKIP:
{
	skip('there is no Prometheus', 1) if !-d "$area/data";
	story();
}
consensus_mode();
done_testing();

sub format_is_right
{
  SKIP:
	{
		skip('there is no promtool', 2) if !grep { -x "$_/promtool" } split /:/, $ENV{PATH};
		for my $id ($first, $standby)
		{
			my $text = $cluster->http($id, '/metrics')->{text};
			my $said = '';

			IPC::Run::run([ 'promtool', 'check', 'metrics' ], '<', \$text, '>&', \$said);
			is("$?$said", '0', "promtool accepts the metrics of server $id");
		}
	}
	return;
}

# Each is held against what SQL says, or against what was done.
sub values_are_true
{
	my $text = $cluster->http($first, '/metrics')->{text};
	my $count = () = $text =~ /^# TYPE/mg;

	cmp_ok($count, '>', 50, 'a server has more than 50 metrics');
	$cluster->wait_until('all members answer', sub { ($cluster->metric($first, 'pgraft_members_may_fail') // 0) == 1 });
	is($cluster->metric($first, 'patroni_primary') . $cluster->metric($standby, 'patroni_primary'), '10', 'patroni_primary is 1 only on the primary');
	is($cluster->metric($first, 'patroni_replica') . $cluster->metric($standby, 'patroni_replica'), '01', 'patroni_replica is 1 only on the standby');
	eventually(sub { $cluster->metric($standby, 'patroni_quorum_standby') }, 1, 'a standby counts for commits');
	is($cluster->metric($first, 'patroni_postgres_server_version'), $cluster->query($first, 'SHOW server_version_num'),
		'patroni_postgres_server_version has the version of the server');
	is($cluster->metric($first, 'pgraft_epoch'), $cluster->query($first, 'SELECT epoch FROM pg_stat_pgraft_ha'),
		'pgraft_epoch has the current epoch');
	is($cluster->metric($first, 'pgraft_member_up', "member=\"node$standby\""), 1, 'pgraft_member_up is 1 for a member that answers');
	cmp_ok($cluster->metric($first, 'pgraft_certificate_expiry_timestamp_seconds', 'certificate="member"'), '>', time(),
		"the metrics have the expiry of the member's certificate");
	replaced_certificate();

	# a command of the cluster itself may come in between
	eventually(sub {
		my $before = $cluster->metric($first, 'pgraft_commit_duration_seconds_count');

		$cluster->query($first, q{SELECT pgraft_kv_put('key' || i, repeat('x', 10000)) FROM generate_series(1, 10) i});
		return [ map { $_ - $before } $cluster->metric($first, 'pgraft_commit_duration_seconds_count'),
			$cluster->metric($first, 'pgraft_commit_duration_seconds_bucket', 'le="+Inf"') ];
	}, [ 10, 10 ], 'each command is counted in the histogram of commit durations');
	is($cluster->metric($first, 'pgraft_store_keys'), 10, 'pgraft_store_keys has the number of keys');
	cmp_ok($cluster->metric($first, 'pgraft_store_bytes'), '>', 100_000, 'pgraft_store_bytes has the size of the store');

	$cluster->query($standby, 'SELECT pg_wal_replay_pause()');
	$cluster->query($first, q{SELECT pg_logical_emit_message(true, 'test', repeat('x', 200000))});
	$cluster->wait_until('the primary sees that a standby does not replay',
		sub { $cluster->metric($first, 'pgraft_standby_replay_lag_bytes', "member=\"node$standby\"") > 100_000 });
	$cluster->wait_until('what it has on disk does not lag',
		sub { $cluster->metric($first, 'pgraft_standby_lag_bytes', "member=\"node$standby\"") < 100_000 });
	is($cluster->metric($standby, 'patroni_xlog_paused'), 1, 'the standby says that replay is paused');
	$cluster->query($standby, 'SELECT pg_wal_replay_resume()');
	return;
}

# The certificate in use counts.  t/security/232 reloads.
sub replaced_certificate
{
	my $file = $cluster->certificates . "/node$first";
	my @expiry = ($first, 'pgraft_certificate_expiry_timestamp_seconds', 'certificate="member"');
	my $before = $cluster->metric(@expiry);

	system_or_bail('cp', "$file.crt", "$file.kept");
	system_or_bail(qw(openssl req -x509 -days 1 -subj /CN=brief -key), "$file.key", '-out', "$file.crt");
	is($cluster->metric(@expiry), $before, 'a replaced file does not change the expiry of the certificate in use');
	is($cluster->metric($first, 'pgraft_certificate_reload_pending', 'setting="pgraft.ssl_cert_file"'), 1,
		'the next scrape names the replaced file');
	system_or_bail('cp', "$file.kept", "$file.crt");
	return;
}

# Asks each server in turn until another one than the last is the primary; returns who said so
# in each round.  Two in one round were primaries at one time, since the old one is asked last.
sub watch
{
	my (@order) = @_;
	my @rounds;

	$cluster->wait_until('another server is the primary', sub {
		my @primaries = grep { $cluster->status_of($_, '/primary', method => 'HEAD') == 200 } @order;

		push @rounds, \@primaries;
		return @primaries == 1 && $primaries[0] != $order[-1];
	}, 20);
	return @rounds;
}

sub killed
{
	my @others = grep { $_ != $first } $cluster->ids;
	my $killed = time();

	$cluster->kill9($first);
	my ($new) = @{ (watch(@others, $first))[-1] };
	isnt($new, undef, 'another server answers as the primary');
	$cluster->wait_until('its log tells when it began to accept writes', sub { slurp_file($cluster->node($new)->logfile) =~ /accepts writes as the primary of epoch/ });

	# it counts from the last word of the old primary, at most an election timeout before the kill
	cmp_ok($cluster->metric($new, 'pgraft_last_failover_duration_seconds'), '<', time() - $killed + 1, 'the failover took no longer than we waited');
	cmp_ok($cluster->metric($new, 'pgraft_last_failover_duration_seconds'), '>', 0, 'pgraft_last_failover_duration_seconds is greater than zero');
	is($cluster->metric($new, 'pgraft_without_primary_seconds'), '0.000000', 'pgraft_without_primary_seconds is 0 after the failover');
	eventually(sub { $cluster->metric($new, 'pgraft_member_up', "member=\"node$first\"") }, 0, 'the metrics show the killed server as down');
	eventually(sub { $cluster->metric($new, 'pgraft_members_may_fail') }, 0, 'the metrics show that no further member may fail');
	$cluster->wait_until('Prometheus has the second primary', sub { grep { $_ eq "node$new 1" } ask_prometheus('patroni_primary') }) if $prometheus;
	$cluster->wait_until('an alert of deploy/ is pending', sub { ask_prometheus('ALERTS{alertname="PgraftNoSpareMember"}') > 0 }) if $prometheus;
	$cluster->start_node($first);
	$cluster->wait_stable(repair => 1);
	return;
}

# Its workers are stopped: it hears of nothing, and only the clock ends its lease.
sub frozen
{
	my $old = $cluster->silence_primary('freeze_workers');
	my @others = grep { $_ != $old } $cluster->ids;
	my @rounds = watch(@others, $old);
	is(scalar(grep { @$_ > 1 } @rounds), 0, 'two servers never say at once that they are the primary');
	is($cluster->metric($old, 'patroni_primary'), 0, 'patroni_primary is 0 on a primary that is cut off');
	is($cluster->status_of($old, '/replica'), 503, '/replica fails on a primary that is cut off');
	$cluster->thaw($old);
	$cluster->follows_or_rewound($old);
	return;
}

# Without high availability there is no primary, and nothing that says so is shown.
sub consensus_mode
{
	my $plain = PgraftCluster->new(nodes => 1, name => 'plain');
	my $node = $plain->node(1);

	$cluster->{http}{plain} = free_port();
	$node->append_conf('postgresql.conf', "pgraft.http_port = $cluster->{http}{plain}\n");
	$plain->start;
	$plain->form;
	$cluster->wait_codes('plain', '/health' => 200, '/liveness' => 200, '/primary' => 503, '/replica' => 503, '/config' => 502);
	my $text = $cluster->http('plain', '/metrics')->{text};
	like($text, qr/^pgraft_leader\{.*\} 1$/m, 'a server without high availability has metrics of the consensus');
	unlike($text, qr/^patroni_/m, 'a server without high availability has no metrics of Patroni');
	$node->stop('immediate');
	return;
}

# ----------------------------------------------------------------
# Prometheus
# ----------------------------------------------------------------

sub start_prometheus
{
	my $targets = join(', ', map { "'127.0.0.1:" . $cluster->http_port($_) . "'" } $cluster->ids);

	append_to_file("$area/prometheus.yml", <<"CONF");
global: {evaluation_interval: 200ms}
rule_files: ['$ENV{PGRAFT_SOURCE}/deploy/prometheus/pgraft.rules.yml']
scrape_configs:
  - job_name: pgraft
    scrape_interval: 200ms
    scrape_timeout: 200ms
    static_configs:
      - targets: [$targets]
CONF
	mkdir("$area/data");
	$prometheus = IPC::Run::start(
		[ 'prometheus', "--config.file=$area/prometheus.yml", "--storage.tsdb.path=$area/data",
			"--web.listen-address=127.0.0.1:$prometheus_port" ], '>&', "$area/prometheus.log");
	return;
}

# the values of a query, each as "name value"
sub ask_prometheus
{
	my ($query) = @_;
	local $cluster->{http}{prometheus} = $prometheus_port;
	my $answer = $cluster->json_of('prometheus', '/api/v1/query?query=' . ($query =~ s/([^\w.-])/sprintf('%%%02X', ord($1))/ger), head => "Connection: close\r\n");

	return map { ($_->{metric}{name} // '') . " $_->{value}[1]" } @{ $answer->{data}{result} };
}

sub story
{
	my $up;

	$cluster->wait_until('Prometheus has the new primary', sub { ($up) = ask_prometheus('sum(patroni_primary)'); return ($up // '') eq ' 1' });
	my @were = ask_prometheus('max_over_time(patroni_primary[5m]) == 1');
	cmp_ok(scalar @were, '>=', 2, 'Prometheus has seen at least two primaries');
	eventually(sub { scalar ask_prometheus('max(pgraft_epoch) - min(min_over_time(pgraft_epoch[5m])) >= 2') }, 1,
		'Prometheus has seen the epochs of two failovers');
	eventually(sub { scalar ask_prometheus('(max by (scope) (patroni_primary) < 1) and (max by (scope) (patroni_standby_leader) < 1)') },
		0, 'the usual alert is quiet');

	# the machine's disk may be nearly full
	eventually(sub { join(', ', ask_prometheus('ALERTS{code!~".*disk"}')) }, '', 'no alert of deploy/ is pending in a cluster that is healthy again');
	$prometheus->kill_kill(grace => 2);
	return;
}

END { local $?; $prometheus->kill_kill(grace => 1) if $prometheus; }
