# Copyright (c) 2026, pgraft contributors

# Two promotions follow each other within one WAL segment.  A standby that was away meanwhile
# gets the WAL of the timeline between them from the primary, and also from an archive, which
# has that segment under the name of the newest timeline only.  There is a prepared
# transaction, which the standby reads again at each checkpoint that it replays.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

my $archive = PostgreSQL::Test::Utils::tempdir();
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<"CONF");
max_prepared_transactions = 5
archive_mode = on
archive_command = '@{[ archive_command($archive) ]}'
restore_command = 'cp $archive/%f %p'
CONF
$cluster->expect_failovers(switchover => 4);
$cluster->form;

from_primary();
from_archive();
done_testing();

# Returns the member that was away, and the segment.
sub make_brief_timeline
{
	my ($name) = @_;
	my $first = $cluster->wait_primary;
	my ($next, $away) = grep { $_ != $first } $cluster->ids;

	$cluster->query($first, 'SELECT pg_switch_wal()');
	$cluster->query($first, "INSERT INTO writes VALUES ('before $name', 1)");
	$cluster->wait_until('all have it', sub { ($cluster->ask($away, "SELECT count(*) FROM writes WHERE name = 'before $name'") // 0) == 1 });
	$cluster->kill_all($away);

	# the primary of the timeline between ends before its first checkpoint, so it makes one at its next start
	$cluster->pause_at($next, 'checkpoint');
	$cluster->ask($next, "SELECT pgraft_switchover($next)");
	is($cluster->wait_primary(not => $first), $next, "$name: the first promotion succeeds");
	$cluster->query($next, "BEGIN; INSERT INTO writes VALUES ('$name', 1); PREPARE TRANSACTION '$name'");
	my $timeline = $cluster->query($next, 'SELECT timeline FROM pg_stat_pgraft_ha');

	# If it lost the role during its crash recovery, that checkpoint would be undone by a rewind.
	$cluster->query($next, 'SELECT pgraft_pause()');
	$cluster->pause_at($next, 'checkpoint', 'demoted');
	$cluster->node($next)->stop('immediate');
	$cluster->start_node($next);
	is($cluster->wait_primary, $next, "$name: the promoted server continues after its crash");
	$cluster->pause_at($next);
	$cluster->query($next, 'SELECT pgraft_resume()');

	$cluster->wait_streaming($first);
	$cluster->ask($first, "SELECT pgraft_switchover($first)");
	is($cluster->wait_primary(not => $next), $first, "$name: the second promotion succeeds");
	my $history = sprintf('%s/pg_wal/%08X.history', $cluster->node($first)->data_dir, $timeline + 1);
	my @segments = map { int(hex($_) / (16 * 1024 * 1024)) } slurp_file($history) =~ m{^\d+\t0/([0-9A-F]+)}mg;
	is($segments[-1], $segments[-2], "$name: the second promotion is in the same segment");
	return ($away, sprintf('00000000%08X', $segments[-1]));
}

sub follows
{
	my ($away, $name) = @_;

	$cluster->start_node($away);
	$cluster->wait_streaming($away);
	is($cluster->query($away, 'SELECT own_role FROM pg_stat_pgraft_ha'), 'standby', "$name: the standby that was away follows");
	$cluster->query($cluster->wait_primary, "COMMIT PREPARED '$name'");
	$cluster->wait_until("$name: the standby has the prepared transaction",
		sub { ($cluster->ask($away, "SELECT count(*) FROM writes WHERE name = '$name'") // 0) == 1 });
	return;
}

sub from_primary
{
	my ($away, $segment) = make_brief_timeline('streamed');
	my $logged = -s $cluster->node($away)->logfile;

	follows($away, 'streamed');
	my $log = slurp_file($cluster->node($away)->logfile, $logged);
	unlike($log, qr/has already been removed/, 'the primary has the WAL of the timeline between');
	unlike($log, qr/restored log file "\w+$segment"/, 'the archive is not needed');
	return;
}

# The primary has removed the segment.
sub from_archive
{
	my ($away, $segment) = make_brief_timeline('archived');
	my $primary = $cluster->wait_primary;
	my $wal = $cluster->node($primary)->data_dir . '/pg_wal';
	my $newest = $cluster->query($primary, "SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)");
	my $logged = -s $cluster->node($away)->logfile;

	$cluster->query($primary, 'SELECT pg_switch_wal()');
	$cluster->wait_until('the segment is archived', sub { -e "$archive/$newest$segment" });
	is(unlink(grep { m{/[0-9A-F]{8}$segment$} } glob("$wal/*")) > 0, 1, 'the primary loses the segment');
	follows($away, 'archived');
	like(slurp_file($cluster->node($away)->logfile, $logged), qr/restored log file "$newest$segment" from archive/, 'the archive had the segment');
	return;
}
