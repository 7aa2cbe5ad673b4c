# Copyright (c) 2026, pgraft contributors

# A consumer gets an error instead of a gap.  A copy that lacks WAL, rewrite
# mappings or a free slot is not ready, and health names it.  A promotion drops such a copy, and all copies
# if it may have lost commits.  Vacuum spares the catalog rows of a copy that lags.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftConsumers qw(set_failover slot_sql);
use PgraftEventually qw(eventually);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => "wal_level = logical\nautovacuum = off\nwal_keep_size = 0\nmax_prepared_transactions = 1\n");
$cluster->expect_failovers(crash => 4, switchover => 2, operator => 1);
$cluster->form;
my $primary = 1;
my $ready = "SELECT string_agg(s, ',' ORDER BY s) FROM unnest(string_to_array(current_setting('pgraft.ready_slots'), ',')) s";

restart_of_primary();
fresh_clone();
overlapping_transactions();
vacuum_before_record();
lost_mappings();
too_few_slots();
accepted_loss();
done_testing();

sub create { my ($name, @more) = @_; return $cluster->query($primary, slot_sql($cluster, $primary, "'$name', 'test_decoding'@more")); }
sub changes { my ($name) = @_; return "SELECT data FROM pg_logical_slot_get_changes('$name', NULL, NULL) WHERE data ~ 'INSERT|PREPARE'"; }
sub standbys { return grep { $_ != $primary } $cluster->ids; }
sub has_ready { my ($id, $list, $name) = @_; return $cluster->eventually_is($id, $ready, $list, $name); }

sub health_says
{
	my ($pattern, $name) = @_;

	return eventually(sub { $cluster->ask($primary, "SELECT detail FROM pgraft_health WHERE check_name = 'logical slots'") }, $pattern, $name);
}

sub catch_up
{
	my ($name) = @_;

	$cluster->query($primary, 'CHECKPOINT; ' . changes($name)) for 1, 2;
	return;
}

sub restart
{
	my ($id, $conf) = @_;

	$cluster->stop($id, 'fast');
	$cluster->node($id)->append_conf('postgresql.conf', $conf);
	$cluster->start_node($id);
	return $cluster->wait_stable;
}

# The server replays its own records, which do not have the newest slot.
sub restart_of_primary
{
	create('old');
	has_ready(2, 'old', 'the standby has the first slot');
	create('cdc');
	$cluster->query(1, "INSERT INTO writes VALUES ('a', 1)");
	has_ready(2, 'cdc,old', 'the standby has both slots');
	$cluster->query(1, "SELECT pg_drop_replication_slot('old')");
	has_ready(2, 'cdc', 'the standby has only the second slot');
	$cluster->stop(1, 'immediate');
	$cluster->start_node(1);
	$primary = $cluster->wait_stable;
	is($cluster->query($primary, "SELECT string_agg(slot_name, ',') FROM pg_replication_slots WHERE slot_type = 'logical'"), 'cdc',
		'a crash of the primary neither loses a slot nor brings one back');

	create('last');
	$cluster->stop($primary, 'fast');
	has_ready((standbys())[0], 'cdc,last', 'a slot that is created right before a shutdown reaches the standby');
	$cluster->start_node($primary);
	$primary = $cluster->wait_stable;
	$cluster->query($primary, "SELECT pg_drop_replication_slot('last')");
	stop_of_last_member();
	return;
}

sub stop_of_last_member
{
	my ($standby) = standbys();

	has_ready($standby, 'cdc', 'the standby has the remaining slot');
	$cluster->stop($standby, 'fast');
	my (undef, $warnings) = run_command([ qw(pgraftctl stop -D), $cluster->node($primary)->data_dir ]);
	like($warnings, qr/could not query a standby/, 'without a standby, the fate of a slot is unknown');
	unlike($warnings, qr/loses these/, 'and it is not called lost');
	delete $cluster->node($primary)->{_pid};
	$cluster->start_node($_) for $cluster->ids;
	$primary = $cluster->wait_stable;
	return;
}

sub fresh_clone
{
	create('read');
	$cluster->join_member(3);
	$cluster->wait_stable;
	health_says(qr/node3 has no ready copy of the logical slot "(cdc|read)"/, 'health names a slot whose WAL a clone lacks');
	catch_up('read');
	has_ready(3, 'read', 'the copy on a clone is ready when its consumer has caught up');
	my (undef, $warnings) = run_command([ qw(pgraftctl switchover 3 --yes -h), $cluster->node($primary)->host, '-p', $cluster->node($primary)->port ]);
	like($warnings, qr/loses these logical replication slots: cdc$/m, 'a switchover names only the slot that is not ready');
	$primary = $cluster->wait_stable(primary => 3);
	like(($cluster->try_query(3, changes('cdc')))[2], qr/slot "cdc" does not exist/, 'the consumer of a copy that was not ready gets an error');
	$cluster->eventually_logs(3, qr/dropped the logical replication slot "cdc".*\n.*not ready/, 'the new primary logs why it dropped the slot');
	has_ready($_, 'read', "server $_ drops the slot that the new primary lacks") for 1, 2;
	$cluster->query(3, "SELECT pg_drop_replication_slot('read')");
	return;
}

