# Copyright (c) 2026, pgraft contributors

# A logical slot on a standby gives out only commits that the sync set has.  Commits wait for
# both standbys here, so the standby that decodes can have a commit that is not confirmed.  Its
# shutdown does not wait for the confirmation.  Needs PostgreSQL 16.
# Only for PostgreSQL 16 and later.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

plan(skip_all => 'standbys decode from PostgreSQL 16 on') if (`postgres --version` =~ /(\d+)/)[0] < 16;

my $cluster = PgraftCluster->new(ha => 1, conf => "wal_level = logical\nhot_standby_feedback = on\npgraft.synchronous_mode = strict\npgraft.synchronous_standbys = 2\n");
$cluster->form;
$cluster->eventually_is(1, 'SELECT sync_standbys, next_sync_standbys IS NULL FROM pg_stat_pgraft_ha', '2|t', 'commits wait for both standbys');
$cluster->let_primary_lead;

my $file = PostgreSQL::Test::Utils::tempdir() . '/changes';
append_to_file($file, '');
my $reader = IPC::Run::start(
	[ 'pg_recvlogical', '-d', $cluster->node(2)->connstr('postgres'), '-S', 'changes', '--create-slot', '--start', '--no-loop', '-f', $file ]);
$cluster->wait_until(
	'the slot is ready',
	sub {
		$cluster->ask(1, 'SELECT pg_log_standby_snapshot(), pg_logical_emit_message(true, \'test\', \'first\')');
		return slurp_file($file) =~ /first/;
	});

my $receiver = $cluster->walreceiver(3);
hold('unconfirmed');
kill('CONT', $receiver);
ok($cluster->wait_until('the commit arrives', sub { slurp_file($file) =~ /unconfirmed/ }), 'the client gets the commit once the sync set has it');

hold('pending');
$cluster->node(2)->stop('fast');
unlike(slurp_file($file), qr/pending/, 'a shutdown sends no unconfirmed commit');
kill('CONT', $receiver);
$reader->kill_kill(grace => 1);
done_testing();

sub hold
{
	my ($name) = @_;

	kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
	$cluster->query(1, "BEGIN; SET LOCAL synchronous_commit = local; INSERT INTO writes VALUES ('$name', 1); COMMIT");
	$cluster->wait_replayed(2);
	$cluster->eventually_is(2, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'walsender'", 'SyncRep', "the walsender waits at \"$name\"");
	unlike(slurp_file($file), qr/$name/, 'the client has not received the unconfirmed commit');
	return;
}
