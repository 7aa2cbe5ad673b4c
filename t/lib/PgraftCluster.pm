# PgraftCluster.pm
#
# The one class for the clusters of the TAP tests, the torture test, the demo and the benchmarks.
# Members are named by their node id, 1..n, and each is a PgraftServer.
#
# This file creates, starts, kills and asks servers, and waits.  The files in PgraftCluster/ add
# methods by subject, and override none.  t/README.md has the rules for tests that cannot race.

package PgraftCluster;

use strict;
use warnings FATAL => 'all';

use parent map { "PgraftCluster::$_" } qw(Aged Certificates Consensus Ctl Failovers Faults Ha Http Network Plain Sites Timers Writers);
use Carp qw(croak);
use File::Temp ();
use List::Util qw(min);
use PgraftEventually qw(poll);
use PgraftPower;
use PgraftServer;
use PgraftSystem qw(free_port succeeded);
use Scalar::Util qw(weaken);
use Test::More;
use Time::HiRes qw(time);

use constant DEFAULT_DEADLINE => PgraftEventually::WAIT_SECONDS;

# A wait can include a supervisor's rewind across the slow link, which takes a minute on a busy machine.
use constant SITES_DEADLINE => 3 * DEFAULT_DEADLINE;

use constant SMALL => "pgraft.developer_segment_size = 1MB\n";

my @clusters;

# Creates the servers' files, and starts nothing.  form() is the next step.
#
# The kind of the cluster, by default mode consensus:
#	ha			HA mode.  The first server is the primary, and the others are its base backups.
#	ctl			HA mode, created by pgraftctl (PgraftCluster/Ctl.pm has more options).
#	plain		no pgraft, to compare with.
# Additions:
#	network		a network namespace for each server: 1, or a PgraftNamespaces.  Implies tls.
#	sites		two sites in that network, with a slow link (PgraftCluster/Sites.pm).
#	http		the HTTP service, on ports of its own.
#	tls			certificates for the members.
#	disk_faults	disks that disk() can make fail.
#	power		in an area, disks that can lose power (PgraftPower).
#	aged		servers that have been in use, in HA mode or plain (PgraftCluster/Aged.pm).
#	clocks		wall clocks that set_clock() can change.
# Others:
#	nodes		the number of servers (3).
#	name		for files, if a program has several clusters.
#	numbers		is added to the ids for addresses, if several clusters share a network.
#	conf		text for each postgresql.conf.
#	timers		the timeouts that the test asks for, as in { failover => 0, silence => '2s' }.
#				PgraftCluster/Timers.pm has their names and defaults.
#	small		the segments of the consensus log, and in HA mode of WAL, are small.  Filling segments
#				of 16 MB takes much of a short test's processor time.
#	keep_ports	a fresh server of an id listens for SQL where the old one did.
#	area		the PgraftArea of a program that is no TAP test.  Its servers have PostgreSQL's
#				default settings, and stop when the cluster goes away, unless {kept} is set.
#	locate		a function that returns the PgraftServer of an id, if the caller creates the servers.
sub new
{
	my ($class, %options) = @_;
	my $self = bless {
		%options,
		name => $options{name} || 'member',
		wanted => $options{nodes} // 3,
		ha => $options{ha} || $options{ctl},
		tls => $options{tls} || $options{network},
		conf => ($options{small} ? SMALL : '') . ($options{conf} || ''),
		timers => $options{timers} || {},
		serves_http => $options{http},
		http => {},
		nodes => {},
		ports => $options{ports} || {},
		run => $options{run} || {},
		writers => [],
		wait_seconds => DEFAULT_DEADLINE,
		answer_seconds => $options{area} ? 3600 : $options{ctl} ? 300 : undef,
		owner => $$,
	}, $class;

	weaken($clusters[@clusters] = $self);
	$self->{network} = PgraftNamespaces->new if $self->{network} && !ref $self->{network};
	$self->enter_area if $self->{area};
	$self->plan_age if $self->{aged};
	$self->history if $self->{ha};
	return $self if $self->{locate};
	for my $id (1 .. $self->{wanted})
	{
		if ($self->{ctl} || $self->{plain})
		{
			$self->{nodes}{$id} = $self->place($id);
		}
		elsif (!$self->{ha})
		{
			$self->make_node($id);
		}
	}
	$self->make_first_member if $self->{ha} && !$self->{ctl};
	return $self;
}

