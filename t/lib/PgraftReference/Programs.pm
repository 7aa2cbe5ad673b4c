# PgraftReference/Programs.pm
#
# The reference's entries that come from programs: the help of the commands, the table of health rules,
# the hints for Patroni's settings, and what servers answer on /metrics.

package PgraftReference::Programs;

use strict;
use warnings FATAL => 'all';

use List::Util qw(uniq);
use PgraftReference qw(markdown);

my %PLACEHOLDER = (M => 'ID', N => 'NAME', D => 'DATADIR');

sub command_entries
{
	my ($cluster) = @_;

	return (
		pgraftctl => join('', $cluster->output('pgraftctl', 'help', '--as=markdown')) =~ s/\n*\z/\n/r,
		pgraft_waldump => join('', "```text\n", $cluster->output('pgraft_waldump', '--help'), "```\n"));
}

# Returns the hints for Patroni's settings as a table.  $source is the text of cli/patroni.c.
sub patroni_table
{
	my ($source) = @_;
	my ($entries) = $source =~ /Translation settings\[\] = \{(.*?)^\};/ms;
	my $table = "| Patroni | pgraft |\n|---|---|\n";

	for my $entry ($entries =~ /\{(.*?)\}/sg)
	{
		my ($words, @hint) = map { s/\\(.)/$1/gr } $entry =~ /"((?:[^"\\]|\\.)*)"/g;

		$table .= '| ' . join(', ', map { "`$_`" } split /\|/, $words) . ' | ' . markdown(join('', @hint)) . " |\n";
	}
	return $table;
}

# ----------------------------------------------------------------
# Health checks
# ----------------------------------------------------------------

sub health_rules
{
	my ($cluster) = @_;
	my @rules;

	for my $line ($cluster->output($cluster->built('reference/health_rules')))
	{
		my %rule;

		chomp $line;
		@rule{qw(code check severity threshold meaning advice)} = split /\t/, $line, -1;
		$rule{advice} =~ s/\$([MND])/$PLACEHOLDER{$1}/g;
		push @rules, \%rule;
	}
	return @rules;
}

# Each check is one entry, with all its codes.
sub health_entries
{
	my (@rules) = @_;
	my %codes;

	for my $rule (@rules)
	{
		my $threshold = $rule->{threshold} && ", critical $rule->{threshold}";

		push @{ $codes{ $rule->{check} } }, "### $rule->{code}\n\n**\u$rule->{severity}$threshold.** " . markdown($rule->{meaning})
		  . "\n\n" . markdown($rule->{advice}) . "\n";
	}
	return map { $_ => join("\n", @{ $codes{$_} }) } uniq map { $_->{check} } @rules;
}

# ----------------------------------------------------------------
# Metrics
# ----------------------------------------------------------------

# Returns name => { type, help, labels, sampled } for the metrics in these answers.
sub read_metrics
{
	my (@answers) = @_;
	my (%metrics, $metric);

	for my $line (map { split /\n/ } @answers)
	{
		if ($line =~ /^# (HELP|TYPE) (\w+) (.*)/)
		{
			$metric = $metrics{$2} ||= { labels => [] };
			$metric->{ lc $1 } = $3;
			next;
		}
		my @labels = grep { !/^(scope|name|le)$/ } $line =~ /(\w+)="(?:[^"\\]|\\.)*"/g;

		$metric->{labels} = [ uniq @{ $metric->{labels} }, @labels ];
		$metric->{sampled} = 1;
	}
	return %metrics;
}

sub metric_entries
{
	my (%metrics) = @_;
	my @entries;

	for my $name (sort keys %metrics)
	{
		my $metric = $metrics{$name};
		my $labels = join(', ', map { "`$_`" } @{ $metric->{labels} });

		push @entries, $name => "### $name\n\n**\u$metric->{type}.** " . markdown($metric->{help}) . ($labels && " Labels: $labels.") . "\n";
	}
	return @entries;
}

1;
