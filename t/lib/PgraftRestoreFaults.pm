# PgraftRestoreFaults.pm
#
# Faults during "pgraftctl restore", with the members of PgraftBackups, and an operator who does only what
# pgraftctl and health say.
#
# With POWER=1 each member has a disk of PgraftPower, and a power cut loses all that the machine has not flushed.
# It tears no write.  Otherwise a cut only kills the machine's processes at once.  The repository never loses
# power, and the other members see closed connections instead of silence.

package PgraftRestoreFaults;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use List::Util qw(any first);
use PgraftBackground;
use PgraftCtl;
use PgraftEventually qw(poll);
use PgraftPower;
use PgraftSystem qw(run);
use Test::More;
use Text::ParseWords qw(shellwords);
use Time::HiRes qw(time);

our @EXPORT = qw(@FAULTS @PHASES await_health begin_outage boot flush_machines follow make_machines run_restore ways_in);

use constant COMMAND_SECONDS => 240;

# The phases of a restore: the name, the usual seconds, and a test for the beginning that gets the output and
# the data directory.  A restore skips some of them.
my @phases = (
	[ 'plan', 0.8, sub { 1 } ],
	[ 'order', 0.4, sub { $_[0] =~ /^Recovery leads/m } ],
	[ 'switchover', 0.6, sub { $_[0] =~ /^Switching over/m } ],
	[ 'files', 1.5, sub { !-e "$_[1]/postmaster.pid" } ],
	[ 'replay', 1.2, sub { $_[0] =~ /^Replaying/m } ],
	[ 'completion', 1.2, sub { $_[0] =~ /^Replaying/m && !-e "$_[1]/recovery.signal" } ],
	[ 'majority', 2.5, sub { $_[0] =~ /Start the other members now/ } ]);

my @faults = (
	'SIGINT' => sub { kill('INT', -$_[0]{job}{pid}) },
	'SIGTERM' => sub { $_[0]{job}->signal('TERM') },
	'kill -9' => sub { $_[0]{job}->signal('KILL') },
	'cancel-restore' => \&cancel_elsewhere,
	'power cut' => sub { power_off($_[0]{commits_names}, $_[0]{id}) },
	'blackout' => sub { power_off($_[0]{commits_names}, 1, 2, 3) });
my %inflict = @faults;

our @PHASES = map { $_->[0] } @phases;
our @FAULTS = grep { !ref } @faults;

my (%disk, $has_outage);

# ----------------------------------------------------------------
# Machines
# ----------------------------------------------------------------

# Gives each member a place of its own.  The logs stay with those of the test.
sub make_machines
{
	for my $id (1, 2, 3)
	{
		$disk{$id} = PgraftPower::is_supplied() ? PgraftPower::new_disk("m$$" . "_$id") : "$directory/machine$id";
		mkdir($disk{$id});
		$data{$id} = "$disk{$id}/data";
		symlink("$directory/server$id.log", "$data{$id}.log") or die "could not link the log: $!";
	}
	return;
}

# Makes the files durable that the test has written.
sub flush_machines
{
	run(qw(sync --file-system), values %disk) if PgraftPower::is_supplied();
	return;
}

# Starts the supervisors that do not run, as a boot does.
sub boot { my (@ids) = @_; $cluster->start_run($_) for grep { !$cluster->supervised($_) } @ids; return; }

sub power_off
{
	my ($commits_names, @ids) = @_;

	PgraftPower::cut($commits_names, @disk{@ids});
	$cluster->kill_run($_) for @ids;
	return;
}

# ----------------------------------------------------------------
# The archive
# ----------------------------------------------------------------

# Makes the archive "read-only" or "unreadable".
sub begin_outage
{
	my ($kind) = @_;

	$has_outage = 1;
	return set_archive_mode($kind eq 'read-only' ? '550' : '000');
}

# An archiver that has failed sleeps for a minute.  With $wakes, a reload spares the test that time.
sub end_outage
{
	my ($wakes) = @_;

	return if !$has_outage;
	$has_outage = 0;
	set_archive_mode('750');
	$cluster->ask($_, 'SELECT pg_reload_conf()') for $wakes ? (1, 2, 3) : ();
	return;
}

sub set_archive_mode
{
	my ($mode) = @_;
	my @tops = grep { -d } glob("$directory/repo1/archive/main/*");

	chmod(oct($mode), @tops) or die "could not change the mode of the archive: $!";
	chmod(oct($mode), grep { -d } map { glob("$_/*") } @tops);
	return;
}

# ----------------------------------------------------------------
# A restore
# ----------------------------------------------------------------

# Runs a restore until its command ends.  The hash has:
#	id, words		the member, and the arguments of pgraftctl
#	fault			one of @FAULTS, which strikes at the moment {fault_at}
#	outage			a kind for begin_outage(), from the moment {outage_at} on, for {outage_seconds}
# A moment is the name of a phase and a share of its seconds.  The hash gets:
#	status, said	the exit code and the output
#	struck			the phase in which the fault has struck, unless the command has ended before
#	ordered_at		when the order was first seen
#	is_cancelled	"pgraftctl cancel-restore" has said so
sub run_restore
{
	my ($restore) = @_;
	my $was_ordered = is_ordered();
	my $job = $restore->{job} = PgraftBackground->new(@{ $restore->{words} });
	my (%began, $outage_ends, $phase);
	my $is_due = sub {
		my ($name, $share) = @{ $_[0] };
		my $wanted = first { $PHASES[$_] eq $name } 0 .. $#PHASES;

		return $phase > $wanted || ($phase == $wanted && time() >= $began{$phase} + $share * $phases[$phase][1]);
	};
	my $look = sub {
		my $output = $job->output;

		$phase = first { $began{$_} || $phases[$_][2]->($output, $data{ $restore->{id} }) } reverse 0 .. $#phases;
		$began{$phase} //= time();

		# only a restore with a target prints its order
		$restore->{ordered_at} //= time() if $output =~ /^The restore is ordered/m;
		$restore->{ordered_at} //= time() if !$restore->{ordered_at} && !$was_ordered && is_ordered();
		if ($restore->{outage} && !$outage_ends && $is_due->($restore->{outage_at}))
		{
			begin_outage($restore->{outage});
			$outage_ends = time() + $restore->{outage_seconds};
		}
		end_outage(!$restore->{ordered_at}) if $outage_ends && time() > $outage_ends;
		boot(grep { $_ != $restore->{id} } 1, 2, 3) if $PHASES[$phase] eq 'majority';
		return 1 if $job->has_ended;
		if ($restore->{fault} && !$restore->{struck} && $is_due->($restore->{fault_at}))
		{
			note("$restore->{fault} in phase " . ($restore->{struck} = $PHASES[$phase]));
			$inflict{ $restore->{fault} }->($restore);
		}
		return 0;
	};
	local $PgraftSql::kept = {};

	poll($look, COMMAND_SECONDS, 0.02) or die 'the restore does not end: ' . $job->output . $job->errors;
	end_outage(1);
	@$restore{qw(status said)} = ($job->finish, $job->output . $job->errors);
	note("exit code $restore->{status}:\n$restore->{said}");
	return $restore;
}

# Returns whether a primary's health shows an order.
sub is_ordered
{
	return any { $cluster->ask($_, "SELECT count(*) FROM pgraft_health_findings() WHERE NOT pg_is_in_recovery() AND code = 'restore_ordered'") } 1, 2, 3;
}

sub cancel_elsewhere
{
	my ($restore) = @_;
	my ($status, @said) = pgraftctl('cancel-restore', '-h', $sockets, '-p', $port{ $restore->{id} % 3 + 1 });

	note("cancel-restore: $status @said");
	$restore->{is_cancelled} = $said[0] =~ /^The restore is cancelled/;
	return;
}

# ----------------------------------------------------------------
# The operator
# ----------------------------------------------------------------

# Returns the ways on that some hints name.  Each sentence is one way, which is a list of command lines.
sub ways_in
{
	my ($hints, @repeated) = @_;
	my @ways;

	for my $sentence (split /\.  |\n/, $hints)
	{
		my @lines = $sentence =~ s/.*\brun\b//ir =~ /(?:"|: )\S*pgraftctl ([^"]+)/g;

		push @ways, [ [@repeated] ] if @repeated && $sentence =~ /(?:repeat|retry) the command|restore the backup again/i;
		push @ways, [ map { [ shellwords($_) ] } @lines ] if @lines && $sentence !~ /--allow-data-loss|pgraftctl status/;
	}
	return @ways;
}

# Types the commands of a way on a member's machine, and confirms them.  Returns the result of a restore among them.
sub follow
{
	my ($id, $way, $name) = @_;
	my $restore;
	local @ENV{qw(PGDATA PGHOST PGPORT)} = ($data{$id}, $sockets, $port{$id});

	for my $words (@$way)
	{
		my @words = (@$words, $words->[0] =~ /^(restore|rejoin)$/ && !grep({ $_ eq '--yes' } @$words) ? '--yes' : ());

		note("on machine $id: pgraftctl @words");
		$restore = run_restore({ id => $id, words => \@words }) if $words[0] eq 'restore';
		my ($status, @said) = $words[0] eq 'restore' ? @$restore{qw(status said)} : pgraftctl(@words);

		is($status, 0, "$name: \"pgraftctl $words[0]\" works as it was named") or die "@said";
	}
	return $restore // ();
}

# Waits until $is_well returns true, or a primary's health has that finding.  Returns the finding's hint, or ''.
sub await_health
{
	my ($code, $what, $is_well) = @_;
	my $sql = "SELECT hint FROM pgraft_health_findings() WHERE NOT pg_is_in_recovery() AND code = '$code'";
	my $hint;

	$cluster->wait_until($what, sub { $is_well->() || ($hint = first { $_ } map { $cluster->ask($_, $sql) } 1, 2, 3) }, 120);
	return $hint // '';
}

END { end_outage(); }

1;
