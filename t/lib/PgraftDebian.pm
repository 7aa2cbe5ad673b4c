# PgraftDebian.pm
#
# What makes a mount namespace look like a Debian machine on which the tested build is
# installed.  Tests use it to run pg_createcluster and pg_ctlcluster without changing
# anything outside.  This module only returns shell commands: the test makes the namespace.

package PgraftDebian;

use strict;
use warnings FATAL => 'all';

sub major { return (`pg_config --version` =~ /PostgreSQL (\d+)/)[0]; }

# Why the tested PostgreSQL will not do; undef when it will.
sub refusal
{
	return 'postgresql-common is not installed' if !-x '/usr/bin/pg_createcluster';
	return 'the tested PostgreSQL is not that of Debian' if !-d "$ENV{PGRAFT_STAGE}/usr/lib/postgresql/" . major();
	return;
}

# Puts pgraft beside Debian's PostgreSQL, in a copy below $area.  Each of @others is a
# directory with another version below "usr".
sub install
{
	my ($area, @others) = @_;
	my $major = major();

	return <<"END";
mkdir -p $area
tar -C / --exclude=bitcode --exclude=man -cf - usr/lib/postgresql/$major usr/share/postgresql/$major | tar -C $area -xf -
(cd $ENV{PGRAFT_STAGE} && find usr -type f -name 'pgraft*' -exec cp --parents -t $area {} +)
for other in @others; do cp -R \$other/usr $area; done
mount --bind $area/usr/lib/postgresql /usr/lib/postgresql
mount --bind $area/usr/share/postgresql /usr/share/postgresql
END
}

# Gives the machine empty directories for its clusters, and @more, below $area.
sub own_directories
{
	my ($area, @more) = @_;

	return join('', map { "mkdir -p $area$_ $_\nmount --bind $area$_ $_\n" } qw(/etc/postgresql /var/lib/postgresql /var/log/postgresql /run/postgresql), @more);
}

1;
