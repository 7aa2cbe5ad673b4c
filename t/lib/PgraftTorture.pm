# PgraftTorture.pm
#
# The torture test: a cluster in HA mode, clients, and one fault after the other,
# sometimes two at once.  The faults are in PgraftFaults, the judgement is in
# PgraftTortureChecks; here is what happens when.
#
# A run is a sequence of segments of some minutes.  In each, clients of three kinds
# work while faults come and go; after each fault the cluster must settle: one
# primary that all follow.  At the end of a segment the clients stop and everything
# they were told is compared with what the servers have.  With two sites, a takeover
# follows (PgraftTortureTakeover).

package PgraftTorture;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftCluster';
use Carp qw(croak);
use List::Util qw(max min sum);
use Scalar::Util qw(weaken);
use PgraftArchive;
use PgraftFaults;
use PgraftWorkload;
use PgraftPower;
use PgraftProgress;
use PgraftTortureChecks;
use PgraftTortureTakeover;
use PgraftWriter;
use POSIX ();
use Time::HiRes qw(time usleep);

use constant {
	SET_CLIENTS => 3,
	REGISTER_CLIENTS => 3,
	READERS => 2,
	TWO_PHASE_CLIENTS => 3,
	KEYS => 3,
	# of one statement of ours; a frozen server says nothing
	WAIT_SECONDS => 10,
	SETTLE_SECONDS => 120,
	# a longer wait is reported
	SLOW_SECONDS => 20,
	MOST_SERVERS => 5,
	# of the rounds of an aged cluster
	REPORT_SHARE => 0.3,
	# shorter than the defaults, for more faults a minute
	FAILOVER_SECONDS => 2,
	STALL_SECONDS => 4,
	# exit status
	INTERRUPTED => 130,
};

# Roles, tables and what tells which epoch's primary took a row.
my $prepare = <<'SQL';
CREATE EXTENSION amcheck;
CREATE FUNCTION own_epoch() RETURNS bigint LANGUAGE sql SECURITY DEFINER
	AS 'SELECT promoted_epoch FROM public.pgraft_stat_ha()';
ALTER TABLE writes ADD epoch bigint DEFAULT own_epoch();
CREATE TABLE pairs (name text, part int, epoch bigint DEFAULT own_epoch(), PRIMARY KEY (name, part));
CREATE TABLE registers (key text PRIMARY KEY, value text);
CREATE TABLE probes (filler text);
ALTER TABLE probes ALTER filler SET STORAGE PLAIN;
GRANT SELECT, INSERT, UPDATE ON probes, writes, pairs, registers TO client
SQL

