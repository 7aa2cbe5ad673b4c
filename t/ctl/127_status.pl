# Copyright (c) 2026, pgraft contributors

# The output of pgraftctl is true and complete while the asked server changes its role,
# right after a switchover, with a dead server, and without HA mode.  It can be read by what
# reads the output of patronictl, in each format.  Members can be given by number or name.
# Defaults of the role that logs in do not matter.

use strict;
use warnings FATAL => 'all';

use CPAN::Meta::YAML;
use IO::Socket::INET;
use JSON::PP qw(decode_json);
use PgraftCluster;
use PgraftCtl;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

set_up('status');
$cluster->expect_failovers(crash => 2, switchover => 2);
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/streams from the primary/, "join of member $_") for 2, 3;

during_switchovers();
ended_with_login('with its login', [ S => "server_version\00015.0\0" ], [ Z => 'I' ], [ E => "SFATAL\0VFATAL\0C57P01\0Mterminating connection\0\0" ]);
ended_with_login('during its login', [ N => "SWARNING\0VWARNING\0C57P01\0Mterminating connection\0\0" ]);
open_password_file();
restart_between_questions();
as_patronictl();
formats();
errors_as_json();
other_database();
tags();
units_of_history();
defaults_of_role();
dead_standby();
members_by_name();
nobody_to_ask();
restarted_alone();
without_ha_mode();
done_testing();

# Its session ends, and is begun again.
sub during_switchovers
{
	my ($asked, @false) = (0);

	for my $target ('node2', 1)
	{
		my $old = $cluster->wait_stable;
		my $switchover = IPC::Run::start([ 'pgraftctl', 'switchover', '--yes', at($old), $target ], '<', \'', '>&', \my $said);

		while ($switchover->pumpable)
		{
			my ($status, $out, $error) = pgraftctl('status', at($old));

			$asked++;
			push @false, "exit code $status:\n$out$error" if $status != 0 || $error ne '' || (() = $out =~ /node[123] /g) < 3;
			$switchover->pump_nb;
		}
		$switchover->finish;
		is($?, 0, "pgraftctl switchover to member $target succeeds") or diag($said);
	}
	cmp_ok($asked, '>', 2, 'status was asked for during switchovers');
	is(scalar @false, 0, 'each output of status was complete') or diag($false[0]);
	return;
}

# The first server of the list ends the session in the same packet that accepts the user.
sub ended_with_login
{
	my ($when, @messages) = @_;
	my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 1, Timeout => 60) or die "could not listen: $!";
	my $servers = "host=127.0.0.1,$sockets port=" . $listener->sockport . ",$port{1} dbname=postgres sslmode=disable gssencmode=disable";
	my $status = IPC::Run::start([ 'pgraftctl', 'status', '-d', $servers ], '<', \'', '>', \my $out, '2>', \my $error);
	my $session = $listener->accept or die "status does not connect: $!";

	close($listener);
	sysread($session, my $greeting, 1024);
	syswrite($session, join '', map { $_->[0] . pack('N', 4 + length $_->[1]) . $_->[1] } [ R => pack('N', 0) ], @messages);
	close($session);
	ok($status->finish, "status goes to the next server if a session ends $when");
	is($error, '', 'status prints nothing about a session that has ended');
	return;
}

# libpq's warning is the only clue to why it has no password.
sub open_password_file
{
	local $ENV{PGPASSFILE} = "$directory/open.pgpass";

	append_to_file($ENV{PGPASSFILE}, "*:*:*:*:secret\n");
	chmod(0644, $ENV{PGPASSFILE});
	refused([ 'status', '-h', '127.0.0.1', '-p', $port{1} ], 1, qr/\AWARNING: password file .* has group or world access.*\npgraftctl: error: /,
		'a failed login shows the warning of libpq once');
	return;
}

