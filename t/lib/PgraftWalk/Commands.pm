# PgraftWalk/Commands.pm
#
# The commands that the operators of PgraftWalk give.  Each function returns one that suits the cluster as
# it was at the beginning of the step, or nothing.  A command is a hash of:
#
#	title, words	for the output, and the command line
#	machine			where it is typed.  Without one it connects to any member through the network.
#	target			the member that it is about
#	demotes			the primary that it turns into a standby
#	seconds			roughly how long it takes, so that faults come meanwhile
#	has_effect		a function that tells afterwards whether it did its job
#
# and of the flags that PgraftWalk::Rules reads.

package PgraftWalk::Commands;

use strict;
use warnings FATAL => 'all';

use PgraftWalk::Rules qw(pick);

# A copy takes about four seconds at this rate.
use constant SLOW_COPY => ('--max-rate', '3M');
use constant TIMEOUT => ('--timeout', 30);

# name, description, weight, function
my @commands = (
	[ 'switchover', 'to a named standby, or to any', 4, \&switchover ],
	[ 'restart', 'of a standby, or of the primary with --force', 4, \&restart ],
	[ 'rolling', 'restart --rolling', 1, \&restart_all ],
	[ 'reinit', 'of a standby', 5, \&reinit ],
	[ 'join', 'of a voter, a learner or a witness', 2, \&add ],
	[ 'remove', 'of any member', 2, \&remove ],
	[ 'replace', 'a machine is lost, and a new one joins with its number', 3, \&replace ],
	[ 'settings', 'config set, with or without a restart', 2, \&configure ],
	[ 'roles', 'maintenance, pgraft.primary_candidate, or the promotion of a learner', 2, \&change_role ]);

sub list { return map { [ @$_[ 0, 1 ] ] } @commands; }

