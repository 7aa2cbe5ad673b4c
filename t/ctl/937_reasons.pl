# Copyright (c) 2026, pgraft contributors

# The commands of pgraftctl name themselves, their user and their --reason in pgraft_changes, also through a
# transaction pool.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftPoolers;
use PgraftProxy;
use Test::More;

my $seen = 0;

set_up('reasons');
$cluster->expect_failovers(switchover => 2, operator => 'any', crash => 'any');
succeeds([ 'init', member_options(1), '--networks', '127.0.0.0/8' ], qr/is the primary/, 'init');
for my $id (2, 3)
{
	change(1, [ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		"add_member node$id by join");
}
is($cluster->query(1, q{SELECT DISTINCT role_name, client_addr, split_part(claimed_user, '@', 1) FROM pgraft_changes WHERE action = 'add_member'}),
	"$user|127.0.0.1|$user", 'the record has the role, the address and the user of the operating system');
$cluster->wait_stable;
commands();
options();
through_proxy();
recovery();
done_testing();

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }

# Runs a command with a reason, and tests which changes member $id then shows with that reason.
sub change
{
	my ($id, $command, $expected) = @_;
	my $reason = 'ticket ' . ++$seen;

	succeeds([ @$command, '--reason', $reason ], qr/./, $command->[0]);
	$cluster->eventually_is($id, q{SELECT string_agg(concat_ws(' ', action, node_name, 'by', substr(claimed_command, 11)), ', ' ORDER BY number)}
		  . " FROM pgraft_changes WHERE reason = '$reason'", $expected, "the record shows $expected");
	return;
}

sub commands
{
	change(1, [ 'pause', at(2) ], 'pause by pause');
	change(1, [ 'resume', at(2) ], 'resume by resume');
	change(1, [ qw(config set work_mem=5MB), at(1) ], 'set_settings by config set');
	change(1, [ qw(hba add --yes), 'local all planted reject', at(1) ], 'set_hba by hba add');
	change(1, [ qw(maintenance 3 on), at(1) ], 'maintenance_on node3 by maintenance');
	change(1, [ qw(maintenance 3 off), at(1) ], 'maintenance_off node3 by maintenance');
	change(1, [ qw(switchover --yes 2), at(1) ], 'switchover node2 by switchover');
	$cluster->wait_stable;
	succeeds([ qw(restart --rolling --yes), at(1) ], qr/./, 'restart --rolling');
	$cluster->wait_stable;
	$cluster->eventually_is(1, q{SELECT action, count(*), count(began_epoch) FROM pgraft_changes}
		  . q{ WHERE claimed_command = 'pgraftctl restart --rolling' GROUP BY 1 ORDER BY 1},
		"restart|3|0\nswitchover|1|1", 'the steps of a rolling restart name that command');
	return;
}

sub options
{
	local $ENV{PGCLIENTENCODING} = 'LATIN1';

	refused([ 'pause', at(1), '--reason', 'x' x 501 ], 2, qr/too long: at most 500 bytes/, 'a long reason');
	refused([ 'restart', at(1), '--r', '--force' ], 2, qr/--rolling cannot be used together/, 'an abbreviation from before --reason');
	succeeds([ 'pause', at(1), '--rea', "it's \\ \xE2\x82\xAC\n\e[2J" ], qr/./, 'pause with special characters');
	succeeds([ 'resume', at(1) ], qr/./, 'resume without a reason');
	is($cluster->query(1, q{SELECT encode(convert_to(reason, 'UTF8'), 'escape') FROM pgraft_changes WHERE action = 'pause' ORDER BY number DESC LIMIT 1}),
		q{it's \\\\ \342\202\254 ?[2J}, 'a reason stays text, whatever the encoding of the client');
	return;
}

sub through_proxy
{
	return if PgraftPoolers::missing();
	my $primary = $cluster->wait_stable;

	$cluster->query($primary, PgraftProxy::ROLE . q{; CREATE ROLE dba LOGIN PASSWORD 'one' IN ROLE pgraft_admin});
	my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{$primary}", log => "$directory/proxy.log", more_ports => ['transaction'],
		options => [ '--directory', "$sockets/proxy" ]);
	eventually(sub { $proxy->ask('transaction', 'user=dba password=one') }, 'dba', 'the proxy serves a client');
	change($primary, [ 'pause', '-d', $proxy->connection('transaction', 'user=dba password=one') ], 'pause by pause');
	is($proxy->ask('transaction', 'user=dba password=one', 'SHOW search_path'), '"$user", public', 'the next client of the pool has its own settings');
	$proxy->ask('transaction', 'user=dba password=one', 'SELECT public.pgraft_resume()');
	is($cluster->query($primary, q{SELECT action, interface, reason IS NULL, claimed_user IS NULL FROM pgraft_changes WHERE role_name = 'dba' ORDER BY number}),
		"pause|proxy|f|f\nresume|proxy|t|t", 'the next client of the pool inherits no reason');
	$proxy->stop;
	return;
}

sub recovery
{
	my $primary = $cluster->wait_stable;
	my ($last, $removed) = grep { $_ != $primary } 1 .. 3;

	change($primary, [ qw(remove --yes), $removed, at($primary) ], "remove_member node$removed by remove");
	$cluster->eventually_is($last, q{SELECT count(*) FROM pgraft_changes WHERE action = 'remove_member'}, 1, 'the standby has the removal');
	$cluster->kill9($primary);
	change($last, [ qw(recover --yes -D), $data{$last} ], "recover node$last by recover, forced_failover node$last by recover");
	return;
}