# The restarted server knows nothing of the cluster until it has read its log.
sub restart_between_questions
{
	my $id = $cluster->wait_stable;
	my $asking = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgraftctl'";

	delete local $ENV{PGAPPNAME};
	$cluster->query($id, 'SELECT pgraft_pause()');
	my $unlock = $cluster->lock_view($id, 'pg_stat_pgraft_members');
	my $status = IPC::Run::start([ 'pgraftctl', 'status', at($id) ], '<', \'', '>', \my $out, '2>', \my $error);

	$cluster->wait_until('a question waits', sub { $cluster->ask($id, "$asking AND wait_event_type = 'Lock'") });
	$cluster->make_disk($id, undef, "$data{$id}.pgraft");
	$cluster->disk($id, stall => 1);
	{
		local %ENV = (%ENV, %{ $cluster->{environment}{$id} });
		system_or_bail('pg_ctl', 'restart', '-s', '-w', '-m', 'fast', '-D', $data{$id}, '-l', "$directory/restart.log");
	}
	is($cluster->query($id, 'SELECT pgraft_get_worker_state()'), 'starting', 'the worker of the restarted server has not read its log');
	$cluster->wait_until('status asks again', sub { $status->pump_nb; !$status->pumpable || $cluster->ask($id, "$asking AND query LIKE '%loaded%'") });
	$cluster->disk($id, stall => 0);
	$status->finish;
	is((() = $out =~ /^\|\W+\d \| node[123] /mg), 3, 'status shows all members after a restart between its questions') or diag($out, $error);

	# the restarted primary really lacks its lease for a moment
	$out =~ s/^critical: (?:fence: This server has no lease|primary: node$id is the primary).*\n.*\n//mg;
	unlike($out, qr/--allow-data-loss|pgraftctl recover|leader|majority/, 'status after a restart shows no problem that the server does not have');
	$cluster->wait_until('the pause ends', sub { $cluster->ask($id, 'SELECT pgraft_resume()') });
	return;
}

sub as_patronictl
{
	my $primary = $cluster->wait_stable;
	my ($standby, $other) = grep { $_ != $primary } 1 .. 3;
	my $system = $cluster->query($primary, 'SELECT system_identifier FROM pg_control_system()');
	my ($status, $out) = pgraftctl('list', at($primary));

	is($status, 0, 'list exits with code 0');
	like($out, qr/^\+ Cluster: pgraft \($system\) -*\+-[-+]*\+\n\| Member \|\s+Host\s+\|\s+Role\s+\|\s+State\s+\| TL \| Receive LSN \| Lag \| Replay LSN \| Lag \|\n/,
		'list has the border and the columns of patronictl');
	like($out, qr/^\| node$primary \W+127\.0\.0\.1:$port{$primary} \W+Leader \W+running \W+\d+ \|\s+\|\s+\|\s+\|\s+\|$/m, 'list names the leader');
	eventually(sub { (pgraftctl('list', at($primary)))[1] },
		qr{^\| node$_ \W+127\.0\.0\.1:$port{$_} \W+Quorum Standby \W+streaming \W+\d+ \| 0/\w+ +\| +0 \| 0/\w+ +\| +0 \|$}m, "list shows what standby $_ has")
	  for $standby, $other;
	like((pgraftctl('topology', at($primary)))[1], qr/^\| node$primary .*\n\| \+ node\d .*\n\| \+ node\d /m, 'topology has the leader first');
	like((pgraftctl('status', at($primary)))[1], qr/\AClients can write.*\n\+ Cluster: pgraft \($system\) -/, 'status names the cluster');

	my $rows = decode_json((pgraftctl('list', '-f', 'json', at($standby)))[1]);
	my %row = map { $_->{Member} => $_ } @$rows;
	is_deeply([ sort keys %{ $row{"node$primary"} } ], [qw(Cluster Host Member Role State TL)], 'list -f json leaves out what the leader does not have');
	eventually(sub { (grep { $_->{Member} eq "node$standby" } @{ decode_json((pgraftctl('list', '-f', 'json', at($standby)))[1]) })[0]{'Receive Lag'} },
		0, 'a standby knows its own lag');
	is($row{"node$other"}{'Receive LSN'}, 'unknown', 'a standby does not invent the position of another one');
	like((pgraftctl('list', at($standby)))[1], qr/^\| node$other .*(?:\| unknown +){4}\|$/m, 'list shows the lag of another standby as unknown');

	$cluster->query($primary, 'SELECT pgraft_pause()');
	$cluster->query($primary, "SELECT pgraft_switchover($other, '2099-01-01 00:00+00')");
	like((pgraftctl('list', at($primary)))[1], qr/^ Maintenance mode: on\n Switchover scheduled at: 2099.*\n +from: node$primary\n +to: node$other\n\z/m,
		'list shows maintenance and a scheduled switchover below the table');
	$cluster->query($primary, "SELECT $_()") for 'pgraft_cancel_switchover', 'pgraft_resume';
	return;
}

