# Copyright (c) 2026, pgraft contributors

# Health in mode consensus: a frozen or stopped member, a frozen worker, a forgotten slot and a typo
# in a configuration file.  The view, the status page, the metrics and pgraftctl say the same.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 3, conf => "wal_level = replica\nmax_wal_size = 32MB\n");
my $codes = q{SELECT string_agg(code, ' ' ORDER BY code) FROM pgraft_health};

$cluster->node($_)->append_conf('postgresql.conf', 'pgraft.http_port = ' . $cluster->http_port($_)) for $cluster->ids;
$cluster->start;
$cluster->form;
my $leader = $cluster->wait_leader;
my ($follower, $other) = grep { $_ != $leader } $cluster->ids;
my $node = $cluster->node($follower);

$cluster->eventually_is($_, $codes, '', "server $_ is healthy") for $cluster->ids;
like(page(), qr/class="verdict good".*No problems were found/s, 'mode consensus has a status page');

$cluster->freeze($other);
my $connected = $cluster->wait_until('the follower notices', sub {
		$cluster->ask($follower, "SELECT connected FROM pg_stat_pgraft_network, pgraft_health WHERE node_id = $other AND code = 'member_down'") });
is($connected, 't', 'a follower notices the silence before it gives up the connection');
$cluster->eventually_is($_, $codes, 'member_down no_spare_member', "server $_ misses a frozen member") for $follower, $leader;
$cluster->wait_until('the follower gives up its connection',
	sub { $cluster->query($follower, "SELECT connected FROM pg_stat_pgraft_network WHERE node_id = $other") eq 'f' });
my $detail = $cluster->query($follower, q{SELECT detail FROM pgraft_health WHERE code = 'member_down'});
like($detail, qr/^2 of 3 members answer; missing: node$other /, 'the member stays missing');
my ($missing) = $detail =~ /missing: (.*?)\.?$/;
like(page(), qr/class="verdict warning".*\Q$missing\E \(members, <code>member_down</s, 'the status page reports the missing member');
is($cluster->metric($follower, 'pgraft_health_finding', qq{check="members",code="member_down",member="node$other"}), 1,
	'a metric has the code of the finding');
is($cluster->metric($follower, 'pgraft_health_status', 'check="members"'), 1, 'pgraft_health_status reports the missing member');
my ($json) = run_command([ 'pgraftctl', 'status', '--json', '-h', $node->host, '-p', $node->port ]);
is(decode_json($json)->{problems}[0]{detail}, $detail, 'pgraftctl prints the same detail as pgraft_health');
$cluster->thaw($other);
$cluster->eventually_is($follower, $codes, '', 'health returns with the member');

my $worker = $cluster->worker_pid($follower);
kill('STOP', $worker) == 1 or die 'could not stop the worker';
eventually(sub { $cluster->ask($follower, $codes) }, qr/leader_silent.*worker_silent/, 'a server knows that its own worker is frozen');
kill('CONT', $worker);
$cluster->eventually_is($follower, $codes, '', 'health returns with the worker');

my $conf = $node->data_dir . '/postgresql.conf';
my $size = -s $conf;
for my $line ("work_memm = '8MB'", "work_mem = 8 MB x", "include 'missing.conf'")
{
	append_to_file($conf, "$line\n");
	is($cluster->query($follower, $codes), 'config_error', "$line is found before a reload");
	like(page(), qr/postgresql\.conf&quot;, line \d+/, 'the page names the line');
	truncate($conf, $size) or die "could not truncate: $!";
}
append_to_file($conf, "Work_Mem = '8MB'\nsome.extension = 1\n");
is($cluster->query($follower, $codes), '', 'valid lines are no error');

$cluster->query($follower, q{SELECT pg_create_physical_replication_slot('backup_tool', true)});
$cluster->query($follower, q{SELECT count(pg_logical_emit_message(true, 'fill', repeat('x', 1000000))) FROM generate_series(1, 40)});
is($cluster->query($follower, $codes), 'held', 'a slot holds much WAL');
is($cluster->metric($follower, 'pgraft_health_status', 'check="held WAL"'), 1, 'pgraft_health_status reports a slot that holds much WAL');
$cluster->query($follower, q{SELECT pg_drop_replication_slot('backup_tool')});

$cluster->node($other)->stop;
$cluster->eventually_is($follower, $codes, 'member_down no_spare_member', 'a stopped member is missed');

$cluster->node($other)->append_conf('postgresql.conf', 'pgraft.election_timeout = 20s');
$cluster->start_node($other);
$cluster->eventually_is($_, $codes, 'election_timeouts_differ', "server $_ knows that election timeouts differ") for $follower, $other;
done_testing();

sub page { return $cluster->http($follower, '/', head => "Accept: text/html\r\n")->{text}; }
