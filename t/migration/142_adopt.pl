# Copyright (c) 2026, pgraft contributors

# "pgraftctl adopt" makes a database that pg_createcluster has made the first member of a
# cluster while clients write, with one restart.  "--check" changes nothing.  The server
# keeps its settings.  Its old standby joins without a new copy.  Another one joins from there and
# leaves again as an independent copy.
# After "pgraftctl leave" the server has the configuration that it had, to the byte.
#
# The test has its own /etc/postgresql and /var/lib/postgresql, in a mount namespace, and the
# programs of the tested build where postgresql-common looks for them.

use strict;
use warnings FATAL => 'all';

use PgraftDebian;
use Test::More;

# Before PostgreSQL::Test::Utils redirects our output.
BEGIN { PgraftDebian::enter() if !$ENV{PGRAFT_IN_NETWORK}; }

use PgraftCtl;
use PgraftWriter;
use PostgreSQL::Test::Utils;

my ($version) = slurp_output('pg_config', '--version') =~ /PostgreSQL (\d+)/;
my $configuration = "/etc/postgresql/$version/shop";
my $log = "/var/log/postgresql/postgresql-$version-shop.log";
my @shop = ('--cluster', "$version/shop");

set_up('adopt');
$cluster->expect_failovers(crash => 'any', switchover => 2);
$sockets = '/var/run/postgresql';
$data{1} = "/var/lib/postgresql/$version/shop";
$ENV{PGUSER} = $user;
make_shop();
my $before = fingerprint();

changes_that_wait();
look_first();
proxy_logins();
adopt_under_load();
adopt_again();
standby_that_was_there();
copy_of_a_member_elsewhere();
standby_that_leaves();
leave();
done_testing();

sub slurp_output
{
	my (@command) = @_;

	IPC::Run::run(\@command, '>', \my $out) or die "\"@command\" failed";
	return $out;
}

# With what a grown server has: its own libraries, an archive, more workers, ALTER SYSTEM.
sub make_shop
{
	system_or_bail('pg_createcluster', '-p', $port{1}, $version, 'shop', '--', '--no-sync');
	append_to_file("$configuration/conf.d/shop.conf",
		"wal_level = logical\nmax_worker_processes = 20\narchive_mode = on\narchive_command = 'true'\nfsync = off\n");
	append_to_file("$configuration/postgresql.conf", "# the last line has no end");
	append_to_file("$data{1}/postgresql.auto.conf", "shared_preload_libraries = 'auto_explain'\nwork_mem = '5MB'\n");
	system_or_bail('pg_ctlcluster', $version, 'shop', 'start');
	$cluster->query(1, 'CREATE TABLE orders (name text, value bigint)');

	system_or_bail('pg_basebackup', '-D', $data{3}, '-R', '-C', '-S', 'old', '--no-sync', '-c', 'fast', '-d', $cluster->connection(1));
	append_to_file("$data{3}/postgresql.conf", "port = $port{3}\nunix_socket_directories = '$sockets'\nlisten_addresses = '127.0.0.2'\nmax_worker_processes = 20\nprimary_slot_name = 'old'\n");
	append_to_file("$data{3}/$_", "local all all trust\n") for 'pg_hba.conf', 'pg_ident.conf';
	system_or_bail('sed', '-i', 'd', "$data{3}/pg_ident.conf");
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{3}, '-l', "$data{3}.log");
	return;
}

# of all files that hold the configuration: names, permissions, contents
sub fingerprint
{
	return slurp_output('sh', '-c', "cd / && find .$configuration .$data{1}/*.conf -type f -printf '%p %m\\n' -exec sha256sum {} + | sort");
}

sub starts { return scalar(() = slurp_file($log) =~ /starting PostgreSQL/g); }

