# Copyright (c) 2026, pgraft contributors

# pgraftctl config changes a setting on all members, or on none if one of them refuses it.  A
# member that was away gets the value when it is back.  A rolling restart brings the values into
# force that need one.  pgraftctl check shows what differs.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('config');
$cluster->expect_failovers(crash => 'any', switchover => 'any');
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
add_member(2);
ok(-e "$data{1}/pgraft.cluster.conf", 'no process has to log that the file of the settings is missing');
raised();
my $primary = $cluster->wait_stable;
my ($standby, $absent) = grep { $_ != $primary } 1 .. 3;
change_one();
of_the_primary();
refusals();
own_key();
risks();
away();
differences();
editor();
as_typed();
lost_store();
together();
large_values();
lowered();
full_store();
not_started();
left();
done_testing();

# A value of 12 kB does not fit into the packet of a login.
sub large_values
{
	my $file = "$directory/large.conf";

	succeeds([ 'config', 'set', at(1), 'search_path=public, ' . 'x' x 12_000 ], qr/^Done/, 'config set of a long value');
	succeeds([ 'config', 'set', at(1), qw(--reset search_path) ], qr/^Done/, 'config set --reset of a long value');
	append_to_file($file, "search_path = '" . 'x' x 2_000_000 . "'\n");
	refused([ 'config', 'edit', '--yes', at(1), $file ], 1, qr/settings are too large.*max_entry_size/s, 'a value beyond the size of an entry');
	return;
}

# Without a terminal the question is an error.
sub risks
{
	for my $setting (qw(synchronous_commit=off Synchronous_Commit=LOCAL fsync=f full_page_writes=0))
	{
		refused([ 'config', 'set', at(1), 'work_mem=9MB', $setting ], 1, qr/warning: with .*Acknowledged commits can be lost.*--yes/s, "config set $setting");
	}
	{
		local $ENV{EDITOR} = 'echo fsync = off >>';
		my (undef, undef, $error) = pgraftctl('config', 'edit', '--yes', at(1));
		like($error, qr/warning: with fsync = off/, 'config edit warns of the risk of fsync = off');
	}
	is_deeply([ everywhere('synchronous_commit') ], [ ('on') x 3 ], 'a refused change is not made');
	succeeds([ 'config', 'set', at(1), 'fsync=on', 'synchronous_commit=remote_apply' ], qr/Done/, 'config set of safe values');
	succeeds([ 'config', 'set', at(1), '--reset', 'fsync', 'synchronous_commit' ], qr/Done/, 'config set --reset of the safe values');
	return;
}

sub add_member
{
	my ($id) = @_;

	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/streams from the primary/, "join of member $id");
	return;
}

