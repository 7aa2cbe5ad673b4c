# Copyright (c) 2026, pgraft contributors

# The restore of the Helm chart (deploy/container/pgraft-restore) ends at a gap in the archive only if it has
# a target, or if the loss is allowed.  A target time is reached on the timeline that was in use then.
# A copy reaches nothing outside until its operator allows it, and a replacement locks the source out of the repository.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftServer;
use PgraftSystem qw(append exit_code free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my ($release) = `pgbackrest version 2>&1` =~ /(\d+\.\d+)/ or plan skip_all => 'there is no pgbackrest; "scripts/install-deps backup" installs it';
my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => "pgBackRest $release knows no PostgreSQL after 15" if $major > 15 && $release < 2.46;

my $directory = PostgreSQL::Test::Utils::tempdir();
my $server = PgraftServer->new('old');
my %options = (STANZA => 'main', REPO1_PATH => "$directory/repository", LOCK_PATH => "$directory/lock", SPOOL_PATH => "$directory/spool",
	LOG_LEVEL_FILE => 'off', COMPRESS_TYPE => 'none', START_FAST => 'y', CONFIG => '/dev/null',
	PG1_PATH => $server->data_dir, PG1_SOCKET_PATH => $server->host, PG1_PORT => $server->port);
local %ENV = (%ENV, PGHOST => $server->host, PGDATABASE => 'postgres', map { ("PGBACKREST_$_" => $options{$_}) } keys %options);

# the script gets this test's directory, programs and address in place of the container's
append("$directory/script", slurp_file("$ENV{PGRAFT_SOURCE}/deploy/container/pgraft-restore") =~ s{/run/secrets/pgraft}{$directory}gr =~ s/^PATH=.*//mr
	=~ s/hostname -f/echo localhost/gr);
append("$directory/password", "secret\n");

$server->init('plain');
$server->append_conf('postgresql.conf', "max_prepared_transactions = 3\nwal_level = replica\narchive_mode = on\narchive_command = 'pgbackrest archive-push %p'\n");
$server->start;
$server->safe_psql('postgres', q{CREATE ROLE report PASSWORD 'old'; ALTER SYSTEM SET archive_timeout = '1h';
	SET client_min_messages = error; CREATE SUBSCRIPTION feed CONNECTION '' PUBLICATION p WITH (connect = false)});
reach_outside();
command_like([qw(pgraftctl repository contents)], qr/\Aempty$/, 'a new repository is empty');
for my $step ([qw(stanza-create stanza)], [qw(backup backups)])
{
	system_or_bail('pgbackrest', $step->[0]);
	command_like([qw(pgraftctl repository contents)], qr/\A$step->[1]$/, "its contents after $step->[0]");
}
command_fails_like([ 'env', "PGBACKREST_REPO1_PATH=$directory/script", qw(pgraftctl repository contents) ],
	qr/backup repository/, 'an unusable repository does not count as empty');

# pgBackRest chooses a backup by whole seconds
my @times;
for my $table (qw(first second))
{
	push(@times, $server->safe_psql('postgres', "SELECT t FROM date_trunc('second', now() + '1 s') t, pg_sleep_until(t)"));
	$server->safe_psql('postgres', "CREATE TABLE $table ()");
}
my @segments = map { $server->safe_psql('postgres', "SELECT pg_walfile_name(pg_switch_wal() - 1) FROM pg_create_restore_point('point$_')") } 1 .. 3;
$server->stop;

restore('a complete archive', 0, qr/archive recovery complete.*Disabled the subscriptions feed.*Disabled foreign tables/s);
modes();
my ($lost) = glob("$directory/repository/archive/main/*/*/$segments[1]-*");
rename($lost, "$directory/segment") or die "could not move a segment: $!";
restore('a gap', 78, qr/ends at a gap: the archive lacks $segments[1], but has $segments[2].*restore.allowDataLoss/s);
restore('an accepted gap', 0, qr/warning: recovery ends at a gap/, 'PGRAFT_ALLOW_DATA_LOSS=true');
{
	# a restore that has accepted the gap leaves a timeline without a recovery target
	my ($archive) = glob("$directory/repository/archive/main/*-1");

	mkdir("$archive/0000000300000000") or die "could not create a directory: $!";
	system_or_bail('pgbackrest', 'archive-push', "$directory/an_accepted_gap/pg_wal/00000002.history");
	restore('a target before an untargeted restore', 0, qr/following timeline 1, which a restore has abandoned/, up_to($times[1]));
	unlink("$archive/00000002.history") or die "could not remove the history file: $!";
	rename("$directory/segment", $lost) or die "could not move the segment back: $!";
	restore('a timeline without its history', 78, qr/has WAL of timeline 3, but lacks its history file/);
	rmdir("$archive/0000000300000000") or die "could not remove the directory: $!";
	unlink($lost) or die "could not remove the segment: $!";
}
restore('a target before the gap', 0, qr/point1/, map { "PGBACKREST_$_" } qw(TYPE=name TARGET=point1 TARGET_ACTION=promote));
restore('a future target', 78, qr/is in the future/, up_to('2999-01-01 00:00:00+00'));
restore('an early target', 0, qr/recovery stopping before commit/, up_to($times[0]));
system_or_bail('pgbackrest', 'archive-push', "$directory/an_early_target/pg_wal/00000002.history");
utime(time + 1, time + 1, glob("$directory/repository/archive/main/*/00000002.history")) or die "could not date the history file: $!";
restore('a target on the abandoned timeline', 0, qr/following timeline 1.*recovery stopping before commit/s, up_to($times[1]));
command_fails_like([ qw(pgraftctl restore-backup -D), $server->data_dir ], qr/is not empty/, 'an existing database is not overwritten');
damaged_page();
done_testing();

# Gives the source ways to reach other servers.  The tables and the language stand in for those of extensions.
sub reach_outside
{
	my ($host, $port) = ($server->host, $server->port);

	append("$directory/outside.conf", "recovery_end_command = 'true'\n");
	$server->append_conf('postgresql.conf', "archive_cleanup_command = 'true'\ninclude '$directory/outside.conf'\n");
	$server->safe_psql('postgres', 'CREATE TABLE origin AS SELECT 7 AS n; CREATE DATABASE "a shop"');
	$server->safe_psql('a shop', <<"SQL");
CREATE EXTENSION postgres_fdw;
CREATE EXTENSION dblink;
CREATE SERVER source FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$host', port '$port', dbname 'postgres');
CREATE USER MAPPING FOR PUBLIC SERVER source;
CREATE FOREIGN TABLE by_fdw (n int) SERVER source OPTIONS (table_name 'origin');
CREATE VIEW by_dblink AS SELECT * FROM dblink('host=$host port=$port dbname=postgres', 'TABLE origin') t (n int);
CREATE FUNCTION handler() RETURNS language_handler LANGUAGE c AS '\$libdir/plpgsql', 'plpgsql_call_handler';
CREATE LANGUAGE untrusted HANDLER handler;
CREATE FUNCTION script() RETURNS int LANGUAGE untrusted AS 'BEGIN RETURN 7; END';
CREATE VIEW by_script AS SELECT script();
CREATE SCHEMA cron CREATE TABLE job (jobid bigint, active bool);
CREATE SCHEMA pglogical CREATE TABLE subscription (sub_id oid, sub_enabled bool);
ALTER EXTENSION dblink ADD TABLE cron.job;
ALTER EXTENSION dblink ADD TABLE pglogical.subscription;
INSERT INTO cron.job VALUES (1, true), (2, false), (3, true);
INSERT INTO pglogical.subscription VALUES (1, true);
CREATE VIEW running AS SELECT string_agg(jobid::text, ' ' ORDER BY jobid), (SELECT sub_enabled FROM pglogical.subscription) FROM cron.job WHERE active;
SQL
	$server->safe_psql('postgres', 'ALTER DATABASE "a shop" ALLOW_CONNECTIONS false');
	return;
}

# Starts a restored directory beside its source, and returns a function that runs a statement there.
sub open_restored
{
	my ($data, $port) = @_;
	my $in = sub {
		my ($database, $sql) = @_;

		IPC::Run::run([ 'psql', '-XAt', '-p', $port, '-d', $database, '-c', $sql ], '>&', \my $output);
		return $output =~ s/\n\z//r;
	};

	system_or_bail('pg_ctl', 'start', '-s', '-D', $data, '-l', "$data.log", '-o', "-p $port -c archive_mode=off -c hba_file=" . $server->data_dir . '/pg_hba.conf');
	like($in->('a shop', 'SELECT'), qr/not currently accepting/, 'a closed database is still closed');
	$in->('postgres', 'ALTER DATABASE "a shop" ALLOW_CONNECTIONS true');
	return sub { $in->('a shop', @_) };
}

sub isolation
{
	my ($data) = @_;
	my $port = free_port();
	my $ask = open_restored($data, $port);
	my @connect = (qw(pgraftctl connect-copy --yes -h), $server->host, '-p', $port);

	$server->start;
	like($ask->("TABLE $_"), qr/disabled in a copy.*pgraftctl connect-copy/, "a copy refuses the query $_") for qw(by_fdw by_dblink by_script);
	is($ask->('TABLE running'), '|f', 'a copy runs no job and no subscription of an extension');
	is($ask->(q{SELECT string_agg(name, ' ') FROM pg_file_settings WHERE name ~ '^archive_|_command$' AND applied AND setting <> ''}), '',
		"a copy runs none of its source's commands");
	is(slurp_file("$directory/outside.conf"), "recovery_end_command = 'true'\n", "a file outside the copy's directory is unchanged");

	command_like([ @connect, '--only', 'jobs' ], qr/^Enabled jobs of pg_cron in "a shop"[.]$/, 'connect-copy --only jobs');
	is($ask->('TABLE running'), '1 3|f', 'only the jobs that were active run again');
	like($ask->('TABLE by_fdw'), qr/disabled in a copy/, 'foreign tables are still disabled');
	$ask->('UPDATE cron.job SET active = false WHERE jobid = 3');
	command_like(\@connect, qr/^Enabled foreign tables/, 'connect-copy');
	is($ask->("TABLE $_"), 7, "after connect-copy, the query $_ works") for qw(by_fdw by_dblink by_script);
	is($ask->('TABLE running'), '1|f', 'a job that the operator has paused since stays paused');
	command_like(\@connect, qr/^Nothing to do/, 'a second connect-copy');
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data);
	$server->stop;
	return;
}

