# Copyright (c) 2026, pgraft contributors

# The steps of scripts/test-packages, on one release of Debian.  The commands are those of README.md
# and docs/start/installation.md.
#
#	deb		"make deb" builds packages from the tarball, without git.  They need the minor version of their build.
#	checks		lintian finds nothing, and autopkgtest passes.
#	package		A bare machine installs them, follows the tutorial, and removes them.
#	upgrade		Under load, they replace the files of the last release, and a later package replaces them.
#	majors		The packages for two versions of PostgreSQL share the search path.
#	clone		"make install" from a clone, then the tutorial without the clone.
#	tarball		The same from the tarball.
#	pgxn		pgxnclient installs the tarball.
#	rpm		Debian's rpmbuild builds the spec, and rpm installs the result.
#	readme		"make demo" and a short "make test" on a machine without make.
#	release		Only on request: builds the packages of the release in $RELEASE, for scripts/test-apply.

use strict;
use warnings FATAL => 'all';

use File::Basename qw(basename);
use PgraftBare;
use PgraftManual;
use PostgreSQL::Test::Utils;
use Test::More;

my @steps = (
	deb => \&deb, checks => \&checks, package => \&packaged, upgrade => \&upgrade, majors => \&majors,
	clone => \&clone, tarball => \&tarball, pgxn => \&pgxn, rpm => \&rpm, readme => \&readme);
my %step = (@steps, release => \&release);
my ($name, $version) = basename($ENV{TARBALL}) =~ /^(pgraft-(.*))\.tar\.gz$/;
my $shared = PgraftBare::shared();
my $unpack = "tar -xf /shared/$name.tar.gz\ncd $name\n";
my $clone = "git clone -q file:///shared/pgraft.git\ncd pgraft\n";

my ($make_deb, $install_deb) = commands('Debian and Ubuntu');
my ($prerequisites, $make_install) = commands('From source');
my $git = 'sudo apt-get install --no-install-recommends git';
my $proxy = 'sudo apt-get install --no-install-recommends pgbouncer';
my $packager = "${unpack}scripts/install-deps deb\nrm -r ../$name";    # as make deb would, but only once
my $checkers = 'sudo apt-get install --no-install-recommends lintian autopkgtest rpm pgxnclient';

# man pages and completion scripts are where man, bash and zsh look
my $on_the_path = <<"SH";
test "\$(pgraftctl --version)" = 'pgraftctl (pgraft) $version'
test "\$(pgraft_waldump --version)" = 'pgraft_waldump (pgraft) $version'
for file in 'man/man1/pgraftctl.1*' 'man/man1/pgraft_waldump.1*' bash-completion/completions/pgraftctl 'zsh/*/_pgraftctl'; do
	test -s \$prefix/share/\$file
done
SH

system_or_bail('cp', $ENV{TARBALL}, $shared);
for my $wanted ($ENV{STEPS} ? split(' ', $ENV{STEPS}) : grep { !ref } @steps)
{
	die "there is no step \"$wanted\"\n" if !$step{$wanted};
	$step{$wanted}->() or last;
}
done_testing();

# the blocks of a section of the installation page
sub commands
{
	my ($title) = @_;
	my ($section) = slurp_file('docs/start/installation.md') =~ /^## \Q$title\E\n(.*?)(?=^## |\z)/ms or die "there is no section \"$title\"\n";

	return map { $_->{text} } blocks($section);
}

sub machine
{
	my ($called, @commands) = @_;

	return PgraftBare->new($called, PgraftBare::layers(@commands));
}

sub share_repository
{
	system_or_bail('sh', '-ec', 'rm -rf "$0"; git clone -q --bare --no-hardlinks . "$0"; chown -R 1000:1000 "$0"', "$shared/pgraft.git");
	return;
}

sub follow_tutorial
{
	my ($machine) = @_;
	my $where = $machine->log_in;

	is((run_in($where, "find / -xdev -name pgraftctl.h 2>/dev/null || true\n"))[1], '', "$where: the machine has no sources");
	for my $page (qw(start/quick-start start/tutorial))
	{
		# the tutorial needs the cluster of the quick start
		my $text = slurp_file("docs/$page.md") =~ s/^## Stop and start the cluster.*//msr;

		step($page, { %$_, where => $where }) for blocks($text);
	}
	close_shell($where);
	return 1;
}

