# Copyright (c) 2026, pgraft contributors

# PostgreSQL requires that five settings of a standby are at least as high as on its
# primary.  The test raises them on the primary first, and lowers them on a standby first.
# Replay does not stop, every server starts, and the next primary has the prepared
# transactions.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use Test::More;

my @names = qw(max_connections max_worker_processes max_wal_senders max_prepared_transactions max_locks_per_transaction);
my %low = (
	max_connections => 30,
	max_worker_processes => 10,
	max_wal_senders => 8,
	max_prepared_transactions => 0,
	max_locks_per_transaction => 10);
my %high = (
	max_connections => 150,
	max_worker_processes => 20,
	max_wal_senders => 12,
	max_prepared_transactions => 10,
	max_locks_per_transaction => 300);

# What an earlier life of the database has left does not matter.  No server could be promoted
# with such a recovery_end_command, and "/" is a trigger file that is always there.
my $left = "primary_slot_name = 'gone'\nprimary_conninfo = 'host=elsewhere hostaddr=192.0.2.1 port=1'\n" .
	"recovery_end_command = '/no/such/command'\narchive_cleanup_command = '/no/such/command %r'\nwal_receiver_status_interval = 0\n";
$left .= "promote_trigger_file = '/'\n" if `pg_config --version` =~ /^PostgreSQL 15/;
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n$left" . settings(%low));
$cluster->expect_failovers(crash => 4);
$cluster->form;
is($cluster->query($_, 'SHOW archive_cleanup_command'), '', "server $_ removes nothing from the archive") for $cluster->ids;
$cluster->wait_stable;
my ($acknowledged) = $cluster->try_query($cluster->wait_primary, "INSERT INTO writes VALUES ('confirmed', 1)", 5);
ok($acknowledged, 'standbys confirm WAL at once, although wal_receiver_status_interval is 0');

raised_on_the_primary();
my $primary = primary_is_lost();
lowered($_) for (grep { $_ != $primary } $cluster->ids), $primary;
everywhere_in_force();
my ($standby) = grep { $_ != $cluster->wait_primary } $cluster->ids;
$cluster->node($standby)->append_conf('postgresql.conf', 'max_replication_slots = 1');
restart_with($standby, %low, max_worker_processes => 0);
$cluster->wait_ok("server $standby follows, although its settings allow no background worker and fewer slots than it has", sub { $cluster->wait_streaming($standby) });
done_testing();

sub settings
{
	my (%values) = @_;

	return join('', map { "$_ = $values{$_}\n" } @names);
}

sub restart_with
{
	my ($id, %values) = @_;

	$cluster->node($id)->stop('fast');
	$cluster->node($id)->append_conf('postgresql.conf', settings(%values));
	ok($cluster->node($id)->start(fail_ok => 1), "server $id starts");
	return;
}

sub wait_replayed
{
	my ($from, @ids) = @_;
	my $lsn = $cluster->query($from, 'SELECT pg_current_wal_lsn()');

	for my $id (@ids)
	{
		$cluster->wait_until("server $id has replayed $lsn",
			sub { ($cluster->ask($id, "SELECT pg_last_wal_replay_lsn() >= '$lsn'") // '') eq 't' });
	}
	return;
}

# more prepared transactions and locks than the standbys have room for
sub raised_on_the_primary
{
	my $id = $cluster->wait_primary;
	my @others = grep { $_ != $id } $cluster->ids;

	$cluster->query($id, 'SELECT pgraft_pause()');
	restart_with($id, %high);
	is($cluster->wait_primary, $id, "server $id is the primary again");
	$cluster->query($id, 'SELECT pgraft_resume()');
	wait_replayed($id, @others);

	# it may begin its recovery again, with more shared memory, at this moment
	$cluster->wait_until('a standby says that it has less than the primary',
		sub { ($cluster->ask($others[0], "SELECT status FROM pgraft_health WHERE check_name = 'settings'") // '') eq 'warning' });
	$cluster->query($id, "BEGIN; INSERT INTO writes VALUES ('prepared $_', $_); PREPARE TRANSACTION 'p$_'") for 1 .. 10;
	$cluster->query($id, q{DO $$ BEGIN FOR i IN 1 .. 3000 LOOP EXECUTE 'CREATE TABLE many' || i || ' ()'; END LOOP; END $$});
	wait_replayed($id, @others);
	is($cluster->query($_, 'SELECT pg_get_wal_replay_pause_state()'), 'not paused', "server $_ replays") for @others;
	return;
}

sub primary_is_lost
{
	my $old = $cluster->kill_primary;
	my $id = $cluster->wait_primary(not => $old);
	is($cluster->query($id, 'SELECT count(*) FROM pg_prepared_xacts'), 10, 'the next primary has the prepared transactions');
	$cluster->query($id, "COMMIT PREPARED 'p1'");
	$cluster->start_node($old);
	$cluster->follows_or_rewound($old);
	return $id;
}

sub lowered
{
	my ($id) = @_;
	my $was_primary = $id == $cluster->wait_primary;

	$cluster->query($id, 'SELECT pgraft_pause()') if $was_primary;
	restart_with($id, %low);
	$cluster->wait_primary;
	$cluster->query($id, 'SELECT pgraft_resume()') if $was_primary;
	$cluster->wait_streaming($id) if !$was_primary;
	is($cluster->query($id, 'SHOW max_connections'), $low{max_connections}, "server $id runs with the lower max_connections");
	return;
}

# nothing is prepared any more, and each has been restarted after the primary
sub everywhere_in_force
{
	my $id = $cluster->wait_primary;

	is($cluster->query($id, 'SELECT count(*) FROM pg_prepared_xacts'), 9, "server $id still has the prepared transactions");
	$cluster->query($id, "ROLLBACK PREPARED 'p$_'") for 2 .. 10;
	$cluster->query($id, 'SELECT pgraft_pause()');
	restart_with($id, %low);
	is($cluster->wait_primary, $id, "server $id is the primary again after it was restarted");
	$cluster->query($id, 'SELECT pgraft_resume()');
	for my $standby (grep { $_ != $id } $cluster->ids)
	{
		$cluster->wait_streaming($standby);
		wait_replayed($id, $standby);
		restart_with($standby, %low);
		$cluster->wait_streaming($standby);
	}
	for my $member ($cluster->ids)
	{
		is($cluster->query($member, "SELECT string_agg(name || ' = ' || setting || chr(10), '' ORDER BY name) FROM pg_settings
				WHERE name IN ('" . join("', '", @names) . "')"), join('', map { "$_\n" } sort(split(/\n/, settings(%low)))),
			"all low values are in force on server $member");
		eventually(sub { $cluster->ask($member, "SELECT status FROM pgraft_health WHERE check_name = 'settings'") }, 'ok', "no setting of server $member waits for a restart");
	}
	return;
}
