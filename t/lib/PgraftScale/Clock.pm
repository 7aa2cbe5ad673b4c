# PgraftScale/Clock.pm
#
# Measures wall time, and the processor time of this process and all that descend from it later.
#
# /proc counts a process that has exited only in ticks of 10 ms, and most sessions of a command are shorter.
# An inherited counter of perf_event_open(2) has nanoseconds.

package PgraftScale::Clock;

use strict;
use warnings FATAL => 'all';

use PgraftSystem ();
use POSIX ();
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

use constant { PERF_TYPE_SOFTWARE => 1, PERF_COUNT_SW_TASK_CLOCK => 1, PERF_ATTR_SIZE_VER0 => 64, PERF_FLAG_FD_CLOEXEC => 8 };

# Only root may leave out "exclude_kernel".  This counter includes the time in the kernel all the same.
use constant { INHERIT => 1 << 1, EXCLUDE_KERNEL => 1 << 5 };

sub new
{
	my ($class) = @_;
	my $attributes = pack('L L Q x24 Q x16', PERF_TYPE_SOFTWARE, PERF_ATTR_SIZE_VER0, PERF_COUNT_SW_TASK_CLOCK, INHERIT | EXCLUDE_KERNEL);
	my $number = PgraftSystem::call_number('perf_event_open');

	return bless { counter => $number ? syscall($number, $attributes, 0, -1, -1, PERF_FLAG_FD_CLOEXEC) : -1 }, $class;
}

sub counts_processor { my ($self) = @_; return $self->{counter} >= 0; }

# Calls a function, and returns the pairs "wall" and, if it is counted, "processor", in milliseconds.
sub measure
{
	my ($self, $function) = @_;
	my $used = $self->processor_ms;
	my $start = clock_gettime(CLOCK_MONOTONIC);

	$function->();
	return (wall => 1000 * (clock_gettime(CLOCK_MONOTONIC) - $start), defined $used ? (processor => $self->processor_ms - $used) : ());
}

sub processor_ms
{
	my ($self) = @_;

	return undef if !$self->counts_processor;
	POSIX::read($self->{counter}, my $bytes, 8) // die "could not read the processor time: $!\n";
	return unpack('Q', $bytes) / 1e6;
}

1;