# All have the same content.
sub formats
{
	my $id = $cluster->wait_primary;

	for my $command ('settings', 'history')
	{
		my $json = decode_json((pgraftctl($command, '-f', 'json', at($id)))[1]);
		my $yaml = CPAN::Meta::YAML->read_string((pgraftctl($command, '-f', 'yaml', at($id)))[1])->[0];
		my ($titles, @lines) = split(/\n/, (pgraftctl($command, '-f', 'tsv', at($id)))[1]);

		for my $row (@$json)
		{
			$_ = !defined $_ ? 'null' : JSON::PP::is_bool($_) ? ($_ ? 'true' : 'false') : "$_" for values %$row;
		}
		cmp_ok(scalar @$json, '>', 1, "$command has rows");
		is_deeply($yaml, $json, "$command -f yaml has the content of -f json");
		is(scalar @lines, scalar @$json, "$command -f tsv has as many rows as -f json");
		is((() = $lines[0] =~ /\t/g), (() = $titles =~ /\t/g), "$command -f tsv has a title for each column");
	}
	my $status = (pgraftctl('status', '-f', 'yaml', at($id)))[1];
	like($status, qr/^members:\n  - Member: 1\n    Name: "node1"\n/, 'status -f yaml has nested rows');

	my ($out, $start) = ('', time());
	my $watch = IPC::Run::start([ 'pgraftctl', 'list', '-W', '-f', 'tsv', at($id) ], '<', \'', '>', \$out, IPC::Run::timeout(60));
	$watch->pump until (() = $out =~ /^Cluster\t/mg) >= 2;
	cmp_ok(time() - $start, '>=', 2, 'list -W repeats the output every 2 seconds');
	$watch->kill_kill;
	return;
}

sub errors_as_json
{
	my @calls = ([ 1, 'connection to server', 'list', '-f', 'json', '-h', $directory ],
		[ 1, 'connection to server', 'history', '--json', '-h', $directory ],
		[ 2, '--nonsense', 'status', '--nonsense', '--format=json' ]);

	for my $call (@calls)
	{
		my ($wanted, $message, @command) = @$call;
		my ($status, $out, $error) = pgraftctl(@command);

		is($status, $wanted, "@command[0, 1] exits with code $wanted");
		is($out, '', 'a failed command with JSON output prints nothing on stdout');
		like(decode_json($error)->{error}, qr/\Q$message\E/, 'a failed command with JSON output prints one error object on stderr');
	}
	my $error = (pgraftctl('list', '-f', 'json', '-w', 'x'))[2];
	like(decode_json($error)->{hint}, qr/^Use a number.*\nTry /, 'two hints of an error share one key') or diag($error);
	refused([ 'list', '-f', 'xml' ], 2, qr/unrecognized format: "xml".*hint: Use pretty, json, yaml, tsv or csv/s, 'an unknown format');
	return;
}

