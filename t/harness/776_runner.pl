# Copyright (c) 2026, pgraft contributors

# One run of scripts/run-tests reports every file that fails, dies, bails out or hangs, and leaves no
# process behind.  Sections and shards lose no file, and times are recorded.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use File::Path qw(make_path);
use IPC::Run;
use PgraftSchedule;
use PostgreSQL::Test::Utils;
use Test::More;

my $source = $ENV{PGRAFT_SOURCE};
my $tree = abs_path(PostgreSQL::Test::Utils::tempdir());

make_path("$tree/t", "$tree/build/unit");
system_or_bail('cp', '-R', "$source/scripts", $tree);
system_or_bail('cp', '-R', "$source/t/lib", "$tree/t");
delete $ENV{NO_SKIP};
failures();
skips();
hang();
selection();
times_of_files();
done_testing();

# Runs shell scripts as unit tests, and returns the runner's exit code and output.
sub run_units
{
	my (%scripts) = @_;
	local @ENV{qw(PGRAFT_TMPDIR BUILD SHARD)} = ($tree, 'build', '');

	unlink(glob("$tree/build/unit/*"));
	for my $name (keys %scripts)
	{
		append_to_file("$tree/build/unit/test_$name", "#!/bin/sh\n$scripts{$name}\n");
		chmod(0755, "$tree/build/unit/test_$name");
	}
	IPC::Run::run([ "$tree/scripts/run-tests", 'unit' ], '>&', \my $said);
	return ($? >> 8, $said);
}

sub failures
{
	my ($status, $said) = run_units(
		a_bails => 'echo 1..1; echo ok 1; echo "Bail out!  no server"',
		b_dies => 'echo 1..1; exit 3',
		c_fails => 'echo 1..1; echo not ok 1 - the sum',
		d_skips => 'echo "1..0 # SKIP no tool"',
		e_passes => 'echo 1..1; echo ok 1');

	is($status, 1, 'a run with failures fails');
	like($said, qr{^  build/unit/test_a_bails: Bail out! no server}m, 'a file that bails out is listed, although it exits with 0');
	like($said, qr{^  build/unit/test_b_dies: }m, 'a file that dies is listed');
	like($said, qr{^  build/unit/test_c_fails: not ok 1 - the sum}m, 'a failed assertion is listed');
	like($said, qr{^Skipped: build/unit/test_d_skips$}m, 'a skipped file is listed');
	like($said, qr/^2 passed, 3 failed$/m, 'all files have run, and each failure counts');
	return;
}

sub skips
{
	local $ENV{NO_SKIP} = 1;
	my ($status, $said) = run_units(
		lacks_tool => 'echo "1..0 # SKIP no tool"',
		other_version => "# Only for PostgreSQL 12.\n" . 'echo "1..0 # SKIP too new"',
		passes => 'echo 1..1; echo ok 1');

	is($status, 1, 'with NO_SKIP, a file that skips itself fails the run');
	like($said, qr{^  build/unit/test_lacks_tool: skipped: no tool$}m, 'that file is listed with its reason');
	like($said, qr/^1 passed, 1 failed$/m, 'a file for another version of PostgreSQL may skip itself');
	return;
}

sub hang
{
	my ($status, $said) = run_units(forks => "tail -f /dev/null >/dev/null 2>&1 & echo \$! >$tree/pid; echo 1..1; echo ok 1");

	is($status, 0, 'a run without failures succeeds');
	ok(!kill(0, slurp_file("$tree/pid") + 0), 'a process that a test has left behind is gone');

	local $ENV{FILE_SECONDS} = 1;
	($status, $said) = run_units(hangs => 'echo 1..1; exec tail -f /dev/null');
	like($said, qr{^  build/unit/test_hangs: }m, 'a file that hangs is terminated and listed');
	return;
}

sub selection
{
	my $schedule = PgraftSchedule->new($source);
	my @all = sort map { substr($_, length "$source/") } glob("$source/t/*/*.pl");

	is_deeply([ sort map { $schedule->files(shard => [ $_, 3 ]) } 1 .. 3 ], \@all, 'the shards have each file once');
	is_deeply([ sort map { $schedule->files($_ => ['test']) } qw(sections except) ], \@all, '"make test" and the rest have each file once');
	is_deeply([ grep { $schedule->runs_alone($_) } $schedule->section('test') ], [], 'no file of "make test" runs alone');
	ok(!eval { $schedule->files($_ => ['nonsense']) }, "unknown $_ are refused") for qw(sections words);
	return;
}

sub times_of_files
{
	my $schedule = PgraftSchedule->new($tree);

	make_path("$tree/t/x");
	append_to_file("$tree/t/x/$_.pl", '') for qw(long new short);
	append_to_file("$tree/t/times", "t/x/gone.pl 5\nt/x/long.pl 20\nt/x/short.pl 3\n");
	is(join(' ', $schedule->files), 't/x/long.pl t/x/short.pl t/x/new.pl', 'the longest file starts first');

	append_to_file("$tree/measured", "t/x/new.pl 7\nt/x/long.pl 30\n");
	$schedule->record_times("$tree/measured", "$tree/build/times");
	is_deeply({ PgraftSchedule::read_times("$tree/build/times") }, { 't/x/long.pl' => 30, 't/x/new.pl' => 7, 't/x/short.pl' => 3 },
		'the record has the newest time of each file that exists');
	return;
}