sub enter_area
{
	my ($self) = @_;

	$self->{directory} = $self->{socket_directory} = "$self->{area}{directory}/$self->{name}";
	$self->{bindir} = $self->{area}{bindir};
	mkdir($self->{directory}) or croak "could not create \"$self->{directory}\": $!";

	# initdb takes it for the servers' logs
	$ENV{TZ} = 'UTC';
	$SIG{$_} = sub { exit(130) } for grep { !ref $SIG{$_} } qw(INT TERM);
	return;
}

# Returns a server with ports and an address for member $id.  It has no files yet.
sub place
{
	my ($self, $id) = @_;
	my $generation = ++$self->{generation}{$id};
	my $port = $self->{sql_ports}{$id} = $self->{keep_ports} && $self->{sql_ports}{$id} || free_port();
	my $disk = $self->{power} ? PgraftPower::new_disk("$self->{name}${id}_$generation") : $self->{directory};
	my $node =
	  $self->{area}
	  ? PgraftServer->at(
		data => "$disk/server$id", disk => $disk, host => $self->{directory}, port => $port, bindir => $self->{bindir},
		log => "$self->{directory}/server$id.log", commands => "$self->{directory}/commands.log", foreign => 1)
	  : PgraftServer->new("$self->{name}$id" . ($generation > 1 ? "_$generation" : ''), port => $port);

	$self->{network} ? $self->connect_to_network($id, $node) : ($self->{ports}{$id} ||= free_port());
	$self->make_aged_disk($id, $node) if $self->{aged} && $self->{aged}{flush_ms};
	return $node;
}

# Makes the servers one cluster.  In mode consensus they must run already.
sub form
{
	my ($self, @arguments) = @_;

	return $self->form_consensus(@arguments) if !$self->{ha};
	$self->{ctl} ? $self->form_with_ctl : $self->form_ha;
	$self->renew_age($self->wait_stable) if $self->{aged};
	return;
}

sub node { my ($self, $id) = @_; return $self->{locate} ? $self->{locate}->($id) : $self->{nodes}{$id}; }
sub port { my ($self, $id) = @_; return $self->{ports}{$id}; }
sub postmaster { my ($self, $id) = @_; return $self->node($id)->postmaster; }
sub processes { my ($self, $id) = @_; return $self->node($id)->processes; }

sub ids
{
	my ($self) = @_;
	my @ids = $self->{locate} ? (1 .. $self->{wanted}) : sort { $a <=> $b } keys %{ $self->{nodes} };

	return @ids;
}

# Returns the ids whose postmaster we have started and not killed, and all that others may start.
sub running
{
	my ($self) = @_;

	return grep { $self->node($_)->{foreign} || defined $self->node($_)->pid } $self->ids;
}

# Returns the ids of those among them that are not frozen.
sub awake { my ($self) = @_; return grep { !$self->{frozen}{$_} } $self->running; }

# Stops a server and forgets it.
sub drop_node
{
	my ($self, $id) = @_;

	(delete $self->{nodes}{$id})->stop('immediate');
	return;
}

# ----------------------------------------------------------------
# Files and programs
# ----------------------------------------------------------------

# Returns a new directory, which stays with the logs after a failure.
sub tempdir
{
	my ($self) = @_;

	return $self->{area} ? File::Temp::tempdir(DIR => $self->{directory}) : PostgreSQL::Test::Utils::tempdir();
}

