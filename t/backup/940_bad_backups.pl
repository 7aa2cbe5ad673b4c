# Copyright (c) 2026, pgraft contributors

# A damaged backup is a finding, and never expires the last good one.  A proven one stays.  A job that hangs, or that a
# backup from the future blocks, is a finding, and the remedy in its hint works.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

require_pgbackrest();
set_up('bad_backups');
$cluster->expect_failovers(crash => 'any');
form_with_backups(1, 'repo1-retention-full' => 2);
system_or_bail(qw(pg_ctl stop -s -D), $data{1});
system_or_bail(qw(pg_checksums --enable --no-sync), $data{1}) if (run_command([ 'pg_controldata', $data{1} ]))[0] =~ /checksum version: +0/;
$cluster->set_clock(1, 0);
{
	local %ENV = (%ENV, %{ $cluster->{environment}{1} });
	system_or_bail(qw(pg_ctl start -s -D), $data{1}, '-l', "$data{1}.log");
}
$cluster->query($cluster->wait_primary, 'CREATE TABLE cold WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 1000)');
my ($start) = back_up(1) =~ /^0 .*backup start archive = (\w+)/s;
ok($start, 'a good backup');

invalid_page();
truncated_wal();
proven();
without_surplus();
future();
stall();
other_time_zone();
done_testing();

sub full { return grep { /F$/ } backups(1); }

sub overwrite
{
	my ($path, $bytes) = @_;

	open(my $file, '+<', $path) or die "could not open \"$path\": $!";
	sysseek($file, 4000, 0) and sysread($file, my $before, length $bytes) or die "could not read \"$path\": $!";
	sysseek($file, 4000, 0) and syswrite($file, $bytes) or die "could not write \"$path\": $!";
	close($file);
	return $before;
}

sub invalid_page
{
	my ($good) = full();
	my $table = "$data{1}/" . $cluster->query(1, "SELECT pg_relation_filepath('cold')");
	my $intact = overwrite($table, 'damage');
	my @wal = glob("$directory/repo1/archive/main/*/*/*.lz4");

	like(back_up(1, qw(--type incr)), qr/^1 .*is damaged: the database has pages with wrong checksums/s, 'an invalid page fails the job');
	is(backup_findings(1), 'backup_damaged backup_failed', 'health shows a damaged incremental backup');
	configure_backups('repo1-retention-full' => 1);
	like(back_up(1), qr/^1 .*keeping backup $good/s, 'a damaged full backup does not expire the good one');
	push @wal, glob("$directory/repo1/archive/main/*/*/*.lz4");
	my $damaged = (full())[-1];
	my $output = back_up(1);

	is_deeply([ grep { $_ le $damaged } full() ], [$good], 'damaged backups expire each other');
	is_deeply([ grep { !-e && (split m{/})[-1] ge $start } @wal ], [], 'the good one keeps its WAL');
	my ($command) = $output =~ /hint: "(pgbackrest info [^"]+)"/;
	like((run_command([ split(' ', $command) ]))[0], qr/error list: base/, 'the command in the hint names the file');

	overwrite($table, $intact);
	like(back_up(1), qr/^0 .*Verifying backup/s, 'after the repair, a backup that will be the only one is verified');
	is(scalar(full()), 1, 'the retention applies again');
	is(backup_findings(1), '', 'the findings have ended');
	return;
}

sub truncated_wal
{
	configure_backups('repo1-retention-full' => 2);
	my ($first) = back_up(1) =~ /backup start archive = (\w+)/;
	my ($segment) = glob("$directory/repo1/archive/main/*/*/$first-*");
	my @before = full();

	truncate($segment, 100) or die "could not truncate a segment: $!";

	# with this value of start-fast, the job gets only as far as the early expiry
	configure_backups('repo1-retention-full' => 1, 'job-retry' => 0, 'start-fast' => 'maybe');
	like(back_up(1), qr/^1 .*keeping the older backups/s, 'a backup with damaged WAL expires no other');
	is_deeply([ full() ], \@before, 'both are there');
	is(backup_findings(1), 'backup_damaged backup_failed', 'health shows it');
	configure_backups('repo1-retention-full' => 1, 'job-retry' => 0);
	like(back_up(1, qw(--type incr)), qr/^0 .*backup size/s, 'the next incremental job succeeds');
	ok(backups(1) && !grep({ $_ le $before[-1] || !/F$/ } backups(1)), 'it has taken a full backup, which earlier damage does not keep from expiring others');
	is(backup_findings(1), 'backup_failed', 'the damage is no longer a finding');
	return;
}

sub store { my ($key, $value) = @_; return $cluster->query(1, "SELECT pgraft_kv_put('pgraft/backup/$key', '$value')"); }

