# Copyright (c) 2026, pgraft contributors

# A server that has grown for years: "describe" drafts a file that "bundle" accepts, or names the obstacle.
# "adopt" and "join" work despite an event trigger, a password checker and pg_receivewal.  "init" takes
# any name of the loopback interface.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(slurp spawn);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('grown');
local $ENV{PGUSER} = $user;
my $conf = "$data{1}/postgresql.conf";
my @describe = ('describe', '-D', $data{1});
my @adopt = ('adopt', '-D', $data{1}, '--port', $consensus_port{1}, '--yes');
my @join = ('join', member_options(2), '--from', $cluster->connection(1));
my $version;

make_server();
draft();
obstacles();
adopt();
join_member();
advice();
succeeds([ 'init', member_options(3), '--address', 'LOCALHOST' ], qr/To add a member on this machine/, 'init with another name of the loopback');
done_testing();

sub make_server
{
	system_or_bail('initdb', '-D', $data{1}, '-A', 'trust', '--no-sync');
	$version = slurp("$data{1}/PG_VERSION") + 0;
	mkdir "$directory/$_" or die $! for 'logs', 'wal', 'stream';
	append_to_file("$directory/push", "#!/bin/sh\n");
	chmod 0700, "$directory/push" or die $!;
	system_or_bail('sed', '-i', '/^max_wal_size/d', $conf);
	append_to_file($conf, <<"CONF");
port = $port{1}
unix_socket_directories = '$sockets'
fsync = off
shared_preload_libraries = '$ENV{PGRAFT_PRELOAD}/pgraft_plain_passwords'
log_directory = '$directory/logs'
archive_mode = on
archive_command = '$directory/push %p $directory/wal/%f'
ssl_ecdh_curve = 'secp384r1'
sort_mem = 5MB
default_with_oids = off
CONF
	append_to_file("$data{1}/pg_ident.conf", "ops   root   $user\n");
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->query(1, <<'SQL');
CREATE TABLE ddl_history (tag text);
CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO ddl_history VALUES (tg_tag); END $$;
CREATE EVENT TRIGGER ddl_audit ON ddl_command_end EXECUTE FUNCTION audit()
SQL
	return;
}

sub reload_with
{
	my ($name, $value) = @_;

	append_to_file($conf, "$name = $value\n");
	$cluster->query(1, 'SELECT pg_reload_conf()');
	$cluster->eventually_is(1, "SHOW $name", $value, "the server has $name = $value");
	return;
}

sub bundle
{
	my ($text) = @_;

	unlink "$directory/shop.conf";
	append_to_file("$directory/shop.conf", $text =~ s/^members = .*/members = 'db1=10.0.0.1, db2=10.0.0.2'/mr);
	return [ 'bundle', "$directory/shop.conf", "$directory/secrets" ];
}

sub draft
{
	my ($status, $draft, $said) = pgraftctl(@describe);
	my $curve = $version >= 18 ? 'ssl_groups' : 'ssl_ecdh_curve';

	is("$status$said", '0', 'describe succeeds without a warning');
	like($draft, qr/^\Q$_\E$/m, "the draft has $_")
	  for "settings.$curve = 'secp384r1'", "settings.work_mem = '5MB'", "settings.max_wal_size = '1GB'",
	  "settings.max_worker_processes = '16'", "requires.directories = '$directory/logs'",
	  "requires.archiving = '$directory/push, $directory/wal'", "ident = 'ops root $user'";
	succeeds(bundle("$draft\nsettings.lc_time = 'xx_XX.UTF-8'\n" =~ s/^settings.lc_time = .*\n//mr), qr/bundle/, 'a draft with a locale that this machine lacks');
	refused(bundle($draft =~ s/^backup = none/backup.path = '\/b'/mr), 1, qr/Remove this line to archive with pgBackRest/, 'two archivers');
	succeeds(bundle($draft =~ s/^backup = none\n(.+\n)+/backup.path = '\/b'\n/mr), qr/bundle/, 'a draft that moves to pgBackRest');
	refused(bundle($draft =~ s/^settings.timezone = .*/settings.timezone = 'No\/Where'/mr), 1, qr/no such time zone/, 'a missing time zone');
	return;
}

sub obstacles
{
	reload_with('wal_receiver_timeout', '50ms');
	refused(\@describe, 1, qr/the draft, line \d+: "wal_receiver_timeout"/, 'a value that bundle would refuse');
	reload_with('wal_receiver_timeout', '1min');
	return if $version < 17;
	reload_with('allow_alter_system', 'off');
	refused(\@describe, 1, qr/"allow_alter_system" is off.*Remove line \d+ of/s, 'a server that forbids ALTER SYSTEM');
	reload_with('allow_alter_system', 'on');
	return;
}

sub adopt
{
	if ($version < 17)
	{
		$cluster->query(1, 'ALTER EVENT TRIGGER ddl_audit ENABLE ALWAYS');
		refused(\@adopt, 1, qr/ddl_history.*ALTER EVENT TRIGGER ddl_audit DISABLE/s, 'a trigger that always fires');
		$cluster->query(1, 'ALTER EVENT TRIGGER ddl_audit ENABLE');
	}
	my $receiver = spawn("$directory/receiver.log", 'pg_receivewal', '--no-loop', '-D', "$directory/stream", '-d', $cluster->connection(1));

	$cluster->eventually_is(1, 'SELECT count(*) FROM pg_stat_replication', 1, 'pg_receivewal streams');
	succeeds(\@adopt, qr/event triggers are not told of them: ddl_audit.*is the primary/s, 'adopt with an event trigger');
	waitpid($receiver, 0);
	is($cluster->query(1, 'SHOW max_wal_senders'), 16, 'pg_receivewal does not keep the limits down');
	$cluster->query(1, 'CREATE TABLE orders ()');
	is($cluster->query(1, 'TABLE ddl_history'), 'CREATE TABLE', 'the trigger still fires for the user');
	return;
}

sub join_member
{
	reload_with('plain_passwords.strict', 'on');
	refused(\@join, 1, qr/password of role "pgraft_node2".*only plain text.*exempt this role/s, 'a checker without an exception');
	reload_with('plain_passwords.strict', 'off');
	succeeds(\@join, qr/./, 'join with a checker like credcheck');
	return;
}

sub advice
{
	append_to_file("$data{2}/postgresql.auto.conf", "max_wal_senders = 20\n");
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{2}, '-l', "$data{2}.log");
	$cluster->wait_until('check advises the greatest limit, as health does',
		sub { (pgraftctl('check', '-d', $cluster->connection(1), '--format', 'tsv'))[1] =~ /max_wal_senders=20/ });
	return;
}
