# Copyright (c) 2026, pgraft contributors

# "adopt" and "join" keep the certificate and the CA that clients rely on, and say what does not
# carry over from Patroni.  Each command that would lose a logical slot names it first.
# A password rotation does not restart the adopted member.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftPki;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('clients');
$cluster->expect_failovers(crash => 'any', switchover => 1);
$ENV{PGUSER} = $user;
my $members = "$directory/members";
my @from = ('--certificates', $members, '--from', "host=$sockets port=$port{1} user=$user");
my @adopt = ('adopt', '-D', $data{1}, '--port', $consensus_port{1}, '--certificates', $members);

make_servers();
plan_of_adopt();
adopt();
standby_with_certificate();
copy_without_certificate();
slots_are_named();
switch_over();
rotate_password();
inherited_files_and_libraries();
stop_primary();
done_testing();

# The company's CA has issued the certificates of two servers, and that of a client.
sub make_servers
{
	put_file("$directory/company.crt", authority('company'));
	for my $name (qw(db1 db2 shop))
	{
		put_file("$directory/$name.crt", issue($name, by => 'company', names => ['db.example.com'], purposes => $name eq 'shop' ? 'clientAuth' : 'serverAuth'));
		put_file("$directory/$name.key", key_of($name));
		chmod(0600, "$directory/$name.key") or die "could not chmod: $!";
	}
	succeeds([ 'tls', $members, qw(node1 node2 node3) ], qr/./, 'tls');
	system_or_bail('initdb', '-D', $data{1}, '-A', 'trust', '--no-sync');
	put_file("$data{1}/pg_hba.conf", "local all all trust\nlocal replication all trust\nhostssl all shop 127.0.0.1/32 cert\n");
	append_to_file("$data{1}/postgresql.conf", "port = $port{1}\nunix_socket_directories = '$sockets'\nwal_level = logical\npgraft.local_slots = cdc\nfsync = off\n"
		  . "cluster_name = 'shop'\nssl = true\nssl_ca_file = '$directory/company.crt'\n");
	append_to_file("$data{1}/postgresql.auto.conf", certificate('db1'));
	put_file("$data{1}/patroni.dynamic.json", '{"ttl": 20, "synchronous_mode": true, "synchronous_mode_strict": "on", "synchronous_node_count": 2, "slots": {"cdc": {}}}');
	$cluster->install_timers($data{1});
	start(1);
	$cluster->query(1, $_) for 'CREATE ROLE shop LOGIN', "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')";

	# Patroni copies the files of a permanent slot, too
	system_or_bail('pg_basebackup', '-D', $data{2}, '-R', '--no-sync', '-c', 'fast', '-d', $cluster->connection(1) . ' application_name=shop2');
	system_or_bail('cp', '-a', "$data{1}/pg_replslot/cdc", "$data{2}/pg_replslot/");
	append_to_file("$data{2}/postgresql.conf", "port = $port{2}\n");
	append_to_file("$data{2}/postgresql.auto.conf", certificate('db2'));
	start(2);
	return;
}

sub certificate { my ($name) = @_; return "ssl_cert_file = '$directory/$name.crt'\nssl_key_file = '$directory/$name.key'\n"; }
sub start { my ($id) = @_; return system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{$id}, '-l', "$data{$id}.log"); }
sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }

# The client verifies the server, and logs in with its own certificate.
sub client_works
{
	my ($id, $when) = @_;
	my $client = "host=db.example.com hostaddr=127.0.0.1 port=$port{$id} dbname=postgres user=shop sslmode=verify-full"
	  . " sslrootcert=$directory/company.crt sslcert=$directory/shop.crt sslkey=$directory/shop.key";

	return is(join('', run_command([ 'psql', '-XAt', '-d', $client, '-c', 'SELECT current_user' ])), 'shop', "the client logs in to server $id $when");
}

