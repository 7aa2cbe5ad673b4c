# PgraftInit.pm
#
# New data directories for the TAP tests.  initdb takes a second of processor time, so
# scripts/run-tests calls it once, and each server gets a copy of what it made.  Each copy
# has a system identifier of its own, as after initdb.
#
# The template "plain" is what initdb makes, and "ha" also has the extension and the table of the
# writers.  "ha_small" is the same with WAL segments of 4 MB, as after "pgraftctl init".

package PgraftInit;

use strict;
use warnings FATAL => 'all';

use PgraftChecksum qw(crc32c);
use PgraftSystem qw(succeeded);
use Time::HiRes ();

sub copy_template
{
	my ($template, $directory) = @_;

	die "PGRAFT_TEMPLATES is not set: run the tests with make\n" if !$ENV{PGRAFT_TEMPLATES};
	succeeded(undef, 'cp', '-a', "$ENV{PGRAFT_TEMPLATES}/$template", $directory) or die "could not copy the template \"$template\"\n";
	identify($directory);
	return;
}

# Gives a data directory another system identifier, by default one made as initdb makes it.
sub identify
{
	my ($directory, $number) = @_;
	my ($seconds, $microseconds) = Time::HiRes::gettimeofday();
	my $identifier = pack('Q', $number // ($seconds << 32 | $microseconds << 12 | $$ & 0xFFF));
	my ($segment) = glob("$directory/pg_wal/" . '[0-9A-F]' x 24);

	patch_control_file($directory, 0, $identifier);

	# behind the header that each WAL page has
	change($segment, sub { return substr($_[0], 0, 24) . $identifier; });
	return;
}

# Replaces the first bytes of a file.
sub change
{
	my ($file, $edit) = @_;

	open(my $handle, '+<:raw', $file) or die "could not open \"$file\": $!\n";
	read($handle, my $contents, 512) == 512 or die "could not read \"$file\": $!\n";
	seek($handle, 0, 0);
	print $handle $edit->($contents);
	close($handle) or die "could not write \"$file\": $!\n";
	return;
}

# The checksum of pg_control stands behind what it covers.  Where that is differs between
# versions of PostgreSQL.
sub checksum_position
{
	my ($contents) = @_;
	my $crc = 0;

	for (my $end = 0; $end <= 508; $end += 4)
	{
		my $next = substr($contents, $end, 4);

		return $end if $end > 0 && unpack('L', $next) == $crc;
		$crc = crc32c($next, $crc);
	}
	die "pg_control has no checksum\n";
}

# Overwrites bytes of pg_control, and corrects its checksum.
sub patch_control_file
{
	my ($directory, $offset, $bytes) = @_;

	change(
		"$directory/global/pg_control",
		sub {
			my ($contents) = @_;
			my $end = checksum_position($contents);

			substr($contents, $offset, length $bytes) = $bytes;
			substr($contents, $end, 4) = pack('L', crc32c(substr($contents, 0, $end)));
			return $contents;
		});
	return;
}

1;
