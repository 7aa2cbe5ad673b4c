# Copyright (c) 2026, pgraft contributors

# With an archive and summarize_wal, recovery ends only when the WAL summarizer has read the old timeline.
# A promotion wakes it, instead of waiting for the end of its sleep.  A gap in old WAL does not stop it.
# Only for PostgreSQL 17 and later.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'summarize_wal needs PostgreSQL 17' if $major < 17;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3,
	conf => "summarize_wal = on\narchive_mode = on\narchive_command = 'true'\nautovacuum = off\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;

my $old = $cluster->wait_stable;
my @standbys = grep { $_ != $old } $cluster->ids;
$cluster->query($old, "INSERT INTO writes VALUES ('before', 1)");
$cluster->wait_replayed;

# it doubles its sleep, up to 30 seconds, each time that it is woken in vain
for my $id (@standbys)
{
	my $pid = $cluster->query($id, 'SELECT summarizer_pid FROM pg_get_wal_summarizer_state()');

	for (1 .. 12)
	{
		my $before = switches($pid);

		kill('HUP', $pid);
		$cluster->wait_until('the summarizer sleeps again', sub { switches($pid) > $before });
	}
}
$cluster->kill_all($old);
my $new = $cluster->wait_primary(not => $old);

unlike($cluster->node($_)->log_content, qr/still waiting for WAL summarization/, "server $_ has not waited for its summarizer") for @standbys;
$cluster->query($new, "INSERT INTO writes VALUES ('after', 1)");
my $lsn = $cluster->query($new, 'SELECT pg_current_wal_lsn()');
$cluster->query($new, 'CHECKPOINT');
$cluster->eventually_is($new, "SELECT summarized_lsn >= '$lsn' FROM pg_get_wal_summarizer_state()", 't', 'the summaries continue on the new timeline');

# what an interrupted checkpoint and a rewind leave: an old segment before a gap, and no summary of it
my ($standby) = grep { $_ != $new } @standbys;
my $wal = $cluster->node($standby)->data_dir . '/pg_wal';
my @segments = map { $cluster->query($new, "INSERT INTO writes VALUES ('gap$_', 1); SELECT pg_walfile_name(pg_switch_wal() - 1)") } 1 .. 3;

$lsn = $cluster->query($new, "INSERT INTO writes VALUES ('gap4', 1); SELECT pg_current_wal_lsn()");
$cluster->query($new, "CHECKPOINT; INSERT INTO writes VALUES ('gap5', 1)");
$cluster->eventually_is($standby, 'SELECT count(*) FROM writes', 7, 'the standby has replayed a checkpoint');
$cluster->stop($standby, 'fast');
ok(unlink("$wal/$segments[1]"), 'a segment before that checkpoint is removed');
unlink(glob("$wal/summaries/*"));
$cluster->start($standby);
$cluster->eventually_is($standby, "SELECT summarized_lsn >= '$lsn' FROM pg_get_wal_summarizer_state()", 't', 'the summarizer passes the gap');
ok(-e "$wal/$segments[2]", 'the WAL after the gap is kept');
ok(-e "$wal/$segments[0].partial", 'the WAL before it is only renamed');
done_testing();

sub switches
{
	my ($pid) = @_;

	return (slurp_file("/proc/$pid/status") =~ /^voluntary_ctxt_switches:\s*(\d+)/m)[0];
}
