# Copyright (c) 2026, pgraft contributors

# pgraftctl never copies a deposed primary.  Such a server is out of recovery, accepts
# connections and is the first in each list of hosts. rejoin and join skip it.  If the
# source is deposed during the copy, they discard the copy.  But if no server has a lease
# because most members wait for a copy, the primary of the newest epoch is used.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(children free_port);
use PostgreSQL::Test::Utils;
use Test::More;

# with the deposed server and the one that is copied away there is still a majority
my $cluster = PgraftCluster->new(
	ha => 1,
	nodes => 5,
	conf => "wal_keep_size = 512MB\nmax_wal_senders = 16\nmax_replication_slots = 16\npgraft.synchronous_standbys = 2\n");
$cluster->expect_failovers(silent => 3, switchover => 'any');
$cluster->form;
my $primary = $cluster->wait_primary;
$cluster->query($primary, "
	CREATE ROLE pgraft_replication NOLOGIN;
	GRANT pgraft_monitor TO pgraft_replication;
	INSERT INTO writes VALUES ('first', 1)");

rejoin_of_deposed();
join_of_deposed();
deposed_meanwhile();
without_lease();
done_testing();

# Member 1, the first in every list, is the primary and hears of the cluster no
# more; another one is the primary and has a row.  Returns which.
sub depose
{
	my ($row) = @_;

	$cluster->silence_primary('freeze_workers', primary => 1);
	my $new = $cluster->wait_primary(not => 1);
	$cluster->query($new, "INSERT INTO writes VALUES ('$row', 1)");
	is($cluster->query(1, 'SELECT pg_is_in_recovery(), pgraft_is_primary()'), 'f|f', "$row: the deposed primary is out of recovery, and fenced");
	$cluster->eventually_is(1, q{SET application_name = pgraft_repairer_2_0; SELECT substring(current_setting('pgraft.member_state'), 'turn=\w+')},
		'turn=elsewhere', "$row: it sends a supervisor that ends its repair to the present leader");
	return $new;
}

# Server 1 is the primary again, and all follow.
sub restore
{
	my ($what) = @_;

	$cluster->thaw(1) if $cluster->{frozen}{1};
	$cluster->wait_stable(repair => 1);
	first_is_primary();
	$cluster->wait_replayed;
	return;
}

sub first_is_primary
{
	$cluster->wait_until('server 1 is the primary',
		sub {
			my $now = $cluster->wait_primary;
			return 1 if $now == 1;
			$cluster->ask($now, 'SELECT pgraft_switchover(1)');
			return 0;
		});
	$cluster->wait_stable;
	return;
}

sub timeline_of
{
	my ($directory) = @_;

	IPC::Run::run([ 'pg_controldata', $directory ], '>', \my $out);
	return $out =~ /Latest checkpoint's TimeLineID: +(\d+)/ ? $1 : 0;
}

# Its configuration, which a clone replaces, is put back.
sub rejoined
{
	my ($id, $run) = @_;
	my $conf = $cluster->node($id)->data_dir . '/postgresql.conf';
	my $settings = slurp_file($conf);

	$run->();
	unlink($conf);
	append_to_file($conf, $settings);
	return;
}

sub rejoin_of_deposed
{
	first_is_primary();
	my $new = depose('rejoin');
	my ($id) = grep { $_ != 1 && $_ != $new } $cluster->ids;
	my $data = $cluster->node($id)->data_dir;

	$cluster->node($id)->stop('fast');
	like(slurp_file("$data.pgraft/hosts"), qr/port=@{[ $cluster->node(1)->port ]},/, 'the deposed server is the first in the list');
	rejoined($id,
		sub {
			my ($out, $said) = ('', '');
			IPC::Run::run([ 'pgraftctl', 'rejoin', '--yes', '--no-start', '-D', $data ], '>', \$out, '2>', \$said);
			is($?, 0, 'rejoin succeeds although the deposed server is the first in the list') or diag($said);
			like($out, qr/^Cloning/m, 'rejoin clones the server');
			is(timeline_of($data), $cluster->query($new, 'SELECT timeline FROM pg_stat_pgraft_ha'), 'rejoin cloned the primary, not the deposed server');
		});
	$cluster->start_node($id);
	$cluster->wait_streaming($id);
	restore('rejoin');
	is($cluster->query($id, "SELECT count(*) FROM writes WHERE name = 'rejoin'"), 1, 'the cloned server has the acknowledged row');
	return;
}

# a new member, told both
sub join_of_deposed
{
	my $new = depose('join');
	my $node = PgraftServer->new('joined');
	my $both = 'host=' . $cluster->node(1)->host . ' port=' . join(',', map { $cluster->node($_)->port } 1, $new);
	my @command = ('pgraftctl', 'join', '-D', $node->data_dir, '--node-id', 6, '--address', '127.0.0.1',
		'--port', free_port(), '--pg-port', $node->port,
		'--socket-directory', $node->host, '--from');

	my ($out, $said) = ('', '');
	IPC::Run::run([ @command, $both ], '>', \$out, '2>', \$said);
	is($?, 0, 'join with the deposed server first') or diag($said);
	$node->{_pid} = (slurp_file($node->data_dir . '/postmaster.pid') =~ /^(\d+)/)[0];
	is(timeline_of($node->data_dir), $cluster->query($new, 'SELECT timeline FROM pg_stat_pgraft_ha'), 'join cloned the primary, not the deposed server');
	is($cluster->query($new, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node6'"), 1, 'the new member follows the primary');
	$cluster->query($new, 'SELECT pgraft_remove_node(6)');
	$node->stop('immediate');
	restore('join');
	return;
}

# Server 1 is deposed while it is being copied.
sub deposed_meanwhile
{
	my ($id) = grep { $_ != 1 } $cluster->ids;
	my $data = $cluster->node($id)->data_dir;
	my $out = '';

	$cluster->node($id)->stop('fast');
	rejoined($id,
		sub {
			my $run;
			my $release = $cluster->hold_copy($data,
				sub { $run = IPC::Run::start([ 'pgraftctl', 'rejoin', '--yes', '--no-start', '-D', $data ], '>&', \$out) });

			# as a rule before it has anything
			my $copying = $cluster->wait_until('the copy begins',
				sub { (grep { (readlink("/proc/$_/exe") // '') =~ m{/pg_basebackup$} } children($run->{KIDS}[0]{PID}))[0] });
			kill('STOP', $copying) == 1 or die "could not stop process $copying: $!";
			$release->();
			my $new = depose('meanwhile');
			kill('CONT', $copying);
			$run->finish;
			is($?, 0, 'rejoin succeeds although its source is deposed during the copy') or diag($out);
			like($out, qr/Cloning.*is no longer.*Cloning/s, 'a copy is discarded if its source was deposed during the copy');
			is(timeline_of($data), $cluster->query($new, 'SELECT timeline FROM pg_stat_pgraft_ha'), 'rejoin copies the new primary afterwards');
			ok(!glob("$data/pgsql_tmp*"), 'rejoin leaves no temporary files');
		});
	$cluster->start_node($id);
	$cluster->wait_streaming($id);
	restore('meanwhile');
	is($cluster->query($id, "SELECT count(*) FROM writes WHERE name = 'meanwhile'"), 1, 'the cloned server has the row that was acknowledged during the copy');
	return;
}

# Three of five are stopped: the primary can have no lease.
sub without_lease
{
	my ($id, @others) = (grep { $_ != 1 } $cluster->ids)[0 .. 2];
	my $data = $cluster->node($id)->data_dir;

	$cluster->query(1, "INSERT INTO writes VALUES ('without', 1)");
	$cluster->node($_)->stop('fast') for $id, @others;
	$cluster->wait_until('the primary has no lease', sub { ($cluster->ask(1, 'SELECT pgraft_is_primary()') // '') eq 'f' });
	rejoined($id,
		sub {
			my ($out, $said) = ('', '');
			IPC::Run::run([ 'pgraftctl', 'rejoin', '--yes', '--no-start', '-D', $data ], '>', \$out, '2>', \$said);
			is($?, 0, 'rejoin when no server has a lease') or diag($said);
			like($said, qr/no server has a lease, using the primary of epoch/, 'rejoin reports that no server has a lease');
			is(timeline_of($data), $cluster->query(1, 'SELECT timeline FROM pg_stat_pgraft_ha'), 'rejoin copied the last primary');
		});
	$cluster->start_node($id);
	$cluster->wait_streaming($id);
	is($cluster->wait_primary, 1, 'the primary gets a lease when the cloned server returns');
	$cluster->start_node($_) for @others;
	$cluster->wait_stable(repair => 1);
	is($cluster->query($id, "SELECT count(*) FROM writes WHERE name = 'without'"), 1, 'the cloned server has the row from the time without a lease');
	return;
}
