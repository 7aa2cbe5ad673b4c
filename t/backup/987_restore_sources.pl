# Copyright (c) 2026, pgraft contributors

# A restore passes over a cold backup, a timeline that has left out commits before its target, a timeline of another
# origin, and a repository that does not answer.  A crash at the end of its recovery does not take it past the target.

use strict;
use warnings FATAL => 'all';

use PgraftBackups;
use PgraftCtl;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $ROWS = "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t";

require_pgbackrest();
set_up('restore_sources');
$cluster->expect_failovers(crash => 'any', operator => 'any');
my %second = ('repo2-path' => "$directory/repo2", 'repo2-retention-full' => 9);
form_with_backups(1, %second);
my $scratch = "$sockets/scratch";
like(back_up(1), qr/^0 /, 'a backup in each repository');
my ($online) = backups(1);

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
on_member(1, sub { system_or_bail(qw(pgbackrest backup --no-online --type=full --repo=1)) });
system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
my $timeline = $cluster->query(1, 'SELECT max(timeline) FROM pgraft_history');
$cluster->query(1, 'INSERT INTO t VALUES (1)');
my $fork = $cluster->query(1, 'SELECT pg_current_wal_insert_lsn()');
$cluster->query(1, 'INSERT INTO t VALUES (2)');
my $target = next_second(1);
$cluster->query(1, 'INSERT INTO t VALUES (3)');
archive_all(1);
my @open = (qw(scratch open), $scratch, '-D', $data{1}, '--target-time', $target);

succeeds(\@open, qr/from backup $online /, 'a target after a cold backup');
crash_at_end();
other_timelines();
dead_repository();
done_testing();

END
{
	local $? = 0;
	pgraftctl(qw(scratch remove), $scratch) if $scratch;
}

# PostgreSQL runs "restore_command" once more after it has removed recovery.signal.  That call kills the checkpointer.
sub crash_at_end
{
	my $killed = "$directory/killed";

	append_to_file("$directory/fetch", <<"SCRIPT");
#!/bin/sh
if test ! -e recovery.signal && mkdir $killed; then
	kill -KILL \$(pgrep -f checkpointer -P \$(head -n 1 postmaster.pid))
	while test -d $killed; do sleep 0.1; done
fi
exec pgbackrest "\$@"
SCRIPT
	chmod(0700, "$directory/fetch");
	local $ENV{PGBACKREST_CMD} = "$directory/fetch";
	refused(\@open, 1, qr/stopped at the end of its recovery.*retry the command/s, 'a crash at the end of recovery');
	succeeds(\@open, qr/is running/, 'the retry');
	is(scratch_query($scratch, $ROWS), '1 2', 'the data ends at the target');
	return;
}

# The history files stand in for a failover within a segment, and for a recovery that has taken a number twice.
sub other_timelines
{
	my ($own, $next) = map { sprintf('%s/%08X.history', glob("$directory/repo1/archive/main/*-1"), $_) } $timeline, $timeline + 1;
	my $history = slurp_file(sprintf("$data{1}/pg_wal/%08X.history", $timeline));

	append_to_file($next, "$history\n$timeline\t$fork\tno recovery target specified\n");
	succeeds(\@open, qr/following timeline $timeline,/, 'a target before a failover that has lost commits');
	is(scratch_query($scratch, $ROWS), '1 2', 'the scratch server has the lost commit');
	unlink($next, $own);

	append_to_file($own, $history =~ s/\t\S+\t[^\t]*\z/\t$fork\tbefore 2001-01-01 00:00:00+00\n/r);
	refused(\@open, 1, qr/timeline $timeline is that of a restore/, 'a timeline of another origin');
	unlink($own);
	append_to_file($own, $history);
	return;
}

# Nothing listens at the bucket's port, and pgBackRest retries that for a minute in each call.
sub dead_repository
{
	my $command = $cluster->query(1, 'SHOW restore_command');

	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	configure_backups(%second, 'repo1-type' => 's3', 'repo1-path' => '/shop', 'repo1-s3-endpoint' => '127.0.0.1:' . free_port(),
		'repo1-s3-uri-style' => 'path', map { ("repo1-s3-$_" => 'none') } qw(bucket region key key-secret));
	my ($status, $said, $error) = pgraftctl(qw(restore --yes --allow-data-loss -D), $data{1}, '--target-time', $target);
	is($status, 0, 'a restore without the first repository succeeds') or diag($said, $error);
	like($error, qr/could not read one of the repositories/, 'it warns of that repository');
	is($cluster->query(1, $ROWS), '1 2', 'the rows are those of the target');
	unlike(slurp_file("$data{1}.log"), qr/WARN: repo1/, 'its recovery has not asked that repository');
	$cluster->eventually_is(1, 'SHOW restore_command', $command, 'the member has its own restore_command again');
	return;
}
