# Copyright (c) 2026, pgraft contributors

# The pause between two looks of a wait grows with the cost of a look, but only up to a limit.

use strict;
use warnings FATAL => 'all';

use PgraftEventually qw(poll);
use Test::More;

cmp_ok(pause_after(0.5), '>', 0.5, 'the pause is longer than a short look');
cmp_ok(pause_after(50), '<', 2, 'a look that includes a repair is not followed by a pause of the same length');
done_testing();

# Returns the pause after a look of this many seconds, on a simulated clock.
sub pause_after
{
	my ($seconds) = @_;
	my ($clock, $looks, $paused) = (0, 0, 0);

	local *PgraftEventually::time = sub () { return $clock; };
	local *PgraftEventually::sleep = sub (;@) { $paused += $_[0]; return; };
	poll(sub { $clock += $seconds; return $looks++; });
	return $paused;
}
