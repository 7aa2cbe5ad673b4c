# Copyright (c) 2026, pgraft contributors

# Two programs that were written for Patroni's API work with pgraft through a switchover and a
# kill -9: vip-manager with the configuration of docs/connect/load-balancers.md, and check_patroni.
# Debian has both from release 13 on.
# Runs only with "make test-neighbours".

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftNetwork;
use PgraftCluster;
use PgraftNamespaces;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

plan(skip_all => '"make test-neighbours" runs this test') if !$ENV{PGRAFT_NEIGHBOURS};
plan(skip_all => 'there is no check_patroni') if `sh -c 'command -v check_patroni'` eq '';
plan(skip_all => 'there is no vip-manager that can ask Patroni') if `sh -c 'vip-manager --help' 2>&1` !~ /dcs-type.*patroni/;

use constant { OK => 0, CRITICAL => 2 };

my $area = $PostgreSQL::Test::Utils::tmp_check;
my ($conf) = slurp_file("$ENV{PGRAFT_SOURCE}/docs/connect/load-balancers.md") =~ /^### vip-manager.*?^```yaml\n(.*?)^```$/ms;
my $cluster = PgraftCluster->new(ha => 1, network => 1, nodes => 3, conf => "pgraft.http_port = 8008\npgraft.http_listen_addresses = '*'\n");

$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
append_to_file("$area/vip.yml", $conf);
my @managers = map { IPC::Run::start([ PgraftNamespaces::inside($_, 'vip-manager', "--config=$area/vip.yml") ], '<', '/dev/null', '>&', "$area/vip$_.log") } 1 .. 3;

address_moves('the start', 1);
checks(1, OK, $_)
  for qw(cluster_has_leader cluster_has_scheduled_action cluster_is_in_maintenance node_is_alive node_is_leader node_is_pending_restart node_is_primary),
  'cluster_has_replica -c 2: --sync-critical 1: --max-lag 10MB', 'cluster_node_count -c 3: --healthy-critical 3:',
  "cluster_config_has_changed --save -s $area/config", "node_tl_has_changed --save -s $area/timeline";
checks(2, OK, 'node_is_replica --max-lag 10MB');
checks(2, CRITICAL, 'node_is_primary');

$cluster->query(2, 'SELECT pgraft_switchover()');
my $second = $cluster->wait_primary(not => 1);
address_moves('a switchover', $second);
$cluster->wait_stable;
$cluster->kill9($second);
my $third = $cluster->wait_primary(not => $second);
checks($third, OK, 'cluster_has_leader');
checks($third, CRITICAL, $_) for 'cluster_has_replica -c 2:', 'cluster_node_count --healthy-critical 3:', "node_tl_has_changed -s $area/timeline";
$cluster->wait_until('the new primary has the address', sub { has_address($third) });

# vip-manager 3.0 changes nothing while its server is silent.  The manual warns of that.
note('the killed primary still has the address') if has_address($second);
$cluster->start($second);
address_moves('the start of the killed primary', $third);
done_testing();

sub has_address { return (run_command([ PgraftNamespaces::inside($_[0], qw(ip address show eth0)) ]))[0] =~ /10\.77\.0\.100/; }

sub address_moves
{
	my ($event, $id) = @_;
	my $start = time();

	$cluster->wait_ok("after $event only the primary has the address", sub { join(' ', grep { has_address($_) } 1 .. 3) eq $id });
	note(sprintf 'the test waited %.1f s', time() - $start);
	return;
}

sub checks
{
	my ($id, $wanted, $service) = @_;

	$cluster->wait_ok("check_patroni $service ends with $wanted on server $id",
		sub { system('check_patroni', '--timeout', 30, '-e', "http://10.77.0.$id:8008", split(' ', $service)) == $wanted << 8 });
	return;
}

END { local $?; $_->kill_kill(grace => 1) for @managers; }
