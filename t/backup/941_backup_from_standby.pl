# Copyright (c) 2026, pgraft contributors

# "pgraftctl backup" copies a standby through pgBackRest's server.  It falls back to the primary if the standby is
# unsuitable, refuses the job, or is down.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftBackups;
use PgraftCtl;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

require_pgbackrest();
set_up('backup_from_standby');
$cluster->expect_failovers(crash => 'any');
form_with_backups(2);

my $host = $cluster->query(1, 'SELECT host FROM pgraft_ha_member_list() WHERE node_id = 2');
my $server_port = free_port();
my $copies_standby = qr/^0 .*replay on the standby reached(?!.*could not back up)/s;

succeeds([ 'tls', "$directory/tls", "$host=$host", 'stranger' ], qr/Certificates/, 'tls');
write_server_file($_) for $host, 'stranger';
my $server = IPC::Run::start([ 'pgbackrest', 'server', "--config=$directory/$host.conf", '--log-level-file=off' ], '&>', "$directory/server.log");
END { local $? = 0; $server->kill_kill if $server; }
$cluster->wait_until('the server listens', sub { run_log([ qw(pgbackrest server-ping --tls-server-port), $server_port, $host ]) });

like(job(), $copies_standby, 'the job copies the standby');
is(backup_findings(1), '', 'there is no finding');

like(job('stranger'), qr/^0 .*access denied.*could not back up member 2/s, 'if the server refuses the job, it copies the primary');
is(backup_findings(1), 'backup_from_primary', 'health shows that');

$cluster->query(2, 'SELECT pg_wal_replay_pause()');
like(job(), qr/^0 .*no standby is available/s, 'it skips a standby whose replay is paused');
is(backup_findings(1), '', 'that is no fault of the backups');
$cluster->query(2, 'SELECT pg_wal_replay_resume()');

slow_worker();

$server->kill_kill;
undef $server;
like(job(), qr/^0 .*does not answer.*no standby is available/s, 'it skips a standby without a server');
is(backup_findings(1), 'backup_from_primary', 'health shows that, too');

configure_backups('backup-standby' => 'y');
like(back_up(1, qw(--type incr)), qr/^0 .*ignoring pgBackRest's option "backup-standby"/s, "pgBackRest's option alone does not stop the backups");
is(backup_findings(1), '', 'without the standby server, the finding ends');
is(scalar(backups(1)), 5, 'each job has taken one backup');
done_testing();

# The stand-in for "pgbackrest backup" has a worker that only gets a few bytes, as in a delta backup.  Then it fails.
sub slow_worker
{
	my ($real) = grep { -x } map { "$_/pgbackrest" } split(/:/, $ENV{PATH});
	local $ENV{PATH} = "$directory/bin:$ENV{PATH}";

	mkdir("$directory/bin") or die "could not create a directory: $!";
	append_to_file("$directory/bin/pgbackrest", <<"END");
#!/bin/sh
case " \$* " in *' backup '*--pg2-host*) ;; *' backup '*) exit 1 ;; *) exec '$real' "\$@" ;; esac
perl -e 'for (1 .. 10) { syswrite(STDOUT, "."); select(undef, undef, undef, 0.5) }'
echo finished
exit 1
END
	chmod(0755, "$directory/bin/pgbackrest") or die "could not change a mode: $!";
	like(back_up(1, qw(--type incr --stall-timeout 3 --standby-server), "$directory/$host.conf"), qr/[.]finished/,
		'little local work is no stall while a standby is copied');
	return;
}

sub write_server_file
{
	my ($name) = @_;
	my %options = (address => $host, port => $server_port, auth => "$host=main", 'ca-file' => "$directory/tls/ca.crt",
		'cert-file' => "$directory/tls/$name.crt", 'key-file' => "$directory/tls/$name.key");

	append_to_file("$directory/$name.conf", join('', "[global]\n", map { "tls-server-$_=$options{$_}\n" } sort keys %options));
	return;
}

sub job
{
	my ($name) = @_;

	return back_up(1, qw(--type incr --standby-server), "$directory/" . ($name // $host) . '.conf');
}
