# Copyright (c) 2026, pgraft contributors

# A failover with --allow-data-loss gives up a row.  The members that have the row keep a copy
# of their data before any kind of repair, and the row can be read there.  A member whose
# container has a volume at the data directory only stays a member in a new container.  So does
# a member whose disk has another device number after a reboot.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCtl;
use PgraftNamespaces;
use PgraftSystem qw(children free_port);
use PostgreSQL::Test::Utils;
use Test::More;

PgraftNamespaces->new;
set_up('given_up');
$cluster->expect_failovers(crash => 'any', operator => 3);
my $containers = 0;
$data{2} = "$directory/root/data";
$data{1} = "$directory/disk/data";
plan skip_all => 'this machine allows no overlay file system' if !new_container() || !mount_layer('disk', 'blocks');

succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'join', member_options($_), '--from', $cluster->connection(1) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1);
lose_row();
check_copy(1, 'reinit');
check_copy(2, 'rejoin');
replace_container();
renumber_disk();
lose_during_copy();
lose_after_repair_request();
done_testing();

# Each mount has a device number of its own, and hides the one before.
sub mount_layer
{
	my ($place, $layer) = map { "$directory/$_" } @_;

	return system('sh', '-ec', <<"END") == 0;
mkdir -p $place $directory/image $layer/upper $layer/work
mount -t overlay overlay -o userxattr,index=off,lowerdir=$directory/image,upperdir=$layer/upper,workdir=$layer/work $place
chmod 700 $layer/work/work
END
}

# Only the volume of member 2 stays.
sub new_container
{
	return mount_layer('root', 'layer' . ++$containers)
	  && system("mkdir -p $directory/volume $data{2} && mount --bind $directory/volume $data{2}") == 0;
}

# Member 2 does not replay the row.  After an ordinary failover it would cut that WAL off.
sub lose_row
{
	$cluster->query(3, "ALTER SYSTEM SET primary_conninfo = 'user=nobody'");
	$cluster->query(3, 'SELECT pg_reload_conf()');
	$cluster->wait_until('member 3 receives no WAL', sub { $cluster->query(1, "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node3'") == 0 });
	$cluster->query(2, 'SELECT pg_wal_replay_pause()');
	$cluster->wait_until('member 2 has paused', sub { $cluster->query(2, 'SELECT pg_get_wal_replay_pause_state()') eq 'paused' });
	$cluster->query(1, "CREATE TABLE precious AS SELECT 'row'");
	succeeds([ 'failover', 3, '--allow-data-loss', '--yes', '-h', $sockets, '-p', $port{3} ], qr/3/, 'failover to the member without the row');
	is($cluster->wait_primary(not => 1), 3, 'member 3 is the primary');
	is($cluster->query(3, "SELECT to_regclass('precious') IS NULL"), 't', 'the new primary lacks the row');

	# the figure grows when another member reports late
	my $loss = sub { $cluster->query(3, 'SELECT coalesce(possible_loss, 0) FROM pgraft_history ORDER BY epoch DESC LIMIT 1') };
	my ($bytes, $status, $history);
	$cluster->wait_until(
		'the figure stays the same while history shows it',
		sub {
			$bytes = $loss->();
			($status, $history) = pgraftctl('history', '-h', $sockets, '-p', $port{3});
			return $bytes == $loss->();
		});
	my $shown = $bytes ? "at least $bytes bytes" : 'unknown';
	is($status, 0, 'history exits with code 0 after a loss of data');
	like($history, qr/loss accepted.*$shown/, 'history does not hide the loss');
	return;
}

