# Copyright (c) 2026, pgraft contributors

# Roles of members: never the primary, no readers, another site.  Each shows as a tag, and
# counts in a failover, a switchover, and for commits.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 3, operator => 1, switchover => 2);
$cluster->form;
is($cluster->wait_primary, 1, 'server 1 is the first primary');
$cluster->query(1, 'CREATE TABLE t (i int)');
never_primary_without_readers();
nobody_by_itself();
sites();
done_testing();

# Server 3 would be preferred: it has the higher priority.
sub never_primary_without_readers
{
	set_on(3, 'pgraft.failover_priority' => 5, 'pgraft.primary_candidate' => 'off', 'pgraft.readers' => 'off');
	wait_tags(1, '||nofailover,noloadbalance');
	wait_standbys(1, 'ANY 1 ("node2")', 'no commit waits for a member that is never to be the primary, while there are others');

	$cluster->wait_codes(3, '/replica' => 503, '/read-only' => 503, '/health' => 200, '/health?tag_nofailover=true' => 200);
	$cluster->wait_codes(2, '/replica' => 200);
	is($cluster->metric(3, 'patroni_failover_priority'), 0, 'a member that is never the primary has patroni_failover_priority 0');
	my %tags = map { $_->{name} => $_->{tags} } @{ $cluster->json_of(1, '/cluster')->{members} };
	is_deeply(\%tags, { node1 => undef, node2 => undef, node3 => { nofailover => JSON::PP::true, noloadbalance => JSON::PP::true } },
		'/cluster on another member shows the tags');
	is_deeply($cluster->json_of(3, '/patroni')->{tags}, $tags{node3}, '/patroni shows the tags of its member');
	my $ports = sub { return join(',', map { $cluster->node($_)->port } @_) };
	for ([ 'standby', 1, 2 ], [ 'any', 1, 2 ], [ 'read-write', 1, 2, 3 ])
	{
		my ($mode, @ids) = @$_;

		like($cluster->query(1, "SELECT pgraft_connection_string('$mode')"), qr/ port=@{[ $ports->(@ids) ]} /, "the connection string \"$mode\" has servers @ids");
	}

	my ($ok, undef, $error) = $cluster->try_query(1, 'SELECT pgraft_switchover(3)');
	like($error, qr/never become the primary \(pgraft\.primary_candidate is off there\)/,
		'a switchover to a member that is never the primary is refused with the reason');
	like(list(1), qr/^\| Member .*\| +Tags +\|\n(.*\n)+\| node3 .*\| nofailover, noloadbalance \|$/m, 'pgraftctl list shows the tags');
	$cluster->kill9(1);
	is($cluster->wait_primary(not => 1), 2, 'server 2 becomes the primary, although server 3 has a higher priority');
	$cluster->start_node(1);
	$cluster->follows_or_rewound(1);
	return;
}

# Then a failover waits for an operator, and loses nothing.
sub nobody_by_itself
{
	set_on(1, 'pgraft.primary_candidate' => 'off');
	wait_tags(2, 'nofailover||nofailover,noloadbalance');
	$cluster->wait_until('pgraft_health warns',
		sub { ($cluster->ask(2, q{SELECT status || ' ' || detail FROM pgraft_health WHERE check_name = 'fault tolerance'}) // '') =~ /^warning No other member becomes the primary automatically/ });
	wait_standbys(2, 'ANY 1 ("node1", "node3")', 'commits wait for such members if there are no others');
	$cluster->query(2, 'INSERT INTO t SELECT generate_series(1, 1000)');
	my $epoch = $cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha');
	$cluster->kill9(2);

	# until then the reports are those of the last failover
	$cluster->wait_until('the next epoch begins', sub { ($cluster->ask(1, 'SELECT epoch FROM pg_stat_pgraft_ha') || 0) > $epoch });
	$cluster->wait_until('both have reported',
		sub { ($cluster->ask(1, 'SELECT count(*) FROM pgraft_ha_member_list() WHERE reported') // 0) == 2 });
	is($cluster->query(1, 'SELECT phase, primary_id FROM pg_stat_pgraft_ha'), 'sealing|',
		'no member that is excluded from failover becomes the primary automatically');
	my ($command, $id);
	$cluster->wait_until('the hint has a command', sub {
		($command, $id) = $cluster->query(1, q{SELECT hint FROM pgraft_health WHERE check_name = 'primary'})
		  =~ /switched off.*"(pgraftctl failover (\d) --allow-data-loss -D \S+)"/;
		return $command;
	});
	my ($out, $err) = run_command([ split(/ /, $command), '--yes' ]);
	is($cluster->wait_primary(not => 2), $id, 'the command in the hint promotes an excluded member') or diag($out, $err);
	is($cluster->query($id, 'SELECT count(*) FROM t'), 1000, 'the manually promoted member has all rows');
	$cluster->start_node(2);
	set_on($_, 'pgraft.primary_candidate' => 'on', 'pgraft.readers' => 'on') for 1, 3;
	$cluster->wait_stable(repair => 1);
	wait_tags(1, '||');
	return;
}

# Servers 1 and 2 are in the east.  Server 3, with its higher priority, is in the west.
sub sites
{
	my %site = (1 => 'east', 2 => 'east', 3 => 'west');

	set_on($_, 'pgraft.site' => $site{$_}, 'pgraft.synchronous_site' => 'other') for 1 .. 3;
	$cluster->query(1, 'SELECT pgraft_switchover(1)') if $cluster->wait_primary != 1;
	wait_standbys(1, 'ANY 1 ("node3")', 'commits wait for the other site');
	set_on($_, 'pgraft.synchronous_site' => 'same') for 1 .. 3;
	wait_standbys(1, 'ANY 1 ("node2")', 'commits wait for the same site');
	wait_tags(1, 'site=east|site=east|nofailover,nosync,site=west');
	$cluster->wait_codes(3, '/replica?tag_site=west' => 200, '/replica?tag_site=east' => 503, '/async' => 200);
	$cluster->kill9(1);
	is($cluster->wait_primary(not => 1), 2, 'a member of the same site becomes the primary');
	$cluster->start_node(1);
	$cluster->follows_or_rewound(1);
	is($cluster->query(1, 'SELECT pgraft_switchover(3)'), 3, 'an operator can switch over to the other site');
	wait_tags(3, 'nofailover,nosync,site=east|nofailover,nosync,site=east|site=west');
	return;
}

sub set_on
{
	my ($id, %settings) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', "$_ = '$settings{$_}'\n") for keys %settings;
	$cluster->node($id)->reload;
	return;
}

# Of servers 1 to 3, as that server sees them.
sub wait_tags
{
	my ($at, $tags) = @_;

	$cluster->wait_until("the tags are $tags",
		sub { ($cluster->ask($at, q{SELECT string_agg(coalesce(tags, ''), '|' ORDER BY node_id) FROM pgraft_ha_members()}) // '') eq $tags });
	return;
}

sub wait_standbys
{
	my ($id, $names, $what) = @_;

	$cluster->wait_ok($what, sub { ($cluster->ask($id, 'SHOW synchronous_standby_names') // '') eq $names });
	$cluster->wait_until('the change of the sync set has ended', sub { $cluster->ask($id, 'SELECT count(*) FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL') });
	return;
}

sub list
{
	my ($id) = @_;
	my ($out, $err) = run_command([ 'pgraftctl', 'list', '-h', $cluster->node($id)->host, '-p', $cluster->node($id)->port ]);

	return $out . $err;
}
