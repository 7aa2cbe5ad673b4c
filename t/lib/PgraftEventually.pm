# PgraftEventually.pm
#
# Waiting for what another process brings about in its own time: a line in a log, or a view on
# another member.  What must hold at once is tested with is() and like().

package PgraftEventually;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use List::Util qw(min);
use Test::More;
use Time::HiRes qw(time sleep);

our @EXPORT = qw(eventually);
our @EXPORT_OK = qw(poll);

use constant WAIT_SECONDS => 60;    # seconds

# Calls $look until it returns something true, and returns that.  Returns 0 after $seconds.
#
# A look takes the processor from the servers, so the pause after it is at least $pause seconds
# longer than the look was, and grows with the time.  A long look, such as one that repairs a
# server, counts as one second.
sub poll
{
	my ($look, $seconds, $pause) = @_;
	my $began = time();
	my $result;

	while (1)
	{
		my $start = time();

		last if $result = $look->();
		my $now = time();
		last if $now > $began + ($seconds // WAIT_SECONDS);
		sleep(($pause // 0.01) + ($now > $start ? min($now - $start, 1) + min(0.02 * abs($now - $began), 0.1) : 0));
	}
	return $result || 0;
}

# Tests that $look comes to return what is wanted: a value, a structure, or a text that matches a
# pattern.  A failure shows the last answer.
sub eventually
{
	my ($look, $wanted, $name) = @_;
	my $is_pattern = ref $wanted eq 'Regexp';
	my $found;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	poll(sub { defined($found = $look->()) && ($is_pattern ? $found =~ $wanted : eq_array([$found], [$wanted])) }, WAIT_SECONDS, 0.08);
	return $is_pattern ? like($found, $wanted, $name) : is_deeply($found, $wanted, $name);
}

1;
