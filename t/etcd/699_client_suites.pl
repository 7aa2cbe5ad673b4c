# Copyright (c) 2026, pgraft contributors

# The tests of Debian's python3-etcd3gw and python3-tooz run against etcd, and then against pgraft
# behind the adapter of test/etcd.  Exactly those in test/etcd/left_out.txt do not pass.
# Runs only with "make test-etcd-clients".

use strict;
use warnings FATAL => 'all';

use PgraftEtcdApi;
use PgraftSystem qw(slurp succeeded);
use Test::More;

my $source = "$ENV{PGRAFT_SOURCE}/test/etcd";

for my $store (PgraftEtcdApi::STORES)
{
	my $api = PgraftEtcdApi->new($store);
	my %listed = left_out($store);

	for my $suite (qw(etcd3gw tooz))
	{
		my $file = $api->log_file("${suite}_outcomes");
		my %count = (passed => 0, failed => 0, skipped => 0);

		ok(succeeded($api->log_file($suite), 'timeout', 900, PgraftEtcdApi::PYTHON, "$source/run_suite.py", $suite, $file),
			"$store: the tests of $suite come to their end");
		for (split(/\n/, slurp($file)))
		{
			my ($test, $outcome) = split;
			my $expected = delete $listed{$test} // 'passed';

			is($outcome, $expected, "$store: $test has the outcome $expected");
			$count{$outcome}++;
		}
		cmp_ok($count{passed}, '>', 0, "$store: tests of $suite have run");
		diag("$store, $suite: $count{passed} passed, $count{failed} failed, $count{skipped} skipped");
	}
	is_deeply([ sort keys %listed ], [], "$store: each listed test exists");
	$api->finish;
}
done_testing();

# Returns the listed tests of a store, each with its outcome.
sub left_out
{
	my ($store) = @_;
	my (%listed, $outcome, $stores);

	for (grep { !/^(#|$)/ } split(/\n/, slurp("$source/left_out.txt")))
	{
		if (/^(failed|skipped) with (etcd|pgraft|both): \S/)
		{
			($outcome, $stores) = ($1, $2);
			next;
		}
		my ($test) = /^\t(\S+)$/;

		die "left_out.txt: \"$_\" is neither a reason nor a test below one" if !$test || !$outcome;
		$listed{$test} = $outcome if $stores eq 'both' || $stores eq $store;
	}
	return %listed;
}
