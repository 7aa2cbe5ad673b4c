# Copyright (c) 2026, pgraft contributors

# A standby dies while it receives the first segment of a new timeline.  Its part of the
# segment ends before the timeline begins.  PostgreSQL alone would refuse to start.  With
# pgraft the standby starts and follows.
# Takes 6 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 50);

# the copies may have ended with the last segment
my $old = $cluster->wait_primary;
$cluster->query($old, "SELECT pg_logical_emit_message(false, 'filler', repeat('x', 100000))");
$cluster->wait_writes($writer, 5);    # their commits take the filler to a standby
$cluster->kill_all($old);
my $primary = $cluster->wait_primary(not => $old);
my ($standby) = grep { $_ != $old && $_ != $primary } $cluster->ids;
$cluster->wait_streaming($standby);
$cluster->wait_writes($writer, 50);
my $node = $cluster->node($standby);
my $wal = $node->data_dir . '/pg_wal';
$node->stop('immediate');

my ($timeline) = sort { $b cmp $a } map { /(\w{8})\.history$/ } glob("$wal/*.history");
my ($high, $low) = (split /\n/, slurp_file("$wal/$timeline.history"))[-1] =~ m{^\d+\t([0-9A-F]+)/([0-9A-F]+)\t}
  or die "no fork in the history of timeline $timeline";
my $fork = hex($low) % (16 * 1024 * 1024);
my $segment = sprintf '%s/%s%08X%08X', $wal, $timeline, hex($high), hex($low) >> 24;
my $page = int($fork / 2 / 8192) * 8192;

cmp_ok($fork, '>', 2 * 8192, 'the timeline begins within a segment');
ok(-f $segment, 'the standby has the first segment of the timeline');
open(my $file, '+<', $segment) or die "could not open \"$segment\": $!";
binmode $file;
seek($file, $page, 0);
print $file "\0" x (16 * 1024 * 1024 - $page);
close($file) or die "could not write \"$segment\": $!";

# such a standby has confirmed nothing behind the fork
system_or_bail('sed', '-i', sprintf('s|lsn [0-9A-F/]*|lsn %08X/%08X|', hex($high), hex($low)),
	$node->data_dir . '.pgraft/position');

my $logged = -s $node->logfile;
$cluster->start_node($standby);
$cluster->wait_streaming($standby);
pass('the standby starts with an incomplete segment and follows');
like(slurp_file($node->logfile, $logged), qr/set WAL segment "pg_wal\/$timeline\w{16}" aside/, 'the log reports that the incomplete segment was set aside');
$cluster->start_node($old);
$cluster->check_same_rows('in the end', $writer->stop);
done_testing();
