# Copyright (c) 2026, pgraft contributors

# The alert rules of deploy/: promtool accepts them, and each alert fires when it should.  t/manual/611
# checks that a server has each metric of the rules and of the dashboard.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

my $deploy = "$ENV{PGRAFT_SOURCE}/deploy";

SKIP:
{
	skip('there is no promtool', 2) if !grep { -x "$_/promtool" } split /:/, $ENV{PATH};
	succeeds('promtool accepts the rules', 'promtool', 'check', 'rules', "$deploy/prometheus/pgraft.rules.yml");
	succeeds('each alert fires when it should', 'promtool', 'test', 'rules', "$deploy/prometheus/pgraft.test.yml");
}
done_testing();

sub succeeds
{
	my ($name, @command) = @_;
	my $said = '';

	ok(IPC::Run::run(\@command, '>&', \$said), $name) or diag($said);
	return;
}
