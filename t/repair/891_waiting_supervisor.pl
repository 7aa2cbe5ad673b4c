# Copyright (c) 2026, pgraft contributors

# The memory of a supervisor stays flat while it awaits a source: for a running server that cannot stream, and
# for a repair that was interrupted.

use strict;
use warnings FATAL => 'all';

use IO::Select;
use IO::Socket::INET;
use PgraftCtl qw(:DEFAULT %run);
use PgraftRepairs qw(:DEFAULT :backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('waiting');
$cluster->expect_failovers(crash => 'any');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", PgraftRepairs::SETTINGS);
$cluster->query(1, 'SELECT pg_reload_conf()');
succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
$cluster->wait_stable(primary => 1, standbys => [2]);
outrun(1, 2);

# the only source that the supervisor knows closes each connection
my $source = IO::Socket::INET->new(Listen => 5, LocalAddr => '127.0.0.1') or die "could not listen: $!";
my @options = ('-D', $data{2}, '--from', 'host=127.0.0.1 sslmode=disable gssencmode=disable port=' . $source->sockport);

stays_flat('a server that cannot stream');
unlink("$data{2}.pgraft/rejoin");
append_to_file("$data{2}.pgraft/rejoin", "begun\n");
stays_flat('an interrupted repair');
done_testing();

sub stays_flat
{
	my ($name) = @_;

	# glibc's caches of freed blocks fragment the heap for thousands of rounds, which would look like a leak
	local $ENV{GLIBC_TUNABLES} = 'glibc.malloc.tcache_count=0:glibc.malloc.mxfast=0';
	supervise(2, @options);
	my $before = memory_after(300);
	my $growth = memory_after(1500) - $before;

  SKIP:
	{
		skip('ASan holds freed memory back', 1) if $ENV{SANITIZED_CTL};
		cmp_ok($growth, '<=', 16, "$name: the supervisor does not grow");
	}
	$cluster->stop_run(2, 'TERM');
	return;
}

# Returns the supervisor's own memory in kB after so many connections.  SIGCHLD shortens its waits.
sub memory_after
{
	my ($connections) = @_;
	my $deadline = time() + $PostgreSQL::Test::Utils::timeout_default;

	for (1 .. $connections)
	{
		until (IO::Select->new($source)->can_read(0.002))
		{
			die 'the supervisor does not search for a source' if !kill('CHLD', $run{2}) || time() > $deadline;
		}
		close($source->accept);
	}
	return (slurp_file("/proc/$run{2}/smaps_rollup") =~ /^Anonymous:\s+(\d+)/m)[0];
}
