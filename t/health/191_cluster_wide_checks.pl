# Copyright (c) 2026, pgraft contributors

# Each member knows when commits wait on the primary, and when another member has a forgotten
# slot, a typo in its configuration, few free WAL senders, or much WAL to replay.  The metrics name
# a login role that is no member's, and a failed or overdue backup.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, http => 1, conf => "pgraft.synchronous_mode = 'strict'\nmax_wal_size = 32MB\nmax_wal_senders = 6\n");

$cluster->expect_failovers(switchover => 1);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;

waiting_commits();
typo();
wal_senders();
login_roles();
backups();
slot_and_replay();
done_testing();

# The view, the page and the metrics of a server come to show that code.
sub shows
{
	my ($id, $check, $code, $what) = @_;

	$cluster->eventually_is($id, "SELECT code FROM pgraft_health WHERE check_name = '$check'", $code, "server $id: $what");
	return if $code eq '';
	like($cluster->http($id, '/', head => "Accept: text/html\r\n")->{text}, qr{\($check, <code>$code</code>\)},
		'the status page shows the same finding as pgraft_health');
	like($cluster->http($id, '/metrics')->{text}, qr/^pgraft_health_finding\{.*code="$code"/m, 'the metrics show the same finding as pgraft_health');
	return;
}

# The connections stay open, and all members answer.
sub waiting_commits
{
	my @receivers = map { $cluster->walreceiver($_) } $standby, $other;
	my $session = $cluster->session($primary);

	kill('STOP', @receivers) == 2 or die 'could not stop the walreceivers';
	$session->say(q{INSERT INTO writes VALUES ('waits', 1)});
	shows($_, 'waiting commits', 'commits_wait', 'commits wait') for $primary, $standby;
	kill('CONT', @receivers);
	$session->heard(qr/INSERT 0 1/, 30) or die 'the commit did not end';
	$session->end;
	shows($_, 'waiting commits', '', 'no commit waits') for $primary, $standby;

	my $writer = $cluster->start_sql_writer('busy');
	my $seen = '';
	for (1 .. 20)
	{
		$cluster->wait_writes($writer, 5);
		$seen .= $cluster->query($primary, q{SELECT code FROM pgraft_health WHERE check_name = 'waiting commits'});
	}
	$writer->stop;
	is($seen, '', 'the short waits of a busy primary are no problem');
	return;
}

sub typo
{
	my $node = $cluster->node($standby);
	my $conf = $node->data_dir . '/postgresql.conf';
	my $size = -s $conf;

	append_to_file($conf, "work_memm = '8MB'\n");
	$node->reload;
	shows($other, 'configuration files', 'config', 'another member has a typo');
	shows($standby, 'configuration files', 'config_error', "health reports a typo in the member's own configuration");
	truncate($conf, $size) or die "could not truncate: $!";
	$node->reload;
	shows($other, 'configuration files', '', 'the finding ends when the typo is corrected');
	return;
}

sub wal_senders
{
	my $login = $cluster->node($standby)->connstr('postgres');
	my @clients = map { IPC::Run::start([ 'pg_receivewal', '--no-sync', '-d', $login, '-D', PostgreSQL::Test::Utils::tempdir() ]) } 1 .. 3;

	shows($primary, 'WAL senders', 'wal_senders', 'clients have taken the senders of a standby');
	$_->kill_kill(grace => 1) for @clients;
	shows($primary, 'WAL senders', '', 'the finding ends when WAL senders are free');
	return;
}

# The page and the metrics come from a process that cannot read the catalog.
sub login_roles
{
	my $session = $cluster->session($primary);
	my $status = sub { $cluster->metric($primary, 'pgraft_health_status', 'check="login roles"') };

	for ([ 'CREATE ROLE pgraft_replication; CREATE ROLE pgraft_node1 LOGIN IN ROLE pgraft_replication', undef ],
		[ 'BEGIN; CREATE ROLE pgraft_gone LOGIN IN ROLE pgraft_replication; ROLLBACK', undef ],
		[ 'CREATE ROLE pgraft_gone LOGIN IN ROLE pgraft_replication', 1 ],
		[ 'ALTER ROLE pgraft_gone NOLOGIN', undef ], [ 'ALTER ROLE pgraft_gone LOGIN', 1 ])
	{
		my ($sql, $wanted) = @$_;

		$session->say("$sql; SELECT 'done'");
		$session->heard(qr/^done$/m, 30) or die "no answer: $session->{out}";
		is($status->(), $wanted, "the metrics follow $sql");
	}
	$session->end;
	shows($primary, 'login roles', 'login_roles', 'a server that is not a member can log in');
	$cluster->query($standby, "SELECT pgraft_switchover($standby)");
	($primary, $standby) = ($standby, $primary);
	$cluster->wait_stable(repair => 1);
	eventually($status, 1, 'the next primary has the same metric');
	return;
}

sub slot_and_replay
{
	$cluster->set_timers(failover => 0);
	eventually(sub { $cluster->metric($other, 'pgraft_failover_estimate_seconds') * 1000 },
		$cluster->query($other, q{SELECT setting FROM pg_settings WHERE name = 'pgraft.election_timeout'}),
		'without lag and without a failover timeout, a failover takes the election timeout');
	$cluster->set_timers(failover => 'never');
	$cluster->query($other, q{SELECT pg_create_physical_replication_slot('backup_tool', true)});
	$cluster->query($standby, 'SELECT pg_wal_replay_pause()');
	$cluster->query($primary, q{SELECT count(pg_logical_emit_message(true, 'fill', repeat('x', 1000000))) FROM generate_series(1, 60)});
	shows($primary, 'held WAL', 'held', 'a slot on a standby holds WAL, although the disk is large');
	$cluster->wait_until('the estimate grows', sub { $cluster->metric($other, 'pgraft_failover_replay_seconds') >= 1 });
	like($cluster->query($other, q{SELECT detail FROM pgraft_health WHERE check_name = 'failover time'}),
		qr/node$standby must first replay/, 'the estimate of a failover includes the replay of another standby');
	$cluster->query($other, q{SELECT pg_drop_replication_slot('backup_tool')});
	$cluster->query($standby, 'SELECT pg_wal_replay_resume()');
	eventually(sub { $cluster->metric($other, 'pgraft_failover_replay_seconds') + 0 }, 0, 'the estimate shrinks with the lag');
	return;
}

sub backups
{
	my $record = sub { $cluster->query($primary, "SELECT pgraft_kv_put('pgraft/backup/$_[0]', '$_[1]')") };

	is($cluster->query($other, q{SELECT count(*) FROM pgraft_health WHERE check_name = 'backups'}), 0, 'backups are not watched by default');
	$record->(last => time() - 27 * 3600);
	$record->(max_age_hours => 26);
	shows($other, 'backups', 'backup_overdue', 'the last backup is too old');
	$record->(last => time() - 25 * 3600);
	$record->(failed => $primary);
	shows($other, 'backups', 'backup_failed', 'a backup has failed');
	$record->(failed => '');
	shows($other, 'backups', '', 'a successful backup ends the findings');
	return;
}
