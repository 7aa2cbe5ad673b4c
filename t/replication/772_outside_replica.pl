# Copyright (c) 2026, pgraft contributors

# A backup of a member that is started at that member's port streams as a replica outside the cluster.  It accepts
# no writes, and takes no member's name, slot or secret.  If it turns out to be a member, it knows its epoch.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(free_port slurp);
use Test::More;

use constant SENDERS => "SELECT string_agg(application_name || ' ' || sync_state, ', ' ORDER BY application_name) FROM pg_stat_replication";
use constant MEMBERS => "SELECT string_agg(pid || ' ' || slot_name, ', ' ORDER BY slot_name) FROM pg_stat_replication JOIN pg_replication_slots"
  . " ON active_pid = pid WHERE slot_name ~ '^pgraft'";

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "wal_keep_size = 64MB\nwal_retrieve_retry_interval = 100ms\n");
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
$cluster->query(1, 'CREATE TABLE t (n int)');
my $hosts = sprintf('host=%s port=%s target_session_attrs=read-write',
	join(',', map { $cluster->node($_)->host } 1 .. 3), join(',', map { $cluster->node($_)->port } 1 .. 3));
my $rows = 0;

my $reports = make_replica('reports', 1, '-R', '-C', '-S', 'reports', '-d', 'application_name=reports');
streams_from_primary();
copied_settings();
archive_only();
promoted();
copied_directory();
becomes_member();
done_testing();

# Takes a backup of a member, which keeps that member's port.  Its socket has another directory.
sub make_replica
{
	my ($name, $id, @options) = @_;
	my $source = $cluster->node($id);
	my $replica = PgraftServer->new($name, own_host => 1, port => $source->port);

	$source->backup($name, backup_options => \@options);
	$replica->init_from_backup($source, $name);
	$replica->{consensus_port} = free_port();
	$replica->append_conf('postgresql.conf', "pgraft.port = $replica->{consensus_port}\npgraft.postgres_address = '@{[ $replica->host ]}'");
	return $replica;
}

