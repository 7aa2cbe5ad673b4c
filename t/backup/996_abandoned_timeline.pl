# Copyright (c) 2026, pgraft contributors

# With a backup tool other than pgBackRest, a second restore follows the timeline of the first.  "pgraftctl restore"
# refuses data that has missed its target in this way, and names the timeline that has it.  Without archive_timeout,
# commits that wait for their segment are a finding.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

my $DELAYED = "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'archive_delayed'";
my @RESTORE = (qw(restore --yes -D));

set_up('abandoned');
$cluster->expect_failovers(crash => 'any', operator => 'any');
init_with_archive();
take_backup(1, 'backup');
my @times = map { commit($_) } 1, 2;
my $timeline = $cluster->query(1, 'SELECT max(timeline) FROM pgraft_history');
$cluster->query(1, "SELECT pg_create_restore_point('second')");
commit(3);

restore_files("recovery_target_time = '$times[0]'");
restored('1', 'the first restore');
my $after_restore = commit(4);
commit(5);

restore_files("recovery_target_time = '$times[1]'");
refused([ @RESTORE, $data{1} ], 1, qr/missed its target, which lies on timeline $timeline\b.*recovery_target_timeline = $timeline"/s,
	"a target on the abandoned timeline, attempt $_") for 1, 2;
is($cluster->query(1, 'SELECT pgraft_is_primary()'), 'f', 'that data does not become the primary');

restore_files("recovery_target_name = 'second'");
refused([ @RESTORE, $data{1} ], 1, qr/recovery has failed.*If the target lies on timeline $timeline,/s, 'a restore point on that timeline');

restore_files("recovery_target_time = '$after_restore'");
restored('1 4', 'a target after the first restore');
commit(6);
restore_files("recovery_target_time = '$times[1]'\nrecovery_target_timeline = $timeline");
restored('1 2', 'the timeline that the error has named');

$cluster->query(1, $_) for "ALTER SYSTEM SET checkpoint_timeout = '30s'", 'SELECT pg_reload_conf()', 'SELECT pg_switch_wal()';
commit(7);
is($cluster->query(1, $DELAYED), 0, 'a commit may wait for its segment for a while');
$cluster->eventually_is(1, $DELAYED, 1, 'after checkpoint_timeout, that is a finding');
succeeds([ qw(config set --yes archive_timeout=60s -D), $data{1} ], qr/./, 'the command of its hint');
$cluster->eventually_is(1, $DELAYED, 0, 'the finding ends');
done_testing();

# Inserts a row, and returns a time after it.
sub commit
{
	my ($n) = @_;

	$cluster->query(1, "INSERT INTO t VALUES ($n)");
	return $cluster->query(1, 'SELECT clock_timestamp()');
}

# Archives what the primary has, and replaces its data by the backup, with these settings.
sub restore_files
{
	my ($settings) = @_;

	if (($cluster->ask(1, 'SELECT pgraft_is_primary()') // '') eq 't')
	{
		my $segment = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');

		$cluster->wait_until("$segment is archived", sub { -e "$directory/archive/$segment" });
	}
	succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop');
	rmtree($data{1});
	system_or_bail('cp', '-a', "$directory/backup", $data{1});
	append_to_file("$data{1}/postgresql.auto.conf", "$settings\nrecovery_target_action = promote\n");
	append_to_file("$data{1}/recovery.signal", '');
	return;
}

sub restored
{
	my ($rows, $name) = @_;

	succeeds([ @RESTORE, $data{1} ], qr/is the primary/, $name);
	is($cluster->query(1, "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t"), $rows, "$name: the rows are those of the target");
	return;
}
