# Copyright (c) 2026, pgraft contributors

# pgraft_waldump reads the log of a real server.  Its output is complete and can be
# parsed, and for a damaged log it names the place of the damage.

use strict;
use warnings FATAL => 'all';

use JSON::PP;
use PgraftCluster;
use PgraftFiles;
use PgraftSystem qw(exit_code);
use PostgreSQL::Test::RecursiveCopy;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(
	nodes => 1,
	conf => "pgraft.snapshot_interval = 1000000\npgraft.max_log_entries = 1000000\n");
$cluster->start;
$cluster->form;
$cluster->query(1, q{SELECT count(pgraft_kv_put('key' || i, 'value' || i)) FROM generate_series(1, 200) AS i});

# of a log in use: read-only, takes no lock
my $directory = $cluster->node(1)->data_dir . '.pgraft';
my ($status, $out, $err) = waldump('--verify', $directory);
is($status, 0, 'the log of a running server can be read');

# a second later the last batch of the log would have no entry
$cluster->query(1, q{SELECT pgraft_kv_put('quoted "key"', E'back\\\\slash')});
my $last = $cluster->query(1, 'SELECT last_index FROM pgraft_log_get_stats()');
$cluster->node(1)->stop('fast');

# an intact log
($status, $out, $err) = waldump('--verify', $directory);
is($status, 0, 'pgraft_waldump exits with status 0 for an intact log');
like($out, qr/^\Q$directory\E: log is intact\n\z/, 'pgraft_waldump reports an intact log as intact');
is($err, '', 'pgraft_waldump prints no errors for an intact log');

my @entries = grep { $_->{kind} eq 'entry' } json('--json', '--payload', $directory);
my $first = $entries[0]{index};
is($first, 1, 'the first entry is printed');
is($entries[-1]{index}, $last, 'the last entry is printed');
is_deeply([ map { $_->{index} } @entries ], [ 1 .. $last ], 'all entries are printed once and in order');
is(scalar(grep { length($_->{payload}) != 2 * $_->{length} } @entries), 0, 'payloads have the printed length');
my $payloads = join("\n", map { pack('H*', $_->{payload}) } @entries);
is(scalar(grep { $payloads !~ /value$_\b/ } 1 .. 200), 0, 'each value written is in a payload');
is($entries[0]{type}, 'config', 'the first entry is the first configuration');
is(scalar(grep { $_->{type} !~ /^(normal|empty|config)$/ } @entries), 0, 'entry types are printed by name');

my @lines = json('--json', '--summary', $directory);
my ($identity) = grep { $_->{kind} eq 'identity' } @lines;
my ($summary) = grep { $_->{kind} eq 'summary' } @lines;
is($identity->{node_id}, 1, 'the identity has the node id');
like($identity->{member_uid}, qr/^[0-9a-f]{16}$/, "the identity has the member's uid");
is($summary->{last_index}, $last, 'the summary has the last entry');
is($summary->{torn_bytes}, 0, 'the summary of an intact log has no incomplete write');
cmp_ok(scalar(grep { $_->{kind} eq 'hard_state' } @lines), '>', 0, 'hard states are printed');
is_deeply([ json('--json', '--verify', $directory) ],
	[ { kind => 'verdict', intact => JSON::PP::true, torn_bytes => 0 } ], 'the result is printed as JSON');

my (undef, $text) = waldump($directory);
is(scalar(() = $text =~ /^log-[0-9a-f]{8} offset: +\d+, batch: +\d+, kind: entry, index: \d+/mg),
	scalar(@entries), 'the text output has as many entries as the JSON output');
(undef, $text) = waldump('--quiet', '--summary', $directory);
like($text, qr/^Node ID: +1$/m, 'the summary is printed as text');
like($text, qr/^Last entry: +$last$/m, 'the text summary has the last entry');
unlike($text, qr/kind: entry/, 'the text summary has no records');

