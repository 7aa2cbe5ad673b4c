# Copyright (c) 2026, pgraft contributors

# pgraftctl kv watch prints what can be parsed, and ends cleanly.  kv restore writes in batches, finds locks
# beforehand, and makes watchers begin again.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use JSON::PP;
use PgraftBackground;
use PgraftCluster;
use PgraftCtl qw(pgraftctl refused);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 1);
$cluster->start;
$cluster->form;
my @at = ('-h', $cluster->node(1)->host, '-p', $cluster->node(1)->port);
my $json = JSON::PP->new->ascii;
my $file = PostgreSQL::Test::Utils::tempdir() . '/dump';

formats();
batches();
locks();
begins_again();
denied_prefix();
client_encodings();
slow_reader();
json_notices();
nearly_full_store();
interrupted();
done_testing();

# Returns the command that restores these keys and values.
sub restore_of
{
	my (@pairs) = @_;

	unlink($file);
	append_to_file($file, join("\n", '{"pgraft_kv_dump":1}', (map { $json->encode({ key => $_->[0], value => $_->[1] }) } @pairs),
		'{"keys":' . @pairs . ',"revision":1}'));
	return ('kv', 'restore', '--yes', @at, $file);
}

sub revision { return $cluster->query(1, 'SELECT pgraft_kv_revision()'); }
sub writes_of { my ($prefix) = @_; return $cluster->query(1, "SELECT count(*), count(DISTINCT mod_revision) FROM pgraft_kv_list('$prefix')"); }

sub formats
{
	my $odd = "a\"\\\t\n\x01\x{20ac}";
	my $first = $cluster->query(1, "SELECT pgraft_kv_put('w/old', '')");
	my $lines = PgraftBackground->new('kv', 'watch', @at, '--json', 'w/');

	$lines->prints(qr/position/);
	$cluster->query(1, "SELECT pgraft_kv_write('" . $json->encode([ { key => "w/$odd", value => $odd }, { key => 'x', value => '' } ]) . "')");
	$cluster->query(1, "SELECT pgraft_kv_delete('w/old')");
	$lines->prints(qr/delete.*\n/);
	$lines->signal('INT');
	is($lines->finish . $lines->errors, '0', 'SIGINT ends a watcher cleanly');
	is_deeply([ map { [ @{ decode_json($_) }{qw(revision kind key value)} ] } split(/\n/, $lines->output) ],
		[ [ $first, 'put', 'w/old', '' ], [ $first, 'position', undef, undef ], [ $first + 1, 'put', "w/$odd", $odd ], [ $first + 2, 'delete', 'w/old', undef ] ],
		'each line is a JSON object');

	IPC::Run::run([ 'bash', '-c', 'set -o pipefail; pgraftctl "$@" | head -2', 'bash', 'kv', 'watch', @at, '-d', 'client_encoding=UTF8', '--after', $first, 'w/' ],
		'>&', \my $out, IPC::Run::timeout(120));
	my $escaped = "a\"\\\\\\t\\n\x01\xe2\x82\xac";
	is("$?\n$out", "0\n@{[ $first + 1 ]}\tput\tw/$escaped\t$escaped\n@{[ $first + 2 ]}\tdelete\tw/old\t\n", 'text has a line for each change, and a closed pipe ends it');
	refused([ 'kv', 'watch', @at, '--after', 'x' ], 2, qr/invalid value for option "--after"/, 'a revision that is not a number');
	return;
}

sub batches
{
	is(join('', pgraftctl(restore_of(map { [ "b/$_", "\"$_\\\n" ] } 1 .. 2500))), "0Restored 2500 keys.\n", 'many keys are restored');
	is(writes_of('b/'), '2500|3', 'kv restore writes 2500 keys in three batches');
	is($cluster->query(1, q{SELECT count(*) FROM pgraft_kv_list('b/') WHERE value = '"' || substr(key, 3) || E'\\\\\n'}), 2500,
		'each restored key has its value');
	pgraftctl(restore_of(map { [ "l/$_", 'x' x 300000 ] } 1 .. 5));
	is(writes_of('l/'), '5|2', 'a batch stays within the largest entry');
	pgraftctl(restore_of([ 'twice', 'early' ], [ 'between', '' ], [ 'twice', 'late' ]));
	is($cluster->query(1, "SELECT pgraft_kv_get('twice')"), 'late', 'of two values the later one applies');
	return;
}

