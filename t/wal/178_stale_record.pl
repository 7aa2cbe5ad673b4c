# Copyright (c) 2026, pgraft contributors

# An intact record from an earlier use of the file lies right behind the end of a standby's WAL.
# PostgreSQL does not replay it, so the standby must not report it.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

use constant {
	SEGMENT => 16 * 1024 * 1024,
	PAGE => 8192,
};

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my @standbys = grep { $_ != $old } $cluster->ids;

$cluster->query($old, 'CREATE TABLE t (n int)');
my $start = $cluster->query($old, 'SELECT pg_current_wal_insert_lsn()');
$cluster->query($old, "INSERT INTO t VALUES ($_)") for 1 .. 3;
my $end = $cluster->query($old, 'SELECT pg_current_wal_flush_lsn()');
$cluster->eventually_is($_, "SELECT pg_last_wal_replay_lsn() >= '$end'", 't', "standby $_ has the rows") for @standbys;
my $timeline = $cluster->query($old, 'SELECT timeline FROM pg_stat_pgraft_ha');
$cluster->kill_all($_) for @standbys, $old;

repeat_first_record($_) for @standbys;
$cluster->start_node($_) for @standbys;
my $primary = $cluster->wait_primary(not => $old);
is($cluster->query($primary, 'SELECT count(*) FROM t'), 3, 'a standby is promoted with all rows');
unlike(slurp_file($cluster->node($_)->logfile), qr/older than the WAL that it has confirmed/, "standby $_ misses no WAL") for @standbys;
done_testing();

sub repeat_first_record
{
	my ($id) = @_;
	my $wal = $cluster->node($id)->data_dir . '/pg_wal';
	my ($dump) = run_command([ 'pg_waldump', '-p', $wal, '-t', $timeline, '-s', $start ]);
	my @records = map { m{/\s*(\d+), tx:.*? lsn: 0/(\w+),} ? { length => $1, lsn => hex($2) } : () } split /\n/, $dump;
	my ($first) = grep { $_->{lsn} % PAGE + $_->{length} <= PAGE } @records;
	my $behind = ($records[-1]{lsn} + $records[-1]{length} + 7) & ~7;
	my $segment = sprintf '%s/%08X%016X', $wal, $timeline, $first->{lsn} / SEGMENT;

	# a page header within the last record
	$behind += 24 if $records[-1]{lsn} % PAGE + $records[-1]{length} > PAGE;
	open(my $file, '+<:raw', $segment) or die "could not open \"$segment\": $!";
	seek($file, $first->{lsn} % SEGMENT, 0);
	read($file, my $record, $first->{length});
	seek($file, $behind % SEGMENT, 0);
	print $file $record;
	close($file) or die "could not write \"$segment\": $!";
	return;
}