# Returns the path of a file in the copy of the source tree.
sub source
{
	my ($self, $name) = @_;
	my $source = $self->{area} ? "$self->{area}{directory}/source" : $ENV{PGRAFT_SOURCE};

	croak 'PGRAFT_SOURCE is not set: run the tests with make' if !$source;
	return "$source/$name";
}

# Returns the path of a program or library that make has built.
sub built { my ($self, $name) = @_; return $self->source(($ENV{BUILD} || 'build') . "/$name"); }

# Runs a command, and dies if it fails.
sub run
{
	my ($self, @command) = @_;
	my $log = $self->{area} && "$self->{directory}/commands.log";

	succeeded($log, @command) or croak "failed: @command" . ($log ? " (see $log)" : '');
	return;
}

# what a command prints, as lines
sub output
{
	my ($self, @command) = @_;

	open(my $out, '-|', @command) or die "could not run $command[0]: $!\n";
	my @lines = <$out>;
	close($out) or die "failed: @command\n";
	return @lines;
}

# Returns the words before a command that is to run in the network and the environment of a server.
sub at
{
	my ($self, $id) = @_;
	my $environment = $self->{environment}{$id} || {};

	return ($self->{network} ? PgraftNamespaces::inside($self->number($id)) : (),
		%$environment ? ('env', map { "$_=$environment->{$_}" } sort keys %$environment) : ());
}

# ----------------------------------------------------------------
# Starting, stopping and killing
# ----------------------------------------------------------------

sub start
{
	my ($self, @ids) = @_;

	$self->start_node($_) for @ids ? @ids : $self->ids;
	return;
}

# After kill -9 the old server's processes may still be exiting, so this retries until the deadline.
sub start_node
{
	my ($self, $id) = @_;
	my $node = $self->node($id);
	my $old = delete $self->{killed}{$id};

	$self->wait_until("the killed server $id is gone", sub { !kill(0, $old) }) if $old;
	$self->wait_until(
		"server $id starts",
		sub {
			# a failed start takes up the pid of the old server's lock file
			$node->{_pid} = undef;
			return $node->start(fail_ok => 1, prefix => [ $self->at($id) ]);
		});
	return;
}

sub stop { my ($self, $id, $mode) = @_; return $self->node($id)->stop($mode); }

