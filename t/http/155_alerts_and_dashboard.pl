# Copyright (c) 2026, pgraft contributors

# The alert rules and the dashboard of deploy/: promtool accepts the rules, each alert fires when
# it should, and a real server has each metric that is asked for.
# Takes 7 s.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $deploy = "$ENV{PGRAFT_SOURCE}/deploy";

SKIP:
{
	skip('there is no promtool', 2) if !grep { -x "$_/promtool" } split /:/, $ENV{PATH};
	succeeds('promtool accepts the rules', 'promtool', 'check', 'rules', "$deploy/prometheus/pgraft.rules.yml");
	succeeds('each alert fires when it should', 'promtool', 'test', 'rules', "$deploy/prometheus/pgraft.test.yml");
}
metrics_exist();
done_testing();

sub succeeds
{
	my ($name, @command) = @_;
	my $said = '';

	ok(IPC::Run::run(\@command, '>&', \$said), $name) or diag($said);
	return;
}

# Some metrics exist only after a change of the primary, or with certificates.
sub metrics_exist
{
	my $cluster = PgraftCluster->new(ha => 1, small => 1, http => 1, nodes => 3, patient => 1, tls => 1);
	my $answer = PostgreSQL::Test::Utils::tempdir() . '/metrics';

	$cluster->form;
	my $old = $cluster->wait_primary;
	$cluster->query($old == 1 ? 2 : 1, 'SELECT pgraft_switchover()');
	my $new = $cluster->wait_primary(not => $old);
	$cluster->settle('after the switchover');
	$cluster->wait_until('the new primary knows how long the switchover took',
		sub { defined $cluster->metric($new, 'pgraft_last_failover_duration_seconds') });
	append_to_file($answer, $cluster->http($new, '/metrics')->{text});
	succeeds('a server has each metric of the rules and the dashboard', $^X, "$ENV{PGRAFT_SOURCE}/scripts/check-metrics", $answer);
	return;
}
