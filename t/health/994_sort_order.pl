# Copyright (c) 2026, pgraft contributors

# A standby that would misread indexes is unfit: it has another version of a collation that is in use, or
# another signedness of char.  If it is promoted anyway, health asks for a REINDEX.  Members that are alike
# stay fit, and the operating system can be upgraded one member at a time.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

use constant NAMED => q{SELECT coalesce(string_agg(node_id::text, ',' ORDER BY node_id), '') FROM pgraft_health_findings() WHERE code = };
use constant DEFECTIVE => NAMED . q{'database_unusable'};
use constant REINDEX => NAMED . q{'reindex'};
use constant CAUSES => q{SELECT string_agg(detail, ' ') FROM pgraft_health_findings() WHERE code = 'database_unusable'};
use constant LOCALE => 'xx_XX.utf8';

plan(skip_all => 'the locale C.utf8 is not installed') if !-d '/usr/lib/locale/C.utf8';

# PostgreSQL records no version for a locale whose name begins with "C."
local $ENV{LOCPATH} = PostgreSQL::Test::Utils::tempdir();
chmod(0755, $ENV{LOCPATH}) or die "could not change the mode: $!";
system_or_bail('cp', '-R', '/usr/lib/locale/C.utf8', "$ENV{LOCPATH}/" . LOCALE);

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 512MB\npgraft.developer_level = 8\n");
my %preload = (LD_PRELOAD => $cluster->built('preload/pgraft_small_disk.so'));
my $primary = 1;

$cluster->{environment}{2} = { %preload, PGRAFT_LIBC => '2.99' };
$cluster->expect_failovers(switchover => 8, crash => 1);
$cluster->form;
$cluster->wait_stable(primary => 1);

my $major = int($cluster->query(1, 'SHOW server_version_num') / 10000);

older_members();
used_collations();
icu() if $cluster->query(1, q{SELECT count(*) FROM pg_collation WHERE collname = 'und-x-icu'});
upgrade_system();
signedness() if $major < 18 && $cluster->query(1, q{SELECT count(*) FROM pg_available_extensions WHERE name = 'pg_trgm'});
done_testing();

# Runs a command on the primary, and makes all members check everything once they have replayed it.
sub change
{
	my ($command) = @_;

	$cluster->query($primary, $command);
	$cluster->wait_stable(primary => $primary);
	$cluster->node($_)->reload for 1 .. 3;
	return;
}

sub defective_are
{
	my ($ids, $name) = @_;

	return $cluster->eventually_is($primary, DEFECTIVE, $ids, $name);
}

sub is_refused
{
	my ($id, $name) = @_;

	like(($cluster->try_query($primary, "SELECT pgraft_switchover($id)"))[2], qr/unfit/, $name) or die "member $id is promoted";
	return;
}

sub switch_to
{
	my ($id, $allow_unfit) = @_;

	$cluster->query($id, 'SET pgraft.allow_unfit = ' . ($allow_unfit ? 'on' : 'off') . "; SELECT pgraft_switchover($id)");
	$primary = $cluster->wait_stable(primary => $id, repair => 1);
	return;
}

# Restarts a standby as if its machine had changed.
sub restart_with
{
	my ($id, %environment) = @_;

	$cluster->stop($id, 'fast');
	$cluster->{environment}{$id} = { %preload, %environment };
	$cluster->start_node($id);
	$cluster->wait_stable(primary => $primary);
	return;
}

sub remove_reindex_file
{
	unlink($cluster->node($primary)->data_dir . '.pgraft/reindex') or die "could not remove the file: $!";
	$cluster->eventually_is($primary, REINDEX, '', 'the request for a REINDEX ends with its file');
	return;
}

# Members of release 1.6 do not report an outdated version, so the others would be unfit if they did.
sub older_members
{
	change(q{CREATE DATABASE shop TEMPLATE template0 ENCODING UTF8 COLLATION_VERSION '1' LOCALE '} . LOCALE . q{'});
	switch_to(3);
	is($cluster->query(3, DEFECTIVE), '', 'an outdated version is no defect while a member has release 1.6');
	$cluster->node($_)->adjust_conf('postgresql.conf', 'pgraft.developer_level', undef) for 1 .. 3;
	restart_with(1);
	restart_with(2, PGRAFT_LIBC => '2.99');
	switch_to(1);
	restart_with(3);
	defective_are('1,2,3', 'all members report it once the last one is upgraded');

	# If the format rose before the new primary's first check, that check has found a defect which its predecessor
	# could not report, and rightly asks for a REINDEX.
	unlink($cluster->node($primary)->data_dir . '.pgraft/reindex');
	is_refused(2, 'a member that differs from both the catalog and the primary is unfit');
	change('DROP DATABASE shop');
	defective_are('', 'databases with the collation C have no defect');
	return;
}

