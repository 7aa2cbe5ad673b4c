# PgraftWalk/Recovery.pm
#
# Methods of PgraftWalk: the end of a step.  The operator waits, repeats a command that failed, and pastes
# hints.  If that does not make the cluster healthy, the step needs a person, and the test fails.

package PgraftWalk::Recovery;

use strict;
use warnings FATAL => 'all';

use PgraftEventually qw(poll);
use PgraftWalk::Rules;
use Time::HiRes qw(time);

use constant {
	POLL_SECONDS => 0.15,
	COMMAND_SECONDS => 180,
	# before the operator acts; the short one applies to findings that only an operator can clear
	PATIENCE_SECONDS => 25,
	SHORT_PATIENCE_SECONDS => 2,
	ROUNDS => 6,
	ATTEMPTS => 3,
};

# Waits for the commands and for a healthy cluster.  Returns one of PgraftWalk::Rules::EFFORTS, or dies.
sub recover
{
	my ($self, @commands) = @_;
	my @efforts = (PgraftWalk::Rules::BY_ITSELF);
	my $obstacle;

	for (1 .. ROUNDS)
	{
		$self->await_jobs;
		$self->install_service($_->{target}) for grep { $_->{joins} && $_->{job}->code == 0 } @commands;
		my @failed = grep { $_->{job}->code != 0 && @{ $_->{attempts} } < ATTEMPTS } @commands;
		my @unjoined = grep { $_->{joins} && $_->{job}->code != 0 } @commands;

		$obstacle = @unjoined ? "$unjoined[0]{title} has failed" : $self->await_health;
		return PgraftWalk::Rules::most_effort(@efforts) if !$obstacle;
		$self->note("not healthy: $obstacle");
		poll(sub { $self->run_services; $self->read_members }, PATIENCE_SECONDS, POLL_SECONDS) if @unjoined;
		my @again = grep { $_->{joins} || !@unjoined && @{ $_->{attempts} } == 1 && $self->may_help($_) } @failed;

		$self->give($_) for @again;
		push @efforts, @again ? PgraftWalk::Rules::BY_REPEATING : $self->paste_hints(@unjoined) ? PgraftWalk::Rules::BY_HINT : ();
		push @efforts, PgraftWalk::Rules::BY_START if $self->start_stopped_servers;
	}
	die "the step needs a person: $obstacle\n" . join('', map { "server $_->{id}: [$_->{code}] $_->{detail}  $_->{hint}\n" } $self->findings($self->members));
}

# Returns whether a failed command can have left its work half done.  Others would only add to the trouble.
sub may_help { my ($self, $command) = @_; return ($command->{name} // '') =~ /^(remove|settings)$/; }

# Waits until these jobs have ended, or else all.
sub await_jobs
{
	my ($self, @some) = @_;
	my $jobs = @some ? \@some : $self->{jobs};

	poll(sub { $self->run_services; !grep { !defined $_->code } @$jobs }, COMMAND_SECONDS, POLL_SECONDS) or die "a command does not end\n";
	die "a command has crashed\n" if grep { $_->code > 128 && $_->code != 130 && $_->code != 137 } @$jobs;
	return;
}

# Returns '' once the cluster is healthy, or the obstacle when it is time for the operator to act.
sub await_health
{
	my ($self) = @_;
	my ($begun, $obstacle, $needed_since) = (time());
	local $PgraftSql::kept = {};

	poll(
		sub {
			$self->run_services;
			$obstacle = $self->obstacle($begun) or return 1;
			$needed_since = $self->needs_operator($obstacle) ? $needed_since // time() : undef;
			return $needed_since && time() > $needed_since + SHORT_PATIENCE_SECONDS;
		},
		PATIENCE_SECONDS, POLL_SECONDS);
	return $obstacle;
}

sub needs_operator
{
	my ($self, $obstacle) = @_;

	return 1 if $obstacle =~ /\[(login_roles|restart|restart_pending|connections|setting_differs)\]/;
	return grep { $self->is_abandoned($_) || ($self->ask($_, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') =~ /^(rewind|reclone)$/ }
	  grep { !$self->supervised($_) } $self->members;
}

# Returns whether nothing runs on a machine.
sub is_abandoned { my ($self, $id) = @_; return !$self->up($id) && !PgraftNamespaces::processes($self->number($id)); }

# Returns what keeps the cluster from being healthy, or ''.  That includes a commit after $since.
sub obstacle
{
	my ($self, $since) = @_;
	my $primary = $self->read_members or return 'there is no primary';

	return 'no commit is acknowledged' if !$self->has_written_since($since);
	for my $id ($self->data_members)
	{
		return "member $id does not work, or has a task"
		  if !$self->ask($primary, "SELECT 1 FROM pgraft_node_task($id) WHERE works AND coalesce(state, '') NOT IN ('asked', 'begun')");
	}
	return $self->instability($primary, $self->standbys) || join(', ', map { "server $_->{id} reports [$_->{code}]" } $self->findings($self->members));
}

# Returns the rows of pgraft_health on these members, except those that the operator's choices explain.
sub findings
{
	my ($self, @ids) = @_;
	my %expected = map { $_ => 1 } qw(flapping maintenance safety_disabled disk wal_disk state_disk),
	  $self->voters < 3 || !$self->candidates ? qw(no_spare_member no_candidate few_sync_standbys) : ();
	my @found;

	for my $id (@ids)
	{
		my $rows = $self->ask($id, "SELECT code, detail, hint FROM pgraft_health WHERE status <> 'ok'") // 'no_answer||';

		push @found, map { { id => $id, code => $_->[0], detail => $_->[1], hint => $_->[2] } } map { [ split /\|/, $_, 3 ] } split /\n/, $rows;
	}
	return grep { !$expected{ $_->{code} } } @found;
}

# Starts the members that are down, as the hint of member_down says, and returns their number.  Without a fault
# no command may leave one down.
sub start_stopped_servers
{
	my ($self) = @_;
	my @ids = grep { $self->{had_fault} && $self->{services}{$_} && $self->is_abandoned($_) } $self->members;

	$self->start_server($_) for @ids;
	return scalar @ids;
}

# Follows the hints of failed commands and of pgraft_health, and returns their number.  Then it repeats @commands.
sub paste_hints
{
	my ($self, @commands) = @_;
	my @hints = map { [ $_->{machine}, join("\n", $_->output =~ /hint: (.*)/g) ] } grep { $_->code && $_->{machine} && !$_->{is_read}++ } @{ $self->{jobs} };
	my %pasted;

	push @hints, map { [ $_->{id}, $_->{hint} ] } $self->findings($self->data_members);
	for my $hint (@hints)
	{
		for my $line (grep { !$pasted{$_}++ } PgraftWalk::Rules::commands_in($hint->[1]))
		{
			# --yes stands for the answer to the confirmation
			$self->type($line =~ /^DROP/ ? ($self->{primary}, qw(psql -Xc), $line, 'postgres') : ($hint->[0], qw(sh -c), $line =~ /ctl start/ ? $line : "$line --yes"));
			$self->await_jobs;
		}
	}
	$self->give($_) for @commands;
	return scalar keys %pasted;
}

1;
