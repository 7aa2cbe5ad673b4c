# Copyright (c) 2026, pgraft contributors

# Problems between "pgraftctl run" and its server: a query that hangs, a refused login, a
# lost data directory.  The supervisor can still be stopped, reports what it cannot do,
# and names the command that restores the member.  No deadline of pgraftctl depends on the
# wall clock.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT %run);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

set_up('supervised');
$cluster->expect_failovers(crash => 1);
%data = map { $_ => "$directory/new place/data$_" } 1 .. 3;
my ($status, $init) = pgraftctl('init', member_options(1), '--cluster-id', 'another');
my ($command) = $init =~ /^  (pgraftctl join .*)$/m;
ok($status == 0 && $command, 'init makes a directory with those above it, and prints the next command') or BAIL_OUT("init creates the parent directories, and prints the next command");
for my $id (2, 3)
{
	my $own = join(' ', map { "'$_'" } member_options($id), '--address', '127.0.0.1');

	is(system("$command $own >'$directory/join.log' 2>&1"), 0, "the printed command adds member $id") or diag(slurp_file("$directory/join.log"));
}
my $from = "host=127.0.0.1 port=$port{1} user=$user passfile='$data{1}.superuser.pgpass'";
$cluster->query(1, 'CREATE TABLE t (n int)');
$cluster->wait_stable(primary => 1);

# ----------------------------------------------------------------
# a query that hangs
# ----------------------------------------------------------------

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
$cluster->start_run(3);
my $backend = $cluster->wait_until('the supervisor looks at its server', sub { looking_backend() });
kill('STOP', $backend) == 1 or die "could not stop process $backend: $!";
$cluster->wait_until('the supervisor says that it has no answer', sub { $cluster->said(3) =~ /can only be restarted, not repaired: its role is not known: it does not answer/ });
$cluster->wait_ok('after a query that hangs, the supervisor asks through another connection', sub { looking_backend($backend) });
kill('CONT', $backend);
$backend = $cluster->wait_until('the supervisor continues to ask', sub { looking_backend($backend) });
kill('STOP', $backend) == 1 or die "could not stop process $backend: $!";
my $since = time();
kill('TERM', $run{3});
$cluster->wait_until('the server is told to end', sub { $cluster->said(3) =~ /received fast shutdown request/ });
cmp_ok(time() - $since, '<', 4, 'SIGTERM ends the supervisor while a query hangs');
kill('CONT', $backend);
$cluster->stop_run(3, 'TERM');

# ----------------------------------------------------------------
# a login that is refused
# ----------------------------------------------------------------

my $hba = slurp_file("$data{3}/pg_hba.conf");
write_file("$data{3}/pg_hba.conf", "local all,replication all reject\nhost all,replication all all reject\n");
$cluster->start_run(3);
$cluster->wait_until('the supervisor says that it does not know the role', sub { $cluster->said(3) =~ /can only be restarted, not repaired: its role is not known: .*pg_hba.conf rejects/ });
write_file("$data{3}/pg_hba.conf", $hba);
system_or_bail('pg_ctl', 'reload', '-s', '-D', $data{3});
$cluster->wait_until('the supervisor reports the role', sub { $cluster->said(3) =~ /the role of the server in ".*" is known now: standby/ });
unlike($cluster->said(3), qr/(its role is not known: [^\n]*rejects.*){2}/s, 'the supervisor reports an unknown role once');
$cluster->stop_run(3, 'TERM');

# ----------------------------------------------------------------
# a lost data directory
# ----------------------------------------------------------------

system_or_bail('rm', '-r', $data{3});
($status, undef, my $error) = pgraftctl('run', '-D', $data{3});
is($status, 1, 'a server without its data cannot be started');
($command) = $error =~ /hint: If the data of this member was lost, copy it from the primary with: (pgraftctl join .*)$/m;
ok($command, 'the error names the command that restores the data') or diag($error);
is(system("$command >'$directory/join.log' 2>&1"), 0, 'the named command restores the data') or diag(slurp_file("$directory/join.log"));
$cluster->wait_stable(primary => 1, standbys => [3]);

# ----------------------------------------------------------------
# a clock that is set back
# ----------------------------------------------------------------

# paused and without its primary, the cluster has none, and pgraftctl waits for one
die "PGRAFT_PRELOAD is not set: run the tests with make\n" if !$ENV{PGRAFT_PRELOAD};
my $clock = "$directory/clock";
write_file($clock, pack('q<', 0));
$cluster->query(1, 'SELECT pgraft_pause()');
$cluster->wait_until('server 2 knows of the pause', sub { $cluster->query(2, 'SELECT paused FROM pg_stat_pgraft_ha') eq 't' });
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
my $said = '';
my $waiting;
{
	local $ENV{LD_PRELOAD} = "$ENV{PGRAFT_PRELOAD}/pgraft_clock.so";
	local $ENV{PGRAFT_CLOCK_CONTROL} = $clock;
	$waiting = IPC::Run::start([ 'pgraftctl', 'join', '-D', "$directory/new", '--node-id', 4, '--timeout', 4, '--from', $from =~ s/port=\d+/port=$port{2}/r ],
		'<', \'', '>&', \$said, IPC::Run::timeout(30));
}
$waiting->pump until $said =~ /could not find a running primary/;

# it is mapped, and must not be shorter for a moment
open(my $out, '+<:raw', $clock) or die "could not open \"$clock\": $!";
syswrite($out, pack('q<', -3600 * 1_000_000)) == 8 or die "could not set the clock: $!";
close($out);
ok(eval { $waiting->finish; 1 }, 'a clock that is set back does not delay a deadline') or $waiting->kill_kill;
done_testing();

# ----------------------------------------------------------------
# tools
# ----------------------------------------------------------------

sub write_file
{
	my ($path, $contents) = @_;

	open(my $out, '>:raw', $path) or die "could not open \"$path\": $!";
	print $out $contents;
	close($out) or die "could not write \"$path\": $!";
	return;
}

# The backend of server 3 that its supervisor asks, which is not $not.  It has asked
# before: one that is only being connected would not be asked for the role.
sub looking_backend
{
	my ($not) = @_;
	return $cluster->ask(3, "SELECT pid FROM pg_stat_activity WHERE application_name = 'pgraftctl run' AND query LIKE 'SHOW pgraft%' AND pid <> " . ($not // 0));
}
