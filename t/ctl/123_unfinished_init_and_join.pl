# Copyright (c) 2026, pgraft contributors

# "pgraftctl init" and "join" leave no half-made server.  They report problems before they
# change anything.  After a failed or killed call, the corrected command does everything
# that it would have done at first.

use strict;
use warnings FATAL => 'all';

use IO::Socket::INET;
use PgraftCtl;
use PgraftSystem qw(free_port);
use POSIX ();
use PostgreSQL::Test::Utils;
use Test::More;

set_up('unfinished');
$cluster->expect_failovers(crash => 'any');
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";
my @certificates = ('--certificates', "$directory/tls");

init_that_cannot_work();
init_with_unreadable_configuration();
init_that_was_killed();
join_that_cannot_work();
join_that_was_killed();
lost_password_file();
join_over_a_database();
join_that_became_another_member();
old_consensus_directory();
done_testing();

sub init_that_cannot_work
{
	my $listener = IO::Socket::INET->new(Listen => 1, LocalAddr => '127.0.0.1', LocalPort => $consensus_port{3}) or die "no socket: $!";
	my $pg_listener = IO::Socket::INET->new(Listen => 1, LocalAddr => '127.0.0.1', LocalPort => $port{3}) or die "no socket: $!";

	succeeds([ 'tls', "$directory/tls", 'node2' ], qr/./, 'certificates');
	refused([ 'init', member_options(1), @{ $_->[0] } ], 1, $_->[1], "init with $_->[2]")
	  for [ [ '--address', '192.0.2.1' ], qr/cannot listen on "192.0.2.1" without certificates.*hint: Use --certificates/s, 'a public address and no certificates' ],
	  [ [ '--address', '192.0.2.1', '--name', 'node2', @certificates ], qr/could not listen on address "192.0.2.1".*must be an address of this machine/s, 'an address of another machine' ],
	  [ [ '--pg-address', '192.0.2.1' ], qr/PostgreSQL could not listen on address "192.0.2.1".*--pg-address/s, 'such an address for clients' ],
	  [ \@certificates, qr/node1.key.*hint: .*"node1.crt" and "node1.key" \(for a test, "pgraftctl tls" creates them\)/s, 'a missing certificate' ],
	  [ [ '--port', $consensus_port{3} ], qr/port @{[ $consensus_port{3} ]}: Address already in use.*hint: Choose another --port/s, 'a port that is taken' ],
	  [ [ '--pg-port', $port{3} ], qr/port @{[ $port{3} ]}: Address already in use.*hint: Choose another --pg-port/s, "PostgreSQL's port taken" ],
	  [ [ '--socket-directory', "$directory/nowhere" ], qr/cannot write to the socket directory/, 'a socket directory that is not there' ];
	system_or_bail('cp', "$directory/tls/node2.$_", "$directory/tls/node1.$_") for 'crt', 'key';
	refused([ 'init', member_options(1), @certificates ], 1, qr/is for "node2", but this member is "node1"/, 'init with the certificate of another member');
	ok(!-e $data{1} && !-e "$data{1}.join", 'a refused init leaves no files');
	return;
}

sub init_with_unreadable_configuration
{
	my $existing = "$directory/existing";
	my $file = "$existing/postgresql.conf";

	system_or_bail('initdb', '--no-sync', '-D', $existing);
	for my $form ([ 'a typo', "work_mem = 'much\n", qr/syntax error .* line 1/ ], [ 'a null byte', "#\n#\0\nport = 1\n", qr/line 2 .* is not text/ ],
		[ 'a byte order mark', "\xEF\xBB\xBFport = 1\n", qr/byte order mark/ ])
	{
		my ($what, $text, $cause) = @$form;

		unlink($file);
		append_to_file($file, $text);
		refused([ 'init', member_options(1), '-D', $existing ], 1, $cause, "init of a database with $what");
		ok(slurp_file($file) eq $text && !-e "$existing/pgraft.conf", "with $what no file is changed");
	}
	unlink($file);
	append_to_file($file, "shared_preload_libraries = auto_explain\ninclude 'pgraft.conf'\n");
	succeeds([ 'init', member_options(1), '-D', $existing, '--no-start' ], qr/is the primary/, 'init of a database that includes a missing pgraft.conf');
	like(slurp_file("$existing/pgraft.conf"), qr/^shared_preload_libraries = .*auto_explain/m, 'init keeps the preloaded libraries of the database');
	return;
}

