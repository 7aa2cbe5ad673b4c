# Copyright (c) 2026, pgraft contributors

# A supervised cluster of the last release is upgraded member by member.  While the releases are mixed, each
# repairs its member in its turn.
# The "reinit" of each release copies an older primary to a newer standby, and the other way round.
#
# "make test-older" runs this test with the real programs of the last release.  Without it, the older
# members are of this release, but read only the minimum format version.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftRelease;
use PgraftRepairs;
use PostgreSQL::Test::Utils;
use Test::More;

use constant OLDER_FORMAT => "pgraft.developer_level = 8\n";

my $path = $ENV{PATH};
my $old_path = $ENV{PGRAFT_OLDER} ? PgraftRelease::install((PgraftRelease::supported())[0]) . ":$path" : $path;
my %paths = ('this release' => $path, $ENV{PGRAFT_OLDER} ? ('the older release' => $old_path) : ());

set_up('mixed');
$cluster->expect_failovers(switchover => 1);
{
	local $ENV{PATH} = $old_path;
	system_or_bail('initdb', '-N', '-k', '-A', 'trust', '--wal-segsize', 4, '-D', $data{1});
	append_to_file("$data{1}/postgresql.conf", PgraftRepairs::SETTINGS . ($ENV{PGRAFT_OLDER} ? '' : OLDER_FORMAT));
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
	succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user" ], qr/Member $_/, "join of member $_") for 2, 3;
}
$cluster->query(1, 'CREATE TABLE t AS SELECT 1 AS n');

upgrade(3);
$cluster->eventually_is(3, 'SELECT count(DISTINCT (release, level)) FROM pgraft_releases()', 2, 'the members run different releases');
repair(1, 3, $path);
like($cluster->node(3)->log_content . $cluster->said(3), qr/a member may stop for its repair/,
	'this release gets its turn from an older primary');
reinit(1, 3, $_, 'a newer standby of an older primary') for sort keys %paths;
$cluster->query(3, 'SELECT pgraft_switchover(3)');
$cluster->wait_stable(primary => 3);
repair(3, 2, $old_path);
like($cluster->said(2), qr/Cloning/, 'the older release repairs from a newer primary');
reinit(3, 2, $_, 'an older standby of a newer primary') for sort keys %paths;
reinit(3, 1, 'this release', 'an older standby without a supervisor') if $ENV{PGRAFT_OLDER};

upgrade($_) for 1, 2;
$cluster->wait_until('the format version rises', sub { $cluster->query(1, 'SELECT max(cluster_level) FROM pgraft_releases()') > 8 });
repair(3, 1, $path);
like($cluster->said(3), qr/a member may stop for its repair \(member 1\)/, 'after the upgrade a repair gets its turn');
reinit(3, 2, $_, 'an upgraded standby with the older SQL objects') for $ENV{PGRAFT_OLDER} ? sort keys %paths : ();
is($cluster->query($_, 'SELECT count(*) FROM t'), 4, "member $_ has each row") for 1 .. 3;
done_testing();

# Restarts a member with this release.
sub upgrade
{
	my ($id) = @_;
	my $node = $cluster->node($id);

	$cluster->kill_run($id);
	$node->stop;
	$node->adjust_conf('postgresql.conf', 'pgraft.developer_level', undef);
	$node->start;
	$cluster->wait_stable;
	return;
}

# Tests that the pgraftctl of a release gives a standby a new copy.
sub reinit
{
	my ($primary, $id, $release, $what) = @_;
	my $marker = "$data{$id}/base/old_copy";
	local $ENV{PATH} = $paths{$release};

	append_to_file($marker, '');
	succeeds([ 'reinit', '--yes', '-h', $sockets, '-p', $port{$primary}, $id ], qr/has a new copy/, "reinit by $release of $what");
	ok(!-e $marker, "reinit by $release replaces the data of $what");
	$cluster->wait_stable(primary => $primary);
	return;
}

# Lets a supervisor from that PATH repair a standby.
sub repair
{
	my ($primary, $id, $programs) = @_;

	outrun($primary, $id);
	$cluster->query($primary, "INSERT INTO t VALUES ($id)");
	$cluster->start_run($id, PATH => $programs);
	$cluster->wait_stable(primary => $primary);
	return;
}