# ----------------------------------------------------------------
# Debian packages
# ----------------------------------------------------------------

sub deb
{
	my $options = $ENV{DEB_BUILD_OPTIONS} // '';
	my $machine = machine('deb', $prerequisites, $packager);

	ok($machine->build(<<"SH"), 'make deb builds packages without git') or return;
test -z "\$(command -v git)"
export DEB_BUILD_OPTIONS='$options'
sudo rm -f /etc/postgresql-common/minor_versions    # its minimum can happen to be the version of the build
$unpack$make_deb
rm -rf /shared/deb
cp -R build/deb /shared
SH
	return ok($machine->run(<<'SH'), 'the package requires the minor version of PostgreSQL that it was built against');
minor=$(pg_config --version | cut -d ' ' -f 2)
dpkg-deb --field /shared/deb/postgresql-*.deb Depends | grep -F "postgresql-${minor%.*} (>= $minor)"
SH
}

sub release
{
	my $release = $ENV{RELEASE} // '';
	my ($commit) = slurp_file('test/releases/list') =~ /^([0-9a-f]{40}) +\Q$release\E /m or die "there is no release \"$release\"\n";

	system_or_bail('git', 'archive', '--prefix=release/', '-o', "$shared/release.tar", $commit);
	return ok(machine('release', $prerequisites, $packager)->build(<<"SH"), "make deb builds the packages of release $release");
tar -xf /shared/release.tar
cd release
DEB_BUILD_OPTIONS='nocheck noopt noautodbgsym' DEB_CFLAGS_APPEND=-g0 make deb
rm -rf /shared/release.tar /shared/deb-$release
cp -R build/deb /shared/deb-$release
SH
}

sub checks
{
	my $machine = machine('checks', $prerequisites, $checkers);

	ok($machine->build('lintian --display-info --fail-on error,warning /shared/deb/upload/*.changes'), 'lintian finds no error and no warning');
	ok($machine->run('sudo autopkgtest /shared/deb/*.deb /shared/deb/upload/*.dsc -- null'), 'autopkgtest passes');
	return 1;
}

