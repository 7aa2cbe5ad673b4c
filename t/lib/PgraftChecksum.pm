# PgraftChecksum.pm
#
# The checksum of pgraft's files and frames and of pg_control, for tests that write them.

package PgraftChecksum;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';

our @EXPORT_OK = qw(crc32c);

# $crc is the checksum of the bytes before these, if there are any.
sub crc32c
{
	my ($bytes, $crc) = @_;

	$crc = ($crc // 0) ^ 0xFFFFFFFF;
	for my $byte (unpack('C*', $bytes))
	{
		$crc ^= $byte;
		$crc = $crc & 1 ? $crc >> 1 ^ 0x82F63B78 : $crc >> 1 for 1 .. 8;
	}
	return $crc ^ 0xFFFFFFFF;
}

1;
