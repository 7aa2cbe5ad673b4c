# Copyright (c) 2026, pgraft contributors

# The views show the truth.  Each member's problems are visible on all others before they
# do harm, and disappear when they are solved.  Without a majority no check of the cluster
# is ok.  A failover to a member that cannot report does not replace a working primary.

use strict;
use warnings FATAL => 'all';

use File::Temp;
use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_level = logical\npgraft.local_slots = capture\nhot_standby_feedback = off\nmax_standby_streaming_delay = -1\n");
$cluster->expect_failovers(operator => 1, not_promoted => 1);
$cluster->form;
my $primary = $cluster->wait_primary;
my ($standby, $other) = grep { $_ != $primary } $cluster->ids;

for my $check ('fault tolerance', 'replay', 'archive', 'certificates', 'logical slots', 'held WAL')
{
	health($primary, $check, 'ok', qr/./);
}
replay();
slot();
unreadable_files();
what_runs_out();
full_tablespace();
absent_target();
frozen_target();
outage();
done_testing();

sub health
{
	my ($id, $check, $status, $detail) = @_;
	my $found = '';

	$cluster->wait_ok("\"$check\" is $status on server $id", sub {
		$found = $cluster->ask($id, "SELECT status || ': ' || detail FROM pgraft_health WHERE check_name = '$check'") // '';
		return $found =~ /^$status: / && substr($found, length($status) + 2) =~ $detail;
	});
	note($found);
	return;
}

# Such files make a base backup of that member fail.
sub unreadable_files
{
	my $data = $cluster->node($standby)->data_dir;
	my @files = ('pg_hba.conf.bak', 'base/1/notes');
	my ($longest, $too_long) = map { 'base/' . 'x' x ($_ - length('base/')) } 99, 100;

	append_to_file("$data/$_", "left here\n") for @files, $longest, $too_long;
	chmod(0, map { "$data/$_" } @files) == @files or die "could not chmod: $!";
	$cluster->query($standby, 'SELECT pg_reload_conf()');
	health($standby, 'configuration files', 'warning', qr/no permission to read .*"\Q$_\E"/) for @files, $too_long;
	health($primary, 'configuration files', 'warning', qr/node$standby .* no permission to read a file/);
	unlink("$data/$too_long") or die "could not unlink: $!";
	chmod(0600, map { "$data/$_" } @files) == @files or die "could not chmod: $!";
	$cluster->query($standby, 'SELECT pg_reload_conf()');
	health($_, 'configuration files', 'ok', qr/./) for $standby, $primary;
	return;
}

# A certificate that is good for one more day, and a slot that fills a small disk.
sub what_runs_out
{
	my $node = $cluster->node($standby);
	my $files = $node->data_dir . '/server';

	system_or_bail(qw(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 1 -subj /CN=server), '-keyout', "$files.key", '-out', "$files.crt");
	$node->append_conf('postgresql.conf', "ssl = on\nmax_wal_size = 32MB\nmax_slot_wal_keep_size = 1GB\n");
	local $cluster->{environment}{$standby} = { LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so", PGRAFT_FREE_MB => 64 };
	$node->stop('fast');
	$cluster->start_node($standby);
	$cluster->wait_streaming($standby);
	$cluster->query($standby, "SELECT pg_create_physical_replication_slot('forgotten', true)");
	$cluster->query($primary, "SELECT pg_switch_wal() FROM pg_logical_emit_message(true, 'fill', 'x')") for 1 .. 3;
	health($other, 'certificates', 'critical', qr/^node$standby has a server certificate .* that expires/);
	health($other, 'held WAL', 'warning', qr/^node$standby retains \d+ MB of WAL for replication slots/);
	$cluster->query($standby, "SELECT pg_drop_replication_slot('forgotten')");
	$node->append_conf('postgresql.conf', "ssl = off\n");
	return;
}

# Seen on the third member, which has nothing to do with it.
sub replay
{
	my $conf = $cluster->node($standby);

	$cluster->query($standby, 'SELECT pg_wal_replay_pause()');
	health($other, 'replay', 'warning', qr/^node$standby has paused replay/);
	my $hint = $cluster->query($other, "SELECT hint FROM pgraft_health WHERE check_name = 'replay'");
	my ($command) = $hint =~ /"(SELECT [^"]*)"/;
	$cluster->query($standby, $command);
	health($other, 'replay', 'ok', qr/./);
	health($other, 'sort order', 'ok', qr/./);

	$conf->append_conf('postgresql.conf', "recovery_min_apply_delay = 1min\n");
	$conf->reload;
	health($other, 'replay', 'warning', qr/^node$standby replays WAL with a configured delay of 60 s/);
	$conf->append_conf('postgresql.conf', "recovery_min_apply_delay = 0\n");
	$conf->reload;
	health($other, 'replay', 'ok', qr/./);

	my $reader = $cluster->session($standby);
	$reader->say('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM writes');
	$reader->heard(qr/^\d+$/m, 10) or die 'no snapshot';
	$cluster->query($primary, "INSERT INTO writes VALUES ('dead', 1); DELETE FROM writes WHERE name = 'dead'");
	$cluster->query($primary, 'VACUUM writes');
	health($other, 'replay', 'warning', qr/^node$standby has not replayed anything for several seconds/);
	$reader->end;
	health($other, 'replay', 'ok', qr/./);
	return;
}

