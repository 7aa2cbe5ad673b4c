# Copyright (c) 2026, pgraft contributors

# "pgraftctl restore-test" yields to its member: it has a low priority, and gives up when the disk fills or the member
# is promoted.  A killed test is cleaned up, and two skipped ones are a warning.  Each repository is tested alone, and
# the test also runs without a member.  Nothing in a database stops it, or runs in it.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use IPC::Run ();
use PgraftBackups;
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PgraftSystem qw(exit_code);
use PostgreSQL::Test::Utils;
use Test::More;

require_pgbackrest();
set_up('restore_test_guards');
$cluster->expect_failovers(crash => 'any', switchover => 1);
my $usual = "$data{2}.restore-test";
install_brake();
form_with_backups(1, 'repo2-path' => "$directory/repo2", 'repo2-retention-full' => 9, 'repo2-bundle' => 'y');

without_standby();
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1, standbys => [ 2, 3 ]);
like(restore_test(1), qr/^1 .*not a standby/s, 'the primary refuses a manual test');
like(restore_test(2), qr/^1 .*there was no backup/s, 'a test without a backup fails');
like(back_up(1), qr/^0 /, 'a backup');

full_disk();
killed();
another_machine();
second_repository();
overdue();
promotion();
done_testing();

# Puts a pgbackrest into PATH that holds up a scratch server while the file "brake" exists.
sub install_brake
{
	my ($real) = grep { -x } map { "$_/pgbackrest" } split /:/, $ENV{PATH};

	mkdir("$directory/bin") or die "could not create a directory: $!";
	append_to_file("$directory/bin/pgbackrest", <<~"END");
		#!/bin/bash
		while [[ \$PWD = *restore-test/data && -e $directory/brake ]]; do touch $directory/held; sleep 0.1; done
		exec -a "\$0" $real "\$@"
		END
	chmod(0755, "$directory/bin/pgbackrest") or die "could not change a mode: $!";
	$ENV{PATH} = "$directory/bin:$ENV{PATH}";	## no critic (RequireLocalizedPunctuationVars)
	return;
}

# Starts a test on member 2, and waits until it replays.  Returns its harness, and the function that awaits its result.
sub begin_test
{
	my (@options) = @_;
	my $output = '';

	unlink("$directory/held");
	append_to_file("$directory/brake", '');
	my $run = IPC::Run::start([ qw(pgraftctl restore-test -D), $data{2}, @options ], '<', \'', '>&', \$output, IPC::Run::timeout(300));
	$cluster->wait_until('the scratch server replays', sub { $run->pump_nb; -e "$directory/held" });
	return ($run, sub { $run->finish; unlink("$directory/brake"); return exit_code($run->full_result) . " $output" });
}

sub scratch_pid { my ($path) = @_; return (slurp_file("$path/data/postmaster.pid") =~ /^(\d+)/)[0]; }

sub is_gone { my ($pid) = @_; return !-e "/proc/$pid/cwd"; }

sub without_standby
{
	like(restore_test(1, '--scheduled'), qr/^3 .*had no standby/s, 'a cluster without a standby skips the test');
	like(test_health(1), qr/^ok /, 'one skipped test is no warning');
	restore_test(1, '--scheduled');
	like(test_health(1), qr/^restore_test_skipped 2 restore tests in a row .*no standby/, 'two are');
	like(restore_test(1, '--off'), qr/^0 /, 'the tests are turned off');
	is(test_health(1), '', 'health has forgotten them');
	return;
}

sub full_disk
{
	$cluster->make_disk(2, undef, abs_path($directory));
	local %ENV = (%ENV, %{ delete $cluster->{environment}{2} });
	my (undef, $finish) = begin_test();
	my $pid = scratch_pid($usual);
	my %settings = slurp_file("/proc/$pid/cmdline") =~ /--([\w.]+)=([^\0]*)/g;

	cmp_ok(getpriority(0, $pid), '>=', 10, 'the scratch server has a low priority');
	is(slurp_file("/proc/$pid/oom_score_adj"), "1000\n", 'it is the first choice of the OOM killer');
	is((stat $usual)[2] & oct(777), oct(700), 'no other user can enter its directory');
	is_deeply([ @settings{qw(archive_mode listen_addresses max_worker_processes)} ], [ 'off', '', 0 ], 'it is isolated');
	like(restore_test($_, '--scheduled'), qr/^0 Nothing to do/, "member $_ starts no second test") for 2, 3;
	like(restore_test(3), qr/^1 .*another restore test is running/, 'a manual one is refused');
	on_member(2, sub { pgraftctl(qw(repository check -D), $data{2}) });
	ok(-e "$usual/data/PG_VERSION", 'the check of the repository leaves a running test alone');

	$cluster->disk(2, no_room => 1);
	like($finish->(), qr/^3 .*the disk was filling up/s, 'the test gives up when the disk fills');
	ok(is_gone($pid) && !-e $usual, 'its server and its files are gone');
	like(restore_test(2), qr/^3 .*0 MB of free space/s, 'without room, it does not begin');
	like($cluster->query(1, q{SELECT detail FROM pgraft_health_findings() WHERE code = 'restore_test_skipped'}),
		qr/^2 restore tests .* on node2, because the disk had 0 MB/, 'health names the cause');
	return;
}