sub other_database
{
	my $id = $cluster->wait_primary;
	my (undef, undef, $error) = pgraftctl('list', '-d', 'template1', at($id));

	like($error, qr/hint: .*"-d postgres"/, 'list in a database without the extension names the database that has it');
	unlike($error, qr/CREATE EXTENSION/, 'list does not advise a second extension if another database has it');
	return;
}

sub tags
{
	my $primary = $cluster->wait_stable;
	my ($id) = grep { $_ != $primary } 1 .. 3;
	my $tags = "SELECT tags FROM pgraft_ha_members() WHERE node_id = $id";

	$cluster->query($primary, "SELECT pgraft_maintain_node($id, true)");
	is($cluster->wait_until('the member has a tag', sub { $cluster->ask($primary, $tags) }), 'maintenance',
		"the first tag of a member in maintenance is \"maintenance\"");
	like((pgraftctl('list', '-f', 'tsv', at($primary)))[1], qr/\tReplay Lag\tTags\n/, 'the column "Tags" brings no empty column "Pending restart"');
	$cluster->query($primary, "SELECT pgraft_maintain_node($id, false)");
	$cluster->wait_until('the member has no tag', sub { $cluster->ask($primary, "$tags AND tags IS NOT NULL") eq '' });
	return;
}

sub units_of_history
{
	my (undef, $out) = pgraftctl('history', at(1));

	like($out, qr/switchover .* \b\d+[ ]ms\b/x, 'history prints durations in milliseconds');
	my ($first) = @{ decode_json((pgraftctl('history', '--json', at(1)))[1]) };
	like($first->{duration}, qr/^[\d.]+$/, 'history --json prints durations as numbers');
	like($out, qr/switchover .* node2 /, 'history names the new primary');
	is($first->{new_primary_name}, 'node1', 'history --json names the new primary');
	return;
}

# A standby answers no query of a serializable transaction.
sub defaults_of_role
{
	my $primary = $cluster->wait_stable;
	my ($standby) = grep { $_ != $primary } 1 .. 3;
	my @defaults = ("default_transaction_isolation = 'serializable'", 'default_transaction_read_only = on', "DateStyle = 'German'");

	$cluster->query($primary, join('; ', map { qq{ALTER ROLE "$user" SET $_} } @defaults));
	$cluster->wait_until('the standby has the defaults', sub { !defined $cluster->ask($standby, 'SELECT 1') });
	for my $command ('status', 'members', 'history')
	{
		my ($status, $out, $error) = pgraftctl($command, at($standby));
		is("$status $error", '0 ', "$command on a standby does not depend on the role's defaults");
	}
	succeeds([ 'kv', 'put', at($primary), 'a', 'b' ], qr/./, 'kv put with unusual defaults of the role');
	$cluster->query($primary, qq{BEGIN READ WRITE; ALTER ROLE "$user" RESET ALL; COMMIT});
	$cluster->wait_until('the standby has forgotten the defaults', sub { defined $cluster->ask($standby, 'SELECT 1') });
	return;
}