sub plan_of_adopt
{
	my (undef, $plan) = pgraftctl(@adopt, '--check');

	client_works(1, 'at first');
	like($plan, qr/keeps the certificate .*db1\.crt.*keeps the CA .*company\.crt/s, 'the plan names the files that stay');
	like($plan, qr/do not carry over.*\Q$_\E/s, "the plan says: $_")
	  for '--cluster-id shop', 'add --name', 'pgraft.synchronous_mode=strict', 'pgraft.synchronous_standbys=2', 'ttl of 20 s', 'permanent slots: cdc';
	(undef, $plan) = pgraftctl(@adopt, qw(--check --cluster-id shop --name node1 --server-certificate replace));
	like($plan, qr/ssl_cert_file = '[^']*node1\.crt' +\(now.*replaces "[^"]*db1\.crt".*keeps the CA/s, 'the plan names a certificate that is replaced');
	unlike($plan, qr/--cluster-id|--name|channel.binding/, 'names that are given need no advice');
	refused([ @adopt[ 0 .. 4 ], qw(--check --server-certificate keep) ], 1, qr/needs --certificates/, 'adopt --server-certificate alone');
	return;
}

sub adopt
{
	succeeds([ @adopt, '--yes' ], qr/is the primary/, 'adopt');
	client_works(1, 'after adopt');
	return;
}

sub join_member
{
	my ($id) = @_;
	my ($status, $said, $warnings) = pgraftctl('join', member_options($id), @from);

	is($status, 0, "server $id joins") or die "$said$warnings";
	return $warnings;
}

