# PgraftTapParser.pm
#
# A TAP parser for which "Bail out!" fails only its own file.  TAP::Harness would stop the whole run,
# and PostgreSQL's system_or_bail() prints that line for any command that fails.

package PgraftTapParser;

use strict;
use warnings FATAL => 'all';

use parent 'TAP::Parser';

# Returns the next result.  A bailout becomes a comment, so that the harness need not wait for another line.
sub next
{
	my ($self) = @_;
	my $result = $self->SUPER::next;

	return $result if !$result || !$result->is_bailout;
	push @{ $self->{bailouts} }, $result->raw;
	return $self->make_result({ type => 'comment', raw => '# ' . $result->raw, comment => $result->raw });
}

sub parse_errors
{
	my ($self) = @_;
	my @errors = (@{ $self->{bailouts} // [] }, $self->SUPER::parse_errors);

	return @errors;
}

1;
