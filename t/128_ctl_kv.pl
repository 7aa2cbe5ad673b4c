# Copyright (c) 2026, pgraft contributors

# pgraftctl kv in shell scripts: exit codes, output that can be read back, and help.  A large store is
# listed with little memory.
# Takes 6 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftCtl qw(pgraftctl refused);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 1, conf => "pgraft.max_store_size = 64MB\n");
$cluster->start;
$cluster->form;
my @at = ('-h', $cluster->node(1)->host, '-p', $cluster->node(1)->port);

# what it prints, with exit code 0 and without errors
sub kv
{
	my (@command) = @_;
	my ($status, $out, $error) = pgraftctl('kv', @command);

	is("$status$error", '0', "kv @command succeeds");
	return $out;
}

is(kv('ls', @at), '', 'ls prints nothing for an empty store');
like(kv('put', @at, 'a', 'f'), qr/^\d+$/, 'put prints a revision');
is(kv('get', @at, 'a'), "f\n", 'get prints the value');
kv('put', @at, 'b', '');
is(kv('get', @at, 'b'), "\n", 'a value may be empty');
kv('put', @at, '--', 'c', '-5');
is(kv('get', @at, 'c'), "-5\n", 'a value may begin with a minus sign');
is(kv(@at, 'ls'), "a\nb\nc\n", 'options can stand before the subcommand');
is(kv(@at, 'ls', 'b'), "b\n", 'arguments can follow the subcommand after options');

my ($status, $out, $error) = pgraftctl('kv', 'get', @at, 'missing');
is($status, 4, 'get of a missing key has its own exit code');
is($out, '', 'get of a missing key prints no value');
like($error, qr/^pgraftctl: error: there is no key "missing"$/, 'get of a missing key prints an error');
kv('del', @at, 'c');
kv('del', @at, 'c');

my $file = PostgreSQL::Test::Utils::tempdir() . '/dump';
kv('dump', @at, $file);
my $dump = slurp_file($file);
kv('put', @at, 'd', 'x');
refused([ 'kv', 'dump', @at, $file ], 1, qr/File ".*dump" exists\.  Overwrite it\?.*Use --yes/s, 'dump to an existing file');
is(slurp_file($file), $dump, 'a refused dump does not change the file');
kv('dump', '--yes', @at, $file);
isnt(slurp_file($file), $dump, 'dump --yes replaces the file');

$cluster->query(1, "SELECT count(pgraft_kv_put('m/' || i, repeat('x', 100000))) FROM generate_series(1, 300) i");
list_with_little_memory();

# each hint names a command that exists
for my $command (qw(get put del ls dump restore))
{
	refused([ 'kv', $command, '--nonsense' ], 2, qr/Try "pgraftctl kv $command --help"/, "kv $command with a wrong option");
	refused([ 'kv', $command, 'a', 'b', 'c' ], 2, qr/wrong number of arguments.*Try "pgraftctl kv $command --help"/s, "kv $command with too many arguments");
	like(kv($command, '--help'), qr/^Usage:\n  pgraftctl kv $command \[OPTION\]\.\.\. \S.*\n\n[A-Z]/, "kv $command --help describes the command");
}
refused([ 'kv', 'nonsense' ], 2, qr/needs one of get, put.*Try "pgraftctl kv --help"/s, 'kv with an unknown subcommand');
($status, $out) = pgraftctl('--help');
for my $command (($out =~ /^Commands:\n(.*?)\n\n/ms)[0] =~ /^  ([a-z]+) /mg)
{
	($status, $out) = pgraftctl($command, '--help');
	like($out, qr/^Usage:\n  pgraftctl $command .*\n\n[A-Z]/, "$command --help describes the command");
}
done_testing();

sub list_with_little_memory
{
	my $said = $cluster->node(1)->safe_psql('postgres',
		"SET work_mem = '1MB'; SELECT sum(length(value)) FROM pgraft_kv WHERE key > 'm'; SELECT pg_read_file('/proc/self/status')");
	my %kb = $said =~ /^(\w+):\s+(\d+) kB$/mg;

	like($said, qr/\A30000000$/m, 'the view has all values of a large store');
	cmp_ok($kb{VmHWM} - $kb{RssShmem} - $kb{RssFile}, '<', 15000, 'a session does not copy the store into its own memory');
	return;
}
