# Copyright (c) 2026, pgraft contributors

# "pgraftctl report" writes one archive with each answering member's view, and says what it lacks.  It works
# for a monitoring role, without a majority, and when the local server is down.
#
# Secrets are planted in settings, rules, keys, connection strings and failed statements.  Each contains the
# word "hush".  None may appear in any report, or in the record of changes.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftReport qw(report);
use PgraftSystem qw(free_port);
use POSIX qw(mkfifo);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

use constant FILES => qw(health.txt history.txt messages.log settings.txt statistics.txt status.txt versions.txt);

set_up('report');
$cluster->expect_failovers(switchover => 1);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
my @from = ('--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");
succeeds([ 'join', member_options(2), @from ], qr/Member 2/, 'join of a standby');
succeeds([ 'join', member_options(3), @from, '--role', 'witness' ], qr/Member 3/, 'join of a witness');
$cluster->wait_stable(primary => 1, standbys => [2]);

my @passwords = map { slurp_file($_) =~ /([^:\n]+)$/mg } glob("$directory/data*.pgpass");
my $secret = join('|', '(?i:hush)', 'SCRAM-SHA-256\$', map { quotemeta } @passwords);
my @all = ('-h', $sockets, '-p', $port{1});

cmp_ok(scalar @passwords, '>=', 3, 'the test knows the passwords of the superuser and the data members');
plant_settings();
plant_rules();
plant_data();
complete_report();
few_rights();
record();
after_demotion();
silent_member();
stopped_servers();
done_testing();

# Writes a report, checks that it has no secret, and returns its files by name.
sub clean_report
{
	my ($name, @options) = @_;
	my $files = report($name, @options);

	is(join("\n", grep { /$secret/ } map { split /\n/ } %$files), '', "$name: the report has no secret");
	return $files;
}

sub plant_settings
{
	my $pooler = 'host=127.0.0.1 port=' . free_port() . ' user=hush_pooler';

	succeeds([ 'config', 'set', @all, '--reason', 'hush_reason', 'archive_command=TOKEN=hush_archive true',
			'restore_command=false https://me:hush_restore@example.org/%f', 'pgraft.on_role_change=echo hush_hook; false',
			'ssl_passphrase_command=echo hush_passphrase', "pgraft.poolers=$pooler", 'work_mem=5MB' ],
		qr/./, 'config set');
	$cluster->query(1, q{
		CREATE ROLE watcher LOGIN PASSWORD 'hush_password' IN ROLE pgraft_monitor;
		CREATE ROLE nobody LOGIN PASSWORD 'hush_password';
		ALTER ROLE nobody SET app.jwt = 'hush_role';
		ALTER DATABASE template1 SET search_path = hush_database});
	$cluster->query(2, "ALTER SYSTEM SET $_") for "ssl_passphrase_command = 'echo hush_other'", "work_mem = '7MB'",
	  "search_path = hush_path, public";
	return;
}

sub plant_rules
{
	my $has_ldap = $cluster->query(1, "SELECT setting ~ 'with-ldap' FROM pg_config WHERE name = 'CONFIGURE'") eq 't';
	my $method = $has_ldap ? 'ldap ldapserver=127.0.0.1 ldapbasedn=dc=example ldapbinddn=me ldapbindpasswd=' : 'ident map=';

	succeeds([ 'hba', 'add', '--yes', @all, "host all shared 192.0.2.0/24 ${method}hush_shared # hush_comment" ], qr/./, 'hba add');
	append_to_file("$data{2}/pg_hba.conf", "host all hush_user 192.0.2.0/24 ${method}hush_own\n");
	append_to_file("$data{2}/pg_ident.conf", "hush_map hush_login hush_user\n");
	$cluster->query(2, 'SELECT pg_reload_conf()');
	$cluster->eventually_is(2, 'SHOW work_mem', '7MB', 'the standby has a value of its own');

	# health quotes these lines
	my $conf = slurp_file("$data{1}/postgresql.conf");

	truncate("$data{1}/postgresql.conf", 0);
	append_to_file("$data{1}/postgresql.conf", "primary_conninfo = 'password=hush_conninfo'\n${conf}app.token = 'hush_custom'\nhush_line = 1\n");
	$cluster->eventually_is(1, "SELECT count(*) FROM pgraft_health WHERE detail ~ 'hush_line'", 1, 'health quotes a secret');
	return;
}

sub plant_data
{
	my %failures = (
		"SET ROLE nobody; SELECT pgraft_kv_put('hush_denied', 'hush_value')" => qr/hush_denied|permission denied/,
		"SELECT pgraft_kv_get('hush_key', 'hush_argument')" => qr/hush_argument/,
		"SELECT pgraft_kv_write('[{\"hush_json\": 1}]')" => qr/hush_json/,
		"SELECT pgraft_set_settings('{work_mem}', '{hush_invalid}')" => qr/hush_invalid/,
		"SELECT pgraft_demote('host=127.0.0.1 password=hush_source hush_option=1')" => qr/ERROR/,
		"INSERT INTO private VALUES ('hush_row')" => qr/hush_row/,
		"SELECT 'hush_syntax' FROM FROM" => qr/syntax error/);

	$cluster->query(1, "CREATE TABLE private (word text PRIMARY KEY); INSERT INTO private VALUES ('hush_row')");
	$cluster->query(1, "SELECT pgraft_kv_put('hush_key', 'hush_value'), pgraft_lock('hush_lock', 'hush_holder', '1 hour')");
	like(($cluster->try_query(1, $_))[2], $failures{$_}, "a statement fails: $_") for sort keys %failures;
	$cluster->eventually_logs(1, qr/pooler .* does not answer/, "a worker logs libpq's words");
	return;
}

sub complete_report
{
	my $files = clean_report('all members', '-d',
		"host=$sockets,$sockets port=$port{1},$port{3} password=hush_client application_name=hush_name options='-c app.x=hush_option'");
	my ($first, $second) = map { $files->{"$_-node$_/settings.txt"} =~ /ssl_passphrase_command +\| \(left out #(\d+)\)/ ? $1 : 0 } 1, 2;

	is_deeply([ sort keys %$files ], [ (map { my $id = $_; map { "$id-node$id/$_" } FILES } 1 .. 3), 'differences.txt', 'index.txt' ],
		'the report has the files of each member');
	like($files->{'index.txt'}, qr/3 of 3 known members answered.*node3 \(member 3\), a witness: answered.*lacks\nnothing\n/s, 'the index says so');
	like($files->{'1-node1/versions.txt'}, qr/PostgreSQL \d+.*library.*sql_objects/s, 'it has versions');
	like($files->{"$_->[0]/status.txt"}, qr/node2 .*standby.*own_role +\| $_->[1] /s, "it has the status as $_->[0] sees it")
	  for [ '1-node1', 'primary' ], [ '2-node2', 'standby' ], [ '3-node3', 'witness' ];
	like($files->{'1-node1/health.txt'}, qr/config_error +\| +1 \| \(left out\) .*The role of this server is primary/s,
		'health has all codes, and the texts that cannot quote a secret');
	like($files->{'2-node2/history.txt'}, qr/== epochs.*first.*== changes.*set_settings .*work_mem.*\(left out\)/s, 'history has the changes without their reasons');
	like($files->{'1-node1/settings.txt'}, qr/work_mem +\| 5MB/, 'a number is shown');
	like($files->{'1-node1/settings.txt'}, qr/app\.jwt +\| \(left out #\d+\)/, "a role's custom setting is shown as left out");
	ok($first && $second && $first != $second, 'different secrets have different numbers');
	is(($files->{'1-node1/settings.txt'} =~ /pgraft.on_role_change +\| (\(.*?\))/)[0] // 'none',
		($files->{'2-node2/settings.txt'} =~ /pgraft.on_role_change +\| (\(.*?\))/)[0], 'equal secrets have the same number');
	like($files->{'differences.txt'}, $_, "the differences match $_")
	  for qr/work_mem +\| 5MB on member 1; 7MB on member 2/, qr/\A(?!.*on_role_change)/s,
	  qr/ssl_passphrase_command +\| \(left out #$first\) on member 1; \(left out #$second\) on member 2/,
	  qr/pg_hba.conf +\| \(left out #\d+\) +\| missing on member 1; present on member 2/;
	like($files->{'1-node1/messages.log'}, $_, "the messages match $_")
	  for qr/^\d{4}-\d\d-\d\d [\d:.]+ UTC \[\d+\] pgraft consensus LOG .*created cluster "\w+"/m,
	  qr/client backend ERROR 22023 .*\(left out\)/, qr/pooler "\(left out\)" does not answer  DETAIL: \(left out\)/,
	  qr/cluster at revision \d+/, qr/\A(?!.*(?:ready to accept|syntax error))/s;

	# a flood of errors in sessions pushes out only its like
	$cluster->try_query(1, "SELECT pgraft_kv_get('hush_key', 'hush_argument')") for 1 .. 70;
	my $messages = $cluster->query(1, q{SELECT set_config('pgraft.recent_messages', 'on', true)});

	is(scalar(() = $messages =~ /client backend/g), 64, 'the messages of sessions are bounded');
	like($messages, qr/created cluster/, 'the other messages remain');
	is($cluster->query(1, "SHOW pgraft.$_"), '', "pgraft.$_ is computed only on request, and so not for pg_settings")
	  for qw(recent_messages health_summary);
	return;
}

sub few_rights
{
	$cluster->wait_replayed(2);
	my $files = clean_report('a monitoring role', '-d', "postgresql://watcher:hush_password\@127.0.0.1:$port{1}/postgres");
	my ($lacks) = $files->{'index.txt'} =~ /lacks\n(.*?)\n\n/s;

	is_deeply([ grep { /^2-/ } sort keys %$files ], [ map { "2-node2/$_" } FILES ], 'pgraft_monitor gets all files of another member');
	like($files->{'differences.txt'}, qr/work_mem/, 'it gets the differences of settings');
	is_deeply([ map { /^(.*?):/ } split /\n/, $lacks ],
		[ 'node1 (member 1), some settings', 'node2 (member 2), some settings', 'node3 (member 3), all answers',
			'The differences of rules, user maps, dictionaries and libraries' ], 'the index names what the role cannot get');
	like($lacks, qr/witness .*pgraftctl report -D/, "it says how to get the witness's view");

	$files = clean_report('a role without rights', '-d', "host=127.0.0.1 port=$port{1} user=nobody password=hush_password");
	like($files->{'index.txt'}, qr/^member 1, data members, consensus members, .*: permission denied.*pgraft_monitor/m, 'a role without rights is told what it needs');
	like($files->{'index.txt'}, qr/^member 1, log messages: the role is not/m, 'it gets no messages');
	is($cluster->query(1, "SET ROLE nobody; SELECT set_config('pgraft.recent_messages', 'on', true) = '' AND count(*) > 0 FROM pg_settings"), 't',
		'such a role can still read pg_settings');
	return;
}

sub record
{
	my $record = $cluster->query(2, q{SELECT string_agg((to_jsonb(c) - 'reason')::text, E'\n') FROM pgraft_changes c});

	like($record, qr/set_settings.*set_hba/s, 'the record has the changes of settings and rules');
	unlike($record, qr/$secret/, 'the record has no secret');
	return;
}

sub after_demotion
{
	my $conf = slurp_file("$data{1}/postgresql.conf");

	truncate("$data{1}/postgresql.conf", 0);
	append_to_file("$data{1}/postgresql.conf", $conf =~ s/^hush_line.*//mr);
	succeeds([ 'config', 'set', @all, 'pgraft.poolers=' ], qr/./, 'removing the pooler');
	succeeds([ 'switchover', '--yes', '--allow-unfit', '--reason', 'hush_switchover', @all ], qr/./, 'switchover');
	$cluster->wait_stable(primary => 2, standbys => [1]);

	my $files = clean_report('after a switchover', '-D', $data{2});

	like($files->{'1-node1/messages.log'}, qr/created cluster.*demotes this server/s, 'the messages outlast a demotion');
	like(clean_report('an invalid connection string', '-D', $data{2}, '-d', 'password=x hush_word')->{'1-node1/status.txt'}, qr/own_role/,
		"the local member's login replaces one that fails");
	return;
}

sub silent_member
{
	$cluster->freeze_all(1);
	my $began = time();
	my $files = clean_report('a silent member', '-h', $sockets, '-p', $port{2});

	cmp_ok(time() - $began, '<', 20, sprintf('the report is complete after %.1f s', time() - $began));
	like($files->{'index.txt'}, qr/^node1 \(member 1\), all answers: it does not answer/m, 'the index names the silent member');

	$cluster->stop(3);
	$cluster->eventually_is(2, 'SELECT accepts_writes FROM pg_stat_pgraft_ha', 'f', 'the primary has lost its lease');
	$files = clean_report('a fenced primary', '-d', "host=127.0.0.1 port=$port{2} user=watcher password=hush_password");
	is(join(', ', $files->{'index.txt'} =~ /^node2 \(member 2\), (.*?):/mg), 'some settings', 'a fenced primary answers all queries');
	$cluster->thaw(1);
	return;
}

# Writes a report on a member while a read from one of its state files hangs.
sub hung_file
{
	my ($id, $name, $lack) = @_;
	my $path = "$data{$id}.pgraft/$name";

	rename($path, "$path.aside") and mkfifo($path, oct(600)) or die "could not replace \"$path\": $!\n";
	my $files = clean_report("a read from \"$name\" hangs", '-D', $data{$id});

	rename("$path.aside", $path) or die "could not restore \"$path\": $!\n";
	like($files->{'index.txt'}, $lack, 'the index says so');
	like($files->{'1-node1/status.txt'}, qr/own_role/, 'the report has the answers of the running server');
	return;
}

sub stopped_servers
{
	$cluster->stop(2);
	my $files = clean_report('no primary and no majority', '-D', $data{2});

	like($files->{'index.txt'}, qr/^node2 \(member 2\), all answers: its server is not running/m, 'the index names the stopped server');
	like($files->{'1-node1/status.txt'}, qr/own_role/, "the other member is found, and asked with the stopped member's login");
	like($files->{'2-node2/messages.log'}, qr/joined cluster/, "the stopped server's messages come from its file");
	hung_file(2, 'messages', qr/^The local member's files: a read from its consensus directory hangs/m);

	hung_file(1, 'identity', qr/^The local member's hosts and files: a read from its consensus directory hangs/m);

	$cluster->wait_until('the file has the demotion', sub { slurp_file("$data{1}.pgraft/messages") =~ /demotes/ });
	$cluster->kill9(1);
	append_to_file("$data{1}/postgresql.conf", "hush syntax error\n");
	$files = clean_report('no server, and a broken configuration', '-D', $data{1});
	like($files->{'1-member/messages.log'}, qr/demotes this server/, 'the messages outlast kill -9');
	like($files->{'index.txt'}, qr/0 of 1 known.*configuration could not be read/s, 'the index says that nobody has answered');

	$cluster->start(2);
	$files = clean_report('after a restart', '-h', $sockets, '-p', $port{2});
	like($files->{'2-node2/messages.log'}, qr/joined cluster/, 'the messages outlast a restart');
	like($files->{'index.txt'}, qr/^node1 \(member 1\), all answers: its server is down/m, 'the index names the member that is down');
	return;
}
