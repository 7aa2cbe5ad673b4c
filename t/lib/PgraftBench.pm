# PgraftBench.pm
#
# What the benchmarks share: where they run, the machine's description, and
# minimum, median and maximum in one form.
#
# PGRAFT_TMPDIR chooses the disk (the default /tmp may be no disk at all).  KEEP=1 keeps the logs.

package PgraftBench;

use strict;
use warnings FATAL => 'all';

use PgraftArea;
use PgraftCluster;
use PgraftSystem ();
use POSIX ();

our $build = $ENV{BUILD} || 'build';

# Runs $work($area) as the unprivileged user and exits with its status.  With the
# option "network", the name of the program, it does so inside a network of its own
# (PgraftNamespaces) if that is possible here; then $work gets it as $area->{network}.
# The option "bring" lists further directories of the source tree that it needs.
# The option "before" is called with the area before the privileges are dropped.
sub main
{
	my ($work, %options) = @_;
	my $area = PgraftArea->inherited;
	my ($refusal, $passed);

	$| = 1;
	if ($area)
	{
		$area->{network} = PgraftNamespaces->new;
		$work->($area);
		exit(0);
	}
	$area = PgraftArea->new(kind => 'bench');
	print_machine($area);
	$options{before}->($area) if $options{before};
	$area->stage;
	$area->bring('scripts', 't/lib', "$build/bench", "$build/preload", $options{network} // (), @{ $options{bring} || [] });
	if ($options{network} && !($refusal = $area->network_refusal))
	{
		$passed = $area->run_in_network($options{network});
	}
	else
	{
		print "no network of its own: $refusal\n" if $refusal;
		$passed = $area->run_unprivileged(sub { $work->($area); return 0; });
	}
	$area->remove if $passed && !$ENV{KEEP};
	print "logs are in $area->{directory}\n" if !$passed || $ENV{KEEP};
	exit($passed ? 0 : 1);
}

# Stages a release in the area's directory "release", and returns its commit.  See bench/release for the variables.
sub stage_release
{
	my ($area) = @_;
	my $version = $ENV{RELEASE} ? quotemeta($ENV{RELEASE}) : '\S+';
	my ($commit) = reverse map { /^([0-9a-f]{40})\s+$version\s/ } lines("$PgraftArea::source/test/releases/list");

	die "test/releases/list has no release \"$ENV{RELEASE}\"\n" if !$commit;
	$area->stage(name => 'release', $ENV{PGRAFT_OLDER} ? (destdir => "$ENV{PGRAFT_OLDER}/" . substr($commit, 0, 7)) : (source => unpack_release($commit)));
	print "the release is $commit\n\n";
	return $commit;
}

# Returns an area whose servers run the programs of stage_release().
sub release_area
{
	my ($area) = @_;

	return bless { %$area, bindir => "$area->{directory}/release" . $area->config('bindir') }, ref $area;
}

# Returns a directory with the sources of that commit.
sub unpack_release
{
	my ($commit) = @_;
	my $tree = "$PgraftArea::source/$build/release-$commit";

	PgraftSystem::run('sh', '-ec', 'mkdir -p "$1"; git -C "$2" archive "$3" | tar -x -C "$1"', 'sh', $tree, $PgraftArea::source, $commit)
	  if !-e "$tree/Makefile";
	return $tree;
}

sub program
{
	my ($area, $name) = @_;
	my $program = "$area->{directory}/source/$build/bench/$name";

	die "$build/bench/$name is not there: run \"make bench-programs\" first\n" if !-x $program;
	return $program;
}

# Returns a running cluster.  The options are those of PgraftCluster.
sub lab
{
	my ($area, %options) = @_;
	my $lab = PgraftCluster->new(area => $area, %options);

	$lab->start if !$options{ctl};
	$lab->form;
	return $lab;
}

# Returns three servers without pgraft, whose commits wait for one standby.
sub plain_lab
{
	my ($area, $settings) = @_;
	my $lab = PgraftCluster->new(area => $area, name => 'plain', plain => 1);

	$lab->start_plain($settings);
	$lab->start_plain_standby($_, '', '-C', '-S', "node$_") for 2, 3;
	$lab->make_synchronous('ANY 1 (node2, node3)', 2);
	return $lab;
}

# Dies unless each server has each row that a writer's record calls acknowledged.
sub check_rows
{
	my ($lab, @record) = @_;
	my @acknowledged = map { $_->{name} } PgraftCluster::acknowledged(@record);

	$lab->wait_replayed;
	for my $id ($lab->ids)
	{
		my %found = map { $_ => 1 } split /\n/, $lab->query($id, 'SELECT name FROM writes');
		my $lost = grep { !$found{$_} } @acknowledged;

		die "server $id lacks $lost acknowledged rows\n" if $lost;
	}
	print 'all servers have the ' . @acknowledged . " acknowledged rows\n";
	return;
}

sub print_machine
{
	my ($area) = @_;
	my $cpu = (map { /^model name\s*:\s*(.*)/ ? $1 : () } lines('/proc/cpuinfo'))[0] || 'unknown processor';
	my $cores = grep { /^processor\s*:/ } lines('/proc/cpuinfo');
	my ($file_system) = (split /\n/, `df -T '$area->{directory}' 2>/dev/null`)[1] // '';
	my @df = split ' ', $file_system;

	printf "%s, %d x %s, %s on %s, %s\n\n", POSIX::strftime('%Y-%m-%d', gmtime), $cores, $cpu,
	  $df[1] // 'unknown file system', $df[0] // 'unknown disk', $area->config('version');
	warn "this directory is no disk; set PGRAFT_TMPDIR\n" if ($df[1] // '') eq 'tmpfs';
	return;
}

sub lines
{
	my ($file) = @_;

	open(my $in, '<', $file) or return ();
	return <$in>;
}

sub sorted { return sort { $a <=> $b } @_; }
sub minimum { return (sorted(@_))[0]; }
sub maximum { return (sorted(@_))[-1]; }
sub median { my @values = sorted(@_); return ($values[ $#values / 2 ] + $values[ @values / 2 ]) / 2; }
sub percentile { my ($p, @values) = @_; @values = sorted(@values); return $values[ POSIX::ceil(@values * $p / 100) - 1 ]; }

# Prints the named figures of a trial that has just ended, so that an interrupted run has results.  Returns its hash.
sub trial
{
	my ($title, $figures, @names) = @_;

	print "trial: $title:", (map { " $_=" . sprintf('%.6g', $figures->{$_}) } @names), "\n";
	return $figures;
}

# "  name   min   median   p90   max unit"
sub spread
{
	my ($name, $format, $unit, @values) = @_;

	if (!@values)
	{
		printf "  %-44s nothing measured\n", $name;
		return;
	}
	printf "  %-44s min $format  median $format  p90 $format  max $format %s\n", $name,
	  minimum(@values), median(@values), percentile(90, @values), maximum(@values), $unit;
	return;
}

# "name=value name=value" of our C programs
sub parse
{
	my ($line) = @_;
	return map { split /=/, $_, 2 } grep { /=/ } split ' ', $line // '';
}

1;
