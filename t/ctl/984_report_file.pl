# Copyright (c) 2026, pgraft contributors

# The archive of "pgraftctl report" is private, replaces no file, and is never left incomplete.
# The command also works in mode consensus, and with the SQL objects of release 1.6.
# Faults of a member neither stop it nor make it show the wrong answers.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftCtl qw(refused);
use PgraftReport qw(report unpack_report);
use PgraftSystem qw(exit_code free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(small => 1, nodes => 2, disk_faults => 1);
$cluster->start;
$cluster->form;
$cluster->query(2, q{DROP EXTENSION pgraft; CREATE EXTENSION pgraft VERSION '1.6'});

my $place = PostgreSQL::Test::Utils::tempdir();
my @first = hosts(1);
my $files = report('mode consensus', hosts(1, 2));

like($files->{"$_-node$_/status.txt"}, qr/node_id +\| $_ /, "the report has the view of member $_") for 1, 2;
like($files->{'2-node2/messages.log'}, qr/joined cluster/, 'old SQL objects do not hide the messages');
like($files->{'index.txt'}, qr/^node2 \(member 2\), steps of the epochs, changes: its SQL objects of version 1.6 do not have this/m, 'the index says what they lack');
like(report('one host', @first)->{'index.txt'}, qr/^node2 \(member 2\), all answers: .*list all members in --host/m,
	'the index says how to reach the other member');

is(in_shell('umask 0; exec pgraftctl report "$@"'), 0, 'a report without a file name succeeds');
my ($path) = glob("$place/pgraft-report-*Z.tar");
my $archive = slurp_file($path);

is(sprintf('%o', (stat $path)[2] & oct(777)), '600', 'only its owner can read it');
symlink("$place/target", "$place/link") or die "could not create a link: $!\n";
refused([ 'report', @first, $_->[0] ], 1, $_->[1], $_->[2])
  for [ $path, qr/already exists/, 'an existing file' ], [ "$place/link", qr/already exists/, 'a dangling link' ],
  [ "$place/missing/report.tar", qr/could not create file/, 'a missing directory' ], [ "$place/report.tgz", qr/uncompressed/, 'a misleading name' ];
ok(slurp_file($path) eq $archive, 'the existing file is unchanged');
unlink($path, "$place/link");

refused([ 'report', '-h', '127.0.0.1', '-p', free_port(), "$place/none.tar" ], 1, qr/no member answers.*report -D/s, 'no server');
is(in_shell('ulimit -f 4; exec pgraftctl report "$@"'), 1, 'a write that fails halfway is an error');
is(in_shell('exec pgraftctl report "$@" - >/dev/full'), 1, 'so is a full standard output');
interrupt();
is_deeply([ glob("$place/*") ], [], 'none of these has left a file');

is(in_shell('exec pgraftctl report "$@" - >piped.tar'), 0, 'a report to standard output succeeds');
like(unpack_report("$place/piped.tar")->{'index.txt'}, qr/1 of 2 known members/, 'it is the archive');

through_pooler();
failed_write();
lost_session();
damaged_log();
done_testing();

sub hosts
{
	my (@ids) = @_;

	return ('-h', join(',', map { $cluster->node($_)->host } @ids), '-p', join(',', map { $cluster->node($_)->port } @ids));
}

# Runs a shell command in the directory for reports, with the options for member 1.  Returns its exit code.
sub in_shell
{
	my ($command) = @_;

	IPC::Run::run([ 'sh', '-c', "cd \"\$0\" && $command", $place, @first ], '<', \'', '>&', \my $said);
	my $code = exit_code($?);

	note($said);
	return $code;
}

# Sends SIGINT while the command waits for a silent member.
sub interrupt
{
	$cluster->freeze_all(2);
	my $run = IPC::Run::start([ 'pgraftctl', 'report', '-d', 'application_name=interrupted', hosts(1, 2), "$place/interrupted.tar" ], '<', \'', '>&', \my $said);

	$cluster->wait_until('the command has connected', sub { $cluster->ask(1, "SELECT 1 FROM pg_stat_activity WHERE application_name = 'interrupted'") });
	$run->signal('INT');
	$run->finish;
	isnt($run->full_result, 0, 'Ctrl-C ends the command');
	$cluster->thaw(2);
	return;
}

sub through_pooler
{
	my ($program) = grep { -x } map { "$_/pgbouncer" } split(/:/, $ENV{PATH}), '/usr/sbin';
	my ($sockets, $port, $user) = (PostgreSQL::Test::Utils::tempdir_short(), free_port(), scalar getpwuid($>));

  SKIP:
	{
		skip('PgBouncer is not installed', 1) if !$program;
		append_to_file("$sockets/ini", "[databases]\npostgres = host=$first[1] port=$first[3] user=$user\n[pgbouncer]\n"
			  . "unix_socket_dir = $sockets\nlisten_port = $port\nauth_type = any\npool_mode = transaction\n");
		my $pooler = IPC::Run::start([ $program, "$sockets/ini" ], '<', \'', '>&', "$sockets/log");

		$cluster->wait_until('PgBouncer listens', sub { -S "$sockets/.s.PGSQL.$port" });
		like(report('a pooler', '-h', $sockets, '-p', $port, '-d', 'postgres')->{'index.txt'},
			qr/^node1 \(member 1\), a direct connection: it was reached only through a pooler/m, 'the index warns of a pooler');
		$pooler->kill_kill;
	}
	return;
}

sub failed_write
{
	$cluster->disk(2, no_space => 1);
	$cluster->try_query(2, q{SELECT pgraft_kv_get('key', 'invalid')});
	$cluster->eventually_logs(2, qr/could not write file "messages"/, 'a write of the messages fails');
	my $refused = $cluster->disk_count(2, 'refused');

	$cluster->wait_ok('it is repeated', sub { $cluster->disk_count(2, 'refused') > $refused + 1 });
	$cluster->disk(2, no_space => 0);
	$cluster->wait_ok('the file catches up', sub { slurp_file($cluster->node(2)->data_dir . '.pgraft/messages') =~ /could not write file/ });
	return;
}

# Stops member 1 while it is being asked.  A new session then goes to the second host.
sub lost_session
{
	my $locker = $cluster->session(1);

	$locker->say('BEGIN; LOCK pg_stat_pgraft_network');
	$locker->heard(qr/^LOCK TABLE$/m, $cluster->{wait_seconds}) or die "could not lock the view\n";
	my $run = IPC::Run::start([ 'pgraftctl', 'report', hosts(1, 2), "$place/lost.tar" ], '<', \'', '>&', \my $said);

	$cluster->wait_until('the command waits', sub { $cluster->ask(1, 'SELECT 1 FROM pg_locks WHERE NOT granted') });
	$cluster->stop(1);
	$run->finish;
	$locker->end;
	like(unpack_report("$place/lost.tar")->{'index.txt'}, qr/^node1 \(member 1\), network, storage, .*checks: the server has stopped answering/m,
		'no other member answers in place of one that has stopped');
	return;
}

sub damaged_log
{
	my $data = $cluster->node(1)->data_dir;

	open(my $segment, '+<:raw', (glob("$data.pgraft/log-*"))[0]) or die "could not open the log: $!\n";
	syswrite($segment, 'damage');
	close($segment);
	$cluster->start(1);
	$cluster->eventually_logs(1, qr/its state cannot be used/, 'a member finds its log damaged');
	$cluster->stop(1);
	like(join('', values %{ report('a damaged log', '-D', $data) }), qr/is damaged at offset 0/, 'the message about it outlasts the server');
	return;
}