sub standby_with_certificate
{
	my $conninfo = $cluster->query(1, 'SHOW primary_conninfo');

	like($conninfo, qr/sslmode=require channel_binding=require/, 'members identify their primary by channel binding');
	$cluster->query(1, $_) for "ALTER SYSTEM SET primary_conninfo = 'sslmode=verify-ca'", 'SELECT pg_reload_conf()';
	$cluster->wait_until('the primary has that value', sub { ($cluster->ask(1, 'SHOW primary_conninfo') // '') =~ /verify-ca/ });
	refused([ 'join', member_options(2), @from ], 1, qr/would refuse this server's certificate.*--server-certificate replace/s, "join of members that verify with their own CA");
	$cluster->query(1, $_) for 'ALTER SYSTEM RESET primary_conninfo', 'SELECT pg_reload_conf()';
	$cluster->wait_until('the primary has its value again', sub { ($cluster->ask(1, 'SHOW primary_conninfo') // '') eq $conninfo });

	my $warnings = join_member(2);
	client_works(2, 'after join');
	like($warnings, qr/name "shop2" .* does not carry over.*synchronous_mode_strict does not carry over/s, 'join says what does not carry over');
	like($warnings, qr/run on this server: SELECT pg_drop_replication_slot\('cdc'\);/, 'join names the copy of a logical slot');
	unlike($warnings, qr/certificate/, 'join has no warning about certificates');
	return;
}

sub copy_without_certificate
{
	$cluster->query(1, 'ALTER SYSTEM SET shared_preload_libraries = pgraft, auto_explain');
	like(join_member(3), qr/this server presents the member's.*may refuse this server/s, "join warns that a copy lacks the primary's certificate");
	is($cluster->query(3, 'SHOW ssl_ca_file'), "$directory/company.crt", 'the copy verifies clients as the primary does');
	is($cluster->query(3, 'SHOW shared_preload_libraries'), 'pgraft, auto_explain', 'the copy preloads the libraries from ALTER SYSTEM');
	unlike(slurp_file("$data{3}/postgresql.auto.conf"), qr/^shared_preload_libraries/m, 'the list has moved to the file that leave removes');
	$cluster->query(1, 'ALTER SYSTEM RESET shared_preload_libraries');
	$cluster->wait_stable(primary => 1);
	return;
}

# Without --yes, each command ends at its question.
sub slots_are_named
{
	for my $command ([ 'switchover', at(1) ], [ 'switchover', 'node2', at(3) ], [ 'failover', at(2) ], [ 'restart', '--rolling', at(1) ],
		[ 'restart', '--force', 1, at(2) ], [ 'config', 'set', '--restart', 'shared_buffers=20MB', at(1) ], [ 'reinit', 2, at(1) ],
		[ 'remove', 'node1', at(3) ], [ 'rejoin', '--force', '-D', $data{2} ])
	{
		refused($command, 1, qr/loses these logical replication slots: cdc\n.*--yes/s, "@$command[0, 1]");
	}
	unlike((pgraftctl($_, 3, at(1)))[2], qr/slot/, "$_ of a standby without slots names none") for qw(restart reinit remove);
	like((pgraftctl(qw(switchover --at 2099-01-01), at(1)))[2], qr/slots: cdc\n/, 'a scheduled switchover names the slot');
	succeeds([ 'switchover', '--cancel', at(1) ], qr/Cancelled/, 'switchover --cancel');
	return;
}

sub switch_over
{
	my ($status, undef, $warnings) = pgraftctl('switchover', 2, '--yes', at(1));

	is($status, 0, 'a switchover with --yes loses the slot, as before');
	like($warnings, qr/slots: cdc\n/, 'a switchover names the logical slot that it loses');
	$cluster->wait_stable(primary => 2);
	client_works($_, 'after a switchover') for 1, 2;
	return;
}

# The adopted member has its port and "ssl" in postgresql.conf.
sub rotate_password
{
	my @join = ('join', member_options(1), '--certificates', $members, '--from', "host=$sockets port=$port{2} user=$user");
	my $started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');

	# ALTER SYSTEM puts the directory in double quotes
	$cluster->query(1, "ALTER SYSTEM SET unix_socket_directories = '$sockets'");
	unlink("$data{1}.pgpass") or die "could not remove the password file: $!";
	succeeds(\@join, qr/Stored a new password/, 'join of the adopted member');
	is($cluster->query(1, 'SELECT pg_postmaster_start_time()'), $started, 'a new password needs no restart');
	unlike(slurp_file("$data{1}/pgraft.conf"), qr/^(?:port|unix_socket_directories|ssl) /m, 'pgraft.conf does not override postgresql.conf');
	client_works(1, 'after a new password');
	$cluster->query(1, 'ALTER SYSTEM RESET unix_socket_directories');

	mkdir("$sockets/new") or die "could not create a directory: $!";
	$cluster->query(1, "ALTER SYSTEM SET pgraft.site = 'east'");
	succeeds([ @join, '--socket-directory', "$sockets,$sockets/new", '--site', 'east' ], qr/streams/, 'join with another value');
	is($cluster->query(1, 'SHOW pgraft.site'), 'east', 'a site from ALTER SYSTEM stays');
	ok(-S "$sockets/new/.s.PGSQL.$port{1}", 'the other value is in force');
	is(scalar(() = slurp_file("$data{1}/pgraft.conf") =~ /^#/mg), 2, 'pgraft.conf has one heading');
	$cluster->wait_stable(primary => 2);
	return;
}

# adopt leaves these settings out of pgraft.conf if they have their values already.
sub inherited_files_and_libraries
{
	my @join = ('join', member_options(1), '--certificates', $members, '--from', "host=$sockets port=$port{2} user=$user",
		'--socket-directory', "$sockets,$sockets/new", '--server-certificate', 'replace');
	my $started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');

	put_file("$data{1}/pgraft.conf", slurp_file("$data{1}/pgraft.conf") =~ s/^shared_preload_libraries .*\n//mr);
	$cluster->query(1, "ALTER SYSTEM SET $_")
	  for 'shared_preload_libraries = pgraft', "ssl_cert_file = '$members/node1.crt'", "ssl_key_file = '$members/node1.key'";
	succeeds(\@join, qr/streams/, 'join with a certificate from ALTER SYSTEM');
	is($cluster->query(1, 'SELECT pg_postmaster_start_time()'), $started, 'an inherited certificate needs no restart');

	succeeds([ 'stop', '-D', $data{1} ], qr/./, 'stop of the adopted member');
	unlink("$data{1}/global/pg_control") or die "could not remove pg_control: $!";
	succeeds(\@join, qr/streams/, 'join after the loss of pg_control');
	is($cluster->query(1, 'SHOW shared_preload_libraries'), 'pgraft', 'libraries from ALTER SYSTEM stay');
	is($cluster->query(1, 'SHOW ssl_cert_file'), "$members/node1.crt", "the member's certificate is in force");
	$cluster->wait_stable(primary => 2);
	return;
}

sub stop_primary
{
	like((pgraftctl('stop', '-D', $data{2}))[2], qr/change of the primary loses .*: cdc\n/, 'stop of the primary names its slot');
	$cluster->wait_primary(not => 2);
	return;
}
