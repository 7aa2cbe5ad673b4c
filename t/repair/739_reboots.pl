# Copyright (c) 2026, pgraft contributors

# What a reboot brings: a slow shutdown, an address that comes late, and a shared setting with which the
# server cannot start.  None of them needs a copy of the database or an operator.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $directory = "$PostgreSQL::Test::Utils::tmp_check/reboots";
my $sockets = PostgreSQL::Test::Utils::tempdir_short();

mkdir($directory) or die "could not create \"$directory\": $!";
my $cluster = PgraftCluster->new(ctl => 1, initdb => 1, network => 1, nodes => 0, directory => $directory,
	conf => "autovacuum = off\nshared_buffers = 16MB\n");

END
{
	local $? = 0;
	$cluster->shut_down if $cluster && $cluster->{owner} == $$;
}

for my $id (1 .. 3)
{
	$cluster->{nodes}{$id} = PgraftServer->at(data => "$directory/server$id", host => $sockets, port => free_port(), foreign => 1);
	$cluster->connect_to_network($id, $cluster->node($id));
}
$cluster->{wanted} = 3;
$cluster->form;
$cluster->expect_failovers(crash => 'any', switchover => 'any');
$cluster->wait_stable(primary => 1);

my $primary = slow_shutdown();
late_address();
corrected_setting();
long_timeout();
done_testing();

sub checkpointer { my ($id) = @_; return $cluster->query($id, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"); }

# A standby takes over before the shutdown checkpoint ends.  Returns the new primary.
sub slow_shutdown
{
	my $data = $cluster->node(1)->data_dir;
	my $checkpointer = checkpointer(1);

	$cluster->query(1, 'CHECKPOINT');
	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'filler', ''), pg_switch_wal()") for 1 .. 4;
	my $end = $cluster->query(1, "SELECT pg_logical_emit_message(true, 'filler', '')");

	$cluster->eventually_is(1, "SELECT bool_and(restart_lsn >= '$end') FROM pg_replication_slots", 't', 'no slot holds the old WAL');
	kill('STOP', $checkpointer);
	system_or_bail('pg_ctl', 'stop', '-s', '-W', '-D', $data);
	my $new = $cluster->wait_primary(not => 1);

	kill('CONT', $checkpointer);
	$cluster->wait_until('the old primary has stopped', sub { !-e "$data/postmaster.pid" });
	$cluster->start_run(1);
	$cluster->wait_stable(primary => $new);
	like($cluster->said(1), qr/Rewinding/, 'the old primary is rewound');
	unlike($cluster->said(1), qr/Cloning/, 'the old primary has kept the WAL for its rewind');
	$cluster->eventually_is(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_node1'", 0, 'it keeps no slot for itself');
	$cluster->stop_run(1, 'TERM');
	return $new;
}

sub late_address
{
	my $node = $cluster->node(1);
	my @address = ("$node->{address}/24", 'dev', 'eth0');

	# another name for the same address
	append_to_file($node->data_dir . '/postgresql.auto.conf',
		sprintf("listen_addresses = '127.0.0.1,0x%02x%02x%02x%02x'\n", split(/\./, $node->{address})));
	$cluster->run($cluster->at(1), qw(ip addr del), @address);
	$cluster->start_run(1);
	$cluster->wait_until('the server starts without its address', sub { $cluster->ask(1, 'SELECT 1') });
	$cluster->run($cluster->at(1), qw(ip addr add), @address);
	ok( eval {
			$cluster->wait_until('the server listens at its address',
				sub { run_log([ $cluster->at($primary), 'pg_isready', '-h', $node->{address}, '-p', $node->port ]) });
			1;
		},
		'a server is reachable at an address that came after its start');
	$cluster->wait_stable(primary => $primary);
	return;
}

sub configure
{
	my (@arguments) = @_;
	my $node = $cluster->node($primary);

	$cluster->run($cluster->at($primary), 'pgraftctl', 'config', 'set', '--yes', '-D', $node->data_dir, @arguments);
	return;
}

sub corrected_setting
{
	my $file = $cluster->node(1)->data_dir . '/pgraft.cluster.conf';

	configure('work_mem=5MB');
	$cluster->eventually_is(1, 'SHOW work_mem', '5MB', 'the member has the shared settings');
	$cluster->stop_run(1, 'TERM');
	append_to_file($file, "max_connections = 'many'\n");
	configure('work_mem=6MB');
	$cluster->start_run(1);
	$cluster->eventually_is(1, 'SHOW work_mem', '6MB', 'a supervised member that cannot start gets the corrected settings');
	$cluster->wait_stable(primary => $primary);
	$cluster->stop_run(1, 'TERM');
	return;
}

# pg_ctl takes its limit from the environment.
sub long_timeout
{
	my ($id) = grep { $_ != $primary } 2, 3;
	my $checkpointer = checkpointer($id);
	my $environment;

	kill('STOP', $checkpointer);
	my $rejoin = $cluster->launch($id, qw(pgraftctl rejoin --force --yes --timeout 10min -D), $cluster->node($id)->data_dir);

	$cluster->wait_until(
		'pgraftctl waits for the shutdown',
		sub {
			my ($child) = grep { (readlink("/proc/$_/exe") // '') =~ /pg_ctl$/ } split(' ', slurp_file("/proc/$rejoin/task/$rejoin/children"));

			# the environment is empty during execve(), and after the exit
			return $environment = $child && eval { slurp_file("/proc/$child/environ") };
		});
	like($environment, qr/\bPGCTLTIMEOUT=600\0/, 'a shutdown may take as long as --timeout says');
	kill('CONT', $checkpointer);
	waitpid($rejoin, 0);
	is($?, 0, 'the repair succeeds after a slow shutdown');
	return;
}
