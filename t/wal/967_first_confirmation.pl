# Copyright (c) 2026, pgraft contributors

# A standby records its position before it confirms the first commit of a stream.  A FIFO in place of the
# position file holds the walreceiver at that write.

use strict;
use warnings FATAL => 'all';

use PgraftLostWal;
use PgraftSystem qw(run slurp);
use POSIX qw(mkfifo);
use Test::More;

plan skip_all => 'the kernel does not show where a process waits' if `cat /proc/[0-9]*/wchan 2>/dev/null` !~ /[a-z]/;

my $cluster = PgraftLostWal->new(ha => 1, nodes => 3);
$cluster->form;
my ($primary, @standbys) = $cluster->roles;

$cluster->let_primary_lead;
confirm_first_commit($standbys[0], 'streamed');
confirm_first_commit($standbys[1], 'replayed');
done_testing();

# A replayed commit is in the standby's pg_wal before its walreceiver starts.
sub confirm_first_commit
{
	my ($id, $kind) = @_;

	$cluster->wait_stable(primary => $primary);
	my $directory = $cluster->node($id)->data_dir;
	my $file = "$directory.pgraft/position";
	my ($receiver, $startup, $executor) = map { $cluster->worker_pid($id, $_) } 'walreceiver', 'startup', 'pgraft ha';

	$cluster->suspend($id, $startup, $executor);
	kill('TERM', $receiver);
	$cluster->wait_until('the walreceiver has exited', sub { !kill(0, $receiver) });
	mkfifo("$file.fifo", oct(600)) or die "could not create a FIFO: $!";
	rename("$file.fifo", $file) or die "could not replace $file: $!";
	$cluster->query($primary, "INSERT INTO writes VALUES ('$kind', 1)");
	my $segment = 'pg_wal/' . $cluster->query($primary, 'SELECT pg_walfile_name(pg_current_wal_lsn())');

	run('cp', $cluster->node($primary)->data_dir . "/$segment", "$directory/$segment") if $kind eq 'replayed';
	kill('CONT', $startup);
	$cluster->wait_until('the next walreceiver opens the FIFO', sub {
		$receiver = $cluster->ask($id, 'SELECT pid FROM pg_stat_wal_receiver');
		return $receiver && slurp("/proc/$receiver/wchan") =~ /wait_for_partner|fifo_open|pipe_wait/;
	});
	my $end = $cluster->query($id, 'SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())');
	my $confirms = "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$id' AND flush_lsn >= '$end'";

	is($cluster->query($primary, $confirms), 0, "a $kind commit is not confirmed while the write is blocked");
	open(my $reader, '+<', $file) or die "could not open $file: $!";
	unlink($file) or die "could not remove $file: $!";

	# a write to a FIFO fails, and "pgraft ha" repeats it
	$cluster->thaw($id);
	$cluster->eventually_is($primary, $confirms, 1, "a $kind commit is confirmed when the position is written");
	close($reader);
	return;
}