sub killed
{
	my $elsewhere = "$directory/pgraft-restore-test";
	my ($run, $finish) = begin_test('--directory', $directory);
	my $pid = scratch_pid($elsewhere);

	$run->signal('KILL');
	$cluster->wait_until('the scratch server of a killed test exits', sub { is_gone($pid) });
	$finish->();
	on_member(2, sub { pgraftctl(qw(repository check -D), $data{2}) });
	ok(!-e $elsewhere && !-l $usual, 'the check of the repository removes the files of a killed test');

	mkdir($_) or die "could not create a directory: $!" for $usual, "$usual/data";
	succeeds([ $_, '-D', $data{2} ], qr/./, $_) for qw(stop start);
	ok(!-e $usual, 'so does the start of the member');
	$cluster->wait_stable(primary => 1, standbys => [ 2, 3 ]);
	return;
}

# It uses the directory of the killed test, whose lock in the store has not expired.
sub another_machine
{
	$cluster->query(1, $_) for 'CREATE DATABASE "odd \' name"', 'ALTER DATABASE "odd \' name" ALLOW_CONNECTIONS false',
	  q{ALTER DATABASE template1 SET default_transaction_read_only = on}, q{CREATE EXTENSION amcheck VERSION '1.0'},
	  "CREATE FUNCTION tell() RETURNS event_trigger LANGUAGE plpgsql AS \$\$BEGIN COPY (SELECT) TO '$directory/told'; END\$\$",
	  'CREATE EVENT TRIGGER tell ON ddl_command_start EXECUTE FUNCTION tell()', 'ALTER EVENT TRIGGER tell ENABLE ALWAYS';
	local $ENV{PGPASSFILE} = "$data{1}.superuser.pgpass";
	my @result = pgraftctl(qw(restore-test -h 127.0.0.1 -p), $port{1}, '--directory', $directory);

	like("@result", qr/^0 .*has passed/s, 'a test without a member passes');
	ok(!-e "$directory/told", 'it has fired no event trigger');
	ok(!-e "$directory/pgraft-restore-test", 'it leaves nothing');
	like(test_health(1), qr/^ok The last proof/, 'it ends the findings');
	return;
}

sub second_repository
{
	my $segment = archive_all(1);
	my ($file) = glob("$directory/repo2/archive/main/*/*/$segment-*");

	rename($file, "$directory/segment") or die "could not move a segment: $!";
	like(restore_test(2), qr/^1 .*has failed: .*repository 2/s, 'the first repository does not cover a gap in the second');
	rename("$directory/segment", $file) or die "could not move the segment back: $!";
	return;
}

sub overdue
{
	my $days_ago = sub { time() - 86_400 * shift };

	restore_test(1, '--off');
	$cluster->query(1, "SELECT pgraft_kv_put('pgraft/backup/test/schedule', '15 ${\ $days_ago->(30)}')");
	$cluster->query(1, "SELECT pgraft_kv_put('pgraft/backup/test/passed', '${\ $days_ago->(16)} 7200000 LABEL pg_amcheck')");
	like(test_health(1), qr/^restore_test_overdue .* 15 days.*restored in 120 min/, 'two tests that never ran are a warning');
	restore_test(1, qw(--scheduled --max-age 20));
	like(test_health(1), qr/^ok /, 'the maximum age can be raised');
	return;
}

sub promotion
{
	my (undef, $finish) = begin_test();

	succeeds([ qw(switchover --yes -D), $data{1}, 2 ], qr/./, 'switchover');
	like($finish->(), qr/^3 .*skipped, because the member/s, 'the test gives up when its member is promoted');
	ok(!-e $usual, 'nothing is left');
	return;
}
