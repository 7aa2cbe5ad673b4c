# PgraftProxyBench.pm
#
# The part of bench/clients about "pgraftctl proxy": what four drivers with their defaults notice of
# planned changes and of faults, and the throughput against a plain PgBouncer.

package PgraftProxyBench;

use strict;
use warnings FATAL => 'all';

use List::Util qw(max min sum0);
use PgraftBench;
use PgraftProxy;
use PgraftSystem qw(append free_port slurp spawn succeeded);
use PgraftWriter;
use Time::HiRes qw(time usleep);

use constant {
	JDBC => '/usr/share/java/postgresql.jar',
	PYTHON => '/usr/bin/python3',
	LOGIN => 'user=client password=client',
	FOR_EVER => 3_600_000,
	SLICE_US => 50_000,
};

# What begins each fault, and what ends it.
my %faults = (
	'kill -9' => [ 'kill9', 'start' ],
	'freeze' => [ 'freeze_all', 'thaw' ],
	'unplugged machine' => [ 'cut', 'heal' ]);

# @events are pairs of a name and a number of rounds.
sub measure
{
	my ($area, @events) = @_;
	my $lab = PgraftBench::lab($area, ctl => 1, network => $area->{network}, tls => 1, name => 'proxy');
	local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";
	local $ENV{NODE_PATH} = join ':', $ENV{NODE_PATH} // (), qw(/usr/local/lib/node_modules /usr/lib/node_modules /usr/share/nodejs);

	$lab->query($lab->wait_stable(repair => 1, seconds => 120), PgraftProxy::ROLE . "; ALTER ROLE client PASSWORD 'client'; GRANT CREATE ON SCHEMA public TO client");
	$lab->run("$lab->{bindir}/pgraftctl", 'hba', 'add', '-d', $lab->connection($lab->wait_stable(repair => 1, seconds => 120)), 'hostssl postgres client,pgraft_proxy all scram-sha-256');
	throughput($lab, $_) for qw(session transaction);
	return if !@events;
	my $proxy = start_proxy($lab, 'transaction');
	my $prepares = $proxy->said =~ /older than 1\.21/ ? 0 : 1;

	print "\npgraftctl proxy in transaction mode, three servers with TLS and default settings, prepared statements ", $prepares ? 'on' : 'off', "\n";
	my %clients = start_clients($lab, $proxy, $prepares);
	for my $event (grep { $_->[1] > 0 } @events)
	{
		my ($what, $times) = @$event;

		if ($what eq 'unplugged machine' && !$area->{network})
		{
			print "\nmachines are not unplugged: that needs a network of its own\n";
			next;
		}
		report($what, [ sort keys %clients ], map { print_trial("$what $_", one_event($lab, $what, %clients)) } 1 .. $times);
	}
	$_->stop for values %clients;
	return;
}

sub start_proxy
{
	my ($lab, $mode) = @_;

	return PgraftProxy->new(
		program => "$lab->{bindir}/pgraftctl", from => $lab->address(1) . ':' . $lab->node(1)->{port},
		log => "$lab->{directory}/proxy.log", options => [ '--certificates', "$lab->{directory}/tls", '--pool-mode', $mode ]);
}

sub has_psycopg { return succeeded('/dev/null', PYTHON, '-c', 'import psycopg'); }

sub start_client
{
	my ($lab, $name, $command, @options) = @_;
	my $program = "$lab->{directory}/$name.sh";

	# PgraftWriter puts its options right after the program
	append($program, "#!/bin/sh\nexec @$command \"\$@\"\n");
	chmod(0700, $program);
	return PgraftWriter->new(program => $program, file => "$lab->{directory}/$name", prefix => $name, options => \@options, servers => []);
}

sub start_clients
{
	my ($lab, $proxy, $prepares) = @_;
	my $drivers = $lab->source('bench/drivers');
	my @place = ('127.0.0.1', $proxy->{ports}{write}, $prepares);
	my %commands = (
		psycopg => has_psycopg() && [ PYTHON, "$drivers/psycopg_writer.py" ],
		JDBC => -e JDBC && succeeded('/dev/null', 'javac', '--version') && [ 'java', '-cp', JDBC, "$drivers/JdbcWriter.java" ],
		'node-postgres' => succeeded('/dev/null', 'node', '-e', 'require("pg")') && [ 'node', "$drivers/pg_writer.js" ]);

	print "$_ is left out: run \"scripts/install-deps drivers\"\n" for grep { !$commands{$_} } sort keys %commands;
	return (
		libpq => start_client($lab, 'libpq', [ $lab->built('bench/writer') ], '--table', 'writes', '--pause', 5,
			'--connect-timeout', FOR_EVER, '--answer-timeout', FOR_EVER, $proxy->connection('write', LOGIN)),
		map { $_ => start_client($lab, $_, $commands{$_}, @place) } grep { $commands{$_} } keys %commands);
}

# A client on each standby tries to write all the time, and so makes the new primary's first commit.
sub start_probes
{
	my ($lab, $old) = @_;
	my @ids = has_psycopg() ? grep { $_ != $old } $lab->ids : ();

	return map {
		start_client($lab, "probe$_-" . int(time() * 1000), [ PYTHON, $lab->source('bench/drivers/psycopg_writer.py') ],
			$lab->address($_), $lab->node($_)->{port}, 0)
	} @ids;
}

sub wait_writes
{
	my ($lab, @clients) = @_;
	my %goal = map { $_ => $_->acknowledged + 20 } @clients;

	$lab->wait_until('all clients write', sub { !grep { $_->acknowledged < $goal{$_} } @clients });
	return;
}

sub one_event
{
	my ($lab, $what, %clients) = @_;
	my $old = $lab->wait_stable(repair => 1, seconds => 120);
	my ($begin, $end) = @{ $faults{$what} || [] };
	my @probes = $begin ? start_probes($lab, $old) : ();
	my %from = map { $_ => scalar(() = $clients{$_}->record) } keys %clients;

	$lab->wait_until('the probes run', sub { !grep { !(() = $_->record) } @probes });
	wait_writes($lab, values %clients);
	usleep(rand(500_000));
	if ($begin)
	{
		$lab->$begin($old);
		$lab->wait_primary(not => $old);
	}
	else
	{
		$lab->run("$lab->{bindir}/pgraftctl", $what eq 'switchover' ? 'switchover' : ('restart', '--rolling'), '--yes', '-d', $lab->connection($old));
	}
	wait_writes($lab, values %clients);
	my $first = min(map { $_->{end} } grep { $_->{outcome} eq 'ack' } map { $_->stop } @probes);
	my %seen = map { $_ => judge($first, $clients{$_}->record($from{$_})) } keys %clients;

	$lab->$end($old) if $end;
	forgive($lab) if $end;
	return \%seen;
}

# Each failover for silence doubles the next one's timeout, until a timeout is changed.
sub forgive
{
	my ($lab) = @_;
	my $primary = $lab->wait_stable(repair => 1, seconds => 120);

	for my $change ([ "SET pgraft.stall_timeout = '11s'", 11_000 ], [ 'RESET pgraft.stall_timeout', 10_000 ])
	{
		$lab->query($primary, "ALTER SYSTEM $change->[0]");
		$lab->query($primary, 'SELECT pg_reload_conf()');
		$lab->wait_until('the cluster has the timeout',
			sub { ($lab->ask($primary, 'SELECT stall_timeout FROM pg_stat_pgraft_ha') || 0) == $change->[1] });
	}
	return;
}

# The outage is the longest gap between two acknowledged rows.  The proxy's client may commit before a probe.
sub judge
{
	my ($first_commit, @record) = @_;
	my @ends = map { $_->{end} } grep { $_->{outcome} eq 'ack' } @record;
	my ($after) = sort { $ends[$b] - $ends[ $b - 1 ] <=> $ends[$a] - $ends[ $a - 1 ] } 1 .. $#ends;

	return {
		gap => $ends[$after] - $ends[ $after - 1 ],
		failed => @record - @ends,
		late => $first_commit && max(0, $ends[$after] - $first_commit),
	};
}

# Prints each client's longest gap in a round, and returns the round.
sub print_trial
{
	my ($title, $round) = @_;

	PgraftBench::trial("$title, longest gap", { map { $_ => $round->{$_}{gap} } keys %$round }, sort keys %$round);
	return $round;
}

