# Copyright (c) 2026, pgraft contributors

# Health names inodes and quotas that run out.  A primary is replaced if its quota is full, even if
# that cannot be measured.  A client on a hung disk is disconnected whatever the number of its
# socket, and also under a seccomp filter.
# Runs alone: the stall timeout is 2 s.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCluster;
use PgraftEventually;
use PgraftSystem qw(append slurp);
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, timers => { stall => '2s' }, conf => "fsync = on\nwal_keep_size = 512MB\n");
my $limits = $cluster->tempdir;

$cluster->expect_failovers(no_space => 1, disk_hangs => 2, switchover => 'any');
prepare(1, 'base', PGRAFT_FAULT_IS_QUOTA => 1);
$cluster->form;
prepare(2, 'pg_wal', PGRAFT_OPEN_FILES => 200, PGRAFT_INODES => "$limits/inodes", PGRAFT_QUOTA => "$limits/quota");
prepare(3, 'pg_wal', PGRAFT_SECCOMP => 1);
for my $id (2, 3)
{
	$cluster->node($id)->stop('fast');
	$cluster->start_node($id);
	$cluster->wait_stable(primary => 1);
}
$cluster->query(1, 'CREATE TABLE t (n int)');

limit(inodes => 1000);
eventually(sub { finding('disk') }, 'critical|node2 has used 95 % of the inodes on the disk of its data directory.',
	'another member names inodes that run out');
limit(inodes => 0);
eventually(sub { finding('no_space') =~ /node2/ }, 1, 'a disk without inodes is full');
limit(inodes => 99_000);
SKIP:
{
	skip('quotas are not read under a seccomp filter', 1) if slurp('/proc/self/status') !~ /^Seccomp:\s*0/m;
	limit(quota => 100);
	eventually(sub { finding('disk') }, "critical|node2 has used 100 % of the user's quota of space on the disk of its data directory.",
		'another member names a quota that is used up');
	limit(quota => 1);
}
eventually(sub { finding('no_space') }, '', 'the disk has room again');

$cluster->disk(1, no_space => 2);
like(($cluster->try_query(1, 'INSERT INTO t SELECT generate_series(1, 1000)'))[2], qr/quota exceeded/, 'writes fail on a full quota');
my $primary = $cluster->wait_primary(not => 1);
is($cluster->query($primary, 'SELECT cause FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 'no_space',
	'a primary is replaced for a quota that only its writes show');
$cluster->disk(1, no_space => 0);

my %private = map { $_ => $cluster->query($_, q{SELECT substring(pg_read_file('/proc/self/status') FROM 'VmData:\s*(\d+)')}) } 2, 3;
cmp_ok($private{3} - $private{2}, '<', 4096, "a session's thread adds less than 4 MB of committed memory");

hang(2, 'a socket with a high number is closed');
hang(3, 'a socket is closed under a seccomp filter');
is(scalar(() = slurp($cluster->node(3)->logfile) =~ /refuses pidfd_getfd/g), 1, 'the log says once that the call is refused');
done_testing();

# Gives a server a disk for one of its directories, and the limits in the environment.
sub prepare
{
	my ($id, $directory, %environment) = @_;

	$cluster->make_disk($id, undef, abs_path($cluster->node($id)->data_dir) . "/$directory");
	$cluster->{environment}{$id}{LD_PRELOAD} .= ' ' . $cluster->built('preload/pgraft_limits.so');
	@{ $cluster->{environment}{$id} }{ keys %environment } = values %environment;
	return;
}

sub limit
{
	my ($name, $value) = @_;

	append("$limits/new", "$value\n");
	rename("$limits/new", "$limits/$name") or die "could not rename: $!";
	return;
}

# Returns the severity and the detail of a finding about member 2, as member 1 shows it.
sub finding
{
	my ($code) = @_;

	return $cluster->query(1, "SELECT status, detail FROM pgraft_health_findings() WHERE code = '$code' AND node_id = 2");
}

# Makes a member the primary, and lets its disk hang during a commit.
sub hang
{
	my ($id, $name) = @_;

	$cluster->wait_stable(repair => 1);
	$cluster->query($id, "SELECT pgraft_switchover($id)") if $cluster->wait_primary != $id;
	$cluster->wait_stable(primary => $id, repair => 1);
	my $stuck = $cluster->session($id);
	$cluster->disk($id, stall => 1);
	$stuck->say('INSERT INTO t VALUES (1)');
	$cluster->wait_primary(not => $id);
	ok($stuck->heard(qr/LOST/, 60), $name);
	$cluster->disk($id, stall => 0);
	$stuck->end;
	return;
}
