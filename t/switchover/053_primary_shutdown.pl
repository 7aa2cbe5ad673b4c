# Copyright (c) 2026, pgraft contributors

# An orderly shutdown of the primary.  The server sends its last WAL, with the checkpoint,
# after its workers have ended, and the others wait for it.  So a server that is only
# restarted follows the next primary without a rewind.  The cluster does not wait for a
# checkpoint that takes long.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# half of the time is what members wait for the last WAL
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, timers => { election => '8s' });
$cluster->expect_failovers(crash => 4);
$cluster->form;
my $writer = $cluster->start_sql_writer('shutdown');

for my $round (1 .. 3)
{
	my $old = $cluster->wait_stable;
	my $session = $cluster->session($old);

	$cluster->wait_writes($writer, 20);
	$session->say("BEGIN; INSERT INTO writes VALUES ('open', $round); SELECT 'inserted'");
	ok($session->heard(qr/inserted/, 30), "round $round: a transaction is open");
	$cluster->node($old)->stop('fast');
	isnt($cluster->wait_primary(not => $old), $old, 'after a fast shutdown another server is primary');
	$cluster->wait_writes($writer, 20);
	$cluster->start_node($old);
	is($cluster->follows_or_rewound($old), 'standby', 'the old primary follows the new one without a rewind');
	$session->end;
}

# ----------------------------------------------------------------
# a checkpoint that does not end
# ----------------------------------------------------------------

my $old = $cluster->wait_primary;
my $checkpointer = $cluster->query($old, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");

# in the middle of a checkpoint it would be stopped with locks that others need
$cluster->wait_stable(primary => $old);
kill('STOP', $checkpointer) == 1 or die 'could not stop the checkpointer';
kill('INT', $cluster->node($old)->{_pid});
my $new = $cluster->wait_primary(not => $old, seconds => 60);
isnt($new, $old, 'another server is primary while the old one is still at its checkpoint');
ok(kill(0, $checkpointer), 'the checkpoint of the old primary has not ended');
$cluster->wait_writes($writer, 20);
$cluster->kill_all($old);
$cluster->start_node($old);

# ----------------------------------------------------------------
# between a crash and the beginning of recovery
# ----------------------------------------------------------------

# a demotion is such a start, too
$cluster->wait_stable(repair => 1);
my ($standby) = grep { $_ != $cluster->wait_primary } $cluster->ids;
my $node = $cluster->node($standby);
my $data = abs_path($node->data_dir);
$node->stop('fast');
$node->append_conf('postgresql.conf', "fsync = on\n");
$cluster->make_disk($standby, undef, "$data/global");
$cluster->start_node($standby);
stops_before_redo('');

# this startup process exits when it looks for a history file
$node->append_conf('postgresql.conf', "restore_command = 'false'\nrecovery_init_sync_method = fsync\n");
$node->reload;
stops_before_redo(', and would begin with the archive');
$cluster->check_same_rows('in the end', $writer->stop);
is($cluster->query($cluster->wait_primary, "SELECT count(*) FROM writes WHERE name = 'open'"), 0, 'a transaction that was open at the shutdown is not committed');
done_testing();

sub stops_before_redo
{
	my ($name) = @_;
	my $receiver = $cluster->walreceiver($standby);
	my $offset = -s $node->logfile;

	$cluster->disk($standby, stall => 1);
	kill('KILL', $receiver) == 1 or die 'could not kill the walreceiver';
	$cluster->wait_until('the next recovery waits for its disk',
		sub { slurp_file($node->logfile, $offset) =~ /terminated; reinitializing(?!.*redo starts)/s && $cluster->disk_count($standby, 'waiting') > 0 });
	kill('INT', $node->{_pid}) == 1 or die 'could not ask for a shutdown';
	$cluster->wait_until('the server stops', sub { slurp_file("$data/postmaster.pid") =~ /^stopping/m });
	$cluster->disk($standby, stall => 0);
	$cluster->wait_ok("a server stops although its recovery has not begun$name", sub { !-e "$data/postmaster.pid" });
	$node->{_pid} = undef;
	$cluster->start_node($standby);
	return;
}
