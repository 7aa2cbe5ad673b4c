# PgraftRestoreLedger.pm
#
# A client that writes throughout the restores of a test, and the checks of the cluster's data against its record.
# It is for the members of PgraftBackups.

package PgraftRestoreLedger;

use strict;
use warnings FATAL => 'all';

use File::Basename qw(basename);
use List::Util qw(uniq);
use PgraftCtl;
use PgraftSystem qw(slurp);
use Test::More;

use constant ROWS => "SELECT coalesce(string_agg(name, ' ' ORDER BY name COLLATE \"C\"), '') FROM writes";

# {rows} were there at the last check, when the writer's record had {checked} entries.
sub new
{
	my ($class, $primary) = @_;

	$cluster->query($primary, PgraftCluster::Writers::TABLE());
	my $writer = $cluster->start_sql_writer('w', pause => 20, connect_timeout => 2000, answer_timeout => 5000);

	return bless { writer => $writer, rows => [], checked => 0, epoch => 0, histories => {} }, $class;
}

sub acknowledged { my ($self) = @_; return $self->{writer}->acknowledged; }
sub await_writes { my ($self) = @_; return $cluster->wait_writes($self->{writer}, 2); }

# Returns the present as a target, with its exact rows.  The lock keeps commits away from that time.
sub moment
{
	my ($self, $primary) = @_;
	my ($text, $seconds, $rows) = split /\|/,
	  $cluster->query($primary, 'LOCK writes IN SHARE MODE; SELECT t, extract(epoch FROM t), (' . ROWS . ') FROM clock_timestamp() t'), -1;

	return { text => $text, seconds => $seconds, rows => $rows };
}

# Returns when the restore since the last check has begun its epoch, or 0 if there was none.
sub restored_at
{
	my ($self, $primary) = @_;

	return $cluster->query($primary,
		"SELECT coalesce(extract(epoch FROM max(began_at)), 0) FROM pgraft_history WHERE promoted AND kind = 'restore' AND epoch > $self->{epoch}") + 0;
}

# Tests that a stable cluster has all of its own rows, or with a target exactly the rows of that and the new ones.
# Returns the acknowledged entries of the record that the restore has discarded.
sub check_rows
{
	my ($self, $primary, $target, $name) = @_;
	my @acknowledged = PgraftCluster::acknowledged(my @record = $self->{writer}->record($self->{checked}));
	my $since = $target ? $self->restored_at($primary) : 0;
	my @old = $target ? split(' ', $target->{rows}) : @{ $self->{rows} };
	my %found = map { $_ => 1 } split ' ', $cluster->query($primary, ROWS);

	# the record must have each row that was found
	$self->await_writes;
	my %may_exist = map { $_ => 1 } @old, map { $_->{name} } grep { $_->{start} > $since && $_->{outcome} ne 'refused' } $self->{writer}->record($self->{checked});
	my @lost = grep { !$found{$_} } @old, map { $_->{name} } grep { $_->{start} > $since } @acknowledged;
	my @discarded = grep { !$found{ $_->{name} } } @acknowledged;
	my @extra = grep { !$may_exist{$_} } sort keys %found;

	is("@lost", '', "$name: the cluster has " . ($target ? 'each row of the target, and each new one' : 'each acknowledged row'));
	is("@extra", '', "$name: it has no other row");
	$self->{rows} = [ keys %found ];
	$self->{checked} += @record;
	$self->{epoch} = $cluster->query($primary, 'SELECT max(epoch) FROM pgraft_history');
	$self->check_standbys($primary, $name);
	return @discarded;
}

# Tests that all members have the same rows, apart from those that are still arriving.
sub check_standbys
{
	my ($self, $primary, $name) = @_;
	my ($newest) = reverse PgraftCluster::acknowledged($self->{writer}->record($self->{checked}));
	my $sql = 'SELECT md5((' . ROWS . " WHERE value <= $newest->{value}))";
	my $rows = $cluster->query($primary, $sql);

	$cluster->eventually_is($_, $sql, $rows, "$name: member $_ has the primary's rows") for grep { $_ != $primary } 1, 2, 3;
	return;
}

# Tests that each timeline has one history, on all members and in the repository, now and at earlier checks.  The
# files of $undecided, a member whose restored data may still be discarded, are compared but not remembered.
sub check_timelines
{
	my ($self, $name, $undecided) = @_;
	my (%histories, @twins);

	for my $place (glob("$directory/repo1/archive/main/*"), map { "$data{$_}/pg_wal" } 1, 2, 3)
	{
		for my $file (glob("$place/*.history"))
		{
			# a placeholder for a skipped number descends from timeline 0
			my $forks = join ', ', slurp($file) =~ /^([1-9]\d*\t\S+)/mg or next;

			$histories{ basename($file) }{$forks} = $place;
			$self->{histories}{ basename($file) } //= $forks if !$undecided || $place ne "$data{$undecided}/pg_wal";
		}
	}
	for my $file (sort keys %histories)
	{
		my @all = uniq(keys %{ $histories{$file} }, $self->{histories}{$file} // ());

		push @twins, map { "$file in " . ($histories{$file}{$_} // 'the past') . ": $_" } @all if @all > 1;
	}
	is(join("\n", @twins), '', "$name: no timeline has two histories");
	return;
}

1;
