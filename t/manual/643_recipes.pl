# Copyright (c) 2026, pgraft contributors

# The functions in docs/connect/recipes.md work as printed, with psycopg and the role pgraft_writer.  Writers
# go through PgBouncer in transaction mode if it is installed.  The reader waits on a standby, and
# does not hold up replay.  Leases and locks survive a switchover.  A client that is stopped, cut off or killed
# blocks no other one.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $python = -x '/usr/bin/python3' ? '/usr/bin/python3' : 'python3';
my ($input, $output, $noise) = ('', '', '');
plan(skip_all => 'psycopg 3 is not installed') if !eval { IPC::Run::run([ $python, '-c', 'import psycopg' ], '>&', \$noise) };

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "max_standby_streaming_delay = -1\npgraft.request_timeout = 60s\n");
$cluster->expect_failovers(switchover => 1);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby) = grep { $_ != $primary } 1 .. 3;
$cluster->query($primary, 'CREATE ROLE app LOGIN IN ROLE pgraft_writer; CREATE ROLE other LOGIN IN ROLE pgraft_writer;
	GRANT CREATE ON SCHEMA public TO app;
	GRANT EXECUTE ON FUNCTION pgraft_kv_raise_revision TO app; CREATE TABLE dead AS SELECT 1');
$cluster->wait_replayed;

my ($pooler, $writers) = start_pooler();
my $program = IPC::Run::start(
	[ $python, $cluster->source('t/manual/programs/recipes.py'), $cluster->source('docs/connect/recipes.md'), $writers, connection($standby),
		connection($primary) . ' user=other' ],
	'<', \$input, '>&', \$output);

is(said('one leader'), '[true, false, true]', 'one instance leads, again and again');
is(said('registered'), '["10.0.0.2", "10.0.0.1"]', 'services are listed');
is(said('paused leader'), '[false, "b"]', 'a dead service goes, another leader takes over, and the fence stops the former one');
is(said('failing movers'), '{"cut_off": [true, false, "1"], "killed": [true, null, "1"], "stopped": [true, false, "1"]}',
	'a client that fails between its read and its write blocks nobody, and moves nothing twice');
is(said('failing followers'), '{"cut_off": true, "killed": null, "stopped": true}', 'a reader that comes back has missed nothing');
is(said("leader $_"), '[false, [["second"]]]', "$_: a leader that fails in its transaction is replaced, and its work is undone")
  for qw(stopped cut_off killed in_statement other_role);
is(said('failing services'), '{"cut_off": [true, ["address"]], "killed": [null, []], "stopped": [true, ["address"]]}',
	'a failed service expires, and registers again if it comes back');
is(said('late release'), '[true, false, true, false, true]', 'a late release ends no later lock');
is(said('moved table'), '["error", "error", true]', 'a table with the numbers of another cluster is an error, until the revision is raised');
is(said('quota'), '[25, [["0"], ["25"]]]', 'concurrent clients move exactly what there is');
is(said('flags'), '[{"flag/a": "on"}, {"flag/a": "on", "flag/b": "off"}, {"flag/b": "off"}, {}, {}]', 'the reader sees each state of the flags');

$cluster->eventually_is($standby, q{SELECT backend_xmin IS NULL FROM pg_stat_activity WHERE query LIKE 'CALL pgraft_kv_watch%' AND wait_event_type = 'Extension'},
	't', 'it waits on a standby without a snapshot');
$cluster->query($primary, 'DELETE FROM dead; VACUUM dead; CREATE TABLE replayed ()');
$cluster->wait_replayed;
$cluster->query($primary, q{SELECT pgraft_kv_put('flag/c', 'late')});
is(said('woken'), '{"flag/c": "late"}', 'replay goes on meanwhile, and a change wakes it');

$pooler->kill_kill if $pooler;
$cluster->wait_stable;
my $waiter = $cluster->session($primary);
$waiter->say(q{CALL pgraft_kv_wait('quiet/', NULL, '1 hour')});
$cluster->wait_until('a session waits on the primary',
	sub { $waiter->pump; $cluster->ask($primary, "SELECT 1 FROM pg_stat_activity WHERE pid = $waiter->{pid} AND state = 'active' AND wait_event_type = 'Extension'") });
$cluster->pause_at($primary, 'drain');
my $switchover = $cluster->session($standby);
$switchover->say("SELECT pgraft_switchover($standby)");
ok($waiter->heard(qr/^\d+\|f$/m), 'a switchover ends a wait on the primary without an error') or diag($waiter->{out});
$cluster->pause_at($primary);
$switchover->heard(qr/\n/);
$_->end for $waiter, $switchover;
$cluster->wait_stable(primary => $standby);
$input = "\n";
is(said('after the switchover'), '[true, false, true]', 'the lease and the lock have survived a switchover');
$program->finish;
done_testing();

sub connection { my ($id) = @_; return $cluster->node($id)->connstr('postgres') . ' user=app'; }

sub said
{
	my ($name) = @_;

	$cluster->wait_until("the program says \"$name\"", sub { $program->pump_nb; $output =~ /^(\Q$name\E|\w+Error): .*\n/m || !$program->pumpable });
	return $output =~ /^\Q$name\E: (.*)$/m ? $1 : $output;
}

sub start_pooler
{
	my ($path) = grep { -x } map { "$_/pgbouncer" } split(/:/, $ENV{PATH}), '/usr/sbin';
	my ($directory, $port, $node) = ($cluster->tempdir, free_port(), $cluster->node($primary));

	return (undef, connection($primary)) if !$path;
	append_to_file("$directory/ini", sprintf(<<'INI', $node->host, $node->port, $port));
[databases]
postgres = host=%s port=%d user=app
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = transaction
server_round_robin = 1
INI
	my $run = IPC::Run::start([ $path, "$directory/ini" ], '<', \undef, '>&', "$directory/log");
	my $target = "host=127.0.0.1 port=$port dbname=postgres user=app";
	$cluster->wait_until('PgBouncer answers', sub { IPC::Run::run([ 'pg_isready', '-qd', $target ]) });
	return ($run, $target);
}

END { local $? = $?; $_ && $_->kill_kill(grace => 1) for $pooler, $program; }