sub damaged_page
{
	my $data = $server->data_dir;
	my @target = qw(PGBACKREST_TYPE=immediate PGBACKREST_TARGET_TIMELINE=current);

	system_or_bail(qw(pg_checksums --enable --no-sync), $data) if `pg_controldata $data` =~ /checksum version: +0/;
	$server->start;
	my $file = $server->safe_psql('postgres', "SELECT pg_relation_filepath('first')");
	append("$data/$file", "\0" x 8 . 'x' x 8184);
	command_like([qw(pgbackrest backup --type=full --log-level-stderr=off --no-archive-check)], qr/invalid page checksum/, 'a backup has a damaged page');
	$server->stop;
	restore('an accepted damaged page', 0, qr/is restored/, @target, 'PGRAFT_ALLOW_DATA_LOSS=true');
	return;
}

sub modes
{
	my $owner = "$directory/repository/archive/main/$major-1/pgraft.owner";
	my $identifier = sub { (`pg_controldata $_[0]` =~ /system identifier: +(\d+)/)[0] };
	my $plain = "$directory/a_complete_archive";

	is($identifier->($plain), $identifier->($server->data_dir), 'without a mode, the system identifier stays');
	like(slurp_file("$plain/pg_hba.conf"), qr/\A# BEGIN.*\n.* postgres .*\nhost all all all reject .*\n# END/, 'clients are rejected at first');
	like(slurp_file("$plain/pgraft.cluster.conf"), qr/^max_prepared_transactions = 3$/m, 'the first start has room for prepared transactions');

	append($owner, "owners = 'aaaaaa,bbbbbb'\n");
	restore('a copy', 0, qr/Disabled the subscriptions feed.*run: pgraftctl connect-copy.*Removed the passwords of report/s, 'PGRAFT_RESTORE_AS=copy');
	isnt($identifier->("$directory/a_copy"), $identifier->($plain), 'a copy has its own system identifier');
	unlike(slurp_file("$directory/a_copy/postgresql.auto.conf"), qr/^archive_/m, 'a copy inherits no archive settings');
	isolation("$directory/a_copy");
	restore('a shared repository', 78, qr/several clusters have written/, 'PGRAFT_RESTORE_AS=replacement');
	is(slurp_file($owner), "owners = 'aaaaaa,bbbbbb'\n", 'a copy and a refused replacement leave the owners alone');

	unlink($owner) or die "could not remove the owner file: $!";
	restore('a replacement', 0, qr/are locked out(?!.*Disabled)/s, 'PGRAFT_RESTORE_AS=replacement',
		"PGBACKREST_REPO2_PATH=$directory/lost");
	like(slurp_file($owner), qr/^owners = ''$/m, 'after a replacement, the repository admits no old cluster');
	restore('a replacement', 0, qr/\A\z/, 'PGRAFT_RESTORE_AS=replacement');
	IPC::Run::run([ 'bash', "$directory/script", "$directory/a_replacement" ], '<', \"PGRAFT_RESTORE_AS=copy\0", '>&', \my $output);
	like(exit_code($?) . " $output", qr/^78 .*another restore.mode/, 'a retry cannot turn a replacement into a copy');
	return;
}

sub up_to
{
	my ($time) = @_;

	return ('PGBACKREST_TYPE=time', "PGBACKREST_TARGET=$time");
}

# Runs the script with these additional variables, and tests its outcome.
sub restore
{
	my ($name, $code, $expected, @variables) = @_;
	my $data = "$directory/" . $name =~ tr/ /_/r;
	my $input = join('', map { "$_\0" } @variables, map { "PGBACKREST_$_=$options{$_}" } keys %options);

	IPC::Run::run([ 'bash', "$directory/script", $data ], '<', \$input, '>&', \my $output, IPC::Run::timeout(180));
	is(exit_code($?), $code, "$name: the exit code is $code");
	like($output, $expected, "$name: the output says where recovery has ended");
	is(!!-e "$data/PG_VERSION", $code == 0, "$name: only a successful restore fills the data directory");
	return;
}
