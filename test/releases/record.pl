# Copyright (c) 2026, pgraft contributors

# Runs a release, and writes what later libraries are tested against.  scripts/record-release calls this.

use strict;
use warnings FATAL => 'all';

use File::Find ();
use PgraftCtl;
use PgraftInterface;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

my ($release) = grep { $_->{name} eq $ENV{PGRAFT_RECORD} } PgraftRelease::all();
my ($source, $record) = map { "$ENV{PGRAFT_RECORD_IN}/$_" } qw(source record);
my $is_supported = grep { $_->{name} eq $release->{name} } PgraftRelease::supported();

$ENV{PATH} = PgraftRelease::install($release) . ":$ENV{PATH}";
PgraftInterface::form_cluster();
$cluster->expect_failovers(switchover => 4);
record_interface() if $is_supported;
record_member();
record_sql_tests() if $is_supported;
done_testing();

sub record_sql_tests
{
	system_or_bail('cp', '-R', "$source/sql", $record);
	system_or_bail('cp', "$source/test/regress.conf", "$record/sql");
	append_to_file("$record/sql/$_->[0].out", $_->[1]) for PgraftRelease::run_sql_tests($release, "$record/sql");
	return;
}

sub record_interface
{
	my $mentions = join("\n", PgraftInterface::commands_in_help(), slurp_file("$source/README.md"), '');

	File::Find::find(sub { $mentions .= slurp_file($_) if /\.md$/ }, "$source/docs") if -d "$source/docs";
	my @lines = PgraftInterface::of_cluster($mentions);
	push @lines, PgraftInterface::of_header(slurp_file("$source/include/pgraft/raft.h"));
	append_to_file("$record/interface.txt", join('', map { "$_\n" } @lines));
	return;
}

# The snapshot and the log behind it each get keys, entries and switchovers.  In the end the member is alone,
# so that a test can start it without the other one.
sub record_member
{
	$cluster->query(1, "ALTER SYSTEM SET $_") for 'pgraft.failover_priority = 70', 'pgraft.snapshot_interval = 5000';
	for my $part (qw(snapshot log))
	{
		$cluster->query(1, qq{SELECT pgraft_kv_put('$part/' || n % 5, repeat(U&'\\00E4', n * n)) FROM generate_series(0, 19) n});
		$cluster->query(1, qq{SELECT pgraft_kv_delete('$part/1'), pgraft_kv_cas('$part/new', 0, ''), pgraft_log_append('$part')});
		switch_over($_, 3 - $_) for 1, 2;
		$cluster->query(1, 'SELECT pgraft_snapshot()') if $part eq 'snapshot';
	}
	succeeds([ 'remove', 2, '--yes', '-d', $cluster->connection(1) ], qr/./, 'remove');
	$cluster->wait_until('the document has one member', sub { $cluster->ask(1, q{SELECT 1 FROM pg_stat_pgraft_ha_members HAVING count(*) = 1}) });
	$cluster->wait_until('commits wait for nobody', sub { $cluster->ask(1, q{SELECT 1 FROM pg_stat_pgraft_ha WHERE sync_members = '{1}' AND next_sync_members IS NULL}) });
	$cluster->query(1, 'SELECT pgraft_pause()');
	$cluster->query(1, 'SELECT pg_reload_conf()');
	$cluster->wait_until('the settings apply', sub { $cluster->ask(1, q{SELECT 1 WHERE current_setting('pgraft.failover_priority') = '70'}) });
	append_to_file("$record/member.txt", $cluster->query(1, PgraftRelease::MEMBER_STATE) . "\n");
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	pack_member();
	return;
}

sub switch_over
{
	my ($from, $to) = @_;

	succeeds([ 'switchover', $to, '--yes', '-d', $cluster->connection($from) ], qr/primary/, "switchover to $to");
	$cluster->wait_stable(primary => $to, standbys => [$from]);
	return;
}

# PostgreSQL's own files belong to one major version, so they stay behind, but for pgraft's lines of
# postgresql.conf.  Paths become "@DIRECTORY@".
sub pack_member
{
	my $copy = "$directory/member";

	system_or_bail('mkdir', '-p', "$copy/data/pg_wal");
	system_or_bail('cp', '-R', '--sparse=always', "$data{1}.pgraft", "$copy/data.pgraft");
	system_or_bail('cp', glob("$data{1}/pgraft.*"), "$data{1}/postgresql.auto.conf", "$copy/data");
	system_or_bail('cp', glob("$data{1}/pg_wal/*.history"), "$copy/data/pg_wal");
	append_to_file("$copy/settings.conf", join('', slurp_file("$data{1}/postgresql.conf") =~ /^pgraft\..*\n/mg));
	system_or_bail('sed', '-i', "s|$directory|\@DIRECTORY\@|g; s|$sockets|\@DIRECTORY\@|g", grep { -f && -T } glob("$copy/*/*"));
	system_or_bail('tar', '-czSf', "$record/member.tar.gz", '--owner=0', '--group=0', '--numeric-owner', '-C', $copy, 'data', 'data.pgraft', 'settings.conf');
	return;
}
