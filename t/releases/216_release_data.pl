# Copyright (c) 2026, pgraft contributors

# The stored files of a member of each release open whole: identity, log, snapshot, local state and
# settings.  The member becomes the primary again, and works with the SQL objects of that release.

use strict;
use warnings FATAL => 'all';

use PgraftFixture;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

my ($cluster, $node, $name);

for my $release (PgraftRelease::all())
{
	$name = $release->{name};
	$cluster = PgraftFixture::restore($release, 'member');
	$node = $cluster->node(1);
	my $recorded = $cluster->{recorded};

	check_state('as it was stored', $recorded);
	check_old_objects();

	# this snapshot has the present format
	$cluster->query(1, 'SELECT pgraft_snapshot()');
	$node->stop;
	check_state('from a new snapshot', $recorded =~ s/^entry .*\n//mgr);
	is(join("\n", grep { /damaged|skipped log entry|newer release|terminated by signal/ } split /\n/, slurp_file($node->logfile)), '',
		"$name: the server log has no complaint about a file");

	$cluster->query(1, 'ALTER EXTENSION pgraft UPDATE');
	$cluster->eventually_is(1, 'SELECT level = cluster_level FROM pgraft_releases()', 't', "$name: the member reaches the newest format");
	$cluster->eventually_is(1, q{SELECT string_agg(code, ' ') FROM pgraft_health WHERE status = 'critical'}, '',
		"$name: the member is healthy after the update");
	command_like([ 'pgraftctl', 'list', '-d', $node->connstr('postgres') ], qr/node1/, "$name: pgraftctl list works after the update");
	$node->stop;
}
done_testing();

sub check_state
{
	my ($how, $recorded) = @_;

	$cluster->start;
	$cluster->wait_until('the member is the primary', sub {
		die "$name: " . $cluster->failure(1) if ($cluster->ask(1, 'SELECT pgraft_get_worker_state()') // '') eq 'failed';
		return ($cluster->ask(1, 'SELECT pgraft_is_primary()') // '') eq 't';
	});
	is(join("\n", PgraftRelease::missing($recorded, $cluster->query(1, PgraftRelease::MEMBER_STATE))), '', "$name: the state is whole, $how");
	return;
}

# t/releases/782 calls the other objects, on a member without a past.
sub check_old_objects
{
	my $readers = q{
		SELECT viewname FROM pg_views WHERE schemaname = 'public'
		UNION ALL SELECT proname || '()' FROM pg_proc WHERE proname LIKE 'pgraft\_%' AND pronargs = pronargdefaults AND proparallel <> 'u'};

	is(join('', map { ($cluster->try_query(1, "SELECT t::text FROM $_ t"))[2] } split /\n/, $cluster->query(1, $readers)), '',
		"$name: each view and each function that only reads answers in HA mode");
	is($cluster->query(1, q{SELECT concat_ws(' ', name, role, state, priority) FROM pg_stat_pgraft_ha_members}), 'node1 primary steady 70',
		"$name: the columns have their values");
	return;
}
