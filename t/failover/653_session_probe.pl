# Copyright (c) 2026, pgraft contributors

# A server with few worker slots works, and health says if the probe of sessions gets none.  A probe
# that hangs is a failure, and one that is only slow is not.  Two members cannot fail over, so the
# short stall timeout moves nothing.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use POSIX qw(mkfifo);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => "autovacuum = off\n");

$cluster->form;
my $standby = $cluster->node(2);
$cluster->set_timers(stall => '2s');

# the worker of pg_prewarm takes the last slot
restart_with("max_worker_processes = 4\nshared_preload_libraries = 'pgraft, pg_prewarm'");
ok(await_finding('has no free slot'), 'health names a member that cannot probe its sessions');

restart_with("max_worker_processes = 3\nshared_preload_libraries = 'pgraft'");
is($cluster->query(2, 'SHOW max_worker_processes'), 4, 'pgraft adds a slot for the probe to those of its other workers');
ok(await_finding('has no free slot', 'ends'), 'the warning about the missing worker slot ends');

# the fitness probe can hang too, and then keeps its slot
restart_with('max_worker_processes = 5');

# each new session reads this file, which now becomes a pipe
my $cache = $standby->data_dir . '/base/' . $cluster->query(2, 'SELECT oid FROM pg_database WHERE datname = current_database()') . '/pg_internal.init';
my $bytes = slurp_file($cache);
my ($input, $output) = ("\\echo connected\n", '');
my $psql = IPC::Run::start([ 'psql', '-XAt', '-d', $cluster->connection(2) ], \$input, \$output);

$cluster->wait_until('a client is connected', sub { $psql->pump_nb; scalar($output =~ /connected/) });
mkfifo("$cache.pipe", oct(600)) or die "could not create a pipe: $!";
open(my $pipe, '+<', "$cache.pipe") or die "could not open the pipe: $!";    ## no critic (RequireBriefOpen)
rename("$cache.pipe", $cache) or die "could not rename the pipe: $!";
ok(await_finding('cannot start sessions'), 'health names a member whose new sessions hang');

my $offset = -s $standby->logfile;

$input = "SELECT 6 * 7;\n";
$cluster->wait_until('the client runs its first statement', sub { $psql->pump_nb; scalar($output =~ /42/) });
{
	my $fed_at = time;
	local $cluster->{meanwhile} = sub {
		return if time < $fed_at + 1;
		$fed_at = time;
		syswrite($pipe, substr($bytes, 0, 1, '')) or die "could not write to the pipe: $!";
	};

	ok(await_finding('cannot start sessions', 'ends'), 'a probe that reads a byte in each second is only slow');
}
unlike($standby->log_content($offset), qr/can start sessions again/, 'the first statement of an older session does not count as a new login');

unlink($cache) or die "could not remove the pipe: $!";
$psql->kill_kill(grace => 1);
close($pipe);
$cluster->eventually_logs(2, qr/can start sessions again/, 'the probe succeeds in the end', $offset);

# calm probes would be 24 s apart
$cluster->set_timers(stall => '48s');
$standby->append_conf('postgresql.conf', "session_preload_libraries = 'absent'");
$cluster->query(2, 'SELECT pg_reload_conf()');
my $last_login = time;
$cluster->wait_until('a login fails', sub { !($cluster->try_query(2, 'SELECT 1'))[0] });
$cluster->eventually_logs(2, qr/cannot start sessions\n.*absent/, 'the probe finds what a client has run into', $offset);
cmp_ok(time - $last_login, '<', 23, 'a failed login brings the next probe forward');
done_testing();

sub restart_with
{
	my ($lines) = @_;

	$standby->append_conf('postgresql.conf', $lines);
	$cluster->stop(2, 'fast');
	$cluster->start_node(2);
	$cluster->wait_stable(primary => 1);
	return;
}

# Waits until the primary's health says this of the standby, or no longer does.  Returns whether it came to that.
sub await_finding
{
	my ($text, $ends) = @_;
	my $question = "SELECT detail ~ 'node2[^.]* $text' FROM pgraft_health WHERE check_name = 'member progress'";

	return eval { $cluster->wait_until("health changes: $text", sub { ($cluster->ask(1, $question) // '') eq ($ends ? 'f' : 't') }) };
}
