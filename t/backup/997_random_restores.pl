# Copyright (c) 2026, pgraft contributors

# Mixes backups, expiry, changes of the primary, and restores to random times, also into abandoned timelines, while a
# client writes.  Most restores meet a fault at a random moment (PgraftRestoreFaults), some a failing archive, and some
# begin while the other members are stopped.  Afterwards the cluster must have exactly the target's rows or all of its
# own, and need at most the command that pgraftctl or health names.
#
# PGRAFT_RESTORES sets the number of rounds, and PGRAFT_SEED the seed.  A seed repeats the choices, but not the timing.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use List::Util qw(any first max shuffle);
use PgraftBackups;
use PgraftCtl;
use PgraftRestoreFaults;
use PgraftRestoreLedger;
use PostgreSQL::Test::Utils;
use POSIX qw(strftime);
use Test::More;
use Time::HiRes qw(time);

my $seed = $ENV{PGRAFT_SEED} // 1;
my $n_rounds = $ENV{PGRAFT_RESTORES} // 3;

# The model.  A branch begins with each restore, and leaves its parent at the target.  The parent of the first is undef.
my $branch = {};
my (@moments, %branch_of, %outcomes);

require_pgbackrest();
set_up('random_restores');
make_machines();
srand($seed);
my @rounds = plan_rounds();

$cluster->expect_failovers(map { $_ => 'any' } qw(crash operator switchover silent unknown));
form_with_backups(3, 'repo1-retention-full' => 3);

# PostgreSQL restarts its archiver only 10 s after a restore, and the standbys must be able to retain that backlog
for my $id (1, 2, 3)
{
	$cluster->query($id, $_) for "ALTER SYSTEM SET max_slot_wal_keep_size = '1GB'", 'SELECT pg_reload_conf()';
}
flush_machines();
boot(1, 2, 3);
my $scratch = "$sockets/scratch";
my $primary = $cluster->wait_stable;
my $ledger = PgraftRestoreLedger->new($primary);

take_backup('full');
mark();
play($_) for @rounds;
diag(join("\n", "seed $seed:", map { "$outcomes{$_}\t$_" } sort keys %outcomes)) if $ENV{PGRAFT_RESTORES};
$cluster->stop_run($_, 'TERM') for 1, 2, 3;
done_testing();

END
{
	local $? = 0;
	pgraftctl(qw(scratch remove), $scratch) if $scratch;
}

sub pick { my (@choices) = @_; return $choices[ rand @choices ]; }

# Makes all choices beforehand, so that they do not depend on timing.  Each pair of a fault and a phase comes once
# before any is repeated.
sub plan_rounds
{
	my (@deck, @planned);

	for my $number (1 .. $n_rounds)
	{
		@deck = shuffle(map { my $phase = $_; map { [ $_, $phase ] } @FAULTS, '' } @PHASES) if !@deck;
		my ($fault, $phase) = @{ shift @deck };
		my $outage = rand() < 0.35 ? pick(('read-only') x 2, 'unreadable') : '';
		my @steps = ((\&mark) x 4, sub { take_backup('full') }, sub { take_backup('incr') }, \&fail_over, \&switch_over);

		push @planned, {
			name => "seed $seed, restore $number",
			steps => [ map { pick(@steps) } 1 .. int(rand(4)) ],
			target_age => rand() < 0.15 ? int(rand(3 * $number)) : int(rand(5)),
			place => $phase eq 'switchover' ? 0 : int(rand(3)),    # 0 is the primary
			is_alone => $phase eq 'majority' || ($phase ne 'switchover' && $fault ne 'cancel-restore' && rand() < 0.15),
			fault => $fault, fault_at => [ $phase, rand() ], commits_names => rand() < 0.5,
			outage => $outage, outage_at => [ pick(@PHASES[ 0 .. 5 ]), rand() ], outage_seconds => 0.5 + rand(3),
			hides_failover => $outage && rand() < 0.4,
			stays_off => rand() < 0.5, boots_first => rand() < 0.3, choice => rand(), looks_back => rand() < 0.4,
		};
	}
	return @planned;
}

# ----------------------------------------------------------------
# Between restores
# ----------------------------------------------------------------

# Records a moment that can be a target.  It is in a later second than any backup, and has commits after it.
sub mark
{
	next_second($primary);
	push(@moments, { %{ $ledger->moment($primary) }, branch => $branch });
	$ledger->await_writes;
	return;
}

