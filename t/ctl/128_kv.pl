# Copyright (c) 2026, pgraft contributors

# pgraftctl kv in shell scripts: exit codes, output that can be read back, and help.  A large store is
# listed with little memory, and dumped at one revision while a client writes.
# A restore applies a whole file or nothing, through a database of any encoding.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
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
command_fails_like([ 'sh', '-c', 'exec pgraftctl kv get "$@" a >/dev/full', '-', @at ], qr/could not write to standard output/,
	'get fails if the disk of its output is full');
command_ok([ 'sh', '-c', 'exec pgraftctl kv put "$@" a f >/dev/full', '-', @at ], 'put has stored its value although its output failed');
kv('put', @at, 'b', '');
is(kv('get', @at, 'b'), "\n", 'a value may be empty');
kv('put', @at, '--', 'c', '-p');
kv('put', 'c', '-5', @at);
is(kv('get', @at, 'c'), "-5\n", 'a value may begin with a minus sign');
is(kv(@at, 'ls'), "a\nb\nc\n", 'options can stand before the subcommand');
is(kv(@at, 'ls', 'b'), "b\n", 'arguments can follow the subcommand after options');

my ($status, $out, $error) = pgraftctl('kv', 'get', @at, 'missing');
is($status, 4, 'get of a missing key has its own exit code');
is($out, '', 'get of a missing key prints no value');
like($error, qr/^pgraftctl: error: there is no key "missing"$/, 'get of a missing key prints an error');
kv('del', @at, 'c');
kv('del', @at, 'c');

standard_readers();
like_etcdctl();

my $file = PostgreSQL::Test::Utils::tempdir() . '/dump';
kv('dump', @at, $file);
my $dump = slurp_file($file);
kv('put', @at, 'd', 'x');
refused([ 'kv', 'dump', @at, $file ], 1, qr/File ".*dump" exists\.  Overwrite it\?.*Use --yes/s, 'dump to an existing file');
is(slurp_file($file), $dump, 'a refused dump does not change the file');
kv('dump', '--yes', @at, $file);
isnt(slurp_file($file), $dump, 'dump --yes replaces the file');

restore_all_or_nothing();
other_encodings();
$cluster->query(1, "SELECT count(pgraft_kv_put('m/' || i, repeat('x', 100000))) FROM generate_series(1, 300) i");
list_with_little_memory();
restore_with_little_memory();
dump_while_a_client_writes();
restore_into_a_full_store();

# each hint names a command that exists
for my $command (qw(get put cas del ls watch dump restore))
{
	refused([ 'kv', $command, '--nonsense' ], 2, qr/Try "pgraftctl kv $command --help"/, "kv $command with a wrong option");
	refused([ 'kv', $command, qw(a b c d) ], 2, qr/wrong number of arguments.*Try "pgraftctl kv $command --help"/s, "kv $command with too many arguments");
	like(kv($command, '--help'), qr/^Usage:\n  pgraftctl kv $command \[OPTION\]\.\.\. \S.*\n\n[A-Z]/, "kv $command --help describes the command");
}
refused([ 'kv', 'nonsense' ], 2, qr/needs one of get, put.*Try "pgraftctl kv --help"/s, 'kv with an unknown subcommand');
($status, $out) = pgraftctl('--help');
for my $command ($out =~ /^  (?!pgraftctl)([a-z]+) /mg)
{
	($status, $out) = pgraftctl($command, '--help');
	like($out, qr/^Usage:\n  pgraftctl $command .*\n\n[A-Z]/, "$command --help describes the command");
}
done_testing();

