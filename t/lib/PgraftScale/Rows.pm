# PgraftScale/Rows.pm
#
# Reads bench/scale.rows, and compares it with the commands, views, functions and routes that pgraft has.

package PgraftScale::Rows;

use strict;
use warnings FATAL => 'all';

use List::Util qw(any none uniq);
use PgraftReference::Catalog;
use PgraftReference::Sources;
use PgraftSystem qw(slurp);

# The head of the file describes its format.
sub new
{
	my ($class, $file) = @_;
	my $self = bless { groups => [], left_out => [] }, $class;

	for my $line (grep { /^[^#]/ } split /\n/, slurp($file))
	{
		my ($continues, $input, $step) = $line =~ /^(\+ )?(\S+)\s+(\S.*)$/ or die "$file: invalid line: $line\n";

		if ($input eq 'omit')
		{
			my ($names) = $step =~ /^(.+?): \S/ or die "$file: there is no reason for leaving out $step\n";

			push @{ $self->{left_out} }, split /, /, $names;
			next;
		}
		push @{ $self->{groups} }, [] if !$continues;
		push @{ $self->{groups}[-1] },
		  {
			step => $step =~ s/^backups: //r,
			needs_backups => scalar($step =~ /^backups: /),
			is_timed => $input ne 'untimed',
			inputs => [ $input =~ /^(untimed|nothing)$/ ? () : split /,/, $input ]
		  };
	}
	die "$file has no rows\n" if !@{ $self->{groups} };
	return $self;
}

sub rows { my ($self) = @_; return map { @$_ } @{ $self->{groups} }; }
sub inputs { my ($self) = @_; return uniq map { @{ $_->{inputs} } } $self->rows; }

# Returns the groups with a timed row that matches.  Each is a list of rows.
sub matching
{
	my ($self, $pattern) = @_;

	return grep { any { $_->{is_timed} && $_->{step} =~ /(?:$pattern)/ } @$_ } @{ $self->{groups} };
}

# Returns a sentence for each thing that has neither a row nor a reason, and for each reason that is outdated.
sub faults
{
	my ($self, $cluster) = @_;
	my $timed = join "\n", map { $_->{step} } grep { $_->{is_timed} } $self->rows;
	my %left_out = map { $_ => 1 } @{ $self->{left_out} };
	my @faults;

	# the row of a view also times its function
	$timed .= "\n" . $cluster->query(1, "SELECT pg_get_viewdef('$_')") for $timed =~ /^TABLE (\w+)$/mg;
	for my $name (offers($cluster))
	{
		my $has_row = $timed =~ /(?<![\w-])\Q$name\E(?![\w-])/;
		my $has_reason = delete $left_out{$name};

		push @faults, "\"$name\" has no row, and no reason for that" if !$has_row && !$has_reason;
		push @faults, "\"$name\" is left out, but has a row" if $has_row && $has_reason;
	}
	return (@faults, map { "\"$_\" is left out, but does not exist" } sort keys %left_out);
}

# Returns the names of all that needs a row.  The internal functions are timed as parts of commands.
sub offers
{
	my ($cluster) = @_;
	my $catalog = PgraftReference::Catalog->new(sub { $cluster->query(1, @_) });
	my @commands = map { /^#{3,4} (.*)/ } $cluster->output($cluster->node(1)->program('pgraftctl'), 'help', '--as=markdown');
	local $ENV{PGRAFT_SOURCE} = $cluster->source('');

	return (
		(map { "pgraftctl $_" } grep { my $command = $_; none { /^\Q$command\E / } @commands } @commands),
		$catalog->names('views'),
		(uniq map { $_->{name} } grep { !PgraftReference::Catalog::is_internal($_) } @{ $catalog->{functions} }),
		(map { "GET $_" } PgraftReference::Sources::reading_paths()),
		PgraftReference::Sources::changing_routes());
}

1;
