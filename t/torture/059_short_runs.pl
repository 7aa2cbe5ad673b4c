# Copyright (c) 2026, pgraft contributors

# Short runs of the torture test (scripts/torture), each with its own cluster.  A few
# faults of each kind lose no data, and neither do operators' commands.  If the guard against false acknowledgements or the
# fence is off, the test detects the failure.  If a run is ended from outside, no server
# stays behind, not even a frozen one.
# Runs alone: it has the product's timeouts.

use strict;
use warnings FATAL => 'all';

use File::Basename qw(dirname);
use PgraftNamespaces;
use PostgreSQL::Test::Utils;
use Test::More;

my $refusal = PgraftNamespaces::refusal();
plan(skip_all => $refusal) if defined $refusal;
my ($postgres) = grep { -x "$_/postgres" } split /:/, $ENV{PATH};

# A run ends at the first judgement that fails, so these runs are judged after each fault.
my %until_failure = (CHECK => 0.001, MINUTES => 2);

my ($passed, $said) = torture(FAULTS => 'kill power freeze cut split switchover crash', LIFE => 'ddl vacuum tablespaces objects', SEED => 1);
ok($passed, 'a run with some faults loses nothing') or diag($said);
like($said, qr/all servers compared.*all members the same/, 'the servers were compared');

($passed, $said) = torture(FAULTS => 'cancel', LIFE => '', SEED => 3, DISABLE => 'guard', %until_failure);
ok(!$passed, 'a run without the guard fails');
like($said, qr/lacks acknowledged rows|two-phase transactions in another state/, 'a run without the guard reports missing acknowledged data') or diag($said);

# with this seed the first freeze lasts for nearly 4 s
($passed, $said) = torture(FAULTS => 'worker', LIFE => '', SEED => 12, DISABLE => 'fence', %until_failure);
ok(!$passed, 'a run without the fence fails');
like($said, qr/answered reads after their lease/, 'a run without the fence reports a deposed primary that answers reads') or diag($said);

($passed, $said) = torture(SEED => 1, walk => [ 'witness', 4 ]);
ok($passed, "a few operators' commands lose nothing, and need no person") or diag($said);
like($said, qr/4 steps in .*with a fault or Ctrl-C.*with a second command.*healthy by itself/s, 'the run reports what its steps met');

end_from_outside();
done_testing();

# What the program says, and whether it ended well.
sub torture
{
	my ($out) = start(@_);
	my @lines = <$out>;
	my $good = close($out);

	note(@lines);
	return ($good, join('', @lines));
}

sub end_from_outside
{
	my ($out, $program, $directory) = start(SEED => 1);
	my $line = <$out>;

	like($line, qr/^torture: seed 1, 3 servers/, 'a torture run begins');

	# a child that was just forked still has the command line of its postmaster
	my %locks = map { (split /\n/, slurp_file($_))[0] => 1 } glob("$directory/*/server*/postmaster.pid");
	my @postmasters = grep { $locks{$_} } servers($directory);
	is(scalar @postmasters, 3, 'the servers of the run are running');
	kill('STOP', $postmasters[0]);
	kill('TERM', $program);
	my @rest = <$out>;
	close($out);
	is($? >> 8, 130, 'SIGTERM ends the run') or diag(@rest);
	is(join(' ', servers($directory)), '', 'SIGTERM ends the servers of the run, also the frozen one');
	return;
}

# pids of postmasters with data in that directory
sub servers
{
	my ($directory) = @_;
	my @found;

	for my $file (glob('/proc/[0-9]*/cmdline'))
	{
		open(my $in, '<', $file) or next;
		push @found, $file =~ /(\d+)/ if (<$in> // '') =~ m{postgres\0-D\0\Q$directory\E/};
	}
	return @found;
}

# Its output, pid and directory.
sub start
{
	my (%environment) = @_;
	my $walk = delete $environment{walk} // [];
	my $directory = PostgreSQL::Test::Utils::tempdir_short();
	my $child;

	# the area that scripts/torture would make itself
	symlink($ENV{PGRAFT_SOURCE}, "$directory/source") or die "could not link: $!";
	$child = open(my $out, '-|') // die "could not fork: $!";
	if ($child == 0)
	{
		open(STDERR, '>&', \*STDOUT);
		$ENV{PGRAFT_AREA} = "$directory:$postgres:pg_config";
		$ENV{MINUTES} = 0.5;
		$ENV{AGED} = 0;
		@ENV{ keys %environment } = values %environment;
		PgraftNamespaces::run_again("$ENV{PGRAFT_SOURCE}/scripts/torture", @$walk);
	}
	return ($out, $child, $directory);
}