# Values from standard input, conditions, and the deletion of a prefix.
sub like_etcdctl
{
	my $value = "\xef\xbb\xbftwo\r\nlines\n";
	my $piped = sub { my ($input, @words) = @_; IPC::Run::run([ 'pgraftctl', 'kv', @at, @words ], \$input, '>&', \my $said); return $? >> 8; };

	is($piped->($value, qw(put s/a)) . kv('get', @at, 's/a'), "0$value\n", 'put takes each byte of standard input');
	is($piped->($value, qw(put s/a -)) . kv('get', @at, 's/a'), "0-\n", 'a dash is still a value');
	is($piped->(@$_[ 0, 1, 2 ]), $_->[3], "put refuses $_->[4]")
	  for [ '', qw(put s/a), 2, 'empty input' ], [ "a\0b", qw(put s/a), 1, 'a null byte' ];
	command_fails_like([ 'sh', '-c', 'yes | pgraftctl kv put "$@" s/a', '-', @at ], qr/too large.*at most 16 MB/, 'put refuses endless input');

	my ($revision, $present) = split /\n/, kv('get', @at, qw(--with-revision s/a));
	is($present, '-', 'the refused puts have changed nothing');
	refused([ 'kv', 'get', @at, qw(--with-revision s/none) ], 4, qr/no key/, 'the revision of a missing key');
	refused([ 'kv', 'cas', @at, 's/a', $_, 'x' ], 6, qr/not have the expected revision/, "cas with revision $_") for 0, $revision + 1;
	refused([ 'kv', 'cas', @at, qw(s/a old new) ], 2, qr/add --by-value/, 'cas with a value in place of the revision');
	refused([ 'kv', 'cas', @at, qw(--by-value s/a old new) ], 6, qr/not have the expected value/, 'cas with another value');
	cmp_ok(kv('cas', @at, 's/a', $revision, '"1"'), '>', $revision, 'cas prints the new revision');
	is($piped->('2', qw(cas --by-value s/a "1")) . kv('get', @at, 's/a'), "02\n", 'cas compares a value, and takes standard input');
	refused([ 'kv', 'del', @at, '--if-revision', $revision, 's/a' ], 6, qr/nothing was changed/, 'del with an old revision');
	is(kv('del', @at, '--if-revision', kv('cas', @at, qw(s/new 0 x)) + 0, 's/new'), "Deleted.\n", 'cas creates a key, and del takes its revision');

	kv('put', @at, $_, 'x') for 's/b', 'st';
	refused([ 'kv', 'del', @at, '--prefix', '' ], 2, qr/must not be empty/, 'an empty prefix');
	is(kv('del', @at, qw(s/ --prefix)) . kv('ls', @at, 's'), "Deleted 2 keys.\nst\n", 'del deletes a prefix');
	kv('del', @at, 'st');
	return;
}

# Returns the path of a new dump with these keys and values.
sub dump_of
{
	my (@pairs) = @_;
	my @lines = map { qq[{"key":"$_->[0]","value":"$_->[1]"}\n] } @pairs;

	unlink("$file.edited");
	append_to_file("$file.edited", join('', qq[{"pgraft_kv_dump":1}\n], @lines, '{"keys":' . @lines . ',"revision":1}'));
	return "$file.edited";
}

sub changes_nothing
{
	my ($path, $message, $what) = @_;
	my $state = 'SELECT revision FROM pgraft_kv_get_stats()';
	my $before = $cluster->query(1, $state);

	refused([ 'kv', 'restore', '--yes', @at, $path ], 1, $message, $what);
	is($cluster->query(1, $state), $before, "$what changes nothing");
	return;
}

sub restore_all_or_nothing
{
	changes_nothing(dump_of([ 'a', 'new' ], [ 'b', '\u0000' ]), qr/line 3 of file .*\\u0000/, 'a bad last key');
	changes_nothing(dump_of([ 'a', 'new' ], [ 'b', 'x' x (1048576 - 40) ]), qr/line 3 of file .*max_entry_size.*1025kB/s, 'an entry that is one byte too large');
	like(kv('restore', '--yes', @at, dump_of([ 'b', 'x' x (1048576 - 41) ], [ 'b', '' ])), qr/^Restored 2 keys/, 'the largest entry is restored');

	IPC::Run::run([ 'pgraftctl', 'kv', 'dump', @at, '-' ], '2>', \my $summary, '|', [ 'pgraftctl', 'kv', 'restore', '--yes', @at, '-' ], '>&', \my $said);
	like("$summary$said", qr/\AWrote 3 keys at revision \d+\.\nRestored 3 keys\.\n\z/, 'a dump goes through a pipe');
	return;
}

