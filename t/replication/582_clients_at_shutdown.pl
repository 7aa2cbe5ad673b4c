# Copyright (c) 2026, pgraft contributors

# Replication clients that neither read nor confirm do not hold up a shutdown, of the primary or of
# a standby.  Without wal_sender_timeout, PostgreSQL would wait for each of them forever.
# A logical slot keeps what its consumer has confirmed last.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => "wal_level = logical\nwal_sender_timeout = 0\nwal_keep_size = 64MB\n");
my @clients;

END { $_->signal('KILL') for @clients; }

$cluster->form;
$cluster->query(1, "SELECT pg_create_logical_replication_slot('changes', 'test_decoding')");
restart_keeps_position();

# the sockets of these clients fill up
stopped_client(1, 'logical', 'pg_recvlogical', qw(-S changes --start --no-loop -f /dev/null));
stopped_client($_, 'full', receiver()) for 1, 2;
$cluster->query(1, "SELECT pg_logical_emit_message(true, 'test', repeat('x', 2000000))");
$cluster->wait_replayed(2);

# this one is sent the shutdown checkpoint
$cluster->query(1, 'SELECT pg_switch_wal()');
$cluster->query(1, "INSERT INTO writes VALUES ('last', 1)");
stopped_client(1, 'idle', receiver());
stops(1, qw(logical full idle));
stops(2);
done_testing();

sub restart_keeps_position
{
	my $confirmed = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'changes'";

	$cluster->query(1, $_) for 'SELECT pgraft_pause()', 'CHECKPOINT';
	for my $row ('first', 'second')
	{
		$cluster->query(1, "INSERT INTO writes VALUES ('$row', 1)");
		my $end = $cluster->query(1, 'SELECT pg_current_wal_lsn()');

		system_or_bail(qw(pg_recvlogical -S changes --start --no-loop -f /dev/null -E), $end, '-d', $cluster->connection(1));
		$cluster->wait_until("the consumer has confirmed row \"$row\"",
			sub { $cluster->ask(1, "$confirmed AND NOT active AND confirmed_flush_lsn >= '$end'") });
	}
	my $position = $cluster->query(1, $confirmed);

	$cluster->expect_failovers(crash => 1);
	$cluster->node(1)->restart;
	$cluster->wait_stable(primary => 1);
	is($cluster->query(1, $confirmed), $position, 'a slot keeps its last confirmed position in a restart');
	$cluster->query(1, 'SELECT pgraft_resume()');
	return;
}

sub receiver { return ('pg_receivewal', '--no-loop', '--no-sync', '-D', PostgreSQL::Test::Utils::tempdir()); }

# Starts a client, and stops its process once it streams.
sub stopped_client
{
	my ($id, $name, @command) = @_;

	push @clients, IPC::Run::start([ @command, '-d', $cluster->connection($id) . " application_name=$name" ]);
	$cluster->wait_until("client \"$name\" streams",
		sub { $cluster->ask($id, "SELECT count(*) FROM pg_stat_replication WHERE application_name = '$name' AND state = 'streaming'") });
	$clients[-1]->signal('STOP');
	return;
}

sub stops
{
	my ($id, @names) = @_;
	my $node = $cluster->node($id);
	my $offset = -s $node->logfile;

	ok($node->stop('fast', fail_ok => 1), "server $id stops");
	like($node->log_content, qr/disconnected replication client "$_" because it delayed the shutdown/, "server $id names client \"$_\"") for @names;
	like($node->log_content($offset), qr/database system is shut down/, "the shutdown of server $id is complete");
	unlike($node->log_content, qr/abnormal database system shutdown/, "server $id has not crashed");
	return;
}
