# Copyright (c) 2026, pgraft contributors

# A standby is restored to a point in time.  Without a valid order, its data becomes the cluster's only if no
# client has written since the restore began, and then at least one other member saves its own.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use IO::Socket::INET;
use PgraftCtl;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('late_restore');
$cluster->expect_failovers(crash => 'any', operator => 1);
my $archive = "$directory/archive";
my $request = "$data{3}.pgraft/restored";
mkdir($archive) or die "could not make \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "archive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->wait_stable(primary => 1);
back_up();

# The operator orders the restore, and then abandons it.
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$_}) for 3, 2, 1;
restore_files();
succeeds([ 'restore', '--yes', '-D', $data{3} ], qr/Start the other members now/, 'restore while the others are stopped');
system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{3});
$cluster->start_run($_) for 1, 2;
take_order(1);
$cluster->start_run(3);
is_cancelled(1, 'an order ends with its server');

# The others acknowledge one commit, and stop at once.  The restored member is the first to start again.
$cluster->stop_run($_, 'TERM') for 3, 2, 1;
restore_files();
start_unconfirmed();
$cluster->stop_run(3, 'TERM');
$cluster->start_run($_) for 1, 2;
take_order(2);
$cluster->stop_run($_, 'TERM') for 2, 1;
$cluster->start_run($_) for 3, 2;
start_without_room();
is_cancelled(2, 'one commit between two stops');

# The others only seem to be stopped, and their epoch has had writes before.
$cluster->stop_run(3, 'TERM');
take_order(3);
restore_files();
take_order(4);
start_unconfirmed();
is_cancelled(4, 'a commit behind a firewall');

# The primary crashes before it has announced its last commit.
$cluster->stop_run(3, 'TERM');
take_order(5);
restore_files();
my $writer = $cluster->wait_primary;
my $announcer = $cluster->worker_pid($writer, 'pgraft ha');
my $epoch = $cluster->query($writer, 'SELECT epoch FROM pg_stat_pgraft_ha');
kill('STOP', $announcer) or die "could not stop process $announcer: $!";
utime(undef, undef, "$data{3}/recovery.signal") or die "could not touch recovery.signal: $!";
$cluster->query($writer, 'INSERT INTO orders VALUES (6)');
kill('KILL', $announcer);
$cluster->wait_until('the next primary serves',
	sub { grep { ($cluster->ask($_, "SELECT pgraft_is_primary() AND epoch > $epoch FROM pg_stat_pgraft_ha") // '') eq 't' } 1, 2 });
start_unconfirmed();
is_cancelled(6, 'a commit that was not announced');
for my $id (1, 2)
{
	$cluster->wait_until("member $id has the commit", sub { ($cluster->ask($id, 'SELECT count(*) FROM orders') // 0) == 6 });
}

# The same without a commit.  A checkpoint writes WAL, but is no client's commit.
$cluster->stop_run(3, 'TERM');
restore_files();
$cluster->query($cluster->wait_primary, 'CHECKPOINT');
kill('STOP', $cluster->supervised(2));
start_unconfirmed();
$cluster->wait_until('the restored server is the primary', sub { ($cluster->ask(3, 'SELECT pgraft_is_primary()') // '') eq 't' });

# Member 1 has no room for a copy, so it depends on that of member 2.
keeps_data(1, 'no member has saved its data');
kill('CONT', $cluster->supervised(2));
$cluster->wait_until('member 2 is repaired', sub { ($cluster->ask(2, 'SELECT count(*) FROM orders') // '') eq '0' });
my ($copy) = glob("$data{2}.before-epoch-*");
ok(defined($copy), 'member 2 has saved its data');
rename($copy, "$directory/moved") or die "could not move \"$copy\": $!";
start_without_room();
keeps_data(2, 'the only copy is gone');
rename("$directory/moved", $copy) or die "could not move \"$copy\" back: $!";
start_without_room();
$cluster->wait_stable(primary => 3);
is($cluster->query($_, 'SELECT count(*) FROM orders'), 0, "without a commit, member $_ gets the restored data") for 1, 2;
like($cluster->said(1), qr/because member 2 has saved its own/, 'member 1 is repaired without a copy');
done_testing();

sub back_up
{
	$cluster->query(1, 'CREATE TABLE orders (n int)');
	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', "$directory/backup", '-c', 'fast', '-X', 'none', '--no-sync');
	system_or_bail('cp', "$data{3}/pgraft.conf", "$directory/backup");
	$cluster->query(1, "SELECT pg_create_restore_point('before')");
	my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("$file is archived", sub { -e "$archive/$file" });
	append_to_file("$directory/backup/postgresql.conf", <<"CONF");
restore_command = 'cp "$archive/%f" "%p"'
recovery_target_name = 'before'
recovery_target_action = promote
CONF
	return;
}

sub restore_files
{
	rmtree($data{3});
	system_or_bail('cp', '-a', "$directory/backup", $data{3});
	append_to_file("$data{3}/recovery.signal", '');
	return;
}

# Starts the restored member, whose supervisor finds that every member's address refuses connections.
sub start_unconfirmed
{
	my $refusing = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Proto => 'tcp') or die "could not bind a port: $!";
	my $offset = length($cluster->said(3));
	my $places = "$data{3}.pgraft/places";
	my $text = slurp_file($places) =~ s/^([12]) \d+ /$1 @{[ $refusing->sockport ]} /mgr;

	unlink($places) or die "could not remove \"$places\": $!";
	append_to_file($places, $text);
	$cluster->start_run(3);
	$cluster->wait_until('recovery has ended', sub { !-e "$data{3}/recovery.signal" && (!-e $request || slurp_file($request) !~ /timeline 0$/m) });
	like(substr($cluster->said(3), $offset), qr/no other member is running/, 'the supervisor requests the restore');
	return;
}

sub take_order
{
	my ($n) = @_;

	$cluster->query($cluster->wait_primary, "INSERT INTO orders VALUES ($n)");
	return;
}

sub start_without_room
{
	$cluster->start_run(1, LD_PRELOAD => "$ENV{PGRAFT_PRELOAD}/pgraft_small_disk.so", PGRAFT_FREE_MB => 30);
	return;
}

# Waits until member 1 has refused its repair so often, and stops it, because its next attempt is a minute later.
sub keeps_data
{
	my ($refusals, $name) = @_;

	$cluster->wait_until('member 1 refuses its repair', sub { (() = $cluster->said(1) =~ /no space to keep its data/g) >= $refusals });
	is($cluster->wait_until('member 1 answers', sub { $cluster->ask(1, 'SELECT count(*) FROM orders') }), 6, "$name: member 1 keeps its own");
	$cluster->stop_run(1, 'TERM');
	return;
}

sub is_cancelled
{
	my ($orders, $name) = @_;

	$cluster->wait_until('the request has ended', sub { !-e $request });
	my $primary = $cluster->wait_primary;
	isnt($primary, 3, "$name: the restored member is not the primary");
	is($cluster->query($primary, 'SELECT count(*) FROM orders'), $orders, "$name: all commits are there");
	return;
}
