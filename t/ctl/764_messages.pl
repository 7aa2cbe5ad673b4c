# Copyright (c) 2026, pgraft contributors

# What pgraftctl says to an operator: a question names the member and the cluster, a hint names a
# command that works when it is pasted, and an unknown setting gets a suggestion.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;
use Text::ParseWords qw(shellwords);

set_up('messages');
$cluster->expect_failovers(switchover => 1);
succeeds([ 'init', member_options(1), '--cluster-id', 'shop' ], qr/is the primary/, 'init');
succeeds([ 'join', member_options(2), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/streams from the primary/, 'join');
$cluster->wait_stable(primary => 1, standbys => [2]);
my @at = ('-h', $sockets, '-p', $port{1});

questions();
cluster_argument();
local_server();
settings();
wrong_port();
hints();
done_testing();

# Without a terminal the question is an error.
sub questions
{
	my ($first, $member) = map { "member $_ (node$_ at 127.0.0.1)" } 1, 2;
	my $standby = $data{2};

	for my $command (qw(reinit restart remove switchover))
	{
		refused([ $command, @at, 'node2' ], 1, qr/\A(?=[^\n]*cluster "shop")[^\n]*\Q$member\E.*Use --yes/s, "$command names its member");
		refused([ $command, @at, 'db7' ], 1, qr/\A(?!.*--yes).*no member "db7" in cluster "shop"/s, "$command of an unknown member");
	}
	refused([ $_, @at ], 1, qr/primary of cluster "shop", \Q$first\E.*Use --yes/s, "$_ names the primary") for qw(switchover failover);
	refused([ 'failover', '--allow-data-loss', @at, 2 ], 1, qr/\Q$member\E of cluster "shop".*Use --yes/s, 'a forced failover names its member');
	succeeds([ 'kv', 'dump', @at, "$directory/dump" ], qr/^/, 'kv dump');
	for my $command ('restart --rolling', 'config set fsync=off', 'config set --restart work_mem=5MB', "kv restore $directory/dump")
	{
		refused([ split(' ', $command), @at ], 1, qr/cluster "shop".*Use --yes/s, "$command names the cluster");
	}
	for my $command ('leave', 'rejoin --force')
	{
		refused([ split(' ', $command), '-D', $data{2} ], 1, qr/member 2 \(node2\) of cluster "shop" in "\Q$standby\E".*Use --yes/s,
			"$command names its member");
	}
	return;
}

sub cluster_argument
{
	for my $command ([ 'pause', 'bank' ], [ 'resume', 'bank' ], [ 'status', 'bank' ], map { [ $_, '--yes', 'bank', 'node2' ] } qw(reinit restart))
	{
		refused([ @$command, @at ], 1, qr/belongs to cluster "shop", not to "bank"/, "@$command");
	}
	succeeds([ 'pause', @at, 'shop' ], qr/^Paused/, 'pause CLUSTER');
	succeeds([ 'status', @at, 'shop' ], qr/^ +"pgraftctl resume [^"]+" ends the pause/m, 'the hint of a finding names a command');
	succeeds([ 'resume', @at, 'shop' ], qr/^Resumed/, 'resume CLUSTER');
	refused([ $_, @at, 'shop', 'node2' ], 1, qr/member 2 .*Use --yes/s, "$_ CLUSTER NAME") for qw(reinit restart);
	refused([ $_, '--yes', @at, 'shop' ], 1, qr/name of the cluster/, "$_ CLUSTER") for qw(remove restart switchover);
	return;
}

sub local_server
{
	local $ENV{PGHOST} = $sockets;
	local $ENV{PGPORT} = $port{1};
	local $ENV{PGDATA} = $data{2};

	succeeds([ 'settings', '-D', $data{2} ], qr/pgraft\.node_id +\| 2 /, '-D chooses the server, whatever PGPORT says');
	succeeds(['settings'], qr/pgraft\.node_id +\| 1 /, 'PGDATA chooses no connection');
	succeeds([ 'status', '-D', $data{2} ], qr/node1.*node2/s, 'status -D');
	refused([ 'status', '-D', $data{2}, @$_ ], 2, qr/cannot be used together/, "status -D with @$_") for [ '-p', 1 ], [ '-d', 'host=db1' ];
	refused([ 'status', '-D', $directory ], 1, qr/no server is running in/, 'status -D without a server');
	refused(['leave'], 1, qr/member 2 .*Use --yes/s, 'PGDATA stands in for a missing -D');
	refused([ 'leave', '-D', $data{1} ], 1, qr/is the primary/, '-D overrides PGDATA');
	return;
}

sub settings
{
	my %hint = (
		wrok_mem => 'Did you mean "work_mem"?',
		failover_timeout => 'Did you mean "pgraft.failover_timeout"?',
		'postgresql.parameters.work_mem' => 'Did you mean "work_mem"?',
		ttl => '"pgraft.failover_timeout"',
		'pgraft.nonsense' => 'dconfig pgraft.*',
		'cron.database_name' => 'shared_preload_libraries');

	for my $name (sort keys %hint)
	{
		my $said = qr/\A[^\n]*unrecognized configuration parameter "\Q$name\E"\n[^\n]*\Q$hint{$name}\E[^\n]*\n\z/;

		refused([ 'config', 'set', @at, 'work_mem=5MB', "$name=30" ], 1, $said, "config set $name");
		refused([ 'config', 'show', @at, 'work_mem', $name ], 1, $said, "config show $name");
	}
	unlike((pgraftctl('config', 'show', @at, 'wrok_mem'))[1], qr/There are no shared settings/, 'config show says nothing of other settings');
	return;
}

sub wrong_port
{
	my $wrong = $consensus_port{1};
	my $hint = qr/hint: Port $wrong is open.*consensus port/;

	refused([ 'join', member_options(3), '--from', "127.0.0.1:$wrong" ], 1, $hint, 'join from the consensus port');
	refused([ 'status', '-h', '127.0.0.1', '-p', $wrong ], 1, $hint, 'status on the consensus port');
	refused([ 'status', '-h', '127.0.0.1', '-p', $_, '-U', 'nobody_here' ], 1, qr/\A(?!.*consensus port).*failed/s, 'another failure has no such hint')
	  for $port{1}, $port{3};
	return;
}

sub hints
{
	my %hint = (
		'reinit --yes 1' => 'pgraftctl switchover',
		'restart --yes 1' => 'pgraftctl restart --rolling',
		'switchover --yes 1' => 'pgraftctl status',
		'switchover --at now' => 'omit --at',
		"add 2 127.0.0.1 $consensus_port{3}" => 'pgraftctl members');

	refused([ split(' '), @at ], 1, qr/\A(?!.*(?:pgraft_\w+\(|pg_stat_)).*hint: .*\Q$hint{$_}\E/s, $_) for sort keys %hint;
	my ($example) = (pgraftctl('switchover', @at, '--at', '23:00'))[2] =~ /For example, --at '([^']+)'/;
	succeeds([ 'switchover', @at, '--at', $example ], qr/^Scheduled/, 'the example of a time');
	succeeds([ 'switchover', @at, '--cancel' ], qr/^Cancelled/, 'switchover --cancel');

	$cluster->wait_stable(primary => 1, standbys => [2]);
	my ($command) = (pgraftctl('reinit', @at, '--yes', 1))[2] =~ /"pgraftctl ([^"]+)"/;
	succeeds([ shellwords($command), '--yes' ], qr/^Done: member 2 is the primary/, 'the command of a hint');
	return;
}
