# Copyright (c) 2026, pgraft contributors

# "pgraftctl maintenance" switches over from the primary.  Commands work right after a switchover, and a
# server that has just started does not decide from its old state.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('maintenance');
$cluster->expect_failovers(switchover => 6);
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/streams from the primary/, "join of member $_") for 2, 3;
$ENV{PGPASSFILE} = "$data{1}.superuser.pgpass";

of_primary();
after_switchover();
old_state();
done_testing();

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }
sub others { my ($id) = @_; return grep { $_ != $id } 1 .. 3; }
sub mark { my ($state, $via, $id) = @_; return succeeds([ 'maintenance', at($via), $id, $state ], qr/maintenance/, "maintenance $id $state through $via"); }

sub of_primary
{
	my $old = $cluster->wait_stable;
	my ($next, $last) = others($old);

	mark('on', $old, $last);
	succeeds([ 'maintenance', at($old), $old, 'on', '--reason', 'kernel' ], qr/^Member $next is now the primary.\nMember $old is in maintenance/m, 'maintenance of the primary');
	$cluster->eventually_is($next, "SELECT string_agg(action, ' ' ORDER BY number) FROM pgraft_changes WHERE reason = 'kernel'", 'switchover maintenance_on', 'both steps have the reason');
	refused([ 'maintenance', at($next), $next, 'on' ], 1, qr/no other member can take over.*Member $old has the tag maintenance/s, 'maintenance without a successor');
	mark('off', $next, $_) for $old, $last;
	is($cluster->wait_stable, $next, 'the primary does not move back');
	return;
}

# Each command follows at once, while the old primary restarts as a standby.
sub after_switchover
{
	my $old = $cluster->wait_stable;
	my ($next, $third) = others($old);

	$cluster->query($third, "SELECT pgraft_switchover($next)");
	like($cluster->query($third, "SELECT pgraft_maintain_node($old, true)"), qr/^\d+$/, 'a task reaches the old primary');
	$cluster->eventually_is($next, "SELECT tags FROM pg_stat_pgraft_ha_members WHERE node_id = $old", 'maintenance', 'the old primary has performed the task');
	mark('off', $third, $old);
	$cluster->wait_stable;
	succeeds([ 'switchover', '--yes', at($next), $old ], qr/^Done/m, 'switchover through the primary');
	mark('on', $next, $next);
	mark('off', $next, $next);
	$cluster->wait_stable;
	succeeds([ 'switchover', '--yes', at($third), $next ], qr/^Done/m, 'switchover through a standby');
	succeeds([ 'switchover', '--yes', at($old), $old ], qr/^Done: member $old is the primary/m, 'switchover back, through the old primary');
	is($cluster->wait_stable, $old, 'the second switchover has happened');
	return;
}

# A member misses a switchover, and hears nobody after its start.
sub old_state
{
	my $old = $cluster->wait_stable;
	my ($next, $late) = others($old);
	my $said = '';

	$cluster->stop($late);
	$cluster->eventually_is($old, "SELECT synchronous FROM pgraft_ha_member_list() WHERE node_id = $next", 't', 'the other standby can take over');
	succeeds([ 'switchover', '--yes', at($old), $next ], qr/^Done/m, 'switchover without one member');
	$cluster->wait_stable(primary => $next, standbys => [$old]);
	$cluster->freeze($_) for $old, $next;
	$cluster->start($late);
	my $call = IPC::Run::start([ 'psql', '-XAtq', at($late), 'postgres', '-c', "SET pgraft.request_timeout = '1min'", '-c', "SELECT pgraft_maintain_node($old, true)" ],
		'>&', \$said);

	$cluster->wait_until('the call waits or has ended',
		sub { $call->pump_nb; $said ne '' || $cluster->query($late, "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT pgraft_maintain'") });
	$cluster->thaw($_) for $old, $next;
	$call->finish;
	like($said, qr/\A\d+$/, 'a server that has just started does not take the old primary for the present one');
	return;
}