sub locks
{
	$cluster->query(1, "SELECT pgraft_lock(k, 'holder', '1h') FROM unnest(ARRAY['a', 'job', U&'\\6771']) k");
	$cluster->query(1, "SELECT pgraft_kv_put('leased', 'old', ttl => interval '1h')");
	$cluster->query(1, "CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' LOCALE_PROVIDER libc TEMPLATE template0 STRATEGY file_copy");
	system_or_bail('psql', '-Xq', @at, '-d', 'latin', '-c', 'CREATE EXTENSION pgraft');
	my $before = revision();

	refused([ restore_of([ 'leased', '' ], [ 'job', '' ]) ], 1, qr/"job" is locked.*line 3.*No key was restored/s, 'a dump with a lock');
	refused([ restore_of([ "\x{6772}", '' ], [ "\x{6771}", '' ]), '-d', 'latin' ], 1, qr/may be a lock.*line 3/s, 'a lock that the database cannot name');
	is(revision(), $before, 'the refused restores have changed nothing');
	is(join('', pgraftctl(restore_of([ 'leased', 'new' ], [ "\x{6772}", '' ]), '-d', 'latin')), "0Restored 2 keys.\n", 'a key with a plain lease is restored');
	return;
}

# The revision is above the clock's microseconds, as after a restore on a server whose clock was ahead.
sub begins_again
{
	$cluster->query(1, "CREATE ROLE granted LOGIN; SELECT pgraft_kv_grant('r/', 'granted', 'read')");
	my $before = $cluster->query(1, 'SELECT pgraft_kv_raise_revision(pgraft_kv_revision() * 2)');
	my $watch = PgraftBackground->new('kv', 'watch', @at, qw(-U granted -d postgres r/));

	$watch->prints(qr/position/);
	pgraftctl(restore_of([ 'r/a', '1' ]));
	$watch->prints(qr{r/a\t1\n});
	like($watch->output, qr/\A\d+\tposition\t\t\n\treset\t\t\n/, 'a restore makes a watcher begin again');
	like($watch->errors, qr/warning: the changes after revision $before are not available; starting over/,
		'a watcher warns that it begins again after a restore');
	refused([ 'kv', 'watch', @at, '--after', $before ], 1, qr/not available.*Omit --after/s, 'a revision before the restore');
	$watch->signal('TERM');
	$watch->finish;
	return;
}

# The role keeps its grant on another prefix.
sub denied_prefix
{
	my @granted = (@at, qw(-U granted -d postgres));
	my $denied = qr/\Apgraftctl: error: permission denied to read keys with prefix "d\/".*pgraft_kv_grant\('d\/', 'granted', 'read'\)[^\n]*\n\z/s;

	$cluster->query(1, "SELECT pgraft_kv_put('d/a', ''), pgraft_kv_grant('d/', 'granted', 'read')");
	my $watch = PgraftBackground->new('kv', 'watch', @granted, 'd/');
	$watch->prints(qr/position/);
	$cluster->query(1, "SELECT pgraft_kv_revoke('d/', 'granted'), pgraft_kv_put('d/hidden', '')");
	is($watch->finish, 1, 'a watcher fails when it loses its prefix');
	like($watch->errors, $denied, 'a watcher that loses its prefix reports the denied permission');
	unlike($watch->output, qr/hidden/, 'a watcher that loses its prefix prints no later change');

	for my $after ([], [ '--after', revision() ])
	{
		$watch = PgraftBackground->new('kv', 'watch', @granted, @$after, 'd/');
		is($watch->finish . $watch->output, '1', "a watcher without a right fails, and prints nothing (@$after)");
		like($watch->errors, $denied, 'a watcher without a privilege reports the denied permission');
	}
	my $old_dump = slurp_file($file);
	refused([ 'kv', 'dump', @granted, qw(--yes --prefix d/), $file ], 1, $denied, 'a dump without a right');
	is(slurp_file($file), $old_dump, 'a refused dump does not change the old file');
	unlike((pgraftctl('kv', 'dump', @granted, qw(--prefix d/ -)))[1], qr/"keys"/, 'a stream does not look complete');
	like(join('', pgraftctl('kv', 'dump', @granted, '--yes', $file)), qr/\A0Wrote 1 keys [^\n]*\n\z/, 'a right on a part of the prefix is enough');
	return;
}