# Nobody has reloaded the files.
sub changes_that_wait
{
	my $file = "$data{1}/postgresql.auto.conf";
	my $original = slurp_file($file);
	my @check = ('adopt', @shop, '--check', '--port', $consensus_port{1});

	append_to_file($file, "shared_preload_libraries = 'auto_explain, auth_delay'\nmax_connections = 111\n");
	my (undef, $plan) = pgraftctl(@check);
	like($plan, qr/shared_preload_libraries = 'auto_explain, auth_delay, pgraft'/, 'a library that waits for a restart stays');
	like($plan, qr/earlier changes are pending restart.*max_connections = '111' +\(now '100'\)/s, 'the plan shows what else the restart brings');
	like($plan, qr/Files that change:.*\Q$file\E/s, 'the plan names the file of ALTER SYSTEM');
	append_to_file($file, "port = $port{2}\n");
	refused(\@check, 1, qr/a change of "port" is pending restart/, 'adopt of a server whose port would change');
	truncate($file, 0) or die "could not truncate \"$file\": $!";
	succeeds(\@check, qr/shared_preload_libraries = 'pgraft'/, 'adopt --check after a library was removed');
	append_to_file($file, $original);
	return;
}

sub look_first
{
	my ($status, $plan, $error) = pgraftctl('adopt', @shop, '--check', '--port', $consensus_port{1});

	is($status, 0, 'adopt --check finds nothing in the way') or diag($error);
	like($plan, qr/shared_preload_libraries = 'auto_explain, pgraft' +\(now 'auto_explain'\)/, 'the plan shows a new value and the present one');
	like($plan, qr/stay as they are.*wal_level = 'logical'.*archive_mode = 'on'/s, 'the plan shows what stays');
	like($plan, qr/restarted once, with: pg_ctlcluster $version shop restart/, 'the plan names the restart');
	is(fingerprint(), $before, 'adopt --check changes no byte of the configuration');
	ok(!glob("$data{1}.*"), 'adopt --check leaves no files');
	refused([ 'adopt', @shop, '--port', $consensus_port{1} ], 1, qr/restart the server now.*--yes/s, 'adopt without a confirmation');
	is(fingerprint(), $before, 'adopt without a confirmation changes nothing');
	return;
}

# Each role owns a database of its name.
sub proxy_logins
{
	my %roles = (good => "PASSWORD 'a'", hashed => "PASSWORD 'md5" . 'a' x 32 . "'", bare => '', mighty => 'SUPERUSER',
		remote => "PASSWORD 'a'", closed => "PASSWORD 'a'");
	my $rules = slurp_file("$configuration/pg_hba.conf");

	$cluster->query(1, $_) for map { ("CREATE ROLE $_ LOGIN $roles{$_}", "CREATE DATABASE $_ OWNER $_") } keys %roles;
	$cluster->query(1, 'REVOKE CONNECT ON DATABASE closed FROM PUBLIC');
	truncate("$configuration/pg_hba.conf", 0) or die "could not truncate the rules: $!";
	append_to_file("$configuration/pg_hba.conf", "host remote remote,pgraft_proxy 0.0.0.0/0 pam\n$rules");
	my ($status, $plan, $error) = pgraftctl('adopt', @shop, '--check', '--port', $consensus_port{1}, '--address', '127.0.0.1');
	is($status, 0, 'logins that a proxy would refuse prevent no adoption');
	like($plan, qr/not yet through a proxy/, 'the result mentions them');
	like($error, $_, "the check warns: $_")
	  for qr/"hashed", because it has an MD5 hash/, qr/"bare", because it has no password/, qr/"mighty", because it is a superuser/,
	  qr/"remote" cannot use database "remote".*"pam"/, qr/"pgraft_proxy" cannot use database "remote"/,
	  qr/database "closed", because its role lacks CONNECT/;
	unlike($error, qr/"good"/, 'a login that will work gets no warning');

	truncate("$configuration/pg_hba.conf", 0) or die "could not truncate the rules: $!";
	append_to_file("$configuration/pg_hba.conf", $rules);
	$cluster->query(1, $_) for map { ("DROP DATABASE $_", "DROP ROLE $_") } keys %roles;
	return;
}

sub adopt_under_load
{
	my $started = starts();
	my $writer = PgraftWriter->new(
		program => $ENV{PGRAFT_WRITER},
		file => "$directory/orders",
		prefix => 'order',
		options => [ '--table', 'orders' ],
		servers => [ [ 1, $cluster->connection(1) ] ]);

	$cluster->wait_until('orders come in', sub { $writer->acknowledged > 100 });
	succeeds([ 'adopt', @shop, '--port', $consensus_port{1}, '--yes' ], qr/Member 1 of cluster "pgraft" is the primary, on port @{[ $port{1} ]}\./, 'adopt under load');
	my $goal = $writer->acknowledged + 100;
	$cluster->wait_until('orders come in again', sub { $writer->acknowledged > $goal });
	my @orders = grep { $_->{outcome} eq 'ack' } $writer->stop;

	is(starts() - $started, 1, 'the server was restarted once');
	my ($longest) = sort { $b <=> $a } map { $orders[$_]{end} - $orders[ $_ - 1 ]{end} } 1 .. $#orders;
	note(sprintf 'writes were interrupted for %.1f s', $longest);
	my %stored = map { $_ => 1 } split(/\n/, $cluster->query(1, 'SELECT name FROM orders'));
	is(scalar(grep { !$stored{ $_->{name} } } @orders), 0, 'no acknowledged row is missing');
	is($cluster->query(1, "SELECT string_agg(current_setting(name), '|' ORDER BY name) FROM pg_settings WHERE name IN"
			  . " ('archive_command', 'max_worker_processes', 'port', 'shared_preload_libraries', 'wal_level', 'work_mem')"),
		"true|20|$port{1}|auto_explain, pgraft|logical|5MB", 'the server keeps the values that it had');
	return;
}

sub adopt_again
{
	my $member = fingerprint();

	succeeds([ 'adopt', @shop, '--yes', '--port', 1 ], qr/is member 1 of cluster "pgraft" already/, 'a second adopt');
	is(fingerprint(), $member, 'a second adopt changes nothing');
	return;
}

