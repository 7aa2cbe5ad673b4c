# Copyright (c) 2026, pgraft contributors

# Proxies and poolers hold their clients while "pgraftctl upgrade" runs, and never for longer.  Partitioned
# tables have statistics afterwards, and --undo does not claim to undo a finished upgrade.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl qw(:DEFAULT upgrade_programs);
use PgraftEventually;
use PgraftProxy;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();
my ($old_bin, $new_bin) = upgrade_programs();
plan(skip_all => 'the tested programs are not in a directory of their own') if !$new_bin;
local $ENV{PATH} = "$old_bin:$ENV{PATH}:/usr/sbin";

set_up('hold');
$cluster->expect_failovers(crash => 'any', operator => 1);
$cluster->{wanted} = 1;
succeeds([ 'init', member_options(1), '--networks', '127.0.0.0/8' ], qr/Member 1/, 'init');
$cluster->query(1, PgraftProxy::ROLE . "; CREATE ROLE shop LOGIN PASSWORD 'one'; CREATE TABLE \"Orders\" (n int) PARTITION BY LIST (n);"
	  . ' CREATE TABLE rest PARTITION OF "Orders" DEFAULT; GRANT ALL ON "Orders" TO shop');
my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", options => [ '--pool-mode', 'transaction', '--timeout', 180 ]);
my @running = start_pooler();
END { local $? = 0; $_->kill_kill(grace => 1) for @running; }
is($proxy->ask('write', 'user=shop password=one', 'INSERT INTO "Orders" VALUES (1) RETURNING n'), 1, 'the proxy leads to the primary');

hold_ends_with_session();
upgrade();
is($cluster->query(1, "SELECT count(*) FROM pg_stats WHERE tablename = 'Orders'"), 1, 'a partitioned table has statistics after the upgrade');
done_testing();

sub start_pooler
{
	my $port = free_port();

	append_to_file("$directory/users", qq{"pgraft" ""\n});
	append_to_file("$directory/pooler.ini", "[databases]\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = $port\nunix_socket_dir =\n"
		  . "auth_type = trust\nauth_file = $directory/users\nadmin_users = pgraft\n");
	my $pooler = IPC::Run::start([ 'pgbouncer', "$directory/pooler.ini" ], '<', '/dev/null', '>&', "$directory/pooler.log");

	$cluster->query(1, $_)
	  for "ALTER SYSTEM SET pgraft.poolers = 'host=127.0.0.1 port=$port user=pgraft'", "ALTER SYSTEM SET pgraft.pooler_timeout = '10s'", 'SELECT pg_reload_conf()';
	$cluster->wait_until('the server reaches the pooler', sub { pooler_commands() eq 'RESUME' });
	return $pooler;
}

# Returns the commands that the pooler has received, without repetitions.
sub pooler_commands
{
	my $commands = join ' ', slurp_file("$directory/pooler.log") =~ /(PAUSE|RESUME) command issued/g;

	return $commands =~ s/\b(\w+)( \1\b)+/$1/gr;
}

# Starts psql, which reads its statements from $$input.
sub start_psql
{
	my ($connection, $input, $output) = @_;

	return IPC::Run::start([ 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-d', $connection ], '<', $input, '>&', $output, IPC::Run::timeout(300));
}

sub hold_ends_with_session
{
	my ($input, $output) = ("SELECT 'held', pgraft_hold_clients();\n", '');
	my $holder = start_psql($cluster->connection(1), \$input, \$output);

	$holder->pump until $output =~ /held/;
	is($cluster->query(1, 'SELECT state FROM pg_stat_pgraft_proxies'), 'paused', 'the hold returns when the proxy has paused');
	is(pooler_commands(), 'RESUME PAUSE', 'the hold returns when the pooler has paused');
	like(($cluster->try_query(1, 'SELECT pgraft_hold_clients()'))[2], qr/another session has already paused/, 'a second hold is refused');
	$holder->kill_kill;
	is($proxy->ask('write', 'user=shop password=one', 'SELECT 1'), 1, "the proxy's clients continue when the session ends");
	eventually(\&pooler_commands, 'RESUME PAUSE RESUME', 'the pooler resumes when the session ends');
	return;
}

# The open transaction keeps the call waiting.  Its session stays.
sub cancelled_hold
{
	my ($input, $output) = ("\\set ON_ERROR_STOP off\nSELECT pgraft_hold_clients();\n\\echo returned\n", '');
	my $holder = start_psql($cluster->connection(1), \$input, \$output);

	$holder->pump_nb while length $input;
	$cluster->wait_until('the pooler pauses', sub { pooler_commands() eq 'RESUME PAUSE RESUME PAUSE' });
	$cluster->wait_until('the proxy pauses', sub { $proxy->leads_to('primary') eq '' });
	$cluster->query(1, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query ~ '^SELECT pgraft_hold'");
	$holder->pump until $output =~ /returned/;
	eventually(\&pooler_commands, 'RESUME PAUSE RESUME PAUSE RESUME', 'a cancelled call holds no client');
	$cluster->wait_until('the proxy resumes', sub { $proxy->leads_to('primary') ne '' });
	$holder->finish;
	return;
}

# One transaction is open when the command wants to stop the server.  The next one begins at once.
sub upgrade
{
	my ($input, $output, $said) = ("BEGIN; INSERT INTO \"Orders\" VALUES (2) RETURNING 'begun';\n", '', '');
	my $client = start_psql($proxy->connection('write', 'user=shop password=one'), \$input, \$output);
	my $old = $data{1};

	$client->pump until $output =~ /begun/;
	cancelled_hold();
	my $command = IPC::Run::start([ 'pgraftctl', 'upgrade', '--yes', '--no-trial', '-D', $old, '--to', $new_bin, '--new-data', "$directory/new" ],
		'<', '/dev/null', '>&', \$said);

	$cluster->wait_until('the proxy pauses', sub { $proxy->leads_to('primary') eq '' }, 180);
	$input .= "COMMIT;\n\\echo committed\nINSERT INTO \"Orders\" VALUES (3);\n";
	$client->pump until $output =~ /committed|ERROR|FATAL/;
	ok($command->finish, 'the upgrade succeeds') or die $said;
	$data{1} = "$directory/new";
	ok($client->finish, 'the client of the proxy sees no error') or diag($output);
	is($cluster->query(1, 'SELECT sum(n) FROM "Orders"'), 6, 'both transactions of that client have committed');
	is($cluster->query(1, q{SELECT action FROM pgraft_changes WHERE claimed_command = 'pgraftctl upgrade' ORDER BY number}), "pause\nresume",
		'the steps of the upgrade are recorded');
	eventually(\&pooler_commands, 'RESUME' . ' PAUSE RESUME' x 3, 'the old server pauses the pooler, and the new one resumes it');
	refused([ 'upgrade', '--undo', '-D', $old ], 1, qr/is finished, and cannot be undone/, 'upgrade --undo after a finished upgrade');
	return;
}
