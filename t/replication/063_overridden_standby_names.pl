# Copyright (c) 2026, pgraft contributors

# Commits wait for members, even if PostgreSQL counts other synchronous standbys.  The
# test overrides synchronous_standby_names on the running primary, and receives WAL with a
# program that uses a member's name.  Such a program makes no commit visible, either.
# A member that is away counts for an election timeout.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# in mode strict, commits continue waiting for standbys that are silent
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, timers => { silence => '2s', election => '5s' }, conf => "wal_keep_size = 256MB\npgraft.synchronous_mode = strict\n");
$cluster->form;

my $primary = $cluster->wait_primary;
my @others = grep { $_ != $primary } $cluster->ids;
my $health = "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = 'settings'";

# an absence that is long over at the end of this test
$cluster->node($others[1])->stop('fast');
$cluster->wait_until('the standby is missed',
	sub { ($cluster->ask($primary, "SELECT state FROM pgraft_ha_member_list() WHERE node_id = $others[1]") // '') eq 'lagging' });
$cluster->start_node($others[1]);
$cluster->wait_stable;

$cluster->query($primary, "ALTER SYSTEM SET synchronous_standby_names = ''");
$cluster->query($primary, 'SELECT pg_reload_conf()');
$cluster->wait_until('the health view says so', sub { ($cluster->ask($primary, $health) // '') =~ /^warning: .*synchronous_standby_names in .*has no effect/ });
like($cluster->query($primary, 'SHOW synchronous_standby_names'), qr/^ANY 1 \(/, 'synchronous_standby_names still shows the sync set');
waits_for_members('overridden', sub {
	is($cluster->query($primary, "SELECT count(*) FROM writes WHERE name = 'overridden'"), 0, 'no other session sees a row that no standby has');
});
waits_for_archiver();
$cluster->query($primary, 'ALTER SYSTEM RESET synchronous_standby_names');
$cluster->query($primary, 'SELECT pg_reload_conf()');
$cluster->wait_until('the warning is gone', sub { ($cluster->ask($primary, $health) // '') =~ /^ok/ });

my $impostor = receive_as("node$others[0]");
$cluster->wait_until('the program receives WAL', sub {
	($cluster->ask($primary, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$others[0]' AND flush_lsn IS NOT NULL") // 0) == 2;
});
waits_for_members('impostor', sub {
	is($cluster->query($primary, "SELECT count(*) FROM writes WHERE name = 'impostor'"), 0, 'a program with a member\'s name makes no commit visible');
	is($cluster->query($primary, "SELECT lag_bytes > 0 FROM pg_stat_pgraft_ha_members WHERE node_id = $others[0]"), 't', 'the view shows the lag of the member, not that of the program');
});
$cluster->query($primary, 'SELECT pg_reload_conf()');
waits_for_members('reloaded', sub {
	is($cluster->query($primary, "SELECT count(*) FROM writes WHERE name = 'reloaded'"), 0, 'a reload does not make the program count');
});
is($cluster->query($primary, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$others[0]'"), 2,
	'the connection of a program does not end the connection of the member');
$impostor->signal('INT');
$impostor->finish;

my $stopped_at = time();
$cluster->node($others[1])->stop('fast');
$cluster->wait_stable;
cmp_ok(time() - $stopped_at, '>=', 4, 'a standby that is away for the second time counts for an election timeout, too');
done_testing();

sub receive_as
{
	my ($name) = @_;

	return IPC::Run::start(
		[ 'pg_receivewal', '--synchronous', '-D', PostgreSQL::Test::Utils::tempdir(), '-d', $cluster->node($primary)->connstr('postgres') . " application_name=$name" ],
		'>&', \my $said);
}

# Barman's manual tells administrators to do this.  It is a mistake here, but must not stop all commits.
sub waits_for_archiver
{
	my $archiver = receive_as('barman');

	$cluster->query($primary, "ALTER SYSTEM SET synchronous_standby_names = 'barman'");
	$cluster->query($primary, 'SELECT pg_reload_conf()');
	$cluster->eventually_is($primary, "SELECT sync_state FROM pg_stat_replication WHERE application_name = 'barman' AND flush_lsn IS NOT NULL",
		'async', 'a program with a name of its own is not synchronous');
	waits_for_members('archived', sub {
		is($cluster->query($primary, "SELECT count(*) FROM writes WHERE name = 'archived'"), 0,
			'a program with a name of its own makes no commit visible');
	});
	$archiver->signal('INT');
	$archiver->finish;
	return;
}

# no member receives, then all do again
sub waits_for_members
{
	my ($name, $meanwhile) = @_;
	my @receivers = map { $cluster->walreceiver($_) } @others;
	my $session = $cluster->session($primary);
	my $streaming = "SELECT count(*) FROM pgraft_ha_member_list() WHERE state = 'streaming'";

	kill('STOP', @receivers) == 2 or die 'could not stop the walreceivers';
	$session->say("INSERT INTO writes VALUES ('$name', 1)");
	$cluster->wait_until('the commit waits',
		sub { ($cluster->ask($primary, "SELECT count(*) FROM pg_stat_activity WHERE pid = $session->{pid} AND wait_event = 'SyncRep'") // -1) == 1 });
	ok(!$session->heard(qr/^INSERT 0 1/m, 2), "$name: a commit that no member has is not acknowledged");
	$meanwhile->() if $meanwhile;
	$cluster->wait_until('both standbys count as silent', sub { ($cluster->ask($primary, $streaming) // -1) == 0 });
	kill('CONT', @receivers);
	ok($session->heard(qr/^INSERT 0 1/m, 10), "$name: the commit is acknowledged as soon as a member has it");
	$cluster->wait_until('both standbys confirm again', sub { ($cluster->ask($primary, $streaming) // -1) == 2 });
	$session->end;
	return;
}
