# Copyright (c) 2026, pgraft contributors

# The stages of .ci/run and "make test-release" continue after a failure, run alone, and are summed up.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

my $tree = abs_path(PostgreSQL::Test::Utils::tempdir());

append_to_file("$tree/run", "set -u\ncd '$tree'\n. '$ENV{PGRAFT_SOURCE}/scripts/stages.sh'\n" . <<'SH');
stage compile 'fails without a sum' sh -c 'echo "a.c:1:1: error: no"; seq 9; exit 2'
stage tests 'fails twice' sh -c 'printf "Skipped: third\nFailed:\n  first: why\n  second: why\n5 passed, 2 failed\n"; exit 1'
stage late 'fails after a good sum' sh -c 'echo "1 passed, 0 failed"; echo "disk full"; exit 1'
stage good 'passes' sh -c 'echo "selected: ${TAP:-all}"; echo "3 passed, 0 failed"; echo "4 passed, 0 failed"'
run_stages ./run "$@"
SH

my ($status, $said) = run_stages();
my ($summary) = $said =~ /^==== good: ok after \d+:\d\d\n(.*)/ms;

is($status, 1, 'a run fails although its last stage passes');
is(join(' ', $summary =~ /^(\w+) +(ok|FAILED) +\d+:\d\d /mg), 'compile FAILED tests FAILED late FAILED good ok', 'each stage has its result and time');
like($summary, qr/^  \Q$_\E$/m, "the summary has \"$_\"") for 'a.c:1:1: error: no', 'first: why', 'second: why', 'disk full';
like($summary, qr/^Skipped in tests: third$/m, 'the summary names skipped files');
like($summary, qr{: \./run compile tests late\n13 passed, 4 failed\n\z}, 'it ends with the command for the failed stages, and the sum');

local $ENV{TAP} = 'some';
($status, $said) = run_stages('good');
is($status, 0, 'a stage runs alone');
like($said, qr/^selected: all$/m, "the caller's selection of tests does not reach a stage");
like($said, qr/\n7 passed, 0 failed\n\z/, 'the logs of an earlier run do not count');

($status, $said) = run_stages('good', 'goood');
is($status, 2, 'an unknown stage is refused');
like($said, qr/\Athere is no stage "goood".*\ncompile +fails/, 'the refusal comes before any stage, and lists them');
done_testing();

sub run_stages
{
	my (@arguments) = @_;

	IPC::Run::run([ 'bash', "$tree/run", @arguments ], '>&', \my $output);
	return ($? >> 8, $output);
}
