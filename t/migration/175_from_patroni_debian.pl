# Copyright (c) 2026, pgraft contributors

# Runs t/migration/170 with clusters of postgresql-common, as Debian's Patroni makes them.  Their
# configuration is in /etc/postgresql, which the test replaces in a mount namespace.

use strict;
use warnings FATAL => 'all';

use PgraftDebian;
use Test::More;

plan(skip_all => '"make test-neighbours" runs this test') if !$ENV{PGRAFT_NEIGHBOURS};
plan(skip_all => $_) for PgraftDebian::refusal();

my $area = "$ENV{TESTDIR}/machine";
my $script = PgraftDebian::install($area) . PgraftDebian::own_directories($area);

$ENV{PGRAFT_PACKAGED} = PgraftDebian::major();
$ENV{PATH} = "/usr/lib/postgresql/$ENV{PGRAFT_PACKAGED}/bin:$ENV{PATH}";
exec(qw(unshare --user --map-current-user --keep-caps --mount bash -ec), "$script\nexec \"\$\@\"",
	'bash', $^X, (map { "-I$_" } @INC), "$ENV{PGRAFT_SOURCE}/t/migration/170_from_patroni.pl")
  or die "could not run unshare: $!\n";
done_testing();