sub check_copy
{
	my ($id, $command) = @_;

	$cluster->wait_until("member $id cannot follow", sub { ($cluster->ask($id, 'SHOW pgraft.member_state') // '') =~ /role=(rewind|reclone)/ });
	{
		local @ENV{qw(LD_PRELOAD PGRAFT_FREE_MB)} = ("$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so", 10);
		refused([ 'rejoin', '--yes', @$_, '-D', $data{$id} ], 1, qr/no space to keep its data.*rejoin -D \S+ --skip-save/s,
			join(' ', 'rejoin', @$_, "of member $id without space for a copy")) for [], ['--force'];
	}
	my ($status, $said, $error) = pgraftctl($command, '--yes', '-D', $data{$id}, $command eq 'reinit' ? $id : ());
	$said = slurp_file("$data{$id}.pgraft/task.log") if $command eq 'reinit';
	is($status, 0, "$command repairs member $id") or diag($said, $error);
	$data{4} = ($said =~ /Keeping its data in "(.*before-epoch-\d+)"/)[0] // die "$command names no copy: $said";
	$cluster->wait_stable(primary => 3, standbys => [$id]);

	$port{4} = free_port();
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{4}, '-o', "-p $port{4}", '-l', "$directory/copy$id.log");
	is($cluster->wait_until('the copy has replayed its WAL', sub { $cluster->ask(4, 'TABLE precious') }), 'row', "the copy of member $id has the row");
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{4});
	return;
}

sub replace_container
{
	my $question = 'SELECT incarnation FROM pgraft_stat_members() WHERE node_id = 2';
	my $incarnation = $cluster->query(3, $question);

	succeeds([ 'rejoin', '--force', '--yes', '--no-start', '-D', $data{2} ], qr/Cloning/, 'a new copy of the primary in the volume');
	ok(-d $data{4}, 'the kept data outlives that copy');
	new_container() or die 'could not make a container';
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{2}, '-l', "$directory/container.log");
	$cluster->query(3, "SELECT pgraft_kv_put('key', 'value')");
	is($cluster->wait_until('member 2 takes part', sub { $cluster->ask(2, "SELECT pgraft_kv_get('key')") }), 'value', 'the member works in a new container');
	$cluster->wait_stable(primary => 3, standbys => [2]);
	is($cluster->query(3, $question), $incarnation, 'the member in a new container has the same incarnation');
	system_or_bail('pg_basebackup', '-D', "$directory/backup", '--no-sync', '-c', 'fast', '-X', 'none', '-d', $cluster->connection(2));
	is(join(' ', glob("$directory/backup/*member*")), '', "a backup has none of the member's own files");
	return;
}

sub renumber_disk
{
	my ($device) = stat("$data{1}.pgraft");

	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	mount_layer('disk', 'blocks') or die 'could not mount the disk again';
	isnt((stat("$data{1}.pgraft"))[0], $device, 'the disk of member 1 has another device number');
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$directory/reboot.log");
	$cluster->wait_until('member 1 takes part', sub { $cluster->ask(1, "SELECT pgraft_kv_get('key')") });
	unlike(slurp_file("$directory/reboot.log"), qr/moved|copied|a copy/, 'the member does not take its directory for a copy');
	return;
}

# Member 1 is stopped, so it cannot notice the failover itself.
sub lose_during_copy
{
	my ($run, $said);

	$cluster->wait_stable(primary => 3);
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	my $release = $cluster->hold_copy($data{1},
		sub { $run = IPC::Run::start([ 'pgraftctl', 'rejoin', '--yes', '--no-start', '-D', $data{1} ], '>&', \$said) });
	$cluster->wait_until('the copy begins',
		sub { scalar grep { (readlink("/proc/$_/exe") // '') =~ m{/pg_basebackup$} } children($run->{KIDS}[0]{PID}) });
	succeeds([ 'failover', 2, '--allow-data-loss', '--yes', '-h', $sockets, '-p', $port{2} ], qr/2/, 'failover during a copy');
	$release->();
	ok($run->finish, 'rejoin copies the new primary') or diag($said);
	like($said, qr/Cloning.*Keeping its data in.*Cloning/s, 'the old data is kept before the second copy');
	return;
}

# The repair request of member 1 is older than the loss, and so says nothing about it.
sub lose_after_repair_request
{
	my $epoch = $cluster->query(2, 'SELECT epoch FROM pg_stat_pgraft_ha');

	append_to_file("$data{1}.pgraft/rejoin", "rewind epoch $epoch timeline 1\n");
	$cluster->wait_until('member 3 takes part', sub { ($cluster->ask(3, 'SELECT epoch FROM pg_stat_pgraft_ha') || 0) == $epoch });
	succeeds([ 'failover', 2, '--allow-data-loss', '--yes', '-h', $sockets, '-p', $port{2} ], qr/2/, 'failover after a repair request');
	succeeds([ 'rejoin', '--force', '--yes', '--no-start', '-D', $data{1} ], qr/Keeping its data in/, 'rejoin --force with a repair request from before the loss');

	append_to_file("$data{1}.pgraft/given_up", "100\n");
	succeeds([ 'rejoin', '--skip-save', '--yes', '--no-start', '-D', $data{1} ], qr/\A(?!.*Keeping).*Cloning/s, 'rejoin --skip-save');
	ok(!-e "$data{1}.before-epoch-100", 'rejoin --skip-save leaves no copy');

	# a held member, whose state files cannot be read, and whose operator has waived the copy of another epoch
	append_to_file("$data{1}.pgraft/no_save", "100\n");
	append_to_file("$data{1}.pgraft/$_", '') for qw(rejoin returned given_up);
	chmod(0, "$data{1}.pgraft/given_up") or die "could not change the mode: $!";
	refused([ 'run', '-D', $data{1} ], 1, qr/rejoin" is damaged.*not repaired automatically/s, 'run with a damaged repair request');
	succeeds([ 'rejoin', '--yes', '--no-start', '-D', $data{1} ], qr/Keeping its data in/, 'rejoin with damaged state files');
	return;
}
