# Copyright (c) 2026, pgraft contributors

# The SQL tests of each supported release pass with its SQL objects and the present library.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

for my $release (PgraftRelease::supported())
{
	my $directory = "$release->{directory}/sql";

	for my $result (PgraftRelease::run_sql_tests($release, $directory))
	{
		my ($name, $output) = @$result;
		my $recorded = "$directory/$name.out";
		my $version = qr/^pgraft_get_version\n\K(\d+\.\d+\.\d+)$/m;
		my ($own) = slurp_file($recorded) =~ $version;

		# each library names its own release, in the same form
		$output =~ s/$version/$own/ if $own;
		is(differences($recorded, $output, '-U0') =~ s/^(?:@@|---|\+\+\+) .*\n//mgr, PgraftRelease::superseded($release, $name),
			"the SQL test $name of release $release->{name} passes")
		  or diag(differences($recorded, $output, '-U3'));
	}
}
done_testing();

sub differences
{
	my ($file, $text, $context) = @_;

	IPC::Run::run([ 'diff', $context, $file, '-' ], '<', \$text, '>&', \my $differences);
	return $differences;
}