sub proven
{
	my ($proven) = full();
	my @wal = glob("$directory/repo1/archive/main/*/*/*.lz4");
	my %keys = (schedule => '15 0', passed => time() - 14 * 86400, proven => "1 $proven\n", failed => 'here');

	store("test/$_", $keys{$_}) for keys %keys;
	like(back_up(1), qr/^0 .*Keeping backup $proven/s, 'the job keeps the backup that a restore test has proven');
	my $next = (full())[-1];

	like(back_up(1), qr/^0 (?!.*Verifying.*backup start)/s, 'that is no reason for an early expiry');
	is_deeply([ grep { $_ le $next } full() ], [$proven], 'the others expire, although a later test has failed');
	is_deeply([ grep { !-e } @wal ], [], 'the proven one keeps its WAL');
	store('test/passed', time() - 16 * 86400);
	back_up(1, '--if-needed');
	is(scalar(grep { $_ eq $proven } full()), 0, 'it expires when the proof is overdue');
	$cluster->query(1, "SELECT pgraft_kv_delete_prefix('pgraft/backup/test/')");
	return;
}

sub without_surplus
{
	configure_backups('repo1-retention-archive' => 1);
	store('invalid', '1 ' . (full())[-1] . "\n");
	like(back_up(1), qr/^0 .*Verifying backup/s, 'after a failed verification, WAL expires only if the new backup passes');
	return;
}

# pgBackRest takes the time from the server.
sub future
{
	my @before = full();

	configure_backups();
	$cluster->set_clock(1, 3600);
	like(back_up(1), qr/^0 /, 'a backup from the future');
	$cluster->set_clock(1, 0);
	my $future = (full())[-1];

	like(back_up(1), qr/^1 .*has a date in the future.*backup --expire-future/s, 'the next job names the cause and its remedy');
	is(backup_findings(1), 'backup_failed backup_in_future', 'so does health');
	like(back_up(1, '--expire-future'), qr/^1 .*$future.*Use --yes/s, 'the remedy lists the backup, and asks');
	like(back_up(1, qw(--expire-future --yes)), qr/^0 .*Removing .*backup[.]history/s, 'the remedy works');
	is((full())[0], $before[0], 'the earlier backup stays');
	is(backup_findings(1), '', 'the findings have ended');
	$cluster->query(1, "SELECT pgraft_kv_put('pgraft/backup/last', '" . (time() + 7200) . "')");
	is(backup_findings(1), 'backup_in_future', 'a success in the future is a finding before the next job');
	return;
}

# Labels are in local time.
sub other_time_zone
{
	{
		my $offset = `date +%z` / 100;
		local $ENV{TZ} = sprintf('FAST%+d', -$offset - 5);

		like(back_up(1, qw(--type incr)), qr/^0 /, 'a backup in another time zone');
	}
	my @before = backups(1);

	like(back_up(1, qw(--expire-future --yes)), qr/^1 .*from another time zone/s, 'it does not count as one from the future');
	is_deeply([ backups(1) ], \@before, 'it stays');
	return;
}

# The stand-in for "pgbackrest backup" has a worker, which is busy until a file appears and then freezes.
sub stall
{
	my ($real) = grep { -x } map { "$_/pgbackrest" } split(/:/, $ENV{PATH});
	my $heartbeat = "SELECT split_part(pgraft_kv_get('pgraft/backup/running'), ' ', 3)";

	mkdir("$directory/bin") or die "could not create a directory: $!";
	append_to_file("$directory/bin/pgbackrest", <<"END");
#!/bin/sh
case " \$* " in *' backup '*) ;; *) exec '$real' "\$@" ;; esac
sh -c 'echo \$\$ >$directory/worker; until [ -e $directory/freeze ]; do head -c 300000 /dev/zero >/dev/null; sleep 0.1; done; kill -STOP \$\$'
exit 1
END
	chmod(0755, "$directory/bin/pgbackrest") or die "could not change a mode: $!";
	my $job = do
	{
		local $ENV{PATH} = "$directory/bin:$ENV{PATH}";
		on_member(1, sub { IPC::Run::start([ qw(pgraftctl backup --stall-timeout 3 -D), $data{1} ], '&>', "$directory/job.log") });
	};
	$cluster->wait_until('the worker runs', sub { -s "$directory/worker" });
	my $begun = $cluster->query(1, $heartbeat);

	$cluster->eventually_is(1, "SELECT ($heartbeat)::bigint > $begun + 1", 't', 'a slow job reports its progress');
	append_to_file("$directory/freeze", '');
	like(back_up(1), qr/^1 .*another backup job, process \d+, makes no progress/s, 'a later job does not queue behind a frozen one');
	my ($cure) = $cluster->query(1, "SELECT hint FROM pgraft_health_findings() WHERE code = 'backup_stalled'") =~ /"(kill [^"]+)"/;

	ok($cure, 'health shows the frozen job, and a command') or return;
	run_log([ 'sh', '-c', $cure ]);
	$job->finish;
	chomp(my $worker = slurp_file("$directory/worker"));
	$cluster->wait_until('the command has ended the worker, too', sub { (eval { slurp_file("/proc/$worker/stat") } // ') Z') =~ /\) Z/ });
	like(back_up(1), qr/^0 /, 'the next job succeeds');
	is(backup_findings(1), '', 'it ends the findings');
	return;
}
