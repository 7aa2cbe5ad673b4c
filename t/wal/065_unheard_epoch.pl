# Copyright (c) 2026, pgraft contributors

# The primary changes while a standby's consensus worker does not hear of it.  The address
# that the standby follows then belongs to another standby, and later to a primary again.
# The standby must receive no WAL that it would assign to the old epoch.  It cannot refuse
# WAL from an archive, but it finds out which primary wrote that WAL, and needs no clone.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $archive = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<"CONF");
wal_keep_size = 512MB
archive_mode = on
archive_command = 'cp "%p" "$archive/%f.new" && mv "$archive/%f.new" "$archive/%f"'
restore_command = 'test -f "$archive/open" && cp "$archive/%f" "%p"'
CONF
$cluster->expect_failovers(switchover => 3);
$cluster->form;

my $old = $cluster->wait_primary;
my ($new, $deaf) = grep { $_ != $old } $cluster->ids;
my $node = $cluster->node($deaf);

# ----------------------------------------------------------------
# from the archive
# ----------------------------------------------------------------

append_to_file("$archive/open", '');
my ($worker, $logged, $timeline) = make_deaf($old);
is($cluster->query($new, "SELECT pgraft_switchover($new)"), $new, 'another server becomes the primary');

# no majority gives a lease while the old primary becomes a standby
$cluster->wait_streaming($old);
$cluster->query($new, "INSERT INTO writes VALUES ('archived', 1)");
my $segment = $cluster->query($new, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
$cluster->wait_until('the WAL of the new primary is in the archive', sub { -f "$archive/$segment" });
$cluster->wait_until('the standby is offered the new timeline', \&offered);
$cluster->node($old)->stop('fast');
kill('TERM', grep { $_ } $cluster->ask($deaf, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walreceiver'"));

# as if the primary had refused it WAL
unlink($node->data_dir . '/pgraft.archive_closed') or die "could not open the archive: $!";
$cluster->wait_until('the standby reads the archive',
	sub { ($cluster->ask($deaf, 'SELECT count(*) FROM writes') // 0) == 1 });
kill('CONT', $worker);
$cluster->wait_streaming($deaf);
like(slurp_file($node->logfile, $logged), qr/the WAL of timeline \d+, which did not come from a primary, belongs to epoch/,
	'the standby finds out which primary wrote its WAL, and follows without a clone');
$cluster->start_node($old);
$cluster->wait_stable;

# ----------------------------------------------------------------
# by the receiver
# ----------------------------------------------------------------

unlink("$archive/open");
($worker, $logged, $timeline) = make_deaf($new);
is($cluster->query($old, "SELECT pgraft_switchover($old)"), $old, 'the first server is the primary again');
$cluster->wait_streaming($new);
$cluster->query($old, "INSERT INTO writes VALUES ('unheard', 1)");
$cluster->wait_until('the standby is offered the new timeline', \&offered);
is($cluster->query($new, "SELECT pgraft_switchover($new)"), $new, 'the second server is the primary again');
$cluster->wait_streaming($old);
$cluster->query($new, "INSERT INTO writes VALUES ('unheard too', 1)");
is($cluster->query($new, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$deaf' AND state = 'streaming'"), 0,
	'a standby that does not know the epoch of a primary does not stream from it');
is($cluster->query($deaf, 'SELECT count(*) FROM writes'), 1, 'a standby that does not know the epoch has no rows of that primary');
kill('CONT', $worker);
$cluster->wait_ok('the standby follows without a clone when it learns of the epoch', sub { $cluster->wait_streaming($deaf) });
$cluster->wait_stable(repair => 1);
done_testing();

# Stops the consensus worker of a standby; returns its pid, how long the standby's log
# is, and the timeline of the primary.
sub make_deaf
{
	my ($primary) = @_;
	my $pid = $cluster->worker_pid($deaf);
	my @now = (-s $node->logfile, $cluster->query($primary, 'SELECT timeline FROM pg_stat_pgraft_ha'));

	$cluster->let_primary_lead;
	kill('STOP', $pid) == 1 or die "could not stop the consensus worker of server $deaf";
	return ($pid, @now);
}

# refused, or taken, by the receiver
sub offered
{
	return slurp_file($node->logfile, $logged) =~ /walreceiver waits: timeline \d+ does not belong to epoch/
		|| ($cluster->ask($deaf, 'SELECT max(received_tli) FROM pg_stat_wal_receiver') || 0) > $timeline;
}