# A new member begins with the values of the cluster, for which the others still wait.
sub raised
{
	succeeds([ 'config', 'set', at(1), 'max_connections=130' ],
		qr/^Member 1 needs a restart for: max_connections\nMember 2 needs .*"pgraftctl restart --rolling --pending/s, 'config set of a value that needs a restart');
	add_member(3);
	$cluster->wait_stable;
	is_deeply([ everywhere('max_connections') ], [ 100, 100, 130 ], 'a new member starts with the new value');
	succeeds([ 'config', 'set', '--yes', '--restart', at(1), 'max_connections=130' ],
		qr/Member 3 needs no restart.*Restarting member 1/s, 'config set --restart');
	is_deeply([ everywhere('max_connections') ], [ (130) x 3 ], 'after config set --restart the value is in force on all members');
	succeeds([ 'check', at(2) ], qr/^No differences were found between the members that answer\.$/, 'check of equal members');
	return;
}

sub change_one
{
	succeeds([ 'config', 'set', at(2), 'work_mem=5MB', 'timezone=Asia/Tokyo' ], qr/^Done: the change is in effect/, 'config set');
	is_deeply([ everywhere('work_mem') ], [ ('5MB') x 3 ], 'each member has the new value');
	is($cluster->query(1, 'SELECT count(*) FROM pgraft_kv'), 0, 'the shared settings do not appear among the keys of applications');
	is($cluster->query(1, "SELECT count(*) FROM pgraft_log_entries(1, 1000000) WHERE data_text LIKE '%work_mem%'"), 0, 'readers of the log do not see values');
	succeeds([ 'config', 'show', at(3), '-f', 'json' ], qr/"Setting":"TimeZone","Value":"Asia\/Tokyo","Set for":"all members".*"Setting":"work_mem"/s, 'config show');
	succeeds([ 'settings', at(3) ], qr/\| work_mem +\| 5MB +\| cluster: pgraftctl config/, 'pgraftctl settings shows where a value comes from');
	succeeds([ 'config', 'show', at(3), 'Work_Mem', 'port' ], qr/\| port .* on member 1; .*\| work_mem /s, 'config show of two settings');
	succeeds([ 'config', 'set', at(2), '--reset', 'timezone' ], qr/^Done/, 'config set --reset');
	isnt($cluster->query($_, 'SHOW timezone'), 'Asia/Tokyo', "member $_ has the value of its files again") for 1 .. 3;
	return;
}

sub of_the_primary
{
	my %values = ('pgraft.synchronous_standbys' => '2', 'pgraft.failover_timeout' => '20s', 'pgraft.stall_timeout' => '1min');
	my @names = sort keys %values;

	is_deeply([ everywhere('pgraft.synchronous_standbys') ], [ ('majority') x 3 ], 'each member of a new cluster asks for a majority');
	succeeds([ 'settings', at(3) ], qr/\| \Q$_\E +\| \w+ +\| cluster: the primary's value applies/, "pgraftctl settings shows $_") for @names;
	succeeds([ 'config', 'set', at(2), map { "$_=$values{$_}" } @names ], qr/^Done/, 'config set of values that the primary decides');
	is_deeply([ everywhere($_) ], [ ($values{$_}) x 3 ], "each member has the new $_") for @names;
	succeeds([ 'config', 'set', at(2), map { ('--reset', $_) } @names ], qr/^Done/, 'config set --reset of the values that the primary decides');
	is_deeply([ everywhere('pgraft.synchronous_standbys') ], [ ('majority') x 3 ], 'config set --reset restores the value that init has set');
	return;
}

sub refusals
{
	my @somebody = ('-d', "host=127.0.0.1 port=$port{$primary} user=somebody password=simple");

	$cluster->query($primary, "CREATE ROLE somebody LOGIN PASSWORD 'simple'");
	my %wrong = (
		'work_mem=much' => qr/invalid value for parameter "work_mem": "much"/,
		'pgraft.failover_timout=10s' => qr/unrecognized configuration parameter.*Did you mean "pgraft\.failover_timeout"/s,
		'wrok_mem=5MB' => qr/unrecognized configuration parameter "wrok_mem"/,
		'synchronous_standby_names=x' => qr/belongs to pgraft.*"pgraft\.synchronous_standbys"/s,
		'primary_conninfo=x' => qr/belongs to pgraft.*pgraft\.conf/s,
		'pgraft.site=east' => qr/cannot have one value for all members/,
		'port=5432' => qr/cannot have one value for all members/,
		'shared_preload_libraries=pgraft,nowhere' => qr/library "nowhere" is not installed/,
		'session_preload_libraries=nowhere' => qr/library "nowhere" is not installed/,
		'local_preload_libraries=$libdir/auto_explain' => qr/nobody could log in to member 1.*not allowed/s,
		'dynamic_library_path=/nowhere' => qr/"shared_preload_libraries" needs it in/,
		'statement_timeout=30' => qr/30 ms would lock all clients out/,
		'wal_sender_timeout=60' => qr/60 ms would lock all standbys out/,
		'default_transaction_read_only=on' => qr/locks clients out.*--yes/s,
		'min_wal_size=2MB' => qr/must be at least twice "wal_segment_size"/,
		'shared_preload_libraries=auto_explain' => qr/must contain "pgraft"/,
		'pgraft.heartbeat_interval=1min' => qr/at most a third/,
		'pgraft.max_entry_size=16MB' => qr/"pgraft\.cache_size" .* at least twice/,
		'pgraft.ssl_ca_file=ca.crt' => qr/must be set together/,
		'ssl=on' => qr/could not read file "server\.crt"/,
		'wal_level=minimal' => qr/must be "replica" or "logical"/,
		'max_replication_slots=0' => qr/"max_replication_slots" must be at least [1-9]/,
		'max_wal_senders=1' => qr/must be at least 2/);

	for my $change (sort keys %wrong)
	{
		refused([ 'config', 'set', at(1), 'maintenance_work_mem=70MB', $change ], 1, $wrong{$change}, "config set $change");
	}
	symlink("$directory/unmounted", "$directory/link") or die "could not create a link: $!";
	for my $place ("$directory/no/such", "$data{1}/PG_VERSION", "$directory/link/", '')
	{
		refused([ 'config', 'set', at(1), 'logging_collector=on', "log_directory=$place" ], 1,
			qr/could not create log files in directory "\Q$place\E"/, "config set log_directory=$place");
	}
	refused([ 'config', 'set', at(1), 'logging_collector=on', 'log_filename=%Y/%m.log' ], 1,
		qr{could not create log files in directory "log/\d{4}".*each later date}s, 'config set log_filename with a missing directory');
	refused([ 'config', 'set', at(1), 'logging_collector=on', "log_directory=$_->[0]", "log_filename=$_->[1]" ], 1,
		qr/could not write log file .*: Is a directory/, "config set log_filename=$_->[1]")
	  for [ 'new', '' ], [ 'new', 'sub/' ], [ 'new', '.' ], [ 'new', '..' ], [ $data{1}, 'base' ];
	append_to_file("$directory/locked.log", '');
	chmod(0400, "$directory/locked.log") or die "could not change the mode: $!";
	refused([ 'config', 'set', at(1), 'logging_collector=on', "log_directory=$_->[0]", "log_filename=$_->[1]" ], 1,
		qr/could not write log file .*: $_->[2]/, "config set with a log file that gives \"$_->[2]\"")
	  for [ $directory, 'locked.log', 'Permission denied' ], [ 'new', 'x' x 300, 'File name too long' ];
	is($cluster->ask(1, "SELECT 'good' FROM pgraft_check_settings('{logging_collector,log_directory,log_filename}', '{on,$_}')"), 'good',
		"logging to $_ is accepted") for 'new,./x.log', 'new,.x', "$data{1},global/x.log";
	is($cluster->ask(1, "SELECT 'good' FROM pgraft_check_settings('{logging_collector,log_directory}', '{$_}')"), 'good', "logging with $_ is accepted")
	  for 'on,new', "on,$directory/new/", "on,$directory", "off,$directory/no/such", 'on,NULL';
	refused([ 'config', 'set', @somebody, 'maintenance_work_mem=70MB' ], 1,
		qr/permission denied to set parameter "maintenance_work_mem".*superuser/s, 'config set as an ordinary role');
	refused([ 'config', 'show', @somebody ], 1, qr/permission denied for function pgraft_ha_member_list/, 'config show as an ordinary role');
	refused([ 'check', @somebody ], 1, qr/"somebody" is not a superuser/, 'check as an ordinary role');
	refused([ 'config', 'set', at(1), 'work_mem' ], 2, qr/config set NAME=VALUE/, 'config set without a value');
	is_deeply([ everywhere('maintenance_work_mem') ], [ ('64MB') x 3 ], 'a refused change changes nothing');
	return;
}

# PostgreSQL does not check the encoding of a connection's options.
sub own_key
{
	my $said = '';

	$cluster->query($primary, "CREATE DATABASE unicode TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C'");
	local $ENV{PGOPTIONS} = "-c my.key=\377settings";
	IPC::Run::run([ 'psql', '-X', at($primary), '-U', $user, '-d', 'unicode', '-c', 'CREATE EXTENSION pgraft',
			'-c', "SELECT pgraft_kv_get(current_setting('my.key'))" ], '>&', \$said);
	like($said, qr/invalid byte sequence/, 'no client can name the key of the settings');
	return;
}

# It comes back with an option that makes it refuse what the others would accept.
sub away
{
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$absent});
	$cluster->wait_until('a majority answers', sub { defined $cluster->ask($standby, 'SELECT revision FROM public.pgraft_hba()') });
	my ($status, $said, $error) = pgraftctl('config', 'set', at($standby), 'work_mem=6MB');
	is($status, 0, 'config set without one member');
	like($error, qr/could not connect to member $absent.*member $absent applies the change as soon as it can/s, 'the missing member is named');
	($status, $said) = pgraftctl('check', at($primary));
	is($status, 1, 'check reports a member that does not answer as a difference');
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{$absent}, '-l', "$data{$absent}.log", '-o', '-c superuser_reserved_connections=30 -c geqo=on');
	$cluster->wait_ok('a member that was away gets the new value', sub { ($cluster->ask($absent, 'SHOW work_mem') // '') eq '6MB' });
	refused([ 'config', 'set', at($primary), 'max_connections=25' ], 1,
		qr/greater than the number of reserved connections, which is 30.*member $absent refused the change, and no member was changed/s,
		'a change that one member refuses');
	(undef, $said, $error) = pgraftctl('config', 'set', at($primary), 'geqo=off');
	like("$error$said", qr/member $absent keeps the value of geqo from the command line.*not in effect on all members/s,
		'a value that the command line overrides is not reported as in force');
	append_to_file("$data{$standby}/postgresql.conf", "GEQO_Effort = 7\n");
	my $line = () = slurp_file("$data{$standby}/postgresql.conf") =~ /\n/g;
	(undef, $said, $error) = pgraftctl('config', 'set', at($primary), 'geqo_effort=6');
	like("$error$said", qr/member $standby keeps the value of geqo_effort from line $line of ".*postgresql\.conf".*not in effect on all members/s,
		'a value that a line at the end of postgresql.conf overrides is not reported as in force');
	system_or_bail('sed', '-i', '/^GEQO_Effort /d', "$data{$standby}/postgresql.conf");
	pgraftctl('config', 'set', at($primary), '--reset', 'geqo', 'geqo_effort');
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{$absent}, '-l', "$data{$absent}.log", '-o', '');
	$cluster->wait_stable;
	is($cluster->query(1, "SELECT value FROM pgraft_common_settings() WHERE name = 'max_connections'"), 130,
		'a refused value of max_connections is not stored');
	return;
}

# The advice of the first difference is followed as it is printed.
sub differences
{
	my $hba = slurp_file("$data{$standby}/pg_hba.conf");

	$cluster->query($standby, "ALTER SYSTEM SET pgraft.$_") for 'site = west', 'readers = off', 'hold_level = on';
	$cluster->query($standby, "ALTER SYSTEM SET work_mem = '9MB'");
	append_to_file("$data{$standby}/pg_hba.conf", "host all somebody 192.0.2.0/24 md5\n");
	$cluster->query($standby, 'SELECT pg_reload_conf()');
	$cluster->wait_until('the member has another value', sub { ($cluster->ask($standby, 'SHOW work_mem') // '') eq '9MB' });
	my ($status, $said) = pgraftctl('check', at(1), '-f', 'tsv');
	is($status, 1, 'check exits with code 1 if members differ');
	like($said, qr/^pg_hba\.conf\thost all somebody 192\.0\.2\.0 255\.255\.255\.0 md5\t(?:missing on members \d, \d; present on member $standby|present on member $standby; missing on members \d, \d)\t/m, 'check compares pg_hba.conf');
	like($said, qr/^setting\twork_mem\t(?=.*6MB on members \d, \d).*9MB on member $standby\b/m, 'check compares settings');
	is(scalar(split /\n/, $said), 3, 'check shows only the real differences') or diag($said);
	my ($advice) = $said =~ /^setting\twork_mem.*Run "(.*)"\./m;
	like(`$advice`, qr/^Member $standby had its own value of work_mem by ALTER SYSTEM/, 'the advice replaces the value of ALTER SYSTEM');
	is_deeply([ everywhere('work_mem') ], [ ('6MB') x 3 ], 'all members have one value again');
	truncate("$data{$standby}/pg_hba.conf", length($hba)) or die "could not truncate pg_hba.conf: $!";
	$cluster->query($standby, 'SELECT pg_reload_conf()');
	succeeds([ 'check', at(1), '-f', 'json' ], qr/^\[\]$/, 'check after the repair');
	return;
}

sub editor
{
	local $ENV{EDITOR} = q{sed -i -e "s/6MB/7MB/" -e '$a temp_buffers 10MB # simple'};

	refused([ 'config', 'edit', at(1) ], 1, qr/Apply these changes to cluster "pgraft"\?.*your text is in \S*-\w{6}\.conf/s, 'config edit without a confirmation');
	is($cluster->query(1, 'SHOW work_mem'), '6MB', 'what was not confirmed is not applied');
	succeeds([ 'config', 'edit', '--yes', at(1) ], qr/^-work_mem = '6MB'\n\+work_mem = '7MB'\n\+temp_buffers = '10MB'\nDone/, 'config edit');
	is_deeply([ everywhere('work_mem'), everywhere('temp_buffers') ], [ ('7MB') x 3, ('10MB') x 3 ], 'the edited values are in force');
	$ENV{EDITOR} = 'sed -i /temp_buffers/d';
	succeeds([ 'config', 'edit', '--yes', at(1) ], qr/^-temp_buffers = '10MB'\nDone/, 'config edit that removes a line');
	is_deeply([ everywhere('temp_buffers') ], [ ('8MB') x 3 ], 'config edit resets a setting whose line was removed');
	my $shared = $cluster->query(1, q{SELECT string_agg(format('%s = %L', name, value), E'\r\n') FROM public.pgraft_common_settings()});
	my @from_input = ('pgraftctl', 'config', 'edit', '--yes', at(1), '-');
	my ($said, $error);
	IPC::Run::run(\@from_input, '<', \"\xEF\xBB\xBF$shared\r\ntemp_buffers = 9MB", '>', \$said, '2>', \$error);
	like("$said$error", qr/^\+temp_buffers = '9MB'\nDone/, 'config edit reads standard input');
	refused([ @from_input[ 1 .. $#from_input ] ], 1, qr/standard input is empty/, 'config edit after a program that printed nothing');
	append_to_file("$directory/shared", "\r\n");
	refused([ 'config', 'edit', '--yes', at(1), "$directory/shared" ], 1, qr/file ".*shared" is empty/, 'config edit with a blank file');
	append_to_file("$directory/shared", $shared);
	succeeds([ 'config', 'edit', '--yes', at(1), "$directory/shared" ], qr/^-temp_buffers = '9MB'\nDone/, 'config edit with a file');
	ok(-e "$directory/shared", "config edit does not remove the user's file");
	$ENV{EDITOR} = 'true';
	succeeds([ 'config', 'edit', at(1) ], qr/^Nothing was changed/, 'config edit without a change');
	return;
}

sub as_typed
{
	my $file = "$directory/typed";

	succeeds([ 'config', 'set', at(1), "cursor_tuple_fraction = 0.2\r", "search_path='a, ''b'''" ], qr/^Done/, 'config set of lines of a file');
	is($cluster->query(1, "SELECT string_agg(value, '|' ORDER BY name) FROM public.pgraft_common_settings() WHERE name ~ '^(cursor|search)'"),
		"0.2|a, 'b'", 'blanks and quotes are not part of the values');
	local $ENV{EDITOR} = "cp $file";
	append_to_file($file, "\0w\0o\0r\0k");
	refused([ 'config', 'edit', '--yes', at(1) ], 1, qr/line 1 .* is not text/, 'config edit of a file in UTF-16');
	for my $line ('work_mem = much', 'wrok_mem = 5MB', "application_name = 'caf\xE9'", 'wal_level = minimal')
	{
		# the two sizes are good only together
		truncate($file, 0);
		append_to_file($file, "# sizes\npgraft.max_entry_size = 16MB\n\n$line\npgraft.cache_size = 32MB\nmaintenance_work_mem = 9MB\n");
		refused([ 'config', 'edit', '--yes', at(1), $file ], 1, qr/hint: See line 4\.$/m, 'config edit with ' . $line =~ s/\xE9/ in Latin-1/r);
	}
	$cluster->query(1, "ALTER SYSTEM SET pgraft.ssl_ca_file = 'ca.crt'");
	truncate($file, 0);
	append_to_file($file, "work_mem = 9MB\n");
	refused([ 'config', 'edit', '--yes', at(1), $file ], 1, qr/\A(?!.*See line).*must be set together/s, "config edit blames no line for a member's own error");
	$cluster->query(1, 'ALTER SYSTEM RESET pgraft.ssl_ca_file');
	succeeds([ 'config', 'set', at(1), '--reset', 'cursor_tuple_fraction', 'search_path' ], qr/^Done/,
		'config set --reset of the settings from a file');
	return;
}

sub lost_store
{
	$cluster->query(1, 'SELECT pgraft_kv_reset()');
	$cluster->wait_ok('settings survive an emptied store', sub { $cluster->query(1, "SELECT count(*) FROM pgraft_common_settings() WHERE value = '7MB'") == 1 });
	return;
}

sub together
{
	succeeds([ 'config', 'set', at(1), 'pgraft.max_entry_size=4MB', 'pgraft.cache_size=8MB' ], qr/needs a restart/, 'config set of values that need each other');
	refused([ 'config', 'set', at(1), '--reset', 'pgraft.cache_size' ], 1, qr/at least twice/,
		'config set --reset of one of two values that need each other');
	succeeds([ 'config', 'set', at(1), '--reset', 'pgraft.max_entry_size', 'pgraft.cache_size' ], qr/^Done/,
		'config set --reset of both values that need each other');
	is($cluster->query($_, 'SELECT count(*) FROM pg_settings WHERE pending_restart'), 0, "member $_ has no pending restart any more") for 1 .. 3;
	return;
}

# Standbys are restarted first, with less room than the primary still has.  Commits wait for
# both standbys at first, and after the switchover only for the old primary.
sub lowered
{
	for my $id (1 .. 3)
	{
		$cluster->query($id, 'ALTER SYSTEM SET pgraft.site = ' . ($id == $primary ? 'east' : 'west'));
		$cluster->query($id, 'ALTER SYSTEM SET pgraft.synchronous_site = other');
		$cluster->query($id, 'SELECT pg_reload_conf()');
	}
	succeeds([ 'config', 'set', '--yes', '--restart', at(1), 'max_connections=40', 'pgraft.max_store_size=1MB' ],
		qr/Restarting member \d .*Restarting member \d .*is now the primary.*Restarting member/s, 'config set --restart of a lower value');
	is_deeply([ everywhere('max_connections') ], [ (40) x 3 ], 'the lower value is in force everywhere');
	for my $id (1 .. 3)
	{
		$cluster->query($id, 'ALTER SYSTEM RESET pgraft.synchronous_site');
		$cluster->query($id, 'SELECT pg_reload_conf()');
	}
	return;
}

# lowered() has made the store small.  The new value needs more room than any key that was refused.
sub full_store
{
	my $id = $cluster->wait_stable;
	my ($other) = grep { $_ != $id } 1 .. 3;
	my $fill = q{DO $$ BEGIN FOR i IN 1 .. 100 LOOP PERFORM pgraft_kv_put('%1$d/' || i, repeat('x', %1$d)); END LOOP;
		EXCEPTION WHEN configuration_limit_exceeded THEN END $$};

	$cluster->query($id, sprintf($fill, $_)) for 100000, 2000, 1;
	is($cluster->query($id, 'SELECT memory_bytes = max_memory_bytes FROM pgraft_kv_get_stats()'), 't', 'clients fill the store, and leave the reserve alone');
	succeeds([ 'config', 'set', at($other), 'search_path=' . 'public,' x 100 . 'public' ], qr/^Done/, 'config set in a full store');
	succeeds([ 'config', 'set', '--yes', '--restart', at($id), '--reset', 'search_path', 'pgraft.max_store_size' ],
		qr/Restarting member/, 'config set that makes a full store larger');
	return;
}

# PostgreSQL looks for a certificate when it starts, and the files have none.
sub not_started
{
	my $id = $cluster->wait_stable;
	my ($other) = grep { $_ != $id } 1 .. 3;
	my @files = map { ("$data{$_}/server.crt", "$data{$_}/server.key") } 1 .. 3;

	append_to_file($_, '') for @files;
	chmod(0644, @files);
	refused([ 'config', 'set', at($id), 'ssl=on' ], 1, qr/wrong owner or permissions/, 'config set with a key that everybody can read');
	chmod(0600, @files);
	succeeds([ 'config', 'set', at($id), 'ssl=on' ], qr/^Done/, 'config set of a value with which no server starts');
	my $started = $cluster->query($other, 'SELECT pg_postmaster_start_time()');
	refused([ 'restart', '--yes', at($id), $other ], 1, qr/would not start again: could not load server certificate/,
		'restart with a value with which no server starts');
	is($cluster->ask($other, 'SELECT pg_postmaster_start_time()'), $started, 'a refused restart does not stop the member');
	pgraftctl('config', 'set', '--reset', at($id), 'ssl');

	# only a real start creates the socket
	$cluster->query($other, "ALTER SYSTEM SET unix_socket_directories = '/nowhere'");
	refused([ 'restart', '--yes', '--timeout', 2, at($id), $other ], 3, qr/did not report within 2 s.*pgraftctl start/s, 'restart without a socket');
	eventually(sub { slurp_file("$data{$other}.log") }, qr/FATAL: +could not create lock file/,
		'a member that cannot create its socket does not start');
	$cluster->wait_until('its postmaster has ended', sub { !-e "$data{$other}/postmaster.pid" });
	system_or_bail('sed', '-i', '/^unix_socket_directories /d', "$data{$other}/postgresql.auto.conf");
	chmod(0700, $files[0]);
	system_or_bail('env', "TMPDIR=$files[0]", 'pg_ctl', 'start', '-s', '-D', $data{$other}, '-l', "$data{$other}.log");
	$cluster->wait_ok('the member starts after the wrong line was removed', sub { $cluster->wait_stable });

	# its TMPDIR is a file
	is((pgraftctl('restart', '--yes', at($id), $other))[0], 0, 'restart without a temporary directory');
	$cluster->wait_stable;
	return;
}

sub left
{
	my $id = $cluster->wait_stable == 1 ? 2 : 1;

	$cluster->start_run($id);
	$cluster->wait_until('the supervisor has taken over the server', sub { $cluster->said($id) =~ /taking over/ });
	refused([ 'leave', '--yes', '-D', $data{$id} ], 1, qr/would start the server again/, 'leave of a supervised standby');
	$cluster->stop_run($id, 'TERM');
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{$id}, '-l', "$data{$id}.log");
	$cluster->wait_stable;
	succeeds([ 'leave', '--yes', '-D', $data{$id}, '--from', "host=$sockets user=$user" ], qr/ordinary PostgreSQL server/, 'leave');
	like(slurp_file("$data{$id}/postgresql.conf"), qr/^max_connections = '40'\nwork_mem = '7MB'\n\z/m, 'a server that leaves keeps the settings of the cluster');
	return;
}

sub everywhere { my ($name) = @_; return map { $cluster->query($_, "SHOW $name") } 1 .. 3; }
sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }
