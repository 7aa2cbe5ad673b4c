# Copyright (c) 2026, pgraft contributors

# Three members of a real old release stop with different ends of their logs.  This release opens them with all rows
# and keys and with equal hashes, also if one member is missing and returns later.  "make test-older" runs this.

use strict;
use warnings FATAL => 'all';

use List::Util qw(uniq);
use PgraftCtl;
use PgraftOldCluster;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

use constant MINIMUM_FORMAT => 8;
use constant CONTENTS => q{
	SELECT count(*), md5(string_agg(part || n, ' ' ORDER BY part, n)) FROM t
	UNION ALL SELECT count(*), md5(string_agg(concat_ws(' ', key, value, mod_revision), ' ' ORDER BY key)) FROM pgraft_kv_list('old/')};

plan(skip_all => 'this test needs builds of older releases') if !$ENV{PGRAFT_OLDER};

my %missing = ('all members' => 0, 'the primary is missing' => 1, 'the newer standby is missing' => 2);
for my $release (grep { $_->{sql_version} =~ /^1\.[035]$/ } PgraftRelease::all())
{
	my $programs = PgraftRelease::install($release);

	for my $case (sort keys %missing)
	{
		subtest "release $release->{sql_version}, $case" => sub {
			set_up("$release->{name}_$missing{$case}");
			my $contents = do { local $ENV{PATH} = "$programs:$ENV{PATH}"; run_old_release() };

			open_cluster($contents, $missing{$case});
			$cluster->shut_down;
		};
	}
}
done_testing();

sub write_part
{
	my ($part) = @_;

	$cluster->query(1, "INSERT INTO t SELECT '$part', generate_series(1, 1000)");
	$cluster->query(1, "SELECT pgraft_kv_put('old/$part/' || n, n::text) FROM generate_series(1, 20) n");
	return;
}

sub log_end { my ($id) = @_; return $cluster->query($id, 'SELECT last_index FROM pg_stat_pgraft'); }

# Leaves member 3 behind, gives member 2 a snapshot, and member 1 an uncommitted entry.  Returns what was acknowledged.
sub run_old_release
{
	my %end;

	PgraftOldCluster::form('');
	$cluster->query(1, 'CREATE TABLE t (part text, n int)');
	write_part('first');
	PgraftOldCluster::switch_over(@$_) for [ 1, 2 ], [ 2, 1 ];
	$cluster->let_primary_lead;
	$cluster->query(2, 'SELECT pgraft_snapshot()');
	$end{3} = log_end(3);
	$cluster->stop(3);

	write_part('second');
	my $contents = $cluster->query(1, CONTENTS);
	$end{2} = log_end(2);
	$cluster->stop(2);

	my ($is_committed) = $cluster->try_query(1, q{SET statement_timeout = 500; SELECT pgraft_kv_put('uncommitted', '')});
	ok(!$is_committed, 'a key is not committed without a majority');
	is($cluster->query(1, q{SELECT last_index > commit_index FROM pg_stat_pgraft}), 't', 'the log of the primary has an uncommitted end');
	$end{1} = log_end(1);
	$cluster->stop(1);
	is(scalar uniq(values %end), 3, 'the logs have different ends');
	return $contents;
}

sub open_cluster
{
	my ($contents, $missing) = @_;
	my @present = grep { $_ != $missing } 1 .. 3;

	$cluster->start(@present);
	my $primary = $cluster->wait_stable(standbys => \@present, repair => 1);
	check_members('before the update', $contents, @present);
	$cluster->query($primary, q{CREATE TABLE later AS SELECT 'row' AS value});
	$cluster->query($primary, 'ALTER EXTENSION pgraft UPDATE');
	cmp_ok($cluster->query($primary, 'SELECT min(cluster_level) FROM pgraft_releases()'), '>=', MINIMUM_FORMAT, 'the cluster has the minimum format');
	cmp_ok($cluster->query($primary, q{SELECT pgraft_lock('lock', 'holder', '1 hour')}), '>', 0, 'a lock is granted');

	$cluster->start($missing) if $missing;
	$primary = $cluster->wait_stable(repair => 1);
	$cluster->eventually_is($primary, 'SELECT count(*) FROM pgraft_releases() WHERE level = cluster_level', 3, 'the three members reach the newest format');
	check_members('in the end', $contents, 1 .. 3);
	is($cluster->query($_, q{SELECT value, pgraft_kv_get('lock') FROM later}), 'row|holder', "member $_ has the new row and the lock") for 1 .. 3;
	is($cluster->query($primary, q{SELECT pgraft_lock('lock', 'other')}), '', 'the lock is refused to another holder');
	return;
}

sub check_members
{
	my ($when, $contents, @ids) = @_;

	$cluster->wait_ok("$when, the members have equal hashes", sub { $cluster->wait_converged(@ids) });
	is($cluster->query($_, CONTENTS), $contents, "$when, member $_ has all rows and keys") for @ids;
	return;
}
