# Copyright (c) 2026, pgraft contributors

# Library, extension, programs, man pages and packages have one version.  META.json is valid for
# PGXN.  The tarball is the same for the same sources, whoever makes it and whatever was built.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use IPC::Run;
use JSON::PP qw(decode_json);
use PgraftServer;
use PostgreSQL::Test::Utils;
use Test::More;

my $source = $ENV{PGRAFT_SOURCE};
my ($version, $sql_version) = slurp_file("$source/include/pgraft/version.h") =~ /^#define PGRAFT_VERSION "((\d+\.\d+)\.\d+)"/m
  or BAIL_OUT('version.h has no version with three parts');

installed();
packages();
meta();
tarball();
done_testing();

sub output
{
	my (@command) = @_;
	my ($said, $error);

	IPC::Run::run(\@command, '>', \$said, '2>', \$error) or die "@command failed: $error\n";
	return $said;
}

sub installed
{
	my $server = PgraftServer->new('version');

	$server->init('plain');
	$server->append_conf('postgresql.conf', "shared_preload_libraries = 'pgraft'");
	$server->start;
	is($server->safe_psql('postgres', q{CREATE EXTENSION pgraft; SELECT pgraft_get_version(), extversion FROM pg_extension WHERE extname = 'pgraft'}),
		"$version|$sql_version", 'the library and the extension have the version of the release');
	$server->stop;

	for my $program (qw(pgraftctl pgraft_waldump))
	{
		my ($page) = split /\n/, output('find', $ENV{PGRAFT_STAGE}, '-type', 'f', '-name', "$program.1");

		is(output($program, '--version'), "$program (pgraft) $version\n", $program);
		like(slurp_file($page), qr/^\.TH .*"pgraft \Q$version\E"/, "the man page of $program has the version of the release");
	}

	my @options = output('pgraft_waldump', '--help') =~ /^  (-.), (--\w+)/mg;
	is_deeply([ slurp_file("$source/src/bin/pgraft_waldump.1.in") =~ s/\\//gr =~ /^\.BR (-.) ", " (--\w+)$/mg ],
		\@options, 'the man page of pgraft_waldump has the options of --help');
	return;
}

sub packages
{
	my @places = (
		[ 'debian/changelog', qr/\Apgraft \((.*)-\d+\)/ ],
		[ 'rpm/pgraft.spec', qr/^Version:\s+(\S+)/m ],
		[ 'rpm/pgraft.spec', qr/^%changelog\n.* - (\S+)-\d+$/m ],
		map { ([ $_, qr/^version: "?([^"\s]+)/m ], [ $_, qr/^appVersion: "?([^"\s]+)/m ]) }
		  map { substr($_, length "$source/") } glob("$source/deploy/helm/*/Chart.yaml"));

	is((slurp_file("$source/$_->[0]") =~ $_->[1])[0], $version, $_->[0]) for @places;
	return;
}

# the rules of version 1.0.0 of PGXN's specification
sub meta
{
	my $meta = decode_json(slurp_file("$source/META.json"));
	my $extension = $meta->{provides}{pgraft};
	my @required = qw(abstract license maintainer meta-spec name provides version);
	my %known = map { $_ => 1 } @required, qw(description generated_by no_index prereqs release_status resources tags);
	my $comparison = qr/(?:[<>]=?|[=!]=) ?\d+\.\d+\.\d+/;

	is_deeply([ $meta->{version}, $extension->{version} ], [ $version, $version ], 'META.json has the version of the release');
	is_deeply([ grep { !$meta->{$_} } @required ], [], 'META.json has the required keys');
	is_deeply([ grep { !$known{$_} } keys %$meta ], [], 'META.json has no unknown key');
	is("$meta->{name} $meta->{license} $meta->{'meta-spec'}{version}", 'pgraft mit 1.0.0', 'META.json names project, licence and format');
	like($meta->{prereqs}{runtime}{requires}{PostgreSQL}, qr/^$comparison(?:, $comparison)*$/, 'META.json has a valid range for PostgreSQL');
	ok(-f "$source/$extension->{$_}", "META.json names a $_ that exists") for qw(file docfile);
	return;
}

# without git, as from an unpacked tarball
sub tarball
{
	my $place = abs_path(PostgreSQL::Test::Utils::tempdir());
	my $name = "pgraft-$version";

	system_or_bail('cp', '-R', (map { "$source/$_" } qw(.gitignore Makefile pgraft.control debian include scripts)), $place);
	output('make', '-C', $place, 'dist');
	output('tar', '-C', "$place/build", '-xf', "$place/build/$name.tar.gz");

	my $unpacked = "$place/build/$name";
	ok(-x "$unpacked/scripts/make-exports", 'scripts in the tarball can be run');
	mkdir("$unpacked/build");
	append_to_file("$unpacked/$_", "built\n") for qw(build/configuration pgraft.so libpgraft_raft.a);
	output('chmod', '-R', 'go=', $unpacked);
	output('touch', '-d', 'yesterday', "$unpacked/Makefile");
	output('env', 'TZ=Asia/Tokyo', 'make', '-C', $unpacked, 'dist');
	ok(slurp_file("$unpacked/build/$name.tar.gz") eq slurp_file("$place/build/$name.tar.gz"), 'the unpacked tarball gives the same tarball');
	return;
}