sub dead_standby
{
	my $primary = $cluster->wait_stable;
	my ($dead, $other) = grep { $_ != $primary } 1 .. 3;
	my $killed = time();

	kill('KILL', slurp_file("$data{$dead}/postmaster.pid") =~ /^(\d+)/);
	for my $id ($primary, $other)
	{
		my $row = $cluster->wait_until("server $id misses it", sub {
				my ($row) = grep { $_->{Member} == $dead } @{ decode_json((pgraftctl('status', '--json', at($id)))[1])->{members} };
				return $row->{State} eq 'unreachable' && $row;
			});
		is($cluster->query($id, "SELECT state FROM pgraft_ha_members() WHERE node_id = $dead"), 'unreachable',
			"pgraft_ha_members() on server $id shows the dead member as unreachable");
		my $since = $cluster->query($id, "SELECT extract(epoch FROM '$row->{'No answer since'}'::timestamptz)");

		# the last answer came a little before the kill, and the time is shown in whole seconds
		ok($since > $killed - 3 && $since < time() + 1,
			"server $id knows since when the dead member has not answered") or diag("$since, killed at $killed");
		$cluster->wait_ok("server $id lists the dead member among the problems", sub {
				(pgraftctl('status', at($id)))[1] =~ /^warning: members: node$dead \(has not answered since 2\d\d\d-.* \[member_down\]$/m });
	}
	return;
}

sub members_by_name
{
	my $primary = $cluster->wait_primary;

	refused([ @$_, '--yes', at($primary), 'node7' ], 1, qr/there is no member "node7".*The members are: 1 \(node1\), 2 \(node2\), 3 \(node3\)/s, "$_->[0] with an unknown name")
	  for ['switchover'], [ 'failover', '--allow-data-loss' ], ['remove'];
	my ($dead) = grep { !defined $cluster->ask($_, 'SELECT 1') } 1 .. 3;
	succeeds([ 'remove', '--yes', at($primary), "node$dead" ], qr/Removed/, 'remove by name');
	is($cluster->query($primary, "SELECT count(*) FROM pgraft_get_nodes() WHERE node_id = $dead"), 0, 'remove by name removes the right member');
	return;
}

# The session is there when the server dies.
sub nobody_to_ask
{
	my $id = $cluster->wait_primary;
	my ($out, $error) = ('', '');
	my $watch = IPC::Run::start([ 'pgraftctl', 'status', '--watch', '1', at($id) ], '<', \'', '>', \$out, '2>', \$error, IPC::Run::timeout(60));

	$watch->pump until $out =~ /node3/;
	kill('KILL', slurp_file("$data{$id}/postmaster.pid") =~ /^(\d+)/);
	$watch->pump until $error =~ /error: .*\n/;
	like($error, qr/error: the server did not answer: .*(refused|No such file)/s, 'status says that the server is gone');
	$watch->kill_kill;
	refused([ 'status', at($id) ], 1, qr/connection to server/, 'status of a dead server');
	return;
}

# Scripts read the output during an outage, too.
sub restarted_alone
{
	my ($id) = grep { defined $cluster->ask($_, 'SELECT 1') } 1 .. 3;
	my (%said, @calls);

	system_or_bail('pg_ctl', 'restart', '-s', '-w', '-m', 'immediate', '-D', $data{$id}, '-l', "$directory/restart.log");

	# at the same time, because each call waits for the server to find its cluster
	for my $command ('list', 'topology')
	{
		push @calls, IPC::Run::start([ 'pgraftctl', $command, '-f', $_, at($id) ], '<', \'', '>', \$said{$command}{$_}) for qw(pretty tsv json);
	}
	$_->finish for @calls;
	for my $command ('list', 'topology')
	{
		like($said{$command}{pretty}, qr/^\| Member +\|\s+Host\s+\|.* Replay LSN /m, "$command has its usual columns after a restart without a majority");
		like($said{$command}{tsv}, qr/^Cluster\tMember\tHost\tRole\tState\tTL\t.*^pgraft\tnode$id\t/ms,
			"$command -f tsv has its usual columns after a restart without a majority");
		is(scalar @{ decode_json($said{$command}{json}) }, ($said{$command}{tsv} =~ tr/\n//) - 1,
			"$command -f json has as many rows as -f tsv");
	}
	return;
}

sub without_ha_mode
{
	my $consensus = PgraftCluster->new(nodes => 1);

	$consensus->start;
	$consensus->form;
	for my $command ('status', 'members')
	{
		my ($status, $out) = pgraftctl($command, '-h', $consensus->node(1)->host, '-p', $consensus->node(1)->port);
		like($out, qr/node1 .* voter \W+ leader /x, "$command without HA mode shows who leads");
	}
	return;
}

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }
