# Copyright (c) 2026, pgraft contributors

# pg_receivewal gets only WAL that the sync set has, from the primary and from a standby, so it
# continues after each failover.  A base backup ends only when the sync set has its WAL.  Commits wait
# for both standbys here, so one of them can have WAL that is not confirmed.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# small buffers: what does not fit into them is written before the record is complete
my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => <<'CONF');
wal_buffers = 64kB
wal_keep_size = 64MB
autovacuum = off
pgraft.synchronous_mode = strict
pgraft.synchronous_standbys = 2
CONF
my $sender = "FROM pg_stat_replication WHERE application_name = 'pg_receivewal'";

$cluster->expect_failovers(crash => 2);
$cluster->form;
$cluster->eventually_is(1, 'SELECT sync_standbys, next_sync_standbys IS NULL FROM pg_stat_pgraft_ha', '2|t', 'commits wait for both standbys');
$cluster->let_primary_lead;
my %directory = map { $_ => PostgreSQL::Test::Utils::tempdir() } 1, 2;
my %receiver = (1 => receiver_beside_backup(), 2 => receiver(2, $directory{2}));

unconfirmed_wal();
$receiver{2}->kill_kill(grace => 1);
write_half_record();
my $primary = fail_over(1, 'a record that is cut at the end of a segment');
my $segment = $cluster->query($primary, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
ok($cluster->wait_until('the segment arrives', sub { -e "$directory{1}/$segment" }), 'a switched segment is completed at once');
fail_over($primary, 'a timeline that ends with a segment');
$receiver{1}->kill_kill(grace => 1);
done_testing();

# This client has the name of a running base backup, so at first it passes for the backup's WAL stream.
sub receiver_beside_backup
{
	my $backup = IPC::Run::start([ 'pg_basebackup', qw(-X none -c fast --max-rate 32k --no-sync -D), PostgreSQL::Test::Utils::tempdir(),
			'-d', $cluster->connection(1) . ' application_name=pg_receivewal' ], '2>', \my $ignored);
	my $pid = $cluster->wait_until('the backup runs',
		sub { $cluster->ask(1, "SELECT pid FROM pg_stat_progress_basebackup WHERE phase = 'streaming database files'") });
	my $run = receiver(1, $directory{1});

	$backup->kill_kill(grace => 1);
	$cluster->wait_until('its walsender has exited', sub { !kill(0, $pid) });
	return $run;
}

sub unconfirmed_wal
{
	my $walreceiver = $cluster->walreceiver(3);

	$cluster->query(1, "INSERT INTO writes VALUES ('acknowledged', 1)");
	ok(gets($directory{$_}, 'acknowledged'), "the client of server $_ gets an acknowledged commit") for 1, 2;
	kill('STOP', $walreceiver) == 1 or die 'could not stop the walreceiver';
	$cluster->query(1, "BEGIN; SET LOCAL synchronous_commit = local; INSERT INTO writes VALUES ('unconfirmed', 1); COMMIT");
	for my $id (1, 2)
	{
		$cluster->eventually_is($id, "SELECT wait_event FROM pg_stat_activity WHERE pid = (SELECT pid $sender)",
			'SyncRep', "the walsender of server $id waits for the sync set");
		ok(base_backup($id, 'stream', "application_name=pgraftctl_copy_1")->finish, "a copy of server $id for a member does not wait");
		ok(!has($directory{$id}, 'unconfirmed'), "the client of server $id has not got the unconfirmed commit");
	}
	ok(base_backup(1, 'stream', 'options=--synchronous_commit=local')->finish, 'a backup with synchronous_commit = local does not wait');
	my @finishes = map { waiting_backups($_) } 1, 2;

	kill('CONT', $walreceiver);
	ok(gets($directory{$_}, 'unconfirmed'), "the client of server $_ gets the commit once the sync set has it") for 1, 2;
	$_->() for @finishes;
	return;
}

# Begins each kind of backup.  Returns functions that check their success.
sub waiting_backups
{
	my ($id) = @_;
	my $session = $cluster->session($id);
	my @finishes;

	for my $method (qw(stream fetch none))
	{
		my $run = base_backup($id, $method, "application_name=$method");

		$cluster->eventually_is($id, "SELECT wait_event FROM pg_stat_activity JOIN pg_stat_progress_basebackup USING (pid) WHERE application_name = '$method'",
			'SyncRep', "pg_basebackup -X $method of server $id waits for the sync set");
		push @finishes, sub { ok($run->finish, "pg_basebackup -X $method of server $id succeeds once the sync set has its WAL") };
	}
	$session->say("SELECT pg_backup_start('test', true); BEGIN; SELECT 'stopped' FROM pg_backup_stop(false)");
	$cluster->eventually_is($id, "SELECT wait_event FROM pg_stat_activity WHERE pid = $session->{pid}",
		'SyncRep', "pg_backup_stop() on server $id waits for the sync set, also in a transaction block");
	return @finishes, sub {
		ok($session->heard(qr/^stopped/m, 30), "pg_backup_stop() on server $id returns once the sync set has its WAL");
		$session->end;
	};
}

sub base_backup
{
	my ($id, $method, $parameter) = @_;

	return IPC::Run::start([ 'pg_basebackup', '-X', $method, qw(-c fast --no-sync -D), PostgreSQL::Test::Utils::tempdir(),
			'-d', $cluster->connection($id) . " $parameter" ], '2>', \my $ignored, IPC::Run::timeout(120));
}

# The standbys confirm the first part of a record, up to the end of a segment.
sub write_half_record
{
	$cluster->wait_stable;
	kill('STOP', $cluster->query(1, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")) == 1 or die 'could not stop the walwriter';
	$cluster->query(1, <<'SQL');
DO $$
DECLARE
	size int := setting FROM pg_settings WHERE name = 'wal_segment_size';
	rest int := size - (pg_current_wal_insert_lsn() - '0/0') % size;
BEGIN
	IF rest < 20000 THEN
		rest := rest + size;
	END IF;
	PERFORM pg_logical_emit_message(false, 'fill', repeat('a', rest - (rest / 8192 + 1) * 24 - 1500));
	PERFORM pg_logical_emit_message(false, 'long', repeat('b', 200000));
END $$
SQL
	my $flushed = $cluster->query(1, 'SELECT pg_current_wal_flush_lsn()');

	$cluster->eventually_is(1, "SELECT count(*) FROM pg_stat_replication WHERE flush_lsn >= '$flushed' AND sync_state = 'quorum'",
		2, 'both standbys have the flushed part of a record');
	$cluster->eventually_is(1, "SELECT sent_lsn >= '$flushed' $sender", 't', 'the walsender of the client has read the flushed part of the record');
	return;
}

# Kills the primary, and starts the client again on the next one, which it returns.
sub fail_over
{
	my ($old, $what) = @_;

	$cluster->kill_all($old);
	$receiver{1}->finish;
	$cluster->wait_until('a standby is promoted',
		sub { grep { $_ != $old && ($cluster->ask($_, 'SELECT pg_is_in_recovery()') // '') eq 'f' } $cluster->ids });
	$cluster->start_node($old);
	my $new = $cluster->wait_stable(repair => 1);

	$receiver{1} = receiver($new, $directory{1});
	$cluster->query($new, "INSERT INTO writes VALUES ('$what', 1)");
	ok(gets($directory{1}, $what), "the client continues after $what");
	return $new;
}

sub receiver
{
	my ($id, $directory) = @_;
	my $run = IPC::Run::start([ 'pg_receivewal', '--no-loop', '--no-sync', '-D', $directory, '-d', $cluster->connection($id) . ' application_name=pg_receivewal' ],
		'2>>', "$directory/log");

	$cluster->wait_until('the client streams', sub { $cluster->ask($id, "SELECT count(*) $sender AND state IN ('catchup', 'streaming')") });
	return $run;
}

# The header of a page may interrupt the text, and a file may be renamed meanwhile.
sub has
{
	my ($directory, $text) = @_;
	my $wal = '';

	for my $file (glob("$directory/" . '?' x 24 . '*'))
	{
		my $bytes = eval { slurp_file($file) } // '';
		my $page = 0;

		$wal .= substr($_, $page++ ? 24 : 40) for unpack('(a8192)' . int(length($bytes) / 8192), $bytes);
	}
	return index($wal, $text) >= 0;
}

sub gets
{
	my ($directory, $text) = @_;

	return $cluster->wait_until(sub { "\"$text\" arrives: " . slurp_file("$directory/log") }, sub { has($directory, $text) });
}
