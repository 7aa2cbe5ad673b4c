# Copyright (c) 2026, pgraft contributors

# An idle production machine neither polls its members nor starts a process for each health check.  It still
# notices a change of a role, maintenance, a proxy that hangs, and a refused login.  scripts/test-apply has the other faults.
# Runs alone: keepalived has the timers that "apply" gives it.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use File::Basename qw(dirname);
use PgraftEventually qw(eventually);
use PgraftProduction;
use PgraftSystem qw(slurp);
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();
plan(skip_all => 'there is no keepalived') if !grep { -x "$_/keepalived" } split /:/, $ENV{PATH};

my $setup = PgraftProduction->new(
	area => { directory => dirname($ENV{PGRAFT_SOURCE}), bindir => PgraftProxy::output('pg_config', '--bindir') }, network => 1, name => 'idle',
	timers => { failover => PgraftCluster::Timers::NEVER, stall => PgraftCluster::Timers::NEVER });
my $cluster = $setup->{cluster};
my $primary = $cluster->wait_stable;
my $holder = $setup->wait_ready;

queries();
maintenance();
checks();
done_testing();

sub queries
{
	my $node = $cluster->node($primary);
	my $calls = sub { join ' ', $node->log_content($_[0]) =~ /execute [^\n]*?pgraft_(proxy_watch|proxy_logins|stat)\(/g };

	$cluster->query($primary, "ALTER SYSTEM SET log_statement = 'all'");
	$cluster->query($primary, 'SELECT pg_reload_conf()');
	ok($cluster->wait_until('the proxies only wait', sub { scalar($calls->(0) =~ /(?:proxy_watch ?){24}\z/) }), 'idle proxies read neither members nor roles');
	my $offset = length $node->log_content;

	$cluster->query($primary, "ALTER ROLE shop SET work_mem = '5MB'");
	eventually(sub { scalar(() = $calls->($offset) =~ /proxy_logins/g) }, 3, 'each proxy reads the roles once after a change');
	return;
}

# Returns the process of a machine's script, or 0.
sub script_of
{
	my ($id) = @_;

	return (grep { slurp("/proc/$_/cmdline") =~ /check-proxy/ } PgraftNamespaces::processes($cluster->number($id)))[0] // 0;
}

sub priority_of { my ($id) = @_; return (slurp("$cluster->{directory}/keepalived$id.log") =~ /priority from \d+ to (\d+)/g)[-1] // 100; }

sub priorities { return join ' ', map { priority_of($_) } $cluster->ids; }

sub maintenance
{
	my $mark = sub { PgraftProxy::output("$cluster->{bindir}/pgraftctl", 'maintenance', @_, '-d', $cluster->connection($primary)) };
	my $old = $holder;

	$cluster->expect_failovers(switchover => 2);
	$primary = $setup->move_primary_to_virtual_ip;
	like($mark->($old, 'on'), qr/is now the primary.*virtual IP \S+ has moved/s, 'maintenance moves the primary and the address');
	like($holder = join('', $setup->holders), qr/^[^$old]$/, 'another machine has the address when the command returns');
	$mark->($old, 'off');
	eventually(\&priorities, '100 100 100', 'after the maintenance no machine is preferred, so the address stays');

	# the machine in maintenance is the only one that can serve
	my @others = map { $setup->{services}{$_}[0] } grep { $_ != $old } $cluster->ids;

	$primary = $cluster->wait_stable;
	$mark->($old, 'on');
	eventually(sub { priority_of($old) }, 80, 'maintenance lowers the priority');
	kill('STOP', @others);
	eventually(sub { join '', $setup->holders }, $old, 'a machine in maintenance takes the address if no other proxy works');
	kill('CONT', @others);
	eventually(sub { join('', $setup->holders) =~ /^[^$old]$/ ? 'moved' : '' }, 'moved', 'it yields the address to a proxy that works again');
	$mark->($old, 'off');
	eventually(\&priorities, '100 100 100', 'the maintenance has ended');
	$holder = $setup->wait_ready;
	return;
}

sub checks
{
	my $proxy = $setup->{services}{$holder}[0];

	is(priorities(), '100 100 100', 'machines whose checks pass have the same priority');
	kill('KILL', $cluster->wait_until('the script runs', sub { script_of($holder) }));
	kill('STOP', $proxy);
	eventually(sub { join('', $setup->holders) =~ /^[^$holder]$/ ? 'moved' : '' }, 'moved', 'a proxy that hangs loses the address, even if the script was killed');
	kill('CONT', $proxy);
	$holder = $setup->wait_ready;

	$cluster->query($primary, 'ALTER ROLE pgraft_proxy NOLOGIN');
	eventually(\&priorities, '50 50 50', 'refused logins lower the priority');
	is(join('', $setup->holders), $holder, 'the address stays while all proxies are refused');
	return;
}
