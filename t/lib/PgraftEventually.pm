# PgraftEventually.pm
#
# An assertion about what another process brings about in its own time: a line in a log, or a
# view on another member.  What must hold at once is tested with is() and like().

package PgraftEventually;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use Test::More;
use Time::HiRes qw(time sleep);

our @EXPORT = qw(eventually);

use constant PATIENCE => 60;    # seconds

# Calls $look until it returns what is wanted: a value, a structure, or a text that matches a
# pattern.  A failure shows the last answer.
sub eventually
{
	my ($look, $wanted, $name) = @_;
	my $is_pattern = ref $wanted eq 'Regexp';
	my $end = time() + PATIENCE;
	my $found;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	while (1)
	{
		$found = $look->();
		last if time() > $end || (defined $found && ($is_pattern ? $found =~ $wanted : eq_array([$found], [$wanted])));
		sleep(0.1);
	}
	return $is_pattern ? like($found, $wanted, $name) : is_deeply($found, $wanted, $name);
}

1;
