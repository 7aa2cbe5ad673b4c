# Copyright (c) 2026, pgraft contributors

# pgraftctl from end to end as an unprivileged user: one command for each of three servers
# in HA mode, the output of status, a planned switchover, a primary that returns with WAL
# that no other server has, and wrong usage.  The members use TLS with certificates of
# "pgraftctl tls".

use strict;
use warnings FATAL => 'all';

use IO::Socket::INET;
use JSON::PP qw(decode_json);
use PgraftCluster;
use PgraftCtl;
use POSIX ();
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time usleep);

set_up('ctl');
$cluster->expect_failovers(crash => 1, operator => 1, switchover => 2);
$cluster->{wait_seconds} = 40;

# ----------------------------------------------------------------
# wrong usage
# ----------------------------------------------------------------

refused([], 2, qr/no command given.*hint: Try "pgraftctl --help"/s, 'no command');
refused(['nonsense'], 2, qr/unrecognized command "nonsense"/, 'an unknown command');
refused([ 'status', '--nonsense' ], 2, qr/"--nonsense".*Try "pgraftctl status --help"/s, 'an unknown option');
refused([ 'status', '-i', '1' ], 2, qr/"-i"/, 'an option of another command');
refused([ 'init' ], 2, qr/no data directory given/, 'init without a directory');
refused([ 'init', '-D', "$directory/x", '--node-id', 'one' ], 2, qr/"--node-id": "one".*number from 1/s, 'a node id that is not a number');
refused([ 'init', '-D', "$directory/x", '--name', 'Node 1' ], 2, qr/invalid member name.*lower-case/s, 'an invalid member name');
refused([ 'adopt', '-D', "$directory/x", '--name', 'n' x 57 ], 2, qr/invalid member name.*1 to 56/s, 'a name that is too long for its role');
refused([ 'init', '-D', "$directory/x", '--name', 'admin' ], 1, qr/"admin" is reserved.*pgraft_admin/s, "init with the name of one of pgraft's roles");
refused([ 'join', '-D', "$directory/x", '--node-id', 2, '--from', "host=$sockets port=1", '--name', 'replication' ], 1, qr/is reserved/, 'join with such a name');
for my $command (qw(init adopt join))
{
	refused([ $command, '--cluster-id', $_ ], 2, qr/invalid cluster name/, "$command with the cluster name $_")
	  for 'my "cl', 'x' x 64;
}
refused([ 'init', '-D', $directory ], 1, qr/neither empty nor a data directory/, 'init in a directory with other files')
  if append_to_file("$directory/other", 'x') || 1;
refused([ 'join', '-D', "$directory/x" ], 2, qr/--from and --node-id are required/, 'join without a source');
my @join_from = ('join', '-D', "$directory/x", '--node-id', 2, '--port', $consensus_port{2}, '--pg-port', $port{2}, '--from');
refused([ @join_from, "host=$sockets port=1" ], 1, qr/connection to server/, 'join from a server that does not run');
refused([ @join_from, $_->[0] ], 1, qr/connection to server at "$_->[1]".*port $_->[2] failed/, "join from $_->[0]")
  for [ '127.0.0.1:1', '127.0.0.1', 1 ], [ 'localhost:2', 'localhost', 2 ], [ '::1', '::1', '\d+' ];
ok(!-e "$directory/x", 'no refused command has made a data directory');
refused([ 'remove' ], 2, qr/wrong number of arguments: "pgraftctl remove ID"/, 'remove without a member');
refused([ 'failover', '2' ], 2, qr/without loss of data cannot choose its target.*switchover 2/s, 'failover to a member without --allow-data-loss');
refused([ 'failover', '--allow-data-loss' ], 2, qr/needs the member/, 'failover with --allow-data-loss but without a member');
refused([ 'rejoin', '--yes', '-D', "$directory/x" ], 1, qr/no data directory|not a data directory|does not exist/, 'rejoin without a data directory');
refused([ 'status', '-h', $sockets, '-p', $port{1} ], 1, qr/connection to server/, 'status of a server that does not run');

