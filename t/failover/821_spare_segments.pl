# Copyright (c) 2026, pgraft contributors

# A change of the primary hands the spare WAL segments to the new timeline, on the promoted server and on
# its standby, instead of removing each with a flush.  A file with WAL stays where it is.  The renamed
# files are used, and survive a crash.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(append);
use Test::More;

use constant SPARES => 60;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3,
	conf => "wal_keep_size = 512MB\nmin_wal_size = 256MB\nmax_wal_size = 1GB\nautovacuum = off\n");
$cluster->expect_failovers(crash => 'any');
$cluster->form;

my $old = $cluster->wait_stable;
my @standbys = grep { $_ != $old } $cluster->ids;
$cluster->query($old, "SELECT pg_switch_wal(); INSERT INTO writes VALUES ('before', 1)");
$cluster->wait_replayed;
my $lsn = $cluster->query($old, "SELECT pg_current_wal_lsn() - '0/0'");
my $size = $cluster->query($old, "SELECT setting FROM pg_settings WHERE name = 'wal_segment_size'");
my @names = split(/\n/, $cluster->query($old,
	"SELECT pg_walfile_name('0/0'::pg_lsn + $lsn + n * $size)" . ' FROM generate_series(1, ' . SPARES . ') n'));

# the first two have the page address of their position, like the beginning of a long record
my (%spare, %with_wal);
for my $id (@standbys)
{
	for my $n (0 .. $#names)
	{
		my $path = wal($id) . "/$names[$n]";

		unlink($path);
		append($path, $n < 2 ? pack('x8 Q', (int($lsn / $size) + 1 + $n) * $size) : '');
		truncate($path, $size) or die "could not extend \"$path\": $!";
		($n < 2 ? \%with_wal : \%spare)->{$id}{ (stat $path)[1] } = $names[$n];
	}
}

# a standby that has not followed yet shows what pgraft did before PostgreSQL removes anything
$cluster->pause_at($_, 'follow') for @standbys;
$cluster->kill_all($old);
my $new = $cluster->wait_primary(not => $old);
my ($other) = grep { $_ != $new } @standbys;
my $timeline = substr($cluster->query($new, 'SELECT pg_walfile_name(pg_current_wal_lsn())'), 0, 8);

is(count_handed_over($new), SPARES - 2, 'the promoted server has all spare segments, on its new timeline');
my %now = files($other);
is_deeply({ map { $_ => $now{$_} } keys %{ $with_wal{$other} } }, $with_wal{$other}, 'files that may have WAL keep their names');
$cluster->pause_at($_) for @standbys;
$cluster->wait_streaming($other);
$cluster->wait_replayed($other);
is(count_handed_over($other), SPARES - 2, 'the standby has all spare segments, on the new timeline');

$cluster->query($new, "SELECT pg_switch_wal(); INSERT INTO writes VALUES ('after $_', 1)") for 1 .. 5;
$cluster->wait_replayed($other);
$cluster->kill_all($_) for @standbys;
$cluster->start_node($_) for $cluster->ids;
$cluster->wait_stable(repair => 1);
is($cluster->query($_, 'SELECT count(*) FROM writes'), 6, "server $_ has the rows that were written into renamed segments") for $cluster->ids;
is(join(' ', grep { !/^[0-9A-F]{8}(?:[0-9A-F]{16}(?:\.partial|\.\w+\.backup)?|\.history)$|^(?:archive_status|summaries)$/ } values %{ { files($_) } }),
	'', "server $_ has no stray file in pg_wal") for @standbys;
done_testing();

sub wal { my ($id) = @_; return $cluster->node($id)->data_dir . '/pg_wal'; }

# Returns the names in pg_wal by their inode.
sub files
{
	my ($id) = @_;

	return map { (stat)[1] // 0 => s{.*/}{}r } glob(wal($id) . '/*');
}

sub count_handed_over
{
	my ($id) = @_;
	my %files = files($id);

	return scalar grep { ($files{$_} // '') =~ /^$timeline/ } keys %{ $spare{$id} };
}