# a torn write at the end is none of the damages
my $torn = copy_of($directory, 'torn');
my $segment = last_segment($torn);
my $end = end_of_data($segment);
overwrite($segment, $end - 64 - 24, "\0" x (64 + 24));
($status, $out, $err) = waldump('--verify', $torn);
is($status, 0, 'an incomplete write gives exit status 0');
like($out, qr/incomplete write of \d+ bytes/, 'incomplete write: the result mentions it');
($summary) = grep { $_->{kind} eq 'summary' } json('--json', '--quiet', '--summary', $torn);
cmp_ok($summary->{torn_bytes}, '>', 0, 'incomplete write: its size is printed');
cmp_ok($summary->{last_index}, '<', $last, 'incomplete write: the incomplete batch is not counted');

# one flipped bit in the middle
my $flipped = copy_of($directory, 'flipped');
$segment = last_segment($flipped);
my $name = ($segment =~ m{([^/]+)$})[0];
my $middle = 512 + int((end_of_data($segment) - 512) / 2);
flip_bit($segment, $middle);
($status, $out, $err) = waldump('--verify', $flipped);
is($status, 1, 'a flipped bit gives exit status 1');
is($out, '', 'flipped bit: the log is not called intact');
like($err, qr/\Q$name\E.* is damaged at offset (\d+): \S+/, 'the error for a flipped bit has file, offset and reason');
my ($offset) = $err =~ /at offset (\d+)/;
cmp_ok($offset, '<=', $middle, 'flipped bit: the printed batch begins before the bit');
my @good = grep { $_->{kind} eq 'entry' } json_of(waldump('--json', $flipped));
cmp_ok(scalar(@good), '>', 0, 'flipped bit: the entries before the bit are printed');
cmp_ok(scalar(@good), '<', $last, 'flipped bit: no entries after the bit are printed');
my ($error) = grep { $_->{kind} eq 'error' } json_of(waldump('--json', '--verify', $flipped));
ok($error->{damaged}, 'the JSON output reports a flipped bit as damage');
like($error->{message}, qr/\Q$name\E/, 'the JSON output names the file with the flipped bit');

