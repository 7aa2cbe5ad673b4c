# PgraftReport.pm
#
# Runs "pgraftctl report" for a test, and unpacks its archive with tar.

package PgraftReport;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use PgraftCtl qw(succeeds);
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT_OK = qw(report unpack_report);

# Writes a report with these options, and returns its files by name.
sub report
{
	my ($name, @options) = @_;
	my $path = PostgreSQL::Test::Utils::tempdir() . '/report.tar';

	succeeds([ 'report', @options, $path ], qr/Wrote the report/, $name);
	return unpack_report($path);
}

sub unpack_report
{
	my ($path) = @_;
	my $target = PostgreSQL::Test::Utils::tempdir();

	system_or_bail('tar', '-xf', $path, '-C', $target, '--strip-components=1');
	my %files = map { substr($_, length($target) + 1) => slurp_file($_) } grep { -f } glob("$target/* $target/*/*");

	note($files{'index.txt'} =~ s/== files.*//sr);
	return \%files;
}

1;