# Those of @known, a list of [name, what it is], that @names choose: these alone, or,
# each with a "-" before it, all but these.
sub choose
{
	my ($what, $known, @names) = @_;
	my @all = map { $_->[0] } @$known;
	my %named = map { (my $name = $_) =~ s/^-//; $name => 1 } @names;
	my $leaves_out = grep { /^-/ } @names;

	for my $name (sort keys %named)
	{
		die "there is no $what \"$name\"; scripts/torture --list lists them\n" if !grep { $_ eq $name } @all;
	}
	return $leaves_out ? grep { !$named{$_} } @all : grep { $named{$_} } @all;
}

# Options: area, network, programs (the build directory), minutes, check_minutes,
# seed, servers, sites (as in PgraftCluster; they are standby sites), only (names of faults), life (names of parts), disable,
# power (as in PgraftCluster), is_supervised, takeovers, aged, machines (how many servers there can be)
sub new
{
	my ($class, %options) = @_;

	srand($options{seed});
	my @later = $options{sites} ? () : ($options{servers} + 1 .. $options{machines} // MOST_SERVERS);
	my $self = $class->SUPER::new(
		%options, ctl => 1, nodes => $options{servers}, later => \@later, name => 'torture', disk_faults => 1,
		aged => $options{aged} && { PgraftCluster::Aged::ALL_PARTS, archive => 0 },    # PgraftArchive has one that can fail
		standby_sites => !!$options{sites}, prepare => "$prepare;$PgraftWorkload::prepare");
	my $same = $self;

	# a signal, or the end of who reads what we print, ends the servers, too
	weaken($same);
	$SIG{$_} = sub { $same ? $same->interrupted : exit(INTERRUPTED) } for qw(INT TERM HUP PIPE);
	$self->form;
	$self->{answer_seconds} = WAIT_SECONDS;
	$self->{segment} = 0;
	$self->{left} = { map { $_ => $self->place($_) } @later };
	$self->{acknowledged} = [];
	$self->{outages} = {};
	return $self;
}

sub interrupted
{
	my ($self) = @_;

	POSIX::_exit(INTERRUPTED) if $$ != $self->{owner};
	$SIG{$_} = 'IGNORE' for qw(INT TERM HUP PIPE);
	$self->shut_down;
	exit($self->{failed} ? 1 : INTERRUPTED);
}

# The first member gets data checksums and settings before others clone it.
sub prepare_first_member
{
	my ($self) = @_;
	my $node = $self->node(1);

	if ($self->query(1, 'SHOW data_checksums') eq 'off')
	{
		$self->stop(1);
		$node->run('pg_checksums', '--enable', '-D', $node->data_dir);
		$self->start(1);
	}
	$self->{conf} .= "max_prepared_transactions = 50\n" . $self->settings . "pgraft.developer_disable = '$self->{disable}'\n";
	$self->{conf} .= "pgraft.standby_sites = on\n" if $self->{sites};
	$self->SUPER::prepare_first_member;

	# as an editor does; a cut could otherwise leave zeros at the end of the edited files
	$self->run('sync', map { $node->data_dir . "/$_" } qw(postgresql.conf pg_hba.conf));
	return;
}

sub settings { my ($self) = @_; return "wal_keep_size = '256MB'\n" . PgraftWorkload::configuration($self); }

sub make_member
{
	my ($self, $id, $from, @options) = @_;

	return $self->SUPER::make_member($id, $from, @options, $self->{sites} ? ('--site', $self->site_of($id)) : ());
}

# Also prints each slow wait, which explains a round that settles late.
sub wait_until
{
	my ($self, $what, $condition, $seconds) = @_;
	my ($looked, %spent) = (time());
	my $look = sub {
		my $result = $condition->();

		$spent{ ref $what ? $what->() : $what } += time() - $looked;
		$looked = time();
		return $result;
	};
	my $result = $self->SUPER::wait_until($what, $look, $seconds);

	return $result if sum(values %spent) < SLOW_SECONDS;
	printf "           waited %.0f s until %s\n", $spent{$_}, $_ for grep { $spent{$_} > 1 } sort keys %spent;
	return $result;
}

# A standby that has much to replay cancels queries, so these are retried.
sub query
{
	my ($self, $id, $sql) = @_;
	my ($ok, $out, $errors);

	for (0 .. 20)
	{
		($ok, $out, $errors) = $self->try_query($id, $sql);
		last if $ok || $errors !~ /conflict with recovery/;
	}
	return $ok ? $out : croak "server $id: $sql: $errors";
}

sub plan
{
	my ($self) = @_;

	return sprintf('%d servers%s, %g minutes%s', scalar $self->ids, $self->{sites} ? ' at two sites' : '', $self->{minutes}, $self->{aged} ? ', aged' : '');
}

sub run_all
{
	my ($self) = @_;
	my $disabled = $self->{disable} ne '' ? ", without $self->{disable}" : '';

	printf "torture: seed %d, %s%s\n", $self->{seed}, $self->plan, $disabled;
	my $passed = eval { $self->run_segments; 1; };
	if (!$passed)
	{
		$self->{failed} = 1;
		print "\nFAILED at ", POSIX::strftime('%H:%M:%S', gmtime), " UTC, seed $self->{seed}: $@";
		$self->repair;
		$self->judge_primary if @{ $self->{clients} || [] } && !$self->{judging};
	}
	$self->print_summary;
	print $passed ? "PASSED\n" : "FAILED: SEED=$self->{seed}\n";
	return $passed;
}

sub run_segments
{
	my ($self) = @_;
	my $end = time() + 60 * $self->{minutes};

	$self->{started} = time();
	$self->settle;
	while (time() < $end)
	{
		my $segment_end = min($end, time() + 60 * $self->{check_minutes});

		$self->{segment}++;
		$self->start_clients;
		PgraftWorkload::await_copies($self) if $self->{has_orphan};
		do { $self->one_round } while (time() < $segment_end && !$self->{has_orphan});
		$self->judge;
		$self->take_over if $self->{takeovers};
	}
	PgraftTortureChecks::check_everything_again($self);
	PgraftArchive::check_restore($self) if grep { $_ eq 'archiving' } @{ $self->{life} };
	return;
}

sub take_over
{
	my ($self) = @_;

	$self->{segment}++;
	$self->{judging} = 1;
	PgraftTortureTakeover::run_segment($self);
	return $self->end_segment;
}

# ----------------------------------------------------------------
# Clients
# ----------------------------------------------------------------

# Their names say the segment, so that each can be judged alone.
sub start_clients
{
	my ($self) = @_;
	my $segment = "s$self->{segment}";
	my $primary = $self->wait_primary;

	$self->{clients} = [];
	$self->create_registers($primary);
	$self->start_client('set', "$segment.set$_") for 1 .. SET_CLIENTS;
	$self->start_client('registers', "$segment.register$_") for 1 .. REGISTER_CLIENTS;
	$self->start_client('registers', "$segment.reader$_", '--read-only') for 1 .. READERS;
	$self->start_client('two-phase', "$segment.two$_") for 1 .. TWO_PHASE_CLIENTS;
	$self->query($primary, 'TRUNCATE probes');
	$self->start_probes;
	PgraftWorkload::start($self, @{ $self->{life} });
	for my $client (grep { $_->{kind} eq 'set' } @{ $self->{clients} })
	{
		$self->wait_until("$client->{prefix} writes", sub { $client->acknowledged > 0 });
	}
	return;
}

sub create_registers
{
	my ($self, $primary) = @_;

	$self->query($primary, join(';', map { "INSERT INTO registers VALUES ('$_', 'first-$_')" } map { "s$self->{segment}.r$_" } 0 .. KEYS - 1));
	$self->{registers_since} = int(time() * 1e6);
	return;
}

# Each server has a client that connects for each commit, and needs a new page for it.  So a
# hung postmaster and a full disk stop it, and no other server delays it.
sub start_probes
{
	my ($self) = @_;
	my %places = (%{ $self->{left} }, %{ $self->{nodes} });

	for my $id (sort keys %places)
	{
		local $self->{nodes}{$id} = $places{$id};
		my $probe = PgraftWriter->new(
			program => "$self->{programs}/bench/session", file => "$self->{directory}/s$self->{segment}.probe$id", prefix => 'login',
			options => [ 400, "INSERT INTO probes VALUES (repeat('x', 7000))" ], ports => { $places{$id}{port} => $id }, servers => [],
			string => $self->client_connection($id) . ' target_session_attrs=read-write tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1');

		$probe->{kind} = 'probe';
		push @{ $self->{clients} }, $probe;
		push @{ $self->{writers} }, $probe;
	}
	return;
}

sub start_client
{
	my ($self, $kind, $prefix, @options) = @_;
	my $is_set = $kind eq 'set';

	unshift @options, $is_set ? ('--table', 'writes', '--retry-pause', 20) : ('--mode', $kind, '--seed', int(rand(1_000_000)));
	push @options, '--keys', KEYS, '--key-prefix', "s$self->{segment}.r" if $kind eq 'registers';
	my $client = PgraftWriter->new(
		program => $is_set ? $self->built('bench/writer') : "$self->{programs}/torture/torture_client",
		file => "$self->{directory}/$prefix",
		prefix => $prefix,
		options => [ '--pause', 25, '--connect-timeout', 200, '--answer-timeout', 1000, @options ],
		servers => [ map { [ $_, $self->client_connection($_) . " target_session_attrs=read-write application_name=$prefix" ] } $self->ids ]);

	$client->{kind} = $kind;
	push @{ $self->{clients} }, $client;
	push @{ $self->{writers} }, $client;
	return;
}

# ----------------------------------------------------------------
# Rounds
# ----------------------------------------------------------------

# One fault, now and then another one on top, and back to a healthy cluster.
sub one_round
{
	my ($self) = @_;
	my $report = $self->age_again;
	my $start = time();
	my %seen = map { $_ => $_->count } grep { $_->{kind} eq 'set' } @{ $self->{clients} };
	my @what;

	$self->{undo} = [];
	$self->{rewound} = {};
	$self->{states} = {};
	$self->forgive if !defined $self->{forgiven_epoch} || rand() < 0.8;
	my $before = $self->document;
	my $backoff_steps = $before ? $before->{epoch} - $self->{forgiven_epoch} : PgraftProgress::MAX_BACKOFF_STEPS;

	push @what, PgraftFaults::inflict($self);
	if (rand() < 0.5 || $self->{wants_another})
	{
		rand() < 0.5 && $before ? $self->await_reaction($before) : usleep(rand(1_000_000));
		push @what, PgraftFaults::inflict_another($self);
	}
	$self->{wants_another} = 0;
	my $bound = PgraftProgress::bound(STALL_SECONDS, $backoff_steps, scalar @what);
	my $faults = join(' + ', map { "$_->[0] $_->[1]" } @what) . ($report ? " (report on $report)" : '');
	my $undone;

	eval {
		$self->hold($bound, STALL_SECONDS * 2**min($backoff_steps, PgraftProgress::MAX_BACKOFF_STEPS)) if rand() < 0.6;
		usleep(rand(2_000_000));
		$self->repair;
		$self->end_reports;
		$_->() for @{ $self->{undo} };
		$undone = time();
		$self->settle;
		$self->{states} = {};
		$self->hold($bound, 0, $self->{repaired_at});

		# before a later fault removes the member that has the copy of a segment
		print '           ', PgraftArchive::check_archive($self), "\n" if $faults =~ /archive stalls/;
		1;
	} or die "after $faults: $@";

	my $outage = $self->longest_gap($start, \%seen);
	push @{ $self->{outages}{ join(' + ', map { $_->[0] } @what) } }, $outage;
	my @rewound = sort keys %{ $self->{rewound} };
	printf "%7.1f s  %-62s no row for %5.0f ms, settled after %4.1f s%s\n", $start - $self->{started},
	  $faults, $outage, time() - $undone, @rewound ? ", @rewound rewound" : '';
	die "server @rewound had to be rewound, although nothing was done but to move the primary\n"
	  if @rewound && !grep { $_->[0] !~ /^(switchover|move|calm)$/ } @what;
	return;
}

# Renews the age.  In some rounds a report blocks a standby's replay until the faults end.  Returns that standby, or 0.
sub age_again
{
	my ($self) = @_;

	return 0 if !$self->{aged};
	my $report = rand() < REPORT_SHARE ? PgraftFaults::standby($self) : 0;

	$self->renew_age($self->{primary}, reports => [ $report || () ]);
	return $report;
}

# Another value of a timeout forgives all backoff steps.  So there are at most as many backoff steps as
# there were epochs since then.
sub forgive
{
	my ($self) = @_;
	my $stall_ms = 1000 * STALL_SECONDS - $self->{pardons}++ % 2;

	for my $id ($self->ids)
	{
		$self->ask($id, "ALTER SYSTEM SET pgraft.$_") for 'failover_timeout = ' . 1000 * FAILOVER_SECONDS, "stall_timeout = $stall_ms";
		$self->ask($id, 'SELECT pg_reload_conf()');
	}
	$self->{forgiven_epoch} = $self->query($self->wait_primary, 'SELECT epoch FROM pg_stat_pgraft_ha');
	return;
}

sub states
{
	my ($self) = @_;
	return { map { $_ => $self->{states}{$_} // 'healthy' } $self->ids };
}

# The cluster document as PgraftProgress needs it, from the first member that is not impaired
# and answers.
sub document
{
	my ($self) = @_;

	for my $id (grep { $self->states->{$_} ne 'impaired' } $self->ids)
	{
		my $row = $self->ask($id, "SELECT epoch, sync_generation, coalesce(primary_id, old_primary_id, 0), phase = 'steady',
			ARRAY(SELECT n.node_id FROM pgraft_get_nodes() n WHERE role = 'voter'),
			sync_standbys || sync_members, next_sync_standbys || next_sync_members FROM pg_stat_pgraft_ha") or next;
		my ($epoch, $generation, $primary, $steady, $voters, @sets) = split /\|/, $row;

		return { epoch => $epoch, generation => $generation, primary => $primary, steady => $steady eq 't',
			voters => $self->{sites} && [ $voters =~ /(\d+)/g ],
			candidates => $self->{sites} && $primary ? [ $self->members_at($self->site_of($primary)) ] : undef,
			sets => [ grep { @$_ } map { [/(\d+)/g] } @sets ] };
	}
	return;
}

# Returns when a new epoch has begun or the sync set changes, or when that is overdue.
sub await_reaction
{
	my ($self, $before) = @_;
	my $end = time() + STALL_SECONDS + 1;

	while (time() < $end)
	{
		my $now = $self->document or return;

		$self->{primary} = $now->{primary} if $self->{nodes}{ $now->{primary} };
		return if grep { $now->{$_} ne $before->{$_} } qw(epoch generation);
		usleep(50_000);
	}
	return;
}

# Lets the faults last until commits flow again or cannot proceed, and judges the stalls since
# $from.  A harmed primary may still commit, so its commits count only after $detection seconds.
sub hold
{
	my ($self, $bound, $detection, $from) = @_;
	my $states = $self->states;
	my $begun = time();

	$from //= $begun;
	while (1)
	{
		my $now = time();
		my @commits = grep { $_->{outcome} eq 'ack' } map { $_->record } grep { $_->{kind} eq 'probe' } @{ $self->{clients} };
		my $document = $self->document;

		return if $document ? !PgraftProgress::could_proceed($states, $document) : %{ $self->{states} };
		PgraftProgress::judge($from, $now, $bound, map { $_->{end} } @commits);
		return if grep { $_->{start} > $begun + (($states->{ $_->{server} } // '') eq 'healthy' ? 0 : $detection + 1) } @commits;
		usleep(250_000);
	}
}

# the longest time without an acknowledged row since the round began, in ms
sub longest_gap
{
	my ($self, $start, $seen) = @_;
	my @times = sort { $a <=> $b } grep { $_ > $start } map { $_->{end} } grep { $_->{outcome} eq 'ack' }
	  map { $_->record($seen->{$_} || 0) } grep { $_->{kind} eq 'set' } @{ $self->{clients} };

	unshift @times, $start;
	push @times, time();
	return 1000 * max(map { $times[$_] - $times[ $_ - 1 ] } 1 .. $#times);
}

# Everything that a fault left behind is put right, and then the cluster has to get
# healthy by itself.
sub settle
{
	my ($self) = @_;

	$self->bring_back($_) for $self->ids;

	# a cluster looks stable until a requested switchover begins
	waitpid($_, 0) for @{ delete $self->{statements} // [] };
	$self->wait_until(
		'the cluster is not paused',
		sub {
			my $primary = $self->wait_primary;
			my $paused = $self->ask($primary, 'SELECT paused FROM pg_stat_pgraft_ha') // 't';
			return 1 if $paused eq 'f';
			$self->ask($primary, 'SELECT pgraft_resume()');
			return 0;
		});
	if ($self->{standbys_changed})
	{
		$self->set_standbys($_, 1) for $self->ids;
		$self->{standbys_changed} = 0;
	}
	$self->{repaired_at} = time();
	$self->add_again;
	$self->{primary} = $self->wait_stable(repair => 1, seconds => $self->settle_seconds);
	PgraftWorkload::await_copies($self);
	return $self->{primary};
}

# With two sites, one failover can leave a whole site to be rewound across the link, one member at a time.
# A clone of an aged server has ten times as many files, and more WAL to replay afterwards.
sub settle_seconds { my ($self) = @_; return SETTLE_SECONDS * ($self->{sites} ? $self->ids / 2 : 1) * ($self->{aged} ? 3 : 1); }

# Is the server's postmaster there?  Gives its pid.
sub up
{
	my ($self, $id) = @_;
	my $pid = $self->postmaster($id) or return 0;

	open(my $in, '<', "/proc/$pid/cmdline") or return 0;
	my $text = <$in> // '';
	return $text =~ /postgres\0/ && $text =~ /\Q$self->{nodes}{$id}{data}\E(\0|$)/ ? $pid : 0;
}

sub bring_back
{
	my ($self, $id) = @_;
	my $server = $self->node($id);

	if (my $ending = delete $server->{ending})
	{
		$self->wait_until("server $id ends", sub { $self->up($id) != $ending });
	}
	# A supervisor that ends by itself is started again, as systemd would do it.  One that runs may be
	# in the middle of a rewind.
	$self->wait_until(
		"server $id answers",
		sub {
			$self->start_somehow($id) if !$self->supervised($id) && ($self->{is_supervised} || !$self->up($id));
			return defined $self->ask($id, 'SELECT 1');
		},
		$self->settle_seconds);
	return;
}

# Either under the supervisor, which also repairs it, or alone, as chance wills.
sub start_somehow
{
	my ($self, $id) = @_;

	return rand() < 0.5 || $self->{is_supervised} ? $self->start_run($id) : $self->start($id);
}

# Manually only where nobody does it.  When the primary goes away meanwhile, it is
# tried again, as a person would.
sub rejoin
{
	my ($self, $id) = @_;

	$self->{rewound}{$id} = 1;
	return $self->bring_back($id) if $self->{is_supervised};
	return if $self->supervised($id) || eval { $self->SUPER::rejoin($id); 1; };
	$self->bring_back($id);
	return;
}

sub kill_all
{
	my ($self, $id) = @_;

	$self->kill_run($id);
	return $self->SUPER::kill_all($id);
}

# Cuts the power of these servers at once.  Without disks for that, it kills their processes.
sub power_off
{
	my ($self, @ids) = @_;

	PgraftPower::cut(rand() < 0.5, map { $self->node($_)->{disk} } @ids) if $self->{power};
	$self->{power} ? $self->kill_run($_) : $self->up($_) && $self->kill_all($_) for @ids;
	$self->{power_cuts} += @ids if $self->{power};
	return;
}

sub repair
{
	my ($self) = @_;

	$self->heal if $self->{network};
	if ($self->{sites})
	{
		$self->heal_link;
		$self->throttle_link(undef);
	}
	$self->disk_state($_, 'healthy') for $self->ids;
	for my $pid (keys %{ $self->{stopped} })
	{
		kill('CONT', $pid);
	}
	$self->{stopped} = {};
	return;
}

# Runs a statement in the background.  settle() waits for its end.
sub ask_aside
{
	my ($self, $id, $sql) = @_;

	my $pid = fork() // die "could not fork: $!\n";
	if ($pid == 0)
	{
		$self->ask($id, $sql);
		POSIX::_exit(0);
	}
	push @{ $self->{statements} }, $pid;
	return;
}

sub set_standbys
{
	my ($self, $id, $n) = @_;

	$self->ask($id, "ALTER SYSTEM SET pgraft.synchronous_standbys = $n");
	$self->ask($id, 'SELECT pg_reload_conf()');
	return;
}

# Members that were removed, with their data lost, join again.
sub add_again
{
	my ($self) = @_;

	for my $id (sort keys %{ $self->{absent} || {} })
	{
		my $primary = $self->wait_stable(repair => 1, seconds => $self->settle_seconds);

		$self->{nodes}{$id} = delete $self->{absent}{$id};
		$self->make_member($id, $primary);
		$self->start_run($id) if $self->{is_supervised};
	}
	return;
}

# ----------------------------------------------------------------
# Judgement
# ----------------------------------------------------------------

sub judge
{
	my ($self) = @_;
	my $started = time();

	$self->{judging} = 1;
	$self->end_clients;
	my @figures = PgraftTortureChecks::judge($self);
	push @figures, PgraftWorkload::judge($self);
	printf "%7.1f s  all servers compared in %.1f s: %s\n", time() - $self->{started}, time() - $started, join(', ', @figures);
	return $self->end_segment;
}

sub end_segment
{
	my ($self) = @_;

	unlink(map { $_->{file} } @{ $self->{clients} });
	$self->{$_} = [] for qw(clients writers);
	$self->{judging} = 0;
	return;
}

# All at once, so that none continues for long after the others.  Nobody waits for a
# report, and neither does the replay that is to be compared.
sub end_clients
{
	my ($self) = @_;
	my @reports = grep { $_->{kind} eq 'reports' } @{ $self->{clients} };

	$_->end('KILL') for @reports;
	kill('TERM', grep { defined } map { $_->{pid} } @{ $self->{clients} });
	$_->end('TERM') for @{ $self->{clients} };
	return if !@reports;
	$self->ask($_, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name ~ '^s[0-9]+[.]reports'") for $self->ids;
	return;
}

# When the servers did not settle they cannot be compared, but whether anybody was
# told wrong shows on the primary.
sub judge_primary
{
	my ($self) = @_;

	my $good = eval {
		$self->end_clients;
		my $primary = $self->wait_primary;
		print "on the primary, server $primary: ", join(', ', PgraftTortureChecks::judge_clients($self, $primary)), ", nothing lost\n";
		1;
	};
	print "on the primary: $@" if !$good;
	return;
}

sub print_summary
{
	my ($self) = @_;
	my %times = %{ $self->{times} || {} };
	my %of;

	print "\ninjected:\n";
	printf "  %5d  %s\n", $times{$_}, $_ for sort { $times{$b} <=> $times{$a} || $a cmp $b } keys %times;
	for my $name (keys %{ $self->{outages} })
	{
		push @{ $of{ $name =~ / \+ / ? 'two at once' : $name } }, @{ $self->{outages}{$name} };
	}
	printf "machines that really lost power: %d\n", $self->{power_cuts} // 0;
	print "ended while a session waited for standbys:\n";
	printf "  %5d  %s\n", $self->{ended_waits}{$_}, $_ for sort keys %{ $self->{ended_waits} };
	print "longest time without an acknowledged row, ms:            min  median     max  rounds\n";
	for my $name (sort keys %of)
	{
		my @sorted = sort { $a <=> $b } @{ $of{$name} };
		printf "  %-48s %8.0f %7.0f %7.0f %7d\n", $name, $sorted[0], $sorted[ $#sorted / 2 ], $sorted[-1], scalar @sorted;
	}
	printf "acknowledged: %d rows, %d two-phase transactions, %d register operations in histories; stale reads %d, the longest by %.1f ms\n",
	  map { $_ || 0 } @{ $self->{total} }{qw(rows pairs operations stale)}, ($self->{total}{stalest} || 0) / 1000;
	return;
}

sub shut_down
{
	my ($self) = @_;

	$self->kill_run($_) for $self->ids;
	$self->disk_state($_, 'healthy') for keys %{ $self->{disk} };
	kill('CONT', $self->all_processes);
	$self->SUPER::shut_down;
	# what was being started or repaired, and members that were removed
	while (my @left = $self->all_processes)
	{
		kill('KILL', @left);
		usleep(10_000);
	}
	return;
}

# All that work in our directory, or on something in it.
sub all_processes
{
	my ($self) = @_;
	my @found;

	for my $process (glob('/proc/[0-9]*'))
	{
		my ($pid) = $process =~ /(\d+)/;
		my $place = readlink("$process/cwd") // '';

		# a zombie has neither
		next if $pid == $$ || !open(my $in, '<', "$process/cmdline");
		push @found, $pid if grep { m{\Q$self->{directory}\E(/|\0|'|$)} } $place, <$in> // '';
	}
	return (@found, $self->{power} ? PgraftPower::users($ENV{PGRAFT_POWER}) : ());
}

1;
