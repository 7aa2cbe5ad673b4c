# Copyright (c) 2026, pgraft contributors

# "pgraftctl join --site" copies from the relay of a standby site, and from the primary if that fails.
# Meanwhile the primary's slot for the copy advances, and health shows the copy.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftSystem qw(append children);
use Test::More;

set_up('relay');
my @west = ('--from', "host=$sockets port=$port{1}", '--site', 'west');

succeeds([ 'init', member_options(1), '--site', 'east' ], qr/is the primary/, 'init at a site');
$cluster->query(1, $_) for 'ALTER SYSTEM SET pgraft.standby_sites = on', 'SELECT pg_reload_conf()';
$cluster->eventually_is(1, 'SHOW pgraft.standby_sites', 'on', 'standby sites are on');

succeeds([ 'join', member_options(2), @west ], qr/Cloning .*port=\D?@{[ $port{1} ]}\b/, 'the first member of a site copies the primary');
$cluster->eventually_is(1, 'SELECT state, tags FROM pg_stat_pgraft_ha_members WHERE node_id = 2', 'streaming|nofailover,nosync,site=west', 'it streams');
$cluster->eventually_is(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'pgraft_copy2'", 0, 'the slot of its copy is dropped');
append("$data{2}/only_here", "a file\n");
like(slow_join(), qr/Cloning .*port=\D?@{[ $port{2} ]}\b/, 'the second member copies the first');
ok(-e "$data{3}/only_here", 'it has the files of the first');
my $cascaded = $cluster->wait_until('a member is cascaded', sub { $cluster->ask(1, 'SELECT node_id FROM pgraft_cascaded_standbys()') });
like($cascaded, qr/^[23]$/, 'one of them streams from the other');
succeeds([ 'join', member_options($cascaded), @west ], qr/Member $cascaded /, 'a cascaded member can repeat its join');

# pg_basebackup fails at a file that it cannot read.
my $relay = 5 - $cascaded;
append("$data{$relay}/unreadable", "a file\n");
chmod(0, "$data{$relay}/unreadable");
$cluster->shut_down($cascaded);
system('rm', '-rf', $data{$cascaded}, "$data{$cascaded}.pgraft");
my ($status, undef, $errors) = pgraftctl('join', member_options($cascaded), @west);
like("$status $errors", qr/^0 .*could not copy the relay, copying the primary instead/s, 'a member copies the primary if it cannot copy the relay');
ok(!-e "$data{$cascaded}/only_here", 'it has the files of the primary');
done_testing();

# Joins member 3, and checks the primary while the copy is held up.  Returns the output of pgraftctl.
sub slow_join
{
	my $checkpointer = $cluster->query(2, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
	kill('STOP', $checkpointer) or die 'could not stop the checkpointer';
	my $join = IPC::Run::start([ 'pgraftctl', 'join', member_options(3), @west ], '<', \'', '>&', \my $said);
	my $copier = hold_copy($join->{KIDS}[0]{PID}, $checkpointer);

	$cluster->eventually_is(1, "SELECT string_agg(code, ' ') FROM pgraft_health_findings() WHERE code IN ('member_cloning', 'login_roles')",
		'member_cloning', 'health shows a copy from the relay, and does not object to its role');

	# The slot of a streaming member's copy is dropped after 10 s without use.
	$cluster->query(1, "SELECT pg_create_physical_replication_slot('pgraft_copy2', true)");
	my ($lsn, $end) = split /\|/, $cluster->query(1, "SELECT pg_current_wal_lsn(), now() + '14s'");
	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'filler', ''), pg_switch_wal()") for 1 .. 2;
	my $kept = "FROM pg_replication_slots WHERE slot_name = 'pgraft_copy2'";
	$cluster->wait_until(
		'a slot has been advanced for 14 s',
		sub {
			$cluster->query(1, $_) for "SELECT pg_logical_emit_message(true, 'filler', ''), pg_sleep(1)", "SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn()) $kept";
			return $cluster->query(1, "SELECT now() > '$end'") eq 't';
		});
	is($cluster->query(1, "SELECT count(*) $kept"), 1, 'a slot that advances counts as used');
	$cluster->eventually_is(1, "SELECT restart_lsn > '$lsn' FROM pg_replication_slots WHERE slot_name = 'pgraft_copy3'", 't', "the primary's slot follows a copy from the relay");

	kill('CONT', $copier);
	ok($join->finish, 'the join completes') or diag($said);
	return $said;
}

# Stops pg_basebackup once its child streams WAL, and returns its pid.  The relay's checkpointer must be stopped.
sub hold_copy
{
	my ($pgraftctl, $checkpointer) = @_;
	my $sender_with = sub { my ($condition) = @_; $cluster->wait_until("the relay has $condition", sub { $cluster->ask(2, "SELECT pid FROM pg_stat_progress_basebackup WHERE $condition") }) };

	$sender_with->("phase = 'waiting for checkpoint to finish'");
	my ($copier) = grep { (readlink("/proc/$_/exe") // '') =~ m{/pg_basebackup$} } map { ($_, children($_)) } children($pgraftctl);
	kill('STOP', $copier) or die 'could not stop pg_basebackup';
	kill('CONT', $checkpointer);

	# pg_basebackup streams WAL once it has the start position, which the walsender sends with its first full buffer
	my $sender = $sender_with->('backup_streamed > 65536');
	kill('STOP', $sender) or die 'could not stop the walsender';
	kill('CONT', $copier);
	$cluster->wait_until('the copy streams WAL',
		sub { $cluster->ask(2, "SELECT count(*) FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid WHERE temporary AND state = 'streaming'") });
	kill('STOP', $copier);
	kill('CONT', $sender);
	return $copier;
}
