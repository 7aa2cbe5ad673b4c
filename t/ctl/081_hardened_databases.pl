# Copyright (c) 2026, pgraft contributors

# Members can be repaired although their databases were hardened, dropped or loaded again.
# One command replaces a dead machine under its old id.  A rewind does not change the
# member's own files, and a server does not start after an interrupted rewind.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('hardened');
$cluster->expect_failovers(crash => 'any');
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', $from ], qr/Member $id/, "join of member $id");
}
$cluster->query(1, 'CREATE TABLE t (n int)');
$cluster->query(1, 'CREATE DATABASE app');
$cluster->wait_stable(primary => 1);

# ----------------------------------------------------------------
# an application's database has no grants, and a member can only read the data directory there
# ----------------------------------------------------------------

my ($dump) = run_command([ 'pg_dump', '--create', '-d', $cluster->connection(1) =~ s/dbname=postgres/dbname=app/r ]);
like($dump, qr/dump complete/, "an application's database is dumped");
unlike($dump, qr/pgraft_/, 'the dump has nothing of pgraft');
$cluster->query(1, 'CREATE ROLE member REPLICATION IN ROLE pgraft_replication; CREATE ROLE outsider REPLICATION; CREATE ROLE plain IN ROLE pgraft_replication');
my $read = "SELECT length(pg_read_binary_file('PG_VERSION'))";
is(app(1, "SET ROLE member; $read; SELECT current_user"), "3\nmember", 'a member reads a file without a grant');
is(app(1, "SET ROLE $_; $read"), undef, "role $_ cannot read a file") for qw(outsider plain);
is(app(1, "SET ROLE member; $_"), undef, "a member is refused: $_")
  for "$read, pg_reload_conf()", "$read FROM pg_authid", "$read FROM pg_config", "$read FROM pg_tablespace FOR UPDATE",
  "SELECT pg_read_binary_file('$data{2}/PG_VERSION')";
is(app(1, "BEGIN; REVOKE SELECT ON pg_tablespace FROM PUBLIC; SET ROLE member; $read FROM pg_tablespace"), undef, 'the privileges of pg_tablespace still apply');
is(app(1, 'CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE FUNCTION one() RETURNS int IMMUTABLE RETURN 1'), '', 'the database has a domain and a function');
is(app(1, "SET ROLE member; $read, $_"), undef, "a member cannot read a file in a query with $_") for '1::positive', 'one()';

# ----------------------------------------------------------------
# a rewind: nobody may do anything any more, and there is no database "postgres"
# ----------------------------------------------------------------

