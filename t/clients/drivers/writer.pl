# Stores rows with the function of the manual, and says what became of them.

use strict;
use warnings;

# <the manual>

my $driver = shift;
$| = 1;

for my $code (qw(57P01 25006 08006 23514))
{
	my $stored = eval { store(key(), "refuse $code $driver"); 1 };

	say_that($stored ? 'stored' : 'raised', $code);
}
my $key = key();
store($key, 'twice') for 1 .. 2;
say_that('stored', 'twice');
while (1)
{
	$key = key();
	store($key, 'row');
	say_that('row', $key);
	sleep(0.03);
}

sub say_that { print join("\t", $driver, @_), "\n"; return; }
sub key { return join('-', map { join('', map { sprintf('%04x', rand(65536)) } 1 .. $_) } 2, 1, 1, 1, 3); }