sub used_collations
{
	change(q{CREATE DATABASE shop TEMPLATE template0 ENCODING UTF8 LOCALE '} . LOCALE . q{'});
	is_refused(2, "a switchover to a member with another version of a database's collation is refused");
	defective_are('2', 'only the member with another C library has a defect');
	like($cluster->query(2, CAUSES), qr/default collation has version 2\.99 here, but 2\.\d+ in the catalog/, 'the member names both versions');
	change('DROP DATABASE shop');
	change(q{CREATE COLLATION mine (locale = '} . LOCALE . q{')});
	defective_are('', 'a collation that nothing uses is no defect');
	change('CREATE TABLE names (name text); CREATE INDEX sorted ON names (name COLLATE mine)');
	defective_are('2', 'the collation of an index counts');
	change('DROP INDEX sorted');
	defective_are('', 'the member is fit again without that index');
	return;
}

# All members have the same ICU, so the catalog gets another version.
sub icu
{
	change(q{CREATE DATABASE shop TEMPLATE template0 ENCODING UTF8 LOCALE 'C' LOCALE_PROVIDER icu ICU_LOCALE 'en' COLLATION_VERSION '1'});
	defective_are('1,2,3', 'the version of ICU counts for a database');
	switch_to(3);
	switch_to(1);
	is($cluster->query(1, REINDEX), '', 'members that differ alike from the catalog switch over, and need no new REINDEX');
	change('ALTER DATABASE shop REFRESH COLLATION VERSION');
	defective_are('', 'the defect ends when the version of the database is refreshed');

	# PostgreSQL records no dependencies on "unicode"
	for my $collation ('und-x-icu', $major >= 16 ? 'unicode' : ())
	{
		$cluster->node(1)->safe_psql('shop', qq{UPDATE pg_collation SET collversion = '1' WHERE collname = '$collation';
			CREATE TABLE towns (name text COLLATE "$collation")});
		change('SELECT');
		defective_are('1,2,3', "the version of \"$collation\" counts for a column");
		$cluster->node(1)->safe_psql('shop', 'DROP TABLE towns');
		defective_are('', "the version of \"$collation\" is no defect without that column");
	}
	change('DROP DATABASE shop');
	return;
}

# Follows the manual.  Member 2 has the new system already.
sub upgrade_system
{
	change('CREATE TABLE users (name text COLLATE mine PRIMARY KEY)');
	restart_with(3, PGRAFT_LIBC => '2.99');
	defective_are('2,3', 'the upgraded standbys are unfit');
	is_refused(3, 'a switchover to an upgraded standby is refused');
	switch_to(3, 'allow unfit');
	$cluster->eventually_is(3, REINDEX, '3', 'the upgraded primary asks for a REINDEX');
	$cluster->query(3, 'REINDEX TABLE users; ALTER COLLATION mine REFRESH VERSION');
	remove_reindex_file();
	defective_are('1', 'after the REINDEX only the member with the old system is unfit');
	restart_with(1, PGRAFT_LIBC => '2.99');
	defective_are('', 'all members are fit after the upgrade');
	switch_to(1);
	return;
}

sub signedness
{
	restart_with($_, PGRAFT_LIBC => '2.99', PGRAFT_OTHER_CHAR => 1) for 2, 3;
	switch_to(2);
	switch_to(1);
	is($cluster->query(1, REINDEX), '', 'another signedness of char does not matter without an index of pg_trgm');
	change('CREATE EXTENSION pg_trgm; CREATE TABLE words (word text); CREATE INDEX grams ON words USING gin (word gin_trgm_ops)');
	is_refused(3, 'a switchover to a member with another signedness of char is refused');
	defective_are('2,3', 'another signedness of char is a defect for a GIN index of pg_trgm');
	change('DROP INDEX grams');
	defective_are('', 'the members are fit without that index');
	change('CREATE INDEX ON words USING gist (word gist_trgm_ops)');
	defective_are('2,3', 'another signedness of char is a defect for a GiST index of pg_trgm');

	$cluster->kill9(1);
	$cluster->wait_until('an unfit member is promoted', sub { ($primary) = grep { ($cluster->ask($_, 'SELECT pg_is_in_recovery()') // '') eq 'f' } 2, 3; $primary });
	$cluster->eventually_is($primary, REINDEX, $primary, 'a failover promotes an unfit member if there is no other, and that asks for a REINDEX');
	$cluster->node($_)->reload for 2, 3;
	like($cluster->query($primary, CAUSES), qr/another signedness of char/, 'the new primary keeps its defect');
	$cluster->query($primary, 'REINDEX TABLE words');
	remove_reindex_file();
	defective_are('', 'the defect ends with the REINDEX');
	$cluster->start_node(1);
	$cluster->wait_stable(primary => $primary, repair => 1);
	defective_are('1', 'after the REINDEX the old primary is the unfit one');
	return;
}