# With the port that it has.
sub standby_that_was_there
{
	my @join = ('join', '-D', $data{3}, '--node-id', 3, '--port', $consensus_port{3}, '--from', from());

	$cluster->wait_until('the standby has replayed the restart', sub { $cluster->ask(3, "SELECT 1 FROM pg_stat_wal_receiver, orders HAVING count(*) = " . $cluster->query(1, 'SELECT count(*) FROM orders')) });

	# as right after a restart of the primary
	$cluster->query(3, "ALTER SYSTEM SET primary_conninfo = ''");
	$cluster->query(3, 'SELECT pg_reload_conf()');
	$cluster->wait_until('the standby does not stream', sub { $cluster->query(3, 'SELECT count(*) FROM pg_stat_wal_receiver') == 0 });
	my ($status, $said, $error) = pgraftctl(@join);

	is($status, 0, 'a standby of the adopted server joins') or diag($said, $error);
	unlike($said, qr/Cloning/, 'the joining standby is not copied again');
	like($said, qr/streams from the primary, on port @{[ $port{3} ]}\./, 'the joining standby keeps its port');
	is($cluster->query(3, 'SHOW listen_addresses'), '127.0.0.2,127.0.0.1', 'the joining standby keeps its listen addresses');
	is($cluster->query(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'old'"), 0, 'the old slot of the joining standby is dropped');
	succeeds([ 'remove', '3', '--yes', '-h', $sockets, '-p', $port{1} ], qr/Removed/, 'remove');
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{3});
	return;
}

sub from { return "host=$sockets port=$port{1} user=$user"; }

# The new primary has its configuration in its data, where the old one would look first.
sub copy_of_a_member_elsewhere
{
	succeeds([ 'join', member_options(2), '--from', from() ], qr/Member 2 .* streams from/, 'join from a primary of Debian');
	$cluster->wait_stable(primary => 1, standbys => [2]);
	succeeds([ 'switchover', '2', '--yes', '-h', $sockets, '-p', $port{1} ], qr/./, 'switchover');
	succeeds([ 'rejoin', '-D', $data{1}, '--force', '--yes' ], qr/Done/, 'rejoin --force of the server of Debian');
	ok(!-e "$data{1}/postgresql.conf" && !-e "$data{1}/pgraft.conf",
		"a server with Debian's layout does not get the configuration of the other member");
	$cluster->wait_stable(primary => 2, standbys => [1]);
	leave_with_unwritable_configuration();
	succeeds([ 'switchover', '1', '--yes', '-h', $sockets, '-p', $port{2} ], qr/./, 'switchover back');
	$cluster->wait_stable(primary => 1, standbys => [2]);
	return;
}

# A standby that leaves must change its start.conf.
sub leave_with_unwritable_configuration
{
	system_or_bail('mount', '--bind', '-o', 'ro', $configuration, $configuration);
	refused([ 'leave', @shop, '--yes' ], 1, qr/cannot write to directory "\Q$configuration\E"/, 'leave with a read-only configuration');
	system_or_bail('umount', '--lazy', $configuration);    # the server may be reading a file there
	is($cluster->query(2, 'SELECT count(*) FROM pgraft_get_nodes()'), 2, 'the refused standby is still a member');
	return;
}

sub standby_that_leaves
{
	my $from = from();

	is(join(' ', map { $cluster->query(2, "SHOW $_") } qw(max_worker_processes wal_level work_mem)), '20 logical 5MB', 'the standby has the values of the primary');
	refused([ 'leave', @shop, '--yes' ], 1, qr/has other members: 2.*switchover/s, 'leave of a primary that others follow');
	$cluster->query(1, "SET client_min_messages = error; CREATE SUBSCRIPTION feed CONNECTION 'host=/nowhere' PUBLICATION feed WITH (connect = false)");
	$cluster->query(1, 'ALTER SUBSCRIPTION feed ENABLE');
	succeeds([ 'leave', '-D', $data{2}, '--yes', '--from', $from ], qr/is stopped.*pg_ctl start/s, 'leave of a standby');
	is($cluster->query(1, 'SELECT count(*) FROM pgraft_get_nodes()'), 1, 'the cluster no longer counts a standby that has left');
	is($cluster->query(1, "SELECT count(*) FROM pg_roles WHERE rolname = 'pgraft_node2'"), 0, 'the role of a standby that has left is dropped');
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{2}, '-l', "$data{2}.log");
	system_or_bail('pg_ctl', 'promote', '-s', '-w', '-D', $data{2});
	is($cluster->query(2, "INSERT INTO orders VALUES ('own') RETURNING name"), 'own', 'the copy is a server of its own');
	is($cluster->query(2, 'SHOW shared_preload_libraries'), 'auto_explain', 'the copy runs without pgraft');
	is($cluster->query(2, 'SELECT subenabled, subslotname IS NULL FROM pg_subscription'), 'f|t', "the copy takes no changes from the cluster's subscription");
	return;
}

sub leave
{
	my $started = starts();
	my $rows = $cluster->query(1, 'SELECT count(*) FROM orders');

	succeeds([ 'leave', @shop, '--yes' ], qr/is now an ordinary PostgreSQL server/, 'leave of the last member');
	is(starts() - $started, 1, 'leave restarts the server once');
	is(fingerprint(), $before, 'the configuration is the original, to the byte');
	is($cluster->query(1, "INSERT INTO orders SELECT 'plain' WHERE (SELECT count(*) FROM orders) = $rows RETURNING name"), 'plain', 'the server has all rows, and accepts writes');
	is($cluster->query(1, "SELECT count(*) FROM pg_roles WHERE rolname ~ '^pgraft_(node|repl)'"), 0, 'the roles of members are gone');
	is($cluster->query(1, "SELECT count(*) FROM pg_extension WHERE extname = 'pgraft'"), 1, 'leave keeps the extension by default');
	succeeds([ 'leave', @shop, '--yes' ], qr/is not a member/, 'a second leave');
	return;
}