sub take_backup
{
	my ($type) = @_;

	like(back_up($primary, '--type', $type), qr/^0 /, "a backup of type $type");
	$branch_of{ (stored_backups())[-1]{label} } = $branch;
	return;
}

sub stored_backups { return @{ decode_json(`pgbackrest info --output=json`)->[0]{backup} }; }

sub fail_over
{
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$primary});
	$primary = $cluster->wait_stable;
	return;
}

sub switch_over
{
	succeeds([ qw(switchover --yes -D), $data{$primary} ], qr/./, 'a switchover');
	$primary = $cluster->wait_stable;
	return;
}

# Returns a moment of the round's age.  Most rounds skip those whose backups have expired, which are refused at once.
sub choose_target
{
	my ($round) = @_;
	my @backups = stored_backups();
	my $candidates = sub { grep { $round->{choice} < 0.05 || has_backup_for($_, @backups) } @moments };

	mark() if !$candidates->();
	my @usable = $candidates->();
	return $usable[ max(0, $#usable - $round->{target_age}) ];
}

# Returns whether one of these backups lies in the past of a moment.
sub has_backup_for
{
	my ($moment, @backups) = @_;

	for (my $at = $moment; $at->{branch}; $at = $at->{branch}{target} // {})
	{
		return 1 if grep { $branch_of{ $_->{label} } == $at->{branch} && $_->{timestamp}{stop} < int($at->{seconds}) } @backups;
	}
	return 0;
}

# ----------------------------------------------------------------
# A round
# ----------------------------------------------------------------

sub play
{
	my ($round) = @_;
	my ($name, $began) = ($round->{name}, time());

	$_->() for @{ $round->{steps} };
	my $target = choose_target($round);
	my $is_possible = has_backup_for($target, stored_backups());
	my $id = prepare($round);

	note("$name: member $id to $target->{text}; ", join(', ', map { "$_ = " . (ref $round->{$_} ? "@{ $round->{$_} }" : $round->{$_}) } grep { $_ ne 'steps' } sort keys %$round));
	$round->{words} = [ qw(restore --yes -D), $data{$id}, '--target-time', $target->{text} ];
	run_restore($round);
	if (!$round->{struck} && !$round->{outage})
	{
		like("$round->{status} $round->{said}", $is_possible ? qr/^0 / : qr/^1 .*(no backup ended before the target|no backup before the target is in the history)/s,
			"$name: " . ($is_possible ? 'it succeeds' : 'its backups have expired'));
	}
	$ledger->check_timelines($name, $id);
	my ($second, @typed) = recover($round);
	my $is_restored = $ledger->restored_at($primary) > 0;
	my $last = $second // $round;

	ok($is_restored, "$name: a restore that reports success has happened") if $last->{status} == 0;
	ok(!$is_restored, "$name: a restore that was cancelled or has failed does not resume") if $last->{status} == 1 || $last->{is_cancelled};
	my @discarded = $ledger->check_rows($primary, $is_restored && $target, $name);

	$ledger->check_timelines($name);
	check_discarded($round, $last, @discarded) if $is_restored;
	$branch = { target => $target } if $is_restored;
	tally($round, ($is_restored ? 'restored' : 'own rows') . (@typed ? ' after ' . join(', ', @typed) : ''), time() - $began);
	Test::More->builder->is_passing or die "$name has failed\n";
	return;
}

# Brings about the state in which the restore begins, and returns its member.
sub prepare
{
	my ($round) = @_;

	# without a primary, only the archive can show that the target has passed
	archive_all($primary) if $round->{is_alone};
	if ($round->{hides_failover})
	{
		begin_outage($round->{outage} = 'read-only');
		$round->{outage_at} = [ 'plan', 0 ];
		fail_over();
	}
	$ledger->await_writes;
	my $id = $round->{id} = ($primary + $round->{place} - 1) % 3 + 1;

	$cluster->stop_run($_, 'TERM') for grep { $round->{is_alone} && $_ != $id } 1, 2, 3;
	return $id;
}

# Does what the command or health says, until the cluster is stable.  Returns the result of a second restore or
# undef, and the names of the commands.
sub recover
{
	my ($round) = @_;
	my ($id, $name) = @$round{qw(id name)};
	my @others = grep { $_ != $id } 1, 2, 3;
	my $was_killed = $round->{status} == 128 + 9;
	my ($second, @typed);
	my $take = sub {
		my ($where, @ways) = @_;
		my $way = $ways[ $round->{choice} * @ways ] or die "$name: the hint names no command\n";

		push @typed, $way->[-1][0];
		$second = follow($where, $way, $name);
	};

	# The command gives the writes back.  If it was killed and its machine stays off, one command elsewhere does.
	boot(@others);
	if (!$was_killed && !$round->{is_alone})
	{
		$cluster->wait_ok("$name: clients can commit again", sub { $ledger->await_writes });
	}
	elsif ($was_killed && $round->{fault} eq 'power cut' && $round->{stays_off} && !$round->{is_alone})
	{
		my $goal = $ledger->acknowledged + 2;
		my $hint = await_health('restore_ordered', "$name: clients can commit, or health says why not", sub { $ledger->acknowledged >= $goal });

		$take->($others[0], ways_in($hint)) if $hint;
		$round->{is_cancelled} = !!$hint;
		$cluster->wait_ok("$name: clients can commit without machine $id", sub { $ledger->await_writes });
	}

	# The member needs at most one way on.  After a boot, it comes from health.
	my @printed = $round->{boots_first} ? () : ways_in(join("\n", $round->{said} =~ /hint: (.*)/g), @{ $round->{words} });

	ok(@printed, "$name: a command that leaves its server stopped names the way on") if !$was_killed && !$round->{boots_first} && !$cluster->postmaster($id);
	$take->($id, @printed) if @printed;
	boot(1, 2, 3);
	my $hint = !@printed && await_decision($name);

	$take->($id, ways_in($hint)) if $hint;
	boot(1, 2, 3);
	$primary = $cluster->wait_ok("$name: the cluster needs no further command", sub { $cluster->wait_stable(seconds => 120) });
	$ledger->await_writes;
	return ($second, @typed);
}

# Waits until the cluster is stable or health asks for a decision.  Returns that hint, or ''.
sub await_decision
{
	my ($name) = @_;
	my $goal = $ledger->acknowledged + 2;
	my $is_stable = sub {
		my $writable = first { ($cluster->ask($_, 'SELECT accepts_writes FROM pg_stat_pgraft_ha') // '') eq 't' } 1, 2, 3;

		return $writable && $ledger->acknowledged >= $goal && !$cluster->instability($writable, grep { $_ != $writable } 1, 2, 3);
	};

	return await_health('restored', "$name: the cluster is stable, or health names a command", $is_stable);
}

# Tests that the discarded commits began before the order, and now and then that the repository still has them.
sub check_discarded
{
	my ($round, $restore, @discarded) = @_;
	my $name = $round->{name};
	my @late = grep { $restore->{ordered_at} && $_->{start} > $restore->{ordered_at} } @discarded;

	is(join(' ', map { $_->{name} } @late), '', "$name: no commit that began after the order was acknowledged and discarded");
	if ($restore->{said} =~ /the other members save their data/)
	{
		ok((any { glob("$data{$_}.before-*") } grep { $_ != $round->{id} } 1, 2, 3), "$name: another member has saved its data");
		return;
	}
	return if !$round->{looks_back} || !@discarded;

	# recovery needs a commit after its target, which is the last one
	my $seconds = pop(@discarded)->{start};
	my $time = strftime('%F %T', gmtime($seconds)) . sprintf('.%06d+00', ($seconds - int($seconds)) * 1e6);

	return if !has_backup_for({ branch => $branch, seconds => $seconds }, stored_backups());
	succeeds([ qw(scratch open), $scratch, '-D', $data{$primary}, '--target-time', $time ], qr/./, "$name: a scratch server for the time before it");
	my %found = map { $_ => 1 } split ' ', scratch_query($scratch, PgraftRestoreLedger::ROWS);

	is(join(' ', grep { !$found{$_} } map { $_->{name} } @discarded), '', "$name: the repository has the discarded rows");
	succeeds([ qw(scratch remove), $scratch ], qr/^/, "$name: its removal");
	$outcomes{'discarded rows found in the repository'}++;
	return;
}

sub tally
{
	my ($round, $outcome, $seconds) = @_;
	my @faults = ($round->{struck} ? ($round->{fault}, "phase $round->{struck}") : 'no fault',
		$round->{outage} ? "$round->{outage} archive" : (), $round->{is_alone} ? 'others stopped' : ());

	$outcomes{$_}++ for map({ "with $_" } @faults), "outcome: $outcome";
	diag(sprintf('%s: %s: %s (%.0f s)', $round->{name}, join(', ', @faults), $outcome, $seconds)) if $ENV{PGRAFT_RESTORES};
	return;
}