# Each database lacks a character of the key or of the value.  MULE_INTERNAL has no conversion from UTF-8 at all.
sub other_encodings
{
	my @encodings = ('LATIN1', 'EUC_JP', 'SQL_ASCII');

	push @encodings, 'MULE_INTERNAL' if $cluster->query(1, "SELECT pg_char_to_encoding('MULE_INTERNAL') >= 0") eq 't';
	for my $encoding (@encodings)
	{
		my @there = (@at, '-d', "dbname=$encoding client_encoding=$encoding");

		$cluster->query(1, qq{CREATE DATABASE "$encoding" ENCODING '$encoding' LOCALE 'C' LOCALE_PROVIDER libc TEMPLATE template0 STRATEGY file_copy});
		system_or_bail('psql', '-Xq', @there, '-c', 'CREATE EXTENSION pgraft');
		kv('restore', '--yes', @there, dump_of([ 'e/\u6771', '\ud83d\ude00\t' . $encoding ]));
		kv('dump', '--yes', '--prefix', "e/\xe6\x9d\xb1", @there, $file);
		like(slurp_file($file), qr/^\{"key" : "e\/\xe6\x9d\xb1", "value" : "\xf0\x9f\x98\x80\\t$encoding", /m, "all characters pass through $encoding");
	}
	$cluster->query(1, "SELECT pgraft_kv_delete_prefix('e/')");
	return;
}

# The store has room for one more entry of 100000 bytes, but not for two.
sub restore_into_a_full_store
{
	my $large = 'y' x 100000;

	$cluster->query(1, q{SELECT count(pgraft_kv_put('fill/' || i, repeat('x', 100000))) FROM pgraft_kv_get_stats(),
		generate_series(2, (max_memory_bytes - memory_bytes) / (808 * 128)) i});
	changes_nothing(dump_of([ 'n/1', $large ], [ 'n/2', $large ]), qr/do not fit into the store.*at least 65MB/s, 'a dump that does not fit');
	like(kv('restore', '--yes', @at, dump_of([ 'm/1', $large ], [ 'm/2', '' ], [ 'n/1', $large ], [ 'n/2', $large ])),
		qr/^Restored 4 keys/, 'a dump fits if the keys that it replaces free enough space');
	return;
}

sub list_with_little_memory
{
	my $said = $cluster->node(1)->safe_psql('postgres',
		"SET work_mem = '1MB'; SELECT sum(length(value)) FROM pgraft_kv WHERE key > 'm'; SELECT pg_read_file('/proc/self/status')");
	my %kb = $said =~ /^(\w+):\s+(\d+) kB$/mg;

	like($said, qr/\A30000000$/m, 'the view has all values of a large store');
	cmp_ok($kb{VmHWM} - $kb{RssShmem} - $kb{RssFile}, '<', 15000, 'a session does not copy the store into its own memory');
	return;
}

sub restore_with_little_memory
{
	command_like([ 'bash', '-c', 'ulimit -d 20000; pgraftctl kv dump "$@" - 2>/dev/null | pgraftctl kv restore --yes "$@" -', '-', @at ],
		qr/^Restored \d{3} keys/, '30 MB are dumped and restored in 20 MB of memory');
	return;
}

# The client changes the first and the last key in turn.  So these have the two newest revisions.
sub dump_while_a_client_writes
{
	my $writer = IPC::Run::start([ 'psql', '-X', @at, '-d', 'postgres', '-c',
			q{DO $$ BEGIN LOOP PERFORM pgraft_kv_put('a', ''), pgraft_kv_put('z', ''); END LOOP; END $$} ], '>&', \my $ignored);

	$cluster->query(1, 'CREATE ROLE reader LOGIN IN ROLE pgraft_reader');
	$cluster->wait_until('the client writes', sub { $cluster->query(1, "SELECT pgraft_kv_exists('z')") eq 't' });
	my $acknowledged = $cluster->query(1, "SELECT mod_revision FROM pgraft_kv_entry('z')");
	kv('dump', '--yes', @at, $file);
	my $text = slurp_file($file);
	my @revisions = sort { $a <=> $b } $text =~ /^\{"key" : "[az]".* (\d+)\}$/mg;
	my ($revision) = $text =~ /^\{"keys":304,"revision":(\d+)\}\n\z/m;
	my @keys = $text =~ /^\{"key" : "(.*?)"/mg;

	is_deeply(\@revisions, [ $revision - 1, $revision ], 'a large dump is the store at the revision that it names');
	cmp_ok($revision, '>=', $acknowledged, 'the dump has all keys that were acknowledged before it began');
	is_deeply(\@keys, [ 'a', 'b', 'd', (sort map { "m/$_" } 1 .. 300), 'z' ], 'the dump has each key once, in order');
	like(kv('dump', '--yes', '-U', 'reader', '-d', 'postgres', '--prefix', 'm/1', @at, $file), qr/^Wrote 111 keys/, 'a reader dumps a prefix');
	is($cluster->query(1, "SELECT count(*) FROM pgraft_kv_list(after => 'm/5')"), 55, 'a list that the client disturbs has each key once');
	$cluster->query(1, "CREATE ROLE tenant; SELECT pgraft_kv_grant('m/', 'tenant', 'read'), pgraft_kv_grant('z', 'tenant', 'read')");
	is($cluster->query(1, 'SET ROLE tenant; SELECT count(key) FROM pgraft_kv_dump()'), 301, 'a large dump has only the granted keys');
	few_snapshots();
	$cluster->query(1, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'DO %BEGIN LOOP%'");
	$writer->finish;
	return;
}

# A slow machine allows more snapshots, so it cannot make this test fail.
sub few_snapshots
{
	my $count = 'SELECT snapshots_taken - extract(epoch FROM clock_timestamp()) FROM pg_stat_pgraft';
	my $before = $cluster->query(1, $count);

	$cluster->query(1, q{DO $$ BEGIN FOR i IN 1 .. 8 LOOP
		BEGIN PERFORM pgraft_kv_dump('', 100); EXCEPTION WHEN cannot_connect_now THEN END; END LOOP; END $$});
	cmp_ok($cluster->query(1, $count) - $before, '<=', 3, 'dumps cause at most one snapshot a second');
	return;
}

# Python's modules read from each format what SQL has stored.
sub standard_readers
{
	my ($python) = grep { system("$_ -c 'import yaml' 2>/dev/null") == 0 } qw(/usr/bin/python3 python3);
	my @texts = ('no', '1e3', '~', 'null', '"a', qq{a"b', c}, "a\r\n\tb\\n", "\x01\x1b\x7f", '- a: #b ', "\xc2\x85\xe2\x80\xa8");

  SKIP:
	{
		skip('Python with the module yaml is not installed', 1) if !defined $python;
		my $all = "FROM unnest('{" . join(',', map { unpack('H*', $_) } @texts) . "}'::text[]) hex, convert_from(decode(hex, 'hex'), 'UTF8') key";

		$cluster->query(1, "SELECT count(pgraft_kv_put(key, key)) $all");
		command_ok([ $python, '-c', <<'EOT', @at, map { unpack('H*', $_) } @texts ], 'JSON, YAML, CSV and TSV have the stored data');
import csv, io, json, re, subprocess, sys, yaml
def log(format):
    return subprocess.check_output(['pgraftctl', 'log', '-f', format] + sys.argv[1:5]).decode()
def table(format, delimiter):
    return list(csv.DictReader(io.StringIO(log(format), newline=''), delimiter=delimiter))
def unescaped(text):
    return re.sub(r'\\(.)', lambda m: {'t': '\t', 'n': '\n', 'r': '\r', '\\': '\\'}[m[1]], text)
texts = [bytes.fromhex(text).decode() for text in sys.argv[5:]]
rows = json.loads(log('json'))
keys = [row['key'] or '' for row in rows]
assert [key for key in keys if key in texts] == texts, keys
assert yaml.safe_load(log('yaml'))[:len(rows)] == rows
assert [row['key'] for row in table('csv', ',')][:len(rows)] == keys
assert [unescaped(row['key']) for row in table('tsv', '\t')][:len(rows)] == keys
EOT
		$cluster->query(1, "SELECT count(pgraft_kv_delete(key)) $all");
	}
	return;
}