sub init_that_was_killed
{
	killed_when('initdb runs', "$data{1}/pgsql_tmp.half/PG_VERSION", 'init', member_options(1));
	killed_when('the database is prepared', "$data{1}/postmaster.pid", 'init', member_options(1), '--name', 'first');
	killed_when('the server starts as a member', "$data{1}/standby.signal", 'init', member_options(1), '--name', 'first', '--cluster-id', 'wrong');
	succeeds([ 'init', member_options(1) ], qr/Member 1 \("node1"\) is the primary of cluster "pgraft"/, 'the corrected init');
	is($cluster->query(1, "SELECT name, address, port FROM pgraft_get_nodes()"), "node1|127.0.0.1|$consensus_port{1}", 'the member has the options of the last init');
	is(roles(), 'pgraft_node1', 'no role of another name is left');
	succeeds([ 'init', member_options(1) ], qr/Member 1 .* already exists/, 'init of a complete member changes nothing');
	refused([ 'init', member_options(1), '--pg-port', $port{2} ], 1, qr/is member 1 of cluster "pgraft" already, with other settings.*pgraft.conf/s, 'init of a complete member with other settings');
	is($cluster->query(1, 'SELECT pgraft_is_primary()'), 't', 'a refused init does not stop the member');
	return;
}

sub join_that_cannot_work
{
	refused([ 'join', member_options(2), '--from', $from, @{ $_->[0] } ], 1, $_->[1], "join with $_->[2]")
	  for [ [ '--node-id', 1 ], qr/member 1 is alive, at 127.0.0.1:@{[ $consensus_port{1} ]}.*Choose a free --node-id, for example 2\./s, 'the id of a member that works' ],
	  [ [ '--name', 'node1' ], qr/member 1 has the name "node1"/, 'the name of another member' ],
	  [ [ '--cluster-id', 'other' ], qr/belongs to cluster "pgraft", not "other".*Omit --cluster-id/s, 'the name of another cluster' ],
	  [ \@certificates, qr/members of this cluster do not use certificates.*Omit --certificates/s, 'certificates that nobody else has' ],
	  [ [ '--port', $consensus_port{1} ], qr/Address already in use/, 'a port that is taken' ];
	refused([ 'join', member_options(2), '--from', "127.0.0.1:$port{1}" ], 1, qr/no password supplied.*hint: .*DIR.superuser.pgpass.*passfile=/s, 'join without a password');
	{
		local @ENV{qw(LANGUAGE LC_ALL)} = qw(de C.UTF-8);
		refused([ 'join', member_options(2), '--from', "127.0.0.1:$port{1}" ], 1, qr/hint: .*DIR.superuser.pgpass.*passfile=/s, 'join without a password, in German');
	}
	refused([ 'join', member_options(2), '--from', $from, '--role', 'boss' ], 2, qr/"boss".*voter, learner or witness/s, 'join with an invalid role');
	ok(!-e $data{2} && !-e "$data{2}.join" && !-e "$data{2}.pgpass", 'a refused join leaves no files');
	is(roles(), 'pgraft_node1', 'a refused join leaves no role');
	return;
}

sub join_that_was_killed
{
	my @wrong = ('join', member_options(2), '--from', $from, '--node-id', 7, '--port', free_port());

	# the first release copied straight into the directory, and marked that with a file beside it
	mkdir($data{2}, 0700);
	append_to_file($_, '') for "$data{2}/backup_label", "$data{2}.joining";
	killed_when('the primary is copied', "$data{2}/pgsql_tmp.half", @wrong);
	killed_when('the server starts', "$data{2}/postmaster.pid", @wrong);
	succeeds([ 'join', member_options(2), '--from', $from ], qr/Member 2 \("node2"\) streams from/, 'the corrected join');
	ok(!-e "$data{2}.joining", 'the half copy of the first release is replaced');
	is($cluster->query(2, "SELECT current_setting('pgraft.node_id'), current_setting('pgraft.port')"), "2|$consensus_port{2}", 'the server has the corrected settings');
	like(slurp_file("$data{2}.pgpass"), qr/:pgraft_node2:/, 'the joined server uses the login role of its name');
	is($cluster->query(1, "SELECT string_agg(node_id || ':' || port, ' ' ORDER BY node_id) FROM pgraft_get_nodes()"),
		"1:$consensus_port{1} 2:$consensus_port{2}", 'the cluster has only the two members');
	is(roles(), 'pgraft_node1 pgraft_node2', 'the cluster has only the login roles of the two members');
	return;
}

# The hint of the health code "no_wal" promises this repair.
sub lost_password_file
{
	unlink("$data{2}.pgpass") or die "could not remove the password file: $!";
	succeeds([ 'join', member_options(2), '--from', $from ], qr/Stored a new password.*\.pgpass.*Member 2 \("node2"\) streams from/s,
		'join of a member that has lost its password file');
	command_ok([ 'psql', '-Xw', '-c', 'IDENTIFY_SYSTEM', "host=127.0.0.1 port=$port{1} user=pgraft_node2 passfile=$data{2}.pgpass replication=true" ],
		'the member can log in to the primary again');

	chmod(0, "$data{2}/pg_replslot/pgraft.member") or die "could not change the mode: $!";
	refused([ 'join', member_options(2), '--from', $from ], 1, qr{could not open file ".*pg_replslot/pgraft\.member"},
		'join of data whose cluster cannot be read');
	chmod(0600, "$data{2}/pg_replslot/pgraft.member") or die "could not change the mode: $!";
	return;
}

