# PgraftDebian.pm
#
# What makes a mount namespace look like a Debian machine on which the tested build is
# installed.  Tests use it to run pg_createcluster and pg_ctlcluster without changing
# anything outside.  Most functions only return shell commands, for a namespace that the test makes.

package PgraftDebian;

use strict;
use warnings FATAL => 'all';

use Test::More ();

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

# Runs the calling test again in a mount namespace.  Everything that it may not change outside is
# replaced there, and pgraft is where Debian's PostgreSQL looks for it.
sub enter
{
	my $area = "$ENV{TESTDIR}/machine";
	my $there = '/usr/lib/postgresql/' . major() . '/bin';
	my $script = "set -e\n" . install($area) . own_directories($area);
	my @unshare = qw(unshare --user --map-current-user --keep-caps --mount);

	Test::More::plan(skip_all => $_) for refusal();
	my $said = qx(@unshare mount --bind /tmp /etc/postgresql 2>&1);
	Test::More::plan(skip_all => "this machine allows no mount namespace: $said") if $? != 0;
	$ENV{PGRAFT_IN_NETWORK} = 1;
	$ENV{PATH} = "$there:$ENV{PATH}";
	exec(@unshare, 'bash', '-c', "$script\nexec \"\$\@\"", 'bash', $^X, (map { "-I$_" } @INC), $0, @ARGV)
	  or die "could not run unshare: $!\n";
}

# Puts a stand-in for sudo into $directory, for machines on which one user has all names and there is no systemd.
sub stand_in_for_sudo
{
	my ($directory) = @_;

	return <<"END";
install /dev/stdin $directory/sudo <<'SCRIPT'
#!/bin/sh
case \$1 in
	systemctl) exec pg_ctlcluster "\${3#*\@}" "\$2" ;;
	-u) shift 2 ;;
esac
exec "\$\@"
SCRIPT
END
}

# Gives the user a password file as it may have grown: readable by all, with a stale password, and without a last line break.
sub old_password_file
{
	return "printf '*:*:*:postgres:stale' >~/.pgpass\nchmod 644 ~/.pgpass\n";
}

1;
