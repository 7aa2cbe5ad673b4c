# PgraftMoving.pm
#
# What the tests of docs/deploy/migration.md share.  Each of them makes three servers with another
# tool for high availability, and lets that tool promote server 1.  This module runs the daemons
# of the tool, moves the servers to pgraft while a client writes, and tries the new cluster.

package PgraftMoving;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use List::Util qw(max);
use PgraftCtl;
use PgraftWriter;
use POSIX ();
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(only_on_request start_daemon stop_daemon start_writing writes_continue
  refused_beside adopt_command join_command adopt_primary join_standbys try_cluster);

my (%daemon, %settings, $writer);
my $reported = 0;    # rows whose interruptions were noted

# A missing program is a failure then: "make test-neighbours" has installed them.
sub only_on_request
{
	plan(skip_all => '"make test-neighbours" runs this test') if !$ENV{PGRAFT_NEIGHBOURS};
	$cluster->{wait_seconds} = 180;

	# The tools name their sessions themselves.
	delete $ENV{PGAPPNAME};
	return;
}

sub start_daemon
{
	my ($name, @command) = @_;
	my $pid = fork() // die "could not fork: $!";

	if ($pid == 0)
	{
		open(STDIN, '<', '/dev/null');
		open(STDOUT, '>>', "$directory/$name.log");
		open(STDERR, '>&', \*STDOUT);
		POSIX::setpgid(0, 0);
		exec(@command) or POSIX::_exit(127);
	}
	$daemon{$name} = $pid;
	return;
}

sub stop_daemon
{
	my ($name) = @_;

	kill('TERM', $daemon{$name});
	$cluster->wait_until("$name ends", sub { waitpid($daemon{$name}, POSIX::WNOHANG()) != 0 });
	delete $daemon{$name};
	return;
}

# This runs before PgraftCtl stops the servers, which a daemon would start again.
END { kill('-KILL', values %daemon); }

sub settings
{
	my ($id) = @_;

	return $cluster->query($id, "SELECT string_agg(name || '=' || setting, ' ' ORDER BY name) FROM pg_settings WHERE name IN"
		  . " ('cluster_name', 'default_transaction_read_only', 'hba_file', 'listen_addresses', 'max_connections', 'port', 'wal_level', 'work_mem')");
}