sub set
{
	my ($replica, %settings) = @_;

	$replica->append_conf('postgresql.auto.conf', "$_ = '" . ($settings{$_} =~ s/'/''/gr) . "'") for sort keys %settings;
	return;
}

sub insert { return $cluster->query($cluster->wait_primary, 'INSERT INTO t VALUES (' . ++$rows . ')'); }
sub has_rows { my ($replica) = @_; return $replica->poll_query_until('postgres', "SELECT count(*) = $rows FROM t"); }

sub receives
{
	my ($replica, $name) = @_;

	insert();
	return ok(has_rows($replica), $name);
}

sub streams_from_primary
{
	$reports->start;
	receives($reports, 'a backup of the primary streams at the port of that member');
	like($reports->log_content, qr/runs as a replica outside the cluster/, 'its log says so');
	unlike($reports->log_content, qr/does not stream/, 'and not the opposite');
	$cluster->eventually_is(1, SENDERS, 'node2 quorum, node3 quorum, reports async', 'it has its own name, and is not synchronous');
	is($cluster->query(1, "SELECT active FROM pg_replication_slots WHERE slot_name = 'reports'"), 't', 'it uses its own slot');

	$reports->stop;
	unlink($reports->data_dir . '/standby.signal') or die "could not remove standby.signal: $!";
	$reports->start;
	receives($reports, 'it streams after a restart without standby.signal');
	ok(!-e $reports->data_dir . '.pgraft', 'it has created no consensus directory');
	return;
}

sub copied_settings
{
	my $secret = slurp($cluster->node(2)->data_dir . '.pgraft/standby_secret');
	my $members = $cluster->query(1, MEMBERS);
	my %copied = (
		"another member's name and secret" => "application_name=node2 options='-c pgraft.standby=2:$secret'",
		"the name of the member that it is a copy of, as cluster_name" => '');

	for my $what (sort keys %copied)
	{
		$reports->stop;
		$reports->{name} = 'node1';
		set($reports, primary_conninfo => "$hosts $copied{$what}", primary_slot_name => 'pgraft_node2');
		$reports->start;
		receives($reports, "it streams with a member's slot and $what");
		$cluster->eventually_is(1, SENDERS, 'node2 quorum, node3 quorum, walreceiver async', 'but not under that name');
		is($cluster->query(1, MEMBERS), $members, 'and the members keep their connections and slots');
	}
	like($reports->log_content, qr/ignores "primary_slot_name", because replication slot "pgraft_node2"/, 'its log names the ignored slot');
	return;
}

sub archive_only
{
	my $archive = $reports->backup_dir;
	my $wal = $cluster->node(1)->data_dir . '/pg_wal';

	$reports->stop;
	my $logged = -s $reports->logfile;
	set($reports, primary_conninfo => 'application_name=node1', restore_command => "echo >>'$archive/asked'; cp '$archive/%f' '%p' 2>/dev/null");
	$reports->start;
	like($reports->log_content($logged), qr/does not stream WAL, because "primary_conninfo" names no host\n.*restore_command/,
		'without a host, its log says that it does not stream');
	unlink("$archive/asked");
	$cluster->wait_until('the replica looks into its archive again', sub { -e "$archive/asked" });
	insert();
	my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->run('cp', "$wal/$file", "$archive/new");
	rename("$archive/new", "$archive/$file") or die "could not archive \"$file\": $!";
	ok(has_rows($reports), 'it replays what arrives in the archive');
	set($reports, primary_conninfo => $hosts);
	$reports->reload;
	receives($reports, 'and streams once it has a host');
	return;
}

sub promoted
{
	is($reports->safe_psql('postgres', 'SELECT pg_promote()'), 't', 'somebody promotes the replica');
	my (undef, undef, $error) = $reports->psql('postgres', 'SET default_transaction_read_only = off; INSERT INTO t VALUES (0)');
	like($error, qr/not the primary/, 'it accepts no writes');
	$reports->restart;
	is($reports->safe_psql('postgres', 'SELECT pg_is_in_recovery()'), 't', 'and is a standby after a restart');
	$reports->stop('immediate');
	return;
}

# Both copies may be member 3 on a new disk.
sub copied_directory
{
	my $data = $cluster->node(3)->data_dir;
	my $copy = PgraftServer->new('files', own_host => 1, port => $cluster->node(3)->port);

	$cluster->stop(3);
	$cluster->run('cp', '-a', "$data$_", $copy->data_dir . $_) for '', '.pgraft';
	$cluster->start(3);
	$copy->configure_socket('pgraft.port = ' . free_port());
	set($copy, primary_conninfo => $hosts);
	for my $what ('with the consensus directory', 'without it')
	{
		my $logged = -s $copy->logfile;

		$copy->start;
		like($copy->log_content($logged), qr/does not stream WAL until its cluster accepts it as member 3/, "a copy of a member's files $what says that it does not stream");
		ok($copy->poll_query_until('postgres', "SELECT wait_event_type = 'Extension' FROM pg_stat_activity WHERE backend_type = 'walreceiver'"),
			'and its walreceiver waits for the seal');
		$copy->stop;
		set($copy, 'pgraft.data_dir' => $copy->basedir . '/none');
	}
	unlink($copy->data_dir . '/pg_replslot/pgraft.member') or die "could not remove the member file: $!";
	$copy->start;
	receives($copy, 'it streams after the steps of the hint');
	$copy->stop;
	$cluster->wait_stable;
	return;
}

# One replica gets the consensus directory of member 3, which knows only the first epoch.  The other is invited.
sub becomes_member
{
	my $mounted = make_replica('mounted', 3, '-R');
	my $invited = make_replica('invited', 1, '-R');

	$mounted->start;
	receives($mounted, 'a backup of a standby streams from that standby');
	$mounted->stop;
	for my $replica ($mounted, $invited)
	{
		set($replica, primary_conninfo => $hosts);
		$replica->start;
		receives($replica, 'a replica streams from the host that accepts writes');
	}
	$cluster->stop(3);
	$cluster->wait_until('member 3 has left the sync set', sub { $cluster->ask(1, 'SHOW synchronous_standby_names') eq 'ANY 1 ("node2")' });
	$cluster->query(2, 'SELECT pgraft_switchover(2)');
	receives($_, 'a replica follows the next primary') for $mounted, $invited;
	my $epoch = $cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha');

	$mounted->stop;
	set($mounted, 'pgraft.data_dir' => $cluster->node(3)->data_dir . '.pgraft', 'pgraft.port' => $cluster->port(3));
	$cluster->{nodes}{3} = $mounted;
	$mounted->start;
	$cluster->eventually_logs(3, qr/which did not come from a primary, belongs to epoch $epoch\b/, 'a replica that gets its consensus directory finds the epoch of its WAL');
	$cluster->wait_stable;

	$cluster->stop(1);
	$cluster->query(2, 'SELECT pgraft_remove_node(1)');
	$cluster->{nodes}{1} = $invited;
	$cluster->query(2, "SELECT pgraft_add_node(1, '127.0.0.1', $invited->{consensus_port})");
	$cluster->eventually_is(2, SENDERS, 'node1 quorum, node3 quorum', 'a running replica that is invited connects again, as a member');
	$cluster->wait_stable;
	insert();
	$cluster->kill_primary;
	is($cluster->query($cluster->wait_primary(not => 2), 'SELECT count(*) FROM t'), $rows, 'the two former replicas survive a failover with all rows');
	return;
}
