# Copyright (c) 2026, pgraft contributors

# The programs in docs/connect/recipes.md run as printed, through a failover.  They reconnect, keep their leases
# for longer than the ttl, and repeat no write.  t/manual/643 tests their functions against failing clients.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftSystem qw(append slurp spawn);
use POSIX ();
use Test::More;

my $python = -x '/usr/bin/python3' ? '/usr/bin/python3' : 'python3';
plan(skip_all => 'psycopg 3 is not installed') if !eval { IPC::Run::run([ $python, '-c', 'import psycopg' ], '>&', \my $noise) };

my $cluster = PgraftCluster->new(ha => 1, small => 1);
$cluster->expect_failovers(crash => 1);
$cluster->form;

my $directory = $cluster->tempdir;
my $page = slurp($cluster->source('docs/connect/recipes.md'));
my %files = $page =~ /^```python title="(.*?)"\n(.*?)^```/msg;
my @nodes = map { $cluster->node($_) } 1 .. 3;
my $members = sprintf 'host=%s port=%s dbname=postgres user=app target_session_attrs=read-write',
  join(',', map { $_->host } @nodes), join(',', map { $_->port } @nodes);
my %running;

append("$directory/$_", $files{$_}) for keys %files;
$cluster->query(1, 'CREATE ROLE app LOGIN IN ROLE pgraft_writer;' . ($page =~ /^```sql.*?\n(.*?)^```/ms)[0] . 'GRANT ALL ON job TO app');
$cluster->query(1, "SELECT pgraft_kv_put('quota/a', '10'), pgraft_kv_put('flag/a', 'on')");

start(first => 'leader.py');
prints(first => qr/^leader$/m);
start(second => 'leader.py');
start(service => qw(service.py web one 10.0.0.1));
start(flags => qw(flags.py flag/));
prints(@$_) for [ second => qr/^standing by$/m ], [ service => qr/^lease/m ], [ flags => qr/"flag\/a": "on"/ ];
my $leases = $cluster->query(1, 'SELECT lease FROM pgraft_leases ORDER BY 1');

# the primary dies after this write, and before its answer
$cluster->query(1, <<'SQL');
CREATE SCHEMA app AUTHORIZATION app;
CREATE FUNCTION app.pgraft_kv_write(changes jsonb, OUT failed_key text) LANGUAGE sql
	AS 'SELECT failed_key FROM public.pgraft_kv_write(changes), LATERAL pg_sleep(3600 + 0 * revision)';
SQL
start(quota => qw(quota.py quota/a quota/b 3));
$cluster->eventually_is(2, "SELECT pgraft_kv_get('quota/b')", 3, 'the quota is moved before the failover');
$cluster->kill_all(1);
my $primary = $cluster->wait_primary;
my $failover = $cluster->query($primary, 'SELECT now()');

is(finish('quota'), 0, 'a move whose answer was lost succeeds');
is($cluster->query($primary, "SELECT string_agg(key || '=' || value, ' ') FROM pgraft_kv_list('quota/')"), 'quota/a=7 quota/b=3',
	'it has happened once, and leaves no receipt');
$cluster->query($primary, "SELECT pgraft_kv_put('flag/b', 'off')");
ok(prints(flags => qr/^\{"flag\/a": "on", "flag\/b": "off"\}$/m), 'the reader of the flags continues');
$cluster->eventually_is($primary, "SELECT last_run > '$failover'::timestamptz + '15s' FROM job", 't', 'the leader still works after a whole ttl');
is($cluster->query($primary, 'SELECT lease FROM pgraft_leases ORDER BY 1'), $leases, 'the lock and the service have kept their leases');
unlike(slurp("$directory/second.log"), qr/^leader$/m, 'the other instance has never led');

kill('TERM', $running{first});
is(finish('first'), 0, 'SIGTERM ends the leader');
isnt($cluster->query($primary, 'SELECT lease FROM pgraft_leases ORDER BY 1'), $leases, 'it has released its lock');
ok(prints(second => qr/^leader$/m), 'the other instance takes over');
done_testing();

sub start
{
	my ($name, $program, @arguments) = @_;

	$running{$name} = spawn("$directory/$name.log", $python, "$directory/$program", $members, @arguments);
	return;
}

sub prints
{
	my ($name, $pattern) = @_;

	return $cluster->wait_until(sub { "$name prints $pattern: " . slurp("$directory/$name.log") }, sub { scalar(slurp("$directory/$name.log") =~ $pattern) });
}

# Returns the wait status of a program.
sub finish
{
	my ($name) = @_;
	my $status;

	$cluster->wait_until("$name ends", sub { waitpid($running{$name}, POSIX::WNOHANG()) > 0 && defined($status = $?) });
	delete $running{$name};
	return $status;
}

END { kill('KILL', values %running); }
