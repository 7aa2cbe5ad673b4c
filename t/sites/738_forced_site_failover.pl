# Copyright (c) 2026, pgraft contributors

# With a majority in reach, "failover --site" is an ordinary failover.  It stays one if the only voter is away
# for a while, as in the restart that demotes it.  A proxy then follows a real takeover.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftProxy;
use PgraftSystem qw(exit_code);
use PgraftTakeover;
use Test::More;

form_sites([1], [2]);
$cluster->expect_failovers(operator => 'any', not_promoted => 'any');
stays_failover();
proxy_follows() if PgraftProxy::pgbouncer_version();
done_testing();

# The command loses its session, as it would on the old primary.  Member 2 would take over after 4 s
# without a majority, and the voter is down for longer.
sub stays_failover
{
	$cluster->pause_at(2, 'report');
	my $command = $cluster->launch(2, 'pgraftctl', failover_command(2, 'west'));

	$cluster->wait_paused('report', 2);
	$cluster->stop(1, 'immediate');
	$cluster->query(2, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ '^SELECT [a-z.]*pgraft_failover'");
	$cluster->wait_until('the failover has waited for 6 s, or has ended',
		sub { $cluster->query(2, "SELECT bool_or(takeover) OR now() - max(began_at) > '6 s' FROM pgraft_history") eq 't' });
	$cluster->pause_at(2);
	$cluster->start_run(1);
	waitpid($command, 0);
	is(exit_code($?), 0, 'the failover succeeds') or die $cluster->said(2);
	is($cluster->query(2, 'SELECT count(*) FROM pgraft_history WHERE takeover'), 0, 'a short absence of the voter causes no takeover') or die 'takeover';
	wait_votes(2, 2);
	$cluster->wait_stable(primary => 2);
	return;
}

# The proxy reaches both sites all the time.
sub proxy_follows
{
	$cluster->query(2, "GRANT INSERT ON marks TO client; ALTER ROLE client PASSWORD 'one'; " . PgraftProxy::ROLE);
	for my $id (1, 2)
	{
		$cluster->node($id)->append_conf('pg_hba.conf', 'host all pgraft_proxy 10.77.0.0/24 scram-sha-256');
		$cluster->query($id, 'SELECT pg_reload_conf()');
	}
	my %port = map { $_ => $cluster->node($_)->port } 1, 2;
	my $proxy = PgraftProxy->new(from => "10.77.0.2:$port{2}", log => "$directory/proxy.log", options => [ '--certificates', "$directory/tls" ]);
	my $writes_at = sub { $proxy->ask('write', 'user=client password=one', "INSERT INTO marks VALUES ($_[0]) RETURNING inet_server_port()") };

	is($writes_at->(1), $port{2}, 'the proxy leads to the primary');
	$cluster->wait_replayed;
	$cluster->cut_link;
	is((ctl_at(1, failover_command(1, 'east')))[0], 0, 'the takeover succeeds') or die 'no takeover';
	$cluster->wait_until('the proxy leads to the new site', sub { $proxy->leads_to('primary') eq $port{1} });
	is($cluster->query(2, 'SELECT pgraft_is_primary()'), 't', 'the old site still accepts writes');
	is($writes_at->(2), $port{1}, 'clients of the proxy write at the site that has taken over');
	is(marks(2), '1', 'the old site gets no write from the proxy');
	return;
}