# The slot restarts where a transaction is open.  No other slot may exist, because its decoding could write the snapshot file.
sub overlapping_transactions
{
	my ($target) = standbys();
	my $confirmed = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'busy'";
	my @sessions = map { $cluster->session($primary) } 0, 1;

	create('busy');
	for my $step (0 .. 6)
	{
		$cluster->query($primary, 'CHECKPOINT') if $step <= 3;
		for ([ $step % 2, "BEGIN; INSERT INTO writes VALUES ('row$step', 1)" ], [ 1 - $step % 2, 'COMMIT' ])
		{
			$sessions[ $_->[0] ]->say("$_->[1];\nSELECT 'done'");
			$sessions[ $_->[0] ]->heard(qr/^done/m, 30) or die "no answer to $_->[1]";
		}
		$cluster->query($primary, changes('busy')) if $step <= 3;
	}
	$cluster->eventually_is($target, $confirmed, $cluster->query($primary, $confirmed), 'the copy knows what was read');
	$cluster->query($target, "SELECT pgraft_switchover($target)");
	$primary = $cluster->wait_stable(primary => $target);
	$_->end for @sessions;
	is(join(' ', $cluster->query($primary, changes('busy')) =~ /'(row\d)'/g), 'row3 row4 row5', 'the next primary decodes overlapping transactions');
	$cluster->query($primary, "SELECT pg_drop_replication_slot('busy')");
	return;
}

# The consumer advances and vacuum runs, and the primary is lost before it has recorded that.
sub vacuum_before_record
{
	my $old = $primary;

	# the first commit of an epoch needs "pgraft ha"
	$cluster->query($old, "INSERT INTO writes VALUES ('first of epoch', 1)");
	create('cdc', ', twophase => true');
	has_ready($_, 'cdc', "server $_ has a two-phase slot") for standbys();
	my $worker = $cluster->node($old)->child('pgraft ha');
	kill('STOP', $worker) == 1 or die 'could not stop "pgraft ha"';
	$cluster->query($old, 'CREATE TABLE gone (n int); INSERT INTO gone VALUES (7); DROP TABLE gone');
	catch_up('cdc');
	$cluster->query($old, "VACUUM pg_class, pg_attribute; BEGIN; INSERT INTO writes VALUES ('b', 1); PREPARE TRANSACTION 'p'");
	$cluster->kill9($old);
	kill('KILL', $worker);
	$primary = $cluster->wait_primary(not => $old);
	$cluster->query($primary, "COMMIT PREPARED 'p'");
	like(join('', ($cluster->try_query($primary, changes('cdc')))[ 1, 2 ]), qr/gone: INSERT: n\[integer\]:7\n.*'b'.*\nPREPARE TRANSACTION 'p'.*\nCOMMIT PREPARED 'p'/,
		'the next primary decodes a dropped table again, and a prepared transaction');
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

# Without a logical slot, a restartpoint removes all mappings.
sub lost_mappings
{
	my ($id) = standbys();

	catch_up('cdc');
	$cluster->query($primary, "CREATE TABLE mapped (n int); VACUUM FULL pg_class");
	set_failover($cluster, $primary, 'cdc', 0);
	has_ready($id, '', 'the standby drops the copy of a local slot');
	$cluster->query($id, "ALTER SYSTEM SET wal_keep_size = '64MB'; SELECT pg_reload_conf()");
	$cluster->query($primary, 'CHECKPOINT');
	$cluster->wait_replayed($id);
	$cluster->query($id, 'CHECKPOINT');
	set_failover($cluster, $primary, 'cdc', 1);
	health_says(qr/node$id has no ready copy of the logical slot "cdc"/, 'a copy without its rewrite mappings is not ready');
	catch_up('cdc');
	has_ready($id, 'cdc', 'the copy is ready when it no longer needs those mappings');
	return;
}

sub too_few_slots
{
	my ($id) = standbys();

	restart($id, 'max_replication_slots = 4');
	create('more');
	health_says(qr/node$id has no ready copy of the logical slot "more"/, 'health names a slot for which a standby has no room');
	restart($id, "max_replication_slots = 10\nwal_level = replica");
	is($cluster->query($id, "SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical'"), 0, 'a standby with copies starts with a lower wal_level');
	restart($id, 'wal_level = logical');
	catch_up($_) for qw(cdc more);
	health_says(qr/^A failover would not lose/, 'the copies come when the settings allow them');
	return;
}

sub accepted_loss
{
	my ($id) = standbys();

	$cluster->query($id, "SELECT pgraft_failover($id, true)");
	$primary = $cluster->wait_primary(not => $primary);
	like(($cluster->try_query($primary, changes('cdc')))[2], qr/slot "cdc" does not exist/, 'a failover that accepts a loss keeps no slot');
	return;
}