sub packaged
{
	my $machine = machine('package');

	ok($machine->build(<<"SH"), 'a bare machine installs the packages, and has the programs on its search path') or return;
mkdir -p build/deb
cp /shared/deb/*.deb build/deb
sudo apt-get update
$install_deb$proxy
test -z "\$(command -v make gcc)"
prefix=/usr
$on_the_path
test -f /lib/systemd/system/pgraft@.service -a -f /usr/share/pgraft/prometheus/pgraft.rules.yml -a -f /usr/share/ansible/roles/pgraft/tasks/main.yml
SH
	follow_tutorial($machine);
	return ok($machine->build(<<'SH'), 'apt-get purge leaves no file');
sudo apt-get purge pgraft-common
test -z "$(sudo find /usr /etc -name '*pgraft*' | tee /dev/stderr)"
SH
}

# The package of Debian 12 has no server on Debian 13, which does not matter here.
sub majors
{
	my ($older) = glob(PgraftBare::shared('bookworm') . '/deb/postgresql-15-pgraft_*.deb');

	if ($ENV{SUITE} ne 'trixie' || !$older)
	{
	  SKIP: { skip('two majors: this runs on trixie, with the packages of bookworm', 1); }
		return 1;
	}
	system_or_bail('cp', $older, "$shared/15.deb");
	return ok(machine('majors', $prerequisites)->build(<<"SH"), 'neither major version breaks the commands of the other');
prefix=/usr
sudo apt-get install /shared/deb/*.deb
sudo dpkg -i --force-depends /shared/15.deb
test \$(realpath /usr/bin/pgraftctl) = /usr/lib/postgresql/17/bin/pgraftctl

mkdir data
echo 15 >data/PG_VERSION
LD_DEBUG=files pgraftctl stop -D data 2>said || true
grep 'transferring control: /usr/lib/postgresql/15/bin/pgraftctl' said

sudo dpkg -P postgresql-17-pgraft
test \$(realpath /usr/bin/pgraftctl) = /usr/lib/postgresql/15/bin/pgraftctl
$on_the_path
sudo dpkg -i /shared/deb/postgresql-17-*.deb
sudo dpkg -P postgresql-15-pgraft
$on_the_path
SH
}

sub upgrade
{
	my $machine = machine('upgrade', $prerequisites, $git);
	my ($release) = slurp_file('test/releases/list') =~ /.*^([0-9a-f]{40}) /ms;

	# the upgrades run without network, so the packages must find what they depend on
	share_repository();
	system_or_bail('cp', 'test/packages/upgrade.sh', $shared);
	ok($machine->build("sudo apt-get install --no-install-recommends procps\n${clone}git checkout -q $release\nexport COPT='-O0 -g0'\n${make_install}cp /shared/deb/*.deb /shared/upgrade.sh ~"), 'the last release is installed from source') or return;
	return ok(system($machine->command('admin', '', 'bash', 'upgrade.sh', $version)) == 0, 'two upgrades under load restart no server, and lose nothing');
}

# ----------------------------------------------------------------
# Other ways
# ----------------------------------------------------------------

sub clone
{
	my $machine = machine('clone', $prerequisites, $git);

	share_repository();
	ok($machine->build(<<"SH"), 'make install from a clone') or return;
$clone$make_install
test -z "\$(git status --porcelain; find . -user root)"
cd
rm -rf pgraft
prefix=/usr/local
$on_the_path$proxy
SH
	return follow_tutorial($machine);
}

sub tarball
{
	my $machine = machine('tarball', $prerequisites);

	ok($machine->build(<<"SH"), 'make install from the tarball, which gives the same tarball again') or return;
$unpack$make_install
make dist
cmp build/$name.tar.gz /shared/$name.tar.gz
cd
rm -r $name
prefix=/usr/local
$on_the_path$proxy
SH
	return follow_tutorial($machine);
}

sub pgxn
{
	my ($install) = commands('PGXN');

	return ok(machine('pgxn', $prerequisites, $checkers)->build("$unpack${install}prefix=/usr/local\n$on_the_path"), 'pgxn install succeeds');
}

# Debian's PostgreSQL stands in for that of PGDG, with only its libraries, so the names of the required packages are not tested.
sub rpm
{
	return ok(machine('rpm', $prerequisites, $checkers)->build(<<'SH' . <<"SH"), 'rpmbuild builds the spec, and rpm installs and removes the package');
major=$(ls /usr/lib/postgresql)
top=/usr/pgsql-$major
sudo mkdir -p $top/bin $top/lib
sudo cp /usr/lib/postgresql/$major/lib/libpg{common,port}*.a $top/lib
sudo install /dev/stdin $top/bin/pg_config <<END
#!/bin/sh
case \$1 in
	--bindir) echo $top/bin ;;
	--pkglibdir) echo $top/lib ;;
	--sharedir) echo $top/share ;;
	*) exec /usr/bin/pg_config "\$@" ;;
esac
END
SH
rpmbuild -tb --nodeps --define "pgmajorversion \$major" /shared/$name.tar.gz
sudo rpm -i --nodeps rpmbuild/RPMS/*/pgraft_\$major-$version-*.rpm
prefix=/usr
$on_the_path
grep -x "ExecStart=\$top/bin/pgraftctl run -D /var/lib/pgsql/\$major/data" /usr/lib/systemd/system/pgraft-\$major.service
grep -x OOMScoreAdjust=-1000 /usr/lib/systemd/system/pgraft-\$major.service
grep "^ExecStart=\$top/bin/pgraftctl proxy " /usr/lib/systemd/system/pgraft-proxy-\$major.service
rpm -qp --requires rpmbuild/RPMS/*/pgraft_\$major-$version-*.rpm | grep -Fx "postgresql\$major-server >= \$(pg_config --version | cut -d ' ' -f 2)"
sudo rpm -e pgraft_\$major
test -z "\$(sudo find /usr /etc -name '*pgraft*' | tee /dev/stderr)"
SH
}

sub readme
{
	my $machine = machine('readme');
	my ($first) = slurp_file('README.md') =~ /^```sh\n(.*\n)/m;

	ok($machine->build("test -z \"\$(command -v make gcc psql)\"\n$first"), "README's first line works on a machine without make") or return;
	ok($machine->build("${unpack}make demo"), 'make demo succeeds');
	return ok($machine->build("cd $name\nmake test SEEDS=1 TAP='t/consensus/001* t/packages'"), 'make test, with one seed and few clusters');
}
