# PgraftDamage.pm
#
# Damages the WAL of a server, as a disk or a careless operator would.

package PgraftDamage;

use strict;
use warnings FATAL => 'all';

# Each gets an open segment, its path, and an offset in it.
my %forms = (
	garbage => sub { overwrite($_[0], $_[2], "\xA5" x 64) },
	zeros => sub { overwrite($_[0], $_[2], "\0" x ((-s $_[0]) - $_[2])) },
	truncated => sub { truncate($_[0], $_[2]) },
	deleted => sub { unlink($_[1]) },

	# where a record begins, it then looks like one whose rest never came
	length => sub { overwrite($_[0], $_[2], pack('L', 100_000)) });

sub forms
{
	my @names = sort keys %forms;

	return @names;
}

# $place is "SEGMENT|OFFSET", as pg_walfile_name_offset() gives it.
sub damage
{
	my ($data, $place, $form) = @_;
	my ($segment, $offset) = split /\|/, $place;
	my $path = "$data/pg_wal/$segment";

	open(my $file, '+<:raw', $path) or die "could not open \"$path\": $!\n";
	$forms{$form}->($file, $path, $offset) or die "could not damage \"$path\": $!\n";
	close($file);
	return;
}

sub overwrite
{
	my ($file, $offset, $bytes) = @_;

	return sysseek($file, $offset, 0) && syswrite($file, $bytes) == length($bytes);
}

1;
