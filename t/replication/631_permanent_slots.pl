# Copyright (c) 2026, pgraft contributors

# pg_receivewal continues without a gap after a switchover and after a failover, although it was away while
# checkpoints removed WAL.  A recovery from its files has all rows.  In mode async it gets no WAL that a
# failover loses.

use strict;
use warnings FATAL => 'all';

use IPC::Run ();
use PgraftCluster;
use PgraftEventually qw(eventually poll);
use PgraftReceiver;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "wal_keep_size = 0\nautovacuum = off\n");
my $receiver = PgraftReceiver->new($cluster, 'barman');
my $backup = PostgreSQL::Test::Utils::tempdir() . '/backup';
my $primary = 1;

$cluster->expect_failovers(switchover => 1, crash => 2);
$cluster->form;
first_connection();
idle_cluster();
switchover();
failover();
async_failover();
recovery();
done_testing();

sub standbys { return grep { $_ != $primary } $cluster->ids; }
sub share { my ($name, $value) = @_; return $cluster->query($primary, "SELECT pgraft_set_settings('{$name}', '{$value}')"); }

sub copies_are_ready
{
	my ($when) = @_;

	$cluster->eventually_is($_, 'SHOW pgraft.ready_slots', 'barman', "server $_ has a ready slot $when") for $cluster->ids;
	return;
}

sub first_connection
{
	share('pgraft.permanent_slots', 'barman');
	copies_are_ready('before the first connection');
	$receiver->start(1);
	system_or_bail('pg_basebackup', qw(-X none -c fast --no-sync -D), $backup, '-d', $cluster->connection(1));
	$receiver->catch_up(1);
	return;
}

sub idle_cluster
{
	my ($seen, $since) = ('', 0);
	my $rests = sub {
		my $now = $cluster->query(1, 'SELECT pg_current_wal_insert_lsn()');

		($seen, $since) = ($now, time()) if $now ne $seen;
		return time() - $since > 3;
	};

	ok(poll($rests, 30, 0.2), 'an idle cluster with a connected receiver stops writing WAL');
	return;
}

sub switchover
{
	my $segment = q{div(restart_lsn - '0/0', 1024 * 1024)};

	$receiver->stop;
	eventually(sub { $receiver->slot(1, 'active') }, 'f', 'the receiver is away');
	$receiver->remove_wal(1);
	eventually(sub { $receiver->slot($_, "$segment, restart_lsn <= '" . $receiver->slot(1, 'restart_lsn') . q{'}) },
		$receiver->slot(1, "$segment, true"), "the copy on server $_ is in the segment that the receiver has confirmed, and not ahead") for 2, 3;
	$cluster->query(2, 'SELECT pgraft_switchover(2)');
	$primary = $cluster->wait_stable(primary => 2);
	$receiver->remove_wal(2);
	$receiver->start(2);
	ok($receiver->catch_up(2), 'the receiver continues after a switchover');
	eventually(sub { $receiver->slot(1, $segment) eq $receiver->slot(2, $segment) }, 1, "the former primary's slot follows as a copy");
	return;
}

# Kills the primary, and brings it back as a standby.
sub lose_primary
{
	my $old = $primary;

	$cluster->kill_all($old);
	$receiver->stop;
	$primary = $cluster->wait_primary(not => $old);
	share('pgraft.synchronous_mode', 'quorum');
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

sub failover
{
	$receiver->stop;
	$receiver->remove_wal($primary);
	$cluster->wait_stable;
	lose_primary();
	copies_are_ready('after a failover, while the receiver is away');
	$receiver->remove_wal($primary);
	$receiver->start($primary);
	ok($receiver->catch_up($primary), 'the receiver continues after a failover');
	return;
}

sub async_failover
{
	my $sender = "FROM pg_stat_activity JOIN pg_replication_slots ON pid = active_pid WHERE slot_name = 'barman'";

	share('pgraft.maximum_lag_on_failover', '8MB');
	share('pgraft.synchronous_mode', 'async');
	$cluster->eventually_is($primary, 'SELECT sync_standbys FROM pg_stat_pgraft_ha', 0, 'commits wait for no standby');
	ok($receiver->catch_up($primary), 'the receiver gets WAL in mode async');
	$cluster->wait_replayed;
	my @senders = split /\n/, $cluster->query($primary, "SELECT active_pid FROM pg_replication_slots WHERE slot_name ~ '^pgraft_node' AND active");

	kill('STOP', @senders) == 2 or die 'could not stop the walsenders';
	$cluster->query($primary, "INSERT INTO writes VALUES ('lost$_', 1); SELECT pg_switch_wal()") for 1, 2;
	$cluster->eventually_is($primary, "SELECT wait_event $sender", 'SyncRep', 'WAL that no standby has is held back in mode async');
	lose_primary();
	is($cluster->query($primary, "SELECT count(*) FROM writes w WHERE w::text ~ 'lost'"), 0, 'the failover has lost commits');
	$receiver->start($primary);
	ok($receiver->catch_up($primary), 'the receiver continues after that failover, too');
	$receiver->stop;
	return;
}

sub recovery
{
	my @server = (qw(postgres --single -F -D), $backup, map { ('-c', $_) } 'shared_preload_libraries=', 'archive_mode=off', 'hot_standby=off',
		"restore_command=cp $receiver->{directory}/%f %p");

	unlink("$backup/standby.signal");
	append_to_file("$backup/recovery.signal", '');
	IPC::Run::run([ @server, 'postgres' ], \"SELECT count(*) AS recovered FROM writes\n", '>&', \my $said);
	like($said, qr/recovered = "$receiver->{rows}"/, "a recovery from the receiver's files has all rows");
	return;
}
