# PgraftCtl.pm
#
# Servers that a test makes with pgraftctl, as a user would, without
# PostgreSQL::Test::Cluster.  This module knows where the servers are, calls pgraftctl and
# checks its result, sends queries, and runs supervisors.

package PgraftCtl;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use Exporter 'import';
use IPC::Run;
use PgraftSql;
use POSIX ();
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

our @EXPORT = qw($directory $sockets $user %data %port %consensus_port
  set_up member_options connection pgraftctl refused succeeds ask sql wait_until wait_primary);
our @EXPORT_OK = qw(%run start_run stop_run said wait_counting all_follow receiver lock_view postmaster upgrade_programs);

our ($directory, $sockets, $user, %data, %port, %consensus_port);

# supervisors: pid of each
our %run;

# seconds that wait_until() waits, and what it does between two looks
our $patience = 60;
our $meanwhile = sub { };

# Places for three servers, in a directory that is kept with the logs when a test
# fails.
sub set_up
{
	my ($name) = @_;

	$directory = "$PostgreSQL::Test::Utils::tmp_check/$name";
	mkdir($directory) or die "could not make \"$directory\": $!";
	$sockets = PostgreSQL::Test::Utils::tempdir_short();
	$user = getpwuid($>);
	%data = map { $_ => "$directory/data$_" } 1 .. 3;
	%port = map { $_ => PostgreSQL::Test::Cluster::get_free_port() } 1 .. 3;
	%consensus_port = map { $_ => PostgreSQL::Test::Cluster::get_free_port() } 1 .. 3;
	return;
}

# also when the test dies half way
END
{
	my $status = $?;

	# first, or they would start their servers again
	kill('KILL', values %run);
	for my $id (grep { defined $data{$_} && -e "$data{$_}/postmaster.pid" } keys %data)
	{
		system('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$id});
	}
	$? = $status;
}

# Directories of the present and of the new PostgreSQL
sub upgrade_programs
{
	chomp(my $tested = `pg_config --bindir`);
	my ($stage, $inside) = $tested =~ m{^(.*/stage)(/.+)$} or return;
	my $from = $ENV{PGRAFT_UPGRADE_FROM};

	if ($from)
	{
		$ENV{LD_LIBRARY_PATH} = "$from/libraries";
		return ((glob("$from/usr/lib/postgresql/*/bin"))[0], $tested);
	}

	# programs look for their files beside the place that a link leads to, so these are no
	# symbolic links
	my $copy = "$PostgreSQL::Test::Utils::tmp_check/other";
	system_or_bail('cp', '-al', $stage, $copy);
	return ($tested, "$copy$inside");
}

sub member_options
{
	my ($id) = @_;
	return ('-D', $data{$id}, '--node-id', $id, '--port', $consensus_port{$id}, '--pg-port', $port{$id}, '--socket-directory', $sockets);
}

sub connection { my ($id) = @_; return "host='$sockets' port=$port{$id} dbname=postgres connect_timeout=$patience"; }

# Exit code, output, errors
sub pgraftctl
{
	my @command = @_;
	my ($out, $err) = ('', '');

	IPC::Run::run([ 'pgraftctl', @command ], '<', \'', '>', \$out, '2>', \$err, IPC::Run::timeout(300));
	return ($? >> 8, $out, $err);
}

sub refused
{
	my ($command, $wanted, $message, $name) = @_;
	my ($status, $said, $error) = pgraftctl(@$command);

	is($status, $wanted, "$name: exit code $wanted");
	like($error, $message, "$name: says why");
	return;
}

sub succeeds
{
	my ($command, $text, $name) = @_;
	my $since = time();
	my ($status, $said, $error) = pgraftctl(@$command);

	is($status, 0, "$name: exit code 0") or diag($said, $error) || die "no use going on after $name\n";
	like($said, $text, "$name: says so") or diag($error);
	note(sprintf '%s took %.1f s', $name, time() - $since);
	return;
}

# Success, output, errors.  The server has $seconds to let us in.
sub execute
{
	my ($id, $statement, $seconds) = @_;
	my ($said, $error) = ('', '');
	my @answer = PgraftSql::run({ host => $sockets, port => $port{$id}, seconds => 300, connect_seconds => $seconds }, $statement);

	return @answer if @answer;

	IPC::Run::run([ 'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-d', connection($id) . " connect_timeout=$seconds", '-c', $statement ],
		'<', \'', '>', \$said, '2>', \$error);
	chomp $said;
	return ($? == 0, $said, $error);
}

# undef when it does not answer, or with an error.  A loop asks again, so it need not wait long
# for a server that may be frozen.
sub ask
{
	my ($id, $statement) = @_;
	my ($ok, $said) = execute($id, $statement, $PgraftSql::kept ? 2 : 10);

	return $ok ? $said : undef;
}

sub sql
{
	my ($id, $statement) = @_;
	my ($ok, $said, $error) = execute($id, $statement, $patience);

	return $ok ? $said : croak "server $id: \"$statement\" failed: $error";
}

sub wait_until
{
	my ($what, $condition) = @_;
	my $end = time() + $patience;
	local $PgraftSql::kept = $PgraftSql::kept || {};

	while (1)
	{
		my $start = time();
		$meanwhile->();
		my $result = $condition->();
		return $result if $result;
		croak "timed out while waiting until $what" if time() > $end;

		# a look starts programs, on the processor that the servers need
		select(undef, undef, undef, 0.05 + 2 * (time() - $start));
	}
}

# PostgreSQL counts a standby as soon as a change of the sync set begins.  But the cluster survives
# the next fault only when that change has ended, the member votes, and both servers know that.
sub counts
{
	my ($primary, $id) = @_;
	my $agreed = "SELECT 1 FROM pg_stat_pgraft_ha h, pgraft_get_nodes() n WHERE h.phase = 'steady' AND h.primary_id = $primary"
	  . " AND $id = ANY (h.sync_members) AND h.next_sync_members IS NULL AND n.node_id = $id AND n.role = 'voter'";
	my $streams = "SELECT FROM pg_stat_replication WHERE application_name = 'node$id' AND state = 'streaming' AND sync_state = 'quorum'";

	return ask($primary, "$agreed AND h.accepts_writes AND EXISTS ($streams)") && ask($id, "$agreed AND h.own_role = 'standby'");
}

sub wait_replayed
{
	my ($primary, @ids) = @_;
	my $lsn = wait_until("server $primary names the end of its WAL", sub { ask($primary, 'SELECT pg_current_wal_flush_lsn()') });

	for my $id (@ids)
	{
		wait_until("server $id has replayed $lsn", sub { ask($id, "SELECT 1 WHERE pg_last_wal_replay_lsn() >= '$lsn'") });
	}
	return;
}

# Until these standbys follow the primary, count for commits, and show what was committed.
sub wait_counting
{
	my ($primary, @ids) = @_;
	local $PgraftSql::kept = $PgraftSql::kept || {};

	for my $id (@ids)
	{
		wait_until("server $id follows $primary and counts for commits", sub { counts($primary, $id) });
	}
	wait_replayed($primary, @ids);
	return;
}

# Returns the primary, which may change meanwhile.  A server that is stopped before would end a
# promotion half done.
sub all_follow
{
	local $PgraftSql::kept = $PgraftSql::kept || {};
	my $id;

	wait_until('all servers follow the primary and count for commits',
		sub { $id = wait_primary(); !grep { $_ != $id && !counts($id, $_) } 1 .. 3 });
	wait_replayed($id, grep { $_ != $id } 1 .. 3);
	return $id;
}

# Its pid, or undef.  A server that stops removes the file at any moment.
sub postmaster
{
	my ($id) = @_;
	return (eval { slurp_file("$data{$id}/postmaster.pid") } // '') =~ /^(\d+)/ ? $1 : undef;
}

sub receiver
{
	my ($id) = @_;
	return wait_until("server $id has a WAL receiver", sub { ask($id, 'SELECT pid FROM pg_stat_wal_receiver') });
}

# Nobody can read it until what is returned is called.
sub lock_view
{
	my ($id, $view) = @_;
	my $session = IPC::Run::start([ 'psql', '-XAtq', '-d', connection($id), '-c', 'BEGIN', '-c', "LOCK $view", '-c', 'SELECT pg_sleep(600)' ],
		'<', \'', '>&', \my $ignored);
	my $pid = wait_until("$view is locked",
		sub { ask($id, "SELECT pid FROM pg_locks WHERE relation = '$view'::regclass AND mode = 'AccessExclusiveLock' AND granted") });

	return sub { sql($id, "SELECT pg_terminate_backend($pid)"); $session->finish; };
}

# "pgraftctl run" in the background; what it says comes from said()
sub start_run
{
	my ($id, %environment) = @_;
	my $pid = fork() // die "could not fork: $!";

	if ($pid == 0)
	{
		@ENV{ keys %environment } = values %environment;
		open(STDIN, '<', '/dev/null');
		open(STDOUT, '>>', "$directory/run$id.log");
		open(STDERR, '>&', \*STDOUT);
		exec('pgraftctl', 'run', '-D', $data{$id}) or POSIX::_exit(127);
	}
	$run{$id} = $pid;
	return;
}

sub stop_run
{
	my ($id, $signal) = @_;
	my $pid = $run{$id};

	kill($signal, $pid);
	wait_until("the supervisor of server $id ends", sub { waitpid($pid, POSIX::WNOHANG()) == $pid });
	is($?, 0, "SIG$signal ends the supervisor of server $id with exit code 0");
	delete $run{$id};
	return;
}

sub said
{
	my ($id) = @_;
	my $log = "$directory/run$id.log";

	return -e $log ? slurp_file($log) : '';
}

# one that is not $not
sub wait_primary
{
	my ($not) = @_;

	return wait_until('there is a primary',
		sub { (grep { $_ != ($not // 0) && (ask($_, 'SELECT pgraft_is_primary() AND NOT pg_is_in_recovery()') // '') eq 't' } 1 .. 3)[0] });
}

1;
