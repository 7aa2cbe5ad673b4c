# Copyright (c) 2026, pgraft contributors

# A clone of a machine starts beside the original, with the same files and the same
# inodes.  The clone is told that it is a copy and takes no part in the cluster, and the
# original continues.  A restart is not mistaken for a clone.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 256MB\n");
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;
my $original = $cluster->node($standby);
my $copy = make_copy();

copy_is_told();
restarts();
copy_takes_over();
done_testing();

# The copy gets another inode here; "accept" makes it look like that of a clone.
sub make_copy
{
	# as on another machine, where the port is the same
	my $node = PgraftServer->new('copy', own_host => 1, port => $original->port);

	$original->stop;
	system_or_bail('cp', '-a', $original->data_dir . $_, $node->data_dir . $_) for '', '.pgraft';
	$cluster->start_node($standby);
	$cluster->wait_streaming($standby);
	$node->append_conf('postgresql.conf', "port = @{[ $node->port ]}\nunix_socket_directories = '@{[ $node->host ]}'\n"
		  . "pgraft.postgres_address = '@{[ $node->host ]}'\n"
		  . 'pgraft.port = ' . free_port() . "\n");
	accept_copy($node);
	return $node;
}

sub accept_copy
{
	my ($node) = @_;

	command_like([ 'pgraftctl', 'accept', '--yes', '-D', $node->data_dir ], qr/Accepted/, 'the copy is accepted as the original');
	return;
}

sub copy_says
{
	my $said = '';

	(undef, $said) = $copy->psql('postgres', "SELECT worker_state || ': ' || coalesce(failure, '') FROM pg_stat_pgraft");
	return $said;
}

sub copy_is_told
{
	my $receiver = $cluster->walreceiver($standby);
	my $logged = -s $original->logfile;

	$copy->start;
	$cluster->wait_until('the copy takes no part', sub { copy_says() =~ /^failed: another server runs with this member's identity/ });
	is($copy->safe_psql('postgres', "SELECT status FROM pgraft_health WHERE check_name = 'worker'"), 'critical', 'pgraft_health of the copy reports the problem');
	for my $id ($primary, $other)
	{
		$cluster->wait_until("pgraft_health of server $id names it", sub {
			($cluster->ask($id, "SELECT status || detail FROM pgraft_health WHERE check_name = 'cluster identity'") // '')
				=~ /^warning.* has refused a second server that runs as node$standby/ });
	}
	$cluster->wait_until('the log of who refused it says so',
		sub { grep { slurp_file($cluster->node($_)->logfile) =~ /another server answers at the address of member $standby/ } $primary, $other });
	$copy->restart;
	$cluster->wait_until('the copy knows after a restart that it is a copy', sub { copy_says() =~ /^failed: another server runs/ });
	$cluster->query($primary, "INSERT INTO writes VALUES ('beside a copy', 1)");
	is($cluster->walreceiver($standby), $receiver, 'the original continues to receive WAL');
	unlike(slurp_file($original->logfile, $logged), qr/another server runs/, 'the original is not mistaken for the copy');
	return;
}

sub restarts
{
	my $logged = -s $original->logfile;

	for (1 .. 3)
	{
		$cluster->kill9($standby);
		$cluster->start_node($standby);
	}
	$cluster->wait_stable;
	unlike(slurp_file($original->logfile, $logged), qr/another server runs/, 'restarts in quick succession are not mistaken for copies');
	return;
}

# The original is gone, and somebody says that its copy is all that is left of it.
sub copy_takes_over
{
	$original->stop('immediate');
	accept_copy($copy);
	$cluster->wait_until('the copy is the member', sub { copy_says() =~ /^running/ });
	$cluster->wait_ok('the copy of a lost member can replace that member', sub {
		my $found = '';
		(undef, $found) = $copy->psql('postgres', "SELECT name FROM writes WHERE name = 'beside a copy'");
		return $found eq 'beside a copy';
	});
	$copy->stop('immediate');
	return;
}
