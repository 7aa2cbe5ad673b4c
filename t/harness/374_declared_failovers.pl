# Copyright (c) 2026, pgraft contributors

# A test fails at its end if its cluster has had a failover that it did not declare, and the
# failure names the epoch.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

my $check = 'the history has only the failovers that the test declares';

my ($passed, $said) = run_test('declared', switchover => 'any', crash => 1);
ok($passed, 'a test that declares its failovers passes') or diag($said);
like($said, qr/^ok 2 - $check\n1\.\.2$/m, 'the check of the history is the last result of a test');

($passed, $said) = run_test('undeclared', switchover => 1, silent => 1);
ok(!$passed, 'a test with other failovers fails');
like($said, qr/^not ok 2 - $check$/m, 'the check of the history is the result that fails');
like($said, qr/declares crash => 0, but the history has:\n#\s+epoch 4 \(dead, after server 3\)/, 'the failure names the epoch of an undeclared kind');
like($said, qr/declares switchover => 1, but the history has:\n#\s+epoch 2 .*\n#\s+epoch 3 /,
	'the failure names the epochs of a kind that has too many');
unlike($said, qr/epoch 1 |declares silent/, 'the failure names neither the first epoch nor a failover that did not happen');
done_testing();

# Runs the test in programs/, and returns whether it passed and what it printed.
sub run_test
{
	my (@arguments) = @_;
	my $ok = IPC::Run::run([ $^X, (map { "-I$_" } @INC), "$ENV{PGRAFT_SOURCE}/t/harness/programs/failovers.pl", @arguments ], '>&', \my $output);

	return ($ok, $output);
}