# The pipe fills, and then the socket.  The history of 16 MB does not hold the second burst.
sub slow_reader
{
	my $streams = "FROM pg_stat_activity WHERE query LIKE 'CALL %kv_stream%'";
	my $blocked = "SELECT backend_xmin IS NULL $streams AND wait_event = 'ClientWrite'";
	my $burst = sub { $cluster->query(1, "SELECT count(pgraft_kv_put('slow/a', i || repeat('x', 100000))) FROM generate_series(1, $_[0]) i") };
	my $pid = open(my $lines, '-|', 'sh', '-c', 'exec pgraftctl kv watch "$@" slow/ 2>/dev/null', '-', @at)    ## no critic (RequireBriefOpen)
	  or die "could not start pgraftctl: $!";

	like(scalar <$lines>, qr/position/, 'a slow reader has begun');
	$burst->(50);
	$cluster->eventually_is(1, $blocked, 't', 'its session waits without a snapshot');
	is($cluster->query(1, 'CREATE DATABASE passing STRATEGY file_copy; DROP DATABASE passing'), '', 'it delays no command that waits for all sessions');
	is_deeply([ map { <$lines> =~ /\t(\d+)x/ } 1 .. 50 ], [ 1 .. 50 ], 'it then gets each change once and in order');

	$burst->(250);
	my ($next, $line) = (1);
	$next++ while ($line = <$lines>) =~ /\t${next}x/;
	like($line, qr/^\treset\t/, 'a reader that has fallen behind the history is told so at the first gap');
	kill('TERM', $pid);
	close($lines);

	my $stopped = PgraftBackground->new('kv', 'watch', @at, 'slow/');
	$stopped->prints(qr/position/);
	$cluster->wait_until('the watcher waits', sub { $cluster->ask(1, "SELECT count(*) = 1 $streams AND state = 'active'") eq 't' });
	$stopped->signal('STOP');
	$burst->(50);
	$cluster->eventually_is(1, "SELECT pg_cancel_backend(pid) $streams AND wait_event = 'ClientWrite'", 't', 'a blocked session gets a cancel');
	is($cluster->query(1, "SELECT pg_terminate_backend(pid, 20000) $streams AND wait_event = 'ClientWrite'"), 't', 'it can still be terminated');
	$stopped->signal('KILL');
	$stopped->finish;
	$cluster->query(1, "SELECT pgraft_kv_delete('slow/a')");
	return;
}

sub json_notices
{
	my $watch = PgraftBackground->new('kv', 'watch', @at, '--json', 'crash/');

	$watch->prints(qr/position/);
	$cluster->wait_until('the watcher waits', sub { $cluster->ask(1, "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'CALL %' AND state = 'active'") });
	kill('KILL', $cluster->worker_pid(1));
	$cluster->wait_until('the watcher is warned', sub { $watch->errors });
	$cluster->kill_all(1);
	$cluster->start_node(1);
	$cluster->wait_until('a key is written', sub { $cluster->ask(1, "SELECT pgraft_kv_put('crash/a', '')") });
	$watch->prints(qr/crash\/a/);
	$watch->signal('TERM');
	$watch->finish;
	ok((grep { $json->decode($_)->{warning} =~ /terminating connection/ } split /\n/, $watch->errors), "a server's warning is JSON, like all other lines");
	return;
}