sub start_writing
{
	$cluster->wait_until('both standbys follow', sub { ($cluster->ask(1, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") // 0) == 2 });
	$cluster->query(1, 'CREATE TABLE orders (name text, value bigint)');
	$cluster->wait_until("server $_ has the table", sub { defined $cluster->ask($_, 'TABLE orders') }) for 2, 3;
	%settings = map { $_ => settings($_) } 1 .. 3;
	$writer = PgraftWriter->new(
		program => $ENV{PGRAFT_WRITER},
		file => "$directory/orders",
		prefix => 'order',
		options => [ '--table', 'orders', '--pause', 10, '--retry-pause', 30 ],
		servers => [ map { [ $_, $cluster->connection($_) ] } 1 .. 3 ]);
	writes_continue('the start');
	return;
}

# Notes the longest interruption since the last call.
sub writes_continue
{
	my ($event) = @_;
	my $goal = $writer->acknowledged + 10;

	$cluster->wait_ok("the client writes after $event", sub { $writer->acknowledged > $goal });
	my @ends = map { $_->{end} } grep { $_->{outcome} eq 'ack' } $writer->record;
	note(sprintf 'the client waited %.2f s at most', max(map { $ends[$_] - $ends[ $_ - 1 ] } $reported + 1 .. $#ends));
	$reported = $#ends;
	return;
}

sub adopt_command { return [ 'adopt', '-D', $data{1}, '--port', $consensus_port{1}, '--yes' ]; }

sub join_command
{
	my ($id) = @_;
	return [ 'join', '-D', $data{$id}, '--node-id', $id, '--port', $consensus_port{$id}, '--from', "host=$sockets port=$port{1} user=$user" ];
}

sub refused_beside
{
	my ($manager, $command) = @_;

	refused($command, 1, qr/$manager.* still manages/, "$command->[0] while $manager runs");
	return;
}

sub adopt_primary
{
	succeeds(adopt_command(), qr/is the primary, on port @{[ $port{1} ]}\./, 'adopt');
	writes_continue('adopt');
	my $position = $cluster->query(1, 'SELECT pg_current_wal_lsn()');
	$cluster->wait_until("standby $_ replays before it joins", sub { $cluster->ask($_, "SELECT 1 WHERE pg_last_wal_replay_lsn() >= '$position'") }) for 2, 3;
	return;
}

sub join_standbys
{
	for my $id (@_)
	{
		my $table = "$data{$id}/" . $cluster->query(1, "SELECT pg_relation_filepath('orders')");
		my $inode = (stat $table)[1];
		my ($status, $said, $warnings) = pgraftctl(@{ join_command($id) });

		is($status, 0, "standby $id joins") or die "$said$warnings";
		$cluster->query($id, $_) for $warnings =~ /run on this server: (.*);/;
		is((stat $table)[1], $inode, "standby $id keeps its files");
		$cluster->wait_stable(primary => 1, standbys => [$id]);
		writes_continue("the join of standby $id");
	}
	return;
}

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }

sub nothing_is_left
{
	my ($when) = @_;

	for my $id (1 .. 3)
	{
		is(settings($id), $settings{$id}, "$when, server $id has its settings");
		is($cluster->query($id, "SELECT slot_name FROM pg_replication_slots WHERE slot_name !~ '^pgraft_'"), '', "$when, server $id has no old slot");
		is($cluster->query($id, "SELECT setting FROM pg_settings WHERE name = 'primary_slot_name' AND setting !~ '^pgraft_'"), '', "$when, server $id asks for no old slot");
	}
	return;
}

# Each server is the primary once.  $start starts a server as its machine would after a reboot.
sub try_cluster
{
	my ($start) = @_;

	$start //= sub { system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{ $_[0] }, '-l', "$data{$_[0]}.log") };
	nothing_is_left('after the move');
	succeeds([ 'check', at(1) ], qr/No differences were found/, 'check');
	is($cluster->query($_, 'SELECT name FROM pgraft_overruled_settings()'), '', "server $_ has no line without effect") for 1 .. 3;
	succeeds([ 'config', 'set', 'max_locks_per_transaction=70', at(1) ], qr/restart/, 'config set');
	succeeds([ 'restart', '--rolling', '--yes', at(1) ], qr/./, 'a rolling restart');
	$cluster->expect_failovers(crash => 'any', switchover => 'any');
	my $lost = $cluster->wait_stable;
	is($cluster->query($_, 'SHOW max_locks_per_transaction'), 70, "no old option overrules the new value on server $_") for 1 .. 3;
	writes_continue('the rolling restart');

	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$lost});
	$cluster->wait_primary(not => $lost);
	writes_continue('a failover');
	succeeds([ 'rejoin', '-D', $data{$lost}, '--yes' ], qr/./, 'rejoin of the lost primary');
	for my $id (1 .. 3)
	{
		my $next = $id % 3 + 1;

		succeeds([ 'switchover', $id, '--yes', at($id) ], qr/./, "switchover to server $id") if $cluster->wait_stable != $id;
		$cluster->wait_stable;
		system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$next});
		$start->($next);
		writes_continue("server $id became the primary");
	}
	my $primary = $cluster->wait_stable;
	nothing_is_left('after a new start');
	$cluster->wait_until("server $_ is healthy", sub { ($cluster->ask($_, "SELECT * FROM pgraft_health WHERE status <> 'ok'") // 'silent') eq '' }) for 1 .. 3;

	my @orders = grep { $_->{outcome} eq 'ack' } $writer->stop;
	my %stored = map { $_ => 1 } split(/\n/, $cluster->query($primary, 'SELECT name FROM orders'));
	is(scalar(grep { !$stored{ $_->{name} } } @orders), 0, 'none of ' . @orders . ' acknowledged rows is missing');
	return;
}

1;
