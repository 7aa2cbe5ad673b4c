# Copyright (c) 2026, pgraft contributors

# PostgreSQL's synchronous wait follows the sync set without a reload.  The set changes in each
# direction while the configuration has an error, the checkpointer is stopped, and pgraft cannot
# write its settings.  A waiting commit stays invisible, and a failover does not wait either.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, name => 'wait',
	conf => "pgraft.synchronous_standbys = 2\npgraft.commit_alone = on\nwal_keep_size = 256MB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $witness = $cluster->add_witness(4);
my $second_witness = $cluster->add_witness(5);
my $primary = $cluster->wait_primary;
my ($first, $second) = grep { $_ != $primary } $cluster->ids;
my $rows = 0;

$cluster->let_primary_lead;
$cluster->eventually_is($primary, 'SHOW synchronous_standby_names', qq{ANY 2 ("node$first", "node$second")}, 'commits wait for both standbys');
my $checkpointer = $cluster->query($primary, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
block_reloads($primary, "work_memm = '8MB'\n");
kill('STOP', $checkpointer) or die "could not stop the checkpointer: $!";
END { kill('CONT', $checkpointer) if $checkpointer; }

$cluster->node($first)->stop('immediate');
commits('to fewer standbys', qq{ANY 1 ("node$second")});
$cluster->node($second)->stop('immediate');
commits('to no standby', '');

$cluster->start_node($first);
$cluster->eventually_is($primary, "SELECT sync_members, next_sync_members FROM pg_stat_pgraft_ha",
	'{' . join(',', sort $primary, $first) . '}|', 'another standby is in the set');
commits('from none to another standby', qq{ANY 1 ("node$first")});
waits_for($first, 'from none to another standby');

$cluster->start_node($second);
$cluster->eventually_is($primary, "SELECT sync_standbys, next_sync_members FROM pg_stat_pgraft_ha", '2|', 'both standbys are in the set');
$cluster->eventually_is($primary, "SELECT string_agg(sync_state, ' ') FROM pg_stat_replication", 'quorum quorum',
	'sync_state shows both standbys as quorum');
kill('CONT', $checkpointer);
waits_for($second, 'to more standbys');

$cluster->wait_stable;
block_reloads($_, "work_mem = '8MB\n") for $first, $second;
$cluster->kill_all($primary);
my $old = $primary;
$primary = $cluster->wait_primary(not => $old);
commits('after a failover', sprintf('ANY 1 ("node%d")', $first + $second - $primary));
is($cluster->query($primary, 'SELECT count(*) FROM writes'), $rows, 'no row is lost');
done_testing();

# A directory in place of its temporary file keeps pgraft from writing its settings, as a full disk does.
sub block_reloads
{
	my ($id, $line) = @_;
	my $node = $cluster->node($id);
	my $worker = $cluster->worker_pid($id, 'pgraft ha');

	mkdir($node->data_dir . '/pg_replslot/pgraft.auto.conf.tmp') or die "could not create a directory: $!";
	$node->append_conf('postgresql.conf', $line);
	$node->reload;
	$cluster->eventually_logs($id, qr/contains errors; no changes were applied/, "server $id refuses to reload");

	# a new worker writes the file first
	kill('TERM', $worker);
	$cluster->eventually_logs($id, qr/could not write file "pg_replslot\/pgraft.auto.conf.tmp"/, "server $id cannot write its settings");
	return;
}

sub commits
{
	my ($what, $names) = @_;

	ok(($cluster->try_query($primary, "INSERT INTO writes VALUES ('$what', 1)", 15))[0], "$what: a commit ends");
	$rows++;
	is($cluster->query($primary, 'SHOW synchronous_standby_names'), $names, "$what: synchronous_standby_names shows the set");
	return;
}

# Tests that a commit waits for this standby.
sub waits_for
{
	my ($standby, $what) = @_;
	my $receiver = $cluster->walreceiver($standby);
	my $session = $cluster->session($primary);
	my $waits = "SELECT wait_event FROM pg_stat_activity WHERE pid = $session->{pid}";

	kill('STOP', $receiver);
	$session->say("INSERT INTO writes VALUES ('waits $standby', 1)");
	$cluster->eventually_is($primary, $waits, 'SyncRep', "$what: a commit waits");
	$cluster->eventually_is($primary,
		"SELECT count(*) FROM pg_stat_replication WHERE application_name <> 'node$standby' AND flush_lsn < pg_current_wal_flush_lsn()",
		0, "$what: no other standby lacks the commit");
	is($cluster->query($primary, "SELECT count(*) FROM writes WHERE name = 'waits $standby'"), 0, "$what: no other session sees the waiting commit");
	kill('CONT', $receiver);
	ok($session->heard(qr/^INSERT 0 1/m, 20), "$what: the commit ends when the standby has it");
	$rows++;
	$session->end;
	return;
}