# a damaged identity, and a damaged header of a segment
my $strange = copy_of($directory, 'identity');
flip_bit("$strange/identity", 20);
($status, $out, $err) = waldump('--verify', $strange);
is($status, 1, 'a damaged identity file gives the exit status for damage');
like($err, qr/identity" is damaged at offset \d+/, 'the error for a damaged identity file has file and offset');
my $headless = copy_of($directory, 'header');
flip_bit(last_segment($headless), 30);
($status, $out, $err) = waldump('--verify', $headless);
is($status, 1, 'a damaged segment header gives the exit status for damage');
like($err, qr/log-[0-9a-f]{8}" is damaged at offset 0/, 'the error for a damaged segment header has file and offset');

# what is no storage directory
my $empty = PostgreSQL::Test::Utils::tempdir();
($status, $out, $err) = waldump('--verify', $empty);
is($status, 2, 'an empty directory gives the expected exit status');
like($err, qr/\Q$empty\E/, 'an empty directory: the error names the directory');
($status, $out, $err) = waldump('--verify', "$empty/missing");
is($status, 2, 'a missing directory gives exit status 2');
like($err, qr/\Q$empty\E\/missing/, 'no directory: the error names the directory');
SKIP:
{
	skip 'root may read everything', 2 if $> == 0;
	my $closed = copy_of($directory, 'closed');
	chmod(0000, $closed);
	($status, $out, $err) = waldump('--verify', $closed);
	chmod(0700, $closed);
	is($status, 2, 'an unreadable directory gives the expected exit status');
	like($err, qr/\Q$closed\E.*Permission denied/, 'an unreadable directory: the error names directory and reason');
}

# usage
($status, $out, $err) = waldump('--help');
is($status, 0, '--help gives exit status 0');
like($out, qr/--$_\b/, "--help describes --$_") for qw(json payload quiet summary verify version help);
($status, $out, $err) = waldump('--version');
like($out, qr/^pgraft_waldump \(pgraft\) \d+\.\d+/, '--version prints the program and its version');
($status, $out, $err) = waldump('--no-such-option', $directory);
is($status, 2, 'an unknown option gives exit status 2');
like($err, qr/no-such-option.*--help/s, 'unknown option: the error names the option and the help');
is((waldump())[0], 2, 'a call without a directory gives the exit status for wrong usage');
is((waldump($directory, $directory))[0], 2, 'a call with two directories gives the exit status for wrong usage');

# the server continues with a log that was only looked at
$cluster->start_node(1);
$cluster->wait_leader;
is($cluster->query(1, q{SELECT pgraft_kv_get('key200')}), 'value200', 'the server starts again with the repaired log');

# with a snapshot, and a log that begins after it
$cluster->node(1)->append_conf('postgresql.conf', "pgraft.snapshot_interval = 100\npgraft.max_log_entries = 100\n");
$cluster->node(1)->restart;
$cluster->wait_leader;
$cluster->query(1, q{SELECT count(pgraft_kv_put('more' || i, 'value' || i)) FROM generate_series(1, 300) AS i});
$cluster->wait_until(
	'there is a snapshot',
	sub { glob("$directory/snapshot-*") && grep { $_->{kind} eq 'log_start' } json_of(waldump('--json', $directory)) });
$cluster->node(1)->stop('fast');
@lines = json('--json', '--summary', $directory);
($summary) = grep { $_->{kind} eq 'summary' } @lines;
cmp_ok($summary->{snapshot_index}, '>', 0, 'the snapshot is in the summary');
cmp_ok($summary->{snapshot_bytes}, '>', 0, 'the summary has the size of the snapshot');
cmp_ok($summary->{first_index}, '>', 1, 'the log begins after the snapshot');
my ($snapshot) = grep { $_->{kind} eq 'snapshot' } reverse @lines;
is($snapshot->{index}, $summary->{snapshot_index}, 'the record of the snapshot is printed');
my $damaged = copy_of($directory, 'snapshot');
my ($file) = glob(sprintf('%s/snapshot-%016x-*', $damaged, $summary->{snapshot_index}));
overwrite($file, (-s $file) / 2, "\xa5\x5a\xa5");
($status, $out, $err) = waldump('--verify', $damaged);
is($status, 1, 'a damaged snapshot gives exit status 1');
like($err, qr/snapshot-\S+" is damaged at offset \d+/, 'the error for a damaged snapshot has file and offset');
unlink($file);
($status, $out, $err) = waldump('--verify', $damaged);
is($status, 1, 'a missing snapshot gives exit status 1');
like($err, qr/snapshot-\S+".*is missing/, 'missing snapshot: the error names the file');

done_testing();

# (exit status, standard output, standard error)
sub waldump
{
	my (@arguments) = @_;
	my ($stdout, $stderr) = ('', '');

	IPC::Run::run([ 'pgraft_waldump', @arguments ], '<', \undef, '>', \$stdout, '2>', \$stderr);
	return (exit_code($?), $stdout, $stderr);
}

# The objects that an intact log is printed as.
sub json
{
	my (@arguments) = @_;
	my ($code, $stdout, $stderr) = waldump(@arguments);

	die "pgraft_waldump @arguments: $code, $stderr" if $code ne '0';
	return json_of($code, $stdout);
}

# One object per line; dies when a line is none.
sub json_of
{
	my (undef, $stdout) = @_;

	return map { JSON::PP->new->utf8->decode($_) } split(/\n/, $stdout);
}

sub flip_bit
{
	my ($path, $at) = @_;

	overwrite($path, $at, chr(ord(slurp_bytes($path, $at, 1)) ^ 0x10));
	return;
}

sub copy_of
{
	my ($original, $name_of_copy) = @_;
	my $copy = PostgreSQL::Test::Utils::tempdir() . "/$name_of_copy";

	PostgreSQL::Test::RecursiveCopy::copypath($original, $copy);
	return $copy;
}
