# Copyright (c) 2026, pgraft contributors

# "pgraftctl backup" with two repositories: each gets backups, expiry and all WAL, also after an outage.  Health shows a
# failed job, and a repository that cannot recover the cluster.  A lower retention never removes the last good backup.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

require_pgbackrest();
set_up('backup_job');
$cluster->expect_failovers(crash => 'any');
my %options = ('repo2-path' => "$directory/repo2", 'repo2-retention-full' => 1, 'repo2-bundle' => 'y', 'archive-timeout' => 5);
form_with_backups(1, %options);
is(backup_findings(1), 'backup_unrecoverable', 'a repository without a backup is a finding');

like(back_up(1), qr/^0 /, "backup $_") for 1, 2;
is(backup_findings(1), '', 'the job ends that finding');
is_deeply([ map { scalar(my @labels = backups($_)) } 1, 2 ], [ 2, 1 ], 'each repository has backups and its own retention');
ok(-e "$data{1}/pgraft.dump", 'the job has saved the dump');
like(back_up(1, '--if-needed'), qr/^0 Nothing to do/, 'no further backup is needed');

missing_program();
outage();
gap();
failure();
retention();
filling();
done_testing();

sub check_repository
{
	return join(' ', on_member(1, sub { pgraftctl(qw(repository check -D), $data{1}) }));
}

sub missing_program
{
	my ($installation) = grep { -x "$_/pgraftctl" } split(/:/, $ENV{PATH});
	{
		local $ENV{PATH} = $installation;
		like(back_up(1), qr/^1 .*hint: Install pgBackRest/s, 'without pgBackRest, the hint says so');
	}
	like(back_up(1), qr/^0 /, 'the next backup succeeds');
	return;
}

sub outage
{
	my $failures = "SELECT failed_count FROM pg_stat_archiver";
	my $before = $cluster->query(1, $failures);

	chmod(0, "$directory/repo2") or die "could not lock the repository: $!";
	my $segment = $cluster->query(1, "SELECT pg_walfile_name(pg_switch_wal() - 1) FROM pg_create_restore_point('outage')");
	$cluster->eventually_is(1, "SELECT ($failures) > $before", 't', 'a file that only one repository has is not archived');
	chmod(0750, "$directory/repo2") or die "could not unlock the repository: $!";
	archive_all(1);
	is(scalar(my @files = glob("$directory/repo*/archive/main/*/*/$segment-*")), 2, 'after the outage, both have it');
	return;
}

sub gap
{
	my $segment = archive_all(1);
	my @first = backups(1);

	unlink(glob("$directory/repo2/archive/main/*/*/$segment-*")) or die "could not remove a segment: $!";
	like(check_repository(), qr/^0 .*repository 2 has no backup that can be recovered/s, 'the check finds a gap at the end of one repository');
	is(backup_findings(1), 'backup_unrecoverable', 'health shows it');
	like(back_up(1, '--if-needed'), qr/^0 /, 'the job takes the backup that is needed');
	is_deeply([ backups(1) ], \@first, 'the intact repository gets none');
	is(backup_findings(1), '', 'the finding has ended');
	return;
}

sub failure
{
	my @before = backups(2);

	chmod(0500, "$directory/repo1/backup/main") or die "could not lock the backups: $!";
	like(back_up(1), qr/^1 .*the backup to repository 1 has failed/s, 'the job fails with one repository');
	isnt((backups(2))[0], $before[0], 'the other still gets its backup');
	is(backup_findings(1), 'backup_failed', 'health shows the failure');
	chmod(0750, "$directory/repo1/backup/main") or die "could not unlock the backups: $!";
	like(back_up(1, qw(--type incr)), qr/^0 /, 'an incremental backup');
	is(backup_findings(1), 'backup_failed', 'it does not make up for a full one');
	return;
}

# With "start-fast=maybe" for backups alone, the job gets as far as the expiry.
sub retention
{
	my @full = grep { /F$/ } backups(1);
	my ($bundle) = glob("$directory/repo1/backup/main/$full[-1]/bundle/1");

	configure_backups(%options, 'repo1-retention-full' => 1, 'start-fast' => 'maybe');
	rename($bundle, "$directory/bundle") or die "could not move a bundle: $!";
	like(back_up(1), qr/^1 .*keeping the older backups of repository 1/s, 'a damaged backup expires no other');
	is_deeply([ grep { /F$/ } backups(1) ], \@full, 'all of them are there');
	rename("$directory/bundle", $bundle) or die "could not move the bundle back: $!";
	like(back_up(1), qr/^1 .*beyond the retention have expired/s, 'an intact one does, although the job fails');
	is_deeply([ grep { /F$/ } backups(1) ], [ $full[-1] ], 'it alone stays');
	configure_backups(%options, 'repo1-retention-full' => 1);
	like(back_up(1), qr/^0 /, 'a full backup');
	is(backup_findings(1), '', 'it ends the finding of the failure');
	return;
}

# Only the check finds the second repository's disk full.
sub filling
{
	$cluster->make_disk(2, undef, abs_path("$directory/repo2"));
	$cluster->disk(2, no_room => 1);
	{
		local %ENV = (%ENV, %{ $cluster->{environment}{2} });

		like(check_repository(), qr/^0 .*repository 2 is nearly full/s, 'the check measures each repository');
	}
	is(backup_findings(1), 'repository_filling', 'health shows it');
	check_repository();
	is(backup_findings(1), '', 'with room, the next check ends the finding');
	return;
}
