# PgraftSchedule.pm
#
# Which TAP files a run has, and in which order: the sections of t/schedule, shards, and the recorded
# times.  All names are relative to the source tree.

package PgraftSchedule;

use strict;
use warnings FATAL => 'all';

use Digest::MD5 qw(md5);
use List::Util qw(uniq);
use PgraftSystem qw(append slurp);

sub new { my ($class, $source) = @_; return bless { source => $source }, $class; }

# Returns the files that a word selects: a folder, a pattern or a part of a name.  Dies if there is none.
sub select_files
{
	my ($self, $word) = @_;
	my $source = $self->{source};
	my @files = grep { -f && /\.pl$/ } glob("$source/$word $source/$word/*.pl");

	@files = glob("$source/t/*/*" . ($word =~ s{^t/|\.pl$}{}gr) . '*.pl') if !@files;
	die "\"$word\" selects no test\n" if !@files;
	return map { substr($_, length "$source/") } @files;
}

# Returns the files in a section of t/schedule.  The section "private" has the tests that src/hooks/PRIVATE.md names.
sub section
{
	my ($self, $name) = @_;
	my (undef, %sections) = split /^\[(\w+)\]/m, slurp("$self->{source}/t/schedule") =~ s/#.*//gr;

	$sections{private} = join ' ', map { "$_*" } slurp("$self->{source}/src/hooks/PRIVATE.md") =~ m{\b(t/[a-z]+/\d{3})\b}g;
	die "t/schedule has no section \"$name\", only: @{[ sort keys %sections ]}\n" if !defined $sections{$name};
	return map { $self->select_files($_) } split ' ', $sections{$name};
}

# Returns the files of a run, the longest first, so that none of them keeps the others waiting in the end.
# Options: words, or else sections, or else all files; except, sections to leave out; shard, [number, count].
sub files
{
	my ($self, %options) = @_;
	my %seconds = read_times("$self->{source}/t/times");
	my %left_out = map { $_ => 1 } map { $self->section($_) } @{ $options{except} // [] };
	my ($number, $count) = @{ $options{shard} // [ 1, 1 ] };
	my @files = map { $self->select_files($_) } @{ $options{words} // [] };

	@files = map { $self->section($_) } @{ $options{sections} // [] } if !@files;
	@files = $self->select_files('t/*/*.pl') if !@files;

	# A file's shard depends on its name alone, so shards that ran on different commits miss nothing.
	@files = grep { !$left_out{$_} && unpack('N', md5($_)) % $count == $number - 1 } uniq @files;
	@files = sort { ($seconds{$b} // 0) <=> ($seconds{$a} // 0) || $a cmp $b } @files;
	return @files;
}

# Returns whether no other file may run beside this one.
sub runs_alone
{
	my ($self, $file) = @_;

	return scalar(slurp("$self->{source}/$file") =~ /^# Runs alone: /m);
}

# Returns file => seconds from files of times.  A later one wins.
sub read_times
{
	my (@lists) = @_;

	return map { slurp($_) =~ /^(\S+\.pl) (\d+)$/mg } @lists;
}

# Updates the list $target with the times in $measured.  Files that have not run keep their time of t/times.
sub record_times
{
	my ($self, $measured, $target) = @_;
	my %seconds = read_times("$self->{source}/t/times", $target, $measured);

	append("$target.$$", join('',
		"# The seconds of each TAP file, as scripts/run-tests has recorded them.  It starts the longest first.\n",
		map { "$_ $seconds{$_}\n" } grep { m{^t/} && -e "$self->{source}/$_" } sort keys %seconds));
	rename("$target.$$", $target) or die "could not write \"$target\": $!\n";
	return;
}

1;
