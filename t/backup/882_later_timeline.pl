# Copyright (c) 2026, pgraft contributors

# "recover" names a timeline that the archive has and its member does not know, before it asks for
# confirmation.  The archive is a directory, and also pgBackRest's if that is installed.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('later_timeline');
$cluster->expect_failovers(switchover => 3, crash => 'any', operator => 1);
init_with_archive();
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable;
my $timeline = $cluster->query(1, 'SELECT max(timeline) FROM pgraft_history');
unlike(warnings(), qr/timeline/, 'without a later timeline there is no warning');

append_to_file(history_file($timeline + 1), "$timeline\t0/1000000\tno recovery target specified\n");
$cluster->wait_until('a member reports the timeline of a drill',
	sub { $cluster->query(1, q{SELECT count(*) FROM pgraft_health_findings() WHERE code = 'archive_timeline'}) }, 120);
like((pgraftctl(qw(failover 2 --allow-data-loss -D), $data{1}))[2], qr/later timeline.*: timeline @{[ $timeline + 1 ]}$/m,
	'a forced failover names a timeline that the members have reported');

# Member 3 dies as the primary with WAL that nobody else has.  It learns of the next timeline, but cannot replay it.
$cluster->query(3, 'SELECT pgraft_switchover(3)');
$cluster->wait_stable(primary => 3);
my @senders = split /\n/, $cluster->query(3, 'SELECT pid FROM pg_stat_replication');
my $postmaster = $cluster->postmaster(3);
kill('STOP', @senders);
$cluster->query(3, $_) for 'SET synchronous_commit = local; INSERT INTO t VALUES (1)', 'CHECKPOINT';
kill('KILL', $postmaster, @senders);
$cluster->wait_until('the killed postmaster has ended', sub { !kill(0, $postmaster) });
my $primary = $cluster->wait_primary(not => 3);
await_timeline();
succeeds([ 'start', '-D', $data{3} ], qr/running/, 'start of the old primary');
$cluster->wait_until('it requests a rewind', sub { -e "$data{3}.pgraft/rejoin" });
like(warnings(), qr/later timeline.*: timeline $timeline$/m, 'a member whose WAL has diverged names a timeline that it knows');
succeeds([ 'rejoin', '--yes', '-D', $data{3} ], qr/Done/, 'rejoin');
$cluster->wait_stable;

succeeds([ 'stop', '-D', $data{3} ], qr/stopped/, 'stop');
for my $id (3 - $primary, $primary)
{
	$cluster->wait_stable(standbys => [ 1, 2 ]);
	$cluster->query($id, "SELECT pgraft_switchover($id)");
}
await_timeline();
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{$_}) for 3 - $primary, $primary;

# The servers' own search ends at a missing file.
unlink(history_file($timeline - 1));
append_to_file(history_file($timeline + 1), "0\t0/0\tskipped by pgraft\n");
succeeds([ 'start', '-D', $data{3} ], qr/running/, 'start');
like(warnings(), qr/later timeline.*: timeline $timeline$/m, 'the newest real timeline is named, also after a gap');

SKIP:
{
	my ($release) = (run_command([ 'sh', '-c', 'pgbackrest version' ]))[0] =~ /(\d+\.\d+)/;
	my @pgbackrest = ('pgbackrest', qw(--no-config --stanza=main --log-level-file=off), "--repo1-path=$directory/repository",
		"--lock-path=$directory/lock", "--pg1-path=$data{3}");

	skip('there is no pgBackRest for this PostgreSQL', 1) if !$release || (slurp_file("$data{3}/PG_VERSION") > 15 && $release < 2.46);
	system_or_bail(@pgbackrest, qw(stanza-create --no-online));
	system_or_bail(@pgbackrest, 'archive-push', history_file($timeline));
	append_to_file("$data{3}/postgresql.auto.conf", "restore_command = '@pgbackrest archive-get %f \"%p\"'\n");
	like(warnings(), qr/later timeline.*: timeline $timeline$/m, "a timeline in pgBackRest's repository is named");
}

append_to_file("$data{3}/postgresql.auto.conf", "restore_command = 'sleep 600'\n");
like(warnings(), qr/unknown which timelines it has/, 'an archive that hangs is shown as unknown');
append_to_file("$data{3}/postgresql.auto.conf", "restore_command = 'cp $directory/archive/%f %p'\n");

my ($status, undef, $errors) = pgraftctl('recover', '--yes', '-D', $data{3});
is($status, 0, 'recover succeeds');
like($errors, qr/lacks the WAL of timeline $timeline/, 'recover repeats the timeline at its end');
unlike($errors, qr/it has none/, 'recover does not call the archive empty');
done_testing();

# Sets $timeline to the primary's, and waits until the archive has its history.
sub await_timeline
{
	$timeline = $cluster->query($cluster->wait_stable(standbys => [ 1, 2 ]), 'SELECT max(timeline) FROM pgraft_history');
	return $cluster->wait_until('the archive has the last timeline', sub { -e history_file($timeline) });
}

# Returns what "recover" prints before a confirmation that it does not get.
sub warnings
{
	my ($code, undef, $text) = pgraftctl('recover', '-D', $data{3});

	die "recover did not stop at its question: $text" if $code == 0 || $text !~ /will continue alone/;
	return $text;
}
