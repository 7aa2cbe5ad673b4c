# Copyright (c) 2026, pgraft contributors

# The manual's commands turn a copy of the primary into a logical subscriber, which follows a failover.
# Only for PostgreSQL 17 and later.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftManual qw(block_with);
use PgraftServer;
use PgraftSystem qw(slurp);
use PostgreSQL::Test::Utils;
use Test::More;

my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'pg_createsubscriber came with PostgreSQL 17' if $major < 17;

my $page = slurp("$ENV{PGRAFT_SOURCE}/docs/operate/replication.md");
my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "wal_level = logical\narchive_mode = on\narchive_command = 'true'\n");
my $subscriber = PgraftServer->new('analytics');

$cluster->expect_failovers(crash => 1);
$cluster->form;
$cluster->query(1, 'CREATE DATABASE shop');
$cluster->node(1)->safe_psql('shop', 'CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)');
my $hosts = sprintf('host=%s port=%s target_session_attrs=read-write',
	join(',', map { $cluster->node($_)->host } 1 .. 3), join(',', map { $cluster->node($_)->port } 1 .. 3));

run_blocks('the copy is converted', qr/^cluster=/m, qr/^pg_createsubscriber/m);
$subscriber->configure_socket;
$subscriber->start;
is($subscriber->safe_psql('shop', 'SHOW archive_mode'), 'off', "it does not write to the cluster's archive");
receives(1, 2, 'it applies changes');

run_blocks('its slot is told to fail over', qr/^psql shop .*failover = true/m);
$cluster->eventually_is($_, 'SHOW pgraft.ready_slots', 'analytics', "member $_ has a copy of the slot") for 2, 3;
$cluster->kill_primary;
receives($cluster->wait_primary(not => 1), 3, 'it applies the changes of the next primary');
$subscriber->stop;
done_testing();

# Runs blocks of the manual in one shell.  pg_createsubscriber puts a socket into the working directory.
sub run_blocks
{
	my ($name, @patterns) = @_;
	my $data = $subscriber->data_dir;
	my $commands = join('', map { block_with($page, $_) } @patterns) =~ s/^cluster=.*/cluster='$hosts'/mr =~ s{~/analytics}{$data}gr;
	my $directory = PostgreSQL::Test::Utils::tempdir_short();
	local @ENV{qw(PGHOST PGPORT)} = ($subscriber->host, $subscriber->port);
	my $output;

	return ok(IPC::Run::run([ 'bash', '-ec', "cd $directory; $commands" ], '>&', \$output), $name) || diag($output);
}

sub receives
{
	my ($primary, $id, $name) = @_;

	$cluster->node($primary)->safe_psql('shop', "INSERT INTO orders VALUES ($id)");
	return ok($subscriber->poll_query_until('shop', "SELECT count(*) = $id FROM orders"), $name);
}
