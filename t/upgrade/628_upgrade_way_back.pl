# Copyright (c) 2026, pgraft contributors

# A member that was kept on the old version is the way back from a major upgrade.  That loses nothing
# before the first write, and needs --allow-data-loss afterwards.  The others follow, with an archive that has
# the new version's timelines.  In mode strict, commits wait for a prepared standby beyond the hold.

use strict;
use warnings FATAL => 'all';

use File::Path qw(remove_tree);
use PgraftCtl;
use PgraftEventually;
use PgraftUpgrade;
use PostgreSQL::Test::Utils;
use Test::More;

use constant LAST_EPOCH => 'SELECT kind, loss_accepted FROM pgraft_history ORDER BY epoch DESC LIMIT 1';

make_members('back', '');
$cluster->query(1, 'CREATE TABLE kept (n int)' . ($old_major != $new_major ? ' TABLESPACE own' : '') . '; INSERT INTO kept VALUES (1)');
refused([ back(3) ], 1, qr/nothing to roll back/, 'upgrade --back without an upgrade');
before_first_write();
after_first_write();
done_testing();

sub back
{
	my ($id, @more) = @_;

	return ('upgrade', '--back', '--yes', '-D', $data{$id}, @more);
}

# Takes the upgraded members back, and removes their new data.
sub others_follow
{
	my ($primary, $rows, @ids) = @_;

	is($cluster->query($primary, "INSERT INTO kept VALUES (7) RETURNING current_setting('data_directory')"),
		$old_data{$primary}, 'the kept member accepts writes');
	for my $id (@ids)
	{
		succeeds([ back($id) ], qr/runs PostgreSQL $old_major.*streams from the primary/, "upgrade --back on upgraded member $id");
		succeeds([ back($id) ], qr/rolled back already/, "the same command again on member $id");
		$data{$id} = $old_data{$id};
		ok(-d "$new_data{$id}/base", "member $id keeps its new data");
		remove_tree($new_data{$id}, $old_major != $new_major ? glob("$directory/space$id/PG_${new_major}_*") : ());
	}
	$cluster->wait_stable(primary => $primary);
	is($cluster->query($_, 'SELECT array_agg(n ORDER BY n) FROM kept'), $rows, "member $_ has the rows of the old version") for 1 .. 3;
	eventually(sub { $cluster->query($primary, "SELECT last_archived_wal ~ ('^' || left(pg_walfile_name(pg_switch_wal()), 8) || '[0-9A-F]{16}\$') FROM pg_stat_archiver") },
		't', 'the old version archives its new timeline');
	return;
}

# The new primary still runs, and has a supervisor.
sub before_first_write
{
	succeeds([ upgrade_command(1, '--keep', 3) ], qr/is the primary/, 'upgrade of the primary');
	succeeds([ upgrade_command(2) ], qr/streams from the primary/, 'upgrade of a standby');
	$data{$_} = $new_data{$_} for 1, 2;
	{
		local $ENV{PATH} = "$new_bin:$ENV{PATH}";
		$cluster->start_run(1);
		$cluster->wait_until('the supervisor has taken over the server', sub { $cluster->said(1) =~ /taking over/ });
	}
	refused([ back(2) ], 1, qr/on a member that still runs PostgreSQL $old_major/, 'upgrade --back on an upgraded member first');
	append_to_file("$data{3}/postgresql.conf", $cluster->http_conf(3));
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{3}, '-l', "$data{3}.log");
	eventually(sub { $cluster->ask(3, "SELECT status, detail ~ 'is kept' FROM pgraft_health WHERE check_name = 'own server'") }, 'ok|t',
		'a member that was kept on purpose is not critical, also after a restart');
	$cluster->eventually_is($_, "SELECT string_agg(code, ' ') FROM pgraft_health_findings()", 'member_kept', "member $_ has no finding that fires an alert")
	  for 1 .. 3;
	succeeds([ 'status', '-D', $data{$_} ], qr/node3 .*\| old version /, "status on member $_") for 1, 3;
	succeeds([ 'list', '-D', $data{1} ], qr/node3 .*\| running .*old_version/, 'list shows no failure');
	like($cluster->http(3, '/', head => "Accept: text/html\r\n")->{text},
		qr/>is kept on the old version</, 'nor does the status page');
	succeeds([ back(3, '--check') ], qr/No commit is lost, because no client has written/, 'upgrade --back --check');
	is($cluster->query(1, 'SELECT pgraft_is_primary()'), 't', 'that changes nothing');
	succeeds([ back(3) ], qr/is the primary, with PostgreSQL $old_major/, 'upgrade --back before the first write');
	$cluster->eventually_is(3, LAST_EPOCH, 'rollback|f', 'the history records no loss');
	unlike($cluster->query(3, 'SHOW pgraft.member_tags'), qr/old_version/, 'the rollback removes the tag');
	is($cluster->ask(1, 'INSERT INTO kept VALUES (2) RETURNING n'), undef, 'the upgraded server accepts no write');

	# without its old directory, an upgraded member must not pass for a kept one
	rename($old_data{2}, "$old_data{2}.away") or die "could not move the old data: $!";
	$cluster->wait_until('member 2 knows of the way back', sub { $cluster->query(2, 'SHOW pgraft.member_state') =~ /role=reclone/ });
	refused([ back(2, '--allow-data-loss') ], 1, qr/no data directory of the old version/, 'upgrade --back on a member without its old directory');
	rename("$old_data{2}.away", $old_data{2}) or die "could not move the old data: $!";
	others_follow(3, '{1,7}', 1, 2);
	$cluster->stop_run(1, 'TERM');
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_stable(primary => 3);
	return;
}

# Member 2 is prepared, but its command hangs at first.  The new primary is lost in the end.
sub after_first_write
{
	my $prepared = start_job('', 'pgraftctl', upgrade_command(2, '--prepare'));

	$cluster->query(3, $_) for "ALTER SYSTEM SET pgraft.synchronous_mode = 'strict'", 'SELECT pg_reload_conf()';
	await_output($prepared, qr/Waiting for the upgrade of the primary/);
	kill('STOP', $prepared->{pid});
	my ($status, $said, $error) = pgraftctl(upgrade_command(3));
	is($status, 0, 'a second upgrade succeeds') or die $said, $error;
	$data{3} = $new_data{3};
	like($error, qr/no standby has followed within \d+ s.*is strict, so commits wait/s, 'the command says what happens without a standby');

	my $writer = start_job('', 'psql', '-XAt', '-d', $cluster->connection(3), '-c', 'INSERT INTO kept VALUES (3)');
	eventually(sub { $cluster->query(3, "SELECT wait_event FROM pg_stat_activity WHERE query ~ '^INSERT'") }, 'SyncRep', 'the first commit waits');
	is((finish_job($prepared, 'CONT'))[0], 0, 'the prepared standby follows later');
	$data{2} = $new_data{2};
	is((finish_job($writer))[0], 0, 'the commit is acknowledged then');

	$cluster->query(3, 'SELECT pgraft_pause()');
	system_or_bail("$new_bin/pg_ctl", 'stop', '-s', '-m', 'immediate', '-D', $data{3});
	refused([ back(1) ], 1, qr/clients have written/, 'upgrade --back after a write');
	succeeds([ back(1, '--allow-data-loss') ], qr/all commits since the upgrade.*is the primary.*is paused/s, 'upgrade --back --allow-data-loss');
	$cluster->eventually_is(1, LAST_EPOCH, 'forced_rollback|t', 'the history records the accepted loss');
	$cluster->query(1, 'SELECT pgraft_resume()');
	others_follow(1, '{1,7,7}', 2, 3);
	return;
}