# Keys that would not fit as new ones are looked up first, in batches.
sub nearly_full_store
{
	my $queries = sub { scalar(() = $cluster->node(1)->log_content =~ /LOG:  (?:statement|execute)/g) };
	my $bytes = $cluster->query(1, 'SELECT max_memory_bytes / 2000 * 11 / 20 FROM pgraft_kv_get_stats()');
	my @restore = restore_of(map { [ "full/$_", '@' ] } 1000 .. 2999);

	# JSON::PP is slow with long values
	system_or_bail($^X, '-pi', '-e', "s/\\@/'x' x $bytes/e", $file);
	$cluster->query(1, "CREATE ROLE narrow LOGIN; SELECT pgraft_kv_grant('full/', 'narrow', 'write')");
	refused([ @restore, qw(-U narrow -d postgres) ], 1, qr/permission denied to restore.*GRANT pgraft_admin TO narrow;/s, 'a restore with a grant on the prefix');
	$cluster->query(1, "GRANT pgraft_admin TO narrow; ALTER ROLE narrow SET log_statement = 'all'; ALTER ROLE narrow SET log_parameter_max_length = 0");
	is((pgraftctl(@restore))[0], 0, 'a dump fills more than half of the store');
	my $before = $queries->();
	is((pgraftctl(@restore, qw(-U narrow -d postgres)))[0], 0, 'the hint of the refusal helps');
	cmp_ok($queries->() - $before, '<', 200, 'a second restore takes far fewer queries than it has keys');
	$cluster->query(1, "SELECT pgraft_kv_delete_prefix('full/')");
	return;
}

# In SJIS the second byte of that character is a backslash.
sub client_encodings
{
	for my $case (
		[ 'usually', 'stream', 'v', 'v' ],
		[ 'with a client-only encoding', 'wait', '\8868', "\x95\x5c", '-d', 'client_encoding=SJIS' ])
	{
		my ($name, $procedure, $value, $printed, @options) = @$case;
		my $watch = PgraftBackground->new('kv', 'watch', @at, @options, '--format', 'csv', "$name/");
		my $since = $cluster->query(1, 'SELECT now()');

		$watch->prints(qr/position/);
		my $put = $cluster->query(1, "SELECT pgraft_kv_put('$name/a', U&'$value')");
		is(($watch->prints(qr/^($put,put,.*)\n/m))[0], "$put,put,$name/a,$printed", "$name a watcher prints a change");
		$cluster->eventually_is(1, "SELECT count(*) > 0 FROM pg_stat_activity WHERE query LIKE 'CALL %kv_$procedure(%' AND query_start > '$since'",
			't', "$name a watcher calls pgraft_kv_$procedure");
		$watch->signal('TERM');
		is($watch->finish . $watch->errors, '0', "$name a watcher reports no error");
	}
	return;
}

# The second batch waits while a key exists, so the test can interrupt it there.
sub interrupted
{
	$cluster->query(1, <<'SQL');
ALTER FUNCTION pgraft_kv_write RENAME TO real_write;
CREATE FUNCTION pgraft_kv_write(changes jsonb) RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
	WHILE changes->0->>'key' = 'i/1001' AND public.pgraft_kv_exists('hold') LOOP PERFORM pg_sleep(0.05); END LOOP;
	RETURN (public.real_write(changes)).revision;
END $$;
SELECT pgraft_kv_put('hold', '');
SQL
	my @restore = restore_of(map { [ "i/$_", '' ] } 1 .. 2500);
	my $sleeper = sub { $cluster->ask(1, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'") };
	my $job = PgraftBackground->new(@restore);

	$cluster->query(1, 'SELECT pg_terminate_backend(' . $cluster->wait_until('the batch waits', $sleeper) . ', 60000)');
	isnt($job->finish, 0, 'a restore fails if its session ends');
	like($job->errors, qr/1000 keys were restored.*next 1000 keys, either all or none/s,
		'an interrupted restore says which keys were restored and which are uncertain');
	$job = PgraftBackground->new(@restore);
	$cluster->wait_until('the batch waits', $sleeper);
	$job->signal('INT');
	is($job->finish, 3, 'SIGINT ends a restore whose server does not answer');
	like($job->errors, qr/interrupted.*1000 keys were restored.*next 1000 keys, either all or none/s,
		'an interrupted restore reports the outcome of the current batch as unknown');
	is(writes_of('i/'), '1000|1', 'an interrupted restore reports the exact number of restored keys');
	$cluster->query(1, "SELECT pgraft_kv_delete('hold')");
	$cluster->eventually_is(1, "SELECT count(*) FROM pgraft_kv_list('i/')", 2000, 'the server can still write the batch whose outcome was unknown');
	return;
}
