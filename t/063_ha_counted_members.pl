# Copyright (c) 2026, pgraft contributors

# Commits wait for members, even if PostgreSQL counts other synchronous standbys.  The
# test overrides synchronous_standby_names on the running primary, and receives WAL with a
# program that uses a member's name.
# A member that is away counts for an election timeout.
# Takes 11 s.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftHa;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftHa->new(nodes => 3, conf => "wal_keep_size = 256MB\npgraft.election_timeout = 5s\n");
$cluster->form;

my $primary = $cluster->wait_primary;
my @others = grep { $_ != $primary } $cluster->ids;
my $health = "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = 'own server'";

# an absence that is long over at the end of this test
$cluster->node($others[1])->stop('fast');
$cluster->wait_until('the standby is missed',
	sub { ($cluster->ask($primary, "SELECT state FROM pgraft_ha_member_list() WHERE node_id = $others[1]") // '') eq 'lagging' });
$cluster->start_node($others[1]);
$cluster->wait_synchronous(3);

$cluster->query($primary, "ALTER SYSTEM SET synchronous_standby_names = ''");
$cluster->query($primary, 'SELECT pg_reload_conf()');
$cluster->wait_until('the health view says so', sub { ($cluster->ask($primary, $health) // '') =~ /^critical: .*overridden synchronous_standby_names/ });
is($cluster->query($primary, 'SHOW synchronous_standby_names'), '', 'the value of synchronous_standby_names waits for no standby');
waits_for_members('overridden');
$cluster->query($primary, 'ALTER SYSTEM RESET synchronous_standby_names');
$cluster->query($primary, 'SELECT pg_reload_conf()');
$cluster->wait_until('synchronous_standby_names has its right value again', sub { ($cluster->ask($primary, $health) // '') =~ /^ok/ });

my $node = $cluster->node($primary);
my $impostor = IPC::Run::start(
	[ 'pg_receivewal', '--synchronous', '-D', PostgreSQL::Test::Utils::tempdir(), '-d', $node->connstr('postgres') . " application_name=node$others[0]" ],
	'>', \my $out, '2>', \my $err);
$cluster->wait_until('PostgreSQL takes it for a synchronous standby', sub {
	($cluster->ask($primary, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$others[0]' AND sync_state = 'quorum' AND flush_lsn IS NOT NULL") // 0) == 2;
});
waits_for_members('impostor');
is($cluster->query($primary, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$others[0]'"), 2,
	'the connection of a program does not end the connection of the member');
$impostor->signal('INT');
$impostor->finish;

my $stopped_at = time();
$cluster->node($others[1])->stop('fast');
$cluster->wait_synchronous(2);
cmp_ok(time() - $stopped_at, '>=', 4, 'a standby that is away for the second time counts for an election timeout, too');
done_testing();

# no member receives, then all do again
sub waits_for_members
{
	my ($name) = @_;
	my @receivers = map { $cluster->walreceiver($_) } @others;
	my $session = $cluster->session($primary);

	kill('STOP', @receivers) == 2 or die 'could not stop the walreceivers';
	$session->say("INSERT INTO writes VALUES ('$name', 1)");
	$cluster->wait_until('the commit waits',
		sub { ($cluster->ask($primary, "SELECT count(*) FROM pg_stat_activity WHERE pid = $session->{pid} AND wait_event = 'SyncRep'") // -1) == 1 });
	ok(!$session->heard(qr/^INSERT 0 1/m, 2), "$name: a commit that no member has is not acknowledged");
	kill('CONT', @receivers);
	ok($session->heard(qr/^INSERT 0 1/m, 10), "$name: the commit is acknowledged as soon as a member has it");
	$session->end;
	return;
}
