# PgraftFixture.pm
#
# Turns the recorded files of a release's member (test/releases) into a server.  PostgreSQL's own files belong to
# one major version and are not recorded, so the member gets a new database.

package PgraftFixture;

use strict;
use warnings FATAL => 'all';

use PgraftChecksum qw(crc32c);
use PgraftCluster;
use PgraftInit;
use PostgreSQL::Test::Utils;

# Returns a cluster whose stopped server 1 is the member of the fixture "member", "primary" or "standby".  Its database
# has the SQL objects of the release.  {unpacked} is the directory with the fixture's other files, and {recorded} is its text.
sub restore
{
	my ($release, $fixture) = @_;
	my $cluster = PgraftCluster->new(nodes => 1, name => "${fixture}_$release->{name}_");
	my $unpacked = $cluster->{unpacked} = PostgreSQL::Test::Utils::tempdir();
	my $node = $cluster->node(1);
	my $data = $node->data_dir;

	$cluster->{recorded} = slurp_file("$release->{directory}/$fixture.txt");
	create_database($node, $release, $cluster->{recorded});
	system_or_bail('tar', '-xzf', "$release->{directory}/$fixture.tar.gz", '-C', $unpacked);
	system_or_bail('sed', '-i', "s|\@DIRECTORY\@|$unpacked|g", grep { -f && -T } glob("$unpacked/* $unpacked/*/*"));

	# with its old ports on record, the member would take itself for a copy
	system_or_bail('rm', '-rf', "$data.pgraft", "$unpacked/data/pgraft.places", "$unpacked/data.pgraft/places");
	system_or_bail('cp', '-R', "$unpacked/data/.", $data);
	system_or_bail('mv', "$unpacked/data.pgraft", "$data.pgraft");
	chmod(0700, $data, "$data.pgraft");
	claim("$data.pgraft");
	$node->append_conf('postgresql.conf', slurp_file("$unpacked/settings.conf")) if -e "$unpacked/settings.conf";
	$node->append_conf('postgresql.conf', "include = 'pgraft.conf'\ninclude_if_exists = 'pgraft.auto.conf'\n");
	$node->append_conf('pgraft.conf', <<"CONF");
listen_addresses = ''
port = @{[ $node->port ]}
unix_socket_directories = '@{[ $node->host ]}'
pgraft.postgres_address = '@{[ $node->host ]}'
pgraft.port = @{[ $cluster->port(1) ]}
pgraft.http_port = 0
CONF
	return $cluster;
}

# Gives a new database the system identifier and the timeline of the recorded one, and WAL beyond its end.
sub create_database
{
	my ($node, $release, $recorded) = @_;
	my ($timeline, $fork) = ($recorded =~ /^epoch .* (\d+) 0\/(\w+) [\d.]+ \d+$/mg)[ -2, -1 ];

	PgraftInit::identify($node->data_dir, $recorded =~ /^system (\d+)$/m);
	system_or_bail('pg_resetwal', '-l', sprintf('%08X%016X', $timeline, (hex($fork) >> 24) + 2), $node->data_dir);
	$node->append_conf('postgresql.conf', "wal_level = replica\nmax_wal_senders = 10\nfsync = on\n");
	$node->start;
	$node->safe_psql('postgres', "CREATE EXTENSION pgraft VERSION '$release->{sql_version}'; CREATE ROLE app; CREATE ROLE pgraft_replication");
	$node->stop;
	return;
}

# Gives the identity the inode of the unpacked directory and no birth time (src/storage/identity.c), because an
# upgrade leaves the consensus directory in its place.
sub claim
{
	my ($directory) = @_;
	my $identity = slurp_file("$directory/identity");

	substr($identity, 48, 8, pack('Q<', (stat $directory)[1]));
	substr($identity, 120, 8, pack('Q<', 0));
	substr($identity, 252, 4, pack('L<', crc32c(substr($identity, 0, 252))));
	unlink("$directory/identity");
	append_to_file("$directory/identity", $identity);
	return;
}

1;