$cluster->query(1, 'REVOKE ALL ON SCHEMA public FROM PUBLIC');
$cluster->query(1, 'REVOKE CONNECT, TEMPORARY ON DATABASE postgres, app, template1 FROM PUBLIC');
$cluster->query(1, "ALTER ROLE ALL SET search_path = nowhere");
$cluster->query(1, 'DROP EXTENSION pgraft CASCADE');
$cluster->start_run(1);
$cluster->wait_until('the supervisor has a session', sub { app(1, "SELECT pid FROM pg_stat_activity WHERE application_name = 'pgraftctl run'") });
is(app(1, 'DROP DATABASE postgres'), '', 'the supervisor does not block DROP DATABASE');
$cluster->kill_run(1);
mkdir("$data{1}/log");
append_to_file("$data{1}/log/server.log", "THE ACCIDENT\n");
append_to_file("$data{1}/postgresql.auto.conf", "work_mem = '5MB'\n");
my $old = diverge(1);
my $new = wait_for_primary(2, 3);
$cluster->start_run(1);
$cluster->wait_until('server 1 follows again', sub { (state(1) // '') =~ /role=standby .*follows=on/ });
like($cluster->said(1), qr/Rewinding/, 'a member of a hardened cluster is rewound');
unlike($cluster->said(1), qr/Cloning/, 'a member of a hardened cluster is not cloned if a rewind is possible');
like(slurp_file("$data{1}/log/server.log"), qr/THE ACCIDENT/, 'the rewound member keeps its server log');
is(app(1, 'SHOW work_mem'), '5MB', 'the rewound member keeps its settings');
$cluster->stop_run(1, 'TERM');

# ----------------------------------------------------------------
# half a rewind
# ----------------------------------------------------------------

append_to_file("$data{1}.pgraft/rejoin", "begun\n");

# from 17 on, pg_ctl reports success for a standby that was shut down and does not start
system("pg_ctl start -s -w -D $data{1} -l $directory/half.log 2>$directory/half.err");
ok(!-e "$data{1}/postmaster.pid", 'a server does not start after an interrupted rewind');
like(slurp_file("$directory/half.log"), qr/a rewind of this data directory was interrupted.*HINT: +"pgraftctl rejoin/s, 'the log reports the interrupted rewind');
succeeds([ 'rejoin', '--yes', '-D', $data{1} ], qr/Cloning.*Done/s, 'rejoin');
$cluster->wait_until('server 1 follows again', sub { (state(1) // '') =~ /role=standby .*follows=on/ });

# ----------------------------------------------------------------
# a machine that is lost, and one that is not
# ----------------------------------------------------------------

my ($lost) = grep { $_ != $new } 2, 3;
my $everybody = "host=127.0.0.1,127.0.0.1,127.0.0.1 port=$port{1},$port{2},$port{3} user=$user passfile=$data{1}.superuser.pgpass";
my @another = ('-D', "$directory/another", '--node-id', $lost, '--port', free_port(),
	'--pg-port', free_port(), '--socket-directory', $sockets, '--from', $everybody);
refused([ 'join', @another ], 1, qr/member $lost is alive, at 127.0.0.1:$consensus_port{$lost}.*hint: Choose a free --node-id/s, 'join with the id of a running member');
refused([ 'join', map { $_ eq $lost ? $new : $_ } @another ], 1, qr/member $new is alive/, "join with the id of the primary");
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$lost});
system_or_bail('rm', '-r', $data{$lost}, "$data{$lost}.pgraft");
$data{another} = "$directory/another";
succeeds([ 'join', @another ], qr/Member $lost at .* does not answer: this server replaces it.*streams from the primary/s, 'join with the id of a lost machine');
done_testing();

# By any database
sub app
{
	my ($id, $statement) = @_;
	my ($said, $error) = ('', '');

	IPC::Run::run([ 'psql', '-XAtq', '-d', $cluster->connection($id) =~ s/dbname=postgres/dbname=app/r, '-c', $statement ], '<', \'', '>', \$said, '2>', \$error);
	chomp $said;
	return $? == 0 ? $said : undef;
}

sub state { my ($id) = @_; return app($id, 'SHOW pgraft.member_state'); }

sub wait_for_primary
{
	my @ids = @_;
	return $cluster->wait_until('there is a primary', sub { (grep { (state($_) // '') =~ /writes=on/ } @ids)[0] });
}

# Kills the primary with WAL that nobody else has.
sub diverge
{
	my ($id) = @_;
	my @standbys = map {
		my $other = $_;
		$cluster->wait_until("server $other has a receiver", sub { app($other, 'SELECT pid FROM pg_stat_wal_receiver') })
	} grep { $_ != $id } 1 .. 3;

	kill('STOP', @standbys);
	my $writer = IPC::Run::start([ 'psql', '-XAtq', '-d', $cluster->connection($id) =~ s/dbname=postgres/dbname=app/r, '-c',
			'CREATE TABLE public.own AS SELECT g FROM generate_series(1, 600000) g' ], '<', \'', '>&', \my $ignored);
	$cluster->wait_until('WAL is written that standbys do not have',
		sub { (app($id, 'SELECT min(pg_current_wal_flush_lsn() - flush_lsn) > 16000000 FROM pg_stat_replication WHERE flush_lsn IS NOT NULL') // '') eq 't' });
	kill('KILL', slurp_file("$data{$id}/postmaster.pid") =~ /^(\d+)/);
	kill('CONT', @standbys);
	$writer->finish;
	return $id;
}
