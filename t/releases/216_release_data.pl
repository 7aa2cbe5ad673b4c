# Copyright (c) 2026, pgraft contributors

# The stored files of a member of each release open whole: identity, log, snapshot, local state and
# settings.  The member becomes the primary again, and works with the SQL objects of that release.

use strict;
use warnings FATAL => 'all';

use PgraftChecksum qw(crc32c);
use PgraftCluster;
use PgraftInit;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

my ($cluster, $node, $name);

for my $release (PgraftRelease::all())
{
	my $recorded = slurp_file("$release->{directory}/member.txt");

	$name = $release->{name};
	restore($release, $recorded);
	check_state('as it was stored', $recorded);
	check_old_objects();

	# this snapshot has the present format
	$cluster->query(1, 'SELECT pgraft_snapshot()');
	$node->stop;
	check_state('from a new snapshot', $recorded =~ s/^entry .*\n//mgr);
	is(join("\n", grep { /damaged|skipped log entry|newer release|terminated by signal/ } split /\n/, slurp_file($node->logfile)), '',
		"$name: the server log has no complaint about a file");

	$cluster->query(1, 'ALTER EXTENSION pgraft UPDATE');
	$cluster->eventually_is(1, q{SELECT string_agg(code, ' ') FROM pgraft_health WHERE status = 'critical'}, '',
		"$name: the member is healthy after the update");
	command_like([ 'pgraftctl', 'list', '-d', $node->connstr('postgres') ], qr/node1/, "$name: pgraftctl list works after the update");
	$node->stop;
}
done_testing();

# Puts pgraft's files around a new database, which gets the system identifier and the timeline of the old one.
sub restore
{
	my ($release, $recorded) = @_;
	my $unpacked = PostgreSQL::Test::Utils::tempdir();

	$cluster = PgraftCluster->new(nodes => 1, name => "member_${name}_");
	$node = $cluster->node(1);
	my $data = $node->data_dir;
	my ($timeline, $fork) = ($recorded =~ /^epoch .* (\d+) 0\/(\w+) [\d.]+ \d+$/mg)[ -2, -1 ];

	PgraftInit::identify($data, $recorded =~ /^system (\d+)$/m);
	system_or_bail('pg_resetwal', '-l', sprintf('%08X%016X', $timeline, (hex($fork) >> 24) + 2), $data);
	$node->append_conf('postgresql.conf', "wal_level = replica\nmax_wal_senders = 10\nfsync = on\n");
	$node->start;
	$node->safe_psql('postgres', "CREATE EXTENSION pgraft VERSION '$release->{sql_version}'");
	$node->stop;

	system_or_bail('tar', '-xzf', "$release->{directory}/member.tar.gz", '-C', $unpacked);
	system_or_bail('sed', '-i', "s|\@DIRECTORY\@|$unpacked|g", grep { -f && -T } glob("$unpacked/*/*"));

	# with its old ports on record, the member would take itself for a copy
	system_or_bail('rm', '-rf', "$data.pgraft", "$unpacked/data/pgraft.places", "$unpacked/data.pgraft/places");
	system_or_bail('cp', '-R', "$unpacked/data/.", $data);
	system_or_bail('mv', "$unpacked/data.pgraft", "$data.pgraft");
	chmod(0700, $data, "$data.pgraft");
	claim("$data.pgraft");
	$node->append_conf('postgresql.conf', slurp_file("$unpacked/settings.conf")) if -e "$unpacked/settings.conf";
	$node->append_conf('postgresql.conf', <<"CONF");
include = 'pgraft.conf'
listen_addresses = ''
port = @{[ $node->port ]}
unix_socket_directories = '@{[ $node->host ]}'
pgraft.postgres_address = '@{[ $node->host ]}'
pgraft.port = @{[ $cluster->port(1) ]}
pgraft.http_port = 0
include_if_exists = 'pgraft.auto.conf'
CONF
	return;
}

# An upgrade leaves the consensus directory in its place.  So its identity gets the inode of the unpacked
# directory, and no birth time (src/storage/identity.c).
sub claim
{
	my ($directory) = @_;
	my $identity = slurp_file("$directory/identity");

	substr($identity, 48, 8) = pack('Q<', (stat $directory)[1]);
	substr($identity, 120, 8) = pack('Q<', 0);
	substr($identity, 252, 4) = pack('L<', crc32c(substr($identity, 0, 252)));
	unlink("$directory/identity");
	append_to_file("$directory/identity", $identity);
	return;
}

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

# The SQL tests of the release (t/releases/217) do not run in HA mode.
sub check_old_objects
{
	my @at_member = ('-d', $node->connstr('postgres'));
	my $readers = q{
		SELECT viewname FROM pg_views WHERE schemaname = 'public'
		UNION ALL SELECT proname || '()' FROM pg_proc WHERE proname LIKE 'pgraft\_%' AND pronargs = pronargdefaults AND proparallel <> 'u'};

	is(join('', map { ($cluster->try_query(1, "SELECT t::text FROM $_ t"))[2] } split /\n/, $cluster->query(1, $readers)), '',
		"$name: each view and each function that only reads answers in HA mode");
	is($cluster->query(1, q{SELECT concat_ws(' ', name, role, state, priority) FROM pg_stat_pgraft_ha_members}), 'node1 primary steady 70',
		"$name: the columns have their values");
	command_like([ 'pgraftctl', $_, @at_member ], qr/node1/, "$name: pgraftctl $_ works with the old objects") for qw(status members history);
	return if $name ne '2d40b9f';
	command_fails_like([ 'pgraftctl', @$_, @at_member ], qr/hint: This command needs newer SQL objects.*"ALTER EXTENSION pgraft UPDATE".*"postgres"/,
		"$name: pgraftctl @$_ says what to do")
	  for ['list'], [ 'config', 'show' ];
	return;
}
