# Copyright (c) 2026, pgraft contributors

# The alert rules of deploy/: promtool accepts them, and each alert fires when it should.  t/manual/611
# checks that a server has each metric of the rules and of the dashboard.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use JSON::PP;
use PostgreSQL::Test::Utils;
use Test::More;

my $deploy = "$ENV{PGRAFT_SOURCE}/deploy";

SKIP:
{
	skip('there is no promtool', 4) if !grep { -x "$_/promtool" } split /:/, $ENV{PATH};
	succeeds('promtool accepts the rules', 'promtool', 'check', 'rules', "$deploy/prometheus/pgraft.rules.yml");
	succeeds('each alert fires when it should', 'promtool', 'test', 'rules', "$deploy/prometheus/pgraft.test.yml");
	each_critical_finding_pages();
}
done_testing();

# Gives each code that the manual calls critical a cluster of its own, and tests that all of these page.
sub each_critical_finding_pages
{
	my (undef, %checks) = split /^## Check: (.*)$/m, slurp_file("$ENV{PGRAFT_SOURCE}/docs/reference/health-checks.md");
	my $file = "$PostgreSQL::Test::Utils::tmp_check/critical.yml";
	my (@series, @expected);

	for my $check (sort keys %checks)
	{
		for my $code ($checks{$check} =~ /^### (\w+)\n\n.*\bcritical\b/mgi)
		{
			my $labels = qq{scope="$code", name="a", check="$check"};

			push @series, map { { series => $_, values => '2x20' } } "pgraft_health_status{$labels}", qq{pgraft_health_finding{$labels, code="$code"}};
			push @expected, { labels => qq{{scope="$code"}}, value => 1 };
		}
	}
	cmp_ok(scalar(@expected), '>', 30, 'the manual lists the critical findings');
	append_to_file($file, encode_json({ rule_files => ["$deploy/prometheus/pgraft.rules.yml"], tests => [
		{ interval => '15s', input_series => \@series, promql_expr_test => [
			{ expr => 'count by (scope) (ALERTS{alertstate="firing", severity="critical"})', eval_time => '2m', exp_samples => \@expected } ] } ] }));
	succeeds('each critical finding fires exactly one critical alert', 'promtool', 'test', 'rules', $file);
	return;
}

sub succeeds
{
	my ($name, @command) = @_;
	my $said = '';

	ok(IPC::Run::run(\@command, '>&', \$said), $name) or diag($said);
	return;
}
