# Copyright (c) 2026, pgraft contributors

# A backend that is blocked or frozen still answers keepalives.  pgraftctl gives up 30 s after its
# timeout, and says that the outcome is unknown.
# Takes 33 s.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use Test::More;

set_up('deadline');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
my $holder = IPC::Run::start([ 'psql', '-Xq', '-d', $cluster->connection(1), '-c', 'LOCK pg_settings; SELECT pg_sleep(600)' ],
	'&>', \my $ignored);
my $pid = $cluster->wait_until('a session holds the lock',
	sub { $cluster->ask(1, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'") });

refused([ 'config', 'set', '--timeout', 1, '-h', $sockets, '-p', $port{1}, 'work_mem=9MB' ], 3,
	qr/did not answer.*outcome of the command is unknown/s, 'config set behind a lock');
$cluster->query(1, "SELECT pg_terminate_backend($pid)");
$holder->finish;
done_testing();