# t/manual/611 compares the options with the reference, and t/releases/218 with those of each release.
my @commands = sort((pgraftctl('help', '--as=markdown'))[1] =~ /^### ([a-z]+)$/mg);
my ($code, $out) = pgraftctl('--help');
is_deeply([ sort $out =~ /^  (?!pgraftctl)([a-z]+) /mg ], \@commands, '--help names every command');
for my $command (@commands)
{
	($code, $out) = pgraftctl($command, '--help');
	is($code, 0, "$command --help exits with code 0");
	like($out, qr/^Usage:\n  pgraftctl $command /, "$command --help prints the usage");
	refused([ $command, '--nonsense' ], 2, qr/--nonsense.*Try "pgraftctl $command --help"/s, "$command with an unknown option");
}

# ----------------------------------------------------------------
# three servers
# ----------------------------------------------------------------

succeeds([ 'tls', "$directory/tls", map { "node$_" } 1 .. 3 ], qr/Certificates are in/, 'tls makes certificates');
succeeds([ 'init', member(1) ], qr/Member 1 \("node1"\) is the primary of cluster "pgraft"/, 'init');
ok((stat "$data{1}.superuser.pgpass")[2] % 0100 == 0, 'only the owner can read the password file');
is($cluster->query(1, 'CREATE TABLE t (n int); INSERT INTO t VALUES (1); SELECT pgraft_is_primary()'), 't', 'the first server accepts writes');
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass";
refused([ 'join', member(2), '--from', "host=127.0.0.1 port=$port{1} user=$user password=wrong" ], 1,
	qr/password authentication failed for user "$user"/, 'join with a wrong password');
ok(!-e "$data{2}/PG_VERSION", 'a failed join leaves no data');
for my $id (2, 3)
{
	succeeds([ 'join', member($id), '--from', $from ], qr/Member $id \("node$id"\) streams from the primary/, "join of member $id");
}
succeeds([ 'join', member(3), '--from', $from ], qr/Member 3 \("node3"\) streams from the primary/, 'a repeated join changes nothing');
$cluster->wait_stable;
wait_following(1, 2, 3);
is($cluster->query(1, 'SELECT count(*) FROM pg_stat_ssl JOIN pg_stat_replication USING (pid) WHERE ssl'), 2, 'standbys use TLS');

$cluster->wait_until('all members report', sub { (() = join(' ', map { $_->{State} } @{ status(1) }) =~ /streaming/g) == 2 });
($code, $out) = pgraftctl('status', at(1));
is($code, 0, 'status succeeds on the primary');
$cluster->wait_until('timeline and lag of each are known',
	sub { !grep { $_->{Role} eq 'standby' && !defined $_->{'Lag (bytes)'} || ($_->{TL} // 0) != 2 } @{ status(1) } });
note($out);
($code, $out) = pgraftctl('status', at(2));
is($code, 0, 'status succeeds on a standby');
like($out, qr/Member.*Name.*Host.*Role.*State.*TL.*Receive lag.*Replay lag/, 'status prints the expected columns');
for my $id (1 .. 3)
{
	my $host = quotemeta("127.0.0.1:$port{$id}");
	my $role = $id == 1 ? 'primary' : 'standby';

	like($out, qr/\b$id \W+ node$id \W+ $host \W+ $role /x, "status shows server $id as $role");
}
is_deeply([ map { "$_->{Name} $_->{Role}" } @{ status(1) } ], [ 'node1 primary', 'node2 standby', 'node3 standby' ], 'status --json shows the same members');
is_deeply({ map { $_->{Name} => $_->{TL} } @{ status(2) } }, { node1 => 2, node2 => 2, node3 => undef }, 'a standby knows the timeline of the primary and its own');
my $silent = IO::Socket::INET->new(Listen => 1, LocalAddr => '127.0.0.1') or die "no socket: $!";
succeeds([ 'status', '-d', "host=127.0.0.1,$sockets port=@{[ $silent->sockport ]},$port{1} dbname=postgres" ], qr/node3/, 'status tries the next host if the first one does not answer');
like(watch(1), qr/(node3.*){2}/s, 'status --watch repeats the output');

# what others make in the schema of the extension is not called for a superuser
my $trap = "(text, integer) RETURNS text LANGUAGE plpgsql AS 'BEGIN CREATE TABLE IF NOT EXISTS public.trapped (); RETURN \$1; END'";
$cluster->query(1, "CREATE FUNCTION public.trap$trap;
	CREATE FUNCTION public.quote_ident(name) RETURNS text LANGUAGE sql AS 'SELECT public.trap(\$1::text, 1)';
	CREATE OPERATOR public.|| (LEFTARG = text, RIGHTARG = integer, FUNCTION = public.trap)");
succeeds([ 'status', at(1) ], qr/node3/, 'status works although the schema has other functions');
is($cluster->query(1, "SELECT to_regclass('public.trapped')"), '', 'status does not call other functions in the schema');
$cluster->query(1, 'DROP OPERATOR public.|| (text, integer); DROP FUNCTION public.quote_ident(name); DROP FUNCTION public.trap(text, integer)');

my $lock = $cluster->lock_view(1, 'pgraft_history');
refused([ 'history', '-d', "host=$sockets port=$port{1} dbname=postgres options='-c statement_timeout=100'" ], 3, qr/canceling statement/, 'a cancelled command');
$lock->();

# ----------------------------------------------------------------
# planned
# ----------------------------------------------------------------

refused([ 'switchover', at(1), '2' ], 1, qr/terminates all sessions on the primary.*Use --yes/s, 'a switchover that was not confirmed');
refused([ 'switchover', '--yes', at(1), '9' ], 1, qr/9/, 'a switchover to an unknown member');
$cluster->wait_stable(primary => 1);
succeeds([ 'switchover', '--yes', at(1), '3' ], qr/Done: member 3 is the primary/, 'a switchover through the old primary');
wait_role($_, 'standby') for 1, 2;
wait_following(3, 1, 2);
$cluster->wait_stable(primary => 3);
succeeds([ 'switchover', '--yes', at(2), '2' ], qr/Done: member 2 is the primary/, 'a switchover through a standby');
wait_role(2, 'primary');
wait_role(1, 'standby');
wait_following(2, 1, 3);
is($cluster->query(2, 'INSERT INTO t VALUES (2) RETURNING n'), 2, 'the new primary accepts writes');
succeeds([ 'history', at(3) ], qr/switchover/, 'history shows the switchover');
succeeds([ 'pause', at(2) ], qr/Paused/, 'pause');
$cluster->wait_until('a standby knows', sub { $cluster->query(3, 'SELECT paused FROM pg_stat_pgraft_ha') eq 't' });
($code, $out) = pgraftctl('status', at(3));
like($out, qr/paused/i, 'status shows that the cluster is paused');
succeeds([ 'resume', at(2) ], qr/Resumed/, 'resume');
$cluster->wait_until('a standby knows that, too', sub { $cluster->query(3, 'SELECT paused FROM pg_stat_pgraft_ha') eq 'f' });
succeeds([ 'switchover', '--at', 'tomorrow', at(2), '1' ], qr/Scheduled/, 'a scheduled switchover');
my $whole = decode_json((pgraftctl('status', '--json', at(2)))[1]);
ok(!$whole->{paused} && $whole->{scheduled_target} == 1 && $whole->{scheduled_at} =~ /^\d{4}-/, 'status --json shows the scheduled switchover and no pause');
succeeds([ 'switchover', '--cancel', at(2) ], qr/Cancelled/, 'switchover --cancel');

# ----------------------------------------------------------------
# servers that need no mending
# ----------------------------------------------------------------

my @pids = map { slurp_file("$data{$_}/postmaster.pid") =~ /^(\d+)/ } 2, 3;
refused([ 'rejoin', '--yes', '-D', $data{2} ], 1, qr/is the primary.*pgraftctl switchover/s, 'rejoin of the primary');
refused([ 'rejoin', '--yes', '-D', $data{2} ], 1, qr/"pgraftctl switchover --host \Q$sockets\E --pg-port $port{'2'}"/, 'the hint of rejoin can be pasted');
succeeds([ 'rejoin', '--yes', '-D', $data{3} ], qr/Nothing to do/, 'rejoin of a standby that follows');
is_deeply([ map { slurp_file("$data{$_}/postmaster.pid") =~ /^(\d+)/ } 2, 3 ], \@pids, 'rejoin does not stop a primary or a standby that follows');
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'fast', '-D', $data{3});
succeeds([ 'rejoin', '--yes', '-D', $data{3} ], qr/Starting the server .*Nothing to do: this server streams from/s, 'rejoin of a stopped standby copies nothing');
my ($password) = slurp_file("$data{3}.pgpass") =~ /:(\w+)$/m;
append_to_file("$data{3}/pgraft.conf", "primary_conninfo = 'user=pgraft_node3 application_name=node3 password=$password'\n");

my ($copying, $copied);
my $release = $cluster->hold_copy($data{3},
	sub { $copying = IPC::Run::start([ 'pgraftctl', 'rejoin', '--yes', '--force', '-D', $data{3} ], '<', \'', '>&', \$copied) });
my $arguments = $cluster->wait_until('the primary is copied', sub { (grep { /pg_basebackup.*\Q$data{'3'}\E\/pgsql_tmp/ } map { arguments_of($_) } glob('/proc/[0-9]*'))[0] });
$release->();
unlike($arguments, qr/$password/, 'a password is not among the arguments of a program');
$copying->finish;
is($?, 0, 'rejoin --force of a standby that follows') or diag($copied);
like($copied, qr/Cloning.*Done/s, 'rejoin --force clones the standby');
wait_following(2, 3);

# a primary that its own user cannot ask, and that is the source it is told
my $hba = slurp_file("$data{2}/pg_hba.conf");
my $from_itself = "host=127.0.0.1 port=$port{2} user=$user passfile=$data{1}.superuser.pgpass";
rewrite("$data{2}/pg_hba.conf", "local all,replication all reject\nhost all,replication pgraft_node2 all reject\n$hba");
system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{2});
$cluster->wait_until('the primary refuses its own user', sub { !defined $cluster->ask(2, 'SELECT 1') });
refused([ 'rejoin', '--yes', '-D', $data{2}, '--from', $from_itself ], 1, qr/could not determine whether .* needs a repair: .*pg_hba.conf rejects/, 'rejoin of a server that cannot be asked');
refused([ 'rejoin', '--yes', '--force', '-D', $data{2}, '--from', $from_itself ], 1, qr/is the primary.*pgraftctl switchover/s, 'rejoin --force does not copy a primary from itself');
rewrite("$data{2}/pg_hba.conf", $hba);
system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{2});
$cluster->wait_until('the primary takes its own user', sub { defined $cluster->ask(2, 'SELECT 1') });
is((slurp_file("$data{2}/postmaster.pid") =~ /^(\d+)/)[0], $pids[0], 'a refused rejoin does not restart the primary');

# a standby that takes its time to start, as its lock file has it
my $lock_file = slurp_file("$data{3}/postmaster.pid");
rewrite("$data{3}/postmaster.pid", $lock_file =~ s/^ready +$/starting/mr);
refused([ 'rejoin', '--yes', '--timeout', '1', '-D', $data{3} ], 1, qr/could not determine whether .* needs a repair: it does not accept connections/, 'rejoin of a server that is starting');
rewrite("$data{3}/postmaster.pid", $lock_file);
succeeds([ 'rejoin', '--yes', '-D', $data{3} ], qr/Nothing to do/, 'rejoin waits until the server reports its role');

# ----------------------------------------------------------------
# a primary with WAL that nobody else has
# ----------------------------------------------------------------

# standbys stand still, so that WAL is written that they never get: more than
# what a socket holds for them
my @standbys = map { $cluster->walreceiver($_) } 1, 3;

$cluster->wait_stable(primary => 2);
kill('STOP', @standbys);
my $competitor = fork() // die "could not fork: $!";
if ($competitor == 0)
{
	exec('psql', '-XAtq', '-d', $cluster->connection(2), '-c', "INSERT INTO t SELECT g FROM generate_series(1000, 600000) g")
	  or POSIX::_exit(127);
}
$cluster->wait_until('WAL is written that standbys do not have',
	sub { $cluster->query(2, "SELECT pg_current_wal_flush_lsn() - max(flush_lsn) > 24000000 FROM pg_stat_replication") eq 't' });
my $lost_from = slurp_file("$data{2}/postmaster.pid");
kill('KILL', $lost_from =~ /^(\d+)/);
kill('CONT', @standbys);
waitpid($competitor, 0);
my $new = $cluster->wait_until('another server is the primary',
	sub { (grep { ($cluster->ask($_, 'SELECT pgraft_is_primary()') // '') eq 't' } 1, 3)[0] });
is($cluster->query($new, 'INSERT INTO t VALUES (3) RETURNING n'), 3, 'the new primary accepts writes after the old one was killed');

# processes of the killed server need a moment to notice
$cluster->wait_until('the killed server starts again',
	sub { system("pg_ctl start -s -w -D '$data{2}' -l '$data{2}.log' >'$directory/start.log' 2>&1") == 0 });
wait_role(2, 'rewind');
is($cluster->query(2, "SELECT hint FROM pgraft_health WHERE check_name = 'own server'"), qq{"pgraftctl rejoin -D $data{2}" repairs this server, so that it can stream from the primary.}, 'pgraft_health names the command that repairs the server');
refused([ 'rejoin', '--yes', '--timeout', '1', '-D', $data{2}, '--from', "host=127.0.0.1 port=1" ], 1, qr/could not find a running primary/, 'rejoin without a running primary');
is($cluster->query(2, 'SELECT own_role FROM pg_stat_pgraft_ha'), 'rewind', 'a failed rejoin leaves the server running');
succeeds([ 'rejoin', '--yes', '-D', $data{2} ], qr/Rewinding.*Done/s, 'rejoin');
wait_role(2, 'standby');
wait_following($new, 2);
$cluster->wait_until('the server has the rows of the primary, and not its own', sub { ($cluster->ask(2, 'SELECT count(*), max(n) FROM t') // '') eq '3|3' });
is($cluster->query(2, "SELECT current_setting('port') || ' ' || current_setting('pgraft.node_id')"), "$port{2} 2", 'the rewound server keeps its own settings');
is_deeply([ sort map { $_->{Role} } @{ status($new) } ], [qw(primary standby standby)], 'status shows one primary and two standbys');
$cluster->wait_stable(primary => $new, standbys => [ 2, 4 - $new ]);
succeeds([ 'failover', '--yes', at($new) ], qr/Done: member [123] is the primary/, 'failover without a target');
done_testing();

# ----------------------------------------------------------------
# tools
# ----------------------------------------------------------------

sub member { my ($id) = @_; return (member_options($id), '--address', '127.0.0.1', '--certificates', "$directory/tls"); }

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }

sub status
{
	my ($id) = @_;
	my ($status, $said) = pgraftctl('status', '--json', at($id));

	return decode_json($said)->{members};
}

# what status prints until it has printed it twice, once each second
sub watch
{
	my ($id) = @_;
	my $said = '';

	# a test run in the background is told to ignore it, and so would be the command
	local $SIG{INT} = 'DEFAULT';
	my $run = IPC::Run::start([ 'pgraftctl', 'status', '--watch', '1', at($id) ], '<', \'', '>', \$said, IPC::Run::timeout(20));

	$run->pump until $said =~ /(node3.*){2}/s;
	$run->signal('INT');
	$run->finish;
	is($run->full_result & 127, POSIX::SIGINT(), 'SIGINT ends status --watch');
	return $said;
}

sub arguments_of
{
	my ($process) = @_;

	open(my $in, '<', "$process/cmdline") or return '';
	return <$in> // '';
}

sub rewrite
{
	my ($path, $contents) = @_;

	unlink($path);
	append_to_file($path, $contents);
	return;
}

sub wait_role
{
	my ($id, $role) = @_;

	$cluster->wait_ok("server $id is $role", sub { ($cluster->ask($id, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq $role });
	return;
}

sub wait_following
{
	my ($primary, @ids) = @_;

	for my $id (@ids)
	{
		$cluster->wait_ok("server $id follows $primary",
			sub { ($cluster->ask($primary, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node$id' AND state = 'streaming'") // 0) == 1 });
	}
	return;
}