# Returns a random command, which is the second of its step if $first is given.  The weights lead a
# cluster back to its layout.
sub draw
{
	my ($lab, $is_slow, $first) = @_;
	my %wanted = map { $_ => 1 } @{ $lab->{commands} };
	my %factor = (join => $lab->surplus < 0 ? 8 : 1, remove => $lab->surplus > 0 ? 5 : 1, roles => $lab->restricted ? 5 : 1);
	my @lots = map { ($_) x ($_->[2] * ($factor{ $_->[0] } // 1)) } grep { !%wanted || $wanted{ $_->[0] } } @commands;

	while (my $lot = pick(@lots))
	{
		my $command = $lot->[3]->($lab, $is_slow, $first);

		return { %$command, name => $lot->[0] } if $command;
		@lots = grep { $_ != $lot } @lots;
	}
	return { %{ configure($lab) }, name => 'settings' };
}

sub pgraftctl
{
	my ($title, $options, %more) = @_;

	return { title => $title, words => [ 'pgraftctl', split(' ', $title), @$options ], seconds => 1, %more };
}

sub switchover
{
	my ($lab) = @_;
	my $id = pick($lab->candidates) // return;
	my %more = (seconds => 0.4, stops_member => 1, demotes => $lab->{primary});

	return pgraftctl('switchover', ['--yes'], %more, needs_candidate => 1) if rand() < 0.3;
	return pgraftctl("switchover $id", ['--yes'], %more, target => $id, has_effect => sub { $lab->{primary} == $id });
}

sub restart
{
	my ($lab) = @_;
	my $is_forced = rand() < 0.15;
	my $id = $is_forced ? $lab->{primary} : pick($lab->standbys) // return;
	my $postmaster = $lab->up($id);

	return pgraftctl(
		"restart $id" . ($is_forced ? ' --force' : ''), [ '--yes', TIMEOUT ],
		target => $id, stops_member => 1, is_forced => $is_forced, has_effect => sub { $lab->up($id) != $postmaster });
}

sub restart_all
{
	my ($lab) = @_;
	my %postmaster = map { $_ => $lab->up($_) } $lab->data_members;

	return if !$lab->candidates;
	return pgraftctl('restart --rolling', [ '--yes', TIMEOUT ], needs_candidate => 1,
		seconds => 2, stops_member => 1, has_effect => sub { !grep { $lab->up($_) == $postmaster{$_} } keys %postmaster });
}

sub reinit
{
	my ($lab, $is_slow) = @_;
	my $id = pick($lab->standbys) // return;
	my $data = $lab->node($id)->data_dir;
	my $stamp = sub { join(' ', (stat "$data/PG_VERSION")[ 1, 10 ]) };
	my $old = $stamp->();

	return pgraftctl(
		"reinit $id", [ '--yes', TIMEOUT, $is_slow ? ('-D', $data, SLOW_COPY) : () ],
		machine => $is_slow ? $id : undef, target => $id, seconds => 2, stops_member => 1, has_effect => sub { $stamp->() ne $old });
}

# Returns a join that must give a member this role.
sub join_as
{
	my ($lab, $id, $role, @options) = @_;

	return (
		words => [ 'pgraftctl', $lab->join_arguments($id), TIMEOUT, @options ],
		machine => $id, target => $id, seconds => 2, joins => 1, has_effect => sub { ($lab->{roles}{$id} // '') eq $role });
}

sub add
{
	my ($lab, $is_slow, $first) = @_;
	my @free = grep { !$lab->{roles}{$_} && $_ != ($first && $first->{target} || 0) } $lab->ids;
	my $id = pick(grep { $lab->is_witness($_) } @free) // pick(@free) // return;
	my $role = $lab->is_witness($id) ? 'witness' : rand() < 0.25 ? 'learner' : 'voter';

	return { title => "join $id as $role", join_as($lab, $id, $role, '--role', $role, $is_slow ? SLOW_COPY : ()) };
}

# Only a healthy cluster can afford to lose a machine, so this is never the second command.
sub replace
{
	my ($lab, $is_slow, $first) = @_;

	return if $first || $lab->voters < 3 || $lab->restricted;
	my $id = pick($lab->members);

	return { title => "replace $id", loses_machine => 1, join_as($lab, $id, $lab->{roles}{$id}, $is_slow ? SLOW_COPY : ()) };
}

sub remove
{
	my ($lab) = @_;

	return if $lab->surplus < 0;
	my $id = pick($lab->members);

	return pgraftctl("remove $id", ['--yes'],
		target => $id, seconds => 0.2, fails_if_done => 1, may_be_refused => $id == $lab->{primary}, has_effect => sub { !$lab->{roles}{$id} });
}

# Mode strict is for the layout that keeps a standby after any step.
sub configure
{
	my ($lab) = @_;
	my ($name, $value, @restart) = @{
		pick(
			[ work_mem => (2 + int(rand(60))) . 'MB' ],
			$lab->candidates ? [ max_connections => 40 + int(rand(20)), '--restart' ] : (),
			$lab->{servers} > 3 ? [ 'pgraft.synchronous_mode' => $lab->{view}{strict_standbys} ? 'quorum' : 'strict' ] : ())
	};

	# a member keeps a higher limit while the WAL requires it, so that one is read from the file
	my $sql = @restart ? "SELECT setting FROM pg_file_settings WHERE name = '$name' AND sourcefile ~ 'cluster.conf\$'" : "SHOW $name";

	return pgraftctl(
		join(' ', "config set $name=$value", @restart), [ '--yes', TIMEOUT ],
		seconds => @restart ? 2 : 0.3, stops_member => scalar @restart, is_strict => $value eq 'strict',
		has_effect => sub { !grep { $lab->query($_, $sql) ne $value } $lab->data_members });
}

# Lifts the restriction of a member, or restricts a standby if no member has one.
sub change_role
{
	my ($lab) = @_;
	my $id = pick($lab->restricted) // pick($lab->standbys) // return;
	my $tags = $lab->{tags}{$id};
	my %more = (target => $id, seconds => 0.2);

	if ($lab->{roles}{$id} eq 'learner')
	{
		return { %more, title => "promote learner $id", words => [ qw(psql -Xc), "SELECT pgraft_promote_learner($id)", 'postgres' ],
			fails_if_done => 1, has_effect => sub { $lab->{roles}{$id} eq 'voter' } };
	}
	if ($tags ? $tags =~ /maintenance/ : rand() < 0.6 || $lab->candidates < 2)
	{
		return pgraftctl("maintenance $id " . ($tags ? 'off' : 'on'), [TIMEOUT], %more);
	}
	my $value = $tags ? 'on' : 'off';

	return { %more, title => "primary_candidate=$value on $id", machine => $id,
		words => [ qw(psql -X -v ON_ERROR_STOP=1 -c), "ALTER SYSTEM SET pgraft.primary_candidate = $value", '-c', 'SELECT pg_reload_conf()', 'postgres' ] };
}

1;
