# Copyright (c) 2026, pgraft contributors

# A member does not take itself for a copy because its member file is missing or empty, its address is not
# there yet, or its consensus directory is not mounted.  A real copy still opens, and stays a copy.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

# reserved for documentation, so no machine has it
use constant FOREIGN_ADDRESS => '-c pgraft.address=192.0.2.1';

set_up('member_or_copy');
$cluster->expect_failovers(crash => 'any');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, 'CREATE TABLE precious AS SELECT 1 AS n');
stop(1);

my $marker = "$data{1}/pg_replslot/pgraft.member";
my $members_port = $port{1};

damaged_files();
missing_directory();
configured_directory();
copy_of_files();
set_aside();
done_testing();

sub stop { my ($id) = @_; return system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$id}); }

# Starts a server on its port, and returns what it has logged.
sub start
{
	my ($id, $options) = @_;
	my $log = "$directory/start.log";

	unlink($log);
	system('pg_ctl', 'start', '-s', '-w', '-D', $data{$id}, '-l', $log, '-o', "-p $port{$id} " . ($options // ''));
	return slurp_file($log);
}

# Only a copy leaves HA mode.
sub is_member { my ($id) = @_; return ($cluster->ask($id, 'SHOW pgraft.mode') // '') eq 'ha'; }

sub damaged_files
{
	my %damage = (missing => sub { unlink($marker) }, empty => sub { truncate($marker, 0) });

	for my $how (sort keys %damage)
	{
		$damage{$how}->() or die "could not damage \"$marker\": $!";
		start(1, FOREIGN_ADDRESS);
		ok(is_member(1), "a member whose file is $how stays a member without its address");
		$cluster->wait_until('the member has written its file again', sub { -s $marker });
		stop(1);
	}
	start(1);
	$cluster->wait_primary;
	stop(1);
	return;
}

sub missing_directory
{
	local $port{1} = free_port();

	rename("$data{1}.pgraft", "$data{1}.unmounted") or die "could not rename: $!";
	like(start(1), qr/accepts no writes, because it may be member 1 or a copy.*\n.*is missing.*\n.*restore that directory.*remove "\Q$marker\E"/,
		'a member with a new port and without its consensus directory names both ways out');
	ok(is_member(1), 'it does not take itself for a copy');
	is($cluster->ask(1, 'INSERT INTO precious VALUES (2) RETURNING n'), undef, 'it accepts no writes');
	stop(1);

	system_or_bail('cp', $marker, "$directory/marker");
	truncate($marker, 0) or die "could not truncate: $!";
	start(1);
	is($cluster->ask(1, 'SELECT pgraft_init()'), undef, 'with an empty file it creates no second cluster');
	ok(!-e "$data{1}.pgraft/identity", 'it has no new identity');
	stop(1);
	system_or_bail('cp', "$directory/marker", $marker);
	rename("$data{1}.unmounted", "$data{1}.pgraft") or die "could not rename: $!";
	return;
}

sub configured_directory
{
	local $data{2} = "$directory/unmarked";

	system_or_bail('cp', '-a', $data{1}, $data{2});
	unlink("$data{2}/pg_replslot/pgraft.member") or die "could not remove the file: $!";
	like(start(2, "-c pgraft.data_dir=$data{1}.pgraft"), qr/FATAL: +cannot tell whether this server is member 1.*\n.*\n.*on port $members_port\./,
		"unmarked data that finds a stopped member's consensus directory does not start");
	start(2, "-c pgraft.data_dir=$directory/none");
	is($cluster->ask(2, 'SHOW pgraft.node_id'), 0, 'it opens as a copy by the hint');
	stop(2);
	start(2, "-c pgraft.data_dir=$data{1}.pgraft");
	is($cluster->ask(2, 'SHOW pgraft.node_id'), 0, 'data that has run as a copy stays one');
	stop(2);
	return;
}

sub copy_of_files
{
	system_or_bail('cp', '-a', $data{1}, $data{3});
	{
		local $port{3} = $members_port;

		like(start(3, FOREIGN_ADDRESS), qr/start it on a port that no member has/, "a copy at a member's port says how it can be opened");
		stop(3);
	}
	start(3);
	system_or_bail('pg_ctl', 'promote', '-s', '-w', '-D', $data{3}) if -e "$data{3}/standby.signal";
	is($cluster->ask(3, 'INSERT INTO precious VALUES (3) RETURNING n'), 3, 'a copy at another port accepts writes while its member is down');
	stop(3);
	start(1);
	$cluster->wait_primary;
	is($cluster->query(1, 'TABLE precious'), 1, 'the member has none of these writes');
	return;
}

# This is how the manual opens the losing side of a split brain.
sub set_aside
{
	local $data{2} = "$data{1}.old";

	stop(1);
	rename($data{1}, $data{2}) or die "could not rename: $!";
	start(2);
	is($cluster->ask(2, 'SHOW pgraft.node_id'), 0, 'a data directory that was set aside opens as a copy');
	stop(2);
	return;
}