sub slot
{
	$cluster->query($primary, "SELECT pg_create_logical_replication_slot('capture', 'test_decoding')");
	health($other, 'logical slots', 'warning', qr/^node$primary has 1 logical/);
	$cluster->query($primary, "SELECT pg_drop_replication_slot('capture')");
	health($other, 'logical slots', 'ok', qr/./);
	return;
}

# It is on a disk of its own, which has the size of the others.  The server also takes its
# operating system for an older one.
sub full_tablespace
{
	die "PGRAFT_PRELOAD is not set: run the tests with make\n" if !$ENV{PGRAFT_PRELOAD};
	my $data = $cluster->node($standby)->data_dir;
	my ($disk) = grep { -w $_ && (stat($_))[0] != (stat($data))[0] } '/dev/shm', '/var/tmp', '/tmp' or die 'there is no second disk';
	my $space = File::Temp->newdir(DIR => $disk);
	my $link = "$data/pg_tblspc/99999";

	$cluster->{environment}{$standby} = { LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so", PGRAFT_FULL => 'pg_tblspc', PGRAFT_LIBC => '2.1' };
	$cluster->node($standby)->stop('fast');
	$cluster->start_node($standby);
	$cluster->wait_streaming($standby);
	health($other, 'sort order', 'warning', qr/^node$standby has a different version of the C library/);
	symlink("$space", $link) or die "could not link: $!";
	health($other, 'disk space', 'critical', qr/node$standby has used 100 % of the disk of a tablespace/);
	unlink($link) or die "could not remove the link: $!";
	$cluster->wait_until('the problem disappears',
		sub { ($cluster->ask($other, "SELECT detail FROM pgraft_health WHERE check_name = 'disk space'") // 'tablespace') !~ /tablespace/ });
	delete $cluster->{environment}{$standby};
	return;
}

sub absent_target
{
	my $epoch = $cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha');

	$cluster->node($other)->stop('fast');
	health($primary, 'fault tolerance', 'warning', qr/^The cluster cannot tolerate another failure/);
	health($standby, 'members', 'warning', qr/node$other/);
	my ($ok, undef, $error) = $cluster->try_query($standby, "SELECT pgraft_failover($other, true)");
	ok(!$ok, 'a failover to a missing member is refused');
	like($error, qr/55000.*member $other is not connected.*Nothing was changed/s, 'the refusal names the missing connection');
	is($cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch, 'a refused failover does not begin a new epoch');
	$cluster->start_node($other);
	$cluster->wait_streaming($other);
	health($primary, 'fault tolerance', 'ok', qr/^The cluster tolerates the failure of 1 more member/);
	health($standby, 'members', 'ok', qr/./);
	return;
}

# A member that is frozen keeps its connections, and the others do not hear of it.
sub frozen_target
{
	my $offset = -s $cluster->node($standby)->logfile;

	$cluster->freeze_all($other);
	$cluster->try_query($standby, "SELECT pgraft_failover($other, true)");
	my $now = $cluster->wait_ok('the cluster gives up a forced target that does not report', sub { $cluster->wait_primary });
	$cluster->query($now, "INSERT INTO writes VALUES ('after a forced choice that failed', 1)");
	eventually(sub { slurp_file($cluster->node($standby)->logfile, $offset) },
		qr/has no primary after.*\n.*waits for reports about the WAL of these members.*\b$other\b/, 'the log names the member for which the cluster waited');
	$cluster->thaw($other);
	$cluster->follows_or_rewound($other);
	$cluster->follows_or_rewound($primary) if $now != $primary;
	$primary = $now;
	return;
}

sub outage
{
	my @others = grep { $_ != $primary } $cluster->ids;

	$cluster->kill9(@others);
	$cluster->wait_until('no member looks well', sub {
		my $states = $cluster->ask($primary, 'SELECT string_agg(state, \' \') FROM pg_stat_pgraft_ha_members') // '';
		return $states eq 'unknown unknown unknown' });
	is($cluster->ask($primary, "SELECT count(*) FROM pgraft_health
		WHERE status = 'ok' AND check_name IN ('leader', 'primary', 'members', 'fault tolerance', 'replay')") // '', '0',
		'without a majority no check of the cluster is ok');
	return;
}