# "init" was the wrong command for this database, and "join" is the wrong one, too.
sub join_over_a_database
{
	system_or_bail('initdb', '-D', $data{3}, '-A', 'trust', '--no-sync');
	my $before = system_identifier(3);

	killed_when('the settings are written', "$data{3}/pgraft.conf", 'init', member_options(3));
	refused([ 'join', member_options(3), '--from', $from ], 1, qr/belongs to another database/, "join after an unfinished init, $_ time") for 'first', 'second';
	is(system_identifier(3), $before, 'join does not copy over a database that an unfinished init has found');
	system('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{3}) if -e "$data{3}/postmaster.pid";

	# without its journals the directory would pass for one that may be replaced, or started
	truncate("$data{3}.join", 20) or die "could not truncate: $!";
	refused([ 'join', member_options(3), '--from', $from ], 1, qr/journal ".*\.join" is damaged/, 'join with a damaged journal');
	append_to_file("$data{3}.upgrade", "state 1\n");
	refused([ 'run', '-D', $data{3} ], 1, qr/journal ".*\.upgrade" is damaged/, 'run with a damaged journal of an upgrade');
	system_or_bail('rm', '-r', $data{3}, "$data{3}.join", "$data{3}.upgrade");
	return;
}

sub system_identifier
{
	my ($id) = @_;

	IPC::Run::run([ 'pg_controldata', $data{$id} ], '>', \my $out) or die 'pg_controldata failed';
	return $out =~ /system identifier: +(\d+)/ ? $1 : die "no system identifier: $out";
}

# Killed when all was done but the last journal entry.
sub join_that_became_another_member
{
	my @other = (member_options(2), '--from', $from, '--node-id', 3);

	refused([ 'join', @other ], 1, qr/is member 2 of this cluster.*Use --node-id 2, or first run "pgraftctl remove .*2"/s, 'join of a member with another id');
	append_to_file("$data{2}.join", "unfinished\n");
	succeeds([ 'join', @other ], qr/Member 2, an earlier attempt of this server to join, was removed.*Member 3 .* streams from/s, 'join with another id after an unfinished join');
	is($cluster->query(1, "SELECT string_agg(node_id::text, ' ' ORDER BY node_id) FROM pgraft_get_nodes()"), '1 3', 'the earlier member no longer exists');
	is(roles(), 'pgraft_node1 pgraft_node3', 'the login role of the earlier member is dropped');
	return;
}

# Only the data directory is emptied.
sub old_consensus_directory
{
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{2});
	system_or_bail('rm', '-r', $data{2});
	succeeds([ 'join', member_options(2), '--from', $from, '--node-id', 3 ], qr/Cloning.*Member 3 .* streams from/s, 'join with an empty data directory');
	$cluster->query(1, 'SELECT pgraft_remove_node(3)');
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{2});
	system_or_bail('rm', '-r', $data{2});
	system_or_bail('cp', '-p', "$data{1}.superuser.pgpass", "$data{2}.superuser.pgpass");
	succeeds([ 'join', member_options(2), '--from', "127.0.0.1:$port{1}" ], qr/Cloning.*Member 2 .* streams from/s,
		'join with the state of an ended membership and a copied password file');
	return;
}

sub roles
{
	return $cluster->query(1, "SELECT string_agg(rolname, ' ' ORDER BY rolname) FROM pg_roles WHERE rolname LIKE 'pgraft!_node%' ESCAPE '!' OR rolname LIKE 'pgraft!_first%' ESCAPE '!'");
}

# Kills the command when $path exists.  The command waits for that, or it could end between two looks.
sub killed_when
{
	my ($what, $path, @command) = @_;
	my $pid = fork() // die "could not fork: $!";

	if ($pid == 0)
	{
		@ENV{qw(LD_PRELOAD PGRAFT_HOLD_WHEN)} = ("$ENV{PGRAFT_PRELOAD}/pgraft_kill.so", $path);
		open(STDIN, '<', '/dev/null');
		open(STDOUT, '>>', "$directory/killed.log");
		open(STDERR, '>&', \*STDOUT);
		exec('pgraftctl', @command) or POSIX::_exit(127);
	}
	$cluster->wait_until("$what, and $command[0] can be killed", sub { -e $path || waitpid($pid, POSIX::WNOHANG()) });
	is(kill('KILL', $pid), 1, "$command[0] is killed when $what");
	waitpid($pid, 0);
	return;
}
