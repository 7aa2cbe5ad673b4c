# Copyright (c) 2026, pgraft contributors

# The archive of "pgraftctl report" is private, replaces no file, and is never left incomplete.
# The command also works in mode consensus, and with the SQL objects of release 1.6.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PgraftCtl qw(refused);
use PgraftReport qw(report unpack_report);
use PgraftSystem qw(exit_code free_port);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(small => 1, nodes => 2);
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
