# Copyright (c) 2026, pgraft contributors

# The manual's commands turn a copy of the primary into a logical subscriber, which follows a failover.
# Only for PostgreSQL 17 and later.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftManual qw(block_with);
use PgraftServer;
use PgraftSystem qw(slurp);
use PostgreSQL::Test::Utils;
use Test::More;

my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'pg_createsubscriber came with PostgreSQL 17' if $major < 17;

my $page = slurp("$ENV{PGRAFT_SOURCE}/docs/operate/replication.md");
my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => <<'CONF');
wal_level = logical
archive_mode = on
archive_command = 'true'
synchronous_standby_names = 'left_over'
primary_slot_name = 'left_over'
CONF
my $subscriber = PgraftServer->new('analytics');

$cluster->expect_failovers(crash => 1);
$cluster->form;
$cluster->query(1, 'CREATE DATABASE shop');
$cluster->node(1)->safe_psql('shop', 'CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)');
$cluster->query(1, "CREATE SUBSCRIPTION inherited CONNECTION 'host=$ENV{TESTDIR}/none' PUBLICATION p WITH (connect = false)");
$cluster->query(1, 'ALTER SUBSCRIPTION inherited ENABLE');
my $hosts = sprintf('host=%s port=%s target_session_attrs=read-write',
	join(',', map { $cluster->node($_)->host } 1 .. 3), join(',', map { $cluster->node($_)->port } 1 .. 3));

ok(follow_manual($subscriber->port, qr/^cluster=/m, qr/^pg_createsubscriber/m), "the manual's commands convert a copy");
ok(!follow_manual($cluster->node(2)->port, qr/^commands=/m), 'the last block fails with the port of a standby');
is($subscriber->safe_psql('shop', 'SHOW max_logical_replication_workers'), 0, 'the copy then still has no workers');
ok(follow_manual($subscriber->port, qr/^commands=/m), "it succeeds with the copy's port, run $_") for 1, 2;
is($subscriber->safe_psql('shop', 'SHOW archive_mode'), 'off', "the subscriber does not write to the cluster's archive");
is($subscriber->safe_psql('shop', "SELECT subenabled, subslotname FROM pg_subscription WHERE subname = 'inherited'"),
	'f|', "it does not use the slot of the cluster's own subscription");
receives(1, 2, 'it applies changes');
$cluster->eventually_is($_, 'SHOW pgraft.ready_slots', 'analytics', "member $_ has a copy of the slot") for 2, 3;
$cluster->kill_primary;
receives($cluster->wait_primary(not => 1), 3, 'it applies the changes of the next primary');
done_testing();

# The manual starts the server, so the harness does not know it.
END { local $? = 0; run_command([ 'pg_ctl', 'stop', '-m', 'immediate', '-D', $subscriber->data_dir ]) if $subscriber && $cluster->{owner} == $$; }

# Runs blocks in one shell, as if they were pasted: an error does not end it.
# The copy's settings name a certificate that its machine lacks.  pg_createsubscriber puts a socket into the working directory.
sub follow_manual
{
	my ($pgport, @blocks) = @_;
	my ($data, $host, $port) = map { $subscriber->$_ } qw(data_dir host port);
	my $commands = join("printf '%s\\n' port=$port \"unix_socket_directories='$host'\" >>~/analytics/postgresql.auto.conf\n"
		  . "printf '%s\\n' ssl=on ssl_cert_file=absent >>~/analytics/postgresql.conf\n",
		map { block_with($page, $_) } @blocks);
	my $directory = PostgreSQL::Test::Utils::tempdir_short();
	local @ENV{qw(PGHOST PGPORT)} = ($host, $pgport);

	$commands = $commands =~ s/^cluster=.*/cluster='$hosts'/mr =~ s{~/analytics}{$data}gr;
	return run_log([ 'bash', '-c', "cd $directory; $commands" ]);
}

sub receives
{
	my ($primary, $id, $name) = @_;

	$cluster->node($primary)->safe_psql('shop', "INSERT INTO orders VALUES ($id)");
	return ok($subscriber->poll_query_until('shop', "SELECT count(*) = $id FROM orders"), $name);
}