sub report
{
	my ($what, $names, @rounds) = @_;

	printf "\n%s, %d times: a client's longest time without an answer, and its transactions that failed\n", $what, scalar @rounds;
	for my $name (@$names)
	{
		my @seen = map { $_->{$name} } @rounds;
		my @late = grep { defined } map { $_->{late} } @seen;

		PgraftBench::spread("pgraftctl proxy, $name", '%7.1f', 'ms', map { $_->{gap} * 1000 } @seen);
		PgraftBench::spread("  after the new primary's first commit", '%7.1f', 'ms', map { $_ * 1000 } @late) if @late;
		printf "  %-44s %d, at most %d in one round\n", '  failed transactions', sum0(map { $_->{failed} } @seen),
		  max(map { $_->{failed} } @seen);
	}
	return;
}

# Runs two pgbench commands for $seconds each, and returns the throughput of the first divided by that of the second.
# They alternate in short slices, beginning with number $turn, because a machine's speed drifts by more than they differ.
# A stopped client keeps its row locks, so the script must not update the same few rows.
sub interleaved_ratio
{
	my ($lab, $seconds, $turn, @commands) = @_;
	my @logs = map { "$lab->{directory}/pgbench$_.log" } 0, 1;
	my (@pids, @active);

	unlink @logs;
	for my $way (0, 1)
	{
		$pids[$way] = spawn($logs[$way], @{ $commands[$way] }, '-T', 3600);
		kill('STOP', $pids[$way]);
	}
	for my $way (map { ($turn + $_) % 2 } 0 .. 2 * $seconds * 1_000_000 / SLICE_US - 1)
	{
		my $began = time();

		kill('CONT', $pids[$way]);
		usleep(SLICE_US);
		kill('STOP', $pids[$way]);
		$active[$way] += time() - $began;
	}

	# pgbench takes SIGALRM for the end of its duration
	kill($_, @pids) for qw(ALRM CONT);
	waitpid($_, 0) > 0 && $? == 0 or die "pgbench failed: see @logs\n" for @pids;
	my @tps = map { (slurp($logs[$_]) =~ /actually processed: (\d+)/)[0] / $active[$_] } 0, 1;

	return $tps[0] / $tps[1];
}

# The plain PgBouncer has the proxy's logins, TLS and pool mode.  Nobody steers it, and the server does not know its sessions.
sub throughput
{
	my ($lab, $mode) = @_;
	my $proxy = start_proxy($lab, $mode);
	my ($rounds, $seconds) = ($ENV{ROUNDS} // 5, $ENV{DURATION} // 5);
	my $primary = $lab->wait_stable(repair => 1, seconds => 120);
	my ($file) = grep { /primary\.ini/ } map { split /\0/, slurp("/proc/$_/cmdline") } $proxy->programs('pgbouncer');
	my $port = free_port();
	my @ways = ($proxy->connection('write', LOGIN), "host=127.0.0.1 port=$port dbname=postgres " . LOGIN);

	return if $rounds == 0;
	$lab->wait_until('the proxy leads to the primary', sub { $proxy->leads_to('primary') eq $lab->node($primary)->{port} });
	append("$lab->{directory}/plain-$mode.ini", slurp($file) =~ s/ connect_query=.*//r =~ s/^listen_port = \K\d+/$port/mr
		  =~ s/^(?:track_extra_parameters|default_pool_size|min_pool_size) .*\n//mgr);
	my $plain = spawn("$lab->{directory}/plain.log", 'pgbouncer', "$lab->{directory}/plain-$mode.ini");
	$lab->run("$lab->{bindir}/pgbench", '-i', '-q', '-s', 4, $ways[0]);
	print "\nthroughput of pgbench with 8 clients in $mode mode, as a share of that through a plain PgBouncer, $rounds rounds of $seconds s\n";
	for my $load ([ 'simple-update', 'simple' ], [ 'select-only', 'simple' ], [ 'select-only', 'extended' ])
	{
		my ($script, $protocol) = @$load;
		my @commands = map { [ "$lab->{bindir}/pgbench", '-n', '-b', $script, '-M', $protocol, '-c', 8, $_ ] } @ways;

		$lab->run(@$_, '-t', 100) for @commands;
		my @ratios =
		  map { PgraftBench::trial("$script, $protocol", { ratio => interleaved_ratio($lab, $seconds, $_ % 2, @commands) }, 'ratio')->{ratio} } 1 .. $rounds;

		PgraftBench::spread("$script, $protocol protocol", '%7.3f', '', @ratios);
	}
	kill('KILL', $plain);
	waitpid($plain, 0);
	return;
}

1;
