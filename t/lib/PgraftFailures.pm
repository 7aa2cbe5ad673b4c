# PgraftFailures.pm
#
# The list of failures at the end of a run of scripts/run-tests.  A CI system may show only the
# last 40 lines of the output, so the list names each failed file and its first failure within them.
# Skipped files come before it, because they have shown nothing.

package PgraftFailures;

use strict;
use warnings FATAL => 'all';

use PgraftSystem qw(slurp);

use constant { MOST_LINES => 32, MOST_COLUMNS => 400 };

sub new { my ($class) = @_; return bless { failed => [], skipped => [], seen => {} }, $class; }

sub add
{
	my ($self, $file, $why) = @_;

	push @{ $self->{failed} }, ($file =~ s{^source/}{}r) . ': ' . substr(join(' ', split ' ', $why =~ s{\bsource/}{}gr), 0, MOST_COLUMNS);
	return;
}

# Notes the first failure that a TAP::Parser reads, with the comments that follow it.
sub watch
{
	my ($self, $file, $parser) = @_;
	my $seen = $self->{seen}{$file} = {};

	$parser->callback(
		ALL => sub {
			my ($line) = @_;
			my $text = $line->raw;

			if (!defined $seen->{first} && (!$line->is_ok || $line->is_bailout || $text =~ /^# die(?:d)?: /))
			{
				@$seen{qw(first continues)} = ($text =~ s/^# //r, 1);
			}
			elsif ($seen->{continues} &&= ($line->is_comment || $text eq '') && $text !~ /^# (?:Tests were run|Looks like|No tests run)/)
			{
				$seen->{first} .= $text =~ s/^#\s*(?:Failed test '.*)?/ /r;
			}
			$seen->{other} //= $text if $line->is_unknown && $text =~ /\S/;
		});
	return;
}

# Adds the file to the list if it has failed.  The message of a test that died may be only in its $log.
sub finish
{
	my ($self, $file, $parser, $log) = @_;
	my $seen = delete $self->{seen}{$file};

	push @{ $self->{skipped} }, $file =~ s{^source/|(?<=\d)_\w+\.pl$}{}gr if $parser->skip_all;
	return if !$parser->has_problems;
	my $last_words = (grep { !/^(?:\[.*?\]\(.*?\) )?(?:#|ok |1\.\.|$)/ } split /\n/, defined $log ? slurp($log) : '')[-1];

	$self->add($file, $seen->{first} // $seen->{other} // $last_words // join(' ', $parser->parse_errors, 'Wait status ' . ($parser->wait // 0)));
	return;
}

# Returns the lines to print.  If there are too many failures, several share a line.
sub summary
{
	my ($self) = @_;
	my @lines = @{ $self->{skipped} } ? "\nSkipped: @{[ sort @{ $self->{skipped} } ]}\n" : ();
	my @failed = @{ $self->{failed} } or return @lines;
	my $per_line = 1 + int($#failed / MOST_LINES);

	push @lines, "\nFailed:\n";
	push @lines, '  ' . join(' | ', splice(@failed, 0, $per_line)) . "\n" while @failed;
	return @lines;
}

1;
