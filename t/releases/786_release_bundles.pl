# Copyright (c) 2026, pgraft contributors

# "pgraftctl apply" reads the bundles of each release, and "pgraftctl bundle" continues with its secrets directory.

use strict;
use warnings FATAL => 'all';

use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

local $ENV{TMPDIR} = PostgreSQL::Test::Utils::tempdir_short();
for my $release (grep { PgraftRelease::is_at_least($_, '1.4') } PgraftRelease::all())
{
	my ($name, $place) = ("release $release->{sql_version}", PostgreSQL::Test::Utils::tempdir());

	system_or_bail('tar', '-xzf', "$release->{directory}/bundle.tar.gz", '-C', $place);
	my $before = identity("$place/secrets");

	# the command checks the bundle first, and then refuses the machine or the user
	command_fails_like([ qw(pgraftctl apply --check), "$place/secrets/db2.bundle" ], qr/\A.*this command (?:needs|must be run as root)/,
		"$name: a bundle is valid");

	# a renewal does not depend on the age of the recorded certificates
	command_checks_all([ qw(pgraftctl bundle --renew), "$place/shop.conf", "$place/secrets" ], 0,
		[qr/db2\.bundle is for member 2 .*serial number 2\./s], [ slurp_file("$place/shop.conf") =~ /^proxy\.pool_mode/m ? qr/\A\z/ : qr/names no pool mode/ ],
		"$name: its secrets directory gives the next bundles");
	is_deeply(identity("$place/secrets"), $before, "$name: the cluster keeps its origin, keys and passwords");
}
done_testing();

sub identity
{
	my ($secrets) = @_;
	my ($origin) = slurp_file("$secrets/manifest") =~ /^origin = (.+)/m or die "the manifest has no origin\n";

	return { origin => $origin, map { $_ => slurp_file($_) } glob("$secrets/*.password $secrets/*/*.key") };
}