# Kills the postmasters of these servers at once, and returns the time of that.
sub kill9
{
	my ($self, @ids) = @_;
	my @pids = map { $self->node($_)->pid // croak "server $_ is not running" } @ids;
	my $now = time();

	kill('KILL', @pids);
	for my $id (grep { !$self->node($_)->{foreign} } @ids)
	{
		$self->{killed}{$id} = delete $self->node($id)->{_pid};
	}
	return $now;
}

# After kill9() the consensus worker lives on for a moment: it answers members, and writes
# its files.  This returns when it can do neither.
sub kill_with_worker
{
	my ($self, @ids) = @_;
	my @workers = map { $self->worker_pid($_) } @ids;

	kill('STOP', @workers);
	$self->kill9(@ids);
	kill('KILL', @workers);
	$self->wait_until('the killed workers are gone', sub { !kill(0, @workers) });
	return;
}

# Kills all processes of a server, as if its machine lost power.  Its files are what the operating
# system has.
sub kill_all
{
	my ($self, $id) = @_;
	my $node = $self->node($id);

	# stopped first, because a child that it starts meanwhile would hold the shared memory
	kill('STOP', $node->pid // ());
	kill('KILL', $node->processes);
	$self->{killed}{$id} = delete $node->{_pid} if !$node->{foreign};
	return;
}

# Stops the postmaster and the consensus worker of a server with SIGSTOP, until thaw().
sub freeze { my ($self, $id) = @_; return $self->suspend($id, $self->worker_pid($id), $self->node($id)->pid); }

# Stops both workers.  Until thaw() the server neither hears of the cluster nor reacts to that.  So a
# primary stays one for itself, however long another one is there.
sub freeze_workers
{
	my ($self, $id) = @_;

	return $self->suspend($id, map { $self->worker_pid($id, $_) } 'pgraft consensus', 'pgraft ha');
}

sub suspend
{
	my ($self, $id, @pids) = @_;

	kill('STOP', @pids) == @pids or croak "could not stop server $id: $!";
	$self->{frozen}{$id} = \@pids;
	return;
}

# Stops all processes of a server, until thaw().
sub freeze_all
{
	my ($self, $id) = @_;

	kill('STOP', $self->processes($id));

	# the second round is for those that the postmaster had just started
	kill('STOP', @{ $self->{frozen}{$id} = [ $self->processes($id) ] });
	return;
}

sub thaw
{
	my ($self, $id) = @_;

	kill('CONT', @{ delete $self->{frozen}{$id} });
	return;
}

# Kills what freeze() has stopped, so what its sockets had received is lost.
sub kill_frozen
{
	my ($self, $id) = @_;

	kill('KILL', @{ delete $self->{frozen}{$id} });
	$self->{killed}{$id} = delete $self->node($id)->{_pid};
	return;
}

# Returns the pid of the consensus worker, or of the process with that title.  Dies if there is none.
sub worker_pid
{
	my ($self, $id, $title) = @_;

	$title ||= 'pgraft consensus';
	return $self->node($id)->child($title) // croak "server $id has no worker \"$title\"";
}

# Ends the clients, and lets the frozen processes and the stalled disks continue.
sub release
{
	my ($self) = @_;

	$_->end('KILL') for grep { defined } @{ $self->{writers} };
	kill('KILL', map { $_->{pid} } @{ delete $self->{recorders} || [] });
	kill('KILL', values %{ delete $self->{reports} || {} });
	kill('CONT', @$_) for values %{ delete $self->{frozen} || {} };
	$self->disk($_, stall => 0) for grep { -e $self->{disk}{$_} } keys %{ $self->{disk} || {} };
	return;
}

# Ends the clients, the supervisors, and these servers or all.
sub shut_down
{
	my ($self, @ids) = @_;

	$self->read_history if !$self->{left_behind};
	$self->release;

	# first, or they would start their servers again
	kill('KILL', values %{ $self->{run} });
	%{ $self->{run} } = ();
	$self->node($_)->shut_down for @ids ? @ids : $self->ids;
	return;
}

# PgraftServer stops the servers of a test when the test ends.
sub leave
{
	my ($self) = @_;
	local ($?, $@) = (0, undef);

	return if $self->{owner} != $$ || $self->{left_behind}++;
	return $self->{area} && !$self->{kept} ? $self->shut_down : $self->release;
}

sub DESTROY
{
	my ($self) = @_;
	local ($?, $@) = (0, undef);

	$self->read_history if $self->{owner} == $$ && !$self->{left_behind};
	return $self->leave;
}

# In global destruction the servers and the writers could go away before their cluster.
END { $_->leave for grep { defined } @clusters; }

# ----------------------------------------------------------------
# Asking
# ----------------------------------------------------------------

# Returns a connection string for the server's socket, which works whatever the network is like.
sub connection
{
	my ($self, $id) = @_;
	my $node = $self->node($id);

	return "host='$node->{host}' port=$node->{port} dbname=postgres connect_timeout=" . ($self->{area} ? 2 : $self->{wait_seconds});
}

# Returns (success, output, errors).  A cluster that pgraftctl has created takes several statements
# as "psql -c" does, in one transaction.  Others take them as "psql -f" does.
sub execute
{
	my ($self, $id, $sql, $seconds, $connect_seconds) = @_;

	return $self->node($id)->execute($sql, whole => $self->{ctl}, seconds => $seconds, connect_seconds => min($seconds, $connect_seconds));
}

# Returns (success, output, errors) within $seconds, on a connection of its own.
sub try_query
{
	my ($self, $id, $sql, $seconds) = @_;
	local $PgraftSql::kept = undef;

	return $self->execute($id, $sql, $seconds || $self->{answer_seconds} || DEFAULT_DEADLINE, $seconds || $self->{wait_seconds});
}

# Returns the output, and dies at an error.
sub query
{
	my ($self, $id, $sql) = @_;
	my ($ok, $out, $errors) = $self->try_query($id, $sql);

	return $ok ? $out : croak "server $id: \"" . substr($sql, 0, 200) . "\": $errors";
}

# Returns the output, or undef if the server cannot answer now.  Within wait_until() it keeps its connection.
sub ask
{
	my ($self, $id, $sql) = @_;

	# a server that is frozen lets nobody in
	local $PgraftSql::kept = $self->{frozen}{$id} ? undef : $PgraftSql::kept;

	# a server that others control may be frozen without our knowledge, and the caller asks again
	my $hurries = $self->{area} || $self->{ctl} && $PgraftSql::kept;
	my ($ok, $out) = $self->execute($id, $sql, $self->{answer_seconds} || 10, $hurries ? 2 : 10);

	return $ok ? $out : undef;
}

# Calls $condition until it returns something true, and returns that.  Dies after $seconds, by default
# {wait_seconds}, or SITES_DEADLINE with two sites.  $what is a text, or a function that returns one then.
# The function {meanwhile} is called before each look.
sub wait_until
{
	my ($self, $what, $condition, $seconds) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};
	my $look = sub { $self->{meanwhile}->() if $self->{meanwhile}; return $condition->(); };

	$seconds ||= $self->{sites} ? SITES_DEADLINE : $self->{wait_seconds};

	# the looks of the tests of pgraftctl often start a program
	my $result = poll($look, $seconds, $self->{ctl} ? 0.05 : 0.01);

	return $result if $result;
	$self->describe if !$self->{area};
	croak 'timed out while waiting until ' . (ref $what ? $what->() : $what);
}

# Waits as wait_until() does, and reports the outcome as the test $name.  $condition may itself be a wait, such as
# wait_stable().  Dies after a failure, because the steps that follow depend on the condition.
sub wait_ok
{
	my ($self, $name, $condition, $seconds) = @_;
	my $result = eval { $self->wait_until($name, $condition, $seconds) };
	my $error = $@;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	ok($result, $name) or die $error;    ## no critic (RequireCarping)
	return $result;
}

# Tests that a server comes to give this answer.  Not for what must hold at once.
sub eventually_is
{
	my ($self, $id, $sql, $expected, $name) = @_;
	my $answer;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	eval { $self->wait_until($name, sub { defined($answer = $self->ask($id, $sql)) && $answer eq $expected }) } or diag($@);
	return is($answer, $expected, $name);
}

# Tests that the log of a server comes to match, behind $offset.  A server often shows
# what it did before it writes the line about it.
sub eventually_logs
{
	my ($self, $id, $pattern, $name, $offset) = @_;
	my $log;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	eval { $self->wait_until($name, sub { ($log = $self->node($id)->log_content($offset)) =~ $pattern }) } or diag($@);
	return like($log, $pattern, $name);
}

# Prints what each server thinks, for the log of a failed test.
sub describe
{
	my ($self) = @_;
	my @views = ('pg_stat_pgraft', $self->{ha} ? qw(pg_stat_pgraft_ha pgraft_ha_member_list()) : qw(pg_stat_pgraft_members pg_stat_pgraft_network));

	for my $id (grep { defined $self->node($_)->pid } $self->awake)
	{
		for my $view (@views)
		{
			my ($ok, $out, $errors) = $self->try_query($id, "SELECT row_to_json(v) FROM $view v", 5);

			diag("server $id: $view: " . ($ok ? $out : $errors || 'no answer'));
			last if !$ok;
		}
	}
	return;
}

# Returns the entries of a writer's record that were acknowledged.
sub acknowledged { my (@record) = @_; return grep { $_->{outcome} eq 'ack' } @record; }

1;
