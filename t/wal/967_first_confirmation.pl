# Copyright (c) 2026, pgraft contributors

# A standby records its position before it confirms the first commit of a stream.  A FIFO in place of the
# position file holds the walreceiver at that write.

use strict;
use warnings FATAL => 'all';

use PgraftLostWal;
use PgraftSystem qw(slurp);
use POSIX qw(mkfifo);
use Test::More;

my $cluster = PgraftLostWal->new(ha => 1, nodes => 3);
$cluster->form;
my ($primary, $standby) = $cluster->roles;
my $file = $cluster->node($standby)->data_dir . '.pgraft/position';
my $receiver = $cluster->worker_pid($standby, 'walreceiver');
my $executor = $cluster->worker_pid($standby, 'pgraft ha');

$cluster->let_primary_lead;
kill('STOP', $executor);
mkfifo("$file.fifo", oct(600)) or die "could not create a FIFO: $!";
rename("$file.fifo", $file) or die "could not replace $file: $!";
kill('TERM', $receiver);
$cluster->wait_until('the walreceiver has exited', sub { !kill(0, $receiver) });
$cluster->query($primary, q{INSERT INTO writes VALUES ('first', 1)});
$cluster->wait_until('the next walreceiver opens the FIFO', sub {
	$receiver = $cluster->ask($standby, 'SELECT pid FROM pg_stat_wal_receiver');
	return $receiver && slurp("/proc/$receiver/wchan") =~ /wait_for_partner|fifo_open|pipe_wait/;
});
my $flushed = $cluster->query($standby, 'SELECT pg_last_wal_receive_lsn()');
my $confirms = "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$standby' AND flush_lsn >= '$flushed'";

is($cluster->query($primary, $confirms), 0, 'the standby has not confirmed what it could not record');
open(my $reader, '+<', $file) or die "could not open $file: $!";
unlink($file) or die "could not remove $file: $!";
$cluster->eventually_is($primary, $confirms, 1, 'it confirms when the write has returned');
close($reader);
kill('CONT', $executor);
done_testing();
